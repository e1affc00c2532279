"""Linearizability when clocks do not order everything, because they may differ or are too coarse.

The *skew* is the most by which two clocks may differ. It can make a correct read look stale::

    time   0        10        20        30   35        45
    ann    |-write 1-|         |-write 2-|
    bob                                       |-read 1--|

With a skew of 5 or more, the read may really have overlapped the second write, so the violation is
*excused*. If ann had made the read herself, no skew would excuse it. The order of one client's
calls, its *program order*, stays exact however wrong a clock is.

So one operation precedes another if it ended more than the skew before the other began, or if one
client called them in turn. The ordinary algorithms check this once every completion is delayed by
the skew (`widen`) and program order is added. Both kinds of ordering are certain, so a violation
that remains is real. A pass only says that each key has an order that respects them.

All keys have already been judged by their plain timestamps. Skew only allows more orders, so just
two kinds of key are judged again: those that failed, and those whose timestamps do not imply
program order, for example because they are equal.

If nothing bounds the skew, only program order and messages remain. They can prove a violation, but
never that the history is linearizable, so any other outcome is UNKNOWN.

Start with `allow_for_skew`.
"""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, inverse_permutation, isin, order_by, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import duration
from tracekit.checks.consistency.findings import Broken, Findings
from tracekit.checks.consistency.history import rank_times, unordered_calls
from tracekit.checks.consistency.linearizability import methods, registers
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.linearizability.search.core import relax
from tracekit.checks.consistency.subhistories import Subhistories, of_keys, without_unobserved
from tracekit.execution import Budget, Execution
from tracekit.history.operations import NEVER, overlapping

MAX_OPERATIONS = 200_000
"""Keys with more operations skip the search for the smallest skew that would excuse them."""

MAX_SEARCHED = 1000
"""So do longer keys that need the search. At the largest skew, all their operations would be open
at once."""

CLOCKLESS_BUDGET_S = 3.0
"""The budget for confirming violations without the clocks. That search has little order to prune
with."""


def with_program_order(subhistories: Subhistories) -> tuple[Subhistories, Bool]:
    """Adds program order to the subhistories. Also returns the keys on which some client has none.

    A client with several calls open at once has no program order, so only the clock orders its
    operations.
    """
    columns = subhistories.history.execution.derive(_program_positions)
    program = np.stack([column[subhistories.actions.operation] for column in columns], axis=1)
    return replace(subhistories, program=program), subhistories.having(program[:, 0] < 0)


def _program_positions(execution: Execution) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Returns each operation's client, or -1, and its position in program order."""
    trace = execution.trace
    operations = execution.operations
    seq = trace.seq[operations.row]
    turn = inverse_permutation(order_by(operations.process, seq))
    concurrent = unique(operations.process[overlapping(trace, operations)])
    client = np.where(isin(operations.process, concurrent), -1, operations.process).astype(np.int64)
    return client, turn


def allow_for_skew(
    subhistories: Subhistories, findings: Findings, skew: int | None, budget: Budget
) -> tuple[Findings, list[Statement]]:
    """Revises findings that trust the clocks, allowing for skew.

    Also returns the reasons for UNKNOWN.

    skew: in nanoseconds; 0 for one shared clock, None if nothing bounds it.
    """
    if skew is None:
        return _without_clocks(subhistories, findings, budget)
    keys = _select_keys_to_revise(subhistories, findings, skew, budget)
    if not keys.any():
        return findings, []

    ordered, has_concurrent_calls = with_program_order(of_keys(subhistories, keys))
    revised = judge(ordered, skew, budget)
    excused = [
        key for key in findings.broken if key not in revised.broken and key not in revised.undecided
    ]

    reasons = []
    if doubtful := [key for key in excused if has_concurrent_calls[key]]:
        why = (
            f"{subhistories.listed(doubtful)}: not linearizable by the timestamps, "
            f"but linearizable with a skew of {duration(skew)}. "
            "However, a client has several calls pending at once, and the order of those calls is "
            "not checked"
        )
        reasons.append(Statement(Why.ORDER_UNKNOWN, why))

    facts = dict(findings.facts)
    if by_skew := [subhistories.names[key] for key in excused if not has_concurrent_calls[key]]:
        facts["linearizable_by_skew"] = by_skew
    return replace(findings, facts=facts).instead(keys, revised), reasons


def _select_keys_to_revise(
    subhistories: Subhistories, findings: Findings, skew: int, budget: Budget
) -> Bool:
    """Returns the violated keys that skew may excuse, and those that program order may refute."""
    all_keys = np.arange(len(subhistories))
    is_broken = isin(all_keys, list(findings.broken))
    is_unordered = subhistories.history.execution.derive(unordered_calls)
    needs_program_order = subhistories.having(is_unordered[subhistories.actions.operation])
    if skew:
        return needs_program_order | is_broken

    keys = needs_program_order & ~is_broken
    if subhistories.actions.calls is not None and keys.any():
        # Breaking ties between equal times is cheap and implies program order. Search only if that
        # fails.
        strict = methods.judge(break_ties(of_keys(subhistories, keys)), budget)
        keys &= isin(all_keys, [*strict.broken, *strict.undecided])
    return keys


def _without_clocks(
    subhistories: Subhistories, findings: Findings, budget: Budget
) -> tuple[Findings, list[Statement]]:
    """Keeps the violations that program order or messages prove.

    No key can be shown to hold without the clocks.
    """
    share = Budget(min(CLOCKLESS_BUDGET_S, budget.left))
    proven: dict[int, Broken] = {}
    if findings.broken and len(subhistories.history.execution.happens_before.receives):
        proven = {
            key: broken
            for key, broken in findings.broken.items()
            if share.left > 0 and _proven_by_messages(subhistories, key, broken, share)
        }
    if remaining := [key for key in findings.broken if key not in proven]:
        ordered, _ = with_program_order(
            of_keys(subhistories, isin(np.arange(len(subhistories)), remaining))
        )
        proven |= judge(ordered, _skew_that_orders_nothing(ordered), share).broken

    budget.take(share.steps)
    budget.interrupted |= share.interrupted
    unproven = [key for key in findings.broken if key not in proven]
    if proven and not unproven:
        return replace(findings, broken=proven), []

    verdict = f"{subhistories.listed(unproven)}: not linearizable" if unproven else "linearizable"
    refuted = subhistories.history.operations.real_time.refuted
    differ = "messages show clock skew" if refuted else "the declared clock skew has no bound"
    why = Statement(
        Why.CLOCKS_DIFFER, f"{verdict} by the timestamps, but {differ}, so that proves nothing"
    )
    return replace(findings, broken=proven), [why]


def _skew_that_orders_nothing(subhistories: Subhistories) -> int:
    """A skew so large that the clocks order no two operations."""
    actions = subhistories.actions
    return min(max(int(actions.start.max()) - int(actions.end.min()), 1), registers.LATEST_END - 1)


def _proven_by_messages(
    subhistories: Subhistories, key: int, broken: Broken, budget: Budget
) -> bool:
    """Whether happens-before confirms every ordering that a counterexample takes from clocks."""
    execution = subhistories.history.execution
    operations = subhistories.history.operations
    part = of_keys(subhistories, np.arange(len(subhistories)) == key)
    budget.take(registers.SETUP_STEPS + len(subhistories.key))
    actions = part.actions
    events = broken.describe(budget).events
    rows = np.array([execution.trace.find(event.event) for event in events], np.int64)
    invoke = operations.invoke[actions.operation]
    completion = operations.completion[actions.operation]
    shown = isin(invoke, rows) | isin(completion, rows)
    earlier, later = np.nonzero(actions.end[shown][:, None] < actions.start[shown])
    is_causal = execution.happens_before.surely_precedes(
        completion[shown][earlier], invoke[shown][later]
    )
    if not is_causal.all():
        return False
    # A counterexample may omit operations that it relies on, so check that its own order suffices.
    return bool(exhaustive.decide(without_unobserved(relax(part, ~shown)), budget).broken)


def break_ties(subhistories: Subhistories) -> Subhistories:
    """Breaks all ties between equal times, by sequence number and then by row."""
    actions = subhistories.actions
    start, end = rank_times(subhistories.history, actions.operation, actions.start, actions.end)
    return replace(subhistories, actions=replace(actions, start=start, end=end))


def judge(subhistories: Subhistories, skew_ns: int, budget: Budget) -> Findings:
    """Judges subhistories that come from `with_program_order`."""
    once = registers.written_once(subhistories)
    searched = exhaustive.decide(of_keys(widen(subhistories, skew_ns), ~once), budget)
    return registers.decide(of_keys(subhistories, once), skew_ns) | searched


def find_excusing_skew(
    subhistories: Subhistories, key: int, skew: int, budget: Budget
) -> dict[str, int | None]:
    """Finds the smallest skew with which a violated key is linearizable, as a fact for the result.

    A larger skew only allows more orders, so it bisects. The fact is ``linearizable_from_skew_ns``,
    which is None if no skew helps. If that is too much work, it is ``broken_with_skew_ns``: the
    largest skew that is known not to help. There is no fact if the key cannot be examined.

    skew: one with which the key is violated.
    """
    if (
        subhistories.history.operations.real_time.column != "time_ns"
        or np.count_nonzero(subhistories.key == key) > MAX_OPERATIONS
    ):
        return {}

    ordered, has_concurrent_calls = with_program_order(
        of_keys(subhistories, np.arange(len(subhistories)) == key)
    )
    actions = ordered.actions
    if has_concurrent_calls[key]:
        return {}
    if len(actions.end) > MAX_SEARCHED and not registers.written_once(ordered)[key]:
        return {"broken_with_skew_ns": skew}

    def is_broken_with(skew_ns: int) -> bool | None:
        budget.take(registers.SETUP_STEPS + 5 * len(actions.end))
        if budget.left < 0:
            return None
        outcome = judge(ordered, skew_ns, budget)
        return None if outcome.undecided else bool(outcome.broken)

    ended = actions.end[actions.end != NEVER]
    low = skew
    high = max(skew + 1, int(actions.start.max()) - int(ended.min())) if len(ended) else skew + 1
    is_broken = is_broken_with(high)
    if is_broken is not False:
        return {"linearizable_from_skew_ns": None} if is_broken else {"broken_with_skew_ns": low}

    while high - low > 1:
        middle = (low + high) // 2
        is_broken = is_broken_with(middle)
        if is_broken is None:
            break
        if is_broken:
            low = middle
        else:
            high = middle
    return {"linearizable_from_skew_ns": high} if high - low == 1 else {"broken_with_skew_ns": low}


def widen(subhistories: Subhistories, skew_ns: int) -> Subhistories:
    """Delays every completion, so an operation precedes another only by more than `skew_ns`."""
    end = subhistories.actions.end
    later = np.where(end == NEVER, NEVER, np.minimum(end, registers.LATEST_END) + skew_ns)
    return replace(subhistories, actions=replace(subhistories.actions, end=later))
