"""Decides how much of the summary of its logs a run gets. A healthy run gets none.

no verdict, or a failed test              all of it
no verdict, and most lines are events     the errors and panics among the other lines
a real server ends during an election     the last errors
a lasting loop of errors                  those errors
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

import numpy as np

from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import Log, Logs
from tracekit.analysis.progress.lines.quotes import MIN_REPEATS
from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.analysis.stall import Quote, Stall, State
from tracekit.analysis.summary import words
from tracekit.analysis.summary.model import TROUBLE, Citation, LogSummary, Part
from tracekit.base.arrays import Int64, unique
from tracekit.base.words import shorten_within
from tracekit.checks.rules.work import MIN_RETRIES
from tracekit.inputs.lines.files import MAX_QUOTED, LogFiles, looks_like_log
from tracekit.inputs.lines.texts import Text
from tracekit.trace.accounts import DRAFTED
from tracekit.trace.columns import matching
from tracekit.trace.trace import Trace

SOUNDS_BAD = rf"(?i)\b(?:erro|severe|critical|reject|abort)|{words.FAILURE}"
LASTING_NS = 10 * 10**9
LASTING_COUNT = 100
"""Without times, a loop needs this many rounds."""
SLICES = 10
MIN_SLICES = 4
"""A loop occurs in this many tenths of its time, even if it backs off. Two bursts do not."""
MAX_QUOTES = 4


def is_of_real_servers(trace: Trace) -> bool:
    """Whether the logs show a known server's elections, but not whether it gets any work done."""
    return bool(trace.run.system) and not trace.run.is_described and "f" not in trace


def summarize_unjudged(logs: Logs, has_failed: bool) -> LogSummary:
    """Summarizes the logs of a run that has no verdict, or whose test `has_failed`."""
    trace = logs.trace
    texts = _own_texts(logs)
    has_few_events = sum(account.total - 2 * account.used for account in trace.accounts) > 0
    if has_failed or has_few_events:
        return _summarize(texts)
    is_drafted = any(account.reader == DRAFTED for account in trace.accounts)
    # A draft may have taken the errors for events. Otherwise, a failed call is no error of the log.
    events = {name: logs.named(name).numbers for name in texts}
    return _summarize(texts, {} if is_drafted and "f" not in trace else events).only(*TROUBLE)


def summarize_last_errors(logs: Logs) -> LogSummary:
    """Returns the errors and warnings among the last lines, unless they gave events."""
    texts = _own_texts(logs)
    summary = _summarize(texts, {name: logs.named(name).numbers for name in texts})
    return summary.only(Part.ERRORS, Part.WARNINGS).where(
        lambda one: one.is_recent and one.complains
    )


def summarize_error_loop(logs: Logs) -> LogSummary | None:
    """Returns the errors that are repeated from the last event up to the end, if any."""
    shapes = {shape for name in logs.texts for shape in _find_loops(logs.named(name))}
    if not shapes:
        return None
    from tracekit.analysis.summary.choosing import summarize_shapes

    return summarize_shapes(_own_texts(logs), shapes)


def _summarize(
    texts: Mapping[str, Text], harmless: Mapping[str, Int64] | None = None
) -> LogSummary:
    from tracekit.analysis.summary.choosing import summarize  # A healthy run does not pay for it.

    return summarize(texts, harmless)


def _own_texts(logs: Logs) -> dict[str, Text]:
    """The run's part of each log, without the other text files that lie beside the logs."""
    files = LogFiles(logs.trace)
    paths = {files.name(path): path for path in files.paths}
    texts = {}
    for log in map(logs.named, logs.texts):
        if log.text and (len(log.rows) or log.name not in paths or looks_like_log(paths[log.name])):
            texts[log.name] = log.text
    return texts


def _find_loops(log: Log) -> Iterator[str]:
    """Yields the shapes of the errors that begin to repeat after the last event."""
    if log.text is None or not len(log.rows):
        return
    is_real = is_of_real_servers(log.trace)
    numbers, texts = log.text.ending
    after = int(np.searchsorted(numbers, log.numbers[-1], "right"))
    if (
        len(numbers) - after < MIN_RETRIES
        or matching(texts[after:], SOUNDS_BAD).sum() < MIN_RETRIES
    ):
        return  # That is much cheaper than finding shapes.
    faults = log.execution.derive(Faults)
    if not is_real and (faults.stopped or faults.lasting):
        return  # The test has asked for these errors.

    # One real server's election says nothing about the health of another.
    last_event = log.rows[-1] if is_real else log.order.last(np.arange(len(log.trace)))
    stretch, start = log.since(int(last_event))
    assert stretch.table is not None, "the log has text"
    heads = start + np.flatnonzero(stretch.table.is_head[start:])
    signals = heads[stretch.search(f"{words.SIGNAL}|{words.CTRL_C}")[heads]]
    heads = heads[heads < _find_shutdown(stretch, signals)]
    least_ns = 0 if is_real else LASTING_NS
    if len(signals):
        least_ns = words.SHUTDOWN_NS

    codes = stretch.shapes.codes
    errors = heads[words.find_complaints(stretch.table.texts.take(heads), SOUNDS_BAD)]
    errors = errors[stretch.rows[errors] < 0]
    for code in np.flatnonzero(np.bincount(codes[errors]) >= MIN_RETRIES):
        own = errors[codes[errors] == code]
        was_usual = 2 * (codes[:start] == code).sum() * len(heads) > len(own) * start
        if not was_usual and _goes_on(own, heads) and _lasts(stretch, own, heads[-1], least_ns):
            yield stretch.shapes.labels[code]


def _find_shutdown(stretch: Stretch, signals: Int64) -> int:
    """The position of the signal that ends a log, or else its length."""
    if stretch.times is not None:
        signals = signals[stretch.times[-1] - stretch.times[signals] < words.SHUTDOWN_NS]
    return int(signals.min(initial=len(stretch)))


def _goes_on(own: Int64, heads: Int64) -> bool:
    """Whether not many more entries follow the last round than lie between two rounds."""
    rounds = np.searchsorted(heads, own)
    return bool(len(heads) - rounds[-1] <= MIN_RETRIES + 2 * np.median(np.diff(rounds)))


def _lasts(stretch: Stretch, own: Int64, end: int, least_ns: int) -> bool:
    if stretch.times is None:
        return not least_ns or len(own) >= LASTING_COUNT
    elapsed = stretch.times[own] - stretch.times[own[0]]
    length = int(stretch.times[end] - stretch.times[own[0]])
    if length < LASTING_NS:
        return not least_ns
    return length >= least_ns and len(unique(elapsed // (length // SLICES + 1))) >= MIN_SLICES


def remark_on(summary: LogSummary | None, logs: Logs | None = None) -> Stall | None:
    """Presents a summary's final panic, or else its last errors, as the `stall` of a result."""
    parts = summary.where(lambda one: one.is_recent).parts if summary else {}
    quotes = []
    if Part.PANIC in parts:
        panic = parts[Part.PANIC][0]
        quotes = [_as_quote("panic", line, line) for line in (panic, *panic.details)]
    else:
        for error in (*parts.get(Part.ERRORS, ()), *parts.get(Part.WARNINGS, ())):
            if error.complains:
                quotes += _quote_error(error, logs)
    if not quotes:
        return None
    sentence = "The log ends with errors, which may or may not matter."
    shown = tuple(quotes[:MAX_QUOTES])
    return Stall(State.NOTED, "errors", sentence, source=shown[0].source, quotes=shown)


def _quote_error(error: Citation, logs: Logs | None) -> list[Quote]:
    role = "repeated" if error.count >= MIN_REPEATS else "rare"
    quotes = [_as_quote(role, error.first or error, error)]
    quotes += [_as_quote(role, cause, cause) for cause in error.details]
    writers = _find_sole_writers(map(logs.named, (error.log, *error.others))) if logs else ()
    return [replace(quote, count=error.count, processes=writers) for quote in quotes]


def _as_quote(role: str, first: Citation, last: Citation) -> Quote:
    return Quote(role, shorten_within(first.text, MAX_QUOTED), first.source, last.source)


def _find_sole_writers(logs: Iterable[Log]) -> tuple[str, ...]:
    """The process of each log whose events have only one."""
    names = set()
    for log in logs:
        codes = unique(log.trace.process[log.rows])
        if len(codes) == 1:
            names.add(log.trace.processes[codes[0]])
    return tuple(sorted(names))
