"""Queues, stacks, priority queues and sets into which no element is inserted twice, in O(n log n).

The method follows Lee & Mathur, Efficient decrease-and-conquer linearizability monitoring, OOPSLA
2025 (arXiv 2410.04581). It repeatedly removes an element whose operations fit into every
linearization of the others, until none is left or none qualifies.

Some keys are left to the search: those with open removals whose results are not guessed, with peeks
at a stack, or with members that were added twice.
"""

from collections.abc import Mapping
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, concat, isin, order_by
from tracekit.checks.consistency.findings import Broken, Findings
from tracekit.checks.consistency.linearizability.containers import bag, priority, queue, sets, stack
from tracekit.checks.consistency.linearizability.containers.elements import (
    Elements,
    elements_of,
    roles,
)
from tracekit.checks.consistency.subhistories import Subhistories, select_entries
from tracekit.history.models import ABSENT, UNANSWERED

METHODS = {
    "bag": bag.decide,
    "queue": queue.decide,
    "stack": stack.decide,
    "priority-queue": priority.decide,
}
"""The method for each model. It is given elements that have no anomaly of their own."""

LONG = 5000
"""In longer histories, the results of open removals are guessed before a key is left to the
search."""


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
    calls = subhistories.calls
    role = sets.roles(subhistories)
    unsupported = ~(role.adds | role.removes | role.there | role.absent)
    truths = [calls.values.codes[text] for text in ("true", "false") if text in calls.values.codes]
    unsupported |= isin(calls.given, truths)
    return (
        ~subhistories.having(unsupported)
        & ~_twice(subhistories, role.adds)
        & ~_twice(subhistories, role.removes)
    )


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
    elements, anomalous = _sound_elements(answered)
    findings = METHODS[model](elements, scale)
    needs_search = (
        set(np.flatnonzero(subhistories.having(unanswered)).tolist()) & findings.broken.keys()
    )
    broken = {key: first for key, first in findings.broken.items() if key not in needs_search}
    if needs_search and model in ("queue", "stack") and len(subhistories.key) > LONG:
        needs_search -= _hold_with_guessed_removals(elements, subhistories, unanswered, scale)
        proven = _broken_without_lost_elements(elements, scale) if needs_search else {}
        broken |= {key: _as_searched(one) for key, one in proven.items() if key in needs_search}
        needs_search -= proven.keys()
    return Findings(
        {**anomalous, **broken}, orders=findings.orders, declined=frozenset(needs_search)
    )


def _as_searched(broken: Broken) -> Broken:
    """Gives a violation the name and count that the search would, since baselines match on them."""
    return Broken(
        broken.breaks, lambda budget: replace(broken.describe(budget), anomaly="no-linearization")
    )


def _sound_elements(subhistories: Subhistories) -> tuple[Elements, dict[int, Broken]]:
    """The elements of the keys on which no single element has an anomaly.

    It also returns the violations of the other keys.
    """
    elements = elements_of(subhistories)
    if anomalous := elements.anomalies:
        elements = elements_of(
            select_entries(subhistories, ~isin(subhistories.key, list(anomalous)))
        )
    return elements, anomalous


def _hold_with_guessed_removals(
    elements: Elements, whole: Subhistories, unanswered: Bool, scale: int
) -> set[int]:
    """The keys that hold if the open removals took the elements that never came out.

    The most urgent elements are taken first.

    An open removal may have returned anything, so any guess that gives a linearization is a proof.
    """
    model = whole.history.model.name
    actions = whole.actions
    lost = np.flatnonzero(elements.remove < 0)
    lost = lost[order_by(elements.enter[lost, 1])]
    if model == "stack":
        lost = lost[order_by(elements.key[lost], stack.deadlines(elements, lost))]
    removals = np.flatnonzero(unanswered)
    removals = removals[order_by(whole.key[removals], actions.start[removals])]
    key = whole.key[removals]
    lost_key = elements.key[lost]
    partner = np.searchsorted(lost_key, key) + np.arange(len(key)) - np.searchsorted(key, key)
    paired = partner < np.searchsorted(lost_key, key, side="right")
    answered = whole.calls.answered.copy()
    answered[removals[paired]] = elements.subhistories.calls.given[
        elements.insert[lost[partner[paired]]]
    ]
    guessed = replace(
        whole, actions=replace(actions, calls=replace(whole.calls, answered=answered))
    )
    again, _ = _sound_elements(select_entries(guessed, ~unanswered | (answered != UNANSWERED)))
    return (
        set(np.flatnonzero(again.subhistories.sizes).tolist())
        - METHODS[model](again, scale).broken.keys()
    )


def _broken_without_lost_elements(elements: Elements, scale: int) -> Mapping[int, Broken]:
    """The violations among the elements that came out.

    Whatever open removals took, it was none of those.

    Deleting all operations of an element from a linearization leaves a linearization, so these are
    real.
    """
    lost = concat(elements.remove < 0, False)[elements.seen]
    rest = elements_of(select_entries(elements.subhistories, ~lost))
    return METHODS[elements.subhistories.history.model.name](rest, scale).broken
