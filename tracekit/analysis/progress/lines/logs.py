"""The logs of a run. A recording that has no other lines is read as one line for each event."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property, partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.causes.lines import read_times
from tracekit.analysis.causes.log_files import as_quoted
from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.analysis.progress.lines.writers import find_writers
from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.checks.rules.work import chronology_of
from tracekit.execution import Execution
from tracekit.inputs.parse.times.rollovers import DAY
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.leftovers import MAX_LINE, mask
from tracekit.order.episodes import FAULTS
from tracekit.trace.columns import Column, matching

REACH = 20_000
"""A stretch has at least this many lines on each side of its point, and at the end of the log."""
SHAPE_LENGTH = 240
_CLOCK = r"\d\d?:\d\d:\d\d(?:[.,:]\d+)?(?:Z| ?[+-]\d\d:?\d\d\b| UTC)?"
_DATE = r"\d{2,4}[-/]\d\d[-/]\d{2,4}|(?:\d\d )?[A-Z][a-z]{2} +\d{1,4}"
STAMP = (
    rf'"(?:ts|time|@?timestamp)": ?(?:"[^"]*"|[\d.e+]+),? ?'
    rf"|\[(?:(?:{_DATE})[T ])?{_CLOCK}\] *|(?:(?:{_DATE})[T ])?{_CLOCK} *"
    r"|^\s*\[? *(?:\d{3,}|\d+\.\d+)(?: ?[mu]?s)?\]?:? +"
)
"""Matches a timestamp, or a counter at the start of a line."""
BOOKKEEPING = {"index", "time_ns", "true_time_ns", "lamport", "message", "source", "line", "op"}
"""The fields in which two events differ even if they say the same."""


@immutable
class Text:
    """A log's lines.

    Attributes
    ----------
    read: yields the numbers and the texts of the lines, piece by piece.
    length: the number of its last line, or 0 if that is not known.
    """

    read: Callable[[], Iterable[tuple[Int64, pa.Array]]]
    length: int = 0

    def between(self, first: int, stop: int) -> Text:
        """Only the lines from one number up to another, which is left out."""

        def read() -> Iterator[tuple[Int64, pa.Array]]:
            for numbers, texts in self.read():
                own = slice(*np.searchsorted(numbers, [first, stop]).tolist())
                yield numbers[own], texts[own]
                if own.stop < len(numbers):
                    return

        return Text(read, stop - 1)

    def find_last(self, pattern: str, after: int) -> int:
        """The number of the last line that matches an RE2 expression, or 0 if none after a line does."""
        last = 0
        for numbers, texts in self.read():
            first = int(np.searchsorted(numbers, after, "right"))
            if first < len(numbers):
                last = int(numbers[first:][matching(texts[first:], pattern)].max(initial=last))
        return last

    def take(self, around: int) -> tuple[Int64, pa.Array]:
        """The lines near a line number, and the last ones. Memory does not grow with the log."""
        numbers = np.empty(0, np.int64)
        texts = pa.array([], pa.large_string())
        for more_numbers, more_texts in self.read():
            numbers = np.append(numbers, more_numbers)
            texts = pa.concat_arrays([texts, more_texts.cast(pa.large_string())])
            is_kept = _is_near(numbers, around)
            numbers = numbers[is_kept]
            texts = texts.filter(is_kept)
        return numbers, pc.utf8_slice_codeunits(texts, 0, MAX_LINE)


def _is_near(numbers: Int64, around: int) -> Bool:
    is_near: Bool = np.abs(numbers // REACH - around // REACH) <= 1
    is_near[-REACH:] = True
    return is_near


def read_stretch(name: str, numbers: Int64, texts: pa.Array) -> tuple[Stretch, pa.Array]:
    """Returns some lines of which nothing else is known, and their messages."""
    messages = pc.replace_substring_regex(texts, STAMP, "", max_replacements=2)
    masked = mask(messages)
    words = pc.utf8_trim_whitespace(pc.replace_substring_regex(masked.distinct, r"\PL+", " "))
    nobody = Values.absent(len(numbers))
    stretch = Stretch(
        numbers,
        np.full(len(numbers), -1),
        nobody,
        nobody,
        Values.of_texts(pc.utf8_slice_codeunits(words, 0, SHAPE_LENGTH)).take(masked.codes),
        Values.of_texts(messages).codes.astype(np.int64),
        None,
        lambda at: as_quoted(" ".join(messages[at].as_py().split())),
        lambda at: f"{name}:{numbers[at]}",
        partial(matching, texts),
    )
    return stretch, messages


class Log:
    """One log of a run.

    Attributes
    ----------
    rows, numbers: its events, and their line numbers in ascending order.
    text: its lines, if they say more than the events.
    """

    def __init__(self, execution: Execution, name: str, rows: Int64, text: Text | None) -> None:
        self.execution = execution
        self.trace = execution.trace
        self.order = execution.derive(chronology_of)
        self.name = name
        self.text = text
        self.unit = "line" if text else "event"
        line = self.trace.get("line")
        if text is None or line is None:
            self.rows = self.order.sort(rows)
            self.numbers = np.arange(1, len(rows) + 1)
        else:
            self.rows = rows[order_by(line.array[rows])]
            self.numbers = line.array[self.rows].astype(np.int64)
        self._stretches: dict[int, Stretch] = {}

    @property
    def length(self) -> int:
        """The number of its last line."""
        return max(self.text.length if self.text else 0, int(self.numbers.max(initial=0)))

    def locate(self, rows: Int64) -> Int64:
        """For each event of the run, the line of this log's last event until then, or 0."""
        if not self.order.is_shared:  # An event of another log may be later than all of these.
            rows = np.where(isin(rows, self.rows), rows, len(self.trace) - 1)
        return np.append(0, self.numbers)[
            np.searchsorted(self._ranks, self.order.rank[rows], "right")
        ]

    @cached_property
    def _ranks(self) -> Int64:
        return np.minimum.accumulate(self.order.rank[self.rows][::-1])[::-1]

    def since(self, row: int) -> tuple[Stretch, int]:
        """The lines around an event of the run, and the position of the first one after it."""
        line = int(self.locate(np.array([row]))[0])
        stretch = self.around(line)
        start = int(np.searchsorted(stretch.numbers, line, "right"))
        if stretch.times is not None and self.order.time is not None:
            is_later = np.append(stretch.times[start:] >= self.order.time[row], True)
            start += int(np.argmax(is_later))
        return stretch, start

    def measure_rest(self, stretch: Stretch, row: int) -> int:
        """How far the log goes on after an event: in ns if the stretch has times, else in lines."""
        if stretch.times is None or self.order.time is None:
            return self.length - int(self.locate(np.array([row]))[0])
        return max(int(stretch.times[-1] - self.order.time[row]), 0)

    def around(self, line: int) -> Stretch:
        """The lines near a line number, and the last ones."""
        if line // REACH not in self._stretches:
            stretch = self._of_lines(self.text, line) if self.text else self._of_events(line)
            self._stretches[line // REACH] = stretch
        return self._stretches[line // REACH]

    def _of_lines(self, text: Text, line: int) -> Stretch:
        numbers, texts = text.take(line)
        stretch, messages = read_stretch(self.name, numbers, texts)
        rows = np.full(len(numbers), -1)
        is_present = isin(self.numbers, numbers)
        rows[np.searchsorted(numbers, self.numbers[is_present])] = self.rows[is_present]
        writers, subjects = self._find_writers(messages, rows)
        times = self._find_times(texts, rows)
        return replace(stretch, rows=rows, writers=writers, subjects=subjects, times=times)

    def _find_writers(self, messages: pa.Array, rows: Int64) -> tuple[Values, Values]:
        trace = self.trace
        is_own = ~trace.is_kind(*FAULTS)  # A tester may log these for a server.
        names = [
            trace.processes[code] for code in unique(trace.process[self.rows[is_own[self.rows]]])
        ]
        known = np.flatnonzero((rows >= 0) & is_own[rows])
        known_names = np.array(trace.processes, object)[trace.process[rows[known]]].tolist()
        writers, subjects = find_writers(messages, names, known, known_names)
        is_shared = (
            len(writers.distinct) > 1 and len(trace.accounts) == 1 and trace.run.is_described
        )
        if len(names) == 1 and not is_shared:
            writers = subjects = Values.constant(names[0], len(rows))
        return writers, subjects

    def _find_times(self, texts: pa.Array, rows: Int64) -> Int64 | None:
        """Each line gets the time of the event above it, plus what the timestamps have added."""
        written = (
            read_times(texts) if self.order.time is not None else np.zeros(len(rows), np.int64)
        )
        is_anchor = (rows >= 0) & (written != 0)
        if self.order.time is None or not is_anchor.any():
            return None
        positions = np.arange(len(rows))
        stamped = np.maximum.accumulate(np.where(written != 0, positions, np.argmax(written != 0)))
        anchors = np.maximum.accumulate(np.where(is_anchor, positions, np.argmax(is_anchor)))
        added = written[stamped] - written[anchors]
        has_passed_midnight = (added < -DAY // 2) & (positions > anchors)
        times: Int64 = self.order.time[rows[anchors]] + added + DAY * has_passed_midnight
        return times

    def _of_events(self, line: int) -> Stretch:
        is_kept = _is_near(self.numbers, line)
        rows = self.rows[is_kept]
        events = self.trace.select(rows)
        codes = {
            name: np.where(column.filled, factorize(column.array)[1], -1)
            for name, column in events.columns.items()
            if isinstance(column, Column) and name not in BOOKKEEPING
        }
        telling = [codes[name] for name in ("name", "f", "raft.message_reject") if name in codes]
        sorts = combine_codes(events.kind, *telling)
        _, firsts, shapes = np.unique(sorts, return_index=True, return_inverse=True)
        writers = Values.of(events.process, list(events.processes))

        def text(at: int) -> str:
            return f"{events.processes[events.process[at]]} {self.execution.text(int(rows[at]))}"

        return Stretch(
            self.numbers[is_kept],
            rows,
            writers,
            writers,
            Values.of(shapes.astype(np.int32), [self.execution.text(row) for row in rows[firsts]]),
            factorize(combine_codes(events.process, events.kind, *codes.values()))[1],
            None if self.order.time is None else self.order.time[rows],
            text,
            lambda at: self.trace.source(rows[at]) or self.trace.event(rows[at]),
            lambda pattern: np.zeros(len(rows), np.bool_),
        )


class Logs:
    """All logs of a run. `texts` has the lines of those that say more than their events, by name."""

    def __init__(self, execution: Execution, texts: Mapping[str, Text]) -> None:
        self.execution = execution
        self.trace = trace = execution.trace
        self.texts = texts
        source = trace.get("source")
        if source is None or source.texts is None:
            self._names = [""]
            self._codes = np.zeros(len(trace), np.int8)
        else:
            self._names = ["", *source.texts.to_pylist()]
            self._codes = source.array + 1
        self._bounds = {account.source: account.run_bounds for account in trace.accounts}
        self._logs: dict[str, Log] = {}

    def named(self, name: str) -> Log:
        """The log with this name. It may have no events."""
        if name not in self._logs:
            code = self._names.index(name) if name in self._names else -1
            rows = np.flatnonzero(self._codes == code)
            self._logs[name] = Log(self.execution, name, rows, self._cut(name, 1))
        return self._logs[name]

    def with_empty_runs(self, name: str) -> Log:
        """A log together with the runs that follow in its file and have no events."""
        log = self.named(name)
        if len(self._bounds.get(name, ())) <= 2:
            return log
        return Log(self.execution, name, log.rows, self._cut(name, -1))

    def end_at(self, place: str) -> None:
        """Leaves out a log's lines from a ``file:line`` on, unless they have events."""
        name, _, line = place.rpartition(":")
        log = self.named(name)
        if log.text and log.numbers.max(initial=0) < int(line) <= log.length:
            self._logs[name] = Log(self.execution, name, log.rows, log.text.between(0, int(line)))

    def _cut(self, name: str, end: int) -> Text | None:
        text = self.texts.get(name)
        bounds = self._bounds.get(name)
        return text.between(bounds[0], bounds[end]) if text and bounds else text

    def of(self, process: str) -> Log | None:
        """The log with the last event of a process, if it has one."""
        rows = np.flatnonzero(self.trace.process == self.trace.process_code(process))
        row = self.execution.derive(chronology_of).last(rows)
        return self.named(self._names[self._codes[row]]) if row >= 0 else None
