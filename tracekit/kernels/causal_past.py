"""Sweeps a causal order with vector clocks, each of which is kept only as long as it is needed.

Nodes are numbered in topological order. The predecessors of v are
``tails[first_edge[v]:first_edge[v + 1]]``. A clock has a column for each chain of interest, and u
is in its past exactly if ``u < clock[column[u]]``.

column: shape (n,): the column of each node's chain, or -1.
slot: shape (n,): each node's row in `clocks`; see `assign_slots`.
clocks: shape (slots + 1, columns), all 0 on entry. The last row stays 0.
begin: the first node that has a column. All earlier clocks are 0.
reads: shape (r, 2): the key and the node that was read, or -1. Node v has the rows
    ``first_read[v]:first_read[v + 1]``.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int32]


@kernel
def assign_slots(
    first_edge: Array, tails: Array, first_read: Array, reads: Array, slot_out: Array
) -> int:
    """Gives each node a row that nobody else uses until its last successor and its last reader.

    O(n + e).

    Where it can, a node takes over the row of a predecessor, which saves a copy. Returns the number
    of rows.
    """
    n = len(slot_out)
    # This is 2v if an edge to v is the last use, and 2v + 1 if v needs the clock intact.
    until = np.empty(n, np.int32)
    for v in range(n):
        until[v] = 2 * v
        for e in range(first_edge[v], first_edge[v + 1]):
            until[tails[e]] = 2 * v
        for r in range(first_read[v], first_read[v + 1]):
            if 0 <= reads[r, 1] < v:
                until[reads[r, 1]] = 2 * v + 1
    free = np.empty(n, np.int32)
    slots = vacant = 0
    for v in range(n):
        mine = -1
        for e in range(first_edge[v], first_edge[v + 1]):
            if mine < 0 and until[tails[e]] == 2 * v:
                mine = slot_out[tails[e]]
                until[tails[e]] = -1
        if mine < 0 and vacant > 0:
            vacant -= 1
            mine = free[vacant]
        elif mine < 0:
            mine = slots
            slots = slots + 1
        slot_out[v] = mine
        edges = first_edge[v + 1] - first_edge[v]
        own_reads = first_read[v + 1] - first_read[v]
        for i in range(-1, edges + own_reads):
            if i < 0:
                u = v
            elif i < edges:
                u = tails[first_edge[v] + i]
            else:
                u = reads[first_read[v] + i - edges, 1]
            if 0 <= u <= v and until[u] >> 1 == v:
                free[vacant] = slot_out[u]
                until[u] = -1
                vacant += 1
    return slots


@kernel
def merge_predecessors(v: int, first_edge: Array, tails: Array, slot: Array, clocks: Array) -> None:
    """Computes the clock of everything that precedes node v."""
    now = clocks[slot[v]]
    stale = True
    for e in range(first_edge[v], first_edge[v + 1]):
        if slot[tails[e]] == slot[v]:
            stale = False
    for e in range(first_edge[v], first_edge[v + 1]):
        other = clocks[slot[tails[e]]]
        if stale:
            for c in range(len(now)):
                now[c] = other[c]
        elif slot[tails[e]] != slot[v]:
            for c in range(len(now)):
                now[c] = max(now[c], other[c])
        stale = False
    if stale:
        for c in range(len(now)):
            now[c] = 0


@kernel
def precedes(
    first_edge: Array,
    tails: Array,
    column: Array,
    slot: Array,
    clocks: Array,
    begin: int,
    pairs: Array,
    precedes_out: NDArray[np.bool_],
) -> None:
    """Whether the first node of each pair precedes the second.

    The pairs are sorted by the second. O((n + e) k).
    """
    v = begin
    for i in range(len(pairs)):
        earlier = pairs[i, 0]
        later = pairs[i, 1]
        while v <= later:
            merge_predecessors(v, first_edge, tails, slot, clocks)
            if column[v] >= 0:
                clocks[slot[v], column[v]] = v + 1
            v += 1
        precedes_out[i] = earlier < later and earlier < clocks[slot[later], column[earlier]]


@kernel
def last_below(members: Array, low: int, high: int, bound: int) -> int:
    """The index of the last of ``members[low:high]`` below the bound; low - 1 if there is none."""
    while low < high:
        middle = (low + high) // 2
        if members[middle] < bound:
            low = middle + 1
        else:
            high = middle
    return low - 1


@kernel
def conflicts(
    first_edge: Array,
    tails: Array,
    column: Array,
    slot: Array,
    clocks: Array,
    begin: int,
    first_read: Array,
    reads: Array,
    key_groups: Array,
    groups: Array,
    members: Array,
    arrivals: Array,
    verbatim: int,
    pairs_out: Array,
) -> int:
    """For each read, finds each chain's last write of its key that precedes the reader but not the
    node that was read.

    key_groups, groups, members: the writes of the chains that have a column; see
        `tracekit.kernels.causal`.
    arrivals: shape (w, 2): the node and the group of each write, sorted by node.
    verbatim: after this many pairs, those that follow from others are left out.
    pairs_out: shape (most, 2): indexes into `members` and `reads`.
    Returns the number of pairs, of which it writes as many as fit. O((n + e) k), plus O(log n) for
    each pair.
    """
    # Each group's column and the last of its writes so far lie side by side, because every read
    # scans those of its key.
    newest = np.zeros((len(groups), 2), np.int32)
    passed = np.empty(len(groups), np.int32)
    for g in range(len(groups)):
        newest[g, 0] = groups[g, 0]
        passed[g] = groups[g, 1]
    # A later write with which each write is already paired.
    follower = np.full(len(members), -1, np.int32)
    unknown = np.empty(clocks.shape[1] + 1, np.int32)
    count = arrived = 0
    for v in range(begin, len(slot)):
        merge_predecessors(v, first_edge, tails, slot, clocks)
        now = clocks[slot[v]]
        for r in range(first_read[v], first_read[v + 1]):
            key = reads[r, 0]
            source = reads[r, 1]
            known = clocks[slot[source] if 0 <= source < v else len(clocks) - 1]
            candidates = 0
            for group in range(np.uint32(key_groups[key]), np.uint32(key_groups[key + 1])):
                unknown[np.uint32(candidates)] = group
                candidates += newest[group, 1] > known[np.uint32(newest[group, 0])]
            for i in range(candidates):
                g = unknown[i]
                c = newest[g, 0]
                at = passed[g] - 1
                if now[c] <= known[c]:
                    continue
                if newest[g, 1] > now[c]:
                    at = last_below(members, groups[g, 1], at, now[c])
                if at < groups[g, 1] or members[at] < known[c] or members[at] == source:
                    continue
                if members[at] < source:
                    # If this reader has seen the follower, it orders that before its source, and
                    # this write with it. Followers are later nodes, so no two omissions rest on
                    # each other.
                    other = follower[at]
                    if (
                        count >= verbatim
                        and other >= 0
                        and (other == source or other < now[column[other]])
                    ):
                        continue
                    if column[source] >= 0 and (other < 0 or source < other):
                        follower[at] = source
                if count < len(pairs_out):
                    pairs_out[count, 0] = at
                    pairs_out[count, 1] = r
                count += 1
                # One write is enough to refute a read of the initial value.
                if source < 0 and count >= verbatim:
                    break
        if column[v] >= 0:
            now[column[v]] = v + 1
        while arrived < len(arrivals) and arrivals[arrived, 0] == v:
            newest[arrivals[arrived, 1], 1] = v + 1
            passed[arrivals[arrived, 1]] += 1
            arrived += 1
    return count
