"""Traces a symptom to its cause by joining what clients saw with what servers did.

It quotes the user's own log lines.

This runs after the checks, and only if there is a violation. It never changes a verdict.

    search.py         runs the following steps for a run's violations
    calls.py          the read that went wrong, and the write that it missed
    events.py         where the trace shows them at the servers
    lines.py          the same in the lines of logs that gave no events
    loggers.py        which names in those lines are not servers
    spans.py          the same in spans
    story.py          puts these sightings in order, and words the cause
    two_reads.py      which of two reads that disagree was the stale one
    merges.py         whether a server's merge dropped the write
    dependencies.py   the write that a server applied before one that it depends on
    disturbances.py   the faults, restarts and elections in between
    nearby_faults.py  the faults of a server before and after its response
    responders.py     the servers and faults of lost writes, queues, locks and transactions
    common.py         what many violations share
    same_id.py        the other lines with the id of a monitor's violation
    stored.py         a cause as an excerpt keeps it

For drawing a run, with or without a violation:

    drawn.py          adds the servers' events to the run
    server_logs.py    reads their logs, with written.py for keys and values, and wordings.py for the rest
    replicas.py       decides what each line proves about a replica's values
    around.py         the elections and faults near a violation
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from tracekit.analysis.causes.stored import with_stored_cause
from tracekit.base.immutable import amend
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles
from tracekit.results import PER, CheckResult, Violation, WitnessEvent
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary.span import SPAN_ID
lazy from tracekit.analysis.causes.drawn import draw_run
lazy from tracekit.analysis.causes.same_id import with_other_lines

FAMILIES = ("consistency.", "session.")
"""The checks that judge only what clients saw. The others name the servers' events anyway."""
OF_RESPONSES = ("isolation.", "lock.mutual-exclusion")
"""These get a cause only if responses name their servers."""


def explain(checks: Sequence[CheckResult], execution: Execution) -> tuple[CheckResult, ...]:
    """Adds causes and the original log lines to the violations of one run's checks."""
    of_clients = [check for check in checks if check.check.startswith(FAMILIES)]
    if "replica.server" in execution.trace:
        of_clients += [check for check in checks if check.check.startswith(OF_RESPONSES)]
    if execution.excerpt is not None:
        checks = with_stored_cause(checks, execution.excerpt)
    elif any(check.violations for check in of_clients) and _shows_servers(execution.trace):
        # Other violations do not pay for these imports.
        from tracekit.analysis.causes.search import with_causes

        checks = with_causes(checks, of_clients, execution)
    return quote(checks, execution.trace)


def _shows_servers(trace: Trace) -> bool:
    """Whether the run, or the other lines of its files, may say what the servers did."""
    has_servers = (
        "replica.server" in trace
        or SPAN_ID in trace
        or trace.is_kind(Kind.INTERNAL, Kind.RECEIVE).any()
    )
    return bool(has_servers or LogFiles(trace).with_other_lines())


def quote(checks: Sequence[CheckResult], trace: Trace) -> tuple[CheckResult, ...]:
    """Adds the original log line to each event of the checks' violations."""
    violations = [one for check in checks for one in (*check.violations, *check.suspected)]
    events = [
        event
        for one in violations
        for event in (*one.events, *(one.cause.events if one.cause else ()))
    ]
    lines = LogFiles(trace).quote(
        event.source for event in events if event.source and not event.logged
    )

    def with_lines(some: Sequence[WitnessEvent]) -> tuple[WitnessEvent, ...]:
        return tuple(
            replace(event, logged=event.logged or lines.get(event.source or "")) for event in some
        )

    def quoted(one: Violation) -> Violation:
        cause = one.cause and replace(one.cause, events=with_lines(one.cause.events))
        return replace(one, events=with_lines(one.events), cause=cause)

    checks = tuple(
        amend(
            check,
            violations=tuple(map(quoted, check.violations)),
            suspected=tuple(map(quoted, check.suspected)),
        )
        for check in checks
    )
    if any(PER in one.facts for one in violations):
        return tuple(with_other_lines(check, trace) for check in checks)
    return checks


def with_server_events(execution: Execution, checks: Iterable[CheckResult]) -> Execution:
    """Returns the run to draw, with additional events from the servers.

    These are what their searched logs show, and the spans that causes rest on.

    Do not run checks on it.
    """
    required_first = sorted(checks, key=lambda check: not check.required)
    violations = [one for check in required_first for one in check.violations]
    if not violations and not LogFiles(execution.trace).with_other_lines():
        return execution  # There is nothing to add, so the search need not be imported.
    return draw_run(execution, violations)
