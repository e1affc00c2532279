"""Loops over cuts."""

import numpy as np

from tracekit.base.arrays import Int8, Int32, Int64
from tracekit.kernels.bisection import bisect
from tracekit.kernels.engine import kernel


@kernel
def last_stop(stops: Int64, begin: int, end: int, limit: int) -> int:
    """The largest of the ascending stops in [begin, end) that does not exceed the limit, or 0."""
    after = bisect(stops, begin, end, limit, True)
    stop: int = stops[after - 1] if after > begin else 0
    return stop


@kernel
def rollback(
    vectors: Int32,
    starts: Int64,
    ends: Int64,
    place: Int64,
    stops: Int64,
    stop_starts: Int64,
    counts_out: Int64,
) -> int:
    """Lowers a cut to the largest consistent one whose counts are stops.

    Returns the number of rollbacks.

    A process that knows more of another than the cut contains rolls back to before the receive that
    told it. Then every process that knows of the undone events is checked again.

    vectors, starts, ends: the receives' vectors, and each process's range of ordered receives.
    place: the position of each receive within its process.
    stops, stop_starts: the ascending counts at which each process may stop, and where each process
        begins in them, shape (processes + 1,). If `stops` is empty, any count is allowed.
    """
    processes = len(starts) - 1
    anywhere = len(stops) == 0
    waiting = np.empty(processes, np.int64)
    queued = np.ones(processes, np.bool_)
    for p in range(processes):
        waiting[p] = p

    size = processes
    steps = 0
    while size > 0:
        size -= 1
        q = waiting[size]
        queued[q] = False
        for p in range(processes):
            if p == q:
                continue
            r = bisect(vectors[:, q], starts[p], ends[p], counts_out[q], True)
            if r == ends[p] or place[r] >= counts_out[p]:
                continue
            counts_out[p] = (
                place[r]
                if anywhere
                else last_stop(stops, stop_starts[p], stop_starts[p + 1], place[r])
            )
            steps += 1
            if not queued[p]:
                queued[p] = True
                waiting[size] = p
                size += 1
    return steps


@kernel
def condense(weights: Int64, requires: Int8, required: Int8, starts: Int64, first_out: Int8) -> int:
    """Merges adjacent events that some heaviest cut contains both or neither of.

    Returns the number of groups.

    An event with non-negative weight that needs only its predecessor joins that predecessor. An
    event with non-positive weight that only its successor needs joins that successor.

    weights, requires, required: for the events in program order, the weight and whether a message
        leads in or out.
    starts: where each process's events begin.
    first_out: 0 on entry; set to 1 where a group begins. Events before a process's first group are
        always in the cut.
    """
    groups = 0
    begin = np.empty(len(weights), np.int64)
    total = np.empty(len(weights), np.int64)
    needs = np.empty(len(weights), np.int8)
    needed = np.empty(len(weights), np.int8)
    for p in range(len(starts) - 1):
        size = 0
        for i in range(starts[p], starts[p + 1]):
            begin[size] = i
            total[size] = weights[i]
            needs[size] = requires[i]
            needed[size] = required[i]
            size += 1
            while size > 0:
                top = size - 1
                if needs[top] == 0 and total[top] >= 0:
                    size -= 1
                    if size > 0:
                        total[top - 1] += total[top]
                        needed[top - 1] |= needed[top]
                elif top > 0 and needed[top - 1] == 0 and total[top - 1] <= 0:
                    total[top - 1] += total[top]
                    needs[top - 1] |= needs[top]
                    needed[top - 1] = needed[top]
                    size -= 1
                else:
                    break
        for k in range(size):
            first_out[begin[k]] = 1
        groups += size
    return groups
