"""The zones of Gibbons and Korach (1997), for registers whose written values are all distinct."""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]


@kernel
def zones(
    start: Array,
    end: Array,
    writer: Array,
    cluster: Array,
    low_out: Array,
    high_out: Array,
    last_out: Array,
) -> None:
    """Finds each cluster's earliest end, latest start, and first operation that starts then.

    A read that ends before its write starts gets the cluster -1, because any other violation shows
    without it.
    low_out, high_out: the time of the initial write on entry. A cluster without a writer keeps that
        as its low.
    last_out: -1 on entry.
    """
    for i in range(len(start)):
        c = cluster[i]
        if c < 0 or (writer[c] >= 0 and end[i] < start[writer[c]]):
            cluster[i] = -1
            continue
        if writer[c] >= 0 and (last_out[c] < 0 or end[i] < low_out[c]):
            low_out[c] = end[i]
        if last_out[c] < 0 or start[i] > high_out[c]:
            high_out[c] = start[i]
            last_out[c] = i


@kernel
def conflicts(
    order: Array,
    key: Array,
    low: Array,
    high: Array,
    first_out: Array,
    second_out: Array,
    count_out: Array,
) -> None:
    """For each key, finds the first two clusters that cannot be ordered.

    It also counts the clusters with such a conflict.

    low[c] is the earliest end in cluster c, and high[c] the latest start. Some operation of c
    precedes one of d exactly if low[c] < high[d]. So c and d conflict if low[c] < high[d] and
    low[d] < high[c]. `order` sorts the clusters by min(low, high), with backward zones (high <=
    low) before forward ones.

    One sweep is enough. A conflict needs a forward zone (low < high), because two backward ones
    would give high[d] <= low[d] < high[c] <= low[c] < high[d]. Let c be the forward zone that comes
    first in `order`. If d is forward, then low[c] <= low[d] < high[d]. If d is backward, low[c] <
    high[d] puts d after c. In both cases only low[d] < high[c] remains to be tested, so it suffices
    to know the largest high among the forward zones before d. That zone's low is also before d's
    sort position. For a backward d it is strictly before, since d sorts first if low[c] == high[d].
    """
    reaches = np.full(len(count_out), -1, np.int64)
    for c in order:
        k = key[c]
        reach = reaches[k]
        if reach >= 0 and low[c] < high[reach] and low[reach] < high[c]:
            count_out[k] += 1
            if first_out[k] < 0:
                first_out[k] = reach
                second_out[k] = c
        if low[c] < high[c] and (reach < 0 or high[c] > high[reach]):
            reaches[k] = c
