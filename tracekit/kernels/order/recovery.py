"""Loops that recover the edges of happens-before from vector timestamps, which may be wrong.

An event *knows* the events that its vector counts. Here c1 knows a1, b1 and b2::

    A: a1 [1 0 0]
    B: b1 [1 1 0]   b2 [1 2 0]
    C: c1 [1 2 1]

`tracekit.order.vector_clocks.recovered` calls these steps, which are best read in this order:

1. `chains` drops events whose vectors decrease within a process.
2. `contradictions` drops pairs of events that know each other, or of which one knows the other but
   not all of its past. If c1 had [0 2 1], it would be dropped together with b2.
3. `joins` finds the events that learn something about other processes: b1 and c1.
4. `join_rows` converts their vectors from clock values to counts of recorded events.
5. `covering` finds their senders: a1 -> b1 and b2 -> c1. There is no edge from a1 to c1, because b2
   already knows a1.
6. `longest_chains` computes their Lamport timestamps.

After the first two steps, knowing is transitive and has no cycles. So it is a partial order, and
step 5 loses nothing by leaving out implied edges. Nothing shows which of two contradictory vectors
is wrong, so both go, at the price of losing some true order.

The loops share these arrays, and write their results to those whose names end in ``_out``:

offsets, values: the vector of the event in row r is ``values[offsets[r]:offsets[r + 1]]``.
chain, starts: the rows that are kept, process by process, and where each process begins. A
    *position* is an index into `chain`.
known_from: for each position, the smallest component that proves knowledge of that event. It is the
    event's own component, or one more if the event may not have advanced its clock.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64
from tracekit.kernels.bisection import bisect
from tracekit.kernels.engine import kernel


@kernel
def at_most(offsets: Int64, values: Int64, a: int, b: int) -> bool:
    """Whether the vector of row a is at most that of row b in every component.

    Missing components are zero.
    """
    first = offsets[a]
    second = offsets[b]
    size = offsets[a + 1] - first
    other = offsets[b + 1] - second
    for c in range(size):
        limit = values[second + c] if c < other else 0
        if values[first + c] > limit:
            return False
    return True


@kernel
def entry(offsets: Int64, values: Int64, row: int, c: int) -> int:
    """One component of a row's vector."""
    component: int = values[offsets[row] + c] if c < offsets[row + 1] - offsets[row] else 0
    return component


@kernel
def place_of(known_from: Int64, begin: int, end: int, value: int) -> int:
    """Returns the last position in [begin, end) that a component `value` knows, or begin - 1.

    A component of zero knows nothing.
    """
    if value <= 0 or begin == end or known_from[begin] > value:
        return begin - 1

    # This is the right position if every event advances the clock by one.
    guess: int = begin + value - known_from[begin]
    if (
        guess < end
        and known_from[guess] == value
        and (guess + 1 == end or known_from[guess + 1] > value)
    ):
        return guess
    return bisect(known_from, begin, end, value, True) - 1


@kernel
def last_kept(back: Int64, at: int, begin: int) -> int:
    """The last position at or before `at` that was not removed, or one below `begin`.

    back: a kept position points to itself, and a removed one to an earlier position. As in
        union-find, the pointers are shortened on the way.
    """
    while at >= begin and back[at] != at:
        step = back[at]
        if step >= begin:
            back[at] = back[step]
        at = step
    return at


@kernel
def chains(
    rows: Int64,
    process: Int32,
    present: Bool,
    offsets: Int64,
    values: Int64,
    chain_out: Int64,
    starts_out: Int64,
) -> int:
    """Keeps each process's events whose vectors never decrease, and returns how many there are.

    Of two neighbors that contradict each other, both are dropped, since either may be wrong. So at
    most twice as many events are dropped as have wrong clocks.

    rows: all rows in program order.
    chain_out, starts_out: shapes (n,) and (processes + 1,): the rows kept, and where each process
        begins.
    """
    count = 0
    current = -1
    for i in range(len(rows)):
        row = rows[i]
        if not present[row]:
            continue
        while current < process[row]:
            current += 1
            starts_out[current] = count
        if count > starts_out[current] and not at_most(offsets, values, chain_out[count - 1], row):
            count -= 1
        else:
            chain_out[count] = row
            count += 1
    while current < len(starts_out) - 1:
        current += 1
        starts_out[current] = count
    return count


@kernel
def totals(chain: Int64, offsets: Int64, values: Int64, totals_out: Int64) -> None:
    """Sums the components of each vector, counting none as more than 2^40.

    The cap prevents overflow. If one vector is at most another, so is its sum.
    """
    for i in range(len(chain)):
        total = 0
        for at in range(offsets[chain[i]], offsets[chain[i] + 1]):
            total += min(max(int(values[at]), 0), 1 << 40)
        totals_out[i] = total


@kernel
def closed_pasts(
    chain: Int64,
    starts: Int64,
    known_from: Int64,
    offsets: Int64,
    values: Int64,
    total: Int64,
    order: Int64,
    closed_out: Bool,
) -> None:
    """Marks the events whose vector is at least that of every event that they know of.

    This only saves work: `contradictions` need not compare the whole vectors of marked events. A
    vector that covers a marked event also covers all that this event knows. So each event is first
    compared with the known event that knows most. That is usually its sender, and leaves nothing
    else to compare.

    total: see `totals`.
    order: the positions in the chain, sorted by their totals.
    closed_out: false on entry.
    """
    processes = len(starts) - 1
    # Up to this value, a component knows only of events that were compared.
    settled = np.empty(processes, np.int64)
    for i in order:
        row = chain[i]
        p = bisect(starts, 0, len(starts), i, True) - 1
        size = min(processes, offsets[row + 1] - offsets[row])
        follows_closed = i > starts[p] and closed_out[i - 1]
        for c in range(size):
            settled[c] = entry(offsets, values, chain[i - 1], c) if follows_closed else 0
        while True:
            best = -1
            best_process = -1
            for c in range(size):
                value = int(values[offsets[row] + c])
                if c != p and value > settled[c]:
                    known = place_of(known_from, starts[c], starts[c + 1], value)
                    if known >= starts[c] and (best < 0 or total[known] > total[best]):
                        best = known
                        best_process = c
            closed_out[i] = best < 0
            if best < 0 or not at_most(offsets, values, chain[best], row):
                break
            if closed_out[best]:
                for c in range(min(size, offsets[chain[best] + 1] - offsets[chain[best]])):
                    settled[c] = max(settled[c], int(values[offsets[chain[best]] + c]))
            settled[best_process] = values[offsets[row] + best_process]


@kernel
def contradictions(
    chain: Int64,
    starts: Int64,
    known_from: Int64,
    offsets: Int64,
    values: Int64,
    limit: Int64,
    closed: Bool,
    back_out: Int64,
    why_out: Int64,
) -> None:
    """Removes events that contradict an event which they know of.

    An event that knows another must know all of that one's past, and must not be known by it.
    Otherwise both are removed. An event that knows more of a process than `limit` is removed alone.
    Only components that grew are checked, since the others were checked when they arrived, and
    removing events only reduces what is known.

    closed: the positions that are known to have all of the past of each event that they know; see
        `closed_pasts`.
    back_out: each position's own number on entry. It becomes smaller if the event is removed.
    why_out: shape (positions, 2), zero on entry. For the event that shows a contradiction: the
        component plus 1, and the other event's position plus 1, or 0 if it exceeds `limit`.
    """
    for p in range(len(starts) - 1):
        for i in range(starts[p], starts[p + 1]):
            if back_out[i] != i:
                continue
            row = chain[i]
            before = last_kept(back_out, i - 1, starts[p])
            for c in range(offsets[row + 1] - offsets[row]):
                value = values[offsets[row] + c]
                if (
                    c == p
                    or value <= 0
                    or (before >= starts[p] and value <= entry(offsets, values, chain[before], c))
                ):
                    continue
                if value > limit[c]:
                    back_out[i] = i - 1
                    why_out[i, 0] = c + 1
                    break
                position = place_of(known_from, starts[c], starts[c + 1], value)
                known = last_kept(back_out, position, starts[c])
                if known < starts[c]:
                    continue

                # Find the last event of this process that the known event knows in turn.
                known_of_own = entry(offsets, values, chain[known], p)
                known_in_return = place_of(known_from, starts[p], starts[p + 1], known_of_own)
                if known_in_return >= i or not (
                    closed[i] or at_most(offsets, values, chain[known], row)
                ):
                    back_out[i] = i - 1
                    back_out[known] = known - 1
                    why_out[i, 0] = c + 1
                    why_out[i, 1] = known + 1
                    break


@kernel
def joins(
    chain: Int64, starts: Int64, known_from: Int64, offsets: Int64, values: Int64, join_out: Bool
) -> int:
    """Marks and counts the events that learn something about other processes.

    These know more events of other processes than their predecessor does.
    """
    count = 0
    processes = len(starts) - 1
    known = np.empty(processes, np.int64)
    for p in range(processes):
        for c in range(processes):
            known[c] = starts[c] - 1
        for i in range(starts[p], starts[p + 1]):
            row = chain[i]
            before = chain[i - 1] if i > starts[p] else -1
            for c in range(offsets[row + 1] - offsets[row]):
                value = values[offsets[row] + c]
                if (
                    c == p
                    or value <= 0
                    or (before >= 0 and value <= entry(offsets, values, before, c))
                ):
                    continue
                place = place_of(known_from, starts[c], starts[c + 1], value)
                if place > known[c]:
                    known[c] = place
                    join_out[i] = True
            if join_out[i]:
                count += 1
    return count


@kernel
def join_rows(
    chain: Int64,
    starts: Int64,
    known_from: Int64,
    offsets: Int64,
    values: Int64,
    counts: Int64,
    join: Int64,
    rows_out: Int32,
) -> None:
    """Computes how many events of each other process each join certainly knows.

    counts: for each position in the chain, how many events of its process are known to anyone who
        knows it.
    join: the joins' positions in the chain, ascending.
    rows_out: shape (joins, processes + 1), zero on entry. The own component and the last column are
        left unchanged.
    """
    processes = len(starts) - 1
    p = 0
    for r in range(len(join)):
        i = join[r]
        while i >= starts[p + 1]:
            p += 1
        row = chain[i]
        for c in range(min(processes, offsets[row + 1] - offsets[row])):
            place = place_of(known_from, starts[c], starts[c + 1], values[offsets[row] + c])
            if c != p and place >= starts[c]:
                rows_out[r, c] = counts[place]


@kernel
def covering(
    vectors: Int32,
    join_process: Int32,
    last_receive: Int32,
    rows: Int64,
    starts: Int64,
    sources_out: Int64,
    starts_out: Int64,
) -> int:
    """Transitive reduction: keeps an edge from each event that a join learned of directly.

    Returns their number.

    vectors, join_process: the vector and the process of each join.
    rows, starts: all rows in program order.
    sources_out, starts_out: the rows of each join's senders, and where each join begins in them
        (joins + 1 offsets).
    """
    processes = len(starts) - 1
    grown = np.empty(processes, np.int64)
    count = 0
    for r in range(len(join_process)):
        starts_out[r] = count
        first = r == 0 or join_process[r - 1] != join_process[r]
        size = 0
        for c in range(processes):
            if c != join_process[r] and vectors[r, c] > (0 if first else vectors[r - 1, c]):
                grown[size] = c
                size += 1
        # Each component that grew names a candidate sender, whose edge is implied if another
        # candidate knows it. `via` is not reset between candidates, since the true sender usually
        # knows them all.
        via = 0
        for candidate in range(size):
            c = grown[candidate]
            is_implied = False
            for _ in range(size):
                other = rows[starts[grown[via]] + vectors[r, grown[via]] - 1]
                if (
                    via != candidate
                    and last_receive[other] >= 0
                    and vectors[last_receive[other], c] >= vectors[r, c]
                ):
                    is_implied = True
                    break
                via = via + 1 if via + 1 < size else 0
            if not is_implied:
                sources_out[count] = rows[starts[c] + vectors[r, c] - 1]
                count += 1
    starts_out[len(join_process)] = count
    return count


@kernel
def longest_chains(
    order: Int64,
    receives: Int64,
    join_process: Int32,
    index: Int64,
    last_receive: Int32,
    sources: Int64,
    starts: Int64,
    vectors_out: Int32,
) -> None:
    """Writes the Lamport timestamp of each join into the last column of its vector.

    order: the joins in an order that respects happens-before. sources, starts: each join's senders.
    """
    last = vectors_out.shape[1] - 1
    for k in range(len(order)):
        r = order[k]
        row = receives[r]
        clock = index[row]
        if r > 0 and join_process[r - 1] == join_process[r]:
            clock = vectors_out[r - 1, last] + index[row] - index[receives[r - 1]] - 1
        for s in range(starts[r], starts[r + 1]):
            source = sources[s]
            sender_join = last_receive[source]
            sent = index[source] + 1
            if sender_join >= 0:
                sent = vectors_out[sender_join, last] + index[source] - index[receives[sender_join]]
            clock = max(clock, sent)
        vectors_out[r, last] = clock + 1
