"""Linearizability where the clock does not order everything: clocks may differ, or tick too slowly for some calls.

One operation precedes another if it ended more than the skew before, or if one client called them one after the other.
Program order stays exact however wrong a clock is.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, isin, order_by, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import duration
from tracekit.consistency.cells import Cells, of_keys, without_unobserved
from tracekit.consistency.findings import Broken, Findings
from tracekit.consistency.linearizability import methods, registers
from tracekit.consistency.linearizability.search import judge as search
from tracekit.consistency.linearizability.search.core import relaxed
from tracekit.execution import Budget, Execution
from tracekit.history.operations import BEGINNING, NEVER, out_of_turn, overlapping

MOST_OPERATIONS = 200_000
"""Keys of more operations are not asked how far clocks would have to differ."""

CLOCKLESS_BUDGET_S = 3.0
"""The budget for confirming violations without the clocks. That search has little order to prune with."""


def unordered_calls(execution: Execution) -> Bool:
    """Operations that by the clock did not begin after the earlier ones of their client had ended; `derive` it."""
    return out_of_turn(execution.trace, execution.operations, -1)


def with_program_order(cells: Cells) -> tuple[Cells, Bool]:
    """The cells with every operation's client and turn; and the keys at which some client's turns are not known.

    A client with several calls open at once has no program order; its operations are ordered by the clock only.
    """
    program = cells.history.execution.derive(_turns)[cells.actions.operation]
    return replace(cells, program=program), cells.having(program[:, 0] < 0)


def _turns(execution: Execution) -> NDArray[np.int64]:
    """Shape (operations, 2): the client, or -1, and the place in program order."""
    trace, operations = execution.trace, execution.operations
    seq = trace.seq[operations.row]
    turn = np.empty(len(operations), np.int64)
    turn[order_by(operations.process, seq)] = np.arange(len(operations))
    tangled = unique(operations.process[overlapping(trace, operations)])
    client = np.where(isin(operations.process, tangled), -1, operations.process).astype(np.int64)
    return np.stack([client, turn], axis=1)


def confirmed(cells: Cells, found: Findings, skew: int | None, budget: Budget) -> tuple[Findings, list[Statement]]:
    """What is left of findings by the clocks, where these may differ by a skew; and what it leaves open.

    skew: in nanoseconds; 0: the clocks are one; None: they differ without a bound.
    """
    if skew is None:
        return _without_clocks(cells, found, budget)
    broken = isin(np.arange(len(cells)), list(found.broken))
    asked = cells.having(cells.history.execution.derive(unordered_calls)[cells.actions.operation])
    asked = asked | broken if skew else asked & ~broken
    if not skew and cells.actions.calls is not None and asked.any():
        # An order that keeps apart what happened in one moment keeps program order as well; else it is searched.
        strict = methods.judge(row_by_row(of_keys(cells, asked)), budget)
        asked &= isin(np.arange(len(cells)), [*strict.broken, *strict.undecided])
    if not asked.any():
        return found, []
    ordered, unclear = with_program_order(of_keys(cells, asked))
    again = judge(ordered, skew, budget)
    excused = [key for key in found.broken if key not in again.broken and key not in again.undecided]
    reasons = []
    if tangled := [key for key in excused if unclear[key]]:
        why = (
            f"{cells.listed(tangled)}: not linearizable by the clocks, linearizable with a skew of {duration(skew)}, "
            "but some client has several calls open at once, and what order that leaves between its calls is not judged"
        )
        reasons.append(Statement(Why.ORDER_UNKNOWN, why))
    by_skew = [cells.names[key] for key in excused if not unclear[key]]
    facts = {**found.facts, **({"linearizable_by_skew": by_skew} if by_skew else {})}
    return replace(found, facts=facts).instead(asked, again), reasons


def _without_clocks(cells: Cells, found: Findings, budget: Budget) -> tuple[Findings, list[Statement]]:
    """Keeps the violations that program order or messages prove. No key can be shown to hold without the clocks."""
    share, proven = Budget(min(CLOCKLESS_BUDGET_S, budget.left)), dict[int, Broken]()
    if found.broken and len(cells.history.execution.happens_before.receives):
        for key, broken in found.broken.items():
            if share.left > 0 and _proven_by_messages(cells, key, broken, share):
                proven[key] = broken
    if remaining := [key for key in found.broken if key not in proven]:
        ordered, _ = with_program_order(of_keys(cells, isin(np.arange(len(cells)), remaining)))
        proven |= judge(ordered, _span(ordered), share).broken
    budget.take(share.steps)
    budget.interrupted |= share.interrupted
    unproven = [key for key in found.broken if key not in proven]
    if proven and not unproven:
        return replace(found, broken=proven), []
    verdict = f"{cells.listed(unproven)}: not linearizable" if unproven else "linearizable"
    refuted = cells.history.operations.real_time.refuted
    differ = "messages show that they differ" if refuted else "they are declared to differ without a bound"
    why = Statement(Why.CLOCKS_DIFFER, f"{verdict} by the clocks, but {differ}: nothing follows")
    return replace(found, broken=proven), [why]


def _span(cells: Cells) -> int:
    """A skew so large that the clocks order no two operations."""
    a = cells.actions
    return min(max(int(a.start.max()) - int(a.end.min()), 1), registers.NOWHERE - 1)


def _proven_by_messages(cells: Cells, key: int, broken: Broken, budget: Budget) -> bool:
    """Whether happens-before confirms every ordering that the witness of a violation takes from the clocks."""
    execution, operations = cells.history.execution, cells.history.operations
    part = of_keys(cells, np.arange(len(cells)) == key)
    budget.take(registers.PREPARED + len(cells.key))
    a, events = part.actions, broken.describe(budget).events
    rows = np.array([execution.trace.find(event.event) for event in events], np.int64)
    invoke, completion = operations.invoke[a.operation], operations.completion[a.operation]
    shown = isin(invoke, rows) | isin(completion, rows)
    earlier, later = np.nonzero(a.end[shown][:, None] < a.start[shown])
    if not execution.happens_before.precedes(completion[shown][earlier], invoke[shown][later]).all():
        return False
    # A witness may leave out operations that it relies on, so check that its own order suffices.
    return bool(search.decide(without_unobserved(relaxed(part, ~shown)), budget).broken)


def row_by_row(cells: Cells) -> Cells:
    """Nothing happens at once: what was recorded of one moment did so in the order of places, then of rows."""
    a, operations, trace = cells.actions, cells.history.operations, cells.history.execution.trace
    row = np.concatenate([operations.invoke[a.operation], operations.completion[a.operation]])
    order = order_by(np.concatenate([a.start, a.end]), trace.seq[row], row)
    moment = np.empty(len(row), np.int64)
    moment[order] = np.arange(len(row))
    start = np.where(a.start == BEGINNING, BEGINNING, moment[: len(a.start)])
    end = np.where(a.end == NEVER, NEVER, moment[len(a.start) :])
    return replace(cells, actions=replace(a, start=start, end=end))


def judge(cells: Cells, skew_ns: int, budget: Budget) -> Findings:
    """Judges cells that come from `with_program_order`."""
    once = registers.written_once(cells)
    searched = search.decide(of_keys(widened(cells, skew_ns), ~once), budget)
    return registers.decide(of_keys(cells, once), skew_ns) | searched


def excusing(cells: Cells, key: int, skew: int, budget: Budget) -> dict[str, int | None]:
    """The fact that tells how far clocks would have to differ for a broken key to be linearizable; None: no skew does.

    skew: one with which it is broken. Found by halving; where the budget ends before that, a larger one of that kind.
    """
    if cells.history.operations.real_time.column != "time_ns" or np.count_nonzero(cells.key == key) > MOST_OPERATIONS:
        return {}
    ordered, unclear = with_program_order(of_keys(cells, np.arange(len(cells)) == key))
    a = ordered.actions
    if unclear[key]:
        return {}

    def broken(skew_ns: int) -> bool | None:
        budget.take(registers.PREPARED + 5 * len(a.end))
        judged = judge(ordered, skew_ns, budget)
        return None if judged.undecided else bool(judged.broken)

    ended = a.end[a.end != NEVER]
    low, high = skew, max(skew + 1, int(a.start.max()) - int(ended.min())) if len(ended) else skew + 1
    if (answer := broken(high)) is not False:
        return {"linearizable_from_skew_ns": None} if answer else {"broken_with_skew_ns": low}
    while high - low > 1 and budget.left > 0:
        middle = (low + high) // 2
        answer = broken(middle)
        if answer is None:
            break
        low, high = (middle, high) if answer else (low, middle)
    return {"linearizable_from_skew_ns": high} if high - low == 1 else {"broken_with_skew_ns": low}


def widened(cells: Cells, skew_ns: int) -> Cells:
    """One operation precedes another by the clock only if it ended more than `skew_ns` before the other began."""
    end = cells.actions.end
    later = np.where(end == NEVER, NEVER, np.minimum(end, registers.NOWHERE) + skew_ns)
    return replace(cells, actions=replace(cells.actions, end=later))
