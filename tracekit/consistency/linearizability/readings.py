"""Judges objects whose initial state or model the recording leaves open.

Each object is first judged under the natural reading: it began empty, and a queue is FIFO. A violation counts only if
it remains under every other reading as well.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.consistency.findings import Findings
from tracekit.consistency.linearizability import registers, skewed
from tracekit.consistency.linearizability.methods import judge
from tracekit.consistency.linearizability.search import exhaustive
from tracekit.consistency.subhistories import (
    Subhistories,
    assume_initial_values,
    expect_failed_writes,
    first_update_times,
    infer_initial_values,
    of_keys,
    select_entries,
    split_by_key,
    with_unknown_initial_values,
    without_unobserved,
)
from tracekit.execution import Budget
from tracekit.history.models import ANY, Choice, parse_model
from tracekit.history.models.choice import Chosen
from tracekit.history.models.steps import States

INITIAL_VALUES_BUDGET_S = 3.0
"""The budget for trying other initial values of registers."""

ONLY_READS = Statement(
    Why.EVENTS_MISSING,
    "only reads are recorded, and they differ: who wrote is not known (--model NAME judges them all the same)",
)
"""The reason when a history has only reads and the user named no model."""


@immutable
class Judgement:
    """The findings under all readings that were tried.

    Attributes
    ----------
    reasons: why the keys without a violation cannot be said to hold.
    assumes: what the findings rest on.
    others: the subhistories of each later reading, with a mask of the keys that it applies to.
    """

    subhistories: Subhistories
    found: Findings
    reasons: tuple[Statement, ...] = ()
    assumes: tuple[Statement, ...] = ()
    others: tuple[tuple[Subhistories, Bool], ...] = ()

    def at(self, key: int) -> Subhistories:
        """The subhistories under the reading that decided a key."""
        return next((subhistories for subhistories, keys in self.others[::-1] if keys[key]), self.subhistories)

    def read_as(
        self, choice: Choice, keys: Bool, budget: Budget, only_excused: bool = False
    ) -> tuple[Judgement, list[int]]:
        """Judges some keys again under another model. Returns the new findings, and the keys that no longer fail.

        only_excused: whether keys that still fail keep their earlier findings.
        """
        subhistories = split_by_key(replace(self.subhistories.history, choice=choice))
        again = _judge_one_reading(of_keys(subhistories, keys), budget, began_late=False)
        excused = [key for key in np.flatnonzero(keys).tolist() if key not in again.found.broken]
        if only_excused:
            keys = isin(np.arange(len(subhistories)), excused)
            again = replace(again, found=replace(again.found, broken={}))
        others = (*self.others, (again.subhistories, keys))
        return replace(self, found=self.found.instead(keys, again.found), others=others), excused


def judge_all_readings(subhistories: Subhistories, budget: Budget, began_late: bool) -> Judgement:
    """Judges every key. began_late: whether the first events are missing, which makes initial states unknown."""
    result, choice = _judge_one_reading(subhistories, budget, began_late), subhistories.history.choice
    assert choice is not None, "judged under a model"
    if result.found.broken and choice.initial is None and not began_late:
        keys = _broken_by_early_operation(result)
        if keys.any():
            result, excused = result.read_as(replace(choice, initial="any"), keys, budget)
            if excused:
                statement = assume_initial_values(result.subhistories, result.others[-1][0].initial, excused)
                if statement.code is Assumed.INITIAL_VALUE:
                    result = replace(result, assumes=(statement,))
                else:
                    result = replace(result, reasons=(*result.reasons, statement))
    if result.found.broken and subhistories.history.only_read:
        return replace(result, found=replace(result.found, broken={}), reasons=(*result.reasons, ONLY_READS))
    weaker, keys = choice.model.weaker, isin(np.arange(len(subhistories)), list(result.found.broken))
    if keys.any() and weaker and choice.origin is Chosen.INFERRED and _consumers(subhistories) > 1:
        result, excused = result.read_as(parse_model(weaker, origin=Chosen.INFERRED), keys, budget, only_excused=True)
        if excused:
            name = choice.model.name
            why = f"what came out of {subhistories.listed(excused)} fits a {weaker}, but no {name}: say which it is,"
            reason = Statement(Why.AMBIGUOUS, f"{why} --model {weaker} or --model {name}")
            result = replace(result, reasons=(*result.reasons, reason))
    return result


def _consumers(subhistories: Subhistories) -> int:
    """The number of clients that dequeued. With several consumers, a queue is rarely meant to be FIFO."""
    calls, of = subhistories.calls, subhistories.actions.operation
    takes = calls.function == (calls.functions.index("dequeue") if "dequeue" in calls.functions else -1)
    return len(unique(subhistories.history.operations.process[of[takes]]))


def _judge_one_reading(subhistories: Subhistories, budget: Budget, began_late: bool) -> Judgement:
    choice = subhistories.history.choice
    if isinstance(subhistories.actions.values, States):
        subhistories.actions.values.seconds_left = lambda: budget.left
    if began_late:
        subhistories = with_unknown_initial_values(subhistories)
    subhistories = without_unobserved(subhistories)
    findings = judge(subhistories, budget, numbered=not began_late)
    if choice is not None and choice.initial == "any" and subhistories.actions.calls is None:
        findings = _try_initial_values(subhistories, findings)
    confirmed, reasons = skewed.allow_for_skew(subhistories, findings, subhistories.history.skew, budget)
    return Judgement(subhistories, confirmed, tuple(reasons))


def _try_initial_values(subhistories: Subhistories, findings: Findings) -> Findings:
    """Tries other initial values for the broken registers, including values that were also written later."""
    a, key, first, budget = (
        subhistories.actions,
        subhistories.key,
        infer_initial_values(subhistories),
        Budget(INITIAL_VALUES_BUDGET_S),
    )
    early = (a.equals != ANY) & (a.start <= first_update_times(subhistories)[key]) & ~expect_failed_writes(subhistories)
    by_key = order_by(key)
    bounds = np.searchsorted(key[by_key], np.arange(len(subhistories) + 1))
    orders = dict[int, Int64]()
    for one in [key for key in findings.broken if first[key] == ANY]:
        if budget.left < 0:
            break
        entries = by_key[bounds[one] : bounds[one + 1]]
        part = replace(
            select_entries(subhistories, entries), key=np.zeros(len(entries), np.int64), names=[subhistories.names[one]]
        )
        for value in unique(a.equals[entries[early[entries]]]):
            again = exhaustive.decide(replace(part, initial=np.array([value])), budget)
            if not again.broken and not again.undecided:
                orders[one] = again.orders.get(0, entries[:0])
                break
    return findings.instead(isin(np.arange(len(subhistories)), list(orders)), Findings(orders=orders))


def _broken_by_early_operation(result: Judgement) -> Bool:
    """Shape (keys,): the keys that are broken by an operation that may have come before every update."""
    subhistories, operations = result.subhistories, result.subhistories.history.operations
    keys: Bool = np.zeros(len(subhistories), np.bool_)
    if subhistories.actions.calls is None:
        keys[list(result.found.broken)] = True
        keys &= _may_have_other_initial(of_keys(subhistories, keys))
        return keys
    if subhistories.history.model.begins is None:
        return keys
    changed, changes = first_update_times(subhistories), subhistories.actions.effect != ANY
    for key, broken in result.found.broken.items():
        if subhistories.history.skew is None or operations.start[broken.breaks] <= changed[key]:
            of = subhistories.actions.operation[changes & (subhistories.key == key)]
            own = of[operations.process[of] == operations.process[broken.breaks]]
            keys[key] = not (operations.row[own] < operations.row[broken.breaks]).any()
    return keys


def _may_have_other_initial(subhistories: Subhistories) -> Bool:
    """Shape (keys,): the broken registers for which another initial value might help."""
    a, first = subhistories.actions, infer_initial_values(subhistories)
    early = (a.equals != ANY) & (a.start <= first_update_times(subhistories)[subhistories.key])
    doubtful = (first == ANY) & subhistories.having(
        early & (a.equals != subhistories.initial[subhistories.key]) & ~expect_failed_writes(subhistories)
    )
    if subhistories.history.skew == 0:
        # Only early reads can see the initial value, so a key that fails without them fails anyway.
        late = (doubtful & registers.written_once(subhistories))[subhistories.key] & ~early
        doubtful[list(registers.decide(select_entries(subhistories, late)).broken)] = False
    other: Bool = np.where(first != ANY, first != subhistories.initial, doubtful)
    return other
