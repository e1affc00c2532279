"""Runs transactions in a given order against a store that holds the last write of each key."""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int32]

KEY = 0
WRITER = 1


@kernel
def replay(
    order: NDArray[np.int64],
    first_commit: int,
    first_read: Array,
    reads: Array,
    first_write: Array,
    writes: Array,
    first_out: Array,
    next_out: Array,
    wrong_out: Array,
    unseen_out: Array,
) -> tuple[int, int]:
    """Finds the reads that see a different write than they returned.

    It also finds the writes that do not see their predecessor.

    order: the nodes. Transaction t reads at node t and writes at node ``first_commit + t``. The
        initial one is last.
    first_read, reads: each transaction's reads, as rows of KEY and WRITER.
    first_write, writes: the keys that it writes.
    first_out, next_out: the first write of each key, and the next one after each write. They are
        undefined if there is none.
    wrong_out: rows of a read and the write that it sees, or -1. unseen_out: rows of two consecutive
        writes.
    Returns the number of rows in both. O(n).
    """
    txns = len(first_read) - 1
    # The last write of each key, its transaction, and its turn.
    store = np.full((len(first_out), 3), -1, np.int32)
    for key in range(len(store)):
        store[key, 1] = txns - 1
    began = np.zeros(txns, np.int32)
    wrong = unseen = 0
    for turn in range(len(order)):
        txn = order[turn]
        if txn < txns:
            began[txn] = turn
            for read in range(first_read[txn], first_read[txn + 1]):
                if store[reads[read, KEY], 1] != reads[read, WRITER]:
                    wrong_out[wrong, 0] = read
                    wrong_out[wrong, 1] = store[reads[read, KEY], 0]
                    wrong += 1
        txn -= first_commit
        if 0 <= txn < txns:
            for write in range(first_write[txn], first_write[txn + 1]):
                key = writes[write]
                if store[key, 0] < 0:
                    first_out[key] = write
                else:
                    next_out[store[key, 0]] = write
                if began[txn] < store[key, 2]:
                    unseen_out[unseen, 0] = store[key, 0]
                    unseen_out[unseen, 1] = write
                    unseen += 1
                store[key, 0] = write
                store[key, 1] = txn
                store[key, 2] = turn
    return wrong, unseen
