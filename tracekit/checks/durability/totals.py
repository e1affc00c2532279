"""Compares the final value of each counter, set and list with its acknowledged updates.

    r1: adds 1 ---- adds 1 ---- holds 2
    r2: adds 1 ---------------- holds 2       They agree, but the updates add up to 3.

This is for final values that only the replicas' states show, and for runs whose keys are of several
kinds. The calls and the value tell a key's kind. A key whose value does not fit its calls, such as
a counter that is printed with its bookkeeping, is not judged.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, factorize
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import as_int, count, listed, shorten
from tracekit.checks.consistency.convergence.eventual import has_states
from tracekit.checks.consistency.convergence.final_reads import (
    DECLARE_SETTLE,
    SET_CALLS,
    are_reads,
    find_final,
    find_writes,
)
from tracekit.checks.consistency.convergence.printed_values import (
    Value,
    as_map,
    is_collection,
    parse_result,
    show,
)
from tracekit.checks.consistency.convergence.states.differences import WIDTH, name_some
from tracekit.checks.consistency.convergence.states.last_states import settle_survivors
from tracekit.checks.consistency.convergence.states.replicas import Replicas
from tracekit.checks.consistency.doubts import doubts_of, excuse_violations, suspend
from tracekit.checks.consistency.history import History, history_of
from tracekit.checks.consistency.tally import OUT_OF_RANGE
from tracekit.checks.rules import witness
from tracekit.execution import Execution, Options
from tracekit.history.models.objects import COUNTING
from tracekit.history.operations import Outcome
from tracekit.results import CheckResult, Violation
from tracekit.trace.columns import Column

SIGNS = {"add": 1, **{name: -1 if f == "decrement" else 1 for name, f in COUNTING.items()}}
INSERTIONS = (*SET_CALLS, "append", "insert")
MAX_SHOWN = 3
"""The most updates that a finding shows."""
STARTS_EMPTY = Statement(Assumed.INITIAL_VALUE, "counters, sets and lists start empty (assumed)")


class Update(NamedTuple):
    """Some calls that are alike. `operation` is one of them."""

    call: str
    argument: Value
    is_acknowledged: bool
    times: int
    operation: int


class FinalValue(NamedTuple):
    """What a row shows of a key. It is late if every update had had its time to arrive."""

    row: int
    verb: str
    value: Value
    is_late: bool


class Loss(NamedTuple):
    """What is wrong with a final value, and the operations that show it. It may be nothing."""

    anomaly: str = ""
    clause: str = ""
    operations: Sequence[int] = ()
    is_out_of_range: bool = False


def judge_totals(execution: Execution, options: Options) -> CheckResult:
    """Checks that each key's final values account for its acknowledged updates."""
    history = execution.derive(history_of)
    finals = defaultdict[int, dict[Value, FinalValue]](dict)
    for key, final in [*_read_values(history)] or _held_values(history):
        if final.is_late or final.value not in finals[key]:
            finals[key][final.value] = final

    initial = history.choice_or_default.initial
    losses: list[tuple[int, FinalValue, Loss]] = []
    unjudged = []
    compared = 0
    for key, updates in _group_updates(history).items():
        judged = [(one, _find_loss(updates, one.value, initial)) for one in finals[key].values()]
        if not judged or any(loss is None for _, loss in judged):
            unjudged.append(history.key_name(key))
            continue
        compared += len(judged)
        losses += [(key, final, loss) for final, loss in judged if loss and loss.anomaly]

    doubts = execution.derive(doubts_of)
    reasons = doubts.reasons
    if unjudged or not compared:
        which = listed(unjudged[:MAX_SHOWN], "or") if unjudged else "any key"
        why = f"no final value of {which} can be compared with its updates"
        reasons += (Statement(Why.NOT_SETTLED, why),)
    certain = [(key, final, loss) for key, final, loss in losses if final.is_late]
    result = CheckResult(
        examined={"final values": compared} if compared else {},
        violations=tuple(_describe(history, *one) for one in (certain or losses)[: options.listed]),
        violations_total=len(certain or losses),
        reasons=reasons,
        rests_on=() if initial else (STARTS_EMPTY,),
    )
    if losses and not certain:
        excuse = Statement(Why.NOT_SETTLED, "But the updates may not have had the time to arrive.")
        return suspend(result, excuse, (DECLARE_SETTLE,))
    return excuse_violations(result, doubts) if losses and doubts.missing else result


def _read_values(history: History) -> Iterator[tuple[int, FinalValue]]:
    """Yields the distinct results of each key's final reads."""
    operations = history.operations
    results = operations.returned
    if results is None:
        return
    key_of, _ = operations.keys
    reads = np.flatnonzero(history.execution.derive(find_final) & are_reads(operations))
    codes = combine_codes(key_of[reads], _encode(results, reads))
    for read in reads[np.unique(codes, return_index=True)[1]].tolist():
        value = parse_result(history.answer(read))
        yield int(key_of[read]), FinalValue(history.row(read, completed=True), "reads", value, True)


def _held_values(history: History) -> Iterator[tuple[int, FinalValue]]:
    """Yields each key's values in the replicas' last states."""
    if history.execution.trace.outline is not None or not has_states(history.execution):
        return
    replicas = history.execution.derive(Replicas)
    if (replicas.spelling[replicas.is_state] < 0).any():
        return
    settling, _ = settle_survivors(replicas)
    late = set(settling.last.at[settling.is_late()].tolist())
    for at, key, value in replicas.list_values(settling.last.at):
        yield key, FinalValue(int(replicas.rows[at]), "holds", value, at in late)


def _group_updates(history: History) -> dict[int, list[Update]]:
    operations = history.operations
    key_of, _ = operations.keys
    writes = np.flatnonzero(find_writes(operations)[0])
    is_acknowledged = (operations.outcome == Outcome.OK) & ~operations.doubtful
    columns = filter(None, (operations.f, operations.invoked, operations.returned))
    codes = [_encode(column, writes) for column in columns]
    alike = combine_codes(key_of[writes], is_acknowledged[writes].astype(np.int64), *codes)
    _, first, times = np.unique(alike, return_index=True, return_counts=True)

    updates = defaultdict(list)
    for write, number in sorted(zip(writes[first].tolist(), times.tolist(), strict=True)):
        argument = parse_result(history.given(write))
        update = Update(history.call(write), argument, bool(is_acknowledged[write]), number, write)
        updates[int(key_of[write])].append(update)
    return updates


def _encode(column: Column, calls: Int64) -> Int64:
    """Numbers the values of some calls from 1. A missing value is 0."""
    codes: Int64 = (factorize(column.array[calls])[1] + 1) * column.filled[calls]
    return codes


def _find_loss(updates: Sequence[Update], value: Value, initial: str | None) -> Loss | None:
    """Returns None if the key is neither a counter nor a collection."""
    total = as_int(value) if isinstance(value, str) else None
    if total is not None:
        start = as_int(initial or "0")
        return None if start is None else _compare_sum(updates, total, start)
    if is_collection(value) and not as_map(value):
        return _compare_members(updates, Counter(iter(value)))
    return None


def _compare_sum(updates: Sequence[Update], total: int, start: int) -> Loss | None:
    """An update without a response may or may not count."""
    amounts = [1 if one.argument == "nil" else as_int(show(one.argument)) for one in updates]
    if None in amounts or any(update.call not in SIGNS for update in updates):
        return None
    pairs = zip(updates, amounts, strict=True)
    changes = np.array([SIGNS[one.call] * one.times * (by or 0) for one, by in pairs], object)
    is_acknowledged = np.array([update.is_acknowledged for update in updates])

    low, high = _find_range(start + changes[is_acknowledged].sum(), changes[~is_acknowledged])
    if low <= total <= high:
        return Loss()
    least, most = _find_range(start, changes)
    expected = f"{low:,}" if low == high else f"between {low:,} and {high:,}"
    shown = [update.operation for update in updates if update.is_acknowledged]
    clause = f"the acknowledged updates add up to {expected}"
    return Loss("lost-updates", clause, shown, is_out_of_range=not least <= total <= most)


def _find_range(start: int, changes: Collection[int]) -> tuple[int, int]:
    """Returns the smallest and the largest number that some of the changes lead to."""
    return start + sum(min(by, 0) for by in changes), start + sum(max(by, 0) for by in changes)


def _compare_members(updates: Sequence[Update], members: Counter[Value]) -> Loss | None:
    """An element that anybody tried to remove need not be there."""
    inserted = {update.argument for update in updates if update.call in INSERTIONS}
    removed = {update.argument for update in updates if update.call == "remove"}
    has_other_calls = any(update.call not in (*INSERTIONS, "remove") for update in updates)
    is_spelled_alike = not members or not inserted.isdisjoint(members)
    if has_other_calls or not is_spelled_alike or (removed and removed.isdisjoint(inserted)):
        return None

    kept = [one for one in updates if one.is_acknowledged and one.argument not in removed]
    due = Counter[Value]()
    for update in kept:
        due[update.argument] = (
            1 if update.call in SET_CALLS else due[update.argument] + update.times
        )
    lost = due - members
    if not lost:
        return Loss()
    verb = "is" if lost.total() == 1 else "are"
    elements = count(due.total(), "acknowledged element")
    clause = f"{lost.total():,} of {elements} {verb} missing: {name_some(lost)}"
    return Loss("lost-elements", clause, [one.operation for one in kept if one.argument in lost])


def _describe(history: History, key: int, final: FinalValue, loss: Loss) -> Violation:
    trace = history.execution.trace
    name = history.keys[1][key]
    subject = "" if name is None else f"{name} = "
    value = shorten(show(final.value), WIDTH)
    if is_collection(final.value) and value.endswith("…"):
        value = count(len(final.value), "element")
    outcome = f"{final.verb} {subject}{value}"
    summary = f"{trace.processes[trace.process[final.row]]} {outcome}, but {loss.clause}."
    steps = [(history.row(one, True), history.does(one)) for one in loss.operations[:MAX_SHOWN]]
    steps.append((final.row, outcome))
    facts = {"key": name, OUT_OF_RANGE: True} if loss.is_out_of_range else {"key": name}
    return witness.violation(history.execution, loss.anomaly, summary, steps, facts=facts)
