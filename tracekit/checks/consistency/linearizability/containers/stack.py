"""Stacks with distinct elements."""

from __future__ import annotations

import itertools

import numpy as np

from tracekit.base.arrays import Int32, Int64, order_by, unique
from tracekit.base.words import listed
from tracekit.checks.consistency.findings import Broken, Findings, broken_by
from tracekit.checks.consistency.history import BEFORE
from tracekit.checks.consistency.linearizability.containers.elements import (
    Elements,
    by_key,
    check_empty_responses,
    find_cover,
    findings_of,
)
from tracekit.kernels import containers as layout
from tracekit.kernels.engine import kernels


def decide(elements: Elements, scale: int = 1) -> Findings:
    """Judges every key on which no peek sees an element. O(n log n).

    It repeatedly removes an element that can lie below all others (see the kernel `stack_order`).
    If there is none, a few elements that keep the stack occupied throughout are enough to show it.
    """
    # If an element's push and pop overlap, they can be adjacent in any linearization of the others.
    lasting = np.flatnonzero(elements.enter[:, 1] < elements.leave[:, 0])
    order = lasting[order_by(elements.enter[lasting, 1])]
    m = len(lasting)
    low = elements.enter[order, 1]
    high = elements.leave[order, 0]
    points = unique(np.concatenate([low, high, elements.line.never]))
    rows = np.stack(
        [
            np.searchsorted(points, low),
            np.searchsorted(points, high),
            np.searchsorted(points, elements.enter[order, 0]),
            np.searchsorted(points, elements.leave[order, 1], side="right") - 1,
        ]
    )
    first = np.searchsorted(rows[0], np.arange(len(points) + 1))
    trees = np.full((2, 2 * _power(m)), layout.NONE, np.int64)
    cover = np.zeros((2, 2 * _power(len(points))), np.int64)
    parts = np.zeros((len(points) + 2, 2), np.int64)
    stuck = np.zeros((len(points) + 1, 2), np.int64)
    place = np.full((m, 3), -1, np.int64)
    run = kernels("containers", work=40 * m * scale)
    count = run.stack_order(rows, first, trees, cover, parts, place, stuck)
    broken: dict[int, Broken] = {}
    ended = elements.subhistories.history.operations.end
    for left, right in stuck[:count].tolist():
        members = order[
            np.arange(first[left], first[right])[place[first[left] : first[right], 2] < 0]
        ]
        key = int(elements.key[members[0]])
        wrong = _no_bottom(elements, members, int(points[left]), int(points[right]))
        if key not in broken or ended[wrong.breaks] < ended[broken[key].breaks]:
            broken[key] = wrong
    empty_at = check_empty_responses(elements, broken)
    return findings_of(
        elements, broken, lambda: _linearizations(elements, order, points, place, empty_at)
    )


def deadlines(elements: Elements, lost: Int64) -> Int32:
    """For elements that were never popped, sorted by the end of their push: when each was in the
    way of a pop.
    """
    line = elements.line
    popped = np.flatnonzero(elements.remove >= 0)
    empties = elements.empties
    below = np.append(elements.enter[popped, 1], np.full(len(empties), -1, np.int32))
    pops: Int64 = np.append(elements.remove[popped], empties)
    demands = np.stack([line.start[pops], line.end[pops], below], axis=1)[order_by(line.end[pops])]
    times = line.never[elements.key[lost]]
    kernels("containers", work=4 * len(pops)).stack_deadlines(elements.enter[lost], demands, times)
    return times


def _power(size: int) -> int:
    return 1 << max(size - 1, 1).bit_length()


def _no_bottom(elements: Elements, members: Int64, left: int, right: int) -> Broken:
    """The violation for elements that keep the stack occupied although none of them can be at the
    bottom.
    """
    key = int(elements.key[members[0]])
    covering = find_cover(elements, members, left, right)
    first = covering[0]
    last = covering[-1]
    ties = []
    for one, other in itertools.pairwise(covering):
        ties.append((elements.entered_by(other), elements.left_from(one), BEFORE))
    reasons = []
    for v in covering:
        if elements.enter[v, 0] > left:
            ties.append((elements.entered_by(first), int(elements.insert[v]), BEFORE))
            reasons.append(f"{elements.name(v)} was pushed after {elements.name(first)}")
        else:
            if elements.remove[last] >= 0:
                ties.append((int(elements.remove[v]), elements.left_from(last), BEFORE))
            reasons.append(f"{elements.name(v)} was popped before {elements.name(last)}")
    core = {e for tie in ties for e in tie[:2]}
    for v in covering:
        core |= {int(e) for e in (elements.insert[v], elements.remove[v]) if e >= 0}
    names = [elements.name(v) for v in covering]
    several = names if len(names) <= 4 else [*names[:3], f"{len(names) - 3} more"]
    text = (
        f"LIFO order is violated in {elements.subhistories.name(key)}. "
        f"{listed(several)} were in it together, but none can have been at the bottom: "
        f"{'; '.join(reasons[:4])}."
    )
    return broken_by(
        elements.subhistories,
        "out-of-order",
        text,
        core,
        ties=ties,
        facts={"elements": names[:100]},
    )


def _linearizations(
    elements: Elements, lasting: Int64, points: Int32, place: Int64, empty_at: Int32
) -> dict[int, Int64]:
    """A linearization of each key, with every lasting element pushed at its first cut and popped at
    its last.

    At one position, pops come first, inner elements before outer ones. Then come the elements that
    are pushed and popped at once, and finally the pushes, outer elements first.
    """
    m = len(elements)
    n = len(elements.subhistories.key)
    push_at = elements.leave[:, 0].copy()
    pop_at = elements.leave[:, 0].copy()
    push_rank = 2 * np.arange(m)
    pop_rank = 2 * np.arange(m) + 1
    push_at[lasting] = points[place[:, 0]]
    pop_at[lasting] = points[place[:, 1]]
    push_rank[lasting] = 2 * (m + 1) + place[:, 2]
    pop_rank[lasting] = -1 - place[:, 2]
    at = np.full(n, -1, np.int64)
    rank = np.zeros(n, np.int64)
    out = elements.remove >= 0
    at[elements.insert] = push_at
    rank[elements.insert] = push_rank
    at[elements.remove[out]] = pop_at[out]
    rank[elements.remove[out]] = pop_rank[out]
    at[elements.empties] = empty_at
    rank[elements.empties] = 2 * (m + 1) - 1
    return by_key(elements.subhistories, at, rank)
