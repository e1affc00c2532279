"""The graph of dependencies between transactions, with its topological orders, paths and cycles."""

from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int32, Int64, concat, inverse_permutation, order_by
from tracekit.base.immutable import immutable, immutable_value
from tracekit.base.statements import Statement
from tracekit.checks.consistency.digraph import adjacency, narrow, topological_order
from tracekit.checks.isolation.relations import NONE, Edges, Kind, Reads, edges
from tracekit.checks.isolation.transactions import Transactions
from tracekit.execution import STEPS_PER_SECOND, Budget
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.kernels.engine import kernels

EDGES_PER_STEP = 16
"""The number of edges that a kernel follows in one budget step."""
SETUP_STEPS = 2_000
"""The budget steps charged for setting up any work on a graph."""

Ends = tuple[Int64, Int64]
"""The nodes that some edges leave, and those that they enter."""


@immutable_value
class Nodes:
    """The numbering of nodes: transactions, then points in real time, then commits.

    The transactions include the initial one.

    Under snapshot isolation (`split`), a transaction has two nodes: its snapshot and its commit. A
    read-write edge leads from a snapshot to a commit, and every other edge from a commit to a
    snapshot. The cycles of this graph are exactly those without two consecutive read-write edges
    (Cerone & Gotsman 2016, Theorem 9).
    """

    txns: int
    time_nodes: int = 0
    split: bool = False

    def __len__(self) -> int:
        return self.txns * (1 + self.split) + self.time_nodes

    def commit(self, txn: Int64) -> Int64:
        """The node at which each transaction writes. It reads at the node with its own number."""
        if not self.split:
            return txn
        first_commit = self.txns + self.time_nodes
        return np.where(txn < self.txns, txn + first_commit, txn)

    def ends(self, dependencies: Edges) -> tuple[Int64, Int64]:
        """The nodes that edges leave and enter."""
        if not self.split:
            return dependencies.tail, dependencies.head
        is_anti = dependencies.kind == Kind.RW
        tail = np.where(is_anti, dependencies.tail, self.commit(dependencies.tail))
        head = np.where(is_anti, self.commit(dependencies.head), dependencies.head)
        return tail, head

    def with_inner_edges(self, *dependencies: Edges) -> Ends:
        """The ends of some edges, followed by those of the edges from snapshots to commits."""
        snapshots: Any = np.arange(self.txns if self.split else 0, dtype=np.int32)
        return _join_ends(*map(self.ends, dependencies), (snapshots, self.commit(snapshots)))

    def in_order(self, txns: Int64) -> Int64:
        """Extends an order of transactions to all nodes.

        Each snapshot comes right before its commit, and time nodes come last.
        """
        own = np.stack([txns, self.commit(txns)], axis=1).ravel() if self.split else txns
        return concat(own, self.txns + np.arange(self.time_nodes))


class Graph:
    """A set of edges between nodes. Every operation on it is charged to a budget.

    Parameters
    ----------
    dependencies: the edges. Several parts are joined only on demand, since most graphs are only
        sorted.
    skeleton: if known, the ends of fewer edges that connect the same nodes by paths.
    """

    def __init__(
        self,
        nodes: Nodes,
        dependencies: Edges | list[Edges],
        budget: Budget,
        skeleton: Ends | None = None,
    ) -> None:
        self.nodes = nodes
        self.budget = budget
        self._parts = dependencies if isinstance(dependencies, list) else [dependencies]
        self._skeleton = skeleton or self._ends
        budget.take(SETUP_STEPS + (len(nodes) + len(self._skeleton[0])) // 2)
        self._work = 4 * len(self._skeleton[0]) + budget.steps // 4
        self._run = kernels("graphs", work=self._work)

    @cached_property
    def edges(self) -> Edges:
        """The dependencies."""
        return Edges.joined(self._parts)

    @cached_property
    def _ends(self) -> Ends:
        return self.nodes.with_inner_edges(*self._parts)

    @property
    def tail(self) -> Int64:
        """The node that each edge leaves.

        After the `edges` come those from snapshots to their commits.
        """
        return self._ends[0]

    @property
    def head(self) -> Int64:
        """The node that each edge enters."""
        return self._ends[1]

    def extended(self, more: Edges, in_front: bool = False) -> Graph:
        """The graph with more edges. They are numbered last, unless they go `in_front`."""
        if in_front:
            parts = [more, *self._parts]
            skeleton = _join_ends(self.nodes.ends(more), self._skeleton)
        else:
            parts = [*self._parts, more]
            skeleton = _join_ends(self._skeleton, self.nodes.ends(more))
        return Graph(self.nodes, parts, self.budget, skeleton)

    @cached_property
    def forward(self) -> tuple[Int32, Int32]:
        """The adjacency arrays for the kernels."""
        return adjacency(len(self.nodes), *self._skeleton, self._work)

    def sorted(self, hint: Int64) -> Int64 | None:
        """A topological order that follows the hint; None if there is a cycle.

        Nodes move earlier where edges require it.
        """
        return topological_order(*self._skeleton, hint, self._work)

    def contradicts(self, others: Edges, order: Int64) -> Bool:
        """Which of some other edges would close a cycle, as far as the budget lasts.

        order: a result of `sorted`.
        """
        position = inverse_permutation(order)
        tail, head = (position[end] for end in self.nodes.ends(others))

        # An edge closes a cycle if its head reaches its tail, so it must point backward.
        backward = np.flatnonzero(head < tail)
        backward = backward[order_by(head[backward])]
        reaches_tail = np.zeros(len(backward), np.bool_)
        limit = int(min(max(self.budget.left, 1) * STEPS_PER_SECOND * EDGES_PER_STEP, 2**62))
        steps = self._run.reachability(
            *self.forward, order, head[backward], tail[backward], limit, reaches_tail
        )
        self.budget.take(int(steps) // EDGES_PER_STEP + 2 * len(others))

        closes_cycle = np.zeros(len(others), np.bool_)
        closes_cycle[backward] = reaches_tail
        return closes_cycle

    @cached_property
    def scc_of_edge(self) -> Int64:
        """The strongly connected component of each edge, or `NONE` for edges on no cycle."""
        component: Any = np.empty(len(self.nodes), np.int32)
        self._run.components(*self.forward, component)
        of_tail = component[self.tail]
        of_edge: Int64 = np.where(of_tail == component[self.head], of_tail, NONE)
        return of_edge

    def cycles(self, through: Int64, counts: Bool, effort: int) -> list[Int64]:
        """For each given edge, a cycle with the fewest edges that count.

        The edge must be on a cycle, and comes last.

        effort: the number of edges to follow before the search stops looking for more cycles.
        """
        pairs = np.stack([self.head[through], self.tail[through]], axis=1)
        paths = self.paths(pairs, counts, effort, np.flatnonzero(self.scc_of_edge != NONE))
        return [concat(path, edge) for path, edge in zip(paths, through, strict=False)]

    def paths(
        self, pairs: Int64, counts: Bool, effort: int, among: Int64 | None = None
    ) -> list[Int64]:
        """The shortest path between each pair of nodes, as edge numbers; empty if there is none.

        counts, effort: see `cycles`.
        among: the edges that paths may use, if not all.
        """
        if among is None:
            among = np.arange(len(self.tail))
        first, edge_number = adjacency(len(self.nodes), self.tail[among], among, self._work)
        head = narrow(self.head[edge_number])
        # The edges from snapshots to their commits neither count nor appear in a path.
        counts = concat(counts, np.zeros(len(self.tail) - len(counts), np.bool_))

        buffer = np.empty(len(self.nodes) + 64 * len(pairs), np.int64)
        ends = np.empty(len(pairs), np.int64)
        run = kernels("graphs", work=min(effort, len(pairs) * len(among)) + self.budget.steps // 4)
        done, steps = run.shortest_paths(
            first, head, counts[edge_number], pairs.astype(np.int64), effort, buffer, ends
        )
        self.budget.take(int(steps) // EDGES_PER_STEP + 100 * done)

        paths = []
        for backward in np.split(buffer, ends[:done])[:done]:
            path = edge_number[backward[::-1]].astype(np.int64)
            paths.append(path[path < len(self.edges)])
        return paths


def _join_ends(*parts: Ends) -> Ends:
    tails, heads = zip(*parts, strict=True)
    return np.concatenate(tails), np.concatenate(heads)


def likely_order(txns: Transactions) -> Int64:
    """The initial transaction, then the others by completion.

    Without times, sessions are interleaved evenly.
    """
    operations = txns.execution.operations
    if operations.real_time.column is not None or (txns.start != BEGINNING).any():
        return concat(txns.initial, order_by(txns.end))

    session_sizes = np.bincount(operations.process)
    session_starts = np.cumsum(session_sizes) - session_sizes
    turn = np.arange(len(txns.by_session)) - session_starts.repeat(session_sizes)
    progress: NDArray[Any] = np.empty(len(turn))
    progress[txns.by_session] = turn / session_sizes.repeat(session_sizes)
    progress[~txns.ok] = 1
    return concat(txns.initial, order_by(progress))


def reads_from(txns: Transactions, reads: Reads) -> Edges:
    """An edge from each write to the reads that saw it."""
    rows = np.flatnonzero((reads.writer != NONE) & (reads.writer != txns.initial))
    return edges(Kind.WR, reads.writer[rows], reads.txn[rows], reads.source[rows], reads.at[rows])


def sessions(txns: Transactions) -> Edges:
    """An edge to each transaction from the last one that its client committed before it."""
    order = txns.by_session[txns.in_session[txns.by_session]]
    client = txns.execution.operations.process[order]
    index_if_committed = np.where(txns.ok[order], np.arange(len(order), dtype=np.int32), NONE)
    previous = np.maximum.accumulate(index_if_committed)[:-1]
    has_previous = (previous != NONE) & (client[previous] == client[1:])
    return edges(Kind.SESSION, order[previous[has_previous]], order[1:][has_previous])


def without_implied(txns: Transactions, nodes: Nodes, dependencies: Edges) -> Ends:
    """The ends of some edges, without those that others imply through session order. O(e).

    dependencies: they must include `sessions`.
    """
    # Each client's committed transactions form a chain of nodes.
    committed = txns.by_session[(txns.in_session & txns.ok)[txns.by_session]]
    members = committed
    chain = txns.execution.operations.process[committed]
    if nodes.split:
        members = np.stack([committed, nodes.commit(committed)], axis=1).ravel()
        chain = chain.repeat(2)
    chains = int(chain.max(initial=0)) + 1

    tail, head = nodes.with_inner_edges(dependencies)
    first, incoming = adjacency(len(nodes), head, np.arange(len(head), dtype=np.int32))
    needed = np.ones(len(tail), np.bool_)
    run = kernels("graphs", work=4 * len(tail))
    run.mark_implied(first, incoming, narrow(tail), narrow(members), narrow(chain), chains, needed)
    return tail[needed], head[needed]


def real_time(txns: Transactions) -> tuple[Edges, int]:
    """Edges that put each transaction before all that began after it ended.

    It also returns the number of time nodes that they use.

    The end times form a chain of nodes, so there are at most three edges per transaction.
    """
    ended = np.flatnonzero(txns.committed_by != NEVER)
    ended = ended[order_by(txns.committed_by[ended])]
    time_node = txns.initial + 1 + np.arange(len(ended))
    before = np.searchsorted(txns.committed_by[ended], txns.start) - 1
    begun = np.flatnonzero((before >= 0) & ~txns.failed)
    tail = [ended, time_node[:-1], time_node[before[begun]]]
    head = [time_node, time_node[1:], begun]
    return edges(Kind.REALTIME, np.concatenate(tail), np.concatenate(head)), len(ended)


@immutable
class Decision:
    """The outcome of a method.

    It is an order, a graph with a cycle, conflicting steps, or a reason for none of these.

    Attributes
    ----------
    graph: the dependencies that every order must respect. Those numbered from `inferred` on follow
        from earlier ones.
    order: an order of its nodes, which explains every read unless there is a `reason`.
    conflict: steps that no order explains together, although no single cycle shows it.
    by_visibility: whether the inferred edges follow from what readers had seen, as in `weak`.
    """

    graph: Graph
    inferred: int
    order: Int64 | None = None
    conflict: Int64 | None = None
    reason: Statement | None = None
    by_visibility: bool = False
