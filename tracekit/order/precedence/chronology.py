"""One likely order of all events, for measuring how long things took. It proves nothing."""

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, inverse_permutation, order_by
from tracekit.order.precedence.real_time import ordering_clock, physical_clock
from tracekit.trace.trace import Trace, has_several_logs


class Chronology:
    """When each event happened. All methods take and return rows, with -1 for no event.

    Attributes
    ----------
    rank: shape (n,): the place of each row in the order.
    time: shape (n,): in ns, or None if the run has no times.
    is_shared: whether the order means anything across processes. Separate logs need times for that.
    """

    def __init__(self, trace: Trace) -> None:
        self.time = _read_clock(trace, physical_clock(trace))
        readings = _read_clock(trace, ordering_clock(trace))
        self.is_shared = readings is not None or not has_several_logs(trace)
        if readings is None or (readings[1:] >= readings[:-1]).all():
            self.rank = np.arange(len(trace))
        else:
            self.rank = inverse_permutation(order_by(readings))

    def sort(self, rows: Int64) -> Int64:
        """Puts events in order."""
        return rows[order_by(self.rank[rows])]

    def last(self, rows: Int64) -> int:
        """The latest of some events."""
        rows = rows[rows >= 0]
        return int(rows[np.argmax(self.rank[rows])]) if len(rows) else -1

    def are_after(self, rows: Int64, row: int) -> Bool:
        """Which events come after one. All do if there is none."""
        after: Bool = self.rank[rows] > (self.rank[row] if row >= 0 else -1)
        return after

    def first_after(self, rows: Int64, among: Int64) -> Int64:
        """For each of the rows, the first event `among` some that is not before it."""
        among = self.sort(among)
        return concat(among, -1)[np.searchsorted(self.rank[among], self.rank[rows])]

    def between(self, starts: Int64, ends: Int64) -> Int64:
        """How far apart events are: in ns, or without times in events."""
        scale = self.rank if self.time is None else self.time
        return scale[ends] - scale[starts]


def _read_clock(trace: Trace, name: str) -> Int64 | None:
    """An event without a reading gets that of the nearest row above it."""
    column = trace.get(name)
    if column is None:
        return None
    readings = column.array.astype(np.int64, copy=False)
    if column.mask is None:
        return readings
    known = np.where(column.mask, np.arange(len(trace)), np.argmax(column.mask))
    return readings[np.maximum.accumulate(known)]
