"""Tells the user which option would decide a required check that is UNKNOWN."""

from collections.abc import Sequence
from dataclasses import replace

from tracekit.analysis.verdicts.doubts import DECIDED, Judge, examined_nothing
from tracekit.base.statements import Why, facts_of, has_code
from tracekit.checks.rules.gaps import Gaps
from tracekit.execution import Execution
from tracekit.registry import find_check
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.accounts import DRAFTED, list_lost
from tracekit.trace.trace import Trace

MAX_EVENTS_TO_TRY = 100_000
"""A larger run is not checked a second time only to give advice."""


def advise(results: list[CheckResult], execution: Execution, judge: Judge) -> list[CheckResult]:
    """Adds the next steps to undecided results. It changes no verdict."""
    advised = _suggest_complete(results, execution, judge)
    return [_allow_for_jumps(result, advised, execution.trace) for result in advised]


def _suggest_complete(
    results: list[CheckResult], execution: Execution, judge: Judge
) -> list[CheckResult]:
    """Names ``--complete`` for the required checks that it would settle.

    It is tried first, so the advice is true.
    """
    unknown = [
        result for result in results if result.required and result.verdict is Verdict.UNKNOWN
    ]
    names = {
        result.check
        for result in unknown
        if has_code(result.reasons, Why.EVENTS_MISSING) and not result.tried
    }
    if not names or len(execution.trace) > MAX_EVENTS_TO_TRY or execution.derive(Gaps).declared_all:
        return results
    if _shows_losses(execution):
        return results

    complete = Execution(execution.trace.declaring(True, None), execution.options)
    settled = {result.check for result in judge(complete, names) if result.verdict in DECIDED}
    coverage = "templates describe" if execution.trace.run.is_described else "files contain"
    step = f"--complete, if the {coverage} every event of the run"
    return [
        replace(result, tried=(step,)) if result.check in settled else result for result in results
    ]


def _allow_for_jumps(
    result: CheckResult, results: Sequence[CheckResult], trace: Trace
) -> CheckResult:
    """Adds advice to a check that is undecided because replicas skip or repeat commands.

    Unlogged restarts or snapshots would explain that, so it suggests the checks that allow them.
    """
    if not result.required or not any(facts_of(why).get("jumps") for why in result.reasons):
        return result
    others = {one.check for one in results if one.required and not examined_nothing(one)}
    if trace.outline:  # A part has only some of the results.
        others |= set(filter(find_check, trace.run.claims or ())) - set(trace.run.undecidable)
    names = sorted((others | {"smr.slot-agreement"}) - {result.check})
    options = " ".join(f"--check {name}" for name in names)
    steps = [f"{options}, if replicas restart or install snapshots without logging it"]
    for step in result.tried:
        is_complete = step.startswith("--complete")
        steps.append(f"{step}, including each restart and snapshot" if is_complete else step)
    return replace(result, tried=tuple(steps))


def _shows_losses(execution: Execution) -> bool:
    """Whether the input itself says that the run is not complete.

    A draft may have missed events in any other line.
    """
    accounts = execution.trace.accounts
    is_drafted_in_part = any(
        account.reader == DRAFTED and account.not_understood for account in accounts
    )
    has_unread = bool(list_lost(accounts))
    return is_drafted_in_part or has_unread or execution.trace.set_aside.losses.count > 0
