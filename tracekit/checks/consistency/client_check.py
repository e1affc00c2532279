"""Registers a check of client operations, and applies what all share: gaps, clocks and caveats."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial, wraps
from typing import Any

from tracekit.base.statements import Assumed, Statement, Why, has_code
from tracekit.checks.consistency.caveats import add_caveats
from tracekit.checks.consistency.corrected_clocks import judge_with_corrected_clocks
from tracekit.checks.consistency.doubts import allow_for_gaps
from tracekit.checks.consistency.examined import FIND_CAUSE, why_no_response, why_no_update
from tracekit.checks.consistency.history import History, history_of, transactional
from tracekit.checks.rules.check import CheckFunction, check
from tracekit.checks.rules.incomplete import Scope, account_for_events
from tracekit.execution import Execution, Interrupted, Options
from tracekit.history.models.values import ABSENT, coded
from tracekit.history.operations import ABANDONED, Outcome
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
lazy from tracekit.checks.consistency.abandoned import allow_for_late_responses
lazy from tracekit.checks.consistency.evidence import with_evidence
lazy from tracekit.checks.consistency.missing_keys import restate_missing_keys

CALLS = Scope("history", reads=("op", "key"))
BY_ERROR = "This rests on the error key-does-not-exist, a read of nil that Knossos ignores."


def client_check(
    name: str, applies: Callable[[Execution], bool], **more: Any
) -> Callable[[CheckFunction], CheckFunction]:
    """Registers a check of client operations, whose violations are then weighed against the gaps.

    more: passed on to `Check`.
    """

    def fits(execution: Execution) -> bool:
        """Checks of single operations skip transactions, whose writes they would not see."""
        sees_writes = applies is transactional or not execution.derive(transactional)
        return sees_writes and applies(execution)

    def register(function: CheckFunction) -> CheckFunction:
        @wraps(function)
        def judge(execution: Execution, options: Options) -> CheckResult:
            return judge_clients(name, function, execution, options)

        return check(name, applies=fits, **more)(judge)

    return register


def judge_clients(
    name: str, function: CheckFunction, execution: Execution, options: Options
) -> CheckResult:
    """Runs a check of client operations, and weighs its violations against the gaps."""
    judge = partial(_judge_and_explain, name, function)
    restated = execution.derive(restate_missing_keys) if "error" in execution.trace else None
    result = judge(restated or execution, options)
    if result.verdict is Verdict.HOLDS and (why := execution.derive(_why_idle)):
        return replace(result, reasons=(why,), tried=(FIND_CAUSE,), certificate=None)
    if restated is None or result.verdict is Verdict.HOLDS:
        return result
    without_errors = judge(execution, options)
    if without_errors.violations_total:
        return without_errors
    violations = (replace(one, summary=f"{one.summary} {BY_ERROR}") for one in result.violations)
    return replace(result, violations=tuple(violations))


def _why_idle(execution: Execution) -> Statement | None:
    """The reason if the store refused updates, and nothing shows that it made any."""
    operations = execution.operations
    succeeded = operations.outcome == Outcome.OK
    if not (operations.outcome == Outcome.FAIL).any():
        return None
    if not succeeded.any():
        return why_no_response(operations, "")
    why = why_no_update(execution)
    if why and (operations.outcome == Outcome.INFO).any():
        # A result may show that an update without a response took effect.
        results = coded(operations)[1][succeeded]
        return None if transactional(execution) or (results != ABSENT).any() else why
    return why


def _judge_and_explain(
    name: str, function: CheckFunction, execution: Execution, options: Options
) -> CheckResult:
    result = _judge_with_any_clocks(function, execution, options)
    if ABANDONED in execution.operations.problems:
        result = allow_for_late_responses(
            name, execution, options, result, partial(_judge, function)
        )
    result = add_caveats(execution, result)
    if result.violations and not transactional(execution):
        result = _with_evidence(name, execution, result)
    return account_for_events(execution, CALLS, result)


def _with_evidence(check: str, execution: Execution, result: CheckResult) -> CheckResult:
    history = execution.derive(history_of)
    if history.choice is None:
        return result
    by_real_time = check == "consistency.linearizable"
    return replace(
        result,
        violations=tuple(with_evidence(history, one, by_real_time) for one in result.violations),
        rests_on=(*result.rests_on, *_guess_old_values(history)),
    )


def _guess_old_values(history: History) -> Iterator[Guess]:
    """Yields the guess that writes return the old value. Versions can look just like that."""
    choice = history.choice_or_default
    if choice.settings.get("result") == "auto" and history.actions.writes_return_old:
        other = Alternative(
            "they return something else, such as a version",
            "nothing declares what a write returns",
            choice.option(result="ignored"),
            options={"model": choice.spelled(result="ignored")},
            reverses=(VIOLATION,),
        )
        chosen = "writes return the old value"
        evidence = "most results had been written before"
        yield Guess(Assumed.MODEL, chosen, evidence, choice.option(result="old"), [other])


def _judge_with_any_clocks(
    function: CheckFunction, execution: Execution, options: Options
) -> CheckResult:
    result = _judge(function, execution, options)
    if result.verdict is Verdict.UNKNOWN and has_code(result.reasons, Why.CLOCKS_DIFFER):
        return judge_with_corrected_clocks(execution, options, result, partial(_judge, function))
    return result


def _judge(function: CheckFunction, execution: Execution, options: Options) -> CheckResult:
    try:
        return allow_for_gaps(execution, options, function(execution, options), function)
    except Interrupted as stopped:
        raise Interrupted(allow_for_gaps(execution, options, stopped.result, function)) from None
