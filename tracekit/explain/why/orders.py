"""Derives the linearizations of some keys.

Each is replayed against the model before anything is said about it.
"""

from bisect import bisect_left
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.corrected_clocks import correct_clocks
from tracekit.checks.consistency.findings import Findings
from tracekit.checks.consistency.history import history_of
from tracekit.checks.consistency.linearizability import methods, readings, registers, skewed
from tracekit.checks.consistency.linearizability.check import find_unclear
from tracekit.checks.consistency.linearizability.picture import place_points
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.linearizability.search.timeline import previous
from tracekit.checks.consistency.linearizability.search.transitions import STEPS_PER_CALL
from tracekit.checks.consistency.missing_starts import find_unknown_starts, with_starts
from tracekit.checks.consistency.subhistories import (
    Subhistories,
    each_key,
    of_keys,
    select_entries,
    split_by_key,
)
from tracekit.execution import Budget, Execution
from tracekit.history.models import ANY, COMPUTED, Values
from tracekit.history.models.alarm import OutOfTime
from tracekit.history.operations import BEGINNING, NEVER

STEPS_PER_ENTRY = 400
"""The budget steps for following and replaying one operation in Python."""
STEPS_PER_ELEMENT = 5
SMALL_STATE = 200
"""A replay keeps every state. One with more elements than this ends it if the budget is spent."""


@immutable
class Linearization:
    """One key's operations in an order that fits the model, real time and each client's own order.

    Attributes
    ----------
    part: the operations that take effect, in that order.
    states: int64, shape (k + 1,): the code of the state before each of them, and after the last.
    is_prefix: whether it covers only the time before a violation of the key.
    """

    part: Subhistories
    states: Int64
    is_prefix: bool

    @cached_property
    def updates(self) -> memoryview:
        """The positions of the operations that may change the state."""
        return _as_integers(np.flatnonzero(self.part.actions.effect != ANY))

    @cached_property
    def operations(self) -> memoryview:
        """The operation at each position."""
        return _as_integers(self.part.actions.operation)

    @cached_property
    def points(self) -> Int64:
        """Shape (k,): when each operation takes effect.

        A point is later than its response only if the order needs the skew that the clocks may have.
        """
        actions = self.part.actions
        last_time = np.where(actions.end == NEVER, actions.start, actions.end).max(
            initial=BEGINNING
        )
        return place_points(actions.start, np.minimum(actions.end, last_time))

    def describe_state(self, position: int) -> str:
        """The state before a position. It is empty where the model keeps only a part of the state."""
        values = self.part.actions.values
        code = int(self.states[position])
        choice = self.part.history.choice_or_default
        if isinstance(values, Values):
            return "" if code in values.unseen else values.text(code)
        partial = (
            choice.specification is None or choice.specification.narrow or choice.initial == "any"
        )
        if partial or choice.model.name in ("unique-ids", "bank", "echo"):
            return ""
        return values.text(code)

    @cached_property
    def _by_operation(self) -> tuple[memoryview, memoryview]:
        order = order_by(self.part.actions.operation)
        return _as_integers(self.part.actions.operation[order]), _as_integers(order)

    def position(self, operation: int) -> int | None:
        """Where an operation takes effect, or None if it does not."""
        operations, positions = self._by_operation
        at = bisect_left(operations, operation)
        return positions[at] if at < len(operations) and operations[at] == operation else None


def _as_integers(array: Int64) -> memoryview:
    """A view that gives Python integers, much faster than the array would."""
    return np.ascontiguousarray(array).data


def timed_subhistories(execution: Execution) -> Subhistories | None:
    """The keys that the check can judge, with the times under which it lets a run hold.

    Use `execution.derive`.
    """
    operations = execution.operations
    if execution.derive(find_unknown_starts).any():
        execution = with_starts(execution, longest=False)
    elif (
        operations.real_time.refuted
        and (corrected := execution.derive(correct_clocks))
        and corrected[1]
    ):
        execution = corrected[1]
    history = execution.derive(history_of)
    if history.choice is None or history.skew is None:
        return None
    subhistories = split_by_key(history)
    return of_keys(subhistories, ~find_unclear(subhistories).keys)


def linearize(
    subhistories: Subhistories, until: Mapping[int, int], budget: Budget
) -> dict[int, Linearization]:
    """The linearizations of those keys that have one which the budget allows to find.

    until: for each key, the time up to which a prefix is enough if the key is violated later.
    """
    keys = _affordable(subhistories, isin(np.arange(len(subhistories)), list(until)), budget)
    judgement = readings.judge_all_readings(
        replace(of_keys(subhistories, keys), with_orders=True), budget
    )
    findings = judgement.found
    linearizations = {}
    for reading in (judgement.subhistories, *(other for other, _ in judgement.others)):
        for key, part in each_key(reading):
            if judgement.at(key) is not reading or key in findings.undecided or not keys[key]:
                continue
            broken = findings.broken.get(key)
            if broken is None:
                linearization = _find(part, findings.orders.get(key), False, budget)
            elif subhistories.history.skew:
                continue
            else:
                end = min(until[key], int(part.history.operations.end[broken.breaks]) - 1)
                linearization = _find(prefix(part, end), None, True, budget)
            if linearization is not None:
                linearizations[key] = linearization
    return linearizations


def _affordable(subhistories: Subhistories, keys: Bool, budget: Budget) -> Bool:
    """Charges for the keys that need Python for each operation, shortest first.

    It drops those that cost too much.
    """
    sizes = subhistories.sizes
    slow = np.flatnonzero(keys & ~registers.written_once(of_keys(subhistories, keys)))
    keys = keys.copy()
    for key in slow[order_by(sizes[slow])].tolist():
        steps = int(sizes[key]) * STEPS_PER_ENTRY
        keys[key] = Budget(budget.seconds, budget.steps + 2 * steps).left >= 0
        budget.take(steps if keys[key] else 0)
    return keys


def prefix(part: Subhistories, end: int) -> Subhistories:
    """The operations that had started by some time.

    Those that were still open need not take effect.
    """
    part = select_entries(part, part.actions.start <= end)
    return replace(
        part,
        actions=replace(
            part.actions, end=np.where(part.actions.end > end, NEVER, part.actions.end)
        ),
    )


def _find(
    part: Subhistories, known: Int64 | None, is_prefix: bool, budget: Budget
) -> Linearization | None:
    """Tries the check's own order, then its methods on this key alone, and then the search.

    The search always keeps an order.
    """
    part = replace(part, with_orders=True)
    ordered = skewed.with_program_order(skewed.widen(part, part.history.skew or 0))[0]
    attempts: list[Callable[[], Findings]] = [
        lambda: Findings(orders={} if known is None else {0: known}),
        lambda: methods.judge(part, budget),
        lambda: exhaustive.decide(part, budget),
        lambda: exhaustive.decide(ordered, budget),
    ]
    for attempt in attempts:
        operations = attempt().orders.get(0)
        if operations is None:
            continue
        order = _entries(part, operations)
        if order is not None and _keeps_order(ordered, order):
            in_order = select_entries(part, order)
            states = _replay(in_order, budget)
            if states is not None:
                return Linearization(in_order, states, is_prefix)
    return None


def _entries(part: Subhistories, operations: Int64) -> Int64 | None:
    """The entries for an order of operations. A drain has several, which are taken in turn."""
    operation_of = part.actions.operation
    by_operation = order_by(operations)
    ascending = operations[by_operation]
    entries = (
        np.searchsorted(operation_of, ascending)
        + np.arange(len(ascending))
        - np.searchsorted(ascending, ascending)
    )
    if (entries >= len(operation_of)).any() or (operation_of[entries] != ascending).any():
        return None
    order = np.empty(len(entries), np.int64)
    order[by_operation] = entries
    return order


def _keeps_order(ordered: Subhistories, order: Int64) -> bool:
    """Whether an order has every completed operation, and respects real time and program order."""
    actions = ordered.actions
    predecessor = previous(ordered)[order]
    position = np.full(len(actions.end), -1)
    position[order] = np.arange(len(order))

    has_all_completed = (position[actions.end != NEVER] >= 0).all()
    if not has_all_completed:
        return False

    # No operation may end before one that is ordered earlier starts.
    latest_start = np.maximum.accumulate(actions.start[order])
    if not (latest_start <= actions.end[order]).all():
        return False

    follows_predecessor = position[predecessor] < position[order]
    return bool(follows_predecessor[predecessor >= 0].all())


def _replay(part: Subhistories, budget: Budget) -> Int64 | None:
    """The states that the model goes through, or None if it refuses an operation."""
    actions = part.actions
    initial = int(part.initial[0])
    if (
        actions.calls is None
        and part.history.choice_or_default.initial == "any"
        and len(actions.equals)
    ):
        early = actions.equals[: 1 + int(np.argmax(concat(actions.effect != ANY, True)))]
        initial = int(concat(early[early != ANY], initial)[0])
    if (actions.argument != ANY).any():
        try:
            states = _follow_steps(part, initial, budget)
        except OutOfTime:
            return None
        if states is None:
            return None
    else:
        effects = concat(initial, actions.effect)
        states = effects[
            np.maximum.accumulate(np.where(effects != ANY, np.arange(len(effects)), 0))
        ]

    before = states[:-1]
    fits = (
        (actions.equals == ANY) | (actions.equals == before) | (actions.or_equals == before)
    ) & (actions.differs != before)
    return states if fits.all() else None


def _follow_steps(part: Subhistories, initial: int, budget: Budget) -> Int64 | None:
    """One path through the states of a model that may allow several after a call."""
    actions = part.actions
    layers = [{initial: initial}]
    for effect, argument in zip(actions.effect.tolist(), actions.argument.tolist(), strict=True):
        if effect == COMPUTED or actions.calls is not None:
            layer = {
                after: state
                for state in layers[-1]
                for after in actions.values.successors(state, argument)
            }
        else:
            layer = {state if effect == ANY else effect: state for state in layers[-1]}
        budget.take(STEPS_PER_CALL * max(len(layer) - 1, 0))
        size = sum(map(actions.values.size, layer))
        budget.take(STEPS_PER_ELEMENT * size)
        is_costly = len(layer) > 1 or size > SMALL_STATE
        if not layer or (is_costly and budget.left < 0):
            return None
        layers.append(layer)

    path = [next(iter(layers[-1]))]
    for layer in layers[:0:-1]:
        path.append(layer[path[-1]])
    return np.array(path[::-1], np.int64)
