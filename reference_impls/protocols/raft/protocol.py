"""The design of Raft: its claims, faults, mutants and workload."""

from collections.abc import Mapping
from typing import Any

from reference_impls.protocols.raft.administrator import clients_and_administrator
from reference_impls.protocols.raft.mutants import BUGS
from reference_impls.protocols.raft.node import RaftNode
from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Design
from tracekit.protocols import Setting, Simulation

SETTINGS = {
    "reads": Setting(
        "Choose how the leader serves reads: after a round of heartbeats (index; thesis 6.4), "
        "under a lease (lease; thesis 6.4.1), or through the log (log).",
        ("index", "lease", "log"),
    ),
    "membership": Setting(
        "Choose how the membership changes: by joint consensus (joint; "
        "paper 6), one server at a time (single; thesis 4.1), or not at all (none).",
        ("joint", "single", "none"),
    ),
    "effective": Setting(
        "Choose when a server starts using a new configuration: as soon as it is in its log "
        "(append; paper 6), or once it is committed (apply).",
        ("append", "apply"),
    ),
    "compaction": Setting(
        "Take a snapshot and discard the log after this many applied entries (paper 7).",
        ("40", "10", "never"),
    ),
}


def _arguments(simulation: Simulation, index: int) -> Mapping[str, Any]:
    settings = simulation.settings
    return {
        "reads": settings["reads"],
        "single": settings["membership"] == "single",
        "effective": settings["effective"],
        "compaction": 0 if settings["compaction"] == "never" else int(settings["compaction"]),
    }


def _not_tolerated(settings: Mapping[str, str]) -> tuple[str, ...]:
    """Leases do not tolerate clock faults: a lease is timed on one clock and honored on others.

    A pause does no harm, since a read is served as of the time at which the lease held.
    """
    return ("clock-drift", "clock-step") if settings["reads"] == "lease" else ()


DESIGN = Design(
    name="raft",
    summary="A key-value store replicated with Raft",
    reference=(
        "Ongaro & Ousterhout, In Search of an Understandable Consensus Algorithm (extended "
        "version), 2014; Ongaro, Consensus: Bridging Theory and Practice, 2014"
    ),
    domain="raft",
    claims=("clock.*", "channel.delivery", "raft.*", "consistency.linearizable"),
    node=RaftNode,
    workload=clients_and_administrator,
    bugs=BUGS,
    tolerates=tuple(fault for fault in FAULTS if fault != "disk-loss"),
    not_tolerated=_not_tolerated,
    model="kv",
    arguments=_arguments,
    settings=SETTINGS,
    default_nodes=5,
    minimum_nodes=1,
)
