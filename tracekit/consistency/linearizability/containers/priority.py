"""Priority queues into which no element goes twice: the best comes out first."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.consistency.findings import Broken, Findings
from tracekit.consistency.linearizability.containers.elements import Elements, by_key, found, never_empty, occupied
from tracekit.kernels.engine import kernels


def decide(elements: Elements, scale: int = 1) -> Findings:
    """Judges every key. O(n log n).

    The worst element is in nobody's way: the others find their places with it or without. It needs, for each operation
    that sees it at the head, a moment at which no better one is certainly there; at such a moment none need be. So one
    element after the other, from best to worst, is put to that test.
    """
    m, line, choice = len(elements), elements.line, elements.cells.history.choice
    largest, priority = choice is not None and choice.settings["order"] == "max", _priority(elements)
    order = order_by(-priority if largest else priority)
    nth = np.empty(m, np.int64)
    nth[order] = np.arange(m)
    heads = np.flatnonzero(elements.seen >= 0)
    heads = heads[elements.insert[elements.seen[heads]] != heads]
    heads = heads[order_by(nth[elements.seen[heads]])]
    of = elements.seen[heads]
    taking = elements.remove[of] == heads
    since = np.where(taking, elements.leave[of, 0], np.maximum(line.start[heads], elements.enter[of, 0]))
    until = np.where(taking, elements.leave[of, 1], np.minimum(line.end[heads], elements.leave[of, 1]))
    moments = np.full((2, len(heads)), -1, np.int64)
    run = kernels("containers", work=8 * len(line.start) * scale)
    spans = np.stack([elements.enter[order, 1], elements.leave[order, 0]])
    following, preceding = np.arange(line.length + 2), np.arange(line.length + 2)
    run.priority_moments(spans, np.stack([nth[of], since, until]), following, preceding, moments)
    broken: dict[int, Broken] = {}
    bad = np.flatnonzero(moments[0] < 0)
    word = "larger" if largest else "smaller"
    for place in bad[order_by(line.end[heads[bad]])].tolist():
        entry, v = int(heads[place]), int(of[place])
        key = int(elements.cells.key[entry])
        if key in broken:
            broken[key] = replace(broken[key], count=broken[key].count + 1)
        else:
            better = np.flatnonzero((elements.key == key) & (nth < nth[v]))
            what = f"{elements.cells.history.did(elements.cells.actions.operation[entry])}, but the {word}"
            between = int(since[place]), int(until[place])
            broken[key] = occupied(elements, "priority-inversion", entry, better, what, between)
    moment = never_empty(elements, broken)
    return found(elements, broken, lambda: _linearizations(elements, nth, heads, moments, moment))


def _priority(elements: Elements) -> Int64:
    """The place of each element's value among all, since numbers may be of any size."""
    calls = elements.cells.calls
    given, values = calls.given[elements.insert], calls.values
    if values.numbers is not None:
        return np.asarray(values.numbers, np.int64)[given - 1]
    place = {number: nth for nth, number in enumerate(sorted({int(values.texts[code]) for code in given}))}
    return np.array([place[int(values.texts[code])] for code in given], np.int64)


def _linearizations(elements: Elements, nth: Int64, heads: Int64, moments: Int64, moment: Int64) -> dict[int, Int64]:
    """Of each key: what takes out comes as early as it can, what looks and what puts in as late.

    At one moment first come the elements that can be out by then, the best first, then the others, the worst first.
    """
    m, n, line = len(elements), len(elements.cells.key), elements.line
    at, rank = np.full(n, -1, np.int64), np.zeros(n, np.int64)
    of = elements.seen[heads]
    taking = elements.remove[of] == heads
    leaving = np.full(m, line.length, np.int64)
    leaving[of[taking]] = moments[0, taking]
    at[heads] = np.where(taking, moments[0], np.minimum(moments[1], leaving[of]))
    entering = np.minimum(line.end[elements.insert], leaving)
    np.minimum.at(entering, of, at[heads])
    at[elements.insert] = entering
    seen = np.flatnonzero(elements.seen >= 0)
    of = elements.seen[seen]
    closed = elements.leave[of, 0] <= at[seen]
    step = np.where(elements.insert[of] == seen, 0, np.where(elements.remove[of] == seen, 2, 1))
    rank[seen] = np.where(closed, 3 * nth[of], 3 * (2 * m + 1 - nth[of])) + step
    at[elements.empties] = moment
    rank[elements.empties] = 3 * m + 1
    return by_key(elements.cells, at, rank)
