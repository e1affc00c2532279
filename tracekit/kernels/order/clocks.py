"""Validates recorded timestamps locally, against each event's predecessor and its send."""

import numpy as np

from tracekit.base.arrays import Bool, Int8, Int32, Int64
from tracekit.kernels.engine import kernel

SEND = 1
RECEIVE = 2
CRASH = 7
RESTART = 8
STARTED = 1
"""The largest own component before a process's first event. Some recorders count the start as an
event."""
MAX_MISSED = 1 << 40
"""A cap on the number of missing events between two others, small enough that sums cannot
overflow."""

FINE = 0
WENT_BACK = 1
MISSING_INCREMENT = 2
NOT_AFTER_SEND = 3
MISSING_MERGE = 4
FROM_THE_FUTURE = 5
OWN_JUMPED = 6
RESTART_RESET = 7
CODES = 16
"""The result for a row is its error plus CODES times the component that shows it."""

PRESENT = 1
"""The bits of a row's state start here. This one says that the row has a timestamp. Other rows are
skipped."""
MUST_TICK = 2
"""The event advances its process's clock under every convention that the recorder may follow."""
MAY_TICK = 4
"""The event advances the clock under at least one of those conventions."""
LEARNED = 8
"""The event may have received a message whose send is unknown."""
RESTARTED = 16
"""The process crashed or restarted since its previous timestamp."""
MISSED = 32
"""The remaining bits count the events without a timestamp since the previous one, which may have
ticked or merged."""

UNRESOLVED = 0
ROOT = 1
CONSEQUENCE = 2
VISITED = 3


@kernel
def timed(
    rows: Int64,
    process: Int32,
    seq: Int64,
    kind: Int8,
    present: Bool,
    before_out: Int64,
    missed_out: Int64,
    restarted_out: Bool,
) -> None:
    """Finds what lies between each timestamp and its process's previous one.

    The outputs are those of `Timed`.

    rows: all rows in program order; empty to use file order.
    missed_out, restarted_out: zero on entry. Only nonzero values are written, because untouched
        memory costs nothing.
    """
    processes = 1
    for p in process:
        processes = max(processes, p + 1)
    last = np.full(processes, -1, np.int64)
    last_place = np.zeros(processes, np.int64)
    count = np.zeros(processes, np.int64)
    stopped = np.zeros(processes, np.bool_)
    for i in range(len(process)):
        row = rows[i] if len(rows) else i
        p = process[row]
        place = count[p]
        count[p] += 1
        stops = kind[row] == CRASH or kind[row] == RESTART
        stopped[p] |= stops
        earlier = last[p]
        before_out[row] = earlier if present[row] else -1
        if not present[row]:
            continue
        missed = max(place, seq[row])
        if earlier >= 0:
            missed = max(place - last_place[p], seq[row] - seq[earlier]) - 1
            if stopped[p]:
                restarted_out[row] = True
        if missed > 0:
            missed_out[row] = min(missed, MAX_MISSED)
        last[p] = row
        last_place[p] = place
        stopped[p] = stops


@kernel
def ticks(
    kind: Int8,
    clock: Int64,
    present: Bool,
    before: Int64,
    missed: Int64,
    restarted: Bool,
    send_of: Int64,
    start: int,
    end: int,
    tick: int,
    counts_out: Int64,
) -> int:
    """Counts the events that kept and that advanced their clock, in shape (3, 2) by `class_of`.

    An advance does not count if it spans a gap or a restart, or belongs to a receive that had to
    pass its send or whose send is unknown. Nor does one that is larger than others, since
    unrecorded events may have caused it.

    clock: shape (n,): the timestamp, or a vector's own component.
    tick: the largest step that one event can make.
    send_of: empty if messages do not affect the clock.
    Returns the size of the advances that were counted among the rows from `start` to `end`.
    """
    for row in range(start, end):
        earlier = before[row]
        if earlier < 0:
            continue
        send = send_of[row] if len(send_of) else -1
        known = send >= 0 and present[send]
        if known and clock[send] >= clock[earlier]:
            continue
        step = clock[row] - clock[earlier]
        if step and len(send_of) and kind[row] == RECEIVE and not known:
            continue
        if step == 0:
            counts_out[class_of(kind[row]), 0] += 1
        elif 0 < step <= tick and not (missed[row] or restarted[row]):
            if step < tick:
                tick = step
                counts_out[:, 1] = 0
            counts_out[class_of(kind[row]), 1] += 1
    return tick


@kernel
def class_of(kind: int) -> int:
    """Sends and receives each have their own convention.

    Every other kind counts as internal (0).
    """
    return kind if kind in (SEND, RECEIVE) else 0


@kernel
def lamport_errors(
    kind: Int8,
    must: Bool,
    clock: Int64,
    present: Bool,
    before: Int64,
    restarted: Bool,
    send_of: Int64,
    start: int,
    end: int,
    found_out: Int8,
) -> None:
    """Finds the error of each Lamport timestamp.

    must: for each kind, whether such an event must advance the clock.
    """
    for row in range(start, end):
        if not present[row]:
            continue
        earlier = before[row]
        send = send_of[row]
        if earlier >= 0 and clock[row] < clock[earlier]:
            found_out[row] = RESTART_RESET if restarted[row] else WENT_BACK
        elif send >= 0 and present[send] and clock[row] <= clock[send]:
            found_out[row] = NOT_AFTER_SEND
        elif earlier >= 0 and clock[row] == clock[earlier] and must[kind[row]]:
            found_out[row] = RESTART_RESET if restarted[row] else MISSING_INCREMENT


@kernel
def own_error(here: int, earlier: int, brought: int, bits: int, highest: int) -> int:
    """The error in an event's own component.

    It is judged from the previous one, the send's, and the largest so far.
    """
    missed = bits // MISSED
    if brought - highest > missed:
        return FROM_THE_FUTURE
    if here < earlier:
        return RESTART_RESET if bits & RESTARTED else WENT_BACK
    if here == earlier and bits & MUST_TICK:
        return RESTART_RESET if bits & RESTARTED else MISSING_INCREMENT
    if here - max(earlier, brought) > missed + (1 if bits & MAY_TICK else 0):
        return OWN_JUMPED
    return FINE


@kernel
def other_error(here: int, earlier: int, brought: int, bits: int) -> int:
    """The error in an event's component for another process."""
    if here < earlier:
        return RESTART_RESET if bits & RESTARTED else WENT_BACK
    if here < brought:
        return MISSING_MERGE
    if here > max(earlier, brought) and not (bits & LEARNED or bits >= MISSED):
        return FROM_THE_FUTURE
    return FINE


@kernel
def entry(row: int, component: int, offsets: Int64, clock: Int64) -> int:
    """One component of a row's vector. It is 0 beyond the vector's end, and for row -1."""
    if row < 0 or component >= offsets[row + 1] - offsets[row]:
        return 0
    return int(clock[offsets[row] + component])


@kernel
def own_components(
    process: Int32, offsets: Int64, clock: Int64, components: int, own_out: Int64
) -> None:
    """Extracts each event's own component.

    It is 0 if the vector is too short or the process has no component.
    """
    for row in range(len(process)):
        own_out[row] = entry(row, process[row], offsets, clock) if process[row] < components else 0


@kernel
def only_own_differs(
    here: int, earlier: int, brought: int, wide: int, own: int, clock: Int64
) -> bool:
    """Whether a vector is the maximum of two others in all components but its own.

    Vectors are given by offset.

    The loop has no branches, so that the compiler can vectorize it.
    """
    differ = 0
    for c in range(wide):
        differ += clock[here + c] != max(clock[earlier + c], clock[brought + c])
    own_differs = clock[here + own] != max(clock[earlier + own], clock[brought + own])
    return bool(differ == own_differs)


@kernel
def vector_errors(
    rows: Int64,
    process: Int32,
    offsets: Int64,
    clock: Int64,
    state: Int8,
    missed: Int64,
    send_of: Int64,
    mine: Bool,
    found_out: Int64,
) -> None:
    """Finds the error in each event's vector timestamp, and the component that has it.

    A vector must be the maximum of the previous event's and the send's, plus one in its own
    component (Fidge 1988, Mattern 1989). Only those two are compared, so an error is reported where
    it arises and not again downstream.

    rows: all rows in program order; empty to use file order. state: the bits above, for each row,
        without MISSED.
    mine: shape (components,): the processes to judge. Each is independent of the others.
    """
    last = np.full(len(mine), -1, np.int64)
    largest = np.zeros(len(mine), np.int64)
    for i in range(len(process)):
        row = rows[i] if len(rows) else i
        own = process[row]
        if state[row] == 0 or not mine[own]:
            continue
        bits = int(state[row]) + MISSED * missed[row]
        before = last[own]
        send = send_of[row]
        if send >= 0 and state[send] == 0:
            send = -1
            bits |= LEARNED
        here = offsets[row]
        size = offsets[row + 1] - offsets[row]
        first = 0
        end = max(size, own + 1)
        alike = own < size
        for other in (before, send):
            if other >= 0:
                alike = alike and offsets[other + 1] - offsets[other] == size
                end = max(end, offsets[other + 1] - offsets[other])
        if alike and before >= 0:
            brought_at = offsets[send] if send >= 0 else offsets[before]
            if only_own_differs(here, offsets[before], brought_at, size, own, clock):
                first = own
                end = own + 1
        for c in range(first, end):
            at = entry(row, c, offsets, clock)
            earlier = entry(before, c, offsets, clock)
            brought = entry(send, c, offsets, clock)
            if c != own:
                error = other_error(at, earlier, brought, bits)
            elif before >= 0:
                error = own_error(at, earlier, brought, bits, largest[own])
            elif brought > at:
                error = FROM_THE_FUTURE
            else:
                most = STARTED + bits // MISSED + (1 if bits & MAY_TICK else 0)
                error = OWN_JUMPED if at > most else FINE
            if error != FINE:
                found_out[row] = error + CODES * c
                break
        known = max(entry(row, own, offsets, clock), entry(send, own, offsets, clock))
        largest[own] = max(largest[own], known) if before >= 0 else known
        last[own] = row


@kernel
def separate(parent: Int64, role_out: Int8) -> int:
    """Separates root causes from their consequences, and returns the number of roots.

    parent: for each error, the error that may explain it, or -1. An error whose parent is itself a
        consequence is a root, because the next error after a wrong value and its correction is a
        new one.
    """
    roots = 0
    for i in range(len(parent)):
        at = i
        depth = 0
        while at >= 0 and role_out[at] == UNRESOLVED:
            role_out[at] = VISITED
            at = parent[at]
            depth += 1
        role = CONSEQUENCE
        if at >= 0 and role_out[at] == ROOT:
            role = ROOT
        # Roles alternate down the chain, starting with the opposite of the error that it hangs
        # from.
        if depth % 2 == 1:
            role = CONSEQUENCE if role == ROOT else ROOT
        at = i
        while depth > 0:
            role_out[at] = role
            roots += role == ROOT
            role = CONSEQUENCE if role == ROOT else ROOT
            at = parent[at]
            depth -= 1
    return roots
