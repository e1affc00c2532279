"""Decides k-atomicity for k = 1 or 2.

It holds if some order consistent with real time gives every read one of the last k writes.

This is the limited backtracking of Golab, Hurwitz and Li, On the k-atomicity-verification problem,
ICDCS 2013. The order is built from its end, in epochs. An epoch starts with a write that did not
end before any other began. Reads of other writes that began after it was done must follow it, so
they must all read the write just before it. That repeats until no such reads remain. A completed
epoch is never undone, because the rest has an order if the whole has one. So only the first write
of an epoch is guessed, and undone if it fails.

The reads of a write go between it and the next write, unless they began after that one was done. A
write is *done* when it or its first read has ended. Nothing that began later may precede it.

Writes and reads are indices, sorted by key and then by `start`.
of: the reads of each write w, from ``of_first[w]`` to ``of_first[w + 1]``.
by_done: the writes of each key, latest done first.
tails: the indices from which all writes, and all reads, have been placed.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]
Flags = NDArray[np.bool_]

ATOMIC = 1
NOT_ATOMIC = 0
UNDECIDED = -1


@kernel
def epoch(
    begin: int,
    k: int,
    start: Array,
    done: Array,
    read_start: Array,
    source: Array,
    of_first: Array,
    of: Array,
    lowest_write: int,
    lowest_read: int,
    gone_write: Flags,
    gone_read: Flags,
    trail_write: Array,
    trail_read: Array,
    tails: Array,
) -> tuple[int, int]:
    """Places the epoch that starts with a write.

    Returns its number of writes (0 on failure) and the steps taken.
    """
    write = begin
    last = tails[0]
    tail = tails[1]
    writes = reads = 0
    fits = True
    while True:
        while gone_write[last - 1]:
            last -= 1
        if done[write] < start[last - 1]:
            fits = False
            break
        gone_write[write] = True
        trail_write[writes] = write
        writes += 1
        for i in range(of_first[write], of_first[write + 1]):
            if not gone_read[of[i]]:
                gone_read[of[i]] = True
                trail_read[reads] = of[i]
                reads += 1
        following = -1
        while tail > lowest_read and (gone_read[tail - 1] or read_start[tail - 1] > done[write]):
            tail -= 1
            if gone_read[tail]:
                continue
            if k == 1 or (following >= 0 and source[tail] != following):
                fits = False
                break
            following = source[tail]
            gone_read[tail] = True
            trail_read[reads] = tail
            reads += 1
        if not fits or following < 0:
            break
        write = following

    if fits:
        while last > lowest_write and gone_write[last - 1]:
            last -= 1
        tails[0] = last
        tails[1] = tail
        return writes, writes + reads

    for i in range(writes):
        gone_write[trail_write[i]] = False
    for i in range(reads):
        gone_read[trail_read[i]] = False
    return 0, writes + reads + 1


@kernel
def is_atomic(
    k: int,
    write_first: Array,
    read_first: Array,
    start: Array,
    done: Array,
    by_done: Array,
    read_start: Array,
    source: Array,
    of_first: Array,
    of: Array,
    most: int,
) -> int:
    """Whether all keys are k-atomic, for k = 1 or 2. Usually O(n log n).

    The worst case is O(n^2), so it returns UNDECIDED after `most` steps.
    """
    gone_write = np.zeros(len(start), np.bool_)
    gone_read = np.zeros(len(read_start), np.bool_)
    trail_write = np.empty(len(start), np.int64)
    trail_read = np.empty(len(read_start), np.int64)
    tails = np.empty(2, np.int64)
    steps = 0
    for key in range(len(write_first) - 1):
        low = write_first[key]
        high = write_first[key + 1]
        tails[0] = high
        tails[1] = read_first[key + 1]
        head = low
        left = high - low
        while left > 0:
            while gone_write[by_done[head]]:
                head += 1
            taken = 0
            i = head
            while taken == 0 and i < high and done[by_done[i]] >= start[tails[0] - 1]:
                if not gone_write[by_done[i]]:
                    taken, more = epoch(
                        by_done[i],
                        k,
                        start,
                        done,
                        read_start,
                        source,
                        of_first,
                        of,
                        low,
                        read_first[key],
                        gone_write,
                        gone_read,
                        trail_write,
                        trail_read,
                        tails,
                    )
                    steps += more
                i += 1
                steps += 1
                if steps > most:
                    return UNDECIDED
            if taken == 0:
                return NOT_ATOMIC
            left -= taken
    return ATOMIC
