"""Finds what a run's logs say after an event, including the lines that gave no event.

The events show where progress stopped. The cause is usually in the lines that follow::

    n1.log:40   became candidate in term 7        the last event
    n1.log:41   dial n2: connection refused       no event
    ...
    n1.log:900  dial n2: connection refused

`Logs` finds the log of an event or a process. `RunLog.since` then returns a `Stretch` of that log:
the lines around line 40, and the last ones. Each has its time on the run's clock if that is known,
so a stall can be measured up to line 900. A stretch has a limited size, however long the log is.

A recording without other lines, such as a Parquet file, is treated as one line for each event.
"""

from collections.abc import Mapping
from functools import cached_property, partial

import numpy as np

from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.base.arrays import Int64, concat, isin, order_by
from tracekit.base.locations import parse_place
from tracekit.checks.rules.work import chronology_of
from tracekit.english.trouble import CRASH, FATAL, MAY_BE_ERROR, SIGNAL, TRACEBACK
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles
from tracekit.inputs.lines.texts import REACH, Text, is_near
from tracekit.inputs.parse.times.rollovers import DAY
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, has_several_logs
from tracekit.vocabulary.server import SHUTDOWN_NS, STARTED

# Most runs need no stretch, and do not pay for these imports.
lazy from tracekit.analysis.progress.lines.reading import Reader
lazy from tracekit.inputs.lines.table import LineTable
lazy from tracekit.inputs.parse.runners.headers import FAILS, PASSES

USUAL = REACH // 2
"""This many lines before an event show what was usual until then."""
NO_TIME = -(2**63)
"""Is less than any time. Those without a date are negative."""


def is_of_real_servers(trace: Trace) -> bool:
    """Whether the logs show a known server's elections, but not whether it gets any work done."""
    return bool(trace.run.system) and not trace.run.is_described and "f" not in trace


class RunLog:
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
        self._endings: dict[int, Stretch] = {}

    @property
    def length(self) -> int:
        """The number of its last line."""
        return max(self.text.length if self.text else 0, int(self.numbers.max(initial=0)))

    @cached_property
    def searched(self) -> Text:
        """At least its errors, panics and failed tests, and its last lines. It must have `text`."""
        assert self.text is not None
        if not is_of_real_servers(self.trace):
            return self.text  # Its events usually go on to the end, so only that is searched.
        return self.text.sift("|".join([MAY_BE_ERROR, CRASH, TRACEBACK, FATAL, FAILS, PASSES]))

    def locate(self, rows: Int64) -> Int64:
        """For each event of the run, the line of this log's last event until then, or 0."""
        if not self.order.is_shared:  # An event of another log may be later than all of these.
            rows = np.where(isin(rows, self.rows), rows, len(self.trace) - 1)
        return concat(0, self.numbers)[np.searchsorted(self._ranks, self.order.rank[rows], "right")]

    @cached_property
    def _ranks(self) -> Int64:
        return np.minimum.accumulate(self.order.rank[self.rows][::-1])[::-1]

    def since(self, row: int) -> tuple[Stretch, int]:
        """The lines around an event of the run, and the position of the first one after it."""
        line = int(self.locate(np.array([row]))[0])
        stretch = self.around(line)
        return stretch, self._find_start(stretch, line, row)

    def ending_since(self, row: int) -> tuple[Stretch, int]:
        """Like `since`, but only the last lines follow the event, so they have no gap.

        The log must have `text`. A `row` of -1 stands for its start.
        """
        assert self.text is not None
        line = int(self.locate(np.array([row]))[0]) if row >= 0 else 0
        if line not in self._endings:
            source = self.searched if line > self.length - USUAL else self.text
            usual = source.between(line - USUAL, line + 1).whole()
            later = self.last_lines.take(np.flatnonzero(self.last_lines.numbers > line))
            self._endings[line] = self._reader().read_lines(usual.followed_by(later))
        stretch = self._endings[line]
        return stretch, self._find_start(stretch, line, row)

    @cached_property
    def last_lines(self) -> LineTable:
        """Up to `REACH` lines at the end. The log must have `text`."""
        return self.searched.select(lambda numbers: np.arange(len(numbers))[::-1] < REACH)

    @cached_property
    def written_end(self) -> int:
        """Its last timestamp, or 0. A log without events has no time on the run's clock."""
        times = self.searched.table(*self.searched.ending).times.comparable
        return int(times[times != 0][-1:].sum())

    def _find_start(self, stretch: Stretch, line: int, row: int) -> int:
        start = int(np.searchsorted(stretch.numbers, line, "right"))
        if stretch.times is not None and self.order.time is not None and row >= 0:
            is_later = concat(stretch.times[start:] >= self.order.time[row], True)
            start += int(np.argmax(is_later))
        return start

    def measure_rest(self, stretch: Stretch, row: int) -> int:
        """How far the log goes on after an event: in ns if the stretch has times, else in lines."""
        if stretch.times is None or self.order.time is None:
            return self.length - int(self.locate(np.array([row]))[0])
        return max(int(stretch.times[-1] - self.order.time[row]), 0)

    def is_shut_down(self, row: int) -> bool:
        """Whether a real server is told to stop at about the time of an event, and soon does.

        This stands in for the mark `stopping` in the formats that have none.
        """
        stretch, _ = self.since(row)
        time = self.order.time
        if self.trace.run.is_described or stretch.times is None or time is None:
            return False
        is_start = self.trace.named(STARTED) | self.trace.is_kind(Kind.RESTART)
        is_running = stretch.numbers > self.numbers[is_start[self.rows]].max(initial=0)
        signals = stretch.times[stretch.search(SIGNAL) & is_running]
        return bool(len(signals) and stretch.times[-1] - min(signals[-1], time[row]) < SHUTDOWN_NS)

    def find_last_time(self) -> int:
        """Returns the time of its last line, or `NO_TIME`."""
        times = self.around(self.length).times
        return NO_TIME if times is None else int(times[-1])

    def find_clock_offset(self, row: int) -> int:
        """Returns what turns the time of one of its events into the time of day in that line."""
        if self.text is None or self.order.time is None:
            return 0
        line = int(self.numbers[self.rows == row][0])
        written = int(self.text.between(line, line + 1).whole().times.local.sum())
        if not written:
            return 0
        offset = written - int(self.order.time[row])
        if abs(offset) > DAY:  # The line has no year, or no date.
            offset = (offset + DAY // 2) % DAY - DAY // 2
        return round(offset, -9)

    def around(self, line: int) -> Stretch:
        """The lines near a line number, and the last ones."""
        if line // REACH not in self._stretches:
            if self.text:
                stretch = self._reader().read_lines(self.text.select(partial(is_near, around=line)))
            else:
                stretch = self._reader().read_events(line)
            self._stretches[line // REACH] = stretch
        return self._stretches[line // REACH]

    def _reader(self) -> Reader:
        return Reader(self.execution, self.rows, self.numbers)


class Logs:
    """All logs of a run. `texts` has the lines of those that say more than their events."""

    def __init__(self, execution: Execution, texts: Mapping[str, Text]) -> None:
        self.execution = execution
        self.trace = trace = execution.trace
        self.texts = texts
        source = trace.get("source")
        if source is None and has_several_logs(trace):  # Their files may end at different times.
            self._names = list(trace.processes)
            self._codes = trace.process
        elif source is None or source.texts is None:
            self._names = [""]
            self._codes = np.zeros(len(trace), np.int32)
        else:
            self._names = ["", *self._shorten(source.texts.to_pylist())]
            self._codes = source.array.astype(np.int32) + 1
            self._separate_containers()
        self._bounds = {account.source: account.run_bounds for account in trace.accounts}
        self._logs: dict[str, RunLog] = {}

    def _shorten(self, sources: list[str]) -> list[str]:
        """Returns the names that some sources have in `texts`. A reader may give whole paths."""
        files = LogFiles(self.trace)
        names = {str(path): files.name(path) for path in files.paths if str(path) in sources}
        short = [names.get(source, source) for source in sources]
        return short if len(set(short)) == len(short) else sources

    def _separate_containers(self) -> None:
        line = self.trace.get("line")
        for name, text in self.texts.items():
            if line is not None and text.file != name and text.file in self._names:
                numbers = np.concatenate([numbers for numbers, _ in text.read()])
                is_own = (self._codes == self._names.index(text.file)) & isin(line.array, numbers)
                self._codes[is_own] = len(self._names)
                self._names.append(name)

    def named(self, name: str) -> RunLog:
        """The log with this name. It may have no events."""
        if name not in self._logs:
            code = self._names.index(name) if name in self._names else -1
            rows = np.flatnonzero(self._codes == code)
            self._logs[name] = RunLog(self.execution, name, rows, self._cut(name, 1))
        return self._logs[name]

    def with_events(self) -> list[RunLog]:
        """The logs that have events."""
        return [self.named(self._names[code]) for code in np.flatnonzero(np.bincount(self._codes))]

    def with_empty_runs(self, name: str) -> RunLog:
        """A log together with the runs that follow in its file and have no events."""
        log = self.named(name)
        if len(self._bounds.get(name, ())) <= 2:
            return log
        return RunLog(self.execution, name, log.rows, self._cut(name, -1))

    def end_at(self, place: str) -> None:
        """Leaves out a log's lines from a ``file:line`` on, unless they have events."""
        name, line = parse_place(place)
        log = self.named(name)
        if log.text and line is not None and log.numbers.max(initial=0) < line <= log.length:
            self._logs[name] = RunLog(self.execution, name, log.rows, log.text.between(0, line))

    def _cut(self, name: str, end: int) -> Text | None:
        text = self.texts.get(name)
        bounds = self._bounds.get(name) or self._bounds.get(text.file if text else "")
        return text.between(bounds[0], bounds[end]) if text and bounds else text

    def of(self, process: str) -> RunLog | None:
        """The log with the last event of a process, if it has one."""
        rows = np.flatnonzero(self.trace.process == self.trace.process_code(process))
        row = self.execution.derive(chronology_of).last(rows)
        return self.having(row) if row >= 0 else None

    def having(self, row: int) -> RunLog:
        """The log that has an event."""
        return self.named(self._names[self._codes[row]])
