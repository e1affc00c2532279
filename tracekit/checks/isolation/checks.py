"""Registers the checks `isolation.*`.

The code in `verdicts` is imported only if there are transactions.
"""

from collections.abc import Callable, Set
from dataclasses import replace

from tracekit.base.statements import Assumed, Key, Statement, Why
from tracekit.checks.consistency.client_check import client_check
from tracekit.checks.consistency.history import GIVE_SKEW, history_of, transactional
from tracekit.checks.consistency.ladder import FAMILIES, in_turn
from tracekit.checks.consistency.missing_starts import judge_with_any_starts
from tracekit.checks.isolation.levels import LEVELS, Level
from tracekit.checks.rules.check import Check
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult
from tracekit.trace.provenance.guesses import Guess
lazy from tracekit.checks.isolation.verdicts import judge


def without_real_time(execution: Execution) -> Statement | None:
    """Why nobody can tell which transactions ended before others began; None if one can."""
    real_time = execution.operations.real_time
    if not (execution.operations.invoke >= 0).any():
        return Statement(
            Why.ORDER_UNKNOWN,
            "no invocation is recorded, so it is not known when transactions started",
            step="log the start of each transaction",
        )
    if real_time.skew_ns is not None:
        return None
    if real_time.is_unknown:
        return Statement(Why.ORDER_UNKNOWN, real_time.description, key=Key.NEEDS_TIMES)
    why = real_time.description if real_time.refuted else "the clients' clock skew has no bound"
    return Statement(Why.CLOCKS_DIFFER, why)


COUNTERPARTS = {
    "consistency.linearizable": "strict-serializable",
    "consistency.sequential": "strong-session-serializable",
}
"""The isolation levels that correspond to models of single operations. For the others, causal is
closest."""


def on_request(
    asked: Set[str], execution: Execution, find: Callable[[str], Check]
) -> dict[str, Check]:
    """The checks to run if none of the requested ones applies by itself.

    An isolation level can judge plain operations as one-step transactions. A consistency model
    cannot judge transactions, so it suggests a level instead.

    find: returns the check with a given name.
    """
    names = in_turn(name for name in asked if name.partition(".")[0] in FAMILIES)
    if not names or not len(execution.operations):
        return {}
    if not transactional(execution):
        registers = execution.derive(history_of).model.make is None
        return {name: find(name) for name in names if registers and name.startswith("isolation.")}
    name = next((name for name in COUNTERPARTS if name in names), names[0])
    advice = CheckResult(
        reasons=(
            Statement(
                Why.UNSUPPORTED, "it checks single operations, but this history has transactions"
            ),
        ),
        tried=(f"--expect {COUNTERPARTS.get(name, 'causal')}, the nearest isolation level",),
    )
    return {name: replace(find(name), run=lambda execution, options: advice)}


def _why_not(execution: Execution) -> str:
    if not len(execution.operations):
        return ""
    model = execution.derive(history_of).model.name
    return (
        "it checks transactions, or reads and writes of registers, "
        f"but the model of this run is {model}"
    )


def default_level(check: str) -> Guess:
    """The assumption that a history of transactions is meant to have this level.

    It is made because nobody named a level.
    """
    level = check.removeprefix("isolation.")
    return Guess(
        Assumed.MODEL,
        f"isolation level: {level}",
        "the default; change it with --expect",
        f"--expect {level}",
    )


def _register(level: Level) -> None:
    def by_default(execution: Execution) -> bool:
        # Clocks that turn out to be wrong must not lower the bar: the run would pass without
        # anybody noticing.
        timed = without_real_time(execution) is None or execution.operations.real_time.refuted
        return level.name == ("strict-serializable" if timed else "serializable")

    @client_check(
        f"isolation.{level.name}",
        transactional,
        measured=True,
        declared=by_default,
        why_not=_why_not,
    )
    def check(execution: Execution, options: Options) -> CheckResult:
        if not level.real_time:
            return judge(execution, level, options)
        why = without_real_time(execution)
        if why is None:
            return judge_with_any_starts(
                lambda timed, _: judge(timed, level, options), execution, options
            )
        if why.code is Why.CLOCKS_DIFFER:
            # What violates the level without real time violates it with any clocks.
            untimed = judge(execution, replace(level, real_time=False), options)
            if untimed.violations_total:
                return untimed
        about_clocks = (GIVE_SKEW,) if execution.operations.real_time.refuted else ()
        tried = (
            *about_clocks,
            "--expect strong-session-serializable, which needs only each client's order",
        )
        return CheckResult(reasons=(why,), tried=tried)


for _level in LEVELS.values():
    _register(_level)
