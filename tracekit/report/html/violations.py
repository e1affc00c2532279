"""Describes more violations for the page than a result lists."""

from collections.abc import Sequence
from dataclasses import replace

from tracekit.analysis.causes import explain
from tracekit.checks.offsets.judging import allow_for_offsets
from tracekit.execution import Execution
from tracekit.registry import find_check
from tracekit.results import CheckResult, Violation

# How many violations of a check are listed, and how many are added for all checks of a run
# together.
LISTED = 100
MAX_ADDED = 200
MAX_EVENTS = 300_000
"""How many events are checked again, summed over the checks."""
BUDGET_S = 2.0


def list_violations(results: Sequence[CheckResult], execution: Execution) -> list[CheckResult]:
    """Reruns checks to describe more of their violations, required checks first.

    A monitor is never run twice.
    """
    trace = execution.trace
    options = execution.options
    if not options.listed or trace.outline is not None:
        return list(results)
    budget_s = min(options.budget_s, BUDGET_S)
    again = Execution(
        trace,
        replace(options, listed=max(LISTED, options.listed), list_repeats=True, budget_s=budget_s),
    )
    cut_short = sorted(
        filter(_is_cut_short, results), key=lambda check: (not check.required, check.position)
    )
    longer = []
    room = MAX_ADDED
    for check in cut_short[: MAX_EVENTS // max(len(trace), 1)]:
        added = _find_more(check, again)[:room] if room else []
        if added:
            longer.append(replace(check, violations=(*check.violations, *added)))
            room -= len(added)
    by_name = {check.check: check for check in explain(longer, execution)}
    return [by_name.get(check.check, check) for check in results]


def _is_cut_short(check: CheckResult) -> bool:
    has_more = 0 < len(check.violations) < min(check.violations_total, LISTED)
    return has_more and find_check(check.check) is not None


def _find_more(check: CheckResult, execution: Execution) -> list[Violation]:
    """The violations that a second run of a check adds, if it agrees with the first."""
    rule = find_check(check.check)
    assert rule is not None, "monitors are not run again"
    again = allow_for_offsets(rule.run, execution, execution.options)
    more = list(again.violations)
    for known in check.violations:
        # A witness may be shorter now, if the analysis had no allowance left to minimize it.
        is_unminimized = known.facts.get("minimal") is False
        same = [
            at
            for at, one in enumerate(more)
            if set(one.events) == set(known.events)
            or (is_unminimized and one.culprit == known.culprit)
        ]
        if not same:
            return []
        del more[same[0]]
    if again.violations_total != check.violations_total:
        return []
    broken = check.violations[0].broken_assumption  # It is the same for all violations of a check.
    return [replace(one, broken_assumption=broken) for one in more]
