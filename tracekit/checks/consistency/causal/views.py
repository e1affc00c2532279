"""Decides whether each client's reads fit into one sequence of writes, in linear time per client.

Causal memory and PRAM let clients see concurrent writes in different orders, but each client must
keep to one order, its *view*. A view respects the known order of operations, and each of the
client's reads returns the latest write of its key in it::

    s0   w(x, 1)
    s1   w(x, 2)   r(x, 1)   r(x, 2)

The view is built from its end, by removing operations that have no successor left. For s1, r(x, 2)
goes first, so w(x, 2) must be the last of the remaining writes of x. Next goes r(x, 1), which
demands the same of w(x, 1). Both cannot be last, so s1 has no view.

No backtracking is needed, because the client's own operations are removed only when nothing else
can be. When one of its reads goes, all that is left must therefore precede that read in every view.
So the other remaining writes of the key must precede the one that was read, and are held back until
it has gone. These orderings are called *conflicts*. All are forced, so getting stuck proves that
there is no view. If everything is removed, the reverse order is a view. A read whose write is
unknown demands nothing.

`saturation` answers the same question with shorter proofs, but takes O(n k) per round and client,
for n operations in k *chains*. A chain holds the operations of one client (a session) in order.

Start with `Views.fits`. The loop that removes operations is `peel` in
`tracekit.kernels.consistency.causal_views`. `Views.refute` turns a failure into a proof.
"""

from bisect import bisect_left
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int32, concat
from tracekit.checks.consistency.causal.order import ALL, SOURCE, Chains, Edges, lists
from tracekit.checks.consistency.causal.saturation import Saturated, all_edges
from tracekit.checks.consistency.digraph import narrow, topological_order
from tracekit.kernels.engine import kernels


class Views:
    """The sessions' views of one history.

    Parameters
    ----------
    extra: the edges other than chain and reads-from edges.
    shared: whether the reads-from edges of all sessions count in each view (causal memory), or
        only those of the session itself (PRAM). Such an edge leads from a write to its read.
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
        return self._find_contradiction(chain) is None

    def _find_contradiction(self, chain: int) -> Int32 | None:
        """Returns conflicts that cannot all hold, or None if the chain's reads fit.

        Each row has a write, the write that it must precede (-1 for the initial value), and the
        read that forces this.
        """
        nodes = self.chains.nodes
        successors = self._successors.copy()
        first, last = self.chains.span(chain)
        if not self.shared:
            source = nodes[first:last, SOURCE]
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
        forced = self._find_contradiction(chain)
        assert forced is not None, "the reads do not fit"
        given = all_edges(chains, ALL if self.shared else chain, self.extra, [])
        conflicts = forced[forced[:, 1] >= 0]

        def has_cycle(size: int) -> bool:
            start = concat(given.start, conflicts[:size, 0])
            end = concat(given.end, conflicts[:size, 1])
            tails, heads = chains.with_chain_edges(start, end)
            return topological_order(tails, heads, np.arange(len(chains.nodes))) is None

        # Conflicts after the first cycle prove nothing. It is usually closed by one of the last, so
        # step back from the end in doubling strides, and then bisect.
        size = len(conflicts)
        stride = 1
        while size >= stride and has_cycle(size - stride):
            size = size - stride
            stride = 2 * stride

        size = bisect_left(range(size), True, lo=max(size - stride + 1, 0), key=has_cycle)
        edges = given.with_conflicts(conflicts[:size])
        # Each conflict follows from the edges before it, so only those may be used to explain it.
        edges = replace(edges, known=np.arange(len(edges), dtype=np.int32))
        cursor, waits = chains.find_cycle(edges)
        if (waits >= 0).any():
            return Saturated(edges, cursor, waits)
        write, source, read = forced[-1].tolist()
        assert source < 0, "without a cycle, a read of the initial value has missed a write"
        return Saturated(edges, cursor, waits, missed=(read, write))
