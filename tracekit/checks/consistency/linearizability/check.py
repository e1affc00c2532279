"""The check `consistency.linearizable`: judges the history key by key, and builds the result.

A history is linearizable if each operation can be given one instant between its invocation and its
response, so that running them in that order gives the recorded results. A *model*, such as a
register or a queue, says which results are right. The whole is linearizable exactly if each key is
(Herlihy and Wing, 1990), so keys are judged separately::

    x   |-write 1-|   |-write 2-|   |-read 1-|      violated: 1 had been overwritten
    y   |------write 1------|
           |-read 1-|                               holds: the write took effect early

The algorithms are chosen in `methods`. This file decides what their findings prove, given that the
recording may be incomplete. Start with `_judge`, which takes these steps:

1. `find_unclear` finds the keys with an operation that cannot be interpreted, such as a response
   that fits no call. They stay undecided, since ignoring a write could make a correct read look
   wrong.
2. `readings` judges the other keys, and tries other initial states where those are not known.
3. `_withdraw_excused` takes back the violations that an unclear operation may explain. If x had
   another write whose invocation and value were not recorded, it might have written 1 again.
4. `_violations` gives the remaining ones a *witness*: a few operations that prove the violation.

One violated key makes the result VIOLATED, whatever is unknown about the others. HOLDS needs every
key to pass, and some result that could have been wrong (`_why_vacuous`). Anything else, including a
search that runs out of budget, is UNKNOWN with a reason.
"""

from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import replace
from itertools import islice
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, difference, isin, mask_of
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why, facts_of
from tracekit.base.words import count, duration, listed
from tracekit.checks.consistency.client_check import client_check
from tracekit.checks.consistency.effort import OptionalSearches, allowance_in_force
from tracekit.checks.consistency.examined import FINER_TIMES, why_no_real_time, why_no_response
from tracekit.checks.consistency.findings import MAX_CERTIFIED, Broken, Findings, Undecided
from tracekit.checks.consistency.history import (
    GIVE_SKEW,
    History,
    converging,
    history_of,
    unordered_calls,
)
from tracekit.checks.consistency.linearizability import readings, skewed
from tracekit.checks.consistency.linearizability.picture import operations_around
from tracekit.checks.consistency.linearizability.readings import Judgement
from tracekit.checks.consistency.missing_starts import BY_CLIENT_ORDER, judge_with_any_starts
from tracekit.checks.consistency.subhistories import Subhistories, of_keys, single_key, split_by_key
from tracekit.checks.rules.witness import operation_at
from tracekit.execution import Budget, Execution, Interrupted, Options
from tracekit.history.models import ANY, has_known_call, why_none
from tracekit.history.models.responses import UNMAP_RESULTS
from tracekit.history.operations import MISMATCH, Operations, Outcome, out_of_turn
from tracekit.results import CheckResult, Violation
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.schema import Kind
lazy from tracekit.checks.consistency.linearizability.orderings import with_orderings

MAX_LISTED = 20
"""How many undecided keys are described."""
MISFIT = "whose response does not match the value that was to be written"

# How many violations get a picture, and the budget for finding the order in each picture.
MAX_PICTURES = 8
PICTURE_BUDGET_S = 0.3

WITNESS_BUDGET_S = 3.0
"""The budget for minimizing witnesses, and for finding the smallest skew that would excuse them."""

# The names of the optional searches.
LATER_WITNESSES = "minimizing further witnesses"
LATER_PICTURES = "linearization points in further pictures"
EXCUSING_SKEW = "whether clock skew could explain a violation"


def _applies(execution: Execution) -> bool:
    return bool(execution.trace.is_kind(Kind.INVOKE, Kind.OK, Kind.INFO).any())


def _required_by_default(execution: Execution) -> bool:
    """Whether the check is required by default.

    It is if some model knows one of the calls, or if the trace has nothing but calls.

    One such call is enough, and calls without names may be such calls. Otherwise a single unknown
    call would leave the verdict to the run's other events. Objects that only have to converge are
    exempt.
    """
    if converging(execution):
        return False
    trace = execution.trace
    if (
        execution.options.model
        or trace.run.model
        or "f" not in trace
        or has_known_call(execution.operations)
    ):
        return True
    return bool(trace.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO, Kind.FAULT).all())


@client_check(
    "consistency.linearizable",
    _applies,
    columns=("f",),
    measured=True,
    declared=_required_by_default,
)
def linearizable(execution: Execution, options: Options) -> CheckResult:
    """Every operation appears to take effect atomically at some point between its invocation and
    its response.
    """
    if execution.operations.real_time.is_unknown:
        return _judge_without_times(execution, options)
    return judge_with_any_starts(_judge, execution, options, (BY_CLIENT_ORDER,))


def _judge_without_times(execution: Execution, options: Options) -> CheckResult:
    """Finds only the violations that remain however the logs interleave."""
    result = judge_with_any_starts(_judge, execution, options)
    if result.violations:
        return result
    why = "the logs have no timestamps, so calls in different logs cannot be ordered"
    return CheckResult(reasons=(Statement(Why.ORDER_UNKNOWN, why),), tried=(BY_CLIENT_ORDER,))


def _judge(execution: Execution, options: Options) -> CheckResult:
    """Judges all keys. If the user interrupts, the exception carries the result so far."""
    history = execution.derive(history_of)
    rests_on = (history.operations.real_time.text,)
    if history.choice is None:
        mappings = (facts_of(phrase) for phrase in execution.trace.inferred)
        why, step = why_none(
            history.operations,
            next((m["mapping"] for m in mappings if m.get("drafted") == "f"), ""),
        )
        return CheckResult(reasons=(history.undeclared or why,), rests_on=rests_on, tried=(step,))

    unusable = execution.unusable("value")
    if unusable and (history.model.valued or "value" in execution.trace):
        return CheckResult(reasons=(unusable,), rests_on=(*rests_on, history.choice.text))
    subhistories = split_by_key(history)
    budget = Budget(options.budget_s)
    unclear = find_unclear(subhistories)
    judgement = readings.judge_all_readings(of_keys(subhistories, ~unclear.keys), budget)
    result = _result(judgement, unclear, options)
    if budget.interrupted:
        raise Interrupted(result)
    return result


@immutable
class _Unclear:
    """The effects of operations that cannot be judged.

    Attributes
    ----------
    keys: shape (keys,): the keys that are left undecided.
    reasons: why they are.
    excuses: what may explain a violation, each with the keys that it affects.
    """

    keys: Bool
    reasons: tuple[Statement, ...]
    excuses: tuple[tuple[Statement, Bool], ...]


def find_unclear(subhistories: Subhistories) -> _Unclear:
    """Finds the operations whose effect or timing is unknown. O(m)."""
    history = subhistories.history
    key_of, names = history.keys
    key_count = len(subhistories)
    undecided = np.zeros(key_count, np.bool_)
    reasons = []
    excuses = []
    for operations, code, what in _classify_unclear(subhistories):
        if not len(operations):
            continue
        keys = mask_of(key_of[operations], key_count)
        subject = f"{count(len(operations), 'operation')} {what}"
        are_lost = code is Why.EVENTS_MISSING

        # An unclear operation without a key may have changed any object. An update whose value is
        # lost only casts doubt on violations, so its key is still judged.
        some_lack_key = None in names and len(names) > 1 and keys[names.index(None)]
        if some_lack_key:
            all_keys = np.ones(key_count, np.bool_)
            excuses.append((Statement(code, f"{subject} may affect any key"), all_keys))
        elif are_lost:
            excuses.append((Statement(code, f"{subject} may explain it"), keys))

        if not are_lost:
            undecided |= keys
            share = f"{int(keys.sum())} of {count(key_count, 'key')}"
            first = history.event(operations[0])
            why = f"{share} undecided because of {subject} (first: {first})"
            facts = {"step": UNMAP_RESULTS} if what == MISFIT else {}
            reasons.append(Statement(code, why, **facts))
    return _Unclear(undecided, tuple(reasons), tuple(excuses))


def _classify_unclear(subhistories: Subhistories) -> Iterator[tuple[Int64, Why, str]]:
    """Yields groups of unclear operations, each with a code and a clause that describes them."""
    history = subhistories.history
    actions = subhistories.actions
    operations = history.operations
    skew = history.skew or 0

    too_early = history.execution.derive(unordered_calls) & ~operations.doubtful
    if too_early.any():
        too_early &= out_of_turn(history.execution.trace, operations, skew)
    by_how_much = f" more than {duration(skew)}" if skew else ""
    clause = (
        f"that started{by_how_much} before an earlier one of the same client finished, "
        f"according to {operations.real_time.column}"
    )
    yield np.flatnonzero(too_early), Why.CONTRADICTORY, clause

    yield np.flatnonzero(operations.doubtful), Why.AMBIGUOUS, _what_is_doubtful(operations)

    yield actions.contradictory, Why.CONTRADICTORY, MISFIT

    clause = "that the model does not support, or whose values it cannot read"
    yield difference(actions.malformed, actions.contradictory), Why.UNSUPPORTED, clause

    yield actions.lost, Why.EVENTS_MISSING, "whose invocation and value are not recorded"


def _what_is_doubtful(operations: Operations) -> str:
    if MISMATCH in operations.problems:
        return (
            "whose response names a different function or key than the call, "
            "or belongs to another call"
        )
    return "whose responses cannot be matched to their calls"


def _result(judgement: Judgement, unclear: _Unclear, options: Options) -> CheckResult:
    """Builds the result. Without a violation, any entry in its `reasons` makes it UNKNOWN."""
    subhistories = judgement.subhistories
    history = subhistories.history
    operations = history.operations
    assert history.choice is not None, "judged under a model"

    reasons = [
        *unclear.reasons,
        *_why_not_by_revisions(subhistories, judgement.found),
        *judgement.reasons,
    ]
    findings, excuses = _withdraw_excused(subhistories, judgement.found, unclear)
    reasons += excuses
    for key, stop in list(findings.undecided.items())[:MAX_LISTED]:
        reasons.append(_why_undecided(subhistories, key, stop))

    advice: tuple[str, ...] = ()
    if not reasons and not findings.broken:
        reasons, advice = _why_vacuous(history)
    if operations.real_time.refuted and not findings.broken:
        advice += (GIVE_SKEW,)

    examined = {}
    if (operations.outcome != Outcome.INFO).any():
        examined = {"operations": len(operations), "keys": len(subhistories)}
    problems = [f"{problem.count} × {what}" for what, problem in operations.problems.items()]
    return CheckResult(
        examined=examined,
        violations=_violations(judgement, findings, history.skew, options),
        violations_total=sum(broken.count for broken in findings.broken.values()),
        reasons=tuple(reasons),
        tried=(*advice, *_advice(subhistories, findings, options)),
        method=findings.method,
        certificate=None if reasons or findings.broken else _certificate(subhistories, findings),
        facts=_facts(subhistories, findings, np.flatnonzero(unclear.keys).tolist()),
        rests_on=(
            _describe_real_time(history),
            history.choice.text,
            *judgement.assumes,
            *_about_results(history, bool(findings.broken)),
        ),
        remark=", ".join(problems),
    )


def _withdraw_excused(
    subhistories: Subhistories, findings: Findings, unclear: _Unclear
) -> tuple[Findings, list[Statement]]:
    """Turns the violations that unclear operations may explain into reasons for UNKNOWN."""
    reasons = []
    for why, is_excused in unclear.excuses:
        excused = [key for key in findings.broken if is_excused[key]]
        if not excused:
            continue
        keys = subhistories.listed(excused)
        reasons.append(why.reworded(f"{keys}: not linearizable as recorded, but {why}"))
        remaining = {key: broken for key, broken in findings.broken.items() if not is_excused[key]}
        findings = replace(findings, broken=remaining)
    return findings, reasons


def _why_vacuous(history: History) -> tuple[list[Statement], tuple[str, ...]]:
    """Returns a reason and advice if the check could not have failed on this history."""
    operations = history.operations
    if not len(history.actions.checked):
        reason = why_no_response(operations, _why_nothing_checked(history))
        return [reason], _how_to_check_updates(history)
    if (history.actions.effect != ANY).any():
        too_coarse = why_no_real_time(operations)
        if too_coarse:
            return [too_coarse], (FINER_TIMES, BY_CLIENT_ORDER)
    return [], ()


def _describe_real_time(history: History) -> Statement:
    real_time = history.operations.real_time
    if not real_time.overridden:
        return real_time.text
    skew = duration(history.skew or 0)
    return real_time.text.reworded(
        f"{real_time.text}, checked with a skew of {skew}", routine=False
    )


def _why_nothing_checked(history: History) -> str:
    specification = history.choice_or_default.specification
    if specification is not None and specification.needs_two:
        return "the check needs two results to compare, and the run has fewer"
    if history.choice_or_default.nil_any:
        return "no read returned a value, and nil=any says that a read of nil proves nothing"
    return "only updates succeeded, and none returned a result that could be wrong"


def _how_to_check_updates(history: History) -> tuple[str, ...]:
    if not (history.operations.outcome == Outcome.OK).any():
        return ()
    may_return_count = history.choice_or_default.settings.get("returns") == "auto"
    option = history.choice_or_default.option(returns="count")
    return (
        "record reads too, at least one at the end",
        *([f"{option}, if updates return the count"] if may_return_count else []),
    )


def _about_results(history: History, violated: bool) -> Iterator[Statement]:
    """Says which results are not checked, and guesses what a counter's update results mean."""
    actions = history.actions
    choice = history.choice_or_default
    if choice.specification is not None and (only := choice.specification.checks_only):
        yield Statement(Assumed.MODEL, f"the model checks only for {only}", checks_only=only)
    if actions.unread:
        yield Statement(
            Assumed.MODEL,
            f"the results of {listed(actions.unread)} are not checked, "
            "because the model defines none",
        )
    if (
        choice.model.name != "counter"
        or choice.settings["returns"] != "auto"
        or actions.calls is None
    ):
        return

    update_results = actions.calls.answered[
        isin(actions.operation, actions.checked) & (actions.effect != ANY)
    ]
    if len(update_results):
        alternatives = []
        # If every update returned the same value, it may be a status code rather than the count.
        if (
            violated
            and (update_results == update_results[0]).all()
            and (actions.effect == ANY).any()
        ):
            evidence = f"every update returned {actions.calls.values.text(int(update_results[0]))}"
            reading = "that value is only an acknowledgment"
            model = choice.spelled(returns="nothing")
            alternatives = [
                Alternative(
                    reading, evidence, choice.option(returns="nothing"), options={"model": model}
                )
            ]
        yield Guess(
            Assumed.MODEL,
            "updates return the count",
            "assumed",
            choice.option(returns="count"),
            alternatives,
        )


def _why_not_by_revisions(subhistories: Subhistories, findings: Findings) -> list[Statement]:
    """Returns a reason for UNKNOWN if the store's revisions must be checked but are missing."""
    choice = subhistories.history.choice
    _, numbered = findings.methods["revisions"]
    if (
        choice is None
        or not choice.revision_asserts
        or numbered == np.count_nonzero(subhistories.sizes)
    ):
        return []
    why = (
        "some keys are not checked in revision order, because some of their operations have no "
        "revision"
    )
    return [Statement(Why.FIELD_MISSING, why)]


def _violations(
    judgement: Judgement, findings: Findings, skew: int | None, options: Options
) -> tuple[Violation, ...]:
    """One violation for each broken key, earliest first.

    The keys' other violations follow if they are asked for.
    """
    operations = judgement.subhistories.history.operations
    witness_budget = Budget(min(WITNESS_BUDGET_S, options.budget_s))
    witnesses = OptionalSearches(LATER_WITNESSES, witness_budget.seconds)
    pictures = OptionalSearches(LATER_PICTURES, MAX_PICTURES * PICTURE_BUDGET_S)
    skews = OptionalSearches(EXCUSING_SKEW, witness_budget.seconds)
    keys = sorted(
        findings.broken, key=lambda key: (operations.end[findings.broken[key].breaks], key)
    )
    needs_witness = allowance_in_force().needs_witness
    firsts: dict[int, Violation] = {}
    for key in keys[: options.listed]:
        # The first violation is the answer that the user waits for, so it is not optional.
        is_awaited = needs_witness and not firsts
        broken = findings.broken[key]
        is_optional = not is_awaited and broken.knows_culprit
        with witnesses.next() if is_optional else nullcontext(witness_budget) as budget:
            violation = broken.describe(budget)

        picture = None
        if is_awaited:
            picture = _draw(judgement.at(key), key, violation, Budget(PICTURE_BUDGET_S))
        elif needs_witness and len(firsts) < MAX_PICTURES:
            with pictures.next(PICTURE_BUDGET_S) as budget:
                picture = _draw(judgement.at(key), key, violation, budget)

        skew_facts = {}
        if skew is not None and not operations.real_time.has_several_sources:
            with skews.next() as budget:
                skew_facts = skewed.find_excusing_skew(judgement.at(key), key, skew, budget)
        violation = replace(violation, facts={**violation.facts, **skew_facts}, moment=picture)
        firsts[key] = _with_orderings(judgement, key, violation)

    repeats = (
        _list_repeats(judgement, findings, firsts, options.listed - len(firsts))
        if options.list_repeats
        else []
    )
    return (*firsts.values(), *repeats)


def _with_orderings(judgement: Judgement, key: int, violation: Violation) -> Violation:
    real_time = judgement.subhistories.history.operations.real_time
    if not real_time.has_several_sources or real_time.refuted:
        return violation
    return with_orderings(violation, single_key(judgement.at(key), key))


def _list_repeats(
    judgement: Judgement, findings: Findings, firsts: dict[int, Violation], most: int
) -> list[Violation]:
    """The violations that are counted besides the first of each key, earliest first."""
    history = judgement.subhistories.history
    witness_budget = Budget(WITNESS_BUDGET_S)
    picture_budget = Budget(PICTURE_BUDGET_S)
    repeats: list[Violation] = []
    for key, first in firsts.items():
        for violation in _describe_others(
            findings.broken[key], first, most - len(repeats), witness_budget
        ):
            picture = (
                _draw(judgement.at(key), key, violation, picture_budget)
                if picture_budget.left > 0
                else None
            )
            repeats.append(_with_orderings(judgement, key, replace(violation, moment=picture)))
    return sorted(
        repeats, key=lambda violation: history.operations.end[_find_culprit(history, violation)]
    )


def _describe_others(
    broken: Broken, first: Violation, most: int, budget: Budget
) -> list[Violation]:
    """Returns up to `most` violations of a key besides `first`.

    `first` was described separately and may not equal any in the list, so the most similar one is
    left out.
    """
    if broken.describe_each is None or broken.count == 1 or not most:
        return []
    violations = list(islice(broken.describe_each(budget), most + 1))

    def likeness(other: Violation) -> tuple[bool, int]:
        return other.culprit == first.culprit, len({*other.events} & {*first.events})

    same = max(violations, key=likeness, default=None)
    return [violation for violation in violations if violation is not same]


def _draw(
    subhistories: Subhistories, key: int, violation: Violation, budget: Budget
) -> dict[str, Any] | None:
    return operations_around(
        subhistories, key, _find_culprit(subhistories.history, violation), budget
    )


def _find_culprit(history: History, violation: Violation) -> int:
    """The operation that a witness blames. `Broken.breaks` may be a later one."""
    return operation_at(history.execution, violation.events[-1].event)


def _why_undecided(subhistories: Subhistories, key: int, stop: Undecided) -> Statement:
    event = subhistories.history.event
    crashed = f", {stop.crashed} of them without a response" if stop.crashed else ""
    if stop.open == 1:
        open_ = "1 operation is pending"
    else:
        open_ = f"{stop.open} operations are pending at once"
    if stop.decided == 1:
        before = "The only earlier event is"
    else:
        before = f"The {stop.decided} earlier events are"
    return stop.reason.reworded(
        f"{subhistories.name(key)} is undecided ({stop.reason}): {open_} from {event(stop.since)} "
        f"to {event(stop.at)}{crashed}. {before} linearizable"
    )


def _advice(subhistories: Subhistories, findings: Findings, options: Options) -> tuple[str, ...]:
    """Suggests how to get a verdict on the keys that the search left undecided."""
    undecided = findings.undecided.values()
    if not undecided:
        return ()
    tried = []
    if any(stop.reason.code in (Why.BUDGET, Why.MEMORY) for stop in undecided):
        tried.append(
            f"--check consistency.linearizable --budget {max(10 * options.budget_s, 600):g}s"
        )
    if any(stop.crashed for stop in undecided):
        tried.append(
            "have clients retry or read back operations that got no response, "
            "since each can double the work"
        )
    if subhistories.actions.calls is None:
        tried.append("write unique values, since keys with unique values need no search")
    tried += dict.fromkeys(stop.advice for stop in undecided if stop.advice)
    if any(stop.open > 1 for stop in undecided):
        tried.append(
            "use fewer concurrent clients, since the work grows with the number of overlapping "
            "operations"
        )
    return tuple(tried)


def _certificate(subhistories: Subhistories, findings: Findings) -> dict[str, Any] | None:
    """A linearization of every key, as a list of invocations.

    Completions stand in for missing invocations.
    """
    total = len(subhistories.key)
    history = subhistories.history
    if not total:
        return None
    if total > MAX_CERTIFIED:
        omitted = f"{total} operations are too many to list (the limit is {MAX_CERTIFIED})"
    elif len(findings.orders) < np.count_nonzero(subhistories.sizes):
        omitted = "some keys were decided by a method that produces no order"
    else:
        orders = sorted(findings.orders.items())
        keys = [
            {"key": subhistories.names[key], "order": history.events(order)}
            for key, order in orders
        ]
        return {"kind": "linearization", "keys": keys}
    return {"kind": "linearization", "omitted": omitted}


def _facts(subhistories: Subhistories, findings: Findings, unclear: list[int]) -> dict[str, Any]:
    history = subhistories.history
    operations = subhistories.history.operations
    facts: dict[str, Any] = {
        "ok": int((operations.outcome == Outcome.OK).sum()),
        "failed": int((operations.outcome == Outcome.FAIL).sum()),
        "open": int((operations.outcome == Outcome.INFO).sum()),
        **{f"keys_by_{name}": keys for name, (_, keys) in findings.methods.items()},
        **findings.facts,
    }
    for what, problem in operations.problems.items():
        facts[what] = {
            "count": problem.count,
            "first": [history.execution.trace.event(r) for r in problem.rows[:5]],
        }

    if findings.undecided:
        facts["undecided"] = [
            {
                "key": subhistories.names[key],
                "from": history.event(stop.since),
                "to": history.event(stop.at),
                "open": stop.open,
                "never_answered": stop.crashed,
                "linearized_events": stop.decided,
                "linearization": [
                    history.event(operation) for operation in stop.order[:MAX_CERTIFIED]
                ],
            }
            for key, stop in list(findings.undecided.items())[:MAX_LISTED]
        ]

    for name, keys in (
        ("violated_keys", sorted(findings.broken)),
        ("undecided_keys", [*findings.undecided, *unclear]),
    ):
        if keys:
            facts[name] = [subhistories.names[key] for key in keys[:100]]
    return facts
