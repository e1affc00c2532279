"""Checks that the final values of counters, sets and lists account for their updates.

    r1: adds 1 ---- adds 1 ---- holds 2
    r2: adds 1 ---------------- holds 2       They agree, but the updates add up to 3.

The values come from final reads, or else from the replicas' last states. Unless one model covers
all keys, the calls and the values tell a key's kind. A key whose values do not fit its calls, such
as a counter that is printed with its bookkeeping, is not judged.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np

from tracekit.base.arrays import Bool, order_by
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import as_int, count, listed, shorten
from tracekit.checks.consistency.convergence.final_reads import (
    DECLARE_SETTLE,
    are_reads,
    find_final,
    has_marks,
)
from tracekit.checks.consistency.convergence.printed_values import (
    Value,
    as_map,
    is_collection,
    show,
)
from tracekit.checks.consistency.convergence.states.differences import WIDTH
from tracekit.checks.consistency.doubts import doubts_of, excuse_violations, suspend
from tracekit.checks.consistency.examined import why_no_real_time, why_no_response
from tracekit.checks.consistency.history import (
    BEFORE,
    GIVE_SKEW,
    History,
    converging,
    history_of,
)
from tracekit.checks.consistency.initial import assumed_empty
from tracekit.checks.durability.accesses import why_unreadable
from tracekit.checks.durability.contents import (
    INSERTIONS,
    MAX_SHOWN,
    NONE_ACKNOWLEDGED,
    Calls,
    Loss,
    Members,
    Sum,
)
from tracekit.checks.durability.losses import find_earlier
from tracekit.checks.rules import witness
from tracekit.execution import Budget, Execution, Options
from tracekit.history.models import ABSENT
from tracekit.history.models.values import coded
from tracekit.history.operations import Outcome
from tracekit.results import CheckResult, Violation
lazy from tracekit.checks.consistency.convergence.states.last_states import settle_survivors
lazy from tracekit.checks.consistency.convergence.states.replicas import Replicas

STARTS_EMPTY = Statement(Assumed.INITIAL_VALUE, "counters, sets and lists start empty (assumed)")
STEPS_PER_READ = 2000


class Final(NamedTuple):
    """A final value of a key, and the row that shows it.

    read: the operation that returned it, or -1 for a replica's state.
    is_late: whether every update had had its time to arrive.
    """

    value: Value
    row: int
    read: int = -1
    is_late: bool = True


def judge_reads(execution: Execution, options: Options) -> CheckResult:
    """Checks each key's final reads: those that are marked or settled, or else the last one."""
    history = execution.derive(history_of)
    is_modeled = history.model.name in ("set", "counter")
    if is_modeled and (unreadable := why_unreadable(history, with_doubtful=False)):
        return CheckResult(reasons=tuple(unreadable))
    calls = _group_calls(history, history.model.name if is_modeled else None)
    finals = _select_final_reads(history, calls)
    result = _judge(history, calls, finals, options)
    if not result.violations_total and not result.reasons and (why := _why_vacuous(history, calls)):
        result = replace(result, reasons=(why,))

    which = "reads marked final"
    if not has_marks(execution.trace):
        is_last = converging(execution) and not execution.derive(find_final).any()
        which = "the last read" if is_last else "reads after the settling time"
    plain = f"only {which} must see every write"
    rests_on = [Statement(Assumed.CONVENTION, f"final reads: {which}", plain=plain)]
    if history.operations.real_time.has_several_sources:
        rests_on.append(history.operations.real_time.text)
    if history.choice and is_modeled:
        assumed = assumed_empty(history.choice)
        return replace(result, rests_on=(history.choice.text, *rests_on, *assumed))
    return replace(result, rests_on=(*rests_on, *result.rests_on))


def judge_states(execution: Execution, options: Options) -> CheckResult:
    """Checks each key's values in the replicas' last states."""
    history = execution.derive(history_of)
    replicas = execution.derive(Replicas)
    finals = defaultdict[int, dict[Value, Final]](dict)
    if (replicas.spelling[replicas.is_state] >= 0).all():
        settling, _ = settle_survivors(replicas)
        late = set(settling.last.at[settling.is_late()].tolist())
        for at, key, value in replicas.list_values(settling.last.at):
            if at in late or value not in finals[key]:
                finals[key][value] = Final(value, int(replicas.rows[at]), is_late=at in late)

    calls = _group_calls(history, None)
    result = _judge(history, calls, {key: [*finals[key].values()] for key in calls}, options)
    doubts = execution.derive(doubts_of)
    if result.violations_total and doubts.missing:
        return excuse_violations(result, doubts)
    return replace(result, reasons=(*doubts.reasons, *result.reasons))


def _group_calls(history: History, model: str | None) -> dict[int, Calls]:
    """Returns the calls of each key. Without a model, a key that nobody updates has no kind."""
    operations = history.operations
    f = operations.f
    if f is None or f.texts is None:
        return {}
    spelled = [history.model.canonical(text) or text for text in f.texts.to_pylist()]
    names = {name: number for number, name in enumerate({"read", "contains", "", *spelled})}
    name = np.array([names[text] for text in (*spelled, "")])[f.array]
    name[are_reads(operations)] = names["read"]
    is_read = name == names["read"]
    invoked, returned, values = coded(operations)
    codes = np.where(is_read | ((operations.invoke < 0) & (invoked == ABSENT)), returned, invoked)
    is_query = is_read | (name == names["contains"])
    is_update = f.filled & ~is_query & (operations.outcome != Outcome.FAIL)

    key_of, _ = operations.keys
    kept = np.flatnonzero(is_update | (is_read & (operations.outcome == Outcome.OK)))
    kept = kept[order_by(key_of[kept])]
    keys, starts = np.unique(key_of[kept], return_index=True)
    return {
        key: Calls(own, name[own], codes[own], names, values, model)
        for key, own in zip(keys.tolist(), np.split(kept, starts)[1:], strict=True)
        if model or is_update[own].any()
    }


def _select_final_reads(history: History, calls: Mapping[int, Calls]) -> dict[int, list[Final]]:
    """Returns each key's last final read of each value. Under a model, every marked read counts."""
    execution = history.execution
    is_marked = has_marks(execution.trace)
    is_final = execution.derive(find_final)
    takes_last = not is_marked and converging(execution)

    def select(own: Calls) -> Iterator[Final]:
        [reads] = own.are("read").nonzero()
        newest_first = reads[order_by(history.operations.start[own.operation[reads]])[::-1]]
        chosen = newest_first[is_final[own.operation[newest_first]]]
        if takes_last and not len(chosen):
            chosen = newest_first[:1]
        newest = {own.code.item(at): at for at in reversed(chosen.tolist())}
        values = {code: own.parse(code, is_result=True) for code in newest}
        for at in sorted(chosen.tolist() if is_marked and own.model else newest.values()):
            read = own.operation.item(at)
            yield Final(values[own.code.item(at)], history.row(read, completed=True), read)

    return {key: list(select(own)) for key, own in calls.items()}


def _why_vacuous(history: History, calls: Mapping[int, Calls]) -> Statement | None:
    """The reason if no element could have been lost. A counter can be wrong without updates."""
    is_ok = history.operations.outcome == Outcome.OK
    results = 0
    for own in calls.values():
        if own.model != "set" or is_ok[own.operation[own.are(*INSERTIONS)]].any():
            return why_no_real_time(history.operations)
        results += int(np.count_nonzero(own.code[own.are("read")] != ABSENT))
    return None if results > 1 else why_no_response(history.operations, NONE_ACKNOWLEDGED)


def _judge(
    history: History,
    calls: Mapping[int, Calls],
    finals: Mapping[int, list[Final]],
    options: Options,
) -> CheckResult:
    budget = Budget(options.budget_s)
    is_ok = history.operations.outcome == Outcome.OK
    losses = []
    unjudged = []
    compared = skipped = 0
    depends_on_clocks = False
    for key, own in calls.items():
        contents = _choose_kind(history, own, {final.value for final in finals[key]}, budget)
        if contents is None or not contents.fits:
            if finals[key] or is_ok[own.operation[~own.are("read")]].any():
                unjudged.append(history.key_name(key))
            continue
        for final in finals[key]:
            if budget.left < 0:
                skipped += 1
                continue
            budget.take(STEPS_PER_READ + len(own.code))
            compared += 1
            place = partial(_place, history, own, final)
            if loss := contents.find_loss(final.value, partial(place, history.skew)):
                losses.append((key, final, loss))
            elif history.skew is None and not depends_on_clocks:
                depends_on_clocks = contents.find_loss(final.value, partial(place, 0)) is not None

    reasons = []
    tried = []
    if skipped:
        why = f"{count(skipped, 'final read')} not checked: {budget.spent}"
        reasons.append(budget.spent.reworded(why))
        tried.append(f"--check consistency.durability --budget {max(10 * budget.seconds, 600):g}s")
    elif unjudged or not compared:
        which = listed(unjudged[:MAX_SHOWN], "or") if unjudged else "any key"
        why = f"no final value of {which} can be compared with its updates"
        reason = Statement(Why.NOT_SETTLED, why)
        step = "read once more after all updates have propagated"
        reasons.append(reason if all(finals.values()) else reason.with_step(step))
    if depends_on_clocks:
        clocks = history.operations.real_time.text
        why = f"a final read may have started before the update that it misses ({clocks})"
        reasons.append(Statement(Why.CLOCKS_DIFFER, why))
        tried.append(GIVE_SKEW)

    certain = [(key, final, loss) for key, final, loss in losses if final.is_late]
    shown = (certain or losses)[: options.listed]
    are_read = any(own.model for own in calls.values())
    result = CheckResult(
        examined={"final reads" if are_read else "final values": compared} if compared else {},
        violations=tuple(_describe(history, calls[one[0]], *one) for one in shown),
        violations_total=len(certain or losses),
        reasons=tuple(reasons),
        tried=tuple(tried),
        rests_on=() if history.choice_or_default.initial else (STARTS_EMPTY,),
    )
    if losses and not certain:
        excuse = Statement(Why.NOT_SETTLED, "But the updates may not have had the time to arrive.")
        return suspend(result, excuse, (DECLARE_SETTLE,))
    return result


def _choose_kind(
    history: History, calls: Calls, values: set[Value], budget: Budget
) -> Sum | Members | None:
    """Returns the object that has some final values, if they are all numbers or all collections."""
    if not values:
        return None
    if all(is_collection(value) and not as_map(value) for value in values):
        return Members(calls, values, budget)
    initial = history.choice_or_default.initial
    start = 0 if initial is None or (calls.model and initial == "any") else as_int(initial)
    are_numbers = all(isinstance(value, str) and as_int(value) is not None for value in values)
    return Sum(calls, start, budget) if start is not None and (calls.model or are_numbers) else None


def _place(history: History, calls: Calls, final: Final, skew: int | None) -> tuple[Bool, Bool]:
    """Returns which calls are due, and which are open. A last state follows every update."""
    operations = history.operations
    own = calls.operation
    if final.read < 0:
        is_due = (operations.outcome[own] == Outcome.OK) & ~operations.doubtful[own]
        return is_due, ~is_due
    is_due = find_earlier(history, own, final.read, skew)
    is_open = ~is_due
    is_open[is_open] = ~find_earlier(history, final.read, own[is_open], skew)
    return is_due, is_open


def _describe(history: History, calls: Calls, key: int, final: Final, loss: Loss) -> Violation:
    shown = calls.operation[list(dict.fromkeys(loss.shown))].tolist()
    is_counter = not is_collection(final.value)
    if final.read >= 0:
        did = f"{history.who(final.read)} read {history.key_name(key)}"
        summary = f"{history.did(final.read) if is_counter else did}{loss.clause}."
        ties = [
            (one, other, BEFORE)
            for one in shown
            for other in (*shown, final.read)
            if find_earlier(history, one, other, history.skew)
        ]
        facts = history.facts(final.read) | loss.facts
        return history.violation(loss.anomaly, summary, final.read, shown, ties, facts)

    trace = history.execution.trace
    name = history.keys[1][key]
    holds = f"holds {'' if name is None else f'{name} = '}{shorten(show(final.value), WIDTH)}"
    summary = f"{trace.processes[trace.process[final.row]]} {holds}{loss.clause}."
    steps = [*((history.row(one, True), history.does(one)) for one in shown), (final.row, holds)]
    facts = {"key": name, **loss.facts}
    return witness.violation(history.execution, loss.anomaly, summary, steps, facts=facts)
