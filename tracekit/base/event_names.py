"""Converts between whole columns of event names, such as ``n1:40``, and their rows."""

from collections.abc import Sequence
from functools import cached_property

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, concat, factorize, order_by

NAME = r"(?s)^(?P<process>.*):(?P<seq>\d{1,18})$"
MISSING = -1
SHARED = -2


class EventNames:
    """The names of a run's events.

    process, seq: shape (n,): each event's index into `processes`, and the number in its name.
    """

    def __init__(self, processes: Sequence[str], process: NDArray[np.int32], seq: Int64) -> None:
        self.processes = pa.array(processes, pa.string())
        self.process = process
        self.seq = seq

    def to_arrow(self) -> pa.Array:
        """Returns the name of each row."""
        numbers = pa.array(self.seq).cast(pa.string())
        return pc.binary_join_element_wise(self.processes.take(self.process), numbers, ":")

    def find(self, names: pa.Array) -> Int64:
        """Returns the row of each name, `MISSING`, or `SHARED` if several events have that name."""
        numbers, codes, rows = self._index
        parts = pc.extract_regex(names, NAME)
        process = _as_integers(pc.index_in(pc.struct_field(parts, "process"), self.processes))
        seq = _as_integers(pc.struct_field(parts, "seq"))

        # For a seq that does not occur, both ends are the same.
        low, high = (
            np.searchsorted(codes, process * len(numbers) + np.searchsorted(numbers, number))
            for number in (seq, seq + 1)
        )
        return np.select([high == low, high > low + 1], [MISSING, SHARED], rows[low])

    @cached_property
    def _index(self) -> tuple[Int64, Int64, Int64]:
        """The distinct values of seq, a sorted code for each (process, seq), and its row."""
        numbers, rank = factorize(self.seq)
        codes = self.process.astype(np.int64) * len(numbers) + rank
        rows = order_by(codes)
        return numbers, codes[rows], concat(rows, MISSING)


def _as_integers(values: pa.Array) -> Int64:
    return np.asarray(values.cast(pa.int64()).fill_null(-1))
