"""Certificates for short histories: orders that prove HOLDS, as a witness proves VIOLATED.

A certificate lists the writes, and sometimes one session's reads among them, so that each read can
be checked by hand. It is a topological sort of the saturated order that emits each node as late as
possible.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import order_by
from tracekit.checks.consistency.causal.order import ALL, NOBODY, Chains, Edges, lists
from tracekit.checks.consistency.findings import MAX_CERTIFIED

Lists = tuple[NDArray[np.int32], NDArray[np.int32]]
"""The incoming edges of each node, other than chain and reads-from edges. See
`tracekit.kernels.consistency.causal`."""

MAX_VIEW_OPERATIONS = 10_000
"""The views of all sessions together may list this many operations."""


def omission(kind: str, operations: int, sessions: int = 1) -> dict[str, Any] | None:
    """The placeholder for a certificate that would be too long; None if it is short enough."""
    if operations <= MAX_CERTIFIED and operations * sessions <= MAX_VIEW_OPERATIONS:
        return None
    each = f" for each of {sessions} sessions" if sessions > 1 else ""
    return {"kind": kind, "omitted": f"{operations} operations{each} are too many to list"}


def topological_sort(targets: Iterable[int], before: Callable[[int], Iterable[int]]) -> list[int]:
    """Lists the targets in their order, each preceded by whatever must come before it. O(edges).

    `graphlib` lists each node as early as possible, which would put a newer write before a read.
    """
    out: list[int] = []
    known = set[int]()
    for target in targets:
        if target in known:
            continue
        known.add(target)
        stack: list[tuple[int, Iterator[int]]] = [(target, iter(before(target)))]
        while stack:
            node, left = stack[-1]
            following = next((u for u in left if u not in known), None)
            if following is None:
                out.append(node)
                stack.pop()
            else:
                known.add(following)
                stack.append((following, iter(before(following))))
    return out


def order_of_writes(kind: str, chains: Chains, edges: Callable[[], Edges]) -> dict[str, Any]:
    """A total order of all writes that extends the chains and some edges, which have no cycle."""
    if left_out := omission(kind, len(chains.nodes)):
        return left_out
    before = _before(chains, lists(edges(), len(chains.nodes)), NOBODY)
    write = chains.history.sessions.write[chains.entry]
    order = topological_sort(order_by(_rows(chains)).tolist(), before)
    return {"kind": kind, "order": _events(chains, [u for u in order if write[u]])}


def views(
    kind: str, chains: Chains, orders: dict[int, Lists], reader: int | None, whole: bool
) -> dict[str, Any]:
    """For each session, an order of writes and its own reads where each read sees the latest write.

    Among the predecessors of a read in the saturated order, the write that it saw is the last of
    its key. So it is enough to emit the session's operations in turn, each after its predecessors
    and nothing else.

    Parameters
    ----------
    orders: the edges of the saturated order of each chain that reads.
    reader: whose reads-from edges count; None for those of the session itself.
    whole: whether to append the writes that do not precede the session's last operation.
    """
    left_out = omission(kind, len(chains.nodes), len(orders))
    if left_out:
        return left_out
    write = chains.history.sessions.write[chains.entry]
    out = {}
    rest = np.flatnonzero(write)[order_by(_rows(chains)[write])].tolist() if whole else []
    for chain, own in orders.items():
        first, last = chains.span(chain)
        order = topological_sort(
            [*range(first, last), *rest], _before(chains, own, chain if reader is None else reader)
        )
        out[chains.client(chain)] = _events(
            chains, [u for u in order if write[u] or first <= u < last]
        )
    return {"kind": kind, "views": out}


def _events(chains: Chains, nodes: Iterable[int]) -> list[str]:
    return [chains.history.event(chains.operation[u]) for u in nodes]


def _rows(chains: Chains) -> NDArray[np.int64]:
    return chains.history.operations.row[chains.operation]


def _before(chains: Chains, incoming: Lists, reader: int) -> Callable[[int], Iterable[int]]:
    heads = incoming[0].tolist()
    edges = incoming[1].tolist()
    chain = chains.nodes[:, 0].tolist()
    source = chains.nodes[:, 2].tolist()

    def before(u: int) -> Iterator[int]:
        if u and chain[u - 1] == chain[u]:
            yield u - 1
        if source[u] >= 0 and reader in (ALL, chain[u]):
            yield source[u]
        e = heads[u]
        while e >= 0:
            yield edges[e][0]
            e = edges[e][1]

    return before
