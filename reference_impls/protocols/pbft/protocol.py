"""The design of PBFT: its claims, faults, mutants and workload."""

from reference_impls.protocols.pbft.client import PbftClient
from reference_impls.protocols.pbft.messages import Request
from reference_impls.protocols.pbft.mutants import BUGS
from reference_impls.protocols.pbft.node import PbftNode
from reference_impls.protocols.pbft.strategies import STRATEGIES
from reference_impls.runtime.byzantine import settings
from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Design
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.kv_workload import KvClients


def signed(command: Command) -> Request:
    """A client's request, which only the client can sign (4.1)."""
    return Request(command, command.client)


DESIGN = Design(
    name="pbft",
    summary="PBFT: a replicated key-value store that tolerates Byzantine replicas",
    reference="Castro & Liskov, Practical Byzantine Fault Tolerance, OSDI 1999",
    domain="pbft",
    claims=("clock.*", "channel.delivery", "pbft.*", "smr.*", "consistency.linearizable"),
    node=PbftNode,
    workload=KvClients(signed, client=PbftClient),
    bugs=BUGS,
    tolerates=tuple(fault for fault in FAULTS if fault != "disk-loss"),
    f=lambda nodes: (nodes - 1) // 3,
    strategies=STRATEGIES,
    model="kv",
    settings=settings(STRATEGIES),
    default_nodes=4,
    minimum_nodes=4,
)
