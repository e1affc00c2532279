"""Finds a possible order of the distinct elements of queues, stacks and priority queues."""

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int8, Int32
from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]

NEVER = 2**63 - 1

NONE = 2**62
"""An empty leaf of a tree. It is larger than every position."""

# The rows of `bounds` and `sorted_by` in `queue_order`.
ENTER_START, ENTER_END, HEAD_START, HEAD_END = range(4)
# The bits of an element's state there. It is ready once no other must enter or leave before it.
MAY_ENTER = 1
MAY_LEAVE = 2
READY = MAY_ENTER | MAY_LEAVE
PLACED = 4
# The rows of the result of `find_sightings`.
REMOVAL, FIRST_SIGHTING, LAST_SIGHTING = range(3)


@kernel
def rank_times(
    key: Array,
    start: Array,
    end: Array,
    by_start: Array,
    by_end: Array,
    ranks_out: Int32,
    never_out: Int32,
) -> None:
    """Numbers the distinct times of each key, one key after another.

    Each key gets one more number for "never".

    by_start, by_end: the operations sorted by key, and then by that time.
    ranks_out: shape (2, n): the numbers of the starts and of the ends.
    """
    n = len(key)
    started = 0
    ended = 0
    rank = 0
    for k in range(len(never_out)):
        while ended < n and key[by_end[ended]] == k:
            time = end[by_end[ended]]
            if started < n and key[by_start[started]] == k:
                time = min(time, start[by_start[started]])
            while started < n and key[by_start[started]] == k and start[by_start[started]] == time:
                ranks_out[0, by_start[started]] = rank
                started += 1
            while ended < n and key[by_end[ended]] == k and end[by_end[ended]] == time:
                ranks_out[1, by_end[ended]] = rank
                ended += 1
            if time != NEVER:
                rank += 1
        # A clock that was set back puts a start after all ends.
        while started < n and key[by_start[started]] == k:
            ranks_out[0, by_start[started]] = rank
            started += 1
            if (
                started == n
                or key[by_start[started]] != k
                or start[by_start[started]] > start[by_start[started - 1]]
            ):
                rank += 1
        never_out[k] = rank
        rank += 1


@kernel
def find_inserts(
    by_key: Array,
    key: Array,
    inserting: Bool,
    given: Array,
    answered: Array,
    table: Int32,
    insert_out: Int32,
) -> None:
    """For each other operation, finds the one that inserted its result into the same key, or -1.

    table: one zero for each value.
    """
    first = 0
    while first < len(by_key):
        last = first
        while last < len(by_key) and key[by_key[last]] == key[by_key[first]]:
            if inserting[by_key[last]]:
                table[given[by_key[last]]] = last + 1
            last += 1

        # What earlier keys left in the table is at most `first`, so it need not be cleared.
        for entry in by_key[first:last]:
            insert = 0 if inserting[entry] or answered[entry] < 0 else table[answered[entry]]
            insert_out[entry] = by_key[insert - 1] if insert > first else -1
        first = last


@kernel
def find_sightings(
    element: Int32, inserting: Bool, removing: Bool, start: Int32, end: Int32, out: Int32
) -> None:
    """Finds each element's earliest-ending removal and its extreme sightings.

    These are the sighting that ends first and the one that starts last.

    element: for each operation, the element that it saw or inserted, or -1.
    out: shape (3, elements), -1 on entry.
    """
    for entry in range(len(element)):
        v = element[entry]
        if v < 0 or inserting[entry]:
            continue
        if removing[entry] and (out[REMOVAL, v] < 0 or end[entry] <= end[out[REMOVAL, v]]):
            out[REMOVAL, v] = entry
        if out[FIRST_SIGHTING, v] < 0 or end[entry] <= end[out[FIRST_SIGHTING, v]]:
            out[FIRST_SIGHTING, v] = entry
        if out[LAST_SIGHTING, v] < 0 or start[entry] >= start[out[LAST_SIGHTING, v]]:
            out[LAST_SIGHTING, v] = entry


@kernel
def next_free(enter: Int32, leave: Int32, next_out: Int32) -> None:
    """For each position, finds the next one at which no element is certainly present.

    enter, leave: shape (elements, 2), see `Elements`. next_out: zero on entry, with one extra
        position.
    """
    for v in range(len(enter)):
        if leave[v, 0] > enter[v, 1] + 1:
            next_out[enter[v, 1] + 1] += 1
            next_out[leave[v, 0]] -= 1
    depth = 0
    free = 0
    for p in range(len(next_out) - 1, -1, -1):
        if depth == 0:
            free = p
        depth -= next_out[p]
        next_out[p] = free


@kernel
def queue_order(
    key: Array, bounds: Int32, sorted_by: Int32, state: Int8, order_out: Int32, stuck_out: Array
) -> int:
    """Orders elements so that they can enter and leave a queue, and returns how many were placed.

    O(n).

    One element precedes another if it entered before the other began to enter, or if it was seen at
    the head before an operation that saw the other there began. The positions of different keys do
    not overlap, and rise with the key.

    bounds: shape (4, n): the start and end of entering; the last start and the first end of an
        operation at the head.
    sorted_by: shape (4, n): the elements sorted by each row of `bounds`.
    state: zero on entry.
    stuck_out: shape (keys, 3), -1 on entry: for a key without an order, two or three elements that
        block each other.
    """
    n = len(key)
    entering = 0
    heading = 0
    entered = 0
    headed = 0
    second = 0
    ready = np.empty(n, np.int64)
    height = 0
    placed = 0
    while True:
        if height > 0:
            height -= 1
            order_out[placed] = ready[height]
            placed += 1
            state[ready[height]] = PLACED
            continue

        # Of the remaining elements, find the first that has entered and the first at the head.
        while entered < n and state[sorted_by[ENTER_END, entered]] >= PLACED:
            entered += 1
        if entered == n:
            return placed
        while state[sorted_by[HEAD_END, headed]] >= PLACED:
            headed += 1
        first_in = sorted_by[ENTER_END, entered]
        first_out = sorted_by[HEAD_END, headed]

        # Nothing precedes the elements that began before those two ended.
        while (
            entering < n
            and bounds[ENTER_START, sorted_by[ENTER_START, entering]] <= bounds[ENTER_END, first_in]
        ):
            element = sorted_by[ENTER_START, entering]
            entering += 1
            if state[element] < PLACED:
                state[element] |= MAY_ENTER
                if state[element] == READY:
                    ready[height] = element
                    height += 1
        while (
            heading < n
            and bounds[HEAD_START, sorted_by[HEAD_START, heading]] <= bounds[HEAD_END, first_out]
        ):
            element = sorted_by[HEAD_START, heading]
            heading += 1
            if state[element] < MAY_LEAVE:
                state[element] |= MAY_LEAVE
                if state[element] == READY:
                    ready[height] = element
                    height += 1

        # An element does not block itself, although it may stay at the head for a while.
        second = max(second, headed + 1)
        while second < n and state[sorted_by[HEAD_END, second]] >= PLACED:
            second += 1
        if state[first_out] < MAY_LEAVE and (
            second == n
            or bounds[HEAD_START, first_out] <= bounds[HEAD_END, sorted_by[HEAD_END, second]]
        ):
            state[first_out] |= MAY_LEAVE
            if state[first_out] == READY:
                ready[height] = first_out
                height += 1

        # If nothing is ready, the key has no order, and its other elements are skipped.
        if height == 0:
            k = key[first_in]
            stuck_out[k, 0] = first_in
            stuck_out[k, 1] = first_out
            if second < n:
                stuck_out[k, 2] = sorted_by[HEAD_END, second]
            position = entered
            while position < n and key[sorted_by[ENTER_END, position]] == k:
                state[sorted_by[ENTER_END, position]] |= PLACED
                position += 1


@kernel
def put(tree: Array, i: int, value: int) -> None:
    """Sets a leaf of a minimum tree, which has shape (2 * leaves,) and its root at index 1."""
    i += len(tree) // 2
    tree[i] = value
    i //= 2
    while i >= 1 and tree[i] != min(tree[2 * i], tree[2 * i + 1]):
        tree[i] = min(tree[2 * i], tree[2 * i + 1])
        i //= 2


@kernel
def fill(tree: Array) -> None:
    """Computes the inner nodes of a minimum tree from its leaves."""
    for i in range(len(tree) // 2 - 1, 0, -1):
        tree[i] = min(tree[2 * i], tree[2 * i + 1])


@kernel
def find(tree: Array, low: int, high: int, bound: int) -> int:
    """Some leaf in low..high-1 whose value is at most `bound`, or -1. O(log n)."""
    leaves = len(tree) // 2
    left = low + leaves
    right = high + leaves
    node = -1
    while left < right and node < 0:
        if left & 1:
            if tree[left] <= bound:
                node = left
            left += 1
        if right & 1:
            right -= 1
            if node < 0 and tree[right] <= bound:
                node = right
        left //= 2
        right //= 2

    if node < 0:
        return -1
    while node < leaves:
        node = 2 * node if tree[2 * node] <= bound else 2 * node + 1
    return node - leaves


@kernel
def add(cover: Array, low: int, high: int, by: int) -> None:
    """Adds to the leaves low..high-1 of a minimum tree with lazy additions.

    cover: shape (2, 2 * leaves).
    """
    leaves = cover.shape[1] // 2
    left = low + leaves
    right = high + leaves
    first = left
    last = right - 1
    while left < right:
        if left & 1:
            cover[0, left] += by
            cover[1, left] += by
            left += 1
        if right & 1:
            right -= 1
            cover[0, right] += by
            cover[1, right] += by
        left //= 2
        right //= 2
    raise_minima(cover, first)
    raise_minima(cover, last)


@kernel
def raise_minima(cover: Array, node: int) -> None:
    """Recomputes the ancestors of a node."""
    node //= 2
    while node >= 1:
        cover[0, node] = min(cover[0, 2 * node], cover[0, 2 * node + 1]) + cover[1, node]
        node //= 2


@kernel
def first_zero(cover: Array, low: int, high: int, todo: Array) -> int:
    """The first leaf in low..high-1 that is zero, or -1. No leaf may be negative. O(log n).

    todo: a stack for the nodes to visit, leftmost on top: node, sum of the additions above it,
        first leaf, width.
    """
    leaves = cover.shape[1] // 2
    todo[0, 0] = 1
    todo[0, 1] = 0
    todo[0, 2] = 0
    todo[0, 3] = leaves
    height = 1
    while height > 0:
        height -= 1
        node = todo[height, 0]
        above = todo[height, 1]
        start = int(todo[height, 2])
        width = todo[height, 3]
        if start >= high or start + width <= low or cover[0, node] + above > 0:
            continue
        if width == 1:
            return start
        half = width // 2
        above = above + cover[1, node]
        for side in (1, 0):
            todo[height, 0] = 2 * node + side
            todo[height, 1] = above
            todo[height, 2] = start + side * half
            todo[height, 3] = half
            height += 1
    return -1


@kernel
def stack_order(
    elements: Array,
    first: Array,
    trees: Array,
    cover: Array,
    parts: Array,
    place_out: Array,
    stuck_out: Array,
) -> int:
    """Finds the points between which each element is at the bottom of a stack. O(n log n).

    At an empty point, no element is certainly on the stack, so it may as well be empty there.
    Between two consecutive empty points, one element must stay at the bottom. It does not matter
    which candidate is chosen, because the others can be ordered with or without it. Removing it may
    leave more points empty.

    elements: shape (4, n), sorted by the first row: the end of the push, start of the pop, start of
        the push and end of the pop. An element is certainly on the stack strictly between the first
        two, which must ascend.
    first: for each point, the first element whose push ended there or later.
    trees, cover: shapes (2, 2 * leaves) and (2, 2 * leaves of points), filled with NONE and with
        zeros.
    parts: scratch space of shape (points + 2, 2).
    place_out: shape (n, 3), -1 on entry: the points of the push and the pop, and a serial number.
    stuck_out: shape (points, 2): the parts that have no bottom element. Their number is returned.
    """
    push_end = elements[0]
    pop_start = elements[1]
    push_start = elements[2]
    pop_end = elements[3]

    # Two trees over the unplaced elements: the start of each push, and the negated end of the pop
    # for the candidates.
    began = trees[0]
    ends = trees[1]
    leaves = trees.shape[1] // 2
    for element in range(len(push_start)):
        began[leaves + element] = push_start[element]
    fill(began)

    height = find_empty_points(push_end, pop_start, len(first) - 1, cover, parts)
    first_leaf = cover.shape[1] // 2
    todo = np.empty((130, 4), np.int64)
    placed = 0
    stuck = 0
    while height > 0:
        height -= 1
        left = parts[height, 0]
        right = parts[height, 1]
        low = first[left]
        high = first[right]
        while True:
            # The bottom element can be pushed by `left` and popped from `right` on.
            candidate = find(began, low, high, left)
            while candidate >= 0:
                put(began, candidate, NONE)
                put(ends, candidate, -pop_end[candidate])
                candidate = find(began, low, high, left)
            bottom = find(ends, low, high, -right)
            if bottom < 0:
                if find(began, low, high, NONE - 1) >= 0 or find(ends, low, high, NONE - 1) >= 0:
                    stuck = push_part(stuck_out, stuck, left, right)
                break

            put(ends, bottom, NONE)
            place_out[bottom, 0] = left
            place_out[bottom, 1] = right
            place_out[bottom, 2] = placed
            placed += 1

            # The points that only this element covered are now empty, and divide the part.
            covers_from = push_end[bottom] + 1
            covers_to = pop_start[bottom]
            if covers_to <= covers_from:
                continue
            add(cover, covers_from, covers_to, -1)
            previous = left
            point = first_zero(cover, covers_from, covers_to, todo)
            while point >= 0:
                cover[0, first_leaf + point] = NONE
                raise_minima(cover, first_leaf + point)
                height = push_part(parts, height, previous, point)
                previous = point
                point = first_zero(cover, point + 1, covers_to, todo)
            if previous > left:
                height = push_part(parts, height, previous, right)
                break
    return stuck


@kernel
def find_empty_points(
    push_end: Array, pop_start: Array, points: int, cover: Array, parts_out: Array
) -> int:
    """Fills `cover` with how many elements are certainly on the stack at each point.

    Returns the number of parts between empty points, which get NONE so that no search finds them.
    """
    first_leaf = cover.shape[1] // 2
    for element in range(len(push_end)):
        if pop_start[element] > push_end[element] + 1:
            cover[0, first_leaf + push_end[element] + 1] += 1
            cover[0, first_leaf + pop_start[element]] -= 1

    count = 0
    previous = 0
    depth = 0
    for point in range(points):
        depth += cover[0, first_leaf + point]
        cover[0, first_leaf + point] = depth
        if depth == 0:
            cover[0, first_leaf + point] = NONE
            if point > 0:
                count = push_part(parts_out, count, previous, point)
            previous = point
    for point in range(points, first_leaf):
        cover[0, first_leaf + point] = NONE
    fill(cover[0])
    return count


@kernel
def push_part(parts: Array, count: int, left: int, right: int) -> int:
    """Appends the part between two points, and returns the new number of parts."""
    parts[count, 0] = left
    parts[count, 1] = right
    return count + 1


@kernel
def stack_deadlines(pushes: Int32, demands: Int32, deadline_out: Int32) -> None:
    """Finds when each element that was never popped must have left.

    It had to leave so that another operation could complete.

    pushes: shape (n, 2): the start and end of each push, sorted by the end.
    demands: shape (d, 3), sorted by the end: the start and end of a pop, and the end of its
        element's push or else -1.
    """
    waiting = np.empty(len(pushes), np.int64)
    height = 0
    entered = 0
    for d in range(len(demands)):
        while entered < len(pushes) and pushes[entered, 1] < demands[d, 0]:
            waiting[height] = entered
            height += 1
            entered += 1
        kept = height
        while kept > 0 and pushes[waiting[kept - 1], 1] > demands[d, 2]:
            kept -= 1
        for at in range(kept, height):
            v = waiting[at]
            if pushes[v, 0] > demands[d, 2] and pushes[v, 1] < demands[d, 0]:
                deadline_out[v] = demands[d, 1]
            else:
                waiting[kept] = v
                kept += 1
        height = kept


@kernel
def priority_moments(
    spans: Array, asked: Array, following: Array, preceding: Array, moment_out: Array
) -> None:
    """Finds the first and last position at which nothing better was present.

    It does so for each operation that sees an element at the head.

    spans: shape (2, n): the elements from best to worst. Each is certainly present strictly between
        two positions.
    asked: shape (3, q): element, invocation and completion, sorted by element.
    following, preceding: union-find arrays that hold 0, 1, 2, ... on entry.
    moment_out: shape (2, q): the positions, or -1. O((n + q + positions) alpha).
    """
    place = 0
    for v in range(spans.shape[1]):
        while place < asked.shape[1] and asked[0, place] == v:
            early = root(following, asked[1, place])
            late = root(preceding, asked[2, place] + 1) - 1
            fits = early <= asked[2, place]
            moment_out[0, place] = early if fits else -1
            moment_out[1, place] = late if fits else -1
            place += 1
        p = root(following, min(spans[0, v], spans[1, v]) + 1)
        while p < spans[1, v]:
            following[p] = p + 1
            preceding[p + 1] = p
            p = root(following, p)


@kernel
def root(parent: Array, at: int) -> int:
    """Finds the root in a union-find array, with path halving."""
    while parent[at] != at:
        parent[at] = parent[parent[at]]
        at = parent[at]
    return at
