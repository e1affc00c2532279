"""Orders the values of one register, given real time up to a skew and exact program order."""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]

# The columns of `zone`, which has one row per cluster (a write and the reads of its value).
LOW = 0
HIGH = 1
# The columns of `sorting`: the clusters sorted by low, and by high.
BY_LOW = 0
BY_HIGH = 1
# The state of a cluster. It is free once real time puts no remaining cluster before it.
BLOCKED, FREE, PLACED = range(3)


@kernel
def values_order(
    zone: Array,
    sorting: Array,
    first_edge: Array,
    edges: Array,
    waits: Array,
    free_out: Array,
    order_out: Array,
) -> int:
    """Sorts the clusters topologically (Kahn 1962).

    Returns how many were placed, which is all unless there is a cycle.

    Cluster c precedes another cluster d if low[c] < high[d], which means that an operation of c
    certainly ended before one of d began. It also precedes the clusters
    edges[first_edge[c]:first_edge[c + 1]] in program order.

    The n^2 pairs of the first kind are never enumerated. A cluster has no such predecessor once its
    high is at most the lowest low of the *other* remaining clusters, and that bound only rises.

    waits: the number of edges into each cluster. It is overwritten.
    """
    n = len(zone)
    tail = 0
    placed = 0
    lowest = 0
    second = 1
    reach = 0
    while placed < n:
        # Find the two remaining clusters with the lowest lows.
        while lowest < n and free_out[sorting[lowest, BY_LOW]] == PLACED:
            lowest += 1
        second = max(second, lowest + 1)
        while second < n and free_out[sorting[second, BY_LOW]] == PLACED:
            second += 1
        earliest = sorting[lowest, BY_LOW]

        # The lowest bounds all others, and the second one bounds the lowest.
        while reach < n and zone[sorting[reach, BY_HIGH], HIGH] <= zone[earliest, LOW]:
            c = sorting[reach, BY_HIGH]
            reach += 1
            if free_out[c] == BLOCKED:
                free_out[c] = FREE
                if waits[c] == 0:
                    order_out[tail] = c
                    tail += 1
        if free_out[earliest] == BLOCKED and (
            second >= n or zone[earliest, HIGH] <= zone[sorting[second, BY_LOW], LOW]
        ):
            free_out[earliest] = FREE
            if waits[earliest] == 0:
                order_out[tail] = earliest
                tail += 1

        if placed == tail:
            break
        c = order_out[placed]
        placed += 1
        free_out[c] = PLACED
        for e in range(first_edge[c], first_edge[c + 1]):
            d = edges[e]
            waits[d] -= 1
            if waits[d] == 0 and free_out[d] == FREE:
                order_out[tail] = d
                tail += 1
    return placed
