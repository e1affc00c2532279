"""The graph of dependencies between transactions: its orders, its paths and its cycles."""

from __future__ import annotations

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.statements import Statement
from tracekit.execution import STEPS, Budget
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.isolation.relations import NONE, Edges, Kind, Reads, edges
from tracekit.isolation.transactions import Transactions
from tracekit.kernels.engine import kernels

AN_EDGE = 16
"""Edges that a kernel follows in one step of a budget."""
A_CALL = 2_000
"""Steps that it takes to set up any work on a graph."""


@immutable_value
class Nodes:
    """The nodes of a graph: transactions (the initial one included), then moments of real time, then commits.

    Under snapshot isolation (`split`) a transaction has two nodes, its snapshot and its commit. A read-write edge leads
    from a snapshot to a commit, all others from a commit to a snapshot. So the cycles are just those without two
    read-write edges in a row (Cerone & Gotsman 2016, Theorem 9).
    """

    txns: int
    moments: int = 0
    split: bool = False

    def __len__(self) -> int:
        return self.txns * (1 + self.split) + self.moments

    def commit(self, txn: Int64) -> Int64:
        """The node at which transactions write. They read at the node of their own number."""
        return txn + (txn < self.txns) * (self.txns + self.moments) if self.split else txn.astype(np.int64)

    def ends(self, found: Edges) -> tuple[Int64, Int64]:
        """The nodes that edges leave and enter."""
        anti = found.kind == Kind.RW
        return np.where(anti, found.tail, self.commit(found.tail)), np.where(anti, self.commit(found.head), found.head)

    def in_order(self, txns: Int64) -> Int64:
        """All nodes, for an order of transactions: each snapshot right before its commit; moments last."""
        own = np.stack([txns, self.commit(txns)], axis=1).ravel() if self.split else txns
        return np.append(own, self.txns + np.arange(self.moments))


class Graph:
    """Some edges between nodes. All that is done with it is taken from a budget."""

    def __init__(self, nodes: Nodes, found: Edges, budget: Budget) -> None:
        self.nodes, self.edges, self.budget = nodes, found, budget
        self.tail, self.head = nodes.ends(found)
        if nodes.split:
            inner = np.arange(nodes.txns)
            self.tail, self.head = np.append(self.tail, inner), np.append(self.head, nodes.commit(inner))
        budget.take(A_CALL + (len(nodes) + len(self.tail)) // 2)
        self._run = kernels("graphs", work=4 * len(self.tail) + budget.steps // 4)

    def _adjacency(self, tail: Int64, head: Int64) -> tuple[Int64, Int64, Int64]:
        """`first` and `head` as kernels take them, and the number of each edge there."""
        first = np.append(0, np.cumsum(np.bincount(tail, minlength=len(self.nodes))))
        number = np.empty(len(tail), np.int64)
        self._run.by_tail(tail, first, number)
        return first, head[number], number

    @cached_property
    def forward(self) -> tuple[Int64, Int64]:
        """The graph as kernels take it."""
        return self._adjacency(self.tail, self.head)[:2]

    def sorted(self, hint: Int64) -> Int64 | None:
        """The nodes as the hint has them, but moved forward where an edge demands it; None if there is a cycle."""
        first, head, _ = self._adjacency(self.head, self.tail)
        order = np.empty(len(hint), np.int64)
        placed = self._run.topological_order(first, head, hint[::-1].copy(), order)
        return order[::-1].copy() if placed == len(order) else None

    def contradicts(self, others: Edges, order: Int64) -> Bool:
        """Which other edges would close a cycle, as far as the budget lasts. order: one that `sorted` gave."""
        target, source = (places(order)[end] for end in self.nodes.ends(others))
        asked = np.flatnonzero(source < target)
        asked = asked[order_by(source[asked])]
        found, reached = np.zeros(len(others), np.bool_), np.zeros(len(asked), np.bool_)
        limit = int(min(max(self.budget.left, 1) * STEPS * AN_EDGE, 2**62))
        steps = self._run.reachability(*self.forward, order, source[asked], target[asked], limit, reached)
        self.budget.take(int(steps) // AN_EDGE + 2 * len(others))
        found[asked] = reached
        return found

    @cached_property
    def tangle(self) -> Int64:
        """For each edge the strongly connected component that it lies in; `NONE` for those on no cycle."""
        component = np.empty(len(self.nodes), np.int64)
        self._run.components(*self.forward, component)
        return np.where(component[self.tail] == component[self.head], component[self.tail], NONE)

    def cycles(self, through: Int64, counts: Bool, effort: int) -> list[Int64]:
        """For edges that lie on cycles a cycle each, with the fewest edges that count; the edge itself comes last.

        effort: edges to follow, after which no further cycle is sought.
        """
        pairs = np.stack([self.head[through], self.tail[through]], axis=1)
        paths = self.paths(pairs, counts, effort, np.flatnonzero(self.tangle != NONE))
        return [np.append(path, edge) for path, edge in zip(paths, through, strict=False)]

    def paths(self, pairs: Int64, counts: Bool, effort: int, among: Int64 | None = None) -> list[Int64]:
        """Shortest paths between pairs of nodes, as numbers of edges; empty where there is none. See `cycles`."""
        among = np.arange(len(self.tail)) if among is None else among
        first, head, number = self._adjacency(self.tail[among], self.head[among])
        number, counts = among[number], np.append(counts, np.zeros(len(self.tail) - len(counts), np.bool_))
        found, ends = np.empty(len(self.nodes) + 64 * len(pairs), np.int64), np.empty(len(pairs), np.int64)
        run = kernels("graphs", work=min(effort, len(pairs) * len(among)) + self.budget.steps // 4)
        done, steps = run.shortest_paths(first, head, counts[number], pairs, effort, found, ends)
        self.budget.take(int(steps) // AN_EDGE + 100 * done)
        paths = [number[path[::-1]] for path in np.split(found, ends[:done])[:done]]
        return [path[path < len(self.edges)] for path in paths]


def places(order: Int64) -> Int64:
    """Where each node stands in an order."""
    place = np.empty(len(order), np.int64)
    place[order] = np.arange(len(order))
    return place


def likely_order(txns: Transactions) -> Int64:
    """The initial transaction, then the others as they were answered; without any times, sessions side by side."""
    operations = txns.execution.operations
    if operations.real_time.column is None and (txns.start == BEGINNING).all():
        sizes = np.bincount(operations.process)
        turn = places(txns.by_session) - (np.cumsum(sizes) - sizes)[operations.process]
        moment = np.where(txns.ok, turn / sizes[operations.process], 1)
    else:
        moment = txns.end
    return np.append(txns.initial, order_by(moment))


def reads_from(txns: Transactions, reads: Reads) -> Edges:
    """From each write to the reads that saw it."""
    found = edges(Kind.WR, reads.writer, reads.txn, reads.source, reads.at)
    return found[(reads.writer != NONE) & (reads.writer != txns.initial)]


def sessions(txns: Transactions) -> Edges:
    """To each transaction from the last one that its client had committed."""
    order = txns.by_session[txns.in_session[txns.by_session]]
    client = txns.execution.operations.process[order]
    last = np.maximum.accumulate(np.where(txns.ok[order], np.arange(len(order)), NONE))[:-1]
    return edges(Kind.SESSION, order[last], order[1:])[(last != NONE) & (client[last] == client[1:])]


def real_time(txns: Transactions) -> tuple[Edges, int]:
    """From each transaction to all that began after its end, and how many moments that takes.

    The ends form a chain of nodes, so that there are at most three edges for each transaction.
    """
    ended = np.flatnonzero(txns.committed_by != NEVER)
    ended = ended[order_by(txns.committed_by[ended])]
    moment = txns.initial + 1 + np.arange(len(ended))
    before = np.searchsorted(txns.committed_by[ended], txns.start) - 1
    begun = np.flatnonzero((before >= 0) & ~txns.failed)
    tail, head = [ended, moment[:-1], moment[before[begun]]], [moment, moment[1:], begun]
    return edges(Kind.REALTIME, np.concatenate(tail), np.concatenate(head)), len(ended)


@immutable
class Decision:
    """What a method found: an order, a graph with a cycle, steps that exclude each other, or why none of these.

    Attributes
    ----------
    graph: the dependencies that any order must respect; those from number `inferred` on follow from earlier ones.
    order: of its nodes. It explains every read, unless there is a `reason`.
    conflict: steps that no order explains together, though no single cycle shows it.
    by_visibility: the inferred edges follow from what readers had seen, as in `weak`.
    """

    graph: Graph
    inferred: int
    order: Int64 | None = None
    conflict: Int64 | None = None
    reason: Statement | None = None
    by_visibility: bool = False
