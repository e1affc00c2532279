"""The signs of trouble other than overdue work, from a panic down to errors in a log."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import SIGNAL, Log, Logs
from tracekit.analysis.progress.lines.panics import ANY_PANIC, find_panic
from tracekit.analysis.progress.lines.quotes import (
    FAILURE,
    MAX_REPEATED,
    NEARBY,
    TEST_FAILED,
    TEST_PASSED,
    Lead,
    Tally,
    choose,
    find_errors,
    find_test_failure,
    quote,
    rate_words,
)
from tracekit.analysis.progress.overdue import TIMES_SLOW
from tracekit.analysis.progress.story import rough_duration
from tracekit.analysis.stall import Note, Quote, Stall, State
from tracekit.base.arrays import isin
from tracekit.base.words import count, with_subjects
from tracekit.checks import WORK_FOR
from tracekit.checks.rules.work import MIN_RETRIES, chronology_of
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.order.fault_periods import CONDITIONS
from tracekit.trace.accounts import DRAFTED
from tracekit.trace.run import AVAILABILITY
from tracekit.trace.schema import Kind

MAX_LOGS = 20
"""Errors are quoted from at most this many logs."""
SHOWS_LEADER = ("raft.become_leader", "raft.learn_leader", "zab.lead", "zab.follow")
TESTER_FAULT = r"(?i)\b(?:(?:dis|re)connect|crash|kill|partition|restart)"


def find_death(logs: Logs, with_events: bool) -> Stall | None:
    """Finds a process that does not come back from a panic.

    with_events: whether to search the logs that gave events, or else the other files, which may be
        about something else.
    """
    for name in logs.texts:
        log = logs.with_empty_runs(name)
        if bool(len(log.rows)) == with_events and (stall := _find_death_in(log)):
            return stall
    return None


def _find_death_in(log: Log) -> Stall | None:
    assert log.text is not None, "only such logs are searched"
    trace = log.trace
    last_lines = np.zeros(len(trace.processes), np.int64)
    last_lines[trace.process[log.rows]] = log.numbers
    first_end = int(last_lines[last_lines > 0].min(initial=log.length)) if len(log.rows) else 0
    line = log.text.find_last(ANY_PANIC, first_end - 1)
    panic = find_panic(log.around(line)) if line else None
    if panic is None or panic.process in log.execution.derive(Faults).stopped:
        return None

    stretch = log.around(line)
    earlier = log.rows[log.numbers <= stretch.numbers[panic.at]]
    summary = f"{panic.process or 'The program'} hit a fatal error and did not come back."
    if panic.is_hang:
        summary = "The program hung until its runtime stopped it."
    return Stall(
        State.STUCK if len(log.rows) else State.SUSPECTED,
        "panic",
        with_subjects(summary, trace.processes),
        trace.event(earlier[-1]) if len(earlier) else None,
        stretch.place(panic.at),
        quotes=panic.quotes,
        waits_for=(panic.process,) if panic.process else (),
    )


def find_missed_target(execution: Execution) -> Stall | None:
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


def find_churn(logs: Logs) -> Stall | None:
    """Finds leaders that depose each other up to the end, after the last sign of a fault."""
    execution = logs.execution
    trace = logs.trace
    if execution.topics.isdisjoint(WORK_FOR["leaders.progress"]):
        return None
    from tracekit.checks.leaders.progress import find_short_reigns

    elected = find_short_reigns(execution)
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


def quote_failed_test(logs: Logs) -> list[Quote]:
    """A tester's verdict is no evidence, but it shows that the user is looking for a lead."""
    for log in map(logs.named, logs.texts):
        if (
            log.text
            and len(log.rows)
            and (line := log.text.find_last(TEST_FAILED, log.numbers[-1] - NEARBY))
        ):
            return find_test_failure(log.around(line))
    return []


def quote_silent_servers(logs: Logs) -> list[Quote]:
    """The last lines of the running servers that stopped logging while the others went on."""
    stopped = logs.execution.derive(Faults).stopped
    quotes = []
    for log in map(logs.named, list(logs.texts)[:MAX_LOGS]):
        stretch = log.around(log.length)
        end = int(np.flatnonzero(stretch.writers.present).max(initial=0))
        for name in sorted(set(stretch.writers.labels) - stopped)[:MAX_LOGS]:
            own = np.flatnonzero(stretch.writers.among([name]))
            if len(own) < MIN_RETRIES or stretch.is_running(name, int(own[-1])):
                continue
            if end - own[-1] > max(NEARBY, TIMES_SLOW * int(np.diff(own).max())):
                quotes.append(quote(stretch, "last", int(own[-1])))
    return quotes[:MAX_REPEATED]


def has_passed_test(logs: Logs) -> bool:
    """Whether a tester is content with the end of the run."""
    return any(
        log.text
        and len(log.rows)
        and log.text.find_last(TEST_PASSED, log.numbers[-1] - MIN_RETRIES)
        for log in map(logs.named, logs.texts)
    )


def find_last_errors(logs: Logs, has_recovered: bool) -> Stall | None:
    """The errors at the end of a run that has nothing better to show.

    has_recovered: no election is open, so errors that ended with the last one do not count.
    """
    shows_leader = logs.trace.named(*SHOWS_LEADER) & has_recovered
    readers = {account.reader for account in logs.trace.accounts}
    is_drafted = DRAFTED in readers and not logs.trace.is_kind(Kind.OK).any()
    ends = []
    for log in map(logs.named, list(logs.texts)[:MAX_LOGS]):
        stretch = log.around(log.length)
        if is_drafted:  # A draft may have taken the errors for events.
            stretch = replace(stretch, rows=np.full(len(stretch), -1))
        recovered = log.numbers[shows_leader[log.rows]].max(initial=0)
        ends.append((stretch, int(np.searchsorted(stretch.numbers, recovered))))
    return remark_on(find_errors(ends))


def find_error_loop(logs: Logs) -> Stall | None:
    """The errors that a server begins to repeat after its last event, up to its last lines.

    The log of a real server shows its elections, but not whether it gets any work done.
    """
    if sum(text.length for text in logs.texts.values()) <= NEARBY:  # An excerpt has no long loop.
        errors = find_last_errors(logs, has_recovered=True)
        return errors if errors and any(line.count > 1 for line in errors.quotes) else None
    leads: list[Lead] = []
    for log in map(logs.named, list(logs.texts)[:MAX_LOGS]):
        if len(log.rows) and log.length - log.numbers[-1] >= MIN_RETRIES and _ends_badly(log):
            stretch, start = log.since(int(log.rows[-1]))
            if stretch.search(SIGNAL)[start:].any() or log.is_shut_down(int(log.rows[-1])):
                continue
            is_current = isin(stretch.groups, stretch.groups[-MIN_RETRIES:])
            leads += Tally(stretch, start, is_current).find_repeated(())
    lasting = (one for one in leads if one.gravity >= FAILURE and one.quote.count >= MIN_RETRIES)
    return remark_on([lead.quote for lead in choose(lasting, MAX_REPEATED)])


def _ends_badly(log: Log) -> bool:
    """Whether one of the last lines sounds like a failure. That is cheaper than finding shapes."""
    lines = log.text.ending[1][-MIN_RETRIES:].to_pylist() if log.text else []
    return any(rate_words(re.sub(r"[\W\d_]+", " ", line).strip()) >= FAILURE for line in lines)


def remark_on(errors: Sequence[Quote]) -> Stall | None:
    """Presents some errors, without claiming that they explain anything."""
    if not errors:
        return None
    summary = "The log ends with errors, which may or may not matter."
    return Stall(State.NOTED, "errors", summary, source=errors[0].source, quotes=tuple(errors))
