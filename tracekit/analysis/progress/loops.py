"""Finds errors and warnings that repeat up to the end of their log."""

import re
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import Logs, RunLog, is_of_real_servers
from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.analysis.summary.tally import Tally
from tracekit.base.arrays import Int64, isin, unique
from tracekit.english import trouble
from tracekit.english.trouble import SOUNDS_BAD, Gravity
from tracekit.inputs.lines.texts import REACH
from tracekit.trace.columns import matching
from tracekit.trace.trace import Trace
from tracekit.vocabulary import server
lazy from tracekit.inputs.lines.gravity import find_complaints
lazy from tracekit.inputs.lines.shapes import find_shapes
lazy from tracekit.inputs.lines.table import LineTable
lazy from tracekit.inputs.lines.times import in_order

ADDRESS = r"[\w.-]*[A-Za-z.][\w.-]*:\d{4,5}\b"
PEER_ID = r"\b(?:remote[\w-]*|peer|to)\W{1,3}([0-9a-f]{12,16})\b"
ERROR_WORDS = rf"{SOUNDS_BAD}|{trouble.MAY_BE_ERROR}|Exception|Error\b"
MIN_LINES = 6
LASTING_NS = 10 * 10**9
LASTING_COUNT = 100
"""Without times, a loop needs this many rounds."""
SLICES = 10
MIN_SLICES = 4
MIN_BURSTS = 3
"""A loop occurs in this many tenths of its time, even if it backs off, or in this many bursts."""
SAMPLE = 20
"""Peers are looked for in this many of a loop's last entries."""


class Loop(NamedTuple):
    """Entries of one shape that go on to the end.

    Attributes
    ----------
    examples: the last few of them. One that has no words of failure comes with its exception.
    is_error: whether they report a failure, and have more than the level of a warning.
    is_new: whether they gave no events, and were rare while work was done.
    lasts: whether they have gone on for long.
    last_ns: the time of the last one, if it is known on the clock of the run.
    """

    shape: str
    examples: Sequence[str] = ()
    is_error: bool = True
    is_new: bool = True
    lasts: bool = True
    last_ns: int | None = None


def find_final_loops(logs: Logs) -> set[str]:
    """Returns the shapes of the loops that follow the last event, and are worth showing."""
    trace = logs.trace
    is_step = ~trace.named(server.UNREACHABLE, server.STOPPING)
    loops = []
    for log in _list_current(logs):
        if is_of_real_servers(trace):
            # One real server's election says nothing about the health of another.
            steps = log.rows[(is_step & ~trace.named(server.NOT_SERVING))[log.rows]]
            own = list(_find_loops(log, log.order.last(steps)))
            loops += [one for one in own if one.lasts]
            if own and _ends_last(log, logs):  # A crash may have cut the loop short.
                loops += [one for one in own if one.is_error and one.is_new]
        else:
            since = log.order.last(np.flatnonzero(is_step))
            if _may_have_loop(log, since, ERROR_WORDS):  # Mere warnings are not shown.
                own = list(_find_loops(log, since))
                loops += [one for one in own if one.lasts and one.is_error and one.is_new]
    return {loop.shape for loop in loops}


def find_blocking_loops(logs: Logs, finished: int, cut_off: Collection[str]) -> Iterator[Loop]:
    """Yields the lasting loops that may be why no more work is finished.

    finished: the event that closed the last work, or -1.
    cut_off: a minority whose own errors do not count.
    """
    trace = logs.trace
    if is_of_real_servers(trace):
        yield from _find_lone_loops(logs)
    for log in _list_current(logs):
        loops = [loop for loop in _find_loops(log, finished, cut_off) if loop.lasts and loop.is_new]
        unanswered = [loop for loop in loops if _is_about_minority(loop, trace)]
        absent = {
            peer for loop in unanswered for peer in _find_peers(loop, trace) | _find_ids(loop)
        }
        for loop in loops:
            peers = _find_peers(loop, trace)
            if loop not in unanswered and not (peers and peers <= absent):
                yield loop


def _list_current(logs: Logs) -> list[RunLog]:
    """Returns the logs with events, and known servers' other logs that end no earlier.

    After a rotation, the file that has the errors often has no election.
    """
    every = list(map(logs.named, logs.texts))
    current = [log for log in every if len(log.rows)]
    if is_of_real_servers(logs.trace):
        silent = [log for log in every if not len(log.rows) and log.written_end]
        current += [log for log in silent if _ends_last(log, logs)]
    return current


def _ends_last(log: RunLog, logs: Logs) -> bool:
    """Whether no other log goes on for much longer."""
    return all(log.written_end + LASTING_NS > logs.named(name).written_end for name in logs.texts)


def _find_lone_loops(logs: Logs) -> Iterator[Loop]:
    """Yields the errors that a log without events repeats long after the others have ended.

    The last lines of a survivor may all be complaints, while the logs of the dead look healthy.
    """
    every = list(map(logs.named, logs.texts))
    silent = [log for log in every if not len(log.rows)]
    end = max((log.written_end for log in every if silent and len(log.rows)), default=0)
    for log in silent if end else ():
        table = log.searched.table(*log.searched.ending)
        is_late = table.times.comparable > end + LASTING_NS
        counts = np.bincount(table.shapes.codes[is_late & table.search(SOUNDS_BAD)])
        yield from (Loop(table.shapes.labels[code]) for code in np.flatnonzero(counts >= MIN_LINES))


def _is_about_minority(loop: Loop, trace: Trace) -> bool:
    """Whether errors only say that fewer than half of the servers do not answer."""
    if not all(re.search(trouble.NO_CONTACT, line) for line in loop.examples):
        return False
    peers = _find_peers(loop, trace)
    if not is_of_real_servers(trace) and (not peers or peers == set(trace.processes)):
        return False  # It may be about a database, say.
    return 2 * len(peers) < max(len(trace.processes), 3)


def _find_peers(loop: Loop, trace: Trace) -> set[str]:
    """Returns the names or addresses of the servers that some errors are about."""
    names = dict.fromkeys(re.sub(r"\d+$", r"\\d+", re.escape(name)) for name in trace.processes)
    any_peer = ADDRESS if is_of_real_servers(trace) else rf"\b(?:{'|'.join(names)})\b"
    # A line names its writer first, if at all.
    peers = {peer for line in loop.examples for peer in re.findall(any_peer, line)[-1:]}
    return peers or _find_ids(loop)


def _find_ids(loop: Loop) -> set[str]:
    """Returns the ids of the peers that some lines name, with or without their addresses."""
    return {peer for line in loop.examples for peer in re.findall(PEER_ID, line)}


def _find_loops(log: RunLog, since: int, excused: Collection[str] = ()) -> Iterator[Loop]:
    """Yields the loops that follow an event of the run, apart from those of `excused` processes."""
    if log.text is None or not _may_have_loop(log, since, f"{SOUNDS_BAD}|{trouble.MAY_WARN}"):
        return
    is_real = is_of_real_servers(log.trace)
    faults = log.execution.derive(Faults)
    if not is_real and (faults.stopped or faults.lasting):
        return  # The test has asked for these errors.
    stretch, start = log.ending_since(since)
    table = stretch.table
    assert table is not None, "the log has text"
    ending = _Ending(stretch, table, start, log.trace)
    heads = ending.heads
    counted = heads[~stretch.subjects.among(excused)[heads]] if excused else heads
    tally = Tally(stretch.shapes.codes.astype(np.int64), counted, start)
    # A known server shows no work, so its earlier errors are not known to have been harmless.
    has_grown = tally.find_grown(start, len(stretch) - start) | is_real

    codes = np.flatnonzero(tally.after >= MIN_LINES)
    last = tally.last[codes]
    complaints = find_complaints(table.take(last), SOUNDS_BAD)
    for code, gravity, complains in zip(
        codes, stretch.rate(last.tolist()), complaints, strict=True
    ):
        own = tally.find_lines(int(code))
        is_error = complains or table.causes[own[-1]] >= 0
        is_error = is_error or Gravity.ERROR <= gravity < Gravity.TESTER
        if not is_error and (gravity != Gravity.WARNING or ending.has_paused(own)):
            continue
        if ending.goes_on(own):
            quote = table.message if complains else table.with_cause
            yield Loop(
                shape=stretch.shapes.labels[code],
                examples=list(map(quote, own[-SAMPLE:].tolist())),
                is_error=bool(is_error),
                is_new=bool(has_grown[code] and stretch.rows[own[-1]] < 0),
                lasts=ending.lasts(own),
                last_ns=None if stretch.times is None else int(stretch.times[own[-1]]),
            )


def _may_have_loop(log: RunLog, since: int, pattern: str) -> bool:
    """Looks at the last lines that match a pattern, which is much cheaper than reading all."""
    numbers, texts = log.searched.ending
    line = log.locate(np.array([since]))[0] if since >= 0 else 0
    later = texts[int(np.searchsorted(numbers, line, "right")) :]
    if len(later) < MIN_LINES:
        return False
    bad = later.filter(matching(later, pattern))
    if len(bad) < MIN_LINES:
        return False
    return bool(np.bincount(find_shapes(bad).codes).max() >= MIN_LINES)


class _Ending:
    """The entries of a log from some position on, up to its end or its final shutdown.

    The methods take the positions of one shape's entries, each of which is a *round*.
    """

    def __init__(self, stretch: Stretch, table: LineTable, start: int, trace: Trace) -> None:
        self._times = stretch.times
        if self._times is None and table.times.comparable.any():
            self._times = in_order(table.times.comparable)

        heads = start + np.flatnonzero(table.is_head[start:])
        is_signal = stretch.search(f"{trouble.SIGNAL}|{trouble.CTRL_C}")
        is_signal |= isin(stretch.rows, np.flatnonzero(trace.named(server.STOPPING)))
        signals = heads[is_signal[heads]]
        self._is_stopped = len(signals) > 0
        self._is_flooded = len(stretch) - start >= REACH and not self._is_stopped
        if self._times is not None:
            signals = signals[self._times[-1] - self._times[signals] < server.SHUTDOWN_NS]
        self.heads = heads[heads < signals.min(initial=len(stretch))]

    def goes_on(self, own: Int64) -> bool:
        """Whether not many more entries follow the last round than lie between two rounds."""
        if not self.lasts(own) and (self._is_stopped or self._measure(own) >= LASTING_NS):
            return False  # These are one or two bursts, or the server's peers were stopped first.
        rounds = np.searchsorted(self.heads, own)
        pauses = np.diff(rounds)
        slack = MIN_LINES + max(2 * np.median(pauses), pauses.max())
        return bool(len(self.heads) - rounds[-1] <= slack)

    def _measure(self, own: Int64) -> int:
        """Returns the time from the first round to the end, or 0 without times."""
        return 0 if self._times is None else int(self._times[self.heads[-1]] - self._times[own[0]])

    def has_paused(self, own: Int64) -> bool:
        """Whether much more time follows the last round than lies between two rounds."""
        if self._times is None:
            return False
        longest = int(np.diff(self._times[own]).max())
        quiet = self._times[self.heads[-1]] - self._times[own[-1]]
        return bool(quiet > max(2 * longest, LASTING_NS))

    def lasts(self, own: Int64) -> bool:
        """Whether the rounds are spread over a long time."""
        if self._times is None:
            return len(own) >= LASTING_COUNT
        elapsed = self._times[own] - self._times[own[0]]
        length = self._measure(own)
        if length < (server.SHUTDOWN_NS if self._is_stopped else LASTING_NS):
            # A flood can fill all the lines that are read within a few seconds.
            return self._is_flooded and len(own) >= LASTING_COUNT
        slice_ns = length // SLICES + 1
        bursts = 1 + int((np.diff(elapsed) > slice_ns).sum())
        return bursts >= MIN_BURSTS or len(unique(elapsed // slice_ns)) >= MIN_SLICES
