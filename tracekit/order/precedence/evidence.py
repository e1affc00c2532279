"""What a log shows about the order of its events. `real_time` draws the conclusions.

A *seam* is a place that no process has rows on both sides of. Logs that were pasted together meet
at one.
"""

from collections.abc import Callable
from dataclasses import KW_ONLY
from enum import Enum, auto
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, concat, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

Codes = NDArray[np.integer]
LOGGING_DELAY_NS = 25_000_000
"""A program may log a step this long after it has taken it, as a producer does after a send."""
ENDS = 1000
"""This many rows at each end of a log usually show that it has no seam."""
MIN_BLOCK = 4
"""Fewer lines in a row may be a single turn or call, which is no sign of a buffer."""
FULL_BUFFER = 50
"""About this many lines fill the smallest usual buffer, of 4 KB."""


class Trust(Enum):
    """How much is known about some times."""

    RECORDED = auto()
    """They are the trace's own clock."""
    NAMED = auto()
    """They are in a column with a name such as ``timestamp``."""
    LIKELY = auto()
    """They can be compared, but may be something else, such as a version or a deadline."""
    NOT_UNDERSTOOD = auto()
    """They look like times, and only the order of their digits is known."""


@immutable
class Evidence:
    """The times of a log's events. Those of faults are not compared: they may be added later.

    Attributes
    ----------
    name: what messages call a time, such as ``the time`` or the name of a column.
    are_ns: whether the times are nanoseconds. Otherwise only their order has a meaning.
    written: returns the text in which a row's time was found.
    period: after how many ns the times repeat as they are written, or 0 if never.
    """

    _: KW_ONLY
    trace: Trace
    times: Column
    name: str = "the time"
    trust: Trust = Trust.RECORDED
    are_ns: bool = True
    written: Callable[[int], str] | None = None
    period: int = 0

    @cached_property
    def _rows(self) -> Int64 | slice:
        is_compared = self.times.filled & (self.trace.kind != Kind.FAULT)
        return slice(None) if is_compared.all() else np.flatnonzero(is_compared)

    @cached_property
    def readings(self) -> Int64:
        """The times that are compared, in the order of their rows."""
        return self.times.array[self._rows]

    @cached_property
    def _process(self) -> Codes:
        return self.trace.process[self._rows]

    @cached_property
    def _falls(self) -> Bool:
        return self.readings[1:] < self.readings[:-1]

    @cached_property
    def first_fall(self) -> int | None:
        """The first row whose time is earlier than the one above."""
        return self._first_row(self._falls)

    @cached_property
    def pasted_at(self) -> int | None:
        """The first row at which the time falls at a seam."""
        if not may_have_seams(self._process) or self.first_fall is None:
            return None
        return self._first_row(self._falls & find_seams(self._process)[1:])

    def _first_row(self, steps: Bool) -> int | None:
        if not steps.any():
            return None
        position = int(steps.argmax()) + 1
        return position if isinstance(self._rows, slice) else int(self._rows[position])

    @cached_property
    def own_steps(self) -> tuple[Int64, Int64]:
        """For each process, how often its time falls and how often it rises, in program order."""
        seq = [self.trace.seq[self._rows]] if self.trace.numbered else []
        order = order_by(self._process, *seq)
        return _count_steps(self.readings[order], self._process[order])

    @property
    def is_set_back(self) -> bool:
        """Whether the times contradict the order of one process's events."""
        falls, _ = self.own_steps
        return bool(falls.any())

    @property
    def are_event_times(self) -> bool:
        """Whether they say when the events happened, beyond reasonable doubt."""
        return self.trust in (Trust.RECORDED, Trust.NAMED)

    @property
    def only_rises(self) -> bool:
        """Whether each time is later than the one above."""
        return bool((self.readings[1:] > self.readings[:-1]).all())

    @property
    def has_repeats(self) -> bool:
        """Whether a time occurs twice, other than in adjacent rows of one process."""
        if self.only_rises:
            return False
        stays = (np.diff(self.readings) == 0) & (np.diff(self._process) == 0)
        return len(unique(self.readings)) + int(stays.sum()) < len(self.readings)

    def refines(self, other: Evidence) -> bool:
        """Whether these times order all events that the others do, and in the same way."""
        rows = np.flatnonzero(self.times.filled & other.times.filled)
        rows = rows[order_by(self.times.array[rows])]
        steps = np.diff(other.times.array[rows])
        is_tie = np.diff(self.times.array[rows]) == 0
        return not (steps < 0).any() and not steps[is_tie].any()

    def cite(self, row: int) -> str:
        """Returns a row's place, with the text of its time."""
        text = (self.written and self.written(row)) or self.times.at(row)
        return f"{self.trace.place(row)} ({text})"


def _count_steps(times: Int64, groups: Codes) -> tuple[Int64, Int64]:
    """Counts for each group how often the time falls and rises between its adjacent rows."""
    later = groups[1:]
    is_inside = later == groups[:-1]
    size = int(groups.max(initial=0)) + 1
    falls = np.bincount(later[is_inside & (times[1:] < times[:-1])], minlength=size)
    rises = np.bincount(later[is_inside & (times[1:] > times[:-1])], minlength=size)
    return falls, rises


def find_seams(process: Codes) -> Bool:
    """Returns the rows, except the first, before which every process so far has its last row."""
    rows = np.arange(len(process))
    last = np.zeros(int(process.max(initial=0)) + 2, np.int64)
    last[process] = rows
    return concat(False, np.maximum.accumulate(last[process])[:-1] < rows[1:])


def find_buffers(process: Codes) -> Int64:
    """Returns where each block of one process's lines starts, if they look like flushed buffers.

    Each process has a block of a few lines, and any earlier blocks are long enough to fill a buffer.
    """
    starts = np.flatnonzero(np.diff(process, prepend=-1))
    sizes = np.diff(starts, append=len(process))
    last = np.zeros(int(process.max(initial=0)) + 1, np.int64)
    last[process[starts]] = starts
    is_full = sizes >= FULL_BUFFER
    is_rest = starts == last[process[starts]]

    # A full buffer may end inside a line, whose pieces then seem to name other processes.
    is_rare = np.bincount(process)[process[starts]] < MIN_BLOCK
    fits = np.where(is_rare, is_full.sum() > 1, is_full | is_rest)
    return starts if fits.all() else starts[:0]


def may_have_seams(process: Codes) -> bool:
    """Looks only at the ends of a log, which any seam separates too."""
    if len(process) > 2 * ENDS:
        process = np.concatenate([process[:ENDS], process[-ENDS:]])
    return bool(find_seams(process).any())


def measure_precision(times: Int64) -> int:
    """Returns the largest power of ten that divides all times, up to a second."""
    precision = 10**9
    for some in (times[:ENDS], times):  # The first few usually leave nothing to do.
        while precision > 1 and (some % precision).any():
            precision //= 10
    return precision
