"""The zones of Gibbons and Korach (1997), for registers whose written values are all distinct."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]


@kernel
def zones(start: Array, end: Array, cluster: Array, first_out: Array, last_out: Array) -> None:
    """For each cluster (a write and its reads), finds the operation that ends first and the one that starts last.

    first_out and last_out are -1 on entry. Operations with a negative cluster are skipped.
    """
    for i in range(len(start)):
        c = cluster[i]
        if c < 0:
            continue
        if first_out[c] < 0 or end[i] < end[first_out[c]]:
            first_out[c] = i
        if last_out[c] < 0 or start[i] > start[last_out[c]]:
            last_out[c] = i


@kernel
def conflicts(
    order: Array, key: Array, low: Array, high: Array, first_out: Array, second_out: Array, count_out: Array
) -> None:
    """For each key, finds the first two clusters that cannot be ordered, and counts the clusters with such a conflict.

    low[c] is the earliest end in cluster c, and high[c] the latest start. Some operation of c precedes one of d exactly
    if low[c] < high[d]. So c and d conflict if low[c] < high[d] and low[d] < high[c]. `order` sorts the clusters by
    key, then by min(low, high), with backward zones (high <= low) before forward ones.

    One sweep is enough. A conflict needs a forward zone (low < high), because two backward ones would give high[d] <=
    low[d] < high[c] <= low[c] < high[d]. Let c be the forward zone that comes first in `order`. If d is forward, then
    low[c] <= low[d] < high[d]. If d is backward, low[c] < high[d] puts d after c. In both cases only low[d] < high[c]
    remains to be tested, so it suffices to know the largest high among the forward zones before d. That zone's low is
    also before d's sort position. For a backward d it is strictly before, since d sorts first if low[c] == high[d].
    """
    current = -1
    reach = -1
    for position in range(len(order)):
        c = order[position]
        if key[c] != current:
            current = key[c]
            reach = -1
        if reach >= 0 and low[c] < high[reach] and low[reach] < high[c]:
            count_out[current] += 1
            if first_out[current] < 0:
                first_out[current] = reach
                second_out[current] = c
        if low[c] < high[c] and (reach < 0 or high[c] > high[reach]):
            reach = c
