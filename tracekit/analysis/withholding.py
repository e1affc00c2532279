"""Keeps a guessed mapping from deciding anything until the user accepts it.

The checks run on the guess as on any other reading, so that the user sees what it would lead to.
Every interface then passes the result through `withhold`, which turns each verdict into UNKNOWN.
"""

from dataclasses import replace

from tracekit.analysis.result import RunResult
from tracekit.analysis.verdicts.doubts import DECIDED, Doubt, withdraw
from tracekit.base.statements import Statement, Why
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.marks import PROPOSED
from tracekit.trace.run import PROGRESS
from tracekit.trace.trace import Trace

ACCEPT = "--accept, if the proposed mapping is right"
REASONS = {
    Verdict.HOLDS: "it would hold, but the mapping is a guess that you have not accepted",
    Verdict.VIOLATED: "the mapping is a guess that you have not accepted",
}


def withhold[R: RunResult](result: R) -> R:
    """Returns a result without the verdicts that rest on an unaccepted guess."""
    if not result.trace.is_proposed:
        return result
    checks = tuple(_withhold_check(check, result) for check in result.checks)
    withheld = replace(result, checks=checks, ladder="")
    if withheld.verdict is not Verdict.UNKNOWN:  # The rules of --per have decided.
        return withheld
    return replace(withheld, if_accepted=result)


def _withhold_check(check: CheckResult, result: RunResult) -> CheckResult:
    # The rules of --per read the lines themselves.
    if check.verdict not in DECIDED or check.check.startswith("rule."):
        return check
    reason = Statement(Why.NOT_ACCEPTED, REASONS[check.verdict])
    withheld = withdraw(check, Doubt(check, reason, (ACCEPT,)))
    # Whoever states rules about ids has not asked for a guess, so only a suspicion gets in the way.
    is_asked = check.check in result.asked or check.check == PROGRESS
    if result.ids is not None and not is_asked and check.verdict is Verdict.HOLDS:
        return replace(withheld, required=False)
    return withheld


def accept(trace: Trace) -> Trace:
    """Takes the guess that a run was read with as the user's own."""
    if not trace.run.marks.is_proposed:
        return trace
    return replace(trace, run=trace.run.without_marks(PROPOSED))
