"""Priority queues with distinct elements."""

from __future__ import annotations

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
    largest = choice is not None and choice.settings["order"] == "max"
    priority = _priority(elements)
    order = order_by(-priority if largest else priority)
    nth = inverse_permutation(order)
    heads = np.flatnonzero(elements.seen >= 0)
    heads = heads[elements.insert[elements.seen[heads]] != heads]
    heads = heads[order_by(nth[elements.seen[heads]])]
    of = elements.seen[heads]
    taking = elements.remove[of] == heads
    since = np.where(
        taking, elements.leave[of, 0], np.maximum(line.start[heads], elements.enter[of, 0])
    )
    until = np.where(
        taking, elements.leave[of, 1], np.minimum(line.end[heads], elements.leave[of, 1])
    )
    unblocked = np.full((2, len(heads)), -1, np.int64)
    run = kernels("containers", work=8 * len(line.start) * scale)
    spans = np.stack([elements.enter[order, 1], elements.leave[order, 0]])
    following = np.arange(line.length + 2)
    preceding = np.arange(line.length + 2)
    run.priority_moments(spans, np.stack([nth[of], since, until]), following, preceding, unblocked)
    broken: dict[int, Broken] = {}
    bad = np.flatnonzero(unblocked[0] < 0)
    word = "larger" if largest else "smaller"
    for place in bad[order_by(line.end[heads[bad]])].tolist():
        entry = int(heads[place])
        v = int(of[place])
        key = int(elements.subhistories.key[entry])
        if key in broken:
            broken[key] = replace(broken[key], count=broken[key].count + 1)
        else:
            better = np.flatnonzero((elements.key == key) & (nth < nth[v]))
            what = (
                f"{elements.subhistories.history.did(elements.subhistories.actions.operation[entry])}, "
                f"but the {word}"
            )
            between = int(since[place]), int(until[place])
            broken[key] = describe_blocked(
                elements, "priority-inversion", entry, better, what, between
            )
    empty_at = check_empty_responses(elements, broken)
    return findings_of(
        elements, broken, lambda: _linearizations(elements, nth, heads, unblocked, empty_at)
    )


def _priority(elements: Elements) -> Int64:
    """A 64-bit number for each element with the same order as the values, which may be arbitrarily
    large.
    """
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
    elements: Elements, nth: Int64, heads: Int64, unblocked: Int64, empty_at: Int32
) -> dict[int, Int64]:
    """A linearization of each key, with removals as early as possible and peeks and inserts as late
    as possible.

    At one position, the elements that can have left by then come first, best first. The others
    follow, worst first.
    """
    m = len(elements)
    n = len(elements.subhistories.key)
    line = elements.line
    at = np.full(n, -1, np.int64)
    rank = np.zeros(n, np.int64)
    of = elements.seen[heads]
    taking = elements.remove[of] == heads
    leaving = np.full(m, line.length, np.int64)
    leaving[of[taking]] = unblocked[0, taking]
    at[heads] = np.where(taking, unblocked[0], np.minimum(unblocked[1], leaving[of]))
    entering = np.minimum(line.end[elements.insert], leaving)
    np.minimum.at(entering, of, at[heads])
    at[elements.insert] = entering
    seen = np.flatnonzero(elements.seen >= 0)
    of = elements.seen[seen]
    closed = elements.leave[of, 0] <= at[seen]
    step = np.where(elements.insert[of] == seen, 0, np.where(elements.remove[of] == seen, 2, 1))
    rank[seen] = np.where(closed, 3 * nth[of], 3 * (2 * m + 1 - nth[of])) + step
    at[elements.empties] = empty_at
    rank[elements.empties] = 3 * m + 1
    return by_key(elements.subhistories, at, rank)
