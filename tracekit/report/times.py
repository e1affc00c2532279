"""When events happened, by the best clock that a run has."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Rows
from tracekit.execution import Execution


class Times:
    """The one time axis of a page: simulator's clock, else the processes' clocks, else the index, else rows.

    Attributes
    ----------
    label: what the axis is, for people. unit: ``ns`` or empty for counts. name: its column; empty for rows.
    values, present: shape (n,): the value of each row, and whether it has one.
    origin: the smallest value; `at` counts from there.
    """

    COLUMNS = (
        ("true_time_ns", "the simulator's clock", "ns"),
        ("time_ns", "the clocks of the processes, as recorded", "ns"),
        ("index", "the recorder's index", ""),
    )

    def __init__(self, execution: Execution) -> None:
        trace = execution.trace
        self.label, self.unit, self.name = "the row in the file", "", ""
        self.values: Rows = np.arange(len(trace))
        self.present = np.ones(len(trace), np.bool_)
        for name, label, unit in self.COLUMNS:
            column = trace.get(name)
            if column is not None and column.texts is None and bool(column.present.any()):
                self.label, self.unit, self.name = label, unit, name
                self.values, self.present = column.values.astype(np.int64), column.present
                break
        known = self.values[self.present]
        self.origin = int(known.min()) if len(known) else 0
        self.end = int(known.max()) if len(known) else 0

    def since(self, rows: Rows) -> Rows:
        """Times since the origin; 0 for rows that have none."""
        return np.where(self.present[rows], self.values[rows] - self.origin, 0)

    def at(self, row: int) -> int | None:
        """Time of a row since the origin; None where the row has none."""
        return int(self.values[row]) - self.origin if self.present[row] else None
