"""Searches the recent part of a growing run for a stall, and tells when one begins and ends.

Whatever was dropped may explain a wait, or hide one. So once events are missing, a stall is only
suspected, and once events or lines are missing, ``--check progress`` cannot hold. A stall has ended
only if an event shows that its work has moved on.
"""

import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from enum import StrEnum
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.analysis.follow.checker import Checker
from tracekit.analysis.follow.groups import AFTERWARDS
from tracekit.analysis.follow.inputs import Arrival
from tracekit.analysis.follow.logs import (
    FollowedLog,
    find_unused_templates,
    while_growing,
    whole_run,
)
from tracekit.analysis.follow.recent import OLD, FileTail, RecentEvents
from tracekit.analysis.follow.state import Mode
from tracekit.analysis.parts.rows import with_columns
from tracekit.analysis.progress.check import add_progress, without_progress
from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.obstacles import OF_SERVICE
from tracekit.analysis.progress.search import StallSearch, find_work, search
from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import Stall, State
from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.immutable import immutable
from tracekit.base.locations import parse_place
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.work import NO_EVENT, NO_ROWS, OPEN, Work, chronology_of
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles, find_texts
from tracekit.inputs.lines.texts import Text
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.order.faults.episodes import FAULTS
from tracekit.order.precedence.chronology import Chronology
from tracekit.results import Verdict
from tracekit.trace.columns import Column
from tracekit.trace.provenance.marks import AVAILABILITY
from tracekit.trace.run import PROGRESS
from tracekit.trace.trace import Trace, without_columns

# Two searches are this many seconds apart, and this many times as long as one takes. Logs that have
# not grown for `IDLE_S` are searched sooner.
PAUSE_S = 0.5
REST = 25
IDLE_S = 1.0
IDLE_REST = 4
ROOM_PER_EVENT = 10_000
"""One recent event is kept for this many bytes of the checker's room."""
ROTATED = "tracekit.rotated"
"""The column that marks the events of a log's earlier files."""
PARTLY_SEARCHED = Statement(Why.OTHER_PART, "only a part of this run was searched for a stall")


class Change(StrEnum):
    """What has become of a stall. The values appear in JSON and never change."""

    BEGAN = "began"
    ENDED = "ended"
    WITHDRAWN = "withdrawn"
    """It is no longer found, but no event shows that it has ended."""


@immutable
class _View:
    """What is kept of the run.

    Attributes
    ----------
    lines: those of the logs that say more than their events, by the name in `source`.
    old: the rows before which events have been dropped.
    """

    execution: Execution
    lines: Mapping[str, FileTail]
    old: Int64
    has_all_events: bool
    has_all_lines: bool

    @property
    def order(self) -> Chronology:
        """When each event happened."""
        return self.execution.derive(chronology_of)

    def locate(self, stall: Stall) -> int:
        """The row at which a stall began, if all events since then are kept; else `NO_EVENT`."""
        row = self.execution.trace.find(stall.event or "")
        if row is None or self.order.are_after(self.old, row).any():
            return NO_EVENT
        return NO_EVENT if row in self.old else row

    def has_lines_since(self, stall: Stall) -> bool:
        """Whether the line at which a stall began is kept, or is not needed."""
        row = self.locate(stall)
        if self.has_all_lines or row == NO_EVENT:
            return self.has_all_lines
        name, line = parse_place(self.execution.trace.source(row))
        return line is not None and name in self.lines and self.lines[name].first <= line

    def find_last_step(self, stall: Stall) -> str:
        """Names the last event that did such work. Some may have done it after others stopped."""
        rows = [self._find_steps(work, stall) for work in self._find_stalled(stall)]
        row = self.order.last(np.concatenate([[self.locate(stall)], *rows]))
        return "" if row == NO_EVENT else self.execution.trace.event(row)

    def find_end(self, stall: Stall, last_step: str) -> int:
        """The first event that shows the stalled work moving again, or `NO_EVENT`."""
        start = self.locate(stall)
        moved = self.execution.trace.find(last_step)
        if start == NO_EVENT or moved is None:
            return NO_EVENT
        steps = self._find_life(stall) if stall.kind == "panic" else NO_ROWS
        for work in self._find_stalled(stall):
            if self._still_waits(work, stall, start):
                return NO_EVENT
            steps = concat(steps, self._find_steps(work, stall))
        later = self.order.sort(steps[self.order.are_after(steps, moved)])
        return int(later[0]) if len(later) else NO_EVENT

    def _find_stalled(self, stall: Stall) -> list[Work]:
        kinds = OF_SERVICE if stall.kind in OF_SERVICE else (stall.kind,)
        return [work for work in find_work(self.execution) if work.kind in kinds]

    def _find_steps(self, work: Work, stall: Stall) -> Int64:
        is_awaited = self._are_among(work.owner, stall.waiting) | (work.queue is None)
        steps: Int64 = work.closed[is_awaited & (work.closed != OPEN)]
        return steps

    def _still_waits(self, work: Work, stall: Stall, start: int) -> bool:
        """Whether a running process waits in a line of work that has not moved since an event."""
        running = set(stall.waiting) - self.execution.derive(Faults).stopped
        is_open = work.closed == OPEN
        is_owed = is_open & self._are_among(work.owner, running)
        is_owed &= ~self.order.are_after(work.opened, start)
        has_moved = ~is_open & self.order.are_after(work.closed, start)
        queue = np.zeros(len(is_open), np.int64) if work.queue is None else work.queue
        return not isin(queue[is_owed], queue[has_moved]).all()

    def _find_life(self, stall: Stall) -> Int64:
        trace = self.execution.trace
        is_own = self._are_among(trace.process, stall.waits_for or trace.processes)
        is_alive = is_own & ~trace.is_kind(*FAULTS)
        return np.flatnonzero(is_alive) if self.has_lines_since(stall) else NO_ROWS

    def _are_among(self, codes: NDArray[Any], names: Iterable[str]) -> Bool:
        return isin(codes, [self.execution.trace.process_code(name) for name in names])


class StallWatch:
    """Watches the logs of a checker.

    tell: is given each change, its stall, and a sentence about it.
    lines: by log, those that were read before a restart.
    """

    def __init__(
        self,
        checker: Checker,
        tell: Callable[[Change, Stall, str], None],
        lines: Mapping[str, FileTail],
    ) -> None:
        self.checker = checker
        self.tell = tell
        self.logs = checker.progress.logs
        self.current: Stall | None = None
        self._last_step = ""
        self._told: set[tuple[str, State]] = set()

        room = checker.room // ROOM_PER_EVENT // len(self.logs)
        self._events = {log.name: RecentEvents(log.chunks, room) for log in self.logs}
        self._lines = dict(lines)
        # For each log that was rotated, how many of its events are not from the current file
        self._rotated = {
            log.name: log.events for log in self.logs if _count_lines(log) > lines[log.name].last
        }

        self._is_stale = True
        self._changed = self._searched = time.monotonic()
        self._search_s = 0.0

    def receive(self, log: FollowedLog, arrival: Arrival) -> None:
        """Takes what the checker has just received."""
        if arrival.lines is not None:
            self._lines[log.name] = arrival.lines
        if arrival.starts_file and log.summary:
            self._rotated[log.name] = log.events
        if arrival.rows is not None:
            self._is_stale = True
            self._changed = time.monotonic()
            if not arrival.is_reread:
                self._events[log.name].add(arrival.rows)

    def look(self) -> None:
        """Searches if that is due. All logs must have been read to their ends."""
        started = time.monotonic()
        rest = IDLE_REST if started >= self._changed + IDLE_S else REST
        is_due = started >= self._searched + max(PAUSE_S, rest * self._search_s)
        if not (is_due and self._is_stale and any(log.events for log in self.logs)):
            return

        # The checker reports a run that cannot be joined yet.
        with suppress(TracekitError, MemoryError):
            view = self._build_view(is_growing=True)
            stall = self._doubt_templates(self._search(view).stall)
            self._tell_end(view, stall, is_last=False)
            self._tell_beginning(view, stall)
        self._is_stale = False
        self._searched = time.monotonic()
        self._search_s = self._searched - started

    def conclude(self, result: RunResult) -> RunResult:
        """Replaces what the final result says about progress, since its checks had no lines."""
        claims = [
            claim for log in self.logs if log.summary for claim in log.sample.run.claims or ()
        ]
        is_asked = PROGRESS in (*self.checker.settings.check, *claims)
        others = tuple(check for check in result.checks if check.check != PROGRESS)
        result = replace(result, checks=others, stall=None, log_summary=None, outages=())
        if not any(log.events for log in self.logs):
            why = Statement(Why.EVENTS_MISSING, "no event was read")
            return without_progress(result, why, is_asked) if is_asked else result

        try:
            view = self._build_view(is_growing=False)
            progress = self._search(view, is_asked, result.verdict is not Verdict.UNKNOWN)
            self._tell_end(view, progress.stall, is_last=True)
        except TracekitError, MemoryError:
            return without_progress(result, PARTLY_SEARCHED, is_asked, AFTERWARDS)

        is_stuck = progress.stall is not None and progress.stall.is_stuck
        if is_stuck or (view.has_all_events and view.has_all_lines):
            return add_progress(result, progress, is_asked)
        result = replace(result, stall=progress.stall, log_summary=progress.summary)
        return without_progress(result, PARTLY_SEARCHED, is_asked, AFTERWARDS)

    # Searching

    def _build_view(self, is_growing: bool) -> _View:
        logs = [self._with_kept_rows(log) if log.summary else log for log in self.logs]
        has_all_events = all(map(_has_all_events, logs))
        run = whole_run(list(map(while_growing, logs)) if is_growing else logs, self.checker.config)
        old = np.flatnonzero(run.columns[OLD].filled) if OLD in run else NO_ROWS
        run = without_columns(_without_rotated_numbers(run), [OLD, ROTATED])
        if is_growing or not has_all_events:  # The target is a share of all calls.
            run = replace(run, run=run.run.without_marks(AVAILABILITY))

        by_path = {MemoryPath.of_file(one.path, b""): one for one in self._lines.values()}
        files = LogFiles(replace(run, files=tuple(by_path), fingerprints=()))
        by_name = {files.name(path): one for path, one in by_path.items()}
        lines = {name: by_name[name] for name in find_texts(files.trace)}
        lacks_lines = any(one.is_cut or self._rotated for one in lines.values())
        execution = Execution(run, self.checker.settings.options)
        return _View(execution, lines, old, has_all_events, not lacks_lines)

    def _with_kept_rows(self, log: FollowedLog) -> FollowedLog:
        if log.waiting == log.events or Mode.FROZEN in log.state:
            rows = log.rows()
        else:
            rows = self._events[log.name].rows(log.events)
        if log.name in self._rotated:
            current = log.events - self._rotated[log.name]
            is_rotated = np.arange(len(rows)) < len(rows) - current
            rows = with_columns(rows, **{ROTATED: Column(is_rotated, is_rotated)})
        return replace(log, chunks=[rows])

    def _search(self, view: _View, is_asked: bool = False, is_judged: bool = True) -> StallSearch:
        texts = {name: Text(name, lines.read, lines.last) for name, lines in view.lines.items()}
        progress = search(view.execution, is_asked=is_asked, is_judged=is_judged, texts=texts)
        return replace(progress, stall=progress.stall and self._weigh(progress.stall, view))

    def _weigh(self, stall: Stall, view: _View) -> Stall | None:
        """Allows for what has been dropped."""
        if stall.event and view.locate(stall) == NO_EVENT:
            return None  # The event that ended this wait may be gone.
        # Without times, the run's pace is counted in lines, which a rotation numbers anew.
        knows_pace = view.has_all_lines or not self._rotated or stall.waited_ns is not None
        has_evidence = stall.kind == "panic" or (knows_pace and view.has_lines_since(stall))
        if view.has_all_events and has_evidence:
            return stall
        if view.has_all_events and stall.is_stuck and self._continues(stall):
            return self.current  # It was judged while its lines were there.
        return _suspect(stall, f"Only a part of the run was searched. To be sure, {AFTERWARDS}.")

    def _doubt_templates(self, stall: Stall | None) -> Stall | None:
        if stall and (unused := next(find_unused_templates(self.logs, self.checker.config), None)):
            return _suspect(stall, f"This template has matched no line so far: {unused.line}")
        return stall

    # Telling

    def _continues(self, stall: Stall | None) -> bool:
        if stall is None or stall.state is State.NOTED or self.current is None:
            return False
        return (stall.kind, stall.event) == (self.current.kind, self.current.event)

    def _tell_beginning(self, view: _View, stall: Stall | None) -> None:
        """A lasting stall is told again only if it concerns other work or becomes certain."""
        if stall is None or stall.state is State.NOTED:
            return
        self.current = stall
        self._last_step = view.find_last_step(stall)
        if (stall.kind, stall.state) not in self._told:
            self._told |= {(stall.kind, stall.state), (stall.kind, State.SUSPECTED)}
            self.tell(Change.BEGAN, stall, stall.summary)

    def _tell_end(self, view: _View, latest: Stall | None, is_last: bool) -> None:
        stall = self.current
        if stall is None or self._continues(latest):
            return
        trace = view.execution.trace
        subject = f"The stall at {_choose_place(stall.source, stall.event)}"
        end = view.find_end(stall, self._last_step)
        is_kept = view.locate(stall) != NO_EVENT and view.has_lines_since(stall)
        # The story of other work may include the panic, and others may log after it.
        if end != NO_EVENT and not _quotes_panic(latest, stall):
            place = _choose_place(trace.source(end), trace.event(end))
            self.tell(Change.ENDED, stall, f"{subject} ended at {place}.")
        elif latest and latest.state is not State.NOTED:
            return
        elif stall.event and not is_kept:
            self.tell(Change.WITHDRAWN, stall, f"{subject} is too far back to tell if it goes on.")
        elif is_last or not stall.waiting:
            self.tell(Change.WITHDRAWN, stall, f"{subject} is put in doubt by later lines.")
        else:
            return  # A repair starts the wait anew, but the work is still owed.
        self.current = None
        self._told.clear()


def _choose_place(source: str | None, event: str | None) -> str | None:
    return source if source and ":" in source else event


def _quotes_panic(latest: Stall | None, earlier: Stall) -> bool:
    quotes = latest.quotes if latest else ()
    return earlier.kind == "panic" and any(quote.role == "panic" for quote in quotes)


def _suspect(stall: Stall, advice: str) -> Stall:
    return replace(stall, state=State.SUSPECTED, advice=advice) if stall.is_stuck else stall


def _has_all_events(log: FollowedLog) -> bool:
    is_absent = not log.summary and not log.state.has_ended
    is_cut = log.waiting < log.events or any(OLD in rows for rows in log.chunks)
    return not (is_absent or is_cut or log.state.lost or log.state.is_behind)


def _count_lines(log: FollowedLog) -> int:
    """How many lines a log has had, in all of its files."""
    return sum(account.total for account in log.sample.accounts) if log.summary else 0


def _without_rotated_numbers(run: Trace) -> Trace:
    """Removes the line numbers of rotated files, since the current file reuses them."""
    line = run.get("line")
    if line is None or ROTATED not in run:
        return run
    is_current = line.filled & ~run.columns[ROTATED].filled
    return with_columns(run, line=Column(np.where(is_current, line.array, 0), is_current))
