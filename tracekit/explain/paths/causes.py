"""The recorded cause of each event, and the call that each event works for."""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, mask_of, order_by
from tracekit.execution import Execution
from tracekit.trace.schema import CAUSE, TIMER, Kind

NONE = -1


class Causes:
    """The causes form a forest. A call's own events are the tree below its invoke.

    Attributes
    ----------
    parent: shape (n,): the row of a receive's send, or of the event that ``recorder.cause`` names.
    is_logged: shape (processes,): whether a process records causes.
    """

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._trace = trace = execution.trace
        self.parent = np.full(len(trace), NONE)
        rows, causes = self._read_column()
        self.parent[rows] = causes
        self.is_logged = mask_of(trace.process[rows], len(trace.processes))

        # An event that has learned of several processes at once has no single cause.
        order = execution.happens_before
        edges = order.edges()
        is_only_edge = np.bincount(edges.targets)[edges.targets] == 1
        self.parent[edges.targets[is_only_edge]] = edges.sources[is_only_edge]
        self.parent[trace.is_kind(Kind.INVOKE)] = NONE
        self.parent[order.unordered] = NONE

    def _read_column(self) -> tuple[Int64, Int64]:
        """Returns the rows that name an earlier event of their process, and those events."""
        trace = self._trace
        column = trace.get(CAUSE)
        if column is None or self._execution.unusable(CAUSE):
            return np.empty(0, np.int64), np.empty(0, np.int64)
        rows = np.flatnonzero(column.filled & ~trace.is_kind(Kind.RECEIVE))

        # Number the pairs of a process and a seq, both those that exist and those that are named.
        numbers, codes = factorize(np.concatenate([trace.run_seq, column.array[rows]]))
        processes = np.concatenate([trace.process, trace.process[rows]]).astype(np.int64)
        pairs, pair = factorize(processes * len(numbers) + codes)
        row_of_pair = np.full(len(pairs), NONE)
        row_of_pair[pair[: len(trace)]] = np.arange(len(trace))
        causes = row_of_pair[pair[len(trace) :]]

        index = self._execution.program_order.index
        is_earlier = (causes != NONE) & (index[causes] < index[rows])
        return rows[is_earlier], causes[is_earlier]

    @cached_property
    def root(self) -> Int64:
        """Shape (n,): the event at which each event's chain of causes begins."""
        return _find_roots(self.parent)

    @cached_property
    def trigger(self) -> Int64:
        """Like `root`, but a chain also begins at a timer: a heartbeat works for no one call."""
        timers = self._trace.get(TIMER)
        if timers is None:
            return self.root
        return _find_roots(np.where(timers.filled, NONE, self.parent))

    def list_effects(self, invoke: int) -> Int64:
        """Returns the rows of the invoke and of everything that it has caused."""
        rows, roots = self._by_root
        first, last = np.searchsorted(roots, [invoke, invoke + 1])
        return rows[first:last]

    @cached_property
    def _by_root(self) -> tuple[Int64, Int64]:
        rows = order_by(self.root)
        return rows, self.root[rows]

    @cached_property
    def is_unreceived(self) -> Bool:
        """Shape (n,): the sends for which no receive is recorded."""
        sends = self._execution.happens_before.edges().sources
        return self._trace.is_kind(Kind.SEND) & ~mask_of(sends, len(self._trace))


def _find_roots(parent: Int64) -> Int64:
    """Each round doubles the distance that is covered. O(n log depth)."""
    root = np.where(parent == NONE, np.arange(len(parent)), parent)
    for _ in range(len(parent).bit_length()):
        further = root[root]
        if np.array_equal(further, root):
            break
        root = further
    return root
