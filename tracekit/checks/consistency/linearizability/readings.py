"""Judges objects whose initial state or model the recording leaves open.

Each object is first judged under the natural reading: it began empty, and a queue is FIFO. A broken
key is judged again under the more lenient readings that the history points to (see
`tracekit.checks.consistency.initial`).
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.consistency.findings import Findings
from tracekit.checks.consistency.initial import (
    assumed_empty,
    doubtful,
    empty_or_occupied,
    first_reads,
)
from tracekit.checks.consistency.linearizability import skewed
from tracekit.checks.consistency.linearizability.methods import judge
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.subhistories import (
    Subhistories,
    expect_failed_writes,
    first_update_times,
    infer_initial_values,
    of_keys,
    select_entries,
    split_by_key,
    without_unobserved,
)
from tracekit.execution import Budget
from tracekit.history.models import ABSENT, ANY, Choice, parse_model
from tracekit.history.models.choice import Chosen
from tracekit.history.models.steps import States
from tracekit.history.operations import NEVER
from tracekit.trace.provenance.guesses import Guess

INITIAL_VALUES_BUDGET_S = 3.0
"""The budget for trying other initial values of registers."""

ONLY_READS = Statement(
    Why.EVENTS_MISSING,
    "only reads are recorded, and they differ, so the writes must be missing (--model NAME checks "
    "them anyway)",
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
        return next(
            (subhistories for subhistories, keys in self.others[::-1] if keys[key]),
            self.subhistories,
        )

    def read_as(
        self, subhistories: Subhistories, keys: Bool, budget: Budget, only_excused: bool = False
    ) -> tuple[Judgement, list[int]]:
        """Judges some keys again under another reading.

        Returns the new findings, and the keys that no longer fail.

        only_excused: whether keys that still fail keep their earlier findings.
        """
        again = _judge_one_reading(of_keys(subhistories, keys), budget)
        excused = [key for key in np.flatnonzero(keys).tolist() if key not in again.found.broken]
        if only_excused:
            keys = isin(np.arange(len(subhistories)), excused)
            again = replace(again, found=replace(again.found, broken={}))
        others = (*self.others, (again.subhistories, keys))
        return replace(self, found=self.found.instead(keys, again.found), others=others), excused


def judge_all_readings(subhistories: Subhistories, budget: Budget) -> Judgement:
    """Judges every key."""
    result = _judge_one_reading(subhistories, budget)
    choice = subhistories.history.choice
    assert choice is not None, "judged under a model"
    result = replace(result, assumes=assumed_empty(choice))
    if result.found.broken and choice.initial is None and choice.model.empty:
        of_registers = subhistories.actions.calls is None
        if of_registers:
            result = _as_first_read(result, budget)
        else:
            result = _as_filled(result, choice, budget)
    if result.found.broken and subhistories.history.only_read:
        return replace(
            result, found=replace(result.found, broken={}), reasons=(*result.reasons, ONLY_READS)
        )

    weaker = choice.model.weaker
    keys = isin(np.arange(len(subhistories)), list(result.found.broken))
    if keys.any() and weaker and choice.origin is Chosen.INFERRED and _consumers(subhistories) > 1:
        as_weaker = split_by_key(
            replace(subhistories.history, choice=parse_model(weaker, origin=Chosen.INFERRED))
        )
        result, excused = result.read_as(as_weaker, keys, budget, only_excused=True)
        if excused:
            name = choice.model.name
            why = f"the results from {subhistories.listed(excused)} fit a {weaker} but not a {name}"
            step = f"choose one: --model {name} if their order matters; --model {weaker} if not"
            reason = Statement(Why.AMBIGUOUS, why).with_step(step)
            result = replace(result, reasons=(*result.reasons, reason))
    return result


def _consumers(subhistories: Subhistories) -> int:
    """The number of clients that dequeued.

    With several consumers, a queue is rarely meant to be FIFO.
    """
    calls = subhistories.calls
    operation_of = subhistories.actions.operation
    takes = calls.function == (
        calls.functions.index("dequeue") if "dequeue" in calls.functions else -1
    )
    return len(unique(subhistories.history.operations.process[operation_of[takes]]))


def _judge_one_reading(subhistories: Subhistories, budget: Budget) -> Judgement:
    choice = subhistories.history.choice
    if isinstance(subhistories.actions.values, States):
        subhistories.actions.values.seconds_left = lambda: budget.left
    subhistories = without_unobserved(subhistories)
    findings = judge(subhistories, budget)
    if choice is not None and choice.initial == "any" and subhistories.actions.calls is None:
        findings = _try_initial_values(subhistories, findings)
    confirmed, reasons = skewed.allow_for_skew(
        subhistories, findings, subhistories.history.skew, budget
    )
    return Judgement(subhistories, confirmed, tuple(reasons))


def _try_initial_values(subhistories: Subhistories, findings: Findings) -> Findings:
    """Tries other initial values for the broken registers, including values also written later."""
    actions = subhistories.actions
    key = subhistories.key
    first = infer_initial_values(subhistories)
    budget = Budget(INITIAL_VALUES_BUDGET_S)
    early = (
        (actions.equals != ANY)
        & (actions.start <= first_update_times(subhistories)[key])
        & ~expect_failed_writes(subhistories)
    )
    by_key = order_by(key)
    bounds = np.searchsorted(key[by_key], np.arange(len(subhistories) + 1))
    orders = dict[int, Int64]()
    for one in [key for key in findings.broken if first[key] == ANY]:
        if budget.left < 0:
            break
        entries = by_key[bounds[one] : bounds[one + 1]]
        part = replace(
            select_entries(subhistories, entries),
            key=np.zeros(len(entries), np.int64),
            names=[subhistories.names[one]],
        )
        for value in unique(actions.equals[entries[early[entries]]]):
            again = exhaustive.decide(replace(part, initial=np.array([value])), budget)
            if not again.broken and not again.undecided:
                orders[one] = again.orders.get(0, entries[:0])
                break
    return findings.instead(
        isin(np.arange(len(subhistories)), list(orders)), Findings(orders=orders)
    )


def _as_first_read(result: Judgement, budget: Budget) -> Judgement:
    """Judges the broken registers again with the initial values that their first reads point to."""
    subhistories = split_by_key(result.subhistories.history)
    first = first_reads(subhistories)
    keys = (first.values != ABSENT) & isin(np.arange(len(subhistories)), list(result.found.broken))
    if not keys.any():
        return _as_occupied(result)
    result, excused = result.read_as(replace(subhistories, initial=first.values), keys, budget)
    if not excused:
        return replace(result, assumes=())
    return _resting_on(first.guess(isin(np.arange(len(subhistories)), excused)), result)


def _as_occupied(result: Judgement) -> Judgement:
    """Doubts the empty start if each broken key was found to exist before any write of it.

    A refused setnx shows that, for example.
    """
    subhistories = result.subhistories
    keys = list(result.found.broken)
    actions = subhistories.actions
    first_write = np.full(len(subhistories), NEVER)
    np.minimum.at(
        first_write,
        subhistories.key[actions.effect > ABSENT],
        actions.start[actions.effect > ABSENT],
    )
    is_occupied = subhistories.having(
        (actions.differs == ABSENT) & (actions.end < first_write[subhistories.key])
    )
    if not is_occupied[keys].all() or subhistories.having(actions.equals == ABSENT)[keys].any():
        return result

    return replace(
        result,
        assumes=(
            empty_or_occupied(subhistories.history.choice_or_default, subhistories.listed(keys)),
        ),
    )


def _as_filled(result: Judgement, choice: Choice, budget: Budget) -> Judgement:
    """Judges objects again with any initial state.

    This applies if they are broken by an operation that may precede every update.
    """
    subhistories = result.subhistories
    operations = result.subhistories.history.operations
    keys: Bool = np.zeros(len(subhistories), np.bool_)
    changed = first_update_times(subhistories)
    changes = subhistories.actions.effect != ANY
    for key, broken in result.found.broken.items():
        if subhistories.history.skew is None or operations.start[broken.breaks] <= changed[key]:
            updates = subhistories.actions.operation[changes & (subhistories.key == key)]
            own = updates[operations.process[updates] == operations.process[broken.breaks]]
            keys[key] = not (operations.row[own] < operations.row[broken.breaks]).any()
    if not keys.any():
        return result
    filled = split_by_key(replace(subhistories.history, choice=replace(choice, initial="any")))
    result, excused = result.read_as(filled, keys, budget)
    if not excused:
        return result
    return _resting_on(doubtful(choice, subhistories.listed(excused), None), result)


def _resting_on(guess: Guess, result: Judgement) -> Judgement:
    """A violation that survives the most lenient initial values needs no comparison with others."""
    return replace(result, assumes=(guess.with_alternatives(()) if result.found.broken else guess,))
