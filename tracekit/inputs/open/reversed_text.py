"""A text whose newest entry comes first, as from ``journalctl -r`` or a log viewer's export.

An *entry* is a line with a time, and the lines below it that have none. A *section* is a file of a
rotated log, or starts with a heading such as a table's header. Each is turned around by itself.
"""

import re
from dataclasses import KW_ONLY, replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, difference, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.inputs.open.memory_files import MemoryPath, Origin
from tracekit.inputs.open.text import head_of, read_text
from tracekit.inputs.open.wrappers.prefixes import is_wrapped
from tracekit.inputs.parse.lines import joined_lines, lines_by_number
from tracekit.inputs.parse.times.columns import SAMPLE, parse_times
from tracekit.inputs.parse.times.finding import anywhere, extract_times, find_spelling
from tracekit.inputs.parse.values import Values
from tracekit.order.precedence.real_time import Direction, direction_of_steps
from tracekit.trace.columns import matching

MAX_PREFIX = 1000
INDENTED = r"^\s+[^\s\d]"
JOURNAL_TIME = r"__REALTIME_TIMESTAMP\W{1,5}(?P<time>\d+)"
JOURNAL_ENTRY = r"^\{$|^__CURSOR="
"""Matches the first line of an entry in the styles of journalctl that have a line for each field."""


@immutable
class ReversedText:
    """The lines of such a file, as they are written.

    Attributes
    ----------
    sections: that of each row.
    starts: the row at which each entry starts.
    times: of each entry.
    is_certain: whether the times are those of the lines, and fall too often for a wrong clock.
    """

    _: KW_ONLY
    file: Path
    origin: Origin
    texts: pa.Array
    sections: Int64
    starts: Int64
    times: Int64
    is_certain: bool

    @classmethod
    def of(cls, file: Path) -> ReversedText | None:
        """Returns None unless the times fall."""
        texts = lines_by_number(read_text(file))
        expression = _find_expression(texts)
        entries = _find_entries(texts, expression) if expression else None
        if expression is None or entries is None:
            return None
        starts, times = entries
        origin = file.origin if isinstance(file, MemoryPath) else None
        if origin is None or len(origin.lines) < len(texts):
            numbers = np.arange(1, len(texts) + 1)
            origin = Origin(file.name, [file.name], np.zeros_like(numbers), numbers)
        origin = replace(origin, files=origin.files[: len(texts)], lines=origin.lines[: len(texts)])

        sections = origin.files + np.cumsum(_find_headings(texts, starts))
        is_compared = (np.diff(sections[starts]) == 0) & ~_may_be_rounded(times)
        steps = np.diff(times)[is_compared]
        direction = direction_of_steps(steps)
        if direction is Direction.FORWARD:
            return None
        is_data = _is_in_sentence(texts[starts[0]].as_py(), expression)
        is_certain = direction is Direction.BACKWARD and not is_data
        return cls(
            file=file,
            origin=origin,
            texts=texts,
            sections=sections,
            starts=starts,
            times=times,
            is_certain=is_certain,
        )

    def oldest_first(self) -> MemoryPath:
        """Returns the file with its entries in the opposite order."""
        return self._in_order(-self.starts)

    def by_time(self) -> MemoryPath:
        """Returns the file with its entries sorted. Those with equal times keep their order."""
        return self._in_order(self.times)

    def line_by_line(self) -> MemoryPath:
        """Returns the file with every line in the opposite order, which undoes ``tac``."""
        return self._take(order_by(self.origin.files, -np.arange(len(self.texts))))

    def first_fall(self) -> str:
        """Returns the place of the first entry that is older than the one above."""
        return self._place(self.starts[np.argmax(np.diff(self.times) < 0) + 1])

    def first_exception(self) -> str | None:
        """Returns the place of the first entry that is not older than the one above."""
        steps = np.diff(self.times)
        # Only journalctl is known to reverse entries with equal times too.
        is_odd = steps > 0 if is_wrapped(head_of(self.file)) else steps >= 0
        is_odd &= np.diff(self.sections[self.starts]) == 0
        return self._place(self.starts[is_odd.argmax() + 1]) if is_odd.any() else None

    def first_untimed(self, lines: Int64) -> str | None:
        """Returns the place of the first of some lines that does not start an entry."""
        is_untimed = isin(self.origin.lines, lines)
        is_untimed[self.starts] = False
        is_untimed &= ~matching(self.texts, r"^\s|^[A-Z_]+=")
        return self._place(is_untimed.argmax()) if is_untimed.any() else None

    def _place(self, row: np.integer) -> str:
        return f"{self.origin.names[self.origin.files[row]]}:{self.origin.lines[row]}"

    def _in_order(self, keys: Int64) -> MemoryPath:
        """Sorts the entries of each section. The lines above its first entry stay there."""
        entry = np.searchsorted(self.starts, np.arange(len(self.texts)), "right") - 1
        is_in_entry = (entry >= 0) & (self.sections[self.starts[entry]] == self.sections)
        # The pages of one export repeat its header, and are themselves newest first.
        is_border = np.diff(self.sections[self.starts]) != 0
        are_pages = (np.diff(self.times)[is_border] <= 0).all()
        sections = -self.sections if are_pages else self.sections
        is_below_title = self.sections >= self.sections[self.starts[0]]
        return self._take(
            order_by(self.origin.files, is_below_title, sections, is_in_entry, keys[entry])
        )

    def _take(self, rows: Int64) -> MemoryPath:
        origin = replace(self.origin, files=self.origin.files[rows], lines=self.origin.lines[rows])
        return MemoryPath.of_file(self.file, joined_lines(self.texts.take(rows)), origin)


def _find_expression(texts: pa.Array) -> str | None:
    sample = texts[: 10 * SAMPLE]
    if matching(sample, JOURNAL_TIME).any():
        return JOURNAL_TIME
    return find_spelling(sample.filter(~matching(sample, INDENTED)), anywhere)


def _is_in_sentence(line: str, expression: str) -> bool:
    """A time that follows some words may be a value, a deadline or a duration."""
    time = re.search(expression, line[:MAX_PREFIX])
    return bool(time and re.search(r"\w [A-Za-z]+:?[ =]$", line[: time.start("time")]))


def _find_headings(texts: pa.Array, starts: Int64) -> Bool:
    """Returns the lines without a time that are shaped like the one above the first entry."""
    rows = difference(np.flatnonzero(matching(texts, r"^\S")), starts)
    shapes = Values.of_texts(pc.replace_substring_regex(texts.take(rows), r"\w+", "x")).codes
    is_heading = np.zeros(len(texts), np.bool_)
    is_heading[rows] = isin(shapes, shapes[rows < starts[0]][-1:])
    return is_heading


def _find_entries(texts: pa.Array, expression: str) -> tuple[Int64, Int64] | None:
    """Returns the row at which each entry starts, and its time."""
    is_journal = expression == JOURNAL_TIME
    is_indented = matching(texts, INDENTED) & (not is_journal)
    times = parse_times(extract_times(texts, expression).only(~is_indented))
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
