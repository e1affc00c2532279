"""Stacks with distinct elements."""

import itertools

import numpy as np

from tracekit.base.arrays import Int32, Int64, concat, order_by, unique
from tracekit.base.words import listed_few
from tracekit.checks.consistency.findings import Broken, Findings, broken_by
from tracekit.checks.consistency.history import BEFORE
from tracekit.checks.consistency.linearizability.containers.elements import (
    Elements,
    by_key,
    check_empty_responses,
    find_cover,
    findings_of,
)
from tracekit.kernels.engine import kernels
from tracekit.kernels.linearizability import containers as layout


def decide(elements: Elements, scale: int = 1) -> Findings:
    """Judges every key on which no peek sees an element. O(n log n).

    It repeatedly removes an element that can lie below all others (see the kernel `stack_order`).
    If there is none, a few elements that keep the stack occupied throughout are enough to show it.
    """
    # If an element's push and pop overlap, they can be adjacent in any linearization of the others.
    lasting = np.flatnonzero(elements.enter[:, 1] < elements.leave[:, 0])
    lasting = lasting[order_by(elements.enter[lasting, 1])]
    points, spans = _number_points(elements, lasting)
    first_at = np.searchsorted(spans[0], np.arange(len(points) + 1))

    trees = np.full((2, 2 * _power(len(lasting))), layout.NONE, np.int64)
    cover = np.zeros((2, 2 * _power(len(points))), np.int64)
    pending = np.zeros((len(points) + 2, 2), np.int64)
    stuck = np.zeros((len(points) + 1, 2), np.int64)
    placement = np.full((len(lasting), 3), -1, np.int64)
    run = kernels("linearizability.containers", work=40 * len(lasting) * scale)
    stuck_count = run.stack_order(spans, first_at, trees, cover, pending, placement, stuck)

    # Each key reports the violation that is complete first.
    broken: dict[int, Broken] = {}
    ended = elements.subhistories.history.operations.end
    for left, right in stuck[:stuck_count].tolist():
        inside = np.arange(first_at[left], first_at[right])
        unplaced = lasting[inside[placement[inside, 2] < 0]]
        key = int(elements.key[unplaced[0]])
        violation = _no_bottom(elements, unplaced, int(points[left]), int(points[right]))
        if key not in broken or ended[violation.breaks] < ended[broken[key].breaks]:
            broken[key] = violation

    empty_at = check_empty_responses(elements, broken)
    return findings_of(
        elements, broken, lambda: _linearizations(elements, lasting, points, placement, empty_at)
    )


def _number_points(elements: Elements, lasting: Int64) -> tuple[Int32, Int64]:
    """Returns the points where a push ends or a pop starts, and four of them for each element.

    The element is certainly present between the first two, and can be between the other two.
    """
    push_start, push_end = elements.enter[lasting].T
    pop_start, pop_end = elements.leave[lasting].T
    points = unique(np.concatenate([push_end, pop_start, elements.line.never]))
    spans = [
        np.searchsorted(points, push_end),
        np.searchsorted(points, pop_start),
        np.searchsorted(points, push_start),
        np.searchsorted(points, pop_end, side="right") - 1,
    ]
    return points, np.stack(spans)


def deadlines(elements: Elements, lost: Int64) -> Int32:
    """When each element that was never popped was in the way of a pop.

    The elements are sorted by the end of their push.
    """
    line = elements.line
    popped = np.flatnonzero(elements.remove >= 0)
    empties = elements.empties
    below = concat(elements.enter[popped, 1], np.full(len(empties), -1, np.int32))
    pops: Int64 = concat(elements.remove[popped], empties)
    demands = np.stack([line.start[pops], line.end[pops], below], axis=1)[order_by(line.end[pops])]
    times = line.never[elements.key[lost]]
    kernels("linearizability.containers", work=4 * len(pops)).stack_deadlines(
        elements.enter[lost], demands, times
    )
    return times


def _power(size: int) -> int:
    return 1 << max(size - 1, 1).bit_length()


def _no_bottom(elements: Elements, members: Int64, left: int, right: int) -> Broken:
    """The violation for elements that keep the stack occupied, although none can be the bottom."""
    subhistories = elements.subhistories
    covering = find_cover(elements, members, left, right)
    first = covering[0]
    last = covering[-1]

    # Each element is on the stack before the previous one can have left.
    ties = [
        (elements.entered_by(later), elements.left_from(earlier), BEFORE)
        for earlier, later in itertools.pairwise(covering)
    ]
    reasons = []
    for element in covering:
        name = elements.name(element)
        if elements.enter[element, 0] > left:
            ties.append((elements.entered_by(first), int(elements.insert[element]), BEFORE))
            reasons.append(f"{name} was pushed after {elements.name(first)}")
        else:
            if elements.remove[last] >= 0:
                ties.append((int(elements.remove[element]), elements.left_from(last), BEFORE))
            reasons.append(f"{name} was popped before {elements.name(last)}")

    core = {entry for tie in ties for entry in tie[:2]}
    for element in covering:
        push_and_pop = (elements.insert[element], elements.remove[element])
        core |= {int(entry) for entry in push_and_pop if entry >= 0}

    names = [elements.name(element) for element in covering]
    text = (
        f"LIFO order is violated in {subhistories.name(int(elements.key[members[0]]))}. "
        f"{listed_few(names)} were in it together, but none can have been at the bottom: "
        f"{'; '.join(reasons[:4])}."
    )
    facts = {"elements": names[:100]}
    return broken_by(subhistories, "out-of-order", text, core, ties=ties, facts=facts)


def _linearizations(
    elements: Elements, lasting: Int64, points: Int32, placement: Int64, empty_at: Int32
) -> dict[int, Int64]:
    """A linearization of each key, with every lasting element where `stack_order` placed it.

    At one point, pops come first, inner elements before outer ones. Then come the elements that are
    pushed and popped at once, then the empty responses, and finally the pushes, outer ones first.
    """
    size = len(elements)
    empty_turn = 2 * size + 1

    # An element that does not last is pushed right before it is popped.
    push_point = elements.leave[:, 0].copy()
    pop_point = elements.leave[:, 0].copy()
    push_turn = 2 * np.arange(size)
    pop_turn = push_turn + 1

    first_point, last_point, nesting = placement.T
    push_point[lasting] = points[first_point]
    pop_point[lasting] = points[last_point]
    push_turn[lasting] = empty_turn + 1 + nesting
    pop_turn[lasting] = -1 - nesting

    point = np.full(len(elements.subhistories.key), -1, np.int64)
    turn = np.zeros(len(point), np.int64)
    point[elements.insert] = push_point
    turn[elements.insert] = push_turn
    is_popped = elements.remove >= 0
    point[elements.remove[is_popped]] = pop_point[is_popped]
    turn[elements.remove[is_popped]] = pop_turn[is_popped]
    point[elements.empties] = empty_at
    turn[elements.empties] = empty_turn
    return by_key(elements.subhistories, point, turn)
