"""Finds errors that begin to repeat at some point of a run, and go on to the end of their log."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from typing import NamedTuple

import numpy as np

from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import Logs, RunLog
from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.base.arrays import Int64, unique
from tracekit.english import trouble
from tracekit.english.trouble import SOUNDS_BAD
from tracekit.inputs.lines.gravity import find_complaints
from tracekit.trace.columns import matching
from tracekit.trace.trace import Trace
from tracekit.vocabulary import server

ADDRESS = r"[\w.-]*[A-Za-z.][\w.-]*:\d{4,5}\b"
MIN_LINES = 6
LASTING_NS = 10 * 10**9
LASTING_COUNT = 100
"""Without times, a loop needs this many rounds."""
SLICES = 10
MIN_SLICES = 4
"""A loop occurs in this many tenths of its time, even if it backs off. Two bursts do not."""
SAMPLE = 20
"""Peers are looked for in this many of a loop's last lines."""


class Loop(NamedTuple):
    """Errors of one shape, and the last few of them."""

    shape: str
    examples: list[str]


def is_of_real_servers(trace: Trace) -> bool:
    """Whether the logs show a known server's elections, but not whether it gets any work done."""
    return bool(trace.run.system) and not trace.run.is_described and "f" not in trace


def find_final_loops(logs: Logs) -> set[str]:
    """Returns the shapes of the errors that begin to repeat after the last event."""
    trace = logs.trace
    is_real = is_of_real_servers(trace)
    is_step = ~trace.named(server.UNREACHABLE, server.STOPPING)
    shapes: set[str] = set()
    for log in map(logs.named, logs.texts):
        # One real server's election says nothing about the health of another.
        steps = log.rows[is_step[log.rows]] if is_real else np.flatnonzero(is_step)
        loops = _find_loops(log, log.order.last(steps), 0 if is_real else LASTING_NS)
        shapes.update(loop.shape for loop in loops)
    return shapes


def find_blocking_loops(logs: Logs, finished: int, cut_off: Collection[str]) -> set[str]:
    """Returns the shapes of the lasting errors that may be why no more work is finished.

    finished: the event that closed the last work.
    cut_off: a minority whose own errors do not count.
    """
    shapes = _find_lone_loops(logs) if is_of_real_servers(logs.trace) else set()
    for log in map(logs.named, logs.texts):
        loops = list(_find_loops(log, finished, LASTING_NS, cut_off))
        unanswered = [loop for loop in loops if _is_about_minority(loop, logs.trace)]
        absent = {peer for loop in unanswered for peer in _find_peers(loop, logs.trace)}
        for loop in loops:
            peers = _find_peers(loop, logs.trace)
            if loop not in unanswered and not (peers and peers <= absent):
                shapes.add(loop.shape)
    return shapes


def _find_lone_loops(logs: Logs) -> set[str]:
    """Returns the errors that a log without events repeats long after the others have ended.

    The last lines of a survivor may all be complaints, while the logs of the dead look healthy.
    """
    every = list(map(logs.named, logs.texts))
    if all(len(log.rows) for log in every):
        return set()
    endings = {log: log.around(log.length) for log in every}
    times = {log: one.table.times.comparable for log, one in endings.items() if one.table}
    ends = [own[own != 0][-1] for log, own in times.items() if len(log.rows) and own.any()]
    if not ends:
        return set()
    shapes: set[str] = set()
    for log in (log for log in times if not len(log.rows)):
        stretch = endings[log]
        is_late = (times[log] != 0) & (times[log] > max(ends) + LASTING_NS)
        counts = np.bincount(stretch.shapes.codes[is_late & stretch.search(SOUNDS_BAD)])
        shapes.update(stretch.shapes.labels[code] for code in np.flatnonzero(counts >= MIN_LINES))
    return shapes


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
    return {peer for line in loop.examples for peer in re.findall(any_peer, line)[-1:]}


def _find_loops(
    log: RunLog, since: int, least_ns: int, excused: Collection[str] = ()
) -> Iterator[Loop]:
    """Yields the loops that begin after an event of the run, and last for some time."""
    if log.text is None or not len(log.rows) or since < 0:
        return
    numbers, texts = log.text.ending
    after = int(np.searchsorted(numbers, log.locate(np.array([since]))[0], "right"))
    if len(numbers) - after < MIN_LINES or matching(texts[after:], SOUNDS_BAD).sum() < MIN_LINES:
        return  # That is much cheaper than finding shapes.
    faults = log.execution.derive(Faults)
    if not is_of_real_servers(log.trace) and (faults.stopped or faults.lasting):
        return  # The test has asked for these errors.

    stretch, start = log.since(since)
    assert stretch.table is not None, "the log has text"
    heads = start + np.flatnonzero(stretch.table.is_head[start:])
    signals = heads[stretch.search(f"{trouble.SIGNAL}|{trouble.CTRL_C}")[heads]]
    heads = heads[heads < _find_shutdown(stretch, signals)]
    if len(signals):
        least_ns = server.SHUTDOWN_NS

    codes = stretch.shapes.codes
    errors = heads[
        find_complaints(stretch.table.take(heads), SOUNDS_BAD)
        | (stretch.table.take(heads).levels >= 4)
    ]
    errors = errors[stretch.rows[errors] < 0]
    errors = errors[~stretch.subjects.among(excused)[errors]]
    for code in np.flatnonzero(np.bincount(codes[errors]) >= MIN_LINES):
        own = errors[codes[errors] == code]
        was_usual = 2 * (codes[:start] == code).sum() * len(heads) > len(own) * start
        if not was_usual and _goes_on(own, heads) and _lasts(stretch, own, heads[-1], least_ns):
            examples = [stretch.table.message(at) for at in own[-SAMPLE:].tolist()]
            yield Loop(stretch.shapes.labels[code], examples)


def _find_shutdown(stretch: Stretch, signals: Int64) -> int:
    """The position of the signal that ends a log, or else its length."""
    if stretch.times is not None:
        signals = signals[stretch.times[-1] - stretch.times[signals] < server.SHUTDOWN_NS]
    return int(signals.min(initial=len(stretch)))


def _goes_on(own: Int64, heads: Int64) -> bool:
    """Whether not many more entries follow the last round than lie between two rounds."""
    rounds = np.searchsorted(heads, own)
    return bool(len(heads) - rounds[-1] <= MIN_LINES + 2 * np.median(np.diff(rounds)))


def _lasts(stretch: Stretch, own: Int64, end: int, least_ns: int) -> bool:
    if stretch.times is None:
        return not least_ns or len(own) >= LASTING_COUNT
    elapsed = stretch.times[own] - stretch.times[own[0]]
    length = int(stretch.times[end] - stretch.times[own[0]])
    if length < LASTING_NS:
        return not least_ns
    return length >= least_ns and len(unique(elapsed // (length // SLICES + 1))) >= MIN_SLICES
