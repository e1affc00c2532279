"""The times of events, by the best clock that the run has."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Rows
from tracekit.execution import Execution


class Times:
    """A page's time axis.

    It is the simulator's clock, or else the processes' clocks, the index, or the row numbers.

    Attributes
    ----------
    label: a description of the axis for the reader.
    unit: ``ns``, or empty for counts.
    name: the column's name, or empty for row numbers.
    values, present: shape (n,): the value of each row, and whether it has one.
    origin: the smallest value. `at` and `since` count from it.
    """

    COLUMNS = (
        ("true_time_ns", "the simulator's clock", "ns"),
        ("time_ns", "each process's own clock", "ns"),
        ("index", "the recorder's index", ""),
    )

    def __init__(self, execution: Execution) -> None:
        trace = execution.trace
        self.label = "position in the file"
        self.unit = ""
        self.name = ""
        self.values: Rows = np.arange(len(trace))
        self.present = np.ones(len(trace), np.bool_)
        for name, label, unit in self.COLUMNS:
            column = trace.get(name)
            if column is not None and column.texts is None and bool(column.filled.any()):
                self.label = label
                self.unit = unit
                self.name = name
                self.values = column.array.astype(np.int64)
                self.present = column.filled
                break
        known = self.values[self.present]
        self.origin = int(known.min()) if len(known) else 0
        self.end = int(known.max()) if len(known) else 0

    def since(self, rows: Rows) -> Rows:
        """The times of these rows since the origin, with 0 for rows that have none."""
        return np.where(self.present[rows], self.values[rows] - self.origin, 0)

    def at(self, row: int) -> int | None:
        """The time of a row since the origin, or None if it has none."""
        return int(self.values[row]) - self.origin if self.present[row] else None
