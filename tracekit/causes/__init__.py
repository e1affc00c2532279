"""From the symptom to the cause: joins what clients saw with what servers did, and quotes the user's own lines.

This runs after the checks, and only if there is a violation. It never changes a verdict.

    calls.py          the read that went wrong, and the write that it missed
    events.py         where the trace shows them at the servers
    lines.py          the same in the lines of logs that gave no events
    spans.py          the same in spans
    story.py          puts these sightings in order, and words the cause
    disturbances.py   the faults, restarts and elections in between
    common.py         what many violations share
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from tracekit.causes.calls import Miss, miss_of
from tracekit.causes.common import common_cause
from tracekit.causes.events import Events
from tracekit.causes.lines import Lines
from tracekit.causes.log_files import LogFiles
from tracekit.causes.sightings import Evidence
from tracekit.causes.spans import SPAN_ID, Spans
from tracekit.causes.story import cause_of
from tracekit.execution import Execution
from tracekit.results import Cause, CheckResult, Violation, WitnessEvent
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.join import in_sequence

FAMILIES = ("consistency.", "session.")
"""The checks that judge only what clients saw. The others name the servers' events anyway."""
MAX_CAUSES = 20
"""How many violations of a run get a cause. Each takes a pass over the servers' events."""


def explain(checks: Sequence[CheckResult], execution: Execution) -> tuple[CheckResult, ...]:
    """Adds causes and the original log lines to the violations of one run's checks."""
    files = LogFiles(execution.trace.files, execution.trace.accounts)
    ordered = sorted(checks, key=lambda check: (not check.required, check.position))
    violations = [one for check in ordered if check.check.startswith(FAMILIES) for one in check.violations]
    causes = _causes(violations[:MAX_CAUSES], execution, files)
    explained = []
    for check in checks:
        own = tuple(replace(one, cause=causes.get(id(one), one.cause)) for one in check.violations)
        check = replace(check, violations=own)
        explained.append(replace(check, common_cause=common_cause(check, execution)) if own else check)
    return quote(explained, files)


def explained(check: CheckResult, execution: Execution) -> CheckResult:
    """Does what `explain` does for one check."""
    return explain([check], execution)[0]


def _causes(violations: Sequence[Violation], execution: Execution, files: LogFiles) -> dict[int, Cause]:
    """The causes that the recording shows, by the `id` of their violations."""
    misses = {id(one): miss for one in violations if (miss := miss_of(one, execution))}
    if not misses:
        return {}
    evidence = _evidence(list(misses.values()), execution, files)
    causes = {id(one): cause_of(one, misses[id(one)], evidence, execution) for one in violations if id(one) in misses}
    return {number: cause for number, cause in causes.items() if cause}


def _evidence(misses: Sequence[Miss], execution: Execution, files: LogFiles) -> list[Evidence]:
    paths: Iterable[Path] = execution.trace.files
    other = Spans(execution, paths) if SPAN_ID in execution.trace else Lines(execution, files, misses)
    return [Events(execution), other]


def quote(checks: Sequence[CheckResult], files: LogFiles) -> tuple[CheckResult, ...]:
    """Adds the original log line to each event of the checks' violations."""
    violations = [one for check in checks for one in (*check.violations, *check.suspected)]
    events = [event for one in violations for event in (*one.events, *(one.cause.events if one.cause else ()))]
    lines = files.quote(event.source for event in events if event.source and not event.logged)

    def with_lines(some: Sequence[WitnessEvent]) -> tuple[WitnessEvent, ...]:
        return tuple(replace(event, logged=event.logged or lines.get(event.source or "")) for event in some)

    def quoted(one: Violation) -> Violation:
        cause = one.cause and replace(one.cause, events=with_lines(one.cause.events))
        return replace(one, events=with_lines(one.events), cause=cause)

    return tuple(
        replace(check, violations=tuple(map(quoted, check.violations)), suspected=tuple(map(quoted, check.suspected)))
        for check in checks
    )


def with_server_events(execution: Execution, checks: Iterable[CheckResult]) -> Execution:
    """The run to draw: it also has the lines and spans that causes rest on. Do not run checks on it."""
    causes = [one.cause for check in checks for one in check.violations if one.cause]
    events = {(event["process"], event["seq"]): event for cause in causes for event in cause.unmapped}
    if not events:
        return execution
    builder, trace = TraceBuilder(), execution.trace
    for place in sorted(events):
        builder.add(events[place])
    both = in_sequence(trace, replace(builder.build(), components=0))
    rows = {name: getattr(both, name) for name in ("processes", "process", "seq", "kind", "columns", "kept")}
    return Execution(replace(trace, **rows), execution.options)
