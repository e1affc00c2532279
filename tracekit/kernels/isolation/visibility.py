"""Finds the writes that a transaction has seen of keys that it read from another.

It follows Møldrup & Pavlogiannis 2025.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.bisection import bisect
from tracekit.kernels.engine import kernel

Array = NDArray[np.int32]

NEVER = 2**31 - 1
LONGER = 8
"""If a list of writes is this many times longer than the reads, binary search skips those that are
not read."""


@kernel
def seen_directly(
    atomic: bool,
    keys: int,
    first_seen: Array,
    seen: Array,
    seen_at: Array,
    first_read: Array,
    read_keys: Array,
    sources: Array,
    read_at: Array,
    first_write: Array,
    write_keys: Array,
    pairs_out: Array,
) -> int:
    """Pairs the writes of transactions that a reader saw directly with its reads of other writes.

    This takes O(n^1.5 log n).

    Each ``first_*`` says where each transaction's rows begin in the arrays that follow it. Reads
    and writes are sorted by key. Of a reader's reads and a writer's writes, the shorter list
    determines the cost.

    atomic: whether a transaction counts as seen from the reader's start, and not only after the
        step `seen_at`.
    keys: the number of keys.
    Returns the number of (write, read) pairs, of which it writes as many as fit.
    """
    since = np.full(len(first_seen), NEVER, np.int32)
    pairs = 0
    # The first read of each key by the latest reader that has one.
    read_of_key = np.full(keys, -1, np.int32)
    for reader in range(len(first_seen) - 1):
        read_start = first_read[reader]
        read_end = first_read[reader + 1]
        for read in range(read_end - 1, read_start - 1, -1):
            read_of_key[read_keys[read]] = read
        for row in range(first_seen[reader], first_seen[reader + 1]):
            since[seen[row]] = min(since[seen[row]], -1 if atomic else seen_at[row])
        for row in range(first_seen[reader], first_seen[reader + 1]):
            writer = seen[row]
            if since[writer] == NEVER:
                continue
            write = first_write[writer]
            write_end = first_write[writer + 1]
            skips_writes = write_end - write > LONGER * (read_end - read_start)
            while write < write_end:
                key = write_keys[write]
                read = read_of_key[key]
                while read_start <= read < read_end and read_keys[read] == key:
                    if sources[read] != writer and read_at[read] > since[writer]:
                        if pairs < len(pairs_out):
                            pairs_out[pairs, 0] = write
                            pairs_out[pairs, 1] = read
                        pairs += 1
                    read += 1
                write += 1
                if skips_writes:
                    read = bisect(read_keys, read_start, read_end, key, True)
                    if read == read_end:
                        break
                    write = bisect(write_keys, write, write_end, read_keys[read], False)
            since[writer] = NEVER
    return pairs
