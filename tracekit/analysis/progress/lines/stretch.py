"""Some lines of one log, with their shapes, writers and times. A position is a place among them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
lazy from tracekit.inputs.lines.gravity import rate_lines

if TYPE_CHECKING:
    from tracekit.inputs.lines.table import LineTable
    from tracekit.inputs.parse.values import Values

SLICES = 100
"""A wait is cut into this many slices of time. What repeats within one is a burst, not a round."""
BACKOFF = 1.4
"""A pause has grown if it is this many times as long as the one before it."""


@immutable
class Stretch:
    """The lines around the point where progress stopped, and the last ones.

    Attributes
    ----------
    numbers: each line's number in its log.
    rows: the event that the line gave, or -1.
    find_writers: returns `writers` and `subjects`, which take long and are often not needed.
    shapes: its words, without numbers and punctuation.
    find_messages: returns `messages`.
    times: on the clock of the run's events, or None.
    text, place: the line at a position without its timestamp, and its ``file:line``.
    search: finds the lines that match an RE2 expression.
    table: the lines themselves, unless they were made up from events.
    """

    numbers: Int64
    rows: Int64
    find_writers: Callable[[], tuple[Values, Values]]
    shapes: Values
    find_messages: Callable[[], Int64]
    times: Int64 | None
    text: Callable[[int], str]
    place: Callable[[int], str]
    search: Callable[[str], Bool]
    table: LineTable | None = None

    def __len__(self) -> int:
        return len(self.numbers)

    @cached_property
    def _names(self) -> tuple[Values, Values]:
        return self.find_writers()

    @property
    def writers(self) -> Values:
        """Who wrote each line."""
        return self._names[0]

    @property
    def subjects(self) -> Values:
        """The first process that each line names."""
        return self._names[1]

    @cached_property
    def messages(self) -> Int64:
        """Codes that are equal for lines that differ only in their timestamps."""
        return self.find_messages()

    @cached_property
    def groups(self) -> Int64:
        """Codes that are equal for the lines of one shape and writer."""
        return factorize(combine_codes(self.shapes.codes, self.writers.codes))[1]

    def writer(self, at: int) -> str:
        """The name of a line's writer, or an empty string."""
        code = self.writers.codes[at]
        return self.writers.labels[code] if code >= 0 else ""

    def rate(self, positions: Sequence[int]) -> list[int]:
        """Returns the `Gravity` of some lines."""
        from tracekit.inputs.lines.table import LineTable

        if not positions:
            return []
        at = np.array(positions)
        if self.table is None:
            lines = LineTable("", at, pa.array(map(self.text, positions), pa.large_string()))
            return list(rate_lines(lines, np.zeros(len(at), np.bool_)).tolist())
        return list(rate_lines(self.table.take(at), self.table.causes[at] >= 0).tolist())

    def count_echoes(self, start: int, openings: Int64) -> int:
        """Counts the very same line since a position, each time after another writer's turn.

        openings: the events that bring new work. The lines that each of them causes are no echoes.
        """
        at = np.arange(start, len(self))
        if not len(at):
            return 0
        speakers = self.subjects.codes if len(self.subjects.distinct) > 1 else self.shapes.codes
        turns = np.cumsum(np.diff(speakers[at], prepend=-1) != 0)
        if turns[-1] == turns[0]:  # Nobody else is left to take a turn.
            turns = np.cumsum(np.diff(self.messages[at], prepend=-1) != 0)
        opened = np.cumsum(isin(self.rows[at], openings))
        order = order_by(self.messages[at])
        messages = self.messages[at][order]
        is_echo = np.diff(messages) == 0
        is_echo &= (np.diff(turns[order]) > 0) & (np.diff(opened[order]) == 0)
        return 1 + int(np.bincount(messages[1:][is_echo]).max(initial=0))

    def count_slices(self, start: int, pace_ns: int) -> int:
        """Counts the slices of time since a position in which one shape occurs."""
        shapes, _ = self._find_slices(start, pace_ns)
        return int(np.bincount(shapes).max(initial=0))

    def backs_off(self, start: int) -> bool:
        """Whether the pause between lines of one shape grows three times in a row."""
        shapes, slices = self._find_slices(start, 0)
        pauses = np.diff(slices)
        is_one_shape = shapes[2:] == shapes[:-2]
        has_grown = is_one_shape & (pauses[1:] >= BACKOFF * pauses[:-1])
        return bool((has_grown[:-2] & has_grown[1:-1] & has_grown[2:]).any())

    def _find_slices(self, start: int, pace_ns: int) -> tuple[Int64, Int64]:
        """The sorted pairs of a shape and a slice of time in which it occurs, since a position."""
        at = np.arange(start, len(self))
        if self.times is None or not len(at):
            return at[:0], at[:0]
        elapsed = np.maximum(self.times[at] - self.times[at[0]], 0)
        slices = elapsed // max(pace_ns, 1 + int(elapsed.max()) // SLICES)
        pairs = unique(self.shapes.codes[at].astype(np.int64) * SLICES + slices)
        return pairs // SLICES, pairs % SLICES

    def later_half(self, start: int) -> Bool:
        """Which lines are in the later half of those since a position."""
        return np.arange(len(self)) >= (start + len(self)) // 2

    def is_running(self, name: str, start: int) -> bool:
        """Whether a process may still log in the later half of the lines since a position."""
        late = self.later_half(start)
        if not self.writers.present.any():
            return True
        # A test names a stopped process now and then.
        mentions = int(self.subjects.among([name])[late].sum())
        return bool(self.writers.among([name])[late].any()) or mentions > 3
