"""Finds the writes that a transaction has seen of keys that it read from another (Møldrup & Pavlogiannis 2025)."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

from .causal_past import last_below

Array = NDArray[np.int32]

NEVER = 2**31 - 1


@kernel
def seen_directly(
    atomic: bool,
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
    """Pairs the writes of the transactions that a reader saw directly with its reads of other writes. O(n^1.5 log n).

    Each ``first_*`` says where each transaction's rows begin in the arrays that follow it. Reads and writes are sorted
    by key, and the two lists are intersected by binary search, so the shorter one determines the cost.

    atomic: whether a transaction counts as seen from the reader's start, and not only after the step `seen_at`.
    Returns the number of (write, read) pairs, of which it writes as many as fit.
    """
    since, pairs = np.full(len(first_seen), NEVER, np.int32), 0
    for reader in range(len(first_seen) - 1):
        read_end = first_read[reader + 1]
        for row in range(first_seen[reader], first_seen[reader + 1]):
            since[seen[row]] = min(since[seen[row]], -1 if atomic else seen_at[row])
        for row in range(first_seen[reader], first_seen[reader + 1]):
            writer = seen[row]
            read, write, write_end = first_read[reader], first_write[writer], first_write[writer + 1]
            while since[writer] != NEVER and read < read_end and write < write_end:
                if read_keys[read] < write_keys[write]:
                    read = last_below(read_keys, read + 1, read_end, write_keys[write]) + 1
                elif read_keys[read] > write_keys[write]:
                    write = last_below(write_keys, write + 1, write_end, read_keys[read]) + 1
                else:
                    if sources[read] != writer and read_at[read] > since[writer]:
                        if pairs < len(pairs_out):
                            pairs_out[pairs, 0], pairs_out[pairs, 1] = write, read
                        pairs += 1
                    read += 1
            since[writer] = NEVER
    return pairs
