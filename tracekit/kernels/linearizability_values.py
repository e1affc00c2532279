"""Orders the values of one register, given real time up to a skew and exact program order."""

from __future__ import annotations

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
    place = 0
    lowest = 0
    second = 1
    reach = 0
    while place < n:
        while lowest < n and free_out[sorting[lowest, BY_LOW]] == 2:
            lowest += 1
        second = max(second, lowest + 1)
        while second < n and free_out[sorting[second, BY_LOW]] == 2:
            second += 1
        m = sorting[lowest, BY_LOW]
        while reach < n and zone[sorting[reach, BY_HIGH], HIGH] <= zone[m, LOW]:
            c = sorting[reach, BY_HIGH]
            reach += 1
            if free_out[c] == 0:
                free_out[c] = 1
                if waits[c] == 0:
                    order_out[tail] = c
                    tail += 1
        if free_out[m] == 0 and (
            second >= n or zone[m, HIGH] <= zone[sorting[second, BY_LOW], LOW]
        ):
            free_out[m] = 1
            if waits[m] == 0:
                order_out[tail] = m
                tail += 1
        if place == tail:
            break
        c = order_out[place]
        place += 1
        free_out[c] = 2
        for e in range(first_edge[c], first_edge[c + 1]):
            d = edges[e]
            waits[d] -= 1
            if waits[d] == 0 and free_out[d] == 1:
                order_out[tail] = d
                tail += 1
    return place
