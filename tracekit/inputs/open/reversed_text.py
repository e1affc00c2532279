"""A text whose newest entry comes first, as from ``journalctl -r`` or a log viewer's export.

An *entry* is a line with a time, and the lines below it that have none. Lines above the first entry,
such as a table's header, stay where they are.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.open.text import read_text
from tracekit.inputs.parse.lines import joined_lines, lines_by_number
from tracekit.inputs.parse.times.columns import SAMPLE, parse_times
from tracekit.inputs.parse.times.finding import anywhere, extract_times, find_spelling
from tracekit.order.real_time import Direction, choose_direction
from tracekit.trace.columns import matching

JOURNAL_TIME = r"__REALTIME_TIMESTAMP\W{1,5}(?P<time>\d+)"
JOURNAL_ENTRY = r"^\{$|^__CURSOR="
"""Matches the first line of an entry in the styles of journalctl that have a line for each field."""


@immutable
class ReversedText:
    """The lines of such a file, as they are written.

    Attributes
    ----------
    starts: the row at which each entry starts.
    times: of each entry.
    is_certain: whether the times fall too often for a clock that was set back.
    """

    file: Path
    origin: Origin
    texts: pa.Array
    starts: Int64
    times: Int64
    is_certain: bool

    @classmethod
    def of(cls, file: Path) -> ReversedText | None:
        """Returns None unless the times fall. Each file of a rotated log is compared by itself."""
        texts = lines_by_number(read_text(file))
        entries = _find_entries(texts)
        if entries is None:
            return None
        starts, times = entries
        origin = file.origin if isinstance(file, MemoryPath) else None
        if origin is None or len(origin.lines) != len(texts):
            numbers = np.arange(1, len(texts) + 1)
            origin = Origin(file.name, [file.name], np.zeros_like(numbers), numbers)

        is_compared = (np.diff(origin.files[starts]) == 0) & ~_may_be_rounded(times)
        steps = np.diff(times)[is_compared]
        direction = choose_direction(int((steps < 0).sum()), int((steps > 0).sum()))
        if direction is Direction.FORWARD:
            return None
        return cls(file, origin, texts, starts, times, direction is Direction.BACKWARD)

    def oldest_first(self) -> MemoryPath:
        """Returns the file with its entries in the opposite order."""
        return self._in_order(-self.starts[self._entries()])

    def by_time(self) -> MemoryPath:
        """Returns the file with its entries sorted. Those with equal times keep their order."""
        return self._in_order(self.times[self._entries()])

    def line_by_line(self) -> MemoryPath:
        """Returns the file with every line in the opposite order, which undoes ``tac``."""
        return self._take(order_by(self.origin.files, -np.arange(len(self.texts))))

    def first_fall(self) -> str:
        """Returns the place of the first entry that is older than the one above."""
        return self._place(self.starts[np.argmax(np.diff(self.times) < 0) + 1])

    def first_exception(self) -> str | None:
        """Returns the place of the first entry that is not older than the one above."""
        is_odd = (np.diff(self.times) >= 0) & (np.diff(self.origin.files[self.starts]) == 0)
        return self._place(self.starts[is_odd.argmax() + 1]) if is_odd.any() else None

    def first_untimed(self, lines: Int64) -> str | None:
        """Returns the place of the first of some lines that does not start an entry."""
        is_untimed = isin(self.origin.lines, lines)
        is_untimed[self.starts] = False
        is_untimed &= ~matching(self.texts, r"^\s|^[A-Z_]+=")
        return self._place(is_untimed.argmax()) if is_untimed.any() else None

    def _place(self, row: np.integer) -> str:
        return f"{self.origin.names[self.origin.files[row]]}:{self.origin.lines[row]}"

    def _entries(self) -> Int64:
        """Returns the entry of each row, from the first entry on."""
        return np.repeat(np.arange(len(self.starts)), np.diff(self.starts, append=len(self.texts)))

    def _in_order(self, keys: Int64) -> MemoryPath:
        top = self.starts[0]
        return self._take(np.append(np.arange(top), top + order_by(self.origin.files[top:], keys)))

    def _take(self, rows: Int64) -> MemoryPath:
        origin = replace(self.origin, files=self.origin.files[rows], lines=self.origin.lines[rows])
        return MemoryPath.of_file(self.file, joined_lines(self.texts.take(rows)), origin)


def _find_entries(texts: pa.Array) -> tuple[Int64, Int64] | None:
    """Returns the row at which each entry starts, and its time."""
    is_journal = matching(texts[:SAMPLE], JOURNAL_TIME).any()
    is_indented = matching(texts, r"^\s+\D") & ~is_journal
    sample = texts.filter(~is_indented)[:SAMPLE]
    expression = JOURNAL_TIME if is_journal else find_spelling(sample, anywhere)
    times = parse_times(extract_times(texts, expression).only(~is_indented)) if expression else None
    if times is None:
        return None

    starts = np.flatnonzero(times.ns.present)
    readings = times.continued()[starts]
    if is_journal and (is_start := matching(texts, JOURNAL_ENTRY)).any():
        starts = np.flatnonzero(is_start)
    is_stamped = is_journal or 4 * len(starts) > np.count_nonzero(~is_indented)
    return (starts, readings) if is_stamped and len(starts) == len(readings) else None


def _may_be_rounded(times: Int64) -> Bool:
    """Finds the steps that may only show that one of a program's loggers writes whole seconds."""
    seconds, fractions = np.divmod(times, 10**9)
    has_whole_end = (fractions[1:] == 0) | (fractions[:-1] == 0)
    is_rounded: Bool = (np.diff(seconds) == 0) & has_whole_end
    return is_rounded
