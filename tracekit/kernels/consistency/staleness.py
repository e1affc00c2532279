"""Counts the writes that certainly lie between a read and the write that it returned."""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.bisection import bisect
from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]
Groups = NDArray[np.int32]


@kernel
def first_after(
    begins: Array, time: Array, wanted: Groups, when: Array, strictly: bool, place_out: Array
) -> None:
    """For each query, finds the first position in its group after time `when`, or the group's end.

    begins: where each group begins, followed by the end. time: ascending within each group.
    strictly: if false, an equal time also counts as after. O(queries log n).
    """
    for q in range(len(wanted)):
        place_out[q] = bisect(time, begins[wanted[q]], begins[wanted[q] + 1], when[q], strictly)


@kernel
def versions_between(
    done: Array, rank: Array, time: Array, first: Array, last: Array, count_out: Array, writes: int
) -> None:
    """For each query, counts the writes with ranks first..last-1 that were done before its time.

    It uses a Fenwick tree (Fenwick 1994), and takes O((writes + queries) log n).

    done, rank: when each write was done, ascending, and its position when sorted by key and start.
    time: the queries' times, ascending.
    """
    tree = np.zeros(writes + 1, np.int64)
    taken = 0
    for q in range(len(time)):
        while taken < len(done) and done[taken] < time[q]:
            i = rank[taken] + 1
            while i <= writes:
                tree[i] += 1
                i += i & -i
            taken += 1
        total = 0
        i = last[q]
        while i > 0:
            total += tree[i]
            i -= i & -i
        i = first[q]
        while i > 0:
            total -= tree[i]
            i -= i & -i
        count_out[q] = total
