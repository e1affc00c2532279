"""Saturation: adds the write-write edges that reads force to an order.

It goes on until nothing changes or a cycle appears.
"""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int32
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.causal.order import ALL, Chains, EdgeKind, Edges, lists
from tracekit.execution import Budget

SETUP_STEPS = 1000
"""The budget steps charged for one kernel call."""


@immutable
class Saturated:
    """An order together with the conflict edges that reads force in it.

    Attributes
    ----------
    edges: all edges between chains, with conflicts last. They are complete only if something is
        wrong.
    cursor, waits: see `CausalOrder`. If the order is acyclic, `waits` is -1 everywhere.
    missed: a read of an initial value and a write of its key that precedes it, if there is such a
        pair.
    rounds: how many times conflicts were searched for.
    finished: whether the budget was enough.
    lists: the edges as linked lists, which `saturate` gives without reads-from; None if something
        is wrong.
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
    reader: whose reads-from edges count (see `tracekit.kernels.consistency.causal`).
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
                past=_past(clocks, starts) if total else None,
            )

        tail_and_head = forced[:, 0].astype(np.int64) * node_count + forced[:, 1]
        _, distinct = np.unique(tail_and_head, return_index=True)
        forced = forced[distinct]
        added.append(forced)
        if edge_count + len(forced) > len(linked):
            room = np.empty((edge_count + 2 * len(forced), 2), np.int32)
            linked = np.concatenate([linked, room])
        run.link(forced, heads, linked, edge_count)
        edge_count += len(forced)


def _past(clocks: Int32, starts: Int32) -> NDArray[np.int64]:
    """Counts the nodes in each clock's past, column by column, since clocks may take gigabytes."""
    out = np.zeros(len(clocks), np.int64)
    for chain, start in enumerate(starts.tolist()):
        out += np.maximum(clocks[:, chain] - start, 0)
    return out


def all_edges(chains: Chains, reader: int, extra: Edges, rounds: list[Int32]) -> Edges:
    """All edges that a saturation used, with the conflicts in the order of their rounds."""
    read_from = chains.read_from
    own = np.flatnonzero((reader == ALL) | (chains.nodes[read_from.end, 0] == reader))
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
        while True:
            after = kernel(
                chains.nodes, *order, *chains.writes_by_key, edges, first, last, *reader, count
            )
            if after <= len(edges):
                break
            edges = np.concatenate([edges[:count], np.empty((2 * after - count, 3), np.int32)])
        count = after
    return edges[:count]
