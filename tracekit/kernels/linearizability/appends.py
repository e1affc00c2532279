"""Splits the strings that reads returned into a put and the appends after it.

`calls` has one row per operation, sorted by key, then kind, then time: reads by their end, and the
others by their start. `text` holds the strings. A *chain* is a put, the appends that reads showed
after it, and those reads.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.bisection import bisect
from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]
Text = NDArray[np.uint8]

PUT, APPEND, CRASHED_APPEND, READ, KINDS = range(5)

# The fields of `calls`. OFFSET and SIZE locate the string in `text`. NIL is 1 for a put or a read
# of nil.
START, END, OFFSET, SIZE, NIL = range(5)

# The fields of `chains`. ROOT is the put of the operation's chain, or -1, and LENGTH the length of
# the string after it. PARENT is the update before an append. For a put, TIP is the last update of
# its chain, SPELLED the offset of the string after that update, and SINCE the latest start among
# the updates. For an append, REACH is the latest end so far.
ROOT, LENGTH, PARENT, TIP, SPELLED, SINCE, REACH = range(7)
FIELDS = 7

STEPS_PER_CALL = 500
"""The candidates that may be compared for each operation of a key, on average. This keeps the time
linear."""


@kernel
def same(text: Text, one: int, other: int, size: int) -> bool:
    """Whether the bytes at two offsets are equal."""
    if size and text[one + size - 1] != text[other + size - 1]:
        return False
    for at in range(size):  # noqa: SIM110 - kernels have no generators
        if text[one + at] != text[other + at]:
            return False
    return True


@kernel
def continues(calls: Array, chains: Array, text: Text, append: int, read: int, length: int) -> bool:
    """Whether an append is in no chain yet, and its piece follows a read's first `length` bytes."""
    size = calls[SIZE, append]
    if chains[ROOT, append] >= 0 or size == 0 or length + size > calls[SIZE, read]:
        return False
    return same(text, calls[OFFSET, append], calls[OFFSET, read] + length, size)


@kernel
def next_append(
    calls: Array,
    chains: Array,
    text: Text,
    limits: Array,
    read: int,
    length: int,
    since: int,
    steps: Array,
) -> int:
    """The append that most likely follows the first `length` bytes of a read, or -1.

    It must not have ended before `since`.

    It is the oldest that fits. Among concurrent ones it is the longest, and then the one that ends
    first.
    """
    low = bisect(chains[REACH], limits[APPEND], limits[CRASHED_APPEND], since, False)
    best = -1
    until = calls[END, read]
    for append in range(low, limits[CRASHED_APPEND]):
        if calls[START, append] > until:
            break
        steps[0] -= 1
        if calls[END, append] >= since and continues(calls, chains, text, append, read, length):
            longer = calls[SIZE, append] - calls[SIZE, best]
            if best < 0 or longer > 0 or (longer == 0 and calls[END, append] < calls[END, best]):
                best = append
                until = min(until, calls[END, append])

    append = limits[READ] - 1
    while best < 0 and append >= limits[CRASHED_APPEND]:
        steps[0] -= 1
        if continues(calls, chains, text, append, read, length):
            best = append
        append -= 1
    return best


@kernel
def joins(
    calls: Array, chains: Array, text: Text, limits: Array, put: int, read: int, steps: Array
) -> bool:
    """Whether a read returned a string of a put's chain.

    The chain is extended as far as the read shows.
    """
    size = calls[SIZE, read]
    tip = chains[TIP, put]
    since = chains[SINCE, put]
    if size < calls[SIZE, put] or calls[NIL, read] > calls[NIL, put]:
        return False
    if not same(text, chains[SPELLED, put], calls[OFFSET, read], min(size, chains[LENGTH, tip])):
        return False
    if size <= chains[LENGTH, tip]:
        while chains[LENGTH, tip] > size:
            steps[0] -= 1
            tip = chains[PARENT, tip]
        return bool(chains[LENGTH, tip] == size)

    while chains[LENGTH, tip] < size:
        append = next_append(calls, chains, text, limits, read, chains[LENGTH, tip], since, steps)
        if append < 0:
            while tip != chains[TIP, put]:
                chains[ROOT, tip] = -1
                tip = chains[PARENT, tip]
            return False
        chains[ROOT, append] = put
        chains[PARENT, append] = tip
        chains[LENGTH, append] = chains[LENGTH, tip] + calls[SIZE, append]
        tip = append
        since = max(since, calls[START, append])

    chains[TIP, put] = tip
    chains[SPELLED, put] = calls[OFFSET, read]
    chains[SINCE, put] = since
    return True


@kernel
def split_reads(calls: Array, text: Text, bounds: Array, chains: Array) -> None:
    """Assigns the reads of each key to chains, up to the first one that fits none.

    bounds: the first row of each key and kind, and then the number of rows.
    chains: filled with -1.
    """
    limits = np.zeros(KINDS, np.int64)
    steps = np.zeros(1, np.int64)
    for first in range(0, len(bounds) - 1, KINDS):
        puts = bounds[first + PUT]
        appends = bounds[first + APPEND]
        crashed = bounds[first + CRASHED_APPEND]
        reads = bounds[first + READ]
        end = bounds[first + KINDS]
        start_chains(calls, chains, puts, appends, crashed)
        steps[0] = STEPS_PER_CALL * (end - puts)

        # The puts below limits[PUT] and the crashed appends below limits[READ] began before the
        # read ended.
        limits[PUT] = puts
        limits[APPEND] = appends
        limits[CRASHED_APPEND] = crashed
        limits[READ] = crashed
        for read in range(reads, end):
            while limits[PUT] < appends and calls[START, limits[PUT]] <= calls[END, read]:
                limits[PUT] += 1
            while limits[READ] < reads and calls[START, limits[READ]] <= calls[END, read]:
                limits[READ] += 1

            put = find_root(calls, chains, text, limits, puts, read, steps)
            if put < 0:
                break
            chains[ROOT, read] = put
            chains[LENGTH, read] = calls[SIZE, read]


@kernel
def start_chains(calls: Array, chains: Array, puts: int, appends: int, crashed: int) -> None:
    """Starts a chain at each put of one key, and notes the latest end of its appends so far.

    puts, appends, crashed: the key's first row of each kind.
    """
    for put in range(puts, appends):
        chains[ROOT, put] = put
        chains[TIP, put] = put
        chains[LENGTH, put] = calls[SIZE, put]
        chains[SPELLED, put] = calls[OFFSET, put]
        chains[SINCE, put] = calls[START, put]
    for append in range(appends, crashed):
        chains[REACH, append] = calls[END, append]
        if append > appends:
            chains[REACH, append] = max(calls[END, append], chains[REACH, append - 1])


@kernel
def find_root(
    calls: Array, chains: Array, text: Text, limits: Array, first_put: int, read: int, steps: Array
) -> int:
    """Joins a read to the chain of the latest put that fits. Returns that put, or -1."""
    # A put that ended before this time was certainly overwritten before the read began.
    overwritten_by = calls[START, first_put]
    put = int(limits[PUT]) - 1
    while put >= first_put and steps[0] > 0:
        steps[0] -= 1
        may_be_current = calls[END, put] >= overwritten_by
        if may_be_current and joins(calls, chains, text, limits, put, read, steps):
            return put
        if calls[END, put] < calls[START, read]:
            overwritten_by = max(overwritten_by, calls[START, put])
        put -= 1
    return -1


@kernel
def first_conflicts(order: Array, key: Array, start: Array, end: Array, time_out: Array) -> None:
    """Lowers each key's time to the end of every operation that is ordered too late.

    The order puts such an operation after one that began later than it ended.
    """
    latest = 0
    for position in range(len(order)):
        row = order[position]
        if position == 0 or key[row] != key[order[position - 1]] or start[row] > latest:
            latest = start[row]
        if end[row] < latest:
            time_out[key[row]] = min(time_out[key[row]], end[row])
