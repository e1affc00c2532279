"""Merges the lines of several files in the order of a run's events.

Each line gets an *anchor*, which is a position in `Numbering`. A line with events is anchored at
the last of them. Any other line is anchored at the last event before it, or at -1. If nothing tells
when a file's lines were written, their anchor is the number of events, so they come last.
"""

from collections.abc import Sequence

import numpy as np

from tracekit.base.arrays import (
    Bool,
    Int64,
    concat_integers,
    inverse_permutation,
    max_by_group,
    order_by,
    running_max_by_group,
)
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.inputs.parse.times.rollovers import nearest_multiple
from tracekit.report.html.axis import Numbering
from tracekit.report.html.lines_files import FileLines
from tracekit.report.times import Times

SECOND = 10**9
QUARTER_HOUR = 900 * SECOND
DAY = 86_400 * SECOND
EARLIEST = -(2**62)
LATEST = 2**62
FIRST_REAL_DATE = int(np.datetime64("2002-01-01", "ns").astype(np.int64))
"""`read_times` gives an earlier date to lines that lack a year or a date."""


@immutable
class Merged:
    """The lines of all files. A line's *place* is its index in this order.

    Attributes
    ----------
    file, number, anchor, is_used: shape (k,): each line's file, line number, anchor, and whether it
        was understood.
    place_of_event: shape (n,): the place of the line of the event at each position, or -1.
    """

    file: Int64
    number: Int64
    anchor: Int64
    is_used: Bool
    place_of_event: Int64


def merge(files: Sequence[FileLines], execution: Execution) -> Merged:
    """Sorts the lines of the files. O(k log k)."""
    position = execution.derive(Numbering).position
    clock = _Clock(execution, files)
    anchors = []
    times = []
    for file in files:
        own_event = max_by_group(file.line_of_row, position[file.rows], len(file.numbers), -1)
        times.append(_fill_times(clock.convert(file), own_event >= 0))
        anchors.append(_find_anchors(own_event, times[-1], clock))

    anchor = concat_integers(anchors)
    order = order_by(anchor, concat_integers(times))
    places = inverse_permutation(order)
    sizes = np.array([len(file.numbers) for file in files], np.int64)
    place_of_event = np.full(len(position), -1)
    first_lines = np.cumsum(sizes) - sizes
    for file, first_line in zip(files, first_lines, strict=True):
        place_of_event[position[file.rows]] = places[first_line + file.line_of_row]

    return Merged(
        file=np.repeat(np.arange(len(files)), sizes)[order],
        number=concat_integers([file.numbers for file in files])[order],
        anchor=anchor[order],
        is_used=concat_integers([file.is_used for file in files])[order] > 0,
        place_of_event=place_of_event,
    )


class _Clock:
    """The run's clock. `reached` is the latest time of any event up to each position."""

    def __init__(self, execution: Execution, files: Sequence[FileLines]) -> None:
        self.times = times = execution.derive(Times)
        rows = execution.derive(Numbering).rows
        self.reached = np.maximum.accumulate(
            np.where(times.present, times.values, times.origin)[rows]
        )
        self.offsets = {
            file.path: offset
            for file in files
            if (offset := self._measure_offset(file)) is not None
        }

    def convert(self, file: FileLines) -> Int64:
        """Returns the times of a file's lines on this clock, with `EARLIEST` for unknown ones."""
        offset = self.offsets[file.path] if file.path in self.offsets else self._borrow_offset(file)
        if offset is None or abs(offset) > LATEST or self.times.unit != "ns":
            return np.full(len(file.times), EARLIEST)
        return np.where(file.times != 0, file.times + offset, EARLIEST)

    def _measure_offset(self, file: FileLines) -> int | None:
        """Compares the times of a file's events with those in their lines.

        It does so only if the two advance together.
        """
        written = file.times[file.line_of_row]
        has_both = (written != 0) & self.times.present[file.rows]
        offsets = np.sort((self.times.values[file.rows] - written)[has_both])
        if not len(offsets):
            return None
        median = int(offsets[len(offsets) // 2])
        zone = nearest_multiple(median, QUARTER_HOUR)
        if np.abs(offsets - zone).min() < SECOND:
            return zone
        return median if np.median(np.abs(offsets - median)) < SECOND else None

    def _borrow_offset(self, file: FileLines) -> int | None:
        """Returns another file's offset, or 0, if that puts some line of this file near the run."""
        written = file.times[file.times != 0]
        if not len(written):
            return None
        last = int(written[-1])
        for known in dict.fromkeys([*self.offsets.values(), 0]):
            days = (
                nearest_multiple(self.times.end - last - known, DAY)
                if last < FIRST_REAL_DATE
                else 0
            )
            start = self.times.origin - known - days - QUARTER_HOUR
            end = self.times.end - known - days + QUARTER_HOUR
            if ((written > start) & (written < end)).any():
                return known + days
        return None


def _fill_times(times: Int64, has_event: Bool) -> Int64:
    """Returns the times that order the lines of one anchor.

    They never decrease between two lines with events.
    """
    times = np.where(has_event, EARLIEST, times)
    timed = np.flatnonzero(times != EARLIEST)

    # A single late date, such as an expiry in a stack trace, must not delay all lines below it.
    following = times[timed[2:]]
    is_outlier = (times[timed[1:-1]] > following) & (following >= times[timed[:-2]])
    times[timed[1:-1][is_outlier]] = EARLIEST

    known = np.flatnonzero(has_event | (times != EARLIEST))
    if not len(known):
        return times
    first = known[0]
    times[:first] = LATEST if has_event[first] else times[first]

    return running_max_by_group(np.cumsum(has_event), times)


def _find_anchors(own_event: Int64, times: Int64, clock: _Clock) -> Int64:
    """Anchors the lines of one file.

    own_event: the position of each line's last event, or -1.
    """
    events = len(clock.reached)
    has_event = own_event >= 0
    is_timed = times != EARLIEST
    if not has_event.any() and not is_timed.any():
        return np.full(len(times), events)
    neighbors = np.concatenate([[-1], own_event[has_event], [events]])
    passed = np.cumsum(has_event)
    above = neighbors[passed]
    below = neighbors[passed + 1]
    by_time = np.searchsorted(clock.reached, times, "right") - 1
    # The neighbors are no bounds if the run has them the other way around.
    between = np.where(above < below, np.clip(by_time, above, below - 1), by_time)
    return np.where(is_timed, between, above)
