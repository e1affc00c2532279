"""Program order: the order in which each process executed its events."""

from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import order_by
from tracekit.base.immutable import immutable
from tracekit.kernels.engine import kernels
from tracekit.trace.building.assemble import file_order
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

Chosen = tuple[NDArray[np.int64], NDArray[np.int64], NDArray[np.int32]]


@immutable
class ProgramOrder:
    """The events sorted by process and program order.

    Attributes
    ----------
    process: shape (n,): the process of each row.
    starts: int64, shape (processes + 1,): process p has ``rows[starts[p]:starts[p + 1]]``.
    index: int64, shape (n,): the position of each row within its process, from 0.
    in_file_order: whether the file lists each process's events in program order.
    counted: whether every seq equals its position, so that none is missing or used twice.
    """

    process: NDArray[np.int32]
    starts: NDArray[np.int64]
    index: NDArray[np.int64]
    in_file_order: bool = False
    counted: bool = False

    @classmethod
    def of(cls, trace: Trace) -> ProgramOrder:
        """Sorts the events. O(n) if each process's rows are already in order, else O(n log n)."""
        n = len(trace)
        processes = len(trace.processes)
        starts = np.zeros(processes + 1, np.int64)
        loops = kernels("order.events", work=n)
        status = loops.program_order(trace.process, trace.seq, starts)
        if status == loops.COUNTED:
            return cls(trace.process, starts, trace.seq, in_file_order=True, counted=True)
        if status == loops.IN_ORDER:
            return cls(
                trace.process, starts, file_order(trace.process, processes), in_file_order=True
            )
        rows = order_by(trace.process, trace.seq).astype(np.int64, copy=False)
        index = np.empty(n, np.int64)
        index[rows] = np.arange(n) - np.repeat(starts[:-1], np.diff(starts))
        return cls(trace.process, starts, index, counted=bool((index == trace.seq).all()))

    @cached_property
    def rows(self) -> NDArray[np.int64]:
        """int64, shape (n,): the rows sorted by process, then by seq.

        Equal seqs keep their file order.
        """
        rows = np.empty(len(self.process), np.int64)
        kernels("order.events", work=len(rows)).rows_in_order(
            self.process, self.starts, self.index, rows
        )
        return rows

    @property
    def walk(self) -> NDArray[np.int64]:
        """The `rows` for kernels that visit events in program order; empty if file order will do.

        File order is several times faster, because it reads memory sequentially.
        """
        return np.empty(0, np.int64) if self.in_file_order else self.rows

    def last_of(self, process: NDArray[np.int32], chosen: NDArray[np.bool_]) -> Chosen:
        """Sorts the chosen events in program order, and finds the last one at or before each event.

        O(n).

        chosen: shape (n,). Returns where each process begins, shape (processes + 1,); the chosen
            rows; and for each event an index into those, or -1.
        """
        starts = np.zeros(len(self.starts), np.int64)
        last = np.empty(len(process), np.int32)
        events = np.empty(int(np.count_nonzero(chosen)), np.int64)
        kernels("order.events", work=len(process)).last_of(
            self.walk, process, chosen, starts, events, last
        )
        return starts, events, last

    def of_process(self, code: int) -> NDArray[np.int64]:
        """The rows of one process, in program order."""
        return self.rows[self.starts[code] : self.starts[code + 1]]

    def gaps(self, trace: Trace) -> NDArray[np.int64]:
        """The rows whose seq jumps, in ascending order.

        The events just before them are not recorded. O(n).

        Faults do not count.
        """
        if self.counted:
            return np.empty(0, np.int64)
        rows = self.rows[self.steps(trace) > 1]
        return np.sort(rows[trace.kind[rows] != Kind.FAULT])

    def repeated(self, trace: Trace) -> NDArray[np.int64]:
        """The rows that have the same seq as their process's previous row, in ascending order.

        Faults do not count.

        O(n).
        """
        if self.counted:
            return np.empty(0, np.int64)
        after = self.rows[1:]
        before = self.rows[:-1]
        rows = after[
            (trace.process[after] == trace.process[before])
            & (trace.seq[after] == trace.seq[before])
        ]
        return np.sort(rows[trace.kind[rows] != Kind.FAULT])

    def steps(self, trace: Trace) -> NDArray[np.int64]:
        """Shape (n,): how much the seq of each of `rows` exceeds the previous one.

        It is 1 if none is missing.

        That includes a process's first event. Numbering starts at 0, or at 1 if no process has a 0
        and some start at 1. O(n).
        """
        seq = trace.seq[self.rows]
        steps = np.diff(seq, prepend=0)
        first = self.starts[:-1][np.diff(self.starts) > 0]
        start = 1 if len(first) and int(seq[first].min()) == 1 else 0
        steps[first] = seq[first] + 1 - start
        return steps
