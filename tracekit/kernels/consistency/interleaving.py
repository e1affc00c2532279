"""A depth-first search for an interleaving of sessions where every read returns the latest write.

Nodes, chains, `heads` and `edges` are as in `tracekit.kernels.consistency.causal`. `steps` has
a row for each node: kind, key, value, source and guard. The write of a compare-and-set has a
*guard*: a further row with a read that must fit at the moment of the write. The state is each
chain's position (`cursor`) and each key's last write (`current`, -1 for the initial value). These
rules keep the search small:

* A read that fits is taken at once, since it changes nothing.
* A write never overwrites a value that a read with a known source has yet to see.
* A write is *safe* if it overwrites no such value, all its reads can follow at once, and its key
  has no ambiguous read. Any valid continuation can be reordered to start with it and its reads, so
  nothing else needs to be tried. A compare-and-set is safe even if its reads cannot follow yet,
  since no other write of its key can come first.
* A dead-end state is remembered exactly, as the cursors and the values of keys with ambiguous
  reads. For any other key, either no read needs its last write any more, or the cursors determine
  it.

`branches` holds the length of the order at each branch and the rank of the last choice tried there.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int32]
Wide = NDArray[np.int64]

WRITE, OPEN, READ, EITHER, BLANK, FREE = range(6)
"""The kinds of steps: a write; a write that may never have happened; a read of one known write; a
read of any write of its value; the same or of the initial value; and a read that constrains
nothing.
"""

KIND, KEY, VALUE, SOURCE, GUARD = range(5)

# The entries of `progress`, which lets the search stop after any step and resume.
COUNT, DEPTH, STEPS, STATES, LONGEST, PHASE = range(6)
PROGRESS = 6

# The phases: take every step that needs no choice; go back to the last branch and make the next
# choice there.
ADVANCE = 0
CHOOSE = 1

LEFT, FOUND, EXCLUDED, FULL = range(4)
"""How a run ended: out of steps; with a complete order; with every order ruled out; out of space
for states."""

TRIED = 16
"""How many writes, in order of rank, are tested for being safe."""


@kernel
def fits(u: int, steps: Array, current: Array) -> bool:
    """Whether a read can happen now."""
    kind = steps[u, KIND]
    now = current[steps[u, KEY]]
    if kind == READ:
        return bool(now == steps[u, SOURCE])
    if kind == FREE:
        return True
    if now < 0:
        return bool(kind == BLANK)
    return bool(steps[now, VALUE] == steps[u, VALUE])


@kernel
def is_blocked(u: int, nodes: Array, heads: Array, edges: Array, cursor: Array) -> bool:
    """Whether some predecessor of a node has not happened yet."""
    e = heads[u]
    while e >= 0:
        if edges[e, 0] >= cursor[nodes[edges[e, 0], 0]]:
            return True
        e = edges[e, 1]
    return False


@kernel
def pending_index(u: int, steps: Array) -> int:
    """The index in `pending` that counts a read, or -1.

    Initial values are counted after all the writes.
    """
    if u < 0 or steps[u, KIND] != READ:
        return -1
    return int(steps[u, SOURCE]) if steps[u, SOURCE] >= 0 else len(steps) + int(steps[u, KEY])


@kernel
def take_reads(
    starts: Array,
    nodes: Array,
    steps: Array,
    heads: Array,
    edges: Array,
    cursor: Array,
    current: Array,
    pending: Array,
    order: Array,
    count: int,
) -> int:
    """Takes reads that fit until none is left. Returns the new length of the order."""
    k = len(cursor)
    quiet = 0
    c = 0
    while quiet < k:
        before = count
        while cursor[c] < starts[c + 1]:
            u = cursor[c]
            if (
                steps[u, KIND] <= OPEN
                or not fits(u, steps, current)
                or is_blocked(u, nodes, heads, edges, cursor)
            ):
                break
            place = pending_index(u, steps)
            if place >= 0:
                pending[place] -= 1
            cursor[c] += 1
            order[count] = u
            count += 1
        quiet = quiet + 1 if count == before else 1
        c = c + 1 if c + 1 < k else 0
    return count


@kernel
def next_write(
    starts: Array,
    nodes: Array,
    steps: Array,
    heads: Array,
    edges: Array,
    cursor: Array,
    current: Array,
    pending: Array,
    rank: Array,
    above: int,
) -> int:
    """The enabled write of least rank over `above` that overwrites nothing still awaited, or -1."""
    best = -1
    n = len(steps)
    for c in range(len(cursor)):
        u = cursor[c]
        if u == starts[c + 1] or steps[u, KIND] > OPEN or rank[u] <= above:
            continue
        if best >= 0 and rank[u] > rank[best]:
            continue
        # The initial value of a key is counted after the nodes.
        key = steps[u, KEY]
        overwritten = current[key] if current[key] >= 0 else n + key
        guard = steps[u, GUARD]
        if guard >= 0 and not fits(guard, steps, current):
            continue
        own_reads = 1 if pending_index(guard, steps) >= 0 else 0
        if pending[overwritten] > own_reads or is_blocked(u, nodes, heads, edges, cursor):
            continue
        best = u
    return best


@kernel
def put(
    u: int,
    nodes: Array,
    steps: Array,
    cursor: Array,
    current: Array,
    pending: Array,
    hidden: Array,
    order: Array,
    count: int,
) -> None:
    """Appends a write to the order at position `count`.

    hidden: for each position, the write that it replaced.
    """
    place = pending_index(steps[u, GUARD], steps)
    if place >= 0:
        pending[place] -= 1
    key = steps[u, KEY]
    hidden[count] = current[key]
    current[key] = u
    cursor[nodes[u, 0]] += 1
    order[count] = u


@kernel
def undo(
    until: int,
    nodes: Array,
    steps: Array,
    cursor: Array,
    current: Array,
    pending: Array,
    hidden: Array,
    order: Array,
    count: int,
) -> None:
    """Undoes all operations of the order after the first `until`."""
    while count > until:
        count -= 1
        u = order[count]
        cursor[nodes[u, 0]] -= 1
        read = u
        if steps[u, KIND] <= OPEN:
            current[steps[u, KEY]] = hidden[count]
            read = steps[u, GUARD]
        place = pending_index(read, steps)
        if place >= 0:
            pending[place] += 1


@kernel
def hash_state(state: Array) -> int:
    """A 40-bit hash of a state."""
    code = 0
    for i in range(len(state)):
        # The mask keeps the product from overflowing.
        code = ((code ^ (int(state[i]) + 2)) * 1000003) & 0xFFFFFFFFFF
    return code ^ (code >> 17)


@kernel
def describe(
    cursor: Array, current: Array, steps: Array, open_keys: Array, state_out: Array
) -> int:
    """Writes the state in the form that is remembered, and returns its hash."""
    k = len(cursor)
    for i in range(k):
        state_out[i] = cursor[i]
    for i in range(len(open_keys)):
        now = current[open_keys[i]]
        state_out[k + i] = steps[now, VALUE] if now >= 0 else -1
    return int(hash_state(state_out))


@kernel
def find(state: Array, code: int, states: Array, table: Array) -> int:
    """The table slot that holds a state, or else the empty slot where it belongs."""
    mask = len(table) - 1
    slot = code & mask
    while table[slot] >= 0:
        same = True
        for i in range(len(state)):
            if states[table[slot], i] != state[i]:
                same = False
                break
        if same:
            return slot
        slot = (slot + 1) & mask
    return slot


@kernel
def enter(states: Array, count: int, table_out: Array) -> None:
    """Inserts the first states into an empty table.

    The table's size is a power of two that is larger than their number.
    """
    mask = len(table_out) - 1
    for row in range(count):
        slot = hash_state(states[row]) & mask
        while table_out[slot] >= 0:
            slot = (slot + 1) & mask
        table_out[slot] = row


@kernel
def is_whole(starts: Array, steps: Array, cursor: Array) -> bool:
    """Whether only open writes are left, which may never have happened."""
    whole = True
    for c in range(len(cursor)):
        whole = whole and (cursor[c] == starts[c + 1] or steps[cursor[c], KIND] == OPEN)
    return whole


@kernel
def run(
    starts: Array,
    nodes: Array,
    steps: Array,
    heads: Array,
    edges: Array,
    rank: Array,
    open_keys: Array,
    is_open_key: NDArray[np.bool_],
    cursor: Array,
    current: Array,
    pending: Array,
    hidden: Array,
    order: Array,
    branches: Array,
    states: Array,
    table: Array,
    reached: Array,
    progress: Wide,
    limit: int,
) -> int:
    """Continues the search for up to `limit` steps, and returns how it ended.

    rank: shape (n,): the order in which to try writes.
    open_keys: the keys with ambiguous reads.
    pending: the remaining reads of each row of `steps`, and then of each key's initial value.
    branches: shape (n + 1, 2).
    states, table: the dead-end states and their hash table.
    reached: shape (k,): the cursors of the longest order so far.
    progress: shape (PROGRESS,).
    """
    k = len(cursor)
    state = np.empty(k + len(open_keys), np.int32)
    end = progress[STEPS] + limit
    while progress[STEPS] < end:
        progress[STEPS] += 1
        count = progress[COUNT]
        depth = progress[DEPTH]
        if progress[PHASE] == ADVANCE:
            count = take_reads(
                starts, nodes, steps, heads, edges, cursor, current, pending, order, count
            )
            progress[COUNT] = count
            safe = False
            above = -1
            looked = 0
            while not safe and looked < TRIED:
                u = next_write(
                    starts, nodes, steps, heads, edges, cursor, current, pending, rank, above
                )
                if u < 0:
                    break
                above = rank[u]
                looked += 1
                if is_open_key[steps[u, KEY]]:
                    continue
                put(u, nodes, steps, cursor, current, pending, hidden, order, count)
                after = count + 1
                if pending[u] > 0:
                    after = take_reads(
                        starts, nodes, steps, heads, edges, cursor, current, pending, order, after
                    )
                if pending[u] == 0 or steps[u, GUARD] >= 0:
                    progress[COUNT] = after
                    safe = True
                else:
                    undo(count, nodes, steps, cursor, current, pending, hidden, order, after)
            if safe:
                continue
            if count > progress[LONGEST] or count == 0:
                progress[LONGEST] = count
                for c in range(k):
                    reached[c] = cursor[c]
            if is_whole(starts, steps, cursor):
                return FOUND
            if above >= 0:
                code = describe(cursor, current, steps, open_keys, state)
                if table[find(state, code, states, table)] < 0:
                    branches[depth, 0] = count
                    branches[depth, 1] = -1
                    progress[DEPTH] = depth + 1
            progress[PHASE] = CHOOSE
        else:
            if depth == 0:
                return EXCLUDED
            mark = branches[depth - 1, 0]
            undo(mark, nodes, steps, cursor, current, pending, hidden, order, count)
            progress[COUNT] = mark
            u = next_write(
                starts,
                nodes,
                steps,
                heads,
                edges,
                cursor,
                current,
                pending,
                rank,
                branches[depth - 1, 1],
            )
            if u >= 0:
                branches[depth - 1, 1] = rank[u]
                put(u, nodes, steps, cursor, current, pending, hidden, order, mark)
                progress[COUNT] = mark + 1
                progress[PHASE] = ADVANCE
                continue
            if progress[STATES] == len(states):
                return FULL
            code = describe(cursor, current, steps, open_keys, state)
            slot = find(state, code, states, table)
            if table[slot] < 0:
                row = progress[STATES]
                for i in range(len(state)):
                    states[row, i] = state[i]
                table[slot] = row
                progress[STATES] = row + 1
            progress[DEPTH] = depth - 1
    return LEFT
