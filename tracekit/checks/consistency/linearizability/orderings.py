"""Finds the real-time orderings between sources without which a violated key might be correct.

A witness shows the operations that explain a violation, but it may depend on others::

    ann    |-write 1-|   |-write 2-|               |-write 1-|
    bob                              |-read 1-|

The read is stale only if it also ended before the second write of 1 began. So `with_orderings`
tests ever larger parts of the key. Each part allows more orders than the key, and the first that is
still violated gives the orderings.
"""

from dataclasses import replace
from itertools import batched
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin, order_by, ordinals
from tracekit.checks.consistency.linearizability import methods
from tracekit.checks.consistency.linearizability.search import exhaustive
from tracekit.checks.consistency.linearizability.search.core import relax
from tracekit.checks.consistency.subhistories import (
    Subhistories,
    select_entries,
    without_unobserved,
)
from tracekit.execution import Budget
from tracekit.history.models import ANY, COMPUTED, States
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.order.physical_clocks.clock_sources import Ordering, Sources
from tracekit.results import ORDERINGS, Violation

NEIGHBORS = 64
"""How many operations around a witness are added to it, if it proves nothing by itself."""
MAX_WHOLE = 200
"""A key with more operations has too many orderings to list them all."""
BUDGET_S = 0.1


def with_orderings(violation: Violation, key: Subhistories) -> Violation:
    """Adds the `ORDERINGS` to a violation of one key, if they can be found."""
    if violation.anomaly == "unwritten-value" and len(violation.events) == 1:
        return replace(violation, facts={**violation.facts, ORDERINGS: []})
    operations = key.history.operations
    operation = key.actions.operation
    rows = [key.history.execution.trace.row(event.event) for event in violation.events]
    is_shown = isin(operations.invoke[operation], rows) | isin(
        operations.completion[operation], rows
    )

    part = _violated_part(key, is_shown) or _violated_with_neighbors(key, is_shown)
    if part is None and len(operation) > MAX_WHOLE:
        return violation
    return replace(violation, facts={**violation.facts, ORDERINGS: _list_orderings(part or key)})


def _violated_with_neighbors(key: Subhistories, is_shown: Bool) -> Subhistories | None:
    """Adds the operations that began just before the witness ended, and keeps those it needs."""
    start, end = key.actions.start, key.actions.end
    earlier = np.flatnonzero(~is_shown & (start <= end[is_shown & (end != NEVER)].max(initial=0)))
    neighbors = earlier[order_by(start[earlier])][-NEIGHBORS:]
    is_kept = is_shown | isin(np.arange(len(start)), neighbors)
    part = _violated_part(key, is_kept)
    for size in (16, 4, 1) if part else ():
        for some in batched(neighbors[is_kept[neighbors]].tolist(), size, strict=False):
            fewer = is_kept & ~isin(np.arange(len(start)), some)
            if smaller := _violated_part(key, fewer):
                is_kept, part = fewer, smaller
    return part


def _violated_part(key: Subhistories, is_shown: Bool) -> Subhistories | None:
    """Returns a lenient version of a key that is still violated, if the shown operations give one."""
    alone = without_unobserved(relax(key, ~is_shown))
    if methods.judge(alone, Budget(BUDGET_S)).broken:
        return alone

    is_helper = _find_helpers(key, is_shown)
    if is_helper is None:
        return None
    lenient = _stretch(key, is_shown)
    actions = lenient.actions

    # Many equal updates would only slow the search.
    is_needed = is_helper & (actions.start <= key.actions.end[is_shown].max())
    if key.history.model.name == "counter":
        # The order of those that precede the witness does not change their sum.
        is_before = key.actions.end < key.actions.start[is_shown].min()
        start = np.where(is_before, key.actions.start, actions.start)
        actions = replace(
            actions, start=start, end=np.where(is_before, key.actions.end, actions.end)
        )
    else:
        # Each operation of the witness can use only one of them.
        alike = combine_codes(actions.effect, actions.argument, actions.start, actions.end)
        is_needed[ordinals(alike) > is_shown.sum()] = False

    quicker = select_entries(replace(key, actions=actions), is_shown | is_needed)
    if exhaustive.decide(quicker, Budget(BUDGET_S)).broken:
        return select_entries(lenient, is_shown | is_helper)
    return None


def _find_helpers(key: Subhistories, is_shown: Bool) -> Bool | None:
    """Returns the other updates that could explain the shown results; None for most models."""
    actions = key.actions
    calls = actions.calls
    is_other_update = ~is_shown & (actions.effect != ANY)
    if calls is None:
        if (actions.differs[is_shown] != ANY).any() or (actions.effect == COMPUTED).any():
            return None
        expected = concat(actions.equals[is_shown], actions.or_equals[is_shown])
        return is_other_update & isin(actions.effect, expected)

    model = key.history.model.name
    if model == "set" and not calls.are_to("read")[is_shown].any():
        return is_other_update & isin(calls.given, calls.given[is_shown])
    return is_other_update if model in ("set", "counter") else None


def _stretch(key: Subhistories, is_shown: Bool) -> Subhistories:
    """Drops the results of the other operations, and makes them as long as the shown ones allow.

    Their order with the shown operations stays the same, and no other order is left to matter.
    """
    actions = key.actions
    starts = np.sort(concat(actions.start[is_shown], NEVER))
    ends = np.sort(concat(BEGINNING - 1, actions.end[is_shown]))
    previous_end = ends[np.searchsorted(ends, actions.start) - 1]
    next_start = starts.take(np.searchsorted(starts, actions.end, "right"), mode="clip")
    loose = {
        "start": previous_end + 1,
        "end": np.where(next_start == NEVER, NEVER, next_start - 1),
        **dict.fromkeys(("equals", "or_equals", "differs"), np.full(len(is_shown), ANY)),
    }
    if isinstance(actions.values, States):
        loose["argument"] = actions.values.without_result(actions.argument)
    columns: dict[str, Any] = {
        name: np.where(is_shown, getattr(actions, name), column) for name, column in loose.items()
    }
    return replace(key, actions=replace(actions, **columns))


def _list_orderings(part: Subhistories) -> list[Ordering]:
    """Lists the orderings by the part's times, with the gaps that the history's times give them."""
    history = part.history
    operations = history.operations
    operation = part.actions.operation
    source = Sources.of(history.execution.trace).of_process[operations.process[operation]]

    # Of one source's operations with equal times in the part, only the nearest can bind.
    last = _first_of_each(combine_codes(source, part.actions.end), -operations.end[operation])
    first = _first_of_each(combine_codes(source, part.actions.start), operations.start[operation])
    earlier, later = np.nonzero(part.actions.end[last, None] < part.actions.start[first])
    return history.orderings(operation[last[earlier]], operation[first[later]])


def _first_of_each(group: Int64, rank: Int64) -> Int64:
    order = order_by(rank)
    return order[np.unique(group[order], return_index=True)[1]]
