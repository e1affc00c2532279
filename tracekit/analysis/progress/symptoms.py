"""The signs of trouble other than overdue work, from a panic down to a failed test."""

import numpy as np

from tracekit.analysis.progress.faults import Faults
from tracekit.analysis.progress.lines.logs import Logs, RunLog
from tracekit.analysis.progress.lines.panics import ANY_PANIC, find_panic, shows_work
from tracekit.analysis.progress.lines.quotes import MAX_REPEATED, NEARBY, quote
from tracekit.analysis.progress.overdue import TIMES_SLOW
from tracekit.analysis.progress.story import as_notes
from tracekit.analysis.stall import Quote, Stall, State
from tracekit.analysis.summary.panics import MAX_DUMP, find_blocked
from tracekit.base.words import count, rough_duration, with_subjects
from tracekit.checks import WORK_FOR
from tracekit.checks.rules.work import MIN_RETRIES, chronology_of
from tracekit.english.activity import TESTER_FAULT
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.order.faults.fault_periods import CONDITIONS
lazy from tracekit.analysis.summary.testers import find_failures
lazy from tracekit.checks.leaders.progress import find_short_reigns
lazy from tracekit.checks.rules.calls import describe_errors
lazy from tracekit.inputs.parse.runners.headers import JUNIT_PASSES, PASSES

MAX_LOGS = 20
"""Silent servers are looked for in at most this many logs."""
MIN_OWN_LINES = 6
"""Fewer lines do not show how often a server usually logs."""
LINES_AFTER_PASS = 6
"""Servers may log this many more lines after their test has passed."""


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


def _find_death_in(log: RunLog) -> Stall | None:
    assert log.text is not None, "only such logs are searched"
    trace = log.trace
    last_lines = np.zeros(len(trace.processes), np.int64)
    is_work = shows_work(trace)[log.rows]
    last_lines[trace.process[log.rows[is_work]]] = log.numbers[is_work]
    first_end = int(last_lines[last_lines > 0].min(initial=log.length)) if is_work.any() else 0
    line = log.searched.find_last(ANY_PANIC, first_end - 1)
    panic = find_panic(log.around(line), trace) if line else None
    if panic is None or panic.process in log.execution.derive(Faults).stopped:
        return None

    stretch = log.around(line)
    earlier = log.rows[log.numbers <= stretch.numbers[panic.at]]
    fate = "has done no work since it started again" if panic.is_starting else "did not come back"
    summary = f"{panic.process or 'The program'} hit a fatal error and {fate}."
    quotes = list(panic.quotes)
    if panic.is_hang:
        start = int(stretch.numbers[panic.at])
        dump = log.text.between(start, start + MAX_DUMP).whole()
        quotes += find_blocked(dump)
        summary = "The program hung until its runtime stopped it."
    return Stall(
        state=State.STUCK if len(log.rows) and not panic.is_starting else State.SUSPECTED,
        kind="panic",
        summary=with_subjects(summary, trace.processes),
        event=trace.event(earlier[-1]) if len(earlier) else None,
        source=stretch.place(panic.at),
        quotes=tuple(quotes),
        waits_for=(panic.process,) if panic.process else (),
    )


def find_missed_target(execution: Execution) -> Stall | None:
    """Finds a missed target for availability. As in Maelstrom, only successes count toward it."""
    trace = execution.trace
    target = trace.run.marks.availability
    if target is None:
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
    [first] = as_notes([("This is the first call that did not.", failed[0])], trace)
    ends = calls.completion[(calls.outcome != Outcome.OK) & (calls.completion >= 0)]
    notes = (first, *as_notes(describe_errors(trace, ends), trace))
    return Stall(
        state=State.STUCK,
        kind="availability",
        summary=summary,
        event=first.event,
        source=first.source,
        notes=notes,
    )


def find_churn(logs: Logs) -> Stall | None:
    """Finds leaders that depose each other up to the end, after the last sign of a fault."""
    execution = logs.execution
    trace = logs.trace
    if execution.topics.isdisjoint(WORK_FOR["leaders.progress"]):
        return None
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
        period = rough_duration(int(reigns.sum()), 2)
    else:
        reigns = np.diff(log.locate(elected), append=log.length)
        period = count(int(reigns.sum()), log.unit)
    if reigns[-1] > TIMES_SLOW * np.median(reigns):
        return None  # The last leader has lasted.
    summary = (
        f"Leaders keep changing without a recorded fault: {len(elected):,} in the last {period}."
    )
    sentence = "They were still running when the next election deposed them."
    [first] = as_notes([(sentence, elected[0])], trace)
    return Stall(
        state=State.NOTED,
        kind="leader-churn",
        summary=summary,
        event=first.event,
        source=first.source,
        notes=(first,),
    )


def quote_failed_test(logs: Logs) -> list[Quote]:
    """The lines in which a tester fails the run. They show that the user is looking for a lead."""
    for log in map(logs.named, logs.texts):
        from tracekit.inputs.parse.runners.headers import FAILS  # A history has no such lines.

        if (
            log.text
            and len(log.rows)
            and (line := log.searched.find_last(FAILS, log.numbers[-1] - NEARBY))
        ):
            stretch = log.around(line)
            failures = find_failures(stretch.table) if stretch.table else []
            return [quote(stretch, "tester", at) for lines in failures[-1:] for at in lines]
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
            if len(own) < MIN_OWN_LINES or stretch.is_running(name, int(own[-1])):
                continue
            if end - own[-1] > max(NEARBY, TIMES_SLOW * int(np.diff(own).max())):
                quotes.append(quote(stretch, "last", int(own[-1])))
    return quotes[:MAX_REPEATED]


def has_passed_test(logs: Logs) -> bool:
    """Whether a tester is content with the end of the run."""
    return _has_final_line(logs, PASSES)


def has_junit_pass(logs: Logs) -> bool:
    """Whether the run ends with JUnit's OK, which decides no verdict."""
    return _has_final_line(logs, JUNIT_PASSES)


def _has_final_line(logs: Logs, pattern: str) -> bool:
    return any(
        log.text
        and len(log.rows)
        and log.searched.find_last(pattern, log.numbers[-1] - LINES_AFTER_PASS)
        for log in map(logs.named, logs.texts)
    )
