"""Describes more violations for the page than a result lists."""

from __future__ import annotations

from dataclasses import replace

from tracekit.analysis.causes import explained
from tracekit.execution import Execution
from tracekit.registry import checks
from tracekit.results import CheckResult

LISTED, SMALL_RUN, BUDGET_S = 100, 20_000, 2.0
"""Limits for listing more violations of a required check: how many, in runs of up to what size, and in what time."""


def list_more_violations(check: CheckResult, execution: Execution) -> CheckResult:
    """Reruns the check to describe more violations, if that is cheap. A user's monitor is never run twice."""
    trace, options, listed = execution.trace, execution.options, len(check.violations)
    cut_short = 0 < options.listed == listed < min(check.violations_total, LISTED)
    if not (cut_short and check.required and check.check in checks() and len(trace) <= SMALL_RUN):
        return check
    options = replace(options, listed=LISTED, budget_s=min(options.budget_s, BUDGET_S))
    again = checks()[check.check].run(Execution(trace, options), options)
    known = [violation.events for violation in check.violations]
    more = [one for one in again.violations if one.events not in known]
    if again.violations_total != check.violations_total or len(again.violations) - len(more) != listed:
        return check
    broken = check.violations[0].broken_assumption  # It is the same for all violations of a check.
    added = replace(check, violations=tuple(replace(one, broken_assumption=broken) for one in more))
    return replace(check, violations=(*check.violations, *explained(added, execution).violations))
