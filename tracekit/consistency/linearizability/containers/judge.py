"""Containers into which no element goes twice: queues, stacks, priority queues, and sets, in O(n log n).

After Lee & Mathur, Efficient decrease-and-conquer linearizability monitoring, OOPSLA 2025 (arXiv 2410.04581): take away
an element whose operations find a place in every linearization of the others, until none is left or none can be found.
What is left over here, a key may still be decided by the search: removals that were never answered and may have taken
anything, elements seen at the top of a stack, members that were added twice.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, isin
from tracekit.consistency.cells import Cells, selected
from tracekit.consistency.findings import Findings
from tracekit.consistency.linearizability.containers import bag as containers_bag
from tracekit.consistency.linearizability.containers import priority as containers_priority
from tracekit.consistency.linearizability.containers import queue as containers_queue
from tracekit.consistency.linearizability.containers import set as containers_set
from tracekit.consistency.linearizability.containers import stack as containers_stack
from tracekit.consistency.linearizability.containers.elements import elements_of, roles
from tracekit.history.models import ABSENT, UNANSWERED

METHODS = {
    "bag": containers_bag.decide,
    "queue": containers_queue.decide,
    "stack": containers_stack.decide,
    "priority-queue": containers_priority.decide,
}
"""By model, what judges elements of which each has a place."""


def decidable(cells: Cells) -> Bool:
    """Shape (keys,): which keys `decide` may be asked about. O(n log n)."""
    model = cells.history.model.name
    filled = cells.history.choice is not None and cells.history.choice.filled
    if cells.program is not None or filled or model not in (*METHODS, "set"):
        return np.zeros(len(cells), np.bool_)
    if model == "set":
        return _sets(cells)
    calls = cells.calls
    if model == "bag" and "nack" in calls.functions:
        return np.zeros(len(cells), np.bool_)
    inserting, removing, empty = roles(cells)
    odd = inserting & (calls.given == ABSENT)
    if model == "stack":
        odd |= ~inserting & ~removing & ~empty
    return ~cells.having(odd) & ~_twice(cells, inserting)


def _sets(cells: Cells) -> Bool:
    calls, role = cells.calls, containers_set.roles(cells)
    odd = ~(role.adds | role.removes | role.there | role.absent)
    truths = [calls.values.codes[text] for text in ("true", "false") if text in calls.values.codes]
    odd |= isin(calls.given, truths)
    return ~cells.having(odd) & ~_twice(cells, role.adds) & ~_twice(cells, role.removes)


def _twice(cells: Cells, chosen: Bool) -> Bool:
    """Keys at which two of the chosen operations have the same argument."""
    size = len(cells.calls.values) + 1
    pairs = np.sort((cells.key * size + cells.calls.given)[chosen])
    return isin(np.arange(len(cells)), pairs[1:][pairs[1:] == pairs[:-1]] // size)


def decide(cells: Cells, scale: int = 1) -> Findings:
    """Judges cells of keys that are all `decidable`; declines those that it cannot decide after all.

    scale multiplies the work that decides whether kernels run compiled; tests set it.
    """
    model = cells.history.model.name
    if model == "set" or not len(cells.key):
        return containers_set.decide(cells) if len(cells.key) else Findings()
    cells = containers_bag.with_receipts(cells) if model == "bag" else cells
    _, removing, _ = roles(cells)
    unanswered = removing & (cells.calls.answered == UNANSWERED)
    # Removals that were never answered need not have happened. If that leaves no order, they may have.
    answered = selected(cells, ~unanswered)
    elements = elements_of(answered)
    mistaken = elements.mistakes
    if mistaken:
        elements = elements_of(selected(answered, ~isin(answered.key, list(mistaken))))
    found = METHODS[model](elements, scale)
    hopeful = set(np.flatnonzero(cells.having(unanswered)).tolist()) & found.broken.keys()
    broken = {key: first for key, first in found.broken.items() if key not in hopeful}
    return Findings({**mistaken, **broken}, orders=found.orders, declined=frozenset(hopeful))
