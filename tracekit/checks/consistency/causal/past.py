"""What each read has in its causal past. Single operations and transactions share this.

Causal consistency has one rule for both: if a read returns one write and has another write of the
key in its past, that other write comes first. Such a pair is a *conflict*. One sweep with vector
clocks finds them all::

    s0   w(x, 1)   w(y, 1)
    s1   w(x, 2)   r(y, 1)   r(x, 2)

The last read has the clock [2 2], and the write that it returns has [0 1]. Only chains in which the
two differ can hold a conflict, and only their last write of x in the read's past matters. So w(x,
1) comes before w(x, 2).

A clock is dropped after its last use, so there are about as many as there are sessions and keys. If
they still do not fit in memory, each sweep follows only some of the chains.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int32, Int64, order_by, unique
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
        self._slot = np.empty(n, np.int32)
        self._size = n + len(tail) + len(reader)
        self._slots = int(self._kernels(4).assign_slots(*self._edges, *self._reads, self._slot))

    def _kernels(self, passes: int) -> Any:
        return kernels("consistency.causal_past", work=self._size * passes)

    def _sweeps(self, places: Int32) -> Iterator[tuple[Int64, Int32, tuple[Any, ...]]]:
        """Splits the chains of some nodes among sweeps.

        Yields the indexes of the nodes that each covers, the column of every node, and the kernels'
        common arguments.
        """
        chains = unique(self._chain[places])
        most = min(max(CLOCK_BYTES // (4 * self._slots + 4), 1), MAX_COLUMNS)
        for some in np.array_split(chains, -(-len(chains) // most)) if len(chains) else ():
            columns = np.full(self._chain.max() + 1, -1, np.int32)
            columns[some] = np.arange(len(some))
            column = columns[self._chain]
            covered = np.flatnonzero(column[places] >= 0)
            clocks = np.zeros((self._slots + 1, len(some)), np.int32)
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
            # Unused pages cost nothing.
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
    """Sorts writes by key, chain and node.

    Returns that order, and `key_groups` and `groups` for the kernels.

    chain: the chain of every node.
    """
    chain = chain[node]
    order = order_by(key, chain, node)
    key = key[order]
    chain = chain[order]
    first = np.ones(len(order), np.bool_)
    first[1:] = (key[1:] != key[:-1]) | (chain[1:] != chain[:-1])
    at = np.flatnonzero(first)
    groups = np.empty((len(at) + 1, 2), np.int32)
    groups[:-1, 0] = chain[at]
    groups[:-1, 1] = at
    groups[-1] = -1, len(order)
    return order, narrow(np.searchsorted(key[at], np.arange(keys + 1))), groups
