"""The design of causal broadcast: its claims, faults, mutants and workload."""

from functools import partial

from reference_impls.protocols.causal_broadcast.mutants import BUGS
from reference_impls.protocols.causal_broadcast.node import CausalNode
from reference_impls.runtime.plan import Design
from reference_impls.workloads.bank import quota
from reference_impls.workloads.counted import CountedWorkload

DESIGN = Design(
    name="causal-broadcast",
    summary=(
        "Birman, Schiper and Stephenson's causal broadcast, on reliable channels that are not FIFO"
    ),
    reference="Birman, Schiper & Stephenson, Lightweight Causal and Atomic Group Multicast, 1991",
    domain="broadcast",
    claims=("clock.*", "channel.delivery", "broadcast.integrity", "broadcast.causal-order"),
    node=CausalNode,
    workload=partial(CountedWorkload, event="broadcast.broadcast"),
    bugs=BUGS,
    tolerates=("reordering", "clock-drift", "slow", "pause", "clock-step"),
    f=lambda nodes: 0,
    arguments=quota,
    channels={"reliable": True},
    quiescent=True,
    minimum_nodes=2,
)
