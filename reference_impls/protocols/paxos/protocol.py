"""The design of single-decree Paxos: its claims, faults, mutants and workload."""

from reference_impls.protocols.paxos.messages import Submit
from reference_impls.protocols.paxos.mutants import BUGS
from reference_impls.protocols.paxos.node import PaxosNode
from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Design
from reference_impls.workloads.proposals import Proposals

DESIGN = Design(
    name="paxos",
    summary="Single-decree Paxos, with many instances and several proposers",
    reference="Lamport, Paxos Made Simple, 2001",
    domain="paxos",
    claims=("clock.*", "channel.delivery", "paxos.*"),
    node=PaxosNode,
    workload=Proposals(Submit),
    bugs=BUGS,
    tolerates=tuple(fault for fault in FAULTS if fault != "disk-loss"),
    default_nodes=5,
)
