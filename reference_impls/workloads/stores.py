"""What the replicated stores share.

That is their clients, final reads at all servers, and every fault except disk loss.
"""

from collections.abc import Sequence

from reference_impls.runtime.faults import FAULTS
from reference_impls.runtime.plan import Bug, Design, MakeNode, by_name
from reference_impls.workloads.kv import Asks, Mix
from reference_impls.workloads.kv_workload import KvClients
from reference_impls.workloads.store_messages import Request


def store(
    name: str,
    summary: str,
    reference: str,
    claims: tuple[str, ...],
    node: MakeNode,
    bugs: Sequence[Bug],
    mix: Mix,
    model: str | None = None,
    asks: Asks = "home",
) -> Design:
    """Builds the design of a replicated store.

    Parameters
    ----------
    claims: the checks that a correct run passes, including its consistency model.
    mix: the operations that clients perform.
    model: the sequential specification, if one covers all operations.
    asks: how a client chooses its server.
    """
    return Design(
        name=name,
        summary=summary,
        reference=reference,
        domain=name,
        claims=claims,
        node=node,
        workload=KvClients(Request, mix, asks, final_reads=True),
        bugs=by_name(*bugs),
        tolerates=tuple(fault for fault in FAULTS if fault != "disk-loss"),
        model=model,
        quiescent=True,
        minimum_nodes=2,  # a single server trivially agrees with itself
    )
