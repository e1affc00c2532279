"""Directed graphs: topological order, strongly connected components, reachability, shortest paths.

A graph is given as `first` and `head`. The edges that leave node v are ``first[v]:first[v + 1]``,
and `head` has their targets.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]
Narrow = NDArray[np.int32]

BITS = 62
"""The number of sources that one sweep follows at once."""


@kernel
def by_tail(tail: Narrow, label: Narrow, first_out: Narrow, labels_out: Narrow) -> None:
    """Sorts the labels of edges by the node that they leave, keeping their order. O(n + e).

    `first_out` is 0 on entry.
    """
    for node in tail:
        first_out[node] += 1
    for node in range(1, len(first_out)):
        first_out[node] += first_out[node - 1]
    for edge in range(len(tail) - 1, -1, -1):
        first_out[tail[edge]] -= 1
        labels_out[first_out[tail[edge]]] = label[edge]


@kernel
def topological_order(first: Narrow, tail: Narrow, hint: Array, order_out: Array) -> int:
    """Lists the nodes from the end of the hint (Kahn 1962).

    Each is held back until its successors are placed.

    first, tail: the reversed graph. Returns the number placed, which is less than all if there is a
        cycle. O(n + e).
    """
    n = len(hint)
    waits = np.ones(n, np.int32)  # Each node also waits for its turn in the hint.
    for node in tail:
        waits[node] += 1
    placed = done = n
    for turn in range(n - 1, -1, -1):
        waits[hint[turn]] -= 1
        if waits[hint[turn]] == 0:
            placed -= 1
            order_out[placed] = hint[turn]
        while done > placed:
            done -= 1
            for edge in range(first[order_out[done]], first[order_out[done] + 1]):
                waits[tail[edge]] -= 1
                if waits[tail[edge]] == 0:
                    placed -= 1
                    order_out[placed] = tail[edge]
    return n - placed


@kernel
def mark_implied(
    first: Narrow,
    incoming: Narrow,
    tail: Narrow,
    members: Narrow,
    chain: Narrow,
    chains: int,
    needed_out: NDArray[np.bool_],
) -> None:
    """Clears the edges between two chains that another edge implies. O(n + e).

    That other edge starts no earlier and ends no later.

    That one stays, and so do all edges within a chain, so the same paths exist.

    first, incoming: the numbers of the edges into each node.
    members, chain: the nodes that lie on chains, in their order, and the chain of each.
    """
    position = np.full(len(first), -1, np.int32)
    for i in range(len(members)):
        position[members[i]] = i
    latest = np.zeros(chains, np.int32)
    latest_for = np.full(chains, -1, np.int32)
    for i in range(len(members)):
        for e in range(first[members[i]], first[members[i] + 1]):
            start = position[tail[incoming[e]]]
            if start < 0 or chain[start] == chain[i]:
                continue
            if latest_for[chain[start]] == chain[i] and start <= latest[chain[start]]:
                needed_out[incoming[e]] = False
            else:
                latest[chain[start]] = start
                latest_for[chain[start]] = chain[i]


@kernel
def components(first: Narrow, head: Narrow, component_out: Narrow) -> None:
    """Numbers the strongly connected components from 0, sinks first. O(n + e).

    This is the algorithm of Tarjan 1972, without recursion.
    """
    n = len(component_out)
    number = np.full(n, -1, np.int64)
    low = np.zeros(n, np.int64)
    cursor = first.copy()
    calls = np.empty(n, np.int64)
    stack = np.empty(n, np.int64)
    component_out[:] = -1
    visited = height = finished = 0
    for root in range(n):
        calls[0] = root
        depth = int(number[root] < 0)
        while depth > 0:
            node = calls[depth - 1]
            if number[node] < 0:
                number[node] = low[node] = visited
                stack[height] = node
                visited += 1
                height += 1
            if cursor[node] == first[node + 1]:
                depth -= 1
                if low[node] == number[node]:
                    while component_out[node] < 0:
                        height -= 1
                        component_out[stack[height]] = finished
                    finished += 1
            elif number[head[cursor[node]]] < 0:
                calls[depth] = head[cursor[node]]
                depth += 1
            else:
                if component_out[head[cursor[node]]] < 0:
                    low[node] = min(low[node], low[head[cursor[node]]])
                cursor[node] += 1


@kernel
def reachability(
    first: Narrow,
    head: Narrow,
    order: Array,
    source: Array,
    target: Array,
    limit: int,
    reached_out: NDArray[np.bool_],
) -> int:
    """Whether a path leads from each source to its target.

    Returns the steps taken, and stops after about `limit`.

    A sweep carries one bit for each of several neighboring sources, and only as far as their last
    target. So close pairs are cheap, and all pairs take O(n e / BITS).

    order: a topological order. source, target: positions in it, sorted by source.
    """
    bits = np.zeros(len(order), np.int64)
    bit = np.zeros(len(source), np.int64)
    begin = steps = 0
    while begin < len(source) and steps < limit:
        # Give a bit to each source that lies before the targets of the earlier ones.
        end = begin
        used = 0
        last = source[begin]
        while (
            end < len(source)
            and source[end] <= last
            and (used < BITS or source[end] == source[end - 1])
        ):
            used += int(end == begin or source[end] != source[end - 1])
            bit[end] = 1 << (used - 1)
            last = max(last, target[end])
            end += 1

        # Push the bits along the edges, in topological order.
        for place in range(source[begin], last + 1):
            bits[order[place]] = 0
        for pair in range(begin, end):
            bits[order[source[pair]]] = bit[pair]
        for place in range(source[begin], last):
            node = order[place]
            steps += 1
            if bits[node]:
                steps += first[node + 1] - first[node]
                for edge in range(first[node], first[node + 1]):
                    bits[head[edge]] |= bits[node]

        for pair in range(begin, end):
            reached_out[pair] = (bits[order[target[pair]]] & bit[pair]) != 0
        begin = end
    return steps


@kernel
def shortest_paths(
    first: Narrow,
    head: Narrow,
    counts: NDArray[np.bool_],
    pairs: Array,
    limit: int,
    edges_out: Array,
    ends_out: Array,
) -> tuple[int, int]:
    """For each (source, target) pair, a path with the fewest edges that count; empty if none.

    Path k is ``edges_out[ends_out[k - 1]:ends_out[k]]``, from the target backward. Returns the
    number of pairs done and the steps taken. It stops after about `limit` steps, or if another path
    might not fit. O(n + e) per pair.
    """
    node_count = len(first) - 1
    visited_for = np.full(node_count, -1, np.int64)
    reached_by = np.empty(node_count, np.int64)
    parent = np.empty(node_count, np.int64)

    # This is a 0-1 search: edges that do not count go to the front of the deque. Its rows are a
    # node, the edge that leads to it, and that edge's tail.
    middle = len(head) + 2
    deque = np.empty((2 * middle, 3), np.int32)

    steps = 0
    used = 0
    for pair in range(len(pairs)):
        if steps > limit or used + node_count > len(edges_out):
            return pair, steps
        source = pairs[pair, 0]
        target = pairs[pair, 1]

        deque[middle, 0] = source
        front = middle
        back = middle + 1
        while front < back and visited_for[target] != pair:
            entry = front
            front += 1
            node = deque[entry, 0]
            if visited_for[node] == pair:
                continue
            visited_for[node] = pair
            reached_by[node] = deque[entry, 1]
            parent[node] = deque[entry, 2]
            steps += 1 + first[node + 1] - first[node]
            for edge in range(first[node], first[node + 1]):
                if counts[edge]:
                    slot = back
                    back += 1
                else:
                    front -= 1
                    slot = front
                deque[slot, 0] = head[edge]
                deque[slot, 1] = edge
                deque[slot, 2] = node

        node = target if visited_for[target] == pair else source
        while node != source:
            edges_out[used] = reached_by[node]
            used += 1
            node = parent[node]
        ends_out[pair] = used
    return len(pairs), steps
