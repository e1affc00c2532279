"""Loops over readings of physical clocks."""

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.kernels.engine import kernel


@kernel
def lower_hull(x: Int64, y: Int64, kept_out: Bool) -> None:
    """Marks the corners of the lower convex hull of some points (Andrew's monotone chain).

    O(points).

    x, y: sorted by x, then by y. Turns are computed in floating point, so a corner that sticks out
        by less than about one part in 2^52 may be treated as part of an edge.
    """
    hull = np.empty(len(x), np.int64)
    size = 0
    for i in range(len(x)):
        if size > 0 and x[hull[size - 1]] == x[i]:
            continue
        while size > 1:
            a = hull[size - 2]
            b = hull[size - 1]
            turn = float(x[b] - x[a]) * float(y[i] - y[a]) - float(y[b] - y[a]) * float(x[i] - x[a])
            if turn > 0:
                break
            size -= 1
        hull[size] = i
        size += 1
    for k in range(size):
        kept_out[hull[k]] = True


@kernel
def propagate_max(
    receive: Int64, sent: Int64, before_send: Int64, previous: Int64, latest_out: Int64
) -> None:
    """Computes the largest value that messages have carried to each receive. O(messages).

    The inputs have one entry per message, causes first: its receive, the value that it carries, the
    sender's last receive before the send, and the receiver's previous receive; -1 if there is none.
    latest_out: shape (receives + 1,), filled with the smallest value on entry. Index -1 reads its
        spare last entry.
    """
    for message in range(len(receive)):
        inherited = max(latest_out[before_send[message]], latest_out[previous[message]])
        latest_out[receive[message]] = max(latest_out[receive[message]], inherited, sent[message])
