"""The design of the eventually consistent store: its claims, faults, mutants and workload."""

from reference_impls.protocols.eventual_kv.mutants import BUGS
from reference_impls.protocols.eventual_kv.node import EventualReplica
from reference_impls.workloads.kv import OBJECTS
from reference_impls.workloads.stores import store

DESIGN = store(
    name="eventual-kv",
    summary=(
        "A strongly eventually consistent store with last-writer-wins registers, "
        "an OR-set and a PN-counter"
    ),
    reference=(
        "Demers et al., Epidemic Algorithms for Replicated Database Maintenance, 1987; "
        "Shapiro et al., Conflict-free Replicated Data Types, 2011"
    ),
    claims=("clock.*", "channel.delivery", "consistency.eventual", "consistency.strong-eventual"),
    node=EventualReplica,
    bugs=BUGS,
    mix=OBJECTS,
    asks="any",
)
