"""Looks for the one thing that is most worth saying about a run's progress."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from importlib import import_module

import numpy as np

from tracekit.analysis.causes.log_files import LogFiles, read_pieces
from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import Log, Logs, Text
from tracekit.analysis.progress.lines.panics import find_last_panic_line, find_panic
from tracekit.analysis.progress.lines.quotes import find_errors
from tracekit.analysis.progress.overdue import TIMES_SLOW, find_overdue
from tracekit.analysis.progress.story import Doubt, find_doubt, rough_duration, tell_story
from tracekit.analysis.stall import Note, Stall, State
from tracekit.base.immutable import immutable
from tracekit.base.words import count, plural, with_subjects
from tracekit.checks import WORK_FOR
from tracekit.checks.rules.work import MIN_RETRIES, OPEN, Work, chronology_of
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.order.fault_periods import CONDITIONS
from tracekit.trace.run import AVAILABILITY
from tracekit.trace.trace import Trace

MAX_LOGS = 20
"""Errors are quoted from at most this many logs."""
TESTER_FAULT = r"(?i)\b(?:(?:dis|re)connect|crash|kill|partition|restart)"


@immutable
class Progress:
    """What the search found.

    Attributes
    ----------
    finished: how many pieces of work were done, by their name.
    undescribed: the lines that would show whether other work was done.
    """

    stall: Stall | None
    finished: Mapping[str, int]
    undescribed: Sequence[str]


def search(
    execution: Execution,
    *,
    is_asked: bool = False,
    is_judged: bool = True,
    texts: Mapping[str, Text] | None = None,
) -> Progress:
    """Searches a run for overdue work, a panic, a missed target and leaders that do not last.

    is_asked: the user wants to know about progress, even if there is little to say.
    is_judged: the checks have reached a verdict. If not, the log's errors are all the help there is.
    texts: the lines of the run's logs, by the name in `source`. By default its files are read again.
    """
    logs = Logs(execution, _find_texts(execution.trace) if texts is None else texts)
    finished: Counter[str] = Counter()
    undescribed = []
    waits = []
    for work in _find_work(execution):
        if work.undescribed:
            undescribed.append(work.undescribed)
        finished[plural(work.piece.partition(" ")[2])] += int((work.closed != OPEN).sum())
        waits += [(find_doubt(overdue, logs), overdue) for overdue in find_overdue(work, logs)]

    least_doubt = min((doubt for doubt, _ in waits), default=None)
    stall = None
    if least_doubt is not None and (least_doubt <= Doubt.SILENT or is_asked or not is_judged):
        stall = tell_story(waits, logs)
    stall = _combine(stall, _find_death(logs, everywhere=bool(stall) or not is_judged))
    stall = _combine(stall, _find_missed_target(execution))
    stall = stall or _find_churn(logs)
    if stall is None and not is_judged:
        stall = _find_errors(logs)
    return Progress(stall, +finished, list(dict.fromkeys(undescribed)))


def _find_work(execution: Execution) -> Iterator[Work]:
    topics = execution.topics
    for module, needed in WORK_FOR.items():
        if not topics.isdisjoint(needed):
            declared = import_module(f"tracekit.checks.{module}").find_work(execution)
            yield from (work for work in declared if len(work.opened))


def _find_texts(trace: Trace) -> dict[str, Text]:
    files = LogFiles(trace)
    lengths = {account.source: account.total for account in trace.accounts}
    return {
        files.name(path): Text(partial(read_pieces, path), lengths.get(files.name(path), 0))
        for path in files.with_other_lines()
    }


def _combine(stall: Stall | None, certain: Stall | None) -> Stall | None:
    """Adds a finding to the story of a stuck run. It replaces any weaker story."""
    if stall is None or certain is None or not stall.is_stuck:
        return certain or stall
    if not certain.quotes:
        return replace(stall, notes=(*stall.notes, Note(certain.summary)))
    panic = [line for line in certain.quotes if line.role == "panic"]
    places = {line.source for line in panic}
    return replace(
        stall, quotes=(*(one for one in stall.quotes if one.source not in places), *panic)
    )


def _find_death(logs: Logs, everywhere: bool) -> Stall | None:
    """everywhere: also search the files that gave no events, which may be about something else."""
    for name in logs.texts:
        log = logs.named(name)
        if (everywhere or len(log.rows)) and (stall := _find_death_in(log)):
            return stall
    return None


def _find_death_in(log: Log) -> Stall | None:
    assert log.text is not None, "only such logs are searched"
    trace = log.trace
    last_lines = np.zeros(len(trace.processes), np.int64)
    last_lines[trace.process[log.rows]] = log.numbers
    first_end = int(last_lines[last_lines > 0].min(initial=log.length)) if len(log.rows) else 0
    line = find_last_panic_line(log.text, first_end - 1)
    panic = find_panic(log.around(line)) if line else None
    if panic is None or panic.process in log.execution.derive(Faults).stopped:
        return None

    stretch = log.around(line)
    earlier = log.rows[log.numbers <= stretch.numbers[panic.at]]
    summary = f"{panic.process or 'The program'} hit a fatal error and did not come back."
    return Stall(
        State.STUCK if len(log.rows) else State.SUSPECTED,
        "panic",
        with_subjects(summary, trace.processes),
        trace.event(earlier[-1]) if len(earlier) else None,
        stretch.place(panic.at),
        quotes=panic.quotes,
        waits_for=(panic.process,) if panic.process else (),
    )


def _find_missed_target(execution: Execution) -> Stall | None:
    """As in Maelstrom, every call that does not succeed counts against the target."""
    trace = execution.trace
    target = trace.run.other.get(AVAILABILITY)
    if not isinstance(target, int | float):
        return None
    calls = execution.operations
    failed = calls.row[calls.outcome != Outcome.OK]
    succeeded = len(calls) - len(failed)
    if not len(failed) or succeeded / len(calls) >= target:
        return None
    summary = (
        f"The test asks for {100 * target:g}% availability, "
        f"but only {succeeded:,} of {count(len(calls), 'call')} succeeded."
    )
    first = Note(
        "This is the first call that did not.", trace.event(failed[0]), trace.source(failed[0])
    )
    return Stall(State.STUCK, "availability", summary, first.event, first.source, (first,))


def _find_churn(logs: Logs) -> Stall | None:
    execution = logs.execution
    trace = logs.trace
    if execution.topics.isdisjoint(WORK_FOR["leaders.progress"]):
        return None
    from tracekit.checks.leaders.progress import find_churn

    elected = find_churn(execution)
    if not len(elected):
        return None
    faults = execution.derive(Faults)
    log = logs.of(trace.processes[trace.process[elected[-1]]])
    if log is None or faults.lasting or trace.named(*CONDITIONS).any():
        return None
    stretch, _ = log.since(int(elected[-1]))
    last_fault_line = stretch.numbers[stretch.search(TESTER_FAULT)].max(initial=-1)
    order = execution.derive(chronology_of)
    elected = elected[
        order.are_after(elected, faults.last) & (log.locate(elected) > last_fault_line)
    ]
    if len(elected) <= MIN_RETRIES:
        return None

    if stretch.times is not None and order.time is not None:
        reigns = np.diff(order.time[elected], append=stretch.times[-1])
        period = rough_duration(int(reigns.sum()))
    else:
        reigns = np.diff(log.locate(elected), append=log.length)
        period = count(int(reigns.sum()), log.unit)
    if reigns[-1] > TIMES_SLOW * np.median(reigns):
        return None  # The last leader has lasted.
    summary = (
        f"Leaders keep changing without a recorded fault: {len(elected):,} in the last {period}."
    )
    first = Note(
        "They were still running when the next election deposed them.",
        trace.event(elected[0]),
        trace.source(elected[0]),
    )
    return Stall(State.NOTED, "leader-churn", summary, first.event, first.source, (first,))


def _find_errors(logs: Logs) -> Stall | None:
    chosen = [logs.named(name) for name in list(logs.texts)[:MAX_LOGS]]
    quotes = find_errors(log.around(log.length) for log in chosen)
    if not quotes:
        return None
    summary = "The log ends with errors, which may or may not matter."
    return Stall(State.NOTED, "errors", summary, source=quotes[0].source, quotes=tuple(quotes))
