"""Some lines of one log, as columns.

    line  text                                       level  shape                         head
    7     09:00:01 WARN peer n2 is 40 entries behind  warn   WARN peer is entries behind   7
    8     09:00:02 ERROR cannot reach n3              error  ERROR cannot reach            8
    9     java.net.ConnectException: refused                 java net ConnectException...  8

Lines of one *shape* have the same words, so they most likely come from one statement in the
program. A line and the stack trace below it are one *entry*, whose first line is its *head*.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import compress

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.inputs.lines.levels import read_levels
from tracekit.inputs.lines.records import message_first, read_records
from tracekit.inputs.lines.shapes import find_shapes
from tracekit.inputs.lines.stacks import find_causes, find_heads
from tracekit.inputs.lines.times import (
    FIRST_REAL_DATE,
    NEVER,
    NO_DATE,
    LineTimes,
    in_order,
    read_times,
    without_time,
)
from tracekit.inputs.parse.times.rollovers import DAY, nearest_multiple
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.leftovers import MAX_LINE
from tracekit.trace.columns import matching

_CLOCK = r"\d\d?:\d\d:\d\d(?:[.,:]\d+)?(?:Z| ?[+-]\d\d:?\d\d\b| UTC)?"
_DATE = r"\d{2,4}[-/]\d\d[-/]\d{2,4}|(?:\d\d )?[A-Z][a-z]{2} +\d{1,4}"
COUNTER = r"^\s*\[? *(?:\d{3,}|\d+\.\d+)(?: ?[mu]?s)?\]?:? +"
STAMP = (
    rf'"(?:ts|time|@?timestamp)": ?(?:"[^"]*"|[\d.e+]+),? ?'
    rf"|\[(?:(?:{_DATE})[T ])?{_CLOCK}\] *|(?:(?:{_DATE})[T ])?{_CLOCK} *"
    rf"|{COUNTER}"
)
"""Matches a timestamp, or a counter at the start of a line."""
MAX_MESSAGE = 100_000
"""Of a longer line, only the start and the end are quoted."""


@immutable
class LineTable:
    """Lines of one file, in order. There may be gaps. A *position* is an index into the columns.

    Attributes
    ----------
    numbers: each line's number in its file.
    wrapper_times: given line numbers, returns the times that Docker or syslog put around them.
    """

    file: str
    numbers: Int64
    texts: pa.Array
    wrapper_times: Callable[[Int64], pa.Array] | None = None

    def __len__(self) -> int:
        return len(self.numbers)

    @cached_property
    def shapes(self) -> Values:
        """The words of each line, without punctuation and without any word that has a digit."""
        return find_shapes(self.texts)

    @cached_property
    def times(self) -> LineTimes:
        """The time of each line."""
        return read_times(self.wrapper_times(self.numbers) if self.wrapper_times else self.texts)

    @cached_property
    def levels(self) -> Int64:
        """The `Level` of each line."""
        return read_levels(self.texts)

    @cached_property
    def messages(self) -> pa.Array:
        """The start of each line without its timestamp, so that a repeated line is equal."""
        starts = pc.utf8_slice_codeunits(self.texts, 0, MAX_LINE)
        return pc.replace_substring_regex(starts, STAMP, " ", max_replacements=2)

    @cached_property
    def records(self) -> pa.Array:
        """The keys and values of each line as a JSON object, or null if it has none."""
        return read_records(self.texts)

    @cached_property
    def heads(self) -> Int64:
        """For each line, the position of the first line of its entry."""
        return find_heads(self.texts)

    @cached_property
    def causes(self) -> Int64:
        """At each head, the position of the last exception in its stack trace, or else -1."""
        return find_causes(self.texts, self.heads)

    @property
    def is_head(self) -> Bool:
        """Which lines begin an entry."""
        is_first: Bool = self.heads == np.arange(len(self))
        return is_first

    def reuse(self, *, shapes: Values | None = None, levels: Int64 | None = None) -> LineTable:
        """Returns the table, which from now on uses these columns instead of computing them."""
        # They are cached, and not fields, so that a table with other lines never inherits them.
        if shapes is not None:
            object.__setattr__(self, "shapes", shapes)
        if levels is not None:
            object.__setattr__(self, "levels", levels)
        return self

    def find_events(self, rows: Int64, numbers: Int64) -> Int64:
        """Returns the first event of each line, or -1.

        rows, numbers: the events of this file, and their line numbers in ascending order.
        """
        at = np.searchsorted(numbers, self.numbers)
        has_event = np.searchsorted(numbers, self.numbers, "right") > at
        events = np.full(len(self), -1)
        events[has_event] = rows[at[has_event]]
        return events

    def search(self, pattern: str) -> Bool:
        """Returns which lines match an RE2 expression."""
        return matching(self.texts, pattern)

    def take(self, positions: Int64 | slice) -> LineTable:
        """Returns some of the lines."""
        texts = (
            self.texts[positions] if isinstance(positions, slice) else self.texts.take(positions)
        )
        return replace(self, numbers=self.numbers[positions], texts=texts)

    def followed_by(self, later: LineTable) -> LineTable:
        """Returns these lines and then others."""
        numbers = np.concatenate([self.numbers, later.numbers])
        return replace(self, numbers=numbers, texts=pa.concat_arrays([self.texts, later.texts]))

    def message(self, at: int) -> str:
        """Returns a line as it is quoted: without its timestamp, and with single spaces."""
        line = self.texts[at].as_py()
        if len(line) > MAX_MESSAGE:
            line = f"{line[: MAX_MESSAGE // 2]} … {line[-MAX_MESSAGE // 2 :]}"
        return re.sub(r"\s+", " ", message_first(line) or without_time(line)).strip()

    def with_cause(self, at: int) -> str:
        """Returns the `message` of an entry, followed by that of its last exception."""
        cause = int(self.causes[at])
        return self.message(at) if cause < 0 else f"{self.message(at)} {self.message(cause)}"

    def place(self, at: int) -> str:
        """Returns the ``file:line`` of a position. See `Text.oldest_first` for the sign."""
        return f"{self.file}:{abs(self.numbers[at])}"


def on_one_clock(tables: Sequence[LineTable], other_ends: Sequence[int] = ()) -> list[Int64]:
    """Returns times that order the lines of several logs. A log without any gets `NEVER`.

    other_ends: when other recordings of the run end, in UTC.
    """

    def list_ends(logs: list[Int64]) -> list[int]:
        return [*other_ends, *(int(own[-1]) for own in logs if own[-1])] or [0]

    # Logs may be in different zones, or name their one zone in some lines only. The reading in
    # which their ends lie closer together is the right one.
    readings = [
        [in_order(table.times.comparable * table.is_head) for table in tables],
        [in_order(table.times.local * table.is_head) for table in tables],
    ]
    times = min(readings, key=lambda logs: np.ptp(list_ends(logs)))
    times = _pass_new_year(times)
    end = max(list_ends(times))

    # Logs with days but no year keep their distance.
    lacks_only_year = [0 < table.times.utc.max() < NO_DATE for table in tables]
    last_day = max((int(own[-1]) for own in compress(times, lacks_only_year)), default=0)
    aligned = []
    for own, has_days in zip(times, lacks_only_year, strict=True):
        own_end = last_day if has_days else int(own[-1])
        shift = nearest_multiple(end - own_end, DAY) if own_end < FIRST_REAL_DATE else 0
        aligned.append(own + shift if own_end else own + NEVER)
    return aligned


def _pass_new_year(logs: list[Int64]) -> list[Int64]:
    """If some dates without a year are in December, puts those of January after them."""
    year = 366 * DAY
    month = 31 * DAY
    if not any(((NO_DATE - month <= own) & (own < NO_DATE)).any() for own in logs):
        return logs
    return [own + year * ((own > 0) & (own < NO_DATE - year + month)) for own in logs]
