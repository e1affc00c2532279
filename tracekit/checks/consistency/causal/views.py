"""Whether each session's reads fit into one sequence of writes, in linear time for each session.

Causal memory and PRAM ask this. Saturation answers it too, with shorter proofs, but takes O(n k) a
round and session.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int32
from tracekit.checks.consistency.causal.order import ALL, Chains, Edges, lists
from tracekit.checks.consistency.causal.saturation import Saturated, all_edges
from tracekit.checks.consistency.digraph import narrow, topological_order
from tracekit.kernels.engine import kernels


class Views:
    """The sessions' views of one history.

    Parameters
    ----------
    extra: the edges other than chain and reads-from edges.
    shared: whether the reads-from edges of all sessions count in each view, or only those of the
        session itself.
    """

    def __init__(self, chains: Chains, extra: Edges, shared: bool) -> None:
        self.chains = chains
        self.extra = extra
        self.shared = shared
        self._incoming = lists(extra, len(chains.nodes))
        edges = extra + chains.read_from if shared else extra
        tails = chains.with_chain_edges(edges.start, edges.end)[0]
        self._successors = narrow(np.bincount(tails, minlength=len(chains.nodes)))
        self._is_write = chains.history.sessions.write[chains.entry]
        self._run = kernels("consistency.causal_views", work=chains.work)

    def fits(self, chain: int) -> bool:
        """Whether some sequence explains all reads of a chain. O(n)."""
        return self._forced(chain) is None

    def _forced(self, chain: int) -> Int32 | None:
        """None if the chain's reads fit.

        Otherwise conflicts that contradict each other; see `peel`.
        """
        nodes = self.chains.nodes
        successors = self._successors.copy()
        first, last = self.chains.span(chain)
        if not self.shared:
            source = nodes[first:last, 2]
            np.add.at(successors, source[source >= 0], 1)
        forced = np.empty((len(nodes) + 1, 3), np.int32)
        keys = len(self.chains.history.sessions.names)
        reader = ALL if self.shared else chain
        size = self._run.peel(
            nodes, *self._incoming, self._is_write, successors, keys, first, last, reader, forced
        )
        return None if size < 0 else forced[:size]

    def refute(self, chain: int) -> Saturated:
        """The edges that show why the reads of a chain do not fit. O(n log n)."""
        chains = self.chains
        forced = self._forced(chain)
        assert forced is not None, "the reads do not fit"
        given = all_edges(chains, ALL if self.shared else chain, self.extra, [])
        conflicts = forced[forced[:, 1] >= 0]

        def has_cycle(size: int) -> bool:
            start = np.append(given.start, conflicts[:size, 0])
            end = np.append(given.end, conflicts[:size, 1])
            tails, heads = chains.with_chain_edges(start, end)
            return topological_order(tails, heads, np.arange(len(chains.nodes))) is None

        # Conflicts after the first cycle prove nothing. It is usually closed by one of the last, so
        # start there.
        size = len(conflicts)
        stride = 1
        while size >= stride and has_cycle(size - stride):
            size = size - stride
            stride = 2 * stride

        size = bisect_left(range(size), True, lo=max(size - stride + 1, 0), key=has_cycle)
        edges = given.with_conflicts(conflicts[:size])
        edges = replace(edges, known=np.arange(len(edges), dtype=np.int32))
        cursor, waits = chains.find_cycle(edges)
        if (waits >= 0).any():
            return Saturated(edges, cursor, waits)
        write, source, read = forced[-1].tolist()
        assert source < 0, "without a cycle, a read of the initial value has missed a write"
        return Saturated(edges, cursor, waits, missed=(read, write))
