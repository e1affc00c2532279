"""Causal order of sessions as vector clocks of writes, and the edges that reads force in it.

The nodes are the operations, numbered chain by chain. A clock has one number per chain, and all
smaller nodes of that chain are in its past. So u is in the past of a clock exactly if u <
clock[chain of u], and 0 is the empty past. A node's clock includes the node itself.

nodes: shape (n, 4): chain, key, source and slot. The source is the write that a read saw, -1 for
    the initial value, and smaller if there is none. The slot is the node's row among the clocks, or
    -1.
heads, edges: shapes (n,) and (e, 2): the incoming edges of each node as a linked list.
    ``edges[heads[u]]`` holds the node where an edge starts and the index of the next edge, or -1.
    Every node where an edge starts has a clock.
key_groups: shape (keys + 1,): where each key's groups begin.
groups: shape (g + 1, 2): a chain that writes the key, and where those writes begin in `members`.
members: the writes, sorted by key and node.
reader: whose reads-from edges count: ALL, NOBODY, or one chain.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.bisection import bisect
from tracekit.kernels.engine import kernel

Array = NDArray[np.int32]

ALL = -1
NOBODY = -2


@kernel
def counts(reader: int, chain: int) -> bool:
    """Whether the reads-from edges of a chain count."""
    return chain == reader if reader >= 0 else reader == ALL


@kernel
def clocks(
    starts: Array,
    ends: Array,
    nodes: Array,
    heads: Array,
    edges: Array,
    clocks_out: Array,
    cursor_out: Array,
    waits_out: Array,
    reader: int,
) -> int:
    """Computes the clocks of all nodes that have a slot, in topological order (Kahn). O(n k).

    starts, ends: shape (k,): each chain's first node and the one after its last. These ranges are
        closed under the past.
    clocks_out: shape (slots, k), or (slots, 0) to look only for a cycle.
    cursor_out: where each chain stopped. waits_out: the node that it waits for there, or -1.
    Returns the number of nodes ordered, which is less than all if there is a cycle.
    """
    k = len(starts)
    width = clocks_out.shape[1]
    now = np.zeros((k, width), np.int32)
    first_waiter = np.full(k, -1, np.int64)
    next_waiter = np.full(k, -1, np.int64)
    runnable = np.empty(k, np.int64)
    for c in range(k):
        cursor_out[c] = starts[c]
        waits_out[c] = -1
        runnable[k - 1 - c] = c

    count = k
    ordered = 0
    while count > 0:
        count -= 1
        c = runnable[count]
        while cursor_out[c] < ends[c]:
            u = cursor_out[c]
            blocker = -1
            source = nodes[u, 2]
            joins = source >= 0 and counts(reader, c)
            if joins and source >= cursor_out[nodes[source, 0]]:
                blocker = source
            e = heads[u]
            while e >= 0 and blocker < 0:
                if edges[e, 0] >= cursor_out[nodes[edges[e, 0], 0]]:
                    blocker = edges[e, 0]
                e = edges[e, 1]
            waits_out[c] = blocker
            if blocker >= 0:
                other = nodes[blocker, 0]
                next_waiter[c] = first_waiter[other]
                first_waiter[other] = c
                break
            if joins:
                for i in range(width):
                    now[c, i] = max(now[c, i], clocks_out[nodes[source, 3], i])
            e = heads[u]
            while e >= 0:
                for i in range(width):
                    now[c, i] = max(now[c, i], clocks_out[nodes[edges[e, 0], 3], i])
                e = edges[e, 1]
            if width > 0:
                now[c, c] = u + 1
            if nodes[u, 3] >= 0:
                for i in range(width):
                    clocks_out[nodes[u, 3], i] = now[c, i]
            cursor_out[c] = u + 1
            ordered += 1
        waiter = first_waiter[c]
        first_waiter[c] = -1
        while waiter >= 0:
            following = next_waiter[waiter]
            if waits_out[waiter] < cursor_out[c]:
                runnable[count] = waiter
                count += 1
            else:
                next_waiter[waiter] = first_waiter[c]
                first_waiter[c] = waiter
            waiter = following
    return ordered


@kernel
def advance(
    now: Array, u: int, nodes: Array, heads: Array, edges: Array, clocks: Array, joins: bool
) -> None:
    """Advances a chain's running clock past node u."""
    k = len(now)
    slot = nodes[u, 3]
    if slot >= 0:
        for i in range(k):
            now[i] = clocks[slot, i]
        return
    source = nodes[u, 2]
    if joins and source >= 0:
        for i in range(k):
            now[i] = max(now[i], clocks[nodes[source, 3], i])
    e = heads[u]
    while e >= 0:
        for i in range(k):
            now[i] = max(now[i], clocks[nodes[edges[e, 0], 3], i])
        e = edges[e, 1]
    now[nodes[u, 0]] = u + 1


@kernel
def conflicts(
    nodes: Array,
    heads: Array,
    edges: Array,
    clocks: Array,
    key_groups: Array,
    groups: Array,
    members: Array,
    found_out: Array,
    first: int,
    last: int,
    reader: int,
    count: int,
) -> int:
    """Finds the conflict edges that the nodes first..last-1 of one chain force.

    Every write of the key in the past of a read of w must precede w. For a read of the initial
    value, the edge leads to -1. Only each chain's last such write is used, and edges that the
    clocks imply are omitted.

    found_out: shape (most, 3): from, to and read, filled from index `count`.
    Returns the new count. If that exceeds `most`, the rest was not written. Each read takes
    O(log n) per chain that writes its key.
    """
    now = np.zeros(clocks.shape[1], np.int32)
    most = len(found_out)
    for u in range(first, last):
        chain = nodes[u, 0]
        advance(now, u, nodes, heads, edges, clocks, counts(reader, chain))
        source = nodes[u, 2]
        if source < -1:
            continue
        key = nodes[u, 1]
        for g in range(key_groups[key], key_groups[key + 1]):
            low = groups[g, 1]
            other = groups[g, 0]
            if source >= 0 and now[other] <= clocks[nodes[source, 3], other]:
                continue
            at = bisect(members, low, groups[g + 1, 1], now[other], False) - 1
            if at < low:
                continue
            w = members[at]
            if source >= 0 and (w == source or w < clocks[nodes[source, 3], other]):
                continue
            if count < most:
                found_out[count, 0] = members[low] if source < 0 else w
                found_out[count, 1] = source
                found_out[count, 2] = u
            count += 1
    return count


@kernel
def link(new_edges: Array, heads: Array, edges: Array, start: int) -> None:
    """Adds edges (from, to, ...) to the incoming edge lists, using `edges` from index `start`."""
    for i in range(len(new_edges)):
        edges[start + i, 0] = new_edges[i, 0]
        edges[start + i, 1] = heads[new_edges[i, 1]]
        heads[new_edges[i, 1]] = start + i


@kernel
def followers(
    nodes: Array,
    clocks: Array,
    key_groups: Array,
    groups: Array,
    members: Array,
    found_out: Array,
    first: int,
    last: int,
    count: int,
) -> int:
    """Finds the edges from one chain's reads first..last-1 that one order for all clients forces.

    A read of w precedes every write of the key that follows w, and a read of the initial value
    precedes them all. Only each chain's first such write is used, and edges that the clocks imply
    are omitted. All nodes must have clocks.

    found_out, count: see `conflicts`.
    """
    most = len(found_out)
    for u in range(first, last):
        source = nodes[u, 2]
        if source < -1:
            continue
        chain = nodes[u, 0]
        key = nodes[u, 1]
        for g in range(key_groups[key], key_groups[key + 1]):
            low = groups[g, 1]
            high = groups[g + 1, 1]
            end = high
            while source >= 0 and low < high:
                middle = (low + high) // 2
                w = members[middle]
                if w != source and source < clocks[nodes[w, 3], nodes[source, 0]]:
                    high = middle
                else:
                    low = middle + 1
            if low == end:
                continue
            w = members[low]
            if u < clocks[nodes[w, 3], chain]:
                continue
            if count < most:
                found_out[count, 0] = u
                found_out[count, 1] = w
                found_out[count, 2] = u
            count += 1
    return count
