"""Finds the orders of writes that reads imply under causal consistency.

If a read returns one write and has another write of the key in its causal past, that other write
must come first, or it would have replaced the value. Such a pair is a *conflict*. Callers add the
conflicts to causal order and look for cycles. The rule is the same for single operations and for
transactions, so a node of the graph may be either.

Searching the graph from every read would take quadratic time. But the nodes lie on *chains*, such
as one client's operations, and a past contains a prefix of each chain. So a vector clock describes
it, and one *sweep* over the nodes in topological order computes all clocks::

    s0   w(x, 1)   w(y, 1)
    s1   w(x, 2)   r(y, 1)   r(x, 2)

The last read has two nodes of s0 in its past, through y. The write that it returns has none. The
last write of x among those two is w(x, 1), so w(x, 1) must come before w(x, 2).

Nothing else needs to be examined. Writes in the past of the returned write already precede it, and
a chain's earlier writes of x precede its last one, so their conflicts are implied.

A clock is dropped after its last use, so there are about as many as there are sessions and keys. If
they still do not fit in memory, each sweep follows only some of the chains, which works because the
components of a clock are independent. If a limit ends the work early, the conflicts found so far
are real, and `Conflicts.reason` says why there may be more.

Start with `CausalPast.conflicts`. A node's *place* is its index in the topological order.
"""

from collections.abc import Iterator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int32, Int64, order_by, starts_run, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.digraph import adjacency, narrow
from tracekit.execution import Budget
from tracekit.kernels.engine import kernels

Numbers = NDArray[np.integer[Any]]

CLOCK_BYTES = 1 << 29
"""The memory for the clocks of one sweep."""
MAX_COLUMNS = 2048
"""The most chains that one sweep follows. The budget is checked between sweeps."""
ENTRIES_PER_STEP = 512
"""The entries of clocks that are merged or compared in one budget step."""
VERBATIM = 100_000
"""After this many conflicts, those that follow from others are left out. That makes some
counterexamples longer."""
MAX_CONFLICTS = 40_000_000
"""The most conflicts that are kept."""


@immutable
class Conflicts:
    """Writes that reads had in their past, although they returned another one.

    Attributes
    ----------
    write, read: shape (e,): indexes into the writes and reads that were given.
    reason: why there may be more, if that is so.
    """

    write: Int32
    read: Int32
    reason: Statement | None


class CausalPast:
    """An acyclic graph whose nodes lie on chains, and the reads of those nodes.

    Parameters
    ----------
    order: a topological order of the nodes.
    edges: their tails and heads. They must lead from each node to all later ones of its chain.
    chain: shape (n,): each node's chain.
    reads: the node and key of each read, and the node that it read from, or -1 for the initial
        value.
    """

    def __init__(
        self,
        order: Int64,
        edges: tuple[Numbers, Numbers],
        chain: Numbers,
        reads: tuple[Numbers, Numbers, Numbers],
    ) -> None:
        n = len(order)
        tail, head = edges
        reader, key, source = reads
        self.place = np.full(n + 1, -1, np.int32)  # The last entry maps -1 to itself.
        self.place[order] = np.arange(n, dtype=np.int32)
        self._chain = narrow(chain)[order]
        self._edges = adjacency(n, self.place[head], self.place[tail])
        first_read, self._read = adjacency(
            n, self.place[reader], np.arange(len(reader), dtype=np.int32)
        )
        self._reads = (
            first_read,
            np.stack([narrow(key)[self._read], self.place[source[self._read]]], axis=1),
        )
        # A slot is a row of the array of clocks. It is reused once its clock is no longer needed.
        self._slot = np.empty(n, np.int32)
        self._size = n + len(tail) + len(reader)
        self._slots = int(self._kernels(4).assign_slots(*self._edges, *self._reads, self._slot))

    def _kernels(self, passes: int) -> Any:
        return kernels("consistency.causal_past", work=self._size * passes)

    def _sweeps(self, places: Int32) -> Iterator[tuple[Int64, Int32, tuple[Any, ...]]]:
        """Splits the chains of some nodes among as few sweeps as the limits allow.

        For each sweep, it yields the indexes into `places` that it covers, the clock column of
        every node's chain (-1 if that is not followed), and the kernels' common arguments. The last
        two of those are the clocks and the place to start at.
        """
        chains = unique(self._chain[places])
        if not len(chains):
            return
        max_columns = min(max(CLOCK_BYTES // (4 * self._slots + 4), 1), MAX_COLUMNS)
        sweep_count = -(-len(chains) // max_columns)
        for followed in np.array_split(chains, sweep_count):
            column_of_chain = np.full(self._chain.max() + 1, -1, np.int32)
            column_of_chain[followed] = np.arange(len(followed))
            column = column_of_chain[self._chain]
            covered = np.flatnonzero(column[places] >= 0)
            clocks = np.zeros((self._slots + 1, len(followed)), np.int32)
            yield (
                covered,
                column,
                (*self._edges, column, self._slot, clocks, int(places[covered].min())),
            )

    def precedes(self, earlier: Numbers, later: Numbers) -> Bool:
        """Whether a path leads from each earlier node to its later one.

        O((n + e) k) for k chains of earlier nodes.
        """
        earlier = self.place[earlier]
        later = self.place[later]
        precedes = np.zeros(len(earlier), np.bool_)
        # A path can only lead forward in a topological order.
        asked = np.flatnonzero(earlier < later)
        asked = asked[order_by(later[asked])]
        for covered, _, sweep in self._sweeps(earlier[asked]):
            some = asked[covered]
            results = np.empty(len(covered), np.bool_)
            pairs = np.stack([earlier[some], later[some]], axis=1)
            self._kernels(sweep[-2].shape[1]).precedes(*sweep, pairs, results)
            precedes[some] = results
        return precedes

    def conflicts(self, writer: Numbers, key: Numbers, keys: int, budget: Budget) -> Conflicts:
        """The conflicts of the reads with some writes, given by node and key.

        O((n + e) k) for k chains that write.

        Together with the graph, they imply all other conflicts. Of each chain, they include the
        last write in a read's past if it comes after the read's source in `order`.
        """
        places = self.place[writer]
        parts = [np.empty((2, 0), np.int32)]
        total = 0
        reason = None
        for covered, column, sweep in self._sweeps(places):
            if budget.left < 0:
                reason = budget.spent
                break
            width = sweep[-2].shape[1]
            budget.take(self._size * (width + 64) // ENTRIES_PER_STEP)
            # A group is one chain's writes of one key. `arrivals` lists the writes as the sweep
            # meets them, so that it can track the latest of each group.
            by_key, key_groups, groups = index_writes(places[covered], key[covered], column, keys)
            members = places[covered[by_key]]
            group = np.repeat(np.arange(len(groups) - 1, dtype=np.int32), np.diff(groups[:, 1]))
            arrivals = np.stack([members, group], axis=1)[order_by(members)]
            arguments = (
                *sweep,
                *self._reads,
                key_groups,
                groups,
                members,
                arrivals,
                max(VERBATIM - total, 0),
            )
            room = MAX_CONFLICTS - total
            # Allocate for the worst case. Memory that is never written costs nothing.
            pairs = np.empty((min(room, len(self._read) * width), 2), np.int32)
            size = self._kernels(width).conflicts(*arguments, pairs)
            parts.append(
                np.stack([narrow(covered[by_key])[pairs[:size, 0]], self._read[pairs[:size, 1]]])
            )
            total += size
            if size > room:
                reason = Statement(
                    Why.MEMORY, f"the reads order more than {MAX_CONFLICTS:,} pairs of writes"
                )
                break
        write, read = np.concatenate(parts, axis=1)
        return Conflicts(write, read, reason)


def index_writes(
    node: Numbers, key: Numbers, chain: Numbers, keys: int
) -> tuple[Int64, Int32, Int32]:
    """Sorts writes into groups, one for each key and chain, and by node within a group.

    Returns that order, where each key's groups begin, and for each group its chain and where it
    begins in the order. An extra last row marks the end.

    chain: the chain of every node.
    """
    chain = chain[node]
    order = order_by(key, chain, node)
    key = key[order]
    chain = chain[order]
    first = starts_run(key, chain)
    at = np.flatnonzero(first)
    groups = np.empty((len(at) + 1, 2), np.int32)
    groups[:-1, 0] = chain[at]
    groups[:-1, 1] = at
    groups[-1] = -1, len(order)
    return order, narrow(np.searchsorted(key[at], np.arange(keys + 1))), groups
