"""Derives the order that reads force on writes, to see whether one sequence can explain them.

Causal memory and PRAM need a sequence of the writes for each client's reads, and sequential
consistency needs one for all clients. In such a sequence, a read returns the latest write of its
key. So any other write of that key which precedes the read must also precede the write that it
returned. That is a *conflict* edge. A new edge puts more writes before other reads, which may force
further edges. *Saturation* repeats this until nothing changes or there is a contradiction::

    s0   w(z, 1)   w(x, 1)         w(y, 1)
    s1   w(x, 2)   r(z, initial)   r(y, 1)   r(x, 2)

In round 1, w(x, 1) precedes r(x, 2) by way of y, so it must precede w(x, 2). In round 2, that edge
puts w(z, 1) before the read of z, which therefore cannot return the initial value. The other kind
of contradiction is a cycle.

Each added edge holds in every valid sequence, so a contradiction proves that there is none. The
rounds end because edges are only ever added. For one client, finishing without a contradiction also
shows that a sequence exists: take its reads in turn, and put before each only what must precede it.
For all clients together it does not, and the caller still has to search. If the budget runs out
first, `finished` is false and nothing is proved.

Start with `saturate`. The graph has a node for each of n operations, and k *chains*, each with
operations of one client in order. A *reads-from* edge leads from a write to a read of its value.
"""

from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int32
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.causal.order import ALL, CHAIN, Chains, EdgeKind, Edges, lists
from tracekit.execution import Budget

SETUP_STEPS = 1000
"""The budget steps charged for one kernel call."""


@immutable
class Saturated:
    """An order together with the conflict edges that reads force in it.

    Attributes
    ----------
    edges: all edges between chains, with conflicts last. They are complete only if there is a
        contradiction.
    cursor, waits: where a cycle stops each chain, and the node that it waits for there. If the
        order is acyclic, `waits` is -1 everywhere.
    missed: a read of an initial value and a write of its key that precedes it, if there is such a
        pair.
    rounds: how many times conflicts were searched for.
    finished: whether the budget was enough.
    lists: each node's incoming edges other than chain and reads-from edges, as linked lists; None
        if there is a contradiction.
    past: for each node, the number of operations up to and including it. It is set only for a total
        order.
    """

    edges: Edges
    cursor: Int32
    waits: Int32
    missed: tuple[int, int] | None = None
    rounds: int = 1
    finished: bool = True
    lists: tuple[Int32, Int32] | None = None
    past: NDArray[np.int64] | None = None

    @property
    def cyclic(self) -> bool:
        """Whether the order has a cycle."""
        return bool((self.waits >= 0).any())


def saturate(
    chains: Chains,
    of_chains: list[int],
    reader: int,
    extra: Edges,
    budget: Budget,
    total: bool = False,
) -> Saturated:
    """The least order with the given edges and all conflicts that some chains' reads force.

    Each round takes O(n k).

    For a single chain, this is the relation HB of Bouajjani et al. at the chain's last operation.

    Parameters
    ----------
    of_chains: the chains whose reads must be explained.
    reader: whose reads-from edges count: `ALL`, `NOBODY`, or one chain.
    extra: the edges other than chain and reads-from edges.
    total: whether all clients must share one order. Then a read also precedes the writes that
        follow the one it saw.
    """
    node_count = len(chains.nodes)
    run = chains.kernels
    heads, linked = lists(extra, node_count)
    edge_count = len(extra)
    added: list[Int32] = []

    starts = chains.starts[:-1]
    ends = chains.starts[1:]
    cursor = np.empty(chains.count, np.int32)
    waits = np.full(chains.count, -1, np.int32)
    clocks = np.empty((chains.slots, chains.count), np.int32)

    rounds = 0
    while True:
        # Compute vector clocks for the edges so far. A cycle leaves some nodes without one.
        budget.take(SETUP_STEPS + chains.work)
        ordered = run.clocks(
            starts, ends, chains.nodes, heads, linked, clocks, cursor, waits, reader
        )
        if ordered < node_count:
            return Saturated(all_edges(chains, reader, extra, added), cursor, waits, rounds=rounds)
        rounds += 1
        waits[:] = -1

        # Each forced edge is a row of its tail, its head and the read that forces it.
        known = (heads, linked, clocks)
        forced = _find_forced_edges(chains, run.conflicts, known, of_chains, budget, reader)
        if total:
            # These put each read before the writes that replace its value. For a read of the
            # initial value, they take the place of its conflicts.
            followers = _find_forced_edges(chains, run.followers, (clocks,), of_chains, budget)
            forced = np.concatenate([forced[forced[:, 1] >= 0], followers])

        # No write can precede the initial value.
        before_initial = np.flatnonzero(forced[:, 1] < 0)
        if len(before_initial):
            write, _, read = forced[before_initial[0], :3].tolist()
            edges = all_edges(chains, reader, extra, added)
            return Saturated(edges, cursor, waits, (read, write), rounds)

        if not len(forced) or budget.left < 0:
            return Saturated(
                extra,
                cursor,
                waits,
                rounds=rounds,
                finished=budget.left >= 0,
                lists=(heads, linked),
                past=_count_pasts(clocks, starts) if total else None,
            )

        # Several reads may force the same edge. Add it once.
        tail_and_head = forced[:, 0].astype(np.int64) * node_count + forced[:, 1]
        _, distinct = np.unique(tail_and_head, return_index=True)
        forced = forced[distinct]
        added.append(forced)
        if edge_count + len(forced) > len(linked):
            room = np.empty((edge_count + 2 * len(forced), 2), np.int32)
            linked = np.concatenate([linked, room])
        run.link(forced, heads, linked, edge_count)
        edge_count += len(forced)


def _count_pasts(clocks: Int32, starts: Int32) -> NDArray[np.int64]:
    """Counts the nodes in each clock's past, column by column, since clocks may take gigabytes."""
    out = np.zeros(len(clocks), np.int64)
    for chain, start in enumerate(starts.tolist()):
        out += np.maximum(clocks[:, chain] - start, 0)
    return out


def all_edges(chains: Chains, reader: int, extra: Edges, rounds: list[Int32]) -> Edges:
    """All edges that a saturation used, with the conflicts in the order of their rounds."""
    read_from = chains.read_from
    own = np.flatnonzero((reader == ALL) | (chains.nodes[read_from.end, CHAIN] == reader))
    edges = extra + Edges.of(read_from.start[own], read_from.end[own], EdgeKind.READ_FROM)
    for part in rounds:
        edges = edges.with_conflicts(part)
    return edges


def _find_forced_edges(
    chains: Chains,
    kernel: Callable[..., int],
    order: tuple[Int32, ...],
    of_chains: list[int],
    budget: Budget,
    *reader: int,
) -> Int32:
    """The edges (from, to, read) that a kernel finds for the reads of some chains.

    The result is int32, with shape (e, 3).

    An edge to -1 leads to the initial value. Chains are skipped once the budget is spent.
    """
    edges = np.empty((1024, 3), np.int32)
    count = 0
    for chain in of_chains:
        first, last = chains.span(chain)
        budget.take(SETUP_STEPS + (last - first) * chains.count)
        if budget.left < 0:
            break
        # The kernel also counts the edges that it has no room for. Then enlarge the array and
        # retry.
        while True:
            new_count = kernel(
                chains.nodes, *order, *chains.writes_by_key, edges, first, last, *reader, count
            )
            if new_count <= len(edges):
                break
            edges = np.concatenate([edges[:count], np.empty((2 * new_count - count, 3), np.int32)])
        count = new_count
    return edges[:count]
