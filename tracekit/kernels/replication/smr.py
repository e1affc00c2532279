"""Finds requests that a replicated state machine executes although its state includes them."""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.bisection import bisect
from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]


@kernel
def executed_again(
    process: Array, request: Array, index: Array, requests: int, again_out: Array
) -> None:
    """For each execution, finds an earlier one of its request that the state still includes, or -1.

    Events are sorted by process and program order. A process's resets are kept with ascending
    indices, so the first one after an event is the lowest since then. O(n log n).

    request: a number below `requests` for each pair of process and request. -1 marks a reset to the
        state after `index`, which includes no execution at a higher index.
    """
    # The lowest index at which the current state executed each request.
    lowest = np.full(requests, -1, np.int64)
    where = np.full(requests, -1, np.int64)
    last_event = np.full(requests, -1, np.int64)
    reset_at = np.empty(len(process), np.int64)
    reset_to = np.empty(len(process), np.int64)
    resets = 0
    for i in range(len(process)):
        again_out[i] = -1
        if i > 0 and process[i] != process[i - 1]:
            resets = 0
        r = request[i]
        if r < 0:
            while resets > 0 and reset_to[resets - 1] >= index[i]:
                resets -= 1
            reset_at[resets] = i
            reset_to[resets] = index[i]
            resets += 1
            continue
        contained = last_event[r] >= 0
        if contained:
            reset = bisect(reset_at, 0, resets, last_event[r], True)
            contained = reset == resets or lowest[r] <= reset_to[reset]
        if contained:
            again_out[i] = where[r]
            if index[i] < lowest[r]:
                lowest[r] = index[i]
                where[r] = i
        else:
            lowest[r] = index[i]
            where[r] = i
        last_event[r] = i
