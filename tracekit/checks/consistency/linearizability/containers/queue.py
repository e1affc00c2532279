"""FIFO queues with distinct elements."""

from itertools import permutations

import numpy as np

from tracekit.base.arrays import Int32, Int64, concat, inverse_permutation, order_by, unique
from tracekit.checks.consistency.findings import Broken, Findings, broken_by
from tracekit.checks.consistency.history import BEFORE
from tracekit.checks.consistency.linearizability.containers.elements import (
    Elements,
    by_key,
    check_empty_responses,
    findings_of,
)
from tracekit.kernels.engine import kernels


def decide(elements: Elements, scale: int = 1) -> Findings:
    """Judges every key. O(n log n).

    An element precedes another if it was enqueued before the other's enqueue began, or if it was
    seen at the head before the other was last seen there. If these two orders together are acyclic,
    the elements can enter and leave in one common order. Otherwise there is a cycle of at most
    three elements, or two without peeks (Henzinger, Sezgin & Vafeiadis, CONCUR 2013).

    An operation can find the queue empty exactly if no element is certainly present at some point
    of its interval. The elements that may have left by then are ordered before those that need not
    have entered.
    """
    m = len(elements)
    keys = len(elements.subhistories)
    bounds = np.stack(
        [elements.enter[:, 0], elements.enter[:, 1], elements.leave[:, 0], elements.first_seen]
    )
    sorted_by = np.empty(bounds.shape, np.int32)
    for row, bound in enumerate(bounds):
        sorted_by[row] = order_by(bound)

    order = np.zeros(m, np.int32)
    stuck = np.full((keys, 3), -1, np.int64)
    run = kernels("linearizability.containers", work=8 * m * scale)
    placed = run.queue_order(elements.key, bounds, sorted_by, np.zeros(m, np.int8), order, stuck)
    broken = {
        key: _out_of_order(elements, key, [v for v in stuck[key].tolist() if v >= 0])
        for key in np.flatnonzero(stuck[:, 0] >= 0).tolist()
    }
    empty_at = check_empty_responses(elements, broken)
    return findings_of(
        elements, broken, lambda: _linearizations(elements, order[:placed], empty_at)
    )


def _ties(elements: Elements, v: int, w: int) -> tuple[int, int] | None:
    """Why v precedes w: two operations, of which one ended before the other began.

    They are two enqueues, or two operations at the head.
    """
    if elements.enter[v, 1] < elements.enter[w, 0]:
        return elements.entered_by(v), int(elements.insert[w])
    if elements.first_seen[v] < elements.leave[w, 0]:
        return int(elements.first[v]), elements.left_from(w) if elements.remove[w] >= 0 else -1
    return None


def _out_of_order(elements: Elements, key: int, among: list[int]) -> Broken:
    """The violation for a cycle of two elements, or else of three."""
    for size in (2, 3):
        for cycle in permutations(among, size):
            ties = [
                _ties(elements, v, w) for v, w in zip(cycle, (*cycle[1:], cycle[0]), strict=True)
            ]
            if None not in ties:
                return _describe_cycle(
                    elements, key, cycle, [tie for tie in ties if tie is not None]
                )
    raise AssertionError("elements in each other's way have a cycle")


def _describe_cycle(
    elements: Elements, key: int, cycle: tuple[int, ...], ties: list[tuple[int, int]]
) -> Broken:
    line = elements.line
    core = {e for tie in ties for e in tie if e >= 0}
    for v in cycle:
        core |= {
            int(e) for e in (elements.insert[v], elements.first[v], elements.remove[v]) if e >= 0
        }

    names = [elements.name(v) for v in cycle]
    sentences = []
    for (before, after), one, other, w in zip(
        ties, names, (*names[1:], names[0]), (*cycle[1:], cycle[0]), strict=True
    ):
        if after == elements.insert[w]:
            sentences.append(f"{one} was enqueued before {other}")
        else:
            sentences.append(
                f"{one} was at the head before {other}"
                if after >= 0
                else f"{one} was dequeued and {other} never was"
            )
        assert after < 0 or line.end[before] < line.start[after]

    text = (
        f"FIFO order is violated in {elements.subhistories.name(key)}: {', but '.join(sentences)}."
    )
    shown = [(before, after, BEFORE) for before, after in ties if after >= 0]
    facts = {"elements": names}
    return broken_by(elements.subhistories, "out-of-order", text, core, ties=shown, facts=facts)


def _linearizations(elements: Elements, order: Int32, empty_at: Int32) -> dict[int, Int64]:
    """A linearization of each key, with everything as early as the order and the empty points allow."""
    subhistories = elements.subhistories

    # The empty points divide time into periods. An element enters in the period in which it leaves.
    empty_points = unique(empty_at)
    period = np.searchsorted(empty_points, elements.leave[:, 0])
    order = order[order_by(period[order])]
    period = period[order]
    period_start = concat(np.int64(0), empty_points)[period]

    # These are indexed by position in the queue.
    enters_at = np.maximum.accumulate(np.maximum(elements.enter[order, 0], period_start))
    leaves_at = np.maximum.accumulate(np.maximum(enters_at, elements.leave[order, 0]))
    is_head_from = np.maximum(enters_at, np.r_[0, leaves_at[:-1]])
    position = inverse_permutation(order)

    # At one point, each element has four turns: enqueue, peeks, dequeue, and empty responses.
    point = np.full(len(subhistories.key), -1, np.int64)
    turn = np.zeros(len(subhistories.key), np.int64)
    sightings = np.flatnonzero(elements.seen >= 0)
    seen_position = position[elements.seen[sightings]]
    point[sightings] = np.maximum(elements.line.start[sightings], is_head_from[seen_position])
    turn[sightings] = 4 * seen_position + 1

    point[elements.insert] = enters_at[position]
    turn[elements.insert] = 4 * position

    removed = np.flatnonzero(elements.remove >= 0)
    point[elements.remove[removed]] = leaves_at[position[removed]]
    turn[elements.remove[removed]] = 4 * position[removed] + 2

    gone = np.searchsorted(period, np.searchsorted(empty_points, empty_at), side="right")
    point[elements.empties] = empty_at
    turn[elements.empties] = 4 * gone - 1
    return by_key(subhistories, point, turn)
