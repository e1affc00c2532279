"""The times of events, by the best clock that the run has."""

import numpy as np

from tracekit.base.arrays import Rows
from tracekit.execution import Execution
from tracekit.order.precedence.real_time import PHYSICAL_CLOCKS, axis_clock
from tracekit.trace.columns import Column

LABELS = {
    "true_time_ns": "the simulator's clock",
    "time_ns": "each process's own clock",
    "index": "the recorder's index",
    "": "position in the file",
}


class Times:
    """A page's time axis.

    Attributes
    ----------
    label: a description of the axis for the reader.
    unit: ``ns``, or empty for counts.
    name: the column's name, or empty for row numbers.
    values, present: shape (n,): the value of each row, and whether it has one.
    origin: the smallest value. `at` and `since` count from it.
    """

    def __init__(self, execution: Execution) -> None:
        trace = execution.trace
        self.name = axis_clock(trace)
        self.label = LABELS[self.name]
        self.unit = "ns" if self.name in PHYSICAL_CLOCKS else ""
        column = trace.get(self.name) or Column(np.arange(len(trace)))
        self.values: Rows = column.array.astype(np.int64)
        self.present = column.filled
        known = self.values[self.present]
        self.origin = int(known.min()) if len(known) else 0
        self.end = int(known.max()) if len(known) else 0

    def since(self, rows: Rows) -> Rows:
        """The times of these rows since the origin, with 0 for rows that have none."""
        return np.where(self.present[rows], self.values[rows] - self.origin, 0)

    def at(self, row: int) -> int | None:
        """The time of a row since the origin, or None if it has none."""
        return int(self.values[row]) - self.origin if self.present[row] else None
