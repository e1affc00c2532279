"""Runs the checks under a guess's other readings, and doubts each verdict that changes.

`weighing.py` explains the idea. Read `try_alternatives` first, then `_reversals`.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from tracekit.analysis.verdicts.doubts import (
    DECIDED,
    Doubt,
    Judge,
    ambiguity,
    apply_doubts,
    concerns,
    examined_nothing,
    is_shown,
    reads,
)
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.guesses import PASS, RIVALS, Alternative, Guess
from tracekit.trace.trace import Trace
lazy from tracekit.analysis.verdicts.outcomes import guess_outcomes


def try_alternatives(
    results: Sequence[CheckResult],
    scope: Collection[str] | None,
    guess: Guess,
    execution: Execution,
    judge: Judge,
) -> Iterator[Doubt]:
    """Yields the doubts that the other readings of a guess raise.

    scope: the checks that rest on the guess, or None for all.
    """
    affected = [result for result in results if scope is None or result.check in scope]
    for other in guess.alternatives:
        try:
            yield from _try_reading(affected, scope, guess, other, execution, judge)
        except TracekitError as error:
            if error.code != "TK213":
                raise
            # A line contradicts the meaning that only this reading gives it.
            exposed = _exposed(affected, other, execution.trace)
            yield from _possible_reversals(exposed, guess, other)


def _try_reading(
    results: Sequence[CheckResult],
    scope: Collection[str] | None,
    guess: Guess,
    other: Alternative,
    execution: Execution,
    judge: Judge,
) -> Iterable[Doubt]:
    """Returns the doubts that one reading raises, running the checks under it if possible."""
    if not other.can_be_tried or not other.fields:
        return _possible_reversals(_exposed(results, other, execution.trace), guess, other)
    if guess.facts.get(RIVALS):
        return _disagreements(results, judge(_under(other, execution), None), guess, other)
    if PASS in other.reverses:
        return _reversals(results, judge(_under(other, execution), scope), guess, other)
    # This reading cannot reverse a pass, so only the other checks need to run again.
    failing = [one for one in results if one.verdict is not Verdict.HOLDS and is_shown(one)]
    if not failing:
        return ()
    names = {result.check for result in failing}
    return _reversals(failing, judge(_under(other, execution), names), guess, other)


def without_presumed_outcomes(
    results: Sequence[CheckResult], execution: Execution, judge: Judge
) -> Sequence[CheckResult]:
    """Drops the violations that depend on a guess of whether an operation succeeded.

    The violated checks run again with each doubtful outcome treated as unknown.
    """
    violated = [result for result in results if result.verdict is Verdict.VIOLATED]
    if not violated:
        return results
    guess = guess_outcomes(execution)
    if guess is None:
        return results
    (other,) = guess.alternatives
    if not other.can_be_tried:
        return weigh_against(results, None, guess)
    otherwise = judge(_under(other, execution), {result.check for result in violated})
    certain = {one.check: one for one in otherwise if one.verdict is Verdict.VIOLATED}
    doubts = _reversals(violated, otherwise, guess, other)
    return list(apply_doubts(doubts, [certain.get(one.check, one) for one in results]).values())


def weigh_against(
    results: Sequence[CheckResult], otherwise: Sequence[CheckResult] | None, guess: Guess
) -> list[CheckResult]:
    """Weighs results against those under a guess's only alternative.

    otherwise: the results under that alternative, or None if it could not be tried.
    """
    (other,) = guess.alternatives
    if otherwise is None:
        readers = [result for result in results if reads(result.check, other.fields)]
        doubts = _possible_reversals(
            [result for result in readers if result.verdict in DECIDED], guess, other
        )
    else:
        doubts = _reversals(results, otherwise, guess, other)
    return list(apply_doubts(doubts, results).values())


def _under(reading: Alternative, execution: Execution) -> Execution:
    """Returns the execution as another reading has it."""
    trace = reading.reread() if reading.reread else execution.trace
    return Execution(trace, replace(execution.options, **reading.options))


def _reversals(
    chosen: Sequence[CheckResult],
    otherwise: Sequence[CheckResult],
    guess: Guess,
    other: Alternative,
) -> Iterator[Doubt]:
    """Yields a doubt for each check whose verdict changes under the other reading.

    A required check that only the other reading decides stays UNKNOWN, but gets a doubt too, which
    tells the user what to declare.

    chosen, otherwise: the results under the guess and under the other reading.
    """
    unpaired = {result.check: result for result in otherwise}
    examined = [result for result in chosen if result.verdict is not Verdict.NOT_APPLICABLE]
    for original in examined:
        rerun = unpaired.pop(original.check, CheckResult(applicable=False))
        settles = (
            original.verdict is Verdict.UNKNOWN and original.required and rerun.verdict in DECIDED
        )
        if settles or (original.verdict in other.reverses and _is_reversed(original, rerun)):
            yield ambiguity(original, guess, other, f"it {_outcome(rerun)}", rerun)
        elif (
            original.verdict is Verdict.UNKNOWN
            and rerun.required
            and rerun.verdict is Verdict.VIOLATED
        ):
            # It was excused for lack of evidence, but the other reading has the evidence.
            yield ambiguity(
                replace(original, required=True), guess, other, f"it {_outcome(rerun)}", rerun
            )

    if PASS not in other.reverses:
        return

    # The remaining checks have events only under the other reading. The worst of them speaks for
    # all.
    at_stake = [Verdict.VIOLATED, Verdict.UNKNOWN]
    if not any(result.required for result in examined):
        # There is no pass to lose, but the user learns what would give one.
        at_stake.append(Verdict.HOLDS)
    new_checks = [
        rerun for rerun in unpaired.values() if rerun.required and not examined_nothing(rerun)
    ]
    for verdict in at_stake:
        worst = next((rerun for rerun in new_checks if rerun.verdict is verdict), None)
        if worst is not None:
            unseen = CheckResult(check=worst.check, required=True)
            yield ambiguity(unseen, guess, other, f"it {_outcome(worst)}", worst)
            return


def _disagreements(
    chosen: Sequence[CheckResult],
    otherwise: Sequence[CheckResult],
    guess: Guess,
    other: Alternative,
) -> Iterator[Doubt]:
    """Yields doubts if the run passes under one reading and fails under the other.

    This is for readings that lead to different checks, whose results cannot be paired by name. So
    the worst verdict of each is compared. Results that both share, such as those of the run's other
    logs, are left out.
    """
    firsts = _only_in(chosen, otherwise)
    seconds = _only_in(otherwise, chosen)
    first = _worst(firsts)
    second = _worst(seconds)
    if first is None or second is None:
        return
    if {first.verdict, second.verdict} == {*DECIDED}:
        outcome = f"{second.check} {_outcome(second)}"
        yield from (
            ambiguity(result, guess, other, outcome, second)
            for result in firsts
            if result.verdict is first.verdict
        )


def _only_in(results: Sequence[CheckResult], others: Sequence[CheckResult]) -> list[CheckResult]:
    """The required results that the other reading does not repeat."""
    repeated = {(other.check, other.verdict) for other in others}
    return [
        result
        for result in results
        if result.required and (result.check, result.verdict) not in repeated
    ]


def _worst(results: Sequence[CheckResult]) -> CheckResult | None:
    ranks = (Verdict.VIOLATED, Verdict.UNKNOWN, Verdict.HOLDS)
    return next(
        (result for verdict in ranks for result in results if result.verdict is verdict), None
    )


def _is_reversed(first: CheckResult, second: CheckResult) -> bool:
    """Whether the second result takes away the first one's verdict.

    A pass stands if the other reading leaves the check nothing to examine.
    """
    if second.verdict is first.verdict:
        return False
    return first.verdict is Verdict.VIOLATED or not examined_nothing(second)


def _outcome(result: CheckResult) -> str:
    if result.verdict is Verdict.HOLDS:
        return "holds."
    if result.verdict is not Verdict.VIOLATED:
        return "cannot be decided."
    if result.violations:
        return f"is violated: {result.violations[0].summary}"
    return "is violated."


def _exposed(results: Sequence[CheckResult], other: Alternative, trace: Trace) -> list[CheckResult]:
    """Returns the results that a reading which cannot be tried may change."""
    # A field that the run lacks may bring checks of its own, so nothing passes without it.
    adds_field = trace.run.is_described and any(name not in trace.whole for name in other.fields)
    return [
        result
        for result in results
        if concerns(result.check, other.fields, trace)
        or (adds_field and result.verdict is Verdict.HOLDS)
    ]


def _possible_reversals(
    results: Sequence[CheckResult], guess: Guess, other: Alternative
) -> Iterator[Doubt]:
    """Yields a doubt for each verdict that a reading might change, without trying that reading."""
    for result in results:
        if (
            result.verdict is Verdict.UNKNOWN
            and result.required
            and len(other.reverses) == len(DECIDED)
        ):
            outcome = "it may be decided."
        elif result.verdict in other.reverses:
            outcome = "it may be violated." if result.verdict is Verdict.HOLDS else "it may hold."
        else:
            continue
        yield ambiguity(result, guess, other, outcome)
