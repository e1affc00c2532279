"""Lays out intervals: overlapping ones on the fewest lanes, and nested ones inside each other."""

from typing import Any

from tracekit.kernels.engine import kernel

Array = Any


@kernel
def lanes(ends: Array, owner: Array, lane_out: Array, free: Array, below: Array) -> int:
    """Assigns every interval to a free lane of its owner. Returns the number of lanes.

    Parameters
    ----------
    ends: int64, shape (2 m,), in time order: 2 k for the start of interval k, and 2 k + 1 for its
        end.
    owner, lane_out: int64, shape (m,).
    free, below: int64, -1 on entry: the top of each owner's stack of free lanes, and the lane below
        each lane.
    """
    count = 0
    for i in range(len(ends)):
        interval = ends[i] >> 1
        whose = owner[interval]
        if ends[i] & 1:
            lane = lane_out[interval]
            below[lane] = free[whose]
            free[whose] = lane
        elif free[whose] >= 0:
            lane = free[whose]
            lane_out[interval] = lane
            free[whose] = below[lane]
        else:
            lane_out[interval] = count
            count += 1
    return count


@kernel
def brackets(owner: Array, opens: Array, close_out: Array, stack: Array) -> None:
    """Pairs each opening bracket with the closing bracket of the same owner.

    Parameters
    ----------
    owner: int64, shape (m,), sorted, with each owner's brackets in order.
    opens: bool, shape (m,).
    close_out: int64, shape (m,). It is left unchanged for closing brackets and for those that are
        never closed.
    stack: int64, shape (m,).
    """
    depth = 0
    for i in range(len(owner)):
        if i and owner[i] != owner[i - 1]:
            depth = 0
        if opens[i]:
            stack[depth] = i
            depth += 1
        elif depth:
            depth -= 1
            close_out[stack[depth]] = i


@kernel
def enclosing(owner: Array, end: Array, parent_out: Array) -> None:
    """For each interval, finds the last earlier one that does not end before it, or -1. O(m).

    Only intervals of the same owner count.

    owner, end, parent_out: int64, shape (m,), sorted by owner and then by start, with longer
        intervals first.
    """
    for i in range(len(owner)):
        parent = i - 1 if i and owner[i] == owner[i - 1] else -1
        while parent >= 0 and end[parent] < end[i]:
            parent = parent_out[parent]
        parent_out[i] = parent
