"""Queues, stacks, priority queues and sets into which no element is inserted twice, in O(n log n).

The method follows Lee & Mathur, Efficient decrease-and-conquer linearizability monitoring, OOPSLA 2025 (arXiv
2410.04581). It repeatedly removes an element whose operations fit into every linearization of the others, until none is
left or none qualifies.

Some keys are left to the search: those with open removals that may have taken anything, with peeks at a stack, or with
members that were added twice.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, isin
from tracekit.consistency.findings import Findings
from tracekit.consistency.linearizability.containers import bag, priority, queue, sets, stack
from tracekit.consistency.linearizability.containers.elements import elements_of, roles
from tracekit.consistency.subhistories import Subhistories, select_entries
from tracekit.history.models import ABSENT, UNANSWERED

METHODS = {
    "bag": bag.decide,
    "queue": queue.decide,
    "stack": stack.decide,
    "priority-queue": priority.decide,
}
"""The method for each model. It is given elements that have no anomaly of their own."""


def decidable(subhistories: Subhistories) -> Bool:
    """Shape (keys,): the keys that `decide` accepts. O(n log n)."""
    model = subhistories.history.model.name
    filled = subhistories.history.choice is not None and subhistories.history.choice.filled
    if subhistories.program is not None or filled or model not in (*METHODS, "set"):
        return np.zeros(len(subhistories), np.bool_)
    if model == "set":
        return _sets(subhistories)
    calls = subhistories.calls
    if model == "bag" and "nack" in calls.functions:
        return np.zeros(len(subhistories), np.bool_)
    inserting, removing, empty = roles(subhistories)
    unsupported = inserting & (calls.given == ABSENT)
    if model == "stack":
        unsupported |= ~inserting & ~removing & ~empty
    return ~subhistories.having(unsupported) & ~_twice(subhistories, inserting)


def _sets(subhistories: Subhistories) -> Bool:
    calls, role = subhistories.calls, sets.roles(subhistories)
    unsupported = ~(role.adds | role.removes | role.there | role.absent)
    truths = [calls.values.codes[text] for text in ("true", "false") if text in calls.values.codes]
    unsupported |= isin(calls.given, truths)
    return ~subhistories.having(unsupported) & ~_twice(subhistories, role.adds) & ~_twice(subhistories, role.removes)


def _twice(subhistories: Subhistories, chosen: Bool) -> Bool:
    """The keys on which two of the chosen operations have the same argument."""
    size = len(subhistories.calls.values) + 1
    pairs = np.sort((subhistories.key * size + subhistories.calls.given)[chosen])
    return isin(np.arange(len(subhistories)), pairs[1:][pairs[1:] == pairs[:-1]] // size)


def decide(subhistories: Subhistories, scale: int = 1) -> Findings:
    """Judges keys that are all `decidable`, and declines those that it still cannot decide.

    scale: multiplies the work estimate that decides whether kernels are compiled. Tests set it.
    """
    model = subhistories.history.model.name
    if model == "set" or not len(subhistories.key):
        return sets.decide(subhistories) if len(subhistories.key) else Findings()
    subhistories = bag.with_receipts(subhistories) if model == "bag" else subhistories
    _, removing, _ = roles(subhistories)
    unanswered = removing & (subhistories.calls.answered == UNANSWERED)
    # First assume that open removals never happened. If that fails, the search must consider them.
    answered = select_entries(subhistories, ~unanswered)
    elements = elements_of(answered)
    anomalous = elements.anomalies
    if anomalous:
        elements = elements_of(select_entries(answered, ~isin(answered.key, list(anomalous))))
    findings = METHODS[model](elements, scale)
    needs_search = set(np.flatnonzero(subhistories.having(unanswered)).tolist()) & findings.broken.keys()
    broken = {key: first for key, first in findings.broken.items() if key not in needs_search}
    return Findings({**anomalous, **broken}, orders=findings.orders, declined=frozenset(needs_search))
