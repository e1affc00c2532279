"""Loops that guess which send a receive has (`tracekit.order.messages.guessed_links`)."""

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64
from tracekit.kernels.engine import kernel

# The columns of `events`. A value that is not recorded is -1.
SENDER = 0
RECEIVER = 1
SEQ = 2
TIME = 3
LAMPORT = 4

# The columns of `queues`, which say how far the current receiver has come in each group of sends.
NEXT = 0
END = 1
SPARE = 2
"""How many more sends than receives are left. Only so many can have been lost."""

LOOKBACK = 4
"""Among this many earlier sends, one that seemed lost may still arrive."""
LOOKAHEAD = 256
"""Among this many later sends, a stale one must find its replacement."""


@kernel
def follow_channels(
    events: Int64,
    receives: Int64,
    starts: Int64,
    windows: Int64,
    sends: Int64,
    send_starts: Int64,
    groups: Int64,
    group_starts: Int64,
    send_of_out: Int64,
) -> None:
    """Gives each receive the oldest fitting send that is neither taken nor lost. O(m log m).

    receives, starts: the rows in program order, and where each process begins in them.
    windows: the earliest and the latest likely time of each receive's send.
    sends, send_starts, groups, group_starts: the `Fits`, with each group in order of time.
    send_of_out: the links that are known on entry, which are kept.
    """
    queues = np.zeros((len(send_starts), 3), np.int64)
    taken_by = np.full(len(events), -1, np.int64)
    last_from = np.full(len(starts), -1, np.int64)
    for p in range(len(starts) - 1):
        # Each receiver starts afresh, since a send without a peer may reach them all.
        own_groups = groups[group_starts[starts[p]] : group_starts[starts[p + 1]]]
        _fill_queues(own_groups, send_starts, queues)
        for row in receives[starts[p] : starts[p + 1]]:
            if send_of_out[row] >= 0:
                taken_by[send_of_out[row]] = p

        for r in range(starts[p], starts[p + 1]):
            row = receives[r]
            if send_of_out[row] < 0:
                fitting = groups[group_starts[r] : group_starts[r + 1]]
                for group in fitting:
                    _skip_lost(events, row, windows[r], sends, taken_by, last_from, queues[group])
                send_of_out[row] = _choose(
                    events, row, windows[r], fitting, sends, send_starts, taken_by, queues
                )
            send = send_of_out[row]
            if send >= 0 and events[send, SENDER] >= 0:
                taken_by[send] = p
                last_from[events[send, SENDER]] = send


@kernel
def _fill_queues(groups: Int64, send_starts: Int64, queues_out: Int64) -> None:
    for group in groups:
        queues_out[group, NEXT] = send_starts[group]
        queues_out[group, END] = send_starts[group + 1]
        queues_out[group, SPARE] = send_starts[group + 1] - send_starts[group]
    for group in groups:
        queues_out[group, SPARE] -= 1


@kernel
def _skip_lost(
    events: Int64,
    row: int,
    window: Int64,
    sends: Int64,
    taken_by: Int64,
    last_from: Int64,
    queue_out: Int64,
) -> None:
    """Passes over the sends that are taken, and over stale ones that a later send can replace."""
    receiver = events[row, RECEIVER]
    while queue_out[NEXT] < queue_out[END]:
        at = queue_out[NEXT]
        send = sends[at]
        if taken_by[send] == receiver:
            queue_out[NEXT] += 1
            continue

        last = last_from[events[send, SENDER]]
        is_overtaken = (
            last >= 0 and taken_by[last] == receiver and events[last, SEQ] > events[send, SEQ]
        )
        is_stale = is_overtaken or events[send, TIME] < window[0]
        most = min(queue_out[SPARE], queue_out[END] - at - 1)
        is_lost = is_stale and most > 0
        if is_lost:
            later = sends[at + 1 : min(at + LOOKAHEAD, queue_out[END])]
            other = _find_untaken(later, taken_by, receiver)
            is_lost = other >= 0 and _can_precede(events, other, row, window[1])
        if not is_lost and not _is_own(events, send, row):
            return

        # Long strides keep many receivers from each walking through all sends without a peer.
        stride = 1
        while 16 * stride <= most and events[sends[at + 16 * stride], TIME] < window[0]:
            stride *= 2
        queue_out[NEXT] += stride
        queue_out[SPARE] -= stride


@kernel
def _find_untaken(sends: Int64, taken_by: Int64, receiver: int) -> int:
    for send in sends:
        if taken_by[send] != receiver:
            return int(send)
    return -1


@kernel
def _choose(
    events: Int64,
    row: int,
    window: Int64,
    groups: Int64,
    sends: Int64,
    send_starts: Int64,
    taken_by: Int64,
    queues_out: Int64,
) -> int:
    """Returns the best send at the head of a queue, or one that arrives late or again, or -1."""
    best = -1
    repeated = -1
    for group in groups:
        at = queues_out[group, NEXT]
        end = queues_out[group, END]
        # If several sends and receives pair off exactly, that outweighs the clocks.
        pairs_off = queues_out[group, SPARE] == 0 and end - send_starts[group] > 1
        pairs_off = pairs_off and len(groups) == 1
        if at < end and (pairs_off or _can_precede(events, sends[at], row, window[1])):
            if best < 0 or _is_likelier(events, sends[at], best, window[0]):
                best = sends[at]
            continue
        queues_out[group, SPARE] += 1
        if at > send_starts[group] and _can_precede(events, sends[at - 1], row, window[1]):
            repeated = sends[at - 1]
            for send in sends[max(at - LOOKBACK, send_starts[group]) : at]:
                if taken_by[send] != events[row, RECEIVER] and not _is_own(events, send, row):
                    repeated = send
    return best if best >= 0 else repeated


@kernel
def _is_likelier(events: Int64, send: int, other: int, earliest: int) -> bool:
    """The older of two sends is likelier, unless it is too old."""
    if events[send, TIME] == events[other, TIME]:
        return bool(events[send, SEQ] < events[other, SEQ])
    if min(events[send, TIME], events[other, TIME]) < earliest:
        return bool(events[send, TIME] > events[other, TIME])
    return bool(events[send, TIME] < events[other, TIME])


@kernel
def _can_precede(events: Int64, send: int, receive: int, latest: int) -> bool:
    if events[receive, LAMPORT] >= 0 and events[send, LAMPORT] >= events[receive, LAMPORT]:
        return False
    return bool(events[send, TIME] <= latest) and not _is_own(events, send, receive)


@kernel
def _is_own(events: Int64, send: int, receive: int) -> bool:
    """Whether a process would send to itself although neither end says so."""
    is_unaddressed = events[send, RECEIVER] < 0 and events[receive, SENDER] < 0
    return bool(is_unaddressed and events[send, SENDER] == events[receive, RECEIVER])


@kernel
def break_cycles(
    rows: Int64, starts: Int64, process: Int32, index: Int64, is_guess: Bool, send_of_out: Int64
) -> None:
    """Replays the run, and drops a guess whenever processes wait for each other in a circle.

    The other links must have no cycle. O(n), plus the length of each circle.

    rows, starts, index: the `ProgramOrder`.
    """
    processes = len(starts) - 1
    cursor = starts.copy()
    goal = np.zeros(processes, np.int64)  # It is 0 unless the process is on the stack.
    stack = np.empty(processes, np.int64)
    for first in range(processes):
        top = 0
        stack[0] = first
        goal[first] = starts[first + 1]
        while top >= 0:
            p = stack[top]
            if cursor[p] >= goal[p]:
                goal[p] = 0
                top -= 1
                continue
            send = send_of_out[rows[cursor[p]]]
            sender = process[max(send, 0)]
            if send < 0 or starts[sender] + index[send] < cursor[sender]:
                cursor[p] += 1
            elif goal[sender] == 0:
                top += 1
                stack[top] = sender
                goal[sender] = starts[sender] + index[send] + 1
            else:
                while not is_guess[rows[cursor[stack[top]]]]:
                    goal[stack[top]] = 0
                    top -= 1
                send_of_out[rows[cursor[stack[top]]]] = -1
