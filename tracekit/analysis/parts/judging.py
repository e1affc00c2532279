"""Runs the usual checks on one part."""

import gc
from collections.abc import Collection, Mapping, Sequence
from dataclasses import KW_ONLY, replace

from tracekit.analysis.parts.merging import Merged
from tracekit.analysis.parts.sample import CLOCKS
from tracekit.analysis.parts.scratch import Scratch, StoredChunk
from tracekit.analysis.parts.splitter import Splitter
from tracekit.analysis.verdicts.weighing import weigh
from tracekit.analysis.whole import frozen, run_checks, with_column_guesses
from tracekit.base.immutable import immutable
from tracekit.base.statements import Why, has_code
from tracekit.checks.consistency import effort
from tracekit.checks.rules.check import Check
from tracekit.execution import Execution, Options
from tracekit.registry import find_check, monitor_checks
from tracekit.results import CheckResult, Violation
from tracekit.trace.trace import RUN_SEQ, Outline, Trace, without_columns

MIN_COLLECTED = 20_000
"""After a part with this many events, its garbage is collected at once. Views refer back to their
execution."""
CHECK_WHOLE = "check the run as a whole: raise --max-memory, and leave out --engine and --follow"

Findings = dict[str, Merged]
"""By check."""


@immutable
class Job:
    """What has been decided for the whole run, and is handed to every task.

    Attributes
    ----------
    required, asked, everything: as in `Request`. named: its `patterns`.
    scratch: where parts are kept. Windows of a growing log need none.
    for_report: store a part that has a violation.
    events: the size of the run, if it is known.
    """

    _: KW_ONLY
    outline: Outline
    options: Options
    required: frozenset[str]
    asked: frozenset[str] = frozenset()
    named: frozenset[str] = frozenset()
    everything: bool = False
    scratch: Scratch | None = None
    for_report: bool = False
    events: int = 0


def judge(execution: Execution, job: Job, names: Sequence[str]) -> dict[str, CheckResult]:
    """Returns the weighed results by name. An optional check that is too much work has none.

    A check runs even if the part has none of its events, because their absence may break a rule.
    """
    checks = _find_checks(names, job.options)
    share = len(execution.trace) / max(job.events, len(execution.trace), 1)

    def run(other: Execution, only: Collection[str] | None) -> list[CheckResult]:
        chosen = {name: check for name, check in checks.items() if only is None or name in only}
        # It is not put in force: by estimates alone, every part gets the same checks.
        allowance = effort.Allowance.of_run(job.everything, share)
        results = run_checks(chosen, other, job.required, job.asked, allowance, None)[0]
        return [
            replace(result, check=name, required=name in job.required)
            for name, result in results.items()
        ]

    results = with_column_guesses(run(execution, None), execution)
    weighed = weigh(results, execution, run, job.named)
    if execution.trace.run.sources and execution.trace.has_other_parts:
        weighed = list(map(_suggest_whole, weighed))
    return {result.check: replace(result, rests_on=frozen(result.rests_on)) for result in weighed}


def _suggest_whole(result: CheckResult) -> CheckResult:
    """Adds a step if offsets between clocks explain a part, since they may not fit the others."""
    if result.suspected and has_code(result.reasons, Why.CLOCKS_DIFFER):
        return replace(result, tried=(*result.tried, CHECK_WHOLE))
    return result


def _find_checks(names: Sequence[str], options: Options) -> dict[str, Check]:
    monitors = monitor_checks(options)
    return {name: check for name in names if (check := monitors.get(name) or find_check(name))}


def findings_of(
    part: Trace,
    results: Mapping[str, CheckResult],
    names: Sequence[str],
    splitter: Splitter,
    job: Job,
) -> Findings:
    """Prepares the results of a part for merging."""
    findings = {name: Merged(skipped=True) for name in names}
    for name, result in results.items():
        moments = [_moment(part, violation) for violation in result.violations]
        findings[name] = Merged.of(result, moments, splitter.agree, splitter.contingent)
    violated = [name for name, result in results.items() if result.violations and result.required]
    shown = _store(part, job) if violated else None
    for name in violated:
        findings[name].shown = shown
    return findings


def _moment(part: Trace, violation: Violation) -> int:
    row = part.find(violation.events[-1].event) if violation.events else None
    if row is None:
        return 0
    times = (clock.at(row) for clock in map(part.get, CLOCKS) if clock is not None)
    return next(
        (time for time in times if isinstance(time, int)),
        row if part.kept is None else int(part.kept[row]),
    )


def _store(part: Trace, job: Job) -> StoredChunk | None:
    if not job.for_report or job.scratch is None or part.kept is None:
        return None
    return job.scratch.write(replace(without_columns(part, [RUN_SEQ]), seq=part.run_seq))[0]


def add_findings(total: Findings, more: Findings, job: Job) -> list[Violation]:
    """Merges findings into a total, and returns the violations that are new."""
    return [
        replace(violation, check=name)
        for name, findings in more.items()
        for violation in total.setdefault(name, Merged()).add(findings, job.options.listed)
    ]


def collect_garbage(events: int) -> None:
    """Frees what was derived from a part that is done."""
    if events >= MIN_COLLECTED:
        gc.collect()
