"""The design of the quorum register: its claims, faults, mutants and workload."""

from reference_impls.protocols.abd.mutants import BUGS
from reference_impls.protocols.abd.node import AbdNode
from reference_impls.workloads.kv import REGISTERS
from reference_impls.workloads.stores import store

DESIGN = store(
    name="abd",
    summary="Linearizable multi-writer quorum registers (Attiya, Bar-Noy and Dolev)",
    reference=(
        "Attiya, Bar-Noy & Dolev, Sharing Memory Robustly in Message-Passing Systems, 1995; "
        "several writers: Lynch & Shvartsman, Robust Emulation of Shared Memory Using Dynamic "
        "Quorum-Acknowledged Broadcasts, 1997"
    ),
    claims=("clock.*", "channel.delivery", "consistency.linearizable"),
    node=AbdNode,
    bugs=BUGS,
    mix=REGISTERS,
    model="kv",
)
