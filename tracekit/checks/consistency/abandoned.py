"""Weighs a verdict on a history in which a client gave up on a call without logging it.

See `tracekit.history.timeouts`.
"""

from dataclasses import replace

from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.consistency.doubts import doubts_of, suspend
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution, Options
from tracekit.history.operations import ABANDONED
from tracekit.history.timeouts import with_any_matching
from tracekit.results import CheckResult, Verdict
lazy from tracekit.checks.rules.check import CheckFunction

TIMED_OUT = Statement(
    Assumed.SESSIONS,
    "a client that calls again before a response has timed out, and gets none (assumed)",
)
NUMBER_CALLS = "record an id (op) with each call and its response, or a line for each timeout"


def allow_for_late_responses(
    check: str, execution: Execution, options: Options, result: CheckResult, judge: CheckFunction
) -> CheckResult:
    """Keeps the violations that remain if responses belong to earlier calls.

    It also says what the verdict rests on.
    """
    if result.verdict is Verdict.NOT_APPLICABLE:
        return result
    if result.violations_total:
        lenient = execution.assuming(doubts_of, lambda _: execution.derive(doubts_of))
        lenient.operations = with_any_matching(
            execution.trace, execution.operations, check == LINEARIZABLE
        )
        certain = judge(lenient, options)
        if not certain.violations_total:
            return _excuse(execution, result)
        result = replace(certain, examined=result.examined, remark=result.remark)
    return replace(result, rests_on=(*result.rests_on, TIMED_OUT))


def _excuse(execution: Execution, result: CheckResult) -> CheckResult:
    """Makes the result UNKNOWN, and its first violation a suspect."""
    first = execution.trace.event(execution.operations.problems[ABANDONED].rows[0])
    sentence = (
        f"But a response may belong to an earlier call that is still open (first: {first}), "
        "which may explain it."
    )
    return suspend(result, Statement(Why.AMBIGUOUS, sentence), (NUMBER_CALLS,))
