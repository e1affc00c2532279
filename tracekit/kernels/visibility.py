"""Finds the writes that a transaction has seen of keys that it read from another (Møldrup & Pavlogiannis 2025, AWDIT).

`reads` has the columns KEY, WRITER and STEP, sorted by transaction and key. The reads of transaction t are
``first_read[t]:first_read[t + 1]``. Results are (write, read) pairs. The kernels return their total number, and write
as many as fit.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]

KEY, WRITER, STEP = 0, 1, 2


@kernel
def seen_directly(
    seen: Array, reads: Array, first_read: Array, keys: Array, first_write: Array, pairs_out: Array
) -> int:
    """Finds the pairs for transactions that a reader saw directly. O(n^1.5 log n).

    The two sorted lists of keys are intersected by binary search, so the shorter one determines the cost.

    seen: rows of (reader, writer, the step after which it counts as seen). keys: the written keys, laid out like reads.
    """
    pairs = 0
    for row in range(len(seen)):
        reader, writer, since = seen[row, 0], seen[row, 1], seen[row, 2]
        read, read_end = first_read[reader], first_read[reader + 1]
        write, write_end = first_write[writer], first_write[writer + 1]
        while read < read_end and write < write_end:
            if reads[read, KEY] < keys[write]:
                read += np.searchsorted(reads[read:read_end, KEY], keys[write])
            elif reads[read, KEY] > keys[write]:
                write += np.searchsorted(keys[write:write_end], reads[read, KEY])
            else:
                if reads[read, WRITER] != writer and reads[read, STEP] > since:
                    if pairs < len(pairs_out):
                        pairs_out[pairs, 0], pairs_out[pairs, 1] = write, read
                    pairs += 1
                read += 1
    return pairs
