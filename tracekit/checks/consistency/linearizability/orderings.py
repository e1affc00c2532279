"""Finds the real-time orderings between sources without which a violated key might be correct.

A witness shows the operations that explain a violation, but it may depend on others::

    ann    |-write 1-|   |-write 2-|               |-write 1-|
    bob                              |-read 1-|

The read is stale only if it also ended before the second write of 1 began. So `with_orderings`
tests ever larger parts of the key. Each part allows more orders than the key, and the first that is
still violated gives the orderings.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin, order_by
from tracekit.checks.consistency.linearizability import methods
from tracekit.checks.consistency.linearizability.search.core import relax
from tracekit.checks.consistency.subhistories import (
    Subhistories,
    select_entries,
    without_unobserved,
)
from tracekit.execution import Budget
from tracekit.history.models import ANY, COMPUTED
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.order.physical_clocks.clock_sources import Ordering, Sources
from tracekit.results import ORDERINGS, Violation

NEIGHBORS = 16
"""How many operations around a witness are added to it, if it proves nothing by itself."""
MAX_WHOLE = 200
"""A key with more operations has too many orderings to list them all."""
BUDGET_S = 0.1


def with_orderings(violation: Violation, key: Subhistories) -> Violation:
    """Adds the `ORDERINGS` to a violation of one key, if they can be found."""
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
    for neighbor in neighbors.tolist() if part else ():
        is_kept[neighbor] = False
        smaller = _violated_part(key, is_kept)
        is_kept[neighbor] = smaller is None
        part = smaller or part
    return part


def _violated_part(key: Subhistories, is_shown: Bool) -> Subhistories | None:
    for part, quicker in _parts(key, is_shown):
        if methods.judge(quicker, Budget(BUDGET_S)).broken:
            return part
    return None


def _parts(key: Subhistories, is_shown: Bool) -> Iterator[tuple[Subhistories, Subhistories]]:
    """Yields lenient versions of a key, each with an equivalent one that is quicker to judge."""
    actions = key.actions
    witness = without_unobserved(relax(key, ~is_shown))
    yield witness, witness

    needs_all_writes = ((actions.differs != ANY) & is_shown) | (actions.effect == COMPUTED)
    if actions.calls is not None or needs_all_writes.any():
        return

    # Keep the other writes of the values that the witness expects. Each is stretched as far as it
    # can be without changing its order with the witness, so their own order no longer matters.
    starts = np.sort(concat(actions.start[is_shown], NEVER))
    ends = np.sort(concat(BEGINNING - 1, actions.end[is_shown]))
    start = ends[np.searchsorted(ends, actions.start) - 1] + 1
    end = starts[np.minimum(np.searchsorted(starts, actions.end, "right"), len(starts) - 1)]
    stretched = replace(
        actions,
        start=np.where(is_shown, actions.start, start),
        end=np.where(is_shown, actions.end, np.where(end == NEVER, NEVER, end - 1)),
        **{
            guard: np.where(is_shown, getattr(actions, guard), ANY)
            for guard in ("equals", "or_equals", "differs")
        },
    )
    expected = concat(actions.equals[is_shown], actions.or_equals[is_shown])
    is_kept = is_shown | (isin(actions.effect, expected) & (actions.effect != ANY))

    # Each operation of the witness can use only one of several equal writes.
    alike = combine_codes(stretched.effect, stretched.start, stretched.end)
    order = order_by(alike)
    rank = np.empty(len(alike), np.int64)
    rank[order] = np.arange(len(alike)) - np.searchsorted(alike[order], alike[order])
    is_needed = is_shown | (rank <= is_shown.sum())
    lenient = replace(key, actions=stretched)
    yield select_entries(lenient, is_kept), select_entries(lenient, is_kept & is_needed)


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
