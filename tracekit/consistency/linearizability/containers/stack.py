"""Stacks with distinct elements."""

from __future__ import annotations

import itertools

import numpy as np

from tracekit.base.arrays import Int64, inverse_permutation, order_by, unique
from tracekit.base.words import listed
from tracekit.consistency.findings import Broken, Findings, broken_by
from tracekit.consistency.history import BEFORE
from tracekit.consistency.linearizability.containers.elements import (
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

    It repeatedly removes an element that can lie below all others (see the kernel `stack_order`). If there is none, a
    few elements that keep the stack occupied throughout are enough to show it.
    """
    m = len(elements)
    order = order_by(elements.enter[:, 1])
    low, high = elements.enter[order, 1], elements.leave[order, 0]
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
    trees = np.full((3, 2 * _power(m)), layout.NONE, np.int64)
    cover = np.zeros((2, 2 * _power(len(points))), np.int64)
    parts, stuck = np.zeros((len(points) + 2, 2), np.int64), np.zeros((len(points) + 1, 2), np.int64)
    place = np.full((m, 4), -1, np.int64)
    run = kernels("containers", work=40 * m * scale)
    count = run.stack_order(rows, first, trees, cover, parts, place, stuck)
    broken: dict[int, Broken] = {}
    ended = elements.subhistories.history.operations.end
    for left, right in stuck[:count].tolist():
        members = order[np.arange(first[left], first[right])[place[first[left] : first[right], 2] < 0]]
        key, wrong = int(elements.key[members[0]]), _no_bottom(elements, members, int(points[left]), int(points[right]))
        if key not in broken or ended[wrong.breaks] < ended[broken[key].breaks]:
            broken[key] = wrong
    empty_at = check_empty_responses(elements, broken)
    back = inverse_permutation(order)
    return findings_of(elements, broken, lambda: _linearizations(elements, points, place[back], empty_at))


def _power(size: int) -> int:
    return 1 << max(size - 1, 1).bit_length()


def _no_bottom(elements: Elements, members: Int64, left: int, right: int) -> Broken:
    """The violation for elements that keep the stack occupied although none of them can be at the bottom."""
    key = int(elements.key[members[0]])
    covering = find_cover(elements, members, left, right)
    first, last = covering[0], covering[-1]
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
        f"Last in, first out is broken in {elements.subhistories.name(key)}: {listed(several)} were in it "
        f"together, but none can have lain under the others: {'; '.join(reasons[:4])}."
    )
    return broken_by(elements.subhistories, "out-of-order", text, core, ties=ties, facts={"elements": names[:100]})


def _linearizations(elements: Elements, points: Int64, place: Int64, empty_at: Int64) -> dict[int, Int64]:
    """A linearization of each key, with every element pushed at its first cut and popped at its last.

    At one cut, pops come first, inner elements before outer ones. Then come the elements that are pushed and popped at
    once, and finally the pushes, outer elements first.
    """
    m, n = len(elements), len(elements.subhistories.key)
    at, rank = np.full(n, -1, np.int64), np.zeros(n, np.int64)
    instant, nth = place[:, 3] == 1, place[:, 2]
    at[elements.insert] = points[place[:, 0]]
    rank[elements.insert] = np.where(instant, 2 * nth, 2 * (m + 1) + nth)
    out = np.flatnonzero(elements.remove >= 0)
    at[elements.remove[out]] = points[place[out, 1]]
    rank[elements.remove[out]] = np.where(instant, 2 * nth + 1, -1 - nth)[out]
    at[elements.empties] = empty_at
    rank[elements.empties] = 2 * (m + 1) - 1
    return by_key(elements.subhistories, at, rank)
