"""The design of the transactional store: its claims, faults, mutants and workload."""

from reference_impls.protocols.txn_store.mutants import BUGS
from reference_impls.protocols.txn_store.node import CONTROLS, StoreNode
from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Design
from reference_impls.workloads.kv_workload import KvClients
from reference_impls.workloads.rows import TRANSACTIONS
from reference_impls.workloads.store_messages import Request
from tracekit.protocols import Setting

SNAPSHOT = tuple(f"isolation.{level}" for level in ("read-*", "causal", "*snapshot"))
SERIALIZABLE = ("isolation.repeatable-read", "isolation.*serializable")

DESIGN = Design(
    name="txn-store",
    summary=(
        "A sharded store with transactions: two-phase locking, snapshot isolation, "
        "or serializable snapshots"
    ),
    reference=(
        "Eswaran et al., The Notions of Consistency and Predicate Locks in a Database System, "
        "1976; Berenson et al., A Critique of ANSI SQL Isolation Levels, 1995; Cahill et al., "
        "Serializable Isolation for Snapshot Databases, 2008"
    ),
    domain="txn-store",
    claims=("clock.*", "channel.delivery", *SNAPSHOT, *SERIALIZABLE),
    not_claimed=lambda settings: SERIALIZABLE if settings["control"] == "si" else (),
    node=StoreNode,
    workload=KvClients(Request, TRANSACTIONS, "any"),
    bugs=BUGS,
    tolerates=tuple(fault for fault in FAULTS if fault != "disk-loss"),
    f=lambda nodes: nodes,
    model="rw-register:initial=nil",
    arguments=lambda simulation, index: {"control": simulation.settings["control"]},
    settings={
        "control": Setting(
            "Choose the concurrency control: two-phase locking, snapshot isolation, "
            "or serializable snapshot isolation.",
            tuple(CONTROLS),
        )
    },
    transports=("sim",),
)
