"""Loops that match messages and order events."""

import numpy as np

from tracekit.base.arrays import Bool, Int8, Int32, Int64
from tracekit.kernels.engine import kernel

SEND = 1
RECEIVE = 2

LARGEST = np.iinfo(np.int64).max
OUT_OF_ORDER = 0
IN_ORDER = 1
COUNTED = 2
RESENT = 1
AMBIGUOUS = 2


@kernel
def file_order(process: Int32, count: Int64, place_out: Int64) -> None:
    """Numbers the rows of each process in file order.

    count: shape (processes,), zero on entry.
    """
    for row in range(len(process)):
        p = process[row]
        place_out[row] = count[p]
        count[p] += 1


@kernel
def advances(process: Int32, begin: Int64, end: Int64, processes: int) -> bool:
    """Whether each row begins strictly after the previous row of its process has ended."""
    previous = np.full(processes, -1, np.int64)
    for row in range(len(process)):
        p = process[row]
        if previous[p] >= 0 and begin[row] <= end[previous[p]]:
            return False
        previous[p] = row
    return True


@kernel
def pair_in_turn(
    process: Int32,
    is_client: Bool,
    is_invoke: Bool,
    processes: int,
    invoke_out: Int64,
    completion_out: Int64,
) -> bool:
    """Pairs each invocation with the next client row of its process.

    False if the two kinds do not alternate.

    invoke_out, completion_out: one entry for each invocation. completion_out is -1 on entry.
    """
    pending = np.full(processes, -1, np.int64)
    count = 0
    for row in range(len(process)):
        p = process[row]
        if not is_client[row]:
            continue
        if is_invoke[row] == (pending[p] >= 0):
            return False
        if is_invoke[row]:
            invoke_out[count] = row
            pending[p] = count
            count += 1
        else:
            completion_out[pending[p]] = row
            pending[p] = -1
    return True


@kernel
def program_order(process: Int32, seq: Int64, starts_out: Int64) -> int:
    """Finds where each process begins if rows are grouped by process.

    It also reports how file order relates to seq.

    Returns OUT_OF_ORDER if some process's seq decreases, COUNTED if each process's seqs are 0, 1,
    2, ..., and IN_ORDER otherwise. starts_out: shape (processes + 1,), zero on entry.
    """
    latest = np.zeros(len(starts_out), np.int64)
    status = COUNTED
    for row in range(len(process)):
        p = process[row]
        if seq[row] != starts_out[p + 1] and status == COUNTED:
            status = IN_ORDER
        if starts_out[p + 1] and seq[row] < latest[p]:
            status = OUT_OF_ORDER
        latest[p] = seq[row]
        starts_out[p + 1] += 1
    for p in range(len(starts_out) - 1):
        starts_out[p + 1] += starts_out[p]
    return status


@kernel
def rows_in_order(process: Int32, starts: Int64, index: Int64, rows_out: Int64) -> None:
    """Sorts the rows by process, and by their index within it."""
    for row in range(len(process)):
        rows_out[starts[process[row]] + index[row]] = row


@kernel
def last_of(
    rows: Int64, process: Int32, chosen: Bool, starts_out: Int64, events_out: Int64, last_out: Int32
) -> None:
    """Lists the chosen events in program order.

    It also finds the last one at or before each event in its process.

    rows: all rows in program order; empty to use file order.
    starts_out: shape (processes + 1,), zero on entry: where each process begins.
    last_out: an index into `events_out`, or -1.
    """
    for row in range(len(process)):
        if chosen[row]:
            starts_out[process[row] + 1] += 1
    for p in range(len(starts_out) - 1):
        starts_out[p + 1] += starts_out[p]
    cursor = starts_out[:-1].copy()
    for i in range(len(process)):
        row = rows[i] if len(rows) else i
        p = process[row]
        if chosen[row]:
            events_out[cursor[p]] = row
            cursor[p] += 1
        last_out[row] = cursor[p] - 1 if cursor[p] > starts_out[p] else -1


@kernel
def extent(values: Int64, valid: Bool) -> tuple[int, int]:
    """The smallest and largest valid value; low > high if there is none.

    An empty `valid` means that all are.
    """
    low = LARGEST
    high = -LARGEST
    for row in range(len(values)):
        if len(valid) == 0 or valid[row]:
            low = min(low, values[row])
            high = max(high, values[row])
    return low, high


@kernel
def dense(values: Int64, valid: Bool, low: int, dense_out: Int64) -> None:
    """Subtracts `low` from each value, and gives -1 for invalid ones and for those below it.

    If `valid` is empty, all are valid.
    """
    for row in range(len(values)):
        # The distance to a value far below might not fit in 64 bits.
        if (len(valid) == 0 or valid[row]) and values[row] >= low:
            dense_out[row] = values[row] - low
        else:
            dense_out[row] = -1


@kernel
def times_taken(receives: Int64, identity: Int64, times_out: Int8) -> int:
    """Counts the receives of each message id, up to 2, and returns the largest count."""
    most = 0
    for row in receives:
        times_out[identity[row]] = min(times_out[identity[row]] + 1, 2)
        most = max(most, times_out[identity[row]])
    return most


@kernel
def matching(
    kind: Int8, process: Int32, index: Int64, message: Int64, send_out: Int64, state_out: Int8
) -> None:
    """Finds the earliest send of each message id.

    `state_out` marks ids that were resent or have several senders.

    message: the dense id of each row, or -1. send_out: the row of each id's send; -1 on entry.
    """
    for row in range(len(kind)):
        if kind[row] != SEND or message[row] < 0:
            continue
        identity = message[row]
        first = send_out[identity]
        if first < 0:
            send_out[identity] = row
        elif process[first] != process[row]:
            state_out[identity] = AMBIGUOUS
        else:
            if state_out[identity] == 0:
                state_out[identity] = RESENT
            if index[row] < index[first]:
                send_out[identity] = row


@kernel
def delivered(kind: Int8, identity: Int64, send: Int64, state: Int8, send_of_out: Int64) -> None:
    """Gives each receive the send of its message id if only one process sent it.

    All other rows get -1.
    """
    for row in range(len(kind)):
        send_of_out[row] = -1
        if kind[row] == RECEIVE and identity[row] >= 0 and state[identity[row]] != AMBIGUOUS:
            send_of_out[row] = send[identity[row]]


@kernel
def vector_rows(
    receives: Int64,
    sends: Int64,
    starts: Int64,
    process: Int32,
    index: Int64,
    last_receive: Int32,
    column: Int32,
    rows_out: Int32,
    cursor_out: Int64,
) -> int:
    """Computes the vector clock of each receive by Kahn's algorithm, with one cursor per process.

    receives, sends: the rows of the matched receives in program order, and the send of each.
    starts: shape (processes + 1,): where each process's receives begin.
    column: shape (processes,): the output column for each process's component, or -1.
    rows_out: shape (receives, columns + 1), zero on entry. The last column is the receive's Lamport
        timestamp, which grows by one per event between receives.
    cursor_out: shape (processes,): each process's first receive that could not be ordered, or
        ``starts[p + 1]``. Returns the number of receives ordered, which is less than all if there
        is a cycle.
    """
    processes = len(starts) - 1
    columns = rows_out.shape[1] - 1
    first_waiter = np.full(processes, -1, np.int64)
    next_waiter = np.full(processes, -1, np.int64)
    waits_for = np.full(processes, -1, np.int64)
    runnable = np.empty(processes, np.int64)
    count = 0
    ordered = 0
    for p in range(processes):
        cursor_out[p] = starts[p]
        runnable[count] = p
        count += 1

    while count > 0:
        count -= 1
        p = runnable[count]
        while cursor_out[p] < starts[p + 1]:
            r = cursor_out[p]
            send = sends[r]
            known = last_receive[send]
            q = process[send]
            if known >= cursor_out[q]:
                # The sender's past is not known yet, so wait until its last receive has been
                # processed.
                waits_for[p] = known
                next_waiter[p] = first_waiter[q]
                first_waiter[q] = p
                break
            if r > starts[p]:
                for c in range(columns):
                    rows_out[r, c] = rows_out[r - 1, c]
            if known >= 0:
                for c in range(columns):
                    if rows_out[known, c] > rows_out[r, c]:
                        rows_out[r, c] = rows_out[known, c]
            if column[q] >= 0 and index[send] + 1 > rows_out[r, column[q]]:
                rows_out[r, column[q]] = index[send] + 1
            place = index[receives[r]]
            if column[p] >= 0:
                rows_out[r, column[p]] = place + 1
            clock = place
            if r > starts[p]:
                clock = rows_out[r - 1, columns] + place - index[receives[r - 1]] - 1
            sent = index[send] + 1
            if known >= 0:
                sent = rows_out[known, columns] + index[send] - index[receives[known]]
            rows_out[r, columns] = max(clock, sent) + 1
            cursor_out[p] = r + 1
            ordered += 1
            waiter = first_waiter[p]
            first_waiter[p] = -1
            while waiter >= 0:
                following = next_waiter[waiter]
                if waits_for[waiter] <= r:
                    runnable[count] = waiter
                    count += 1
                else:
                    next_waiter[waiter] = first_waiter[p]
                    first_waiter[p] = waiter
                waiter = following
    return ordered


@kernel
def frontier(
    last: int,
    sends: Int64,
    starts: Int64,
    process: Int32,
    index: Int64,
    last_receive: Int32,
    frontier_out: Int64,
) -> None:
    """Computes the vector of the event in row `last`.

    It follows each message in that event's past backward once.

    sends, starts: see `vector_rows`. frontier_out: shape (processes,), zero on entry.
    """
    followed = starts.copy()
    waiting = np.empty(len(sends) + 1, np.int64)
    waiting[0] = last
    count = 1
    while count > 0:
        count -= 1
        row = waiting[count]
        p = process[row]
        frontier_out[p] = max(frontier_out[p], index[row] + 1)
        while followed[p] <= last_receive[row]:
            waiting[count] = sends[followed[p]]
            count += 1
            followed[p] += 1
