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

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.bisection import bisect
from tracekit.kernels.engine import hot_kernel, kernel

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
    # This is 2v if an edge to v is the last use, and 2v + 1 if v needs the clock intact.
    last_use = np.empty(len(slot_out), np.int32)
    for node in range(len(slot_out)):
        last_use[node] = 2 * node
        for edge in range(first_edge[node], first_edge[node + 1]):
            last_use[tails[edge]] = 2 * node
        for read in range(first_read[node], first_read[node + 1]):
            if 0 <= reads[read, 1] < node:
                last_use[reads[read, 1]] = 2 * node + 1

    free = np.empty(len(slot_out), np.int32)
    vacant = 0
    slots = 0
    for node in range(len(slot_out)):
        # Take a predecessor's row, else a vacant one, else a new one.
        slot = -1
        for edge in range(first_edge[node], first_edge[node + 1]):
            if slot < 0 and last_use[tails[edge]] == 2 * node:
                slot = slot_out[tails[edge]]
                last_use[tails[edge]] = -1
        if slot < 0 and vacant > 0:
            vacant -= 1
            slot = free[vacant]
        elif slot < 0:
            slot = slots
            slots += 1
        slot_out[node] = slot

        vacant = vacate(node, node, last_use, slot_out, free, vacant)
        for edge in range(first_edge[node], first_edge[node + 1]):
            vacant = vacate(tails[edge], node, last_use, slot_out, free, vacant)
        for read in range(first_read[node], first_read[node + 1]):
            vacant = vacate(reads[read, 1], node, last_use, slot_out, free, vacant)
    return slots


@kernel
def vacate(node: int, user: int, last_use: Array, slot: Array, free: Array, vacant: int) -> int:
    """Frees a node's row if `user` is the last to need it. Returns the new number of free rows."""
    if not 0 <= node <= user or last_use[node] >> 1 != user:
        return vacant
    free[vacant] = slot[node]
    last_use[node] = -1
    return vacant + 1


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


@hot_kernel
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


@hot_kernel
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
    """For each read, finds each chain's last write of its key that precedes the reader.

    That write must not precede the node that was read.

    key_groups, groups, members: the writes of the chains that have a column; see
        `tracekit.kernels.consistency.causal`.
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
    for group in range(len(groups)):
        newest[group, 0] = groups[group, 0]
        passed[group] = groups[group, 1]

    # A later write with which each write is already paired.
    follower = np.full(len(members), -1, np.int32)
    candidates = np.empty(clocks.shape[1] + 1, np.int32)
    count = 0
    arrived = 0
    for node in range(begin, len(slot)):
        merge_predecessors(node, first_edge, tails, slot, clocks)
        reader_clock = clocks[slot[node]]
        for read in range(first_read[node], first_read[node + 1]):
            key = reads[read, 0]
            source = reads[read, 1]
            source_clock = clocks[slot[source] if 0 <= source < node else len(clocks) - 1]

            # Collect the chains that have a write of the key which the source had not seen. This is
            # the hottest loop, so it has no branch, and its indexes are unsigned.
            candidate_count = 0
            for other in range(np.uint32(key_groups[key]), np.uint32(key_groups[key + 1])):
                candidates[np.uint32(candidate_count)] = other
                candidate_count += newest[other, 1] > source_clock[np.uint32(newest[other, 0])]

            for index in range(candidate_count):
                # Find the chain's last write that the reader has seen and the source has not.
                group = candidates[index]
                chain = newest[group, 0]
                if reader_clock[chain] <= source_clock[chain]:
                    continue
                write = passed[group] - 1
                if newest[group, 1] > reader_clock[chain]:
                    write = bisect(members, groups[group, 1], write, reader_clock[chain], False) - 1
                if write < groups[group, 1]:
                    continue
                if members[write] < source_clock[chain] or members[write] == source:
                    continue

                if members[write] < source:
                    # If this reader has seen the follower, it orders that before its source, and
                    # this write with it. Followers are later nodes, so no two omissions rest on
                    # each other.
                    later = follower[write]
                    may_omit = count >= verbatim and later >= 0
                    if may_omit and (later == source or later < reader_clock[column[later]]):
                        continue
                    if column[source] >= 0 and (later < 0 or source < later):
                        follower[write] = source

                if count < len(pairs_out):
                    pairs_out[count, 0] = write
                    pairs_out[count, 1] = read
                count += 1
                # One write is enough to refute a read of the initial value.
                if source < 0 and count >= verbatim:
                    break

        if column[node] >= 0:
            reader_clock[column[node]] = node + 1
        while arrived < len(arrivals) and arrivals[arrived, 0] == node:
            group = arrivals[arrived, 1]
            newest[group, 1] = node + 1
            passed[group] += 1
            arrived += 1
    return count
