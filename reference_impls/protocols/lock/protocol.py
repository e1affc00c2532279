"""The design of the lock service: its claims, faults, mutants and workload."""

from reference_impls.protocols.lock.messages import DRIFT_PPM, LEASES
from reference_impls.protocols.lock.mutants import BUGS
from reference_impls.protocols.lock.node import LockNode
from reference_impls.protocols.lock.workload import Locking
from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Design
from tracekit.protocols import Setting

DESIGN = Design(
    name="lock",
    summary=(
        "A replicated lock service with leases and fencing tokens, "
        "and a storage server that checks the tokens"
    ),
    reference=(
        "Gray & Cheriton, Leases, 1989; Burrows, The Chubby Lock Service for Loosely-Coupled "
        "Distributed Systems, 2006; fencing tokens: Kleppmann, How to do distributed locking, 2016"
    ),
    domain="lock",
    claims=(
        "clock.*",
        "channel.delivery",
        "lock.mutual-exclusion",
        "lock.fencing",
        "lock.lease",
        "lock.owner-release",
    ),
    node=LockNode,
    workload=Locking(),
    bugs=BUGS,
    # Leases assume bounded clock rates, and promises assume disks that keep their data.
    tolerates=tuple(fault for fault in FAULTS if fault not in ("clock-step", "disk-loss")),
    bounds={"drift_ppm": DRIFT_PPM},
    arguments=lambda simulation, index: {"lease": LEASES[simulation.settings["lease"]]},
    settings={
        "lease": Setting(
            "Set how long a lease lasts, measured by the leader's clock.", tuple(LEASES)
        )
    },
)
