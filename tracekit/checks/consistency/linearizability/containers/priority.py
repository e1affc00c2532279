"""Priority queues with distinct elements."""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int32, Int64, inverse_permutation, order_by
from tracekit.checks.consistency.findings import Broken, Findings
from tracekit.checks.consistency.linearizability.containers.elements import (
    Elements,
    by_key,
    check_empty_responses,
    describe_blocked,
    findings_of,
)
from tracekit.kernels.engine import kernels


def decide(elements: Elements, scale: int = 1) -> Findings:
    """Judges every key. O(n log n).

    The lowest-priority element never blocks another, so the others can be ordered without it. Each
    operation that sees it at the head needs a point at which no higher-priority element is
    certainly present, and at such a point none has to be. This test is applied to each element in
    turn, from highest priority to lowest.
    """
    line = elements.line
    choice = elements.subhistories.history.choice
    largest_first = choice is not None and choice.settings["order"] == "max"
    priority = _priority(elements)
    by_priority = order_by(-priority if largest_first else priority)
    rank = inverse_permutation(by_priority)

    # Heads are the peeks and removals that returned an element.
    heads = np.flatnonzero(elements.seen >= 0)
    heads = heads[elements.insert[elements.seen[heads]] != heads]
    heads = heads[order_by(rank[elements.seen[heads]])]
    element = elements.seen[heads]
    since, until = _find_intervals(elements, heads)

    # This gets the first and last point of each interval without a better element, or -1.
    unblocked = np.full((2, len(heads)), -1, np.int64)
    certainly_present = np.stack([elements.enter[by_priority, 1], elements.leave[by_priority, 0]])
    intervals = np.stack([rank[element], since, until])
    following = np.arange(line.length + 2)
    preceding = np.arange(line.length + 2)
    run = kernels("linearizability.containers", work=8 * len(line.start) * scale)
    run.priority_moments(certainly_present, intervals, following, preceding, unblocked)

    broken: dict[int, Broken] = {}
    blocked = np.flatnonzero(unblocked[0] < 0)
    for index in blocked[order_by(line.end[heads[blocked]])].tolist():
        entry = int(heads[index])
        key = int(elements.subhistories.key[entry])
        if key in broken:
            broken[key] = replace(broken[key], count=broken[key].count + 1)
            continue
        better = np.flatnonzero((elements.key == key) & (rank < rank[element[index]]))
        interval = int(since[index]), int(until[index])
        broken[key] = _describe_inversion(elements, entry, better, interval, largest_first)

    empty_at = check_empty_responses(elements, broken)
    return findings_of(
        elements, broken, lambda: _linearizations(elements, rank, heads, unblocked, empty_at)
    )


def _find_intervals(elements: Elements, heads: Int64) -> tuple[Int32, Int32]:
    """Returns the first and last point at which each peek or removal can have seen its element."""
    element = elements.seen[heads]
    is_removal = elements.remove[element] == heads
    peek_since = np.maximum(elements.line.start[heads], elements.enter[element, 0])
    peek_until = np.minimum(elements.line.end[heads], elements.leave[element, 1])
    since = np.where(is_removal, elements.leave[element, 0], peek_since)
    until = np.where(is_removal, elements.leave[element, 1], peek_until)
    return since, until


def _describe_inversion(
    elements: Elements, entry: int, better: Int64, interval: tuple[int, int], largest_first: bool
) -> Broken:
    subhistories = elements.subhistories
    did = subhistories.history.did(subhistories.actions.operation[entry])
    opening = f"{did}, but the {'larger' if largest_first else 'smaller'}"
    return describe_blocked(elements, "priority-inversion", entry, better, opening, interval)


def _priority(elements: Elements) -> Int64:
    """A 64-bit number for each element, ordered like the values, which may be arbitrarily large."""
    calls = elements.subhistories.calls
    given = calls.given[elements.insert]
    values = calls.values
    if values.numbers is not None:
        return np.asarray(values.numbers, np.int64)[given - 1]
    place = {
        number: nth
        for nth, number in enumerate(sorted({int(values.texts[code]) for code in given}))
    }
    return np.array([place[int(values.texts[code])] for code in given], np.int64)


def _linearizations(
    elements: Elements, rank: Int64, heads: Int64, unblocked: Int64, empty_at: Int32
) -> dict[int, Int64]:
    """A linearization of each key: removals as early as possible, peeks and inserts as late.

    At one point, the elements that can have left by then come first, best first. The others follow,
    worst first.
    """
    size = len(elements)
    line = elements.line
    point = np.full(len(elements.subhistories.key), -1, np.int64)
    first_unblocked, last_unblocked = unblocked

    element = elements.seen[heads]
    is_removal = elements.remove[element] == heads
    removed_at = np.full(size, line.length, np.int64)
    removed_at[element[is_removal]] = first_unblocked[is_removal]
    peeked_at = np.minimum(last_unblocked, removed_at[element])
    point[heads] = np.where(is_removal, first_unblocked, peeked_at)

    inserted_at = np.minimum(line.end[elements.insert], removed_at)
    np.minimum.at(inserted_at, element, point[heads])
    point[elements.insert] = inserted_at

    # Each element has three turns at a point: its insert, its peeks, and its removal.
    entries = np.flatnonzero(elements.seen >= 0)
    owner = elements.seen[entries]
    can_have_left = elements.leave[owner, 0] <= point[entries]
    element_turn = np.where(can_have_left, rank[owner], 2 * size + 1 - rank[owner])
    inserts_or_removes = [elements.insert[owner] == entries, elements.remove[owner] == entries]
    turn = np.zeros(len(point), np.int64)
    turn[entries] = 3 * element_turn + np.select(inserts_or_removes, [0, 2], default=1)

    point[elements.empties] = empty_at
    turn[elements.empties] = 3 * size + 1
    return by_key(elements.subhistories, point, turn)
