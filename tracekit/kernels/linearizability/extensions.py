"""Computes one step of the search for a linearization: which open operation takes effect next.

`search` keeps *configurations*. Each has the object's value and two bits for each open operation:
`need` (it must still take effect) and `free` (it still may). When an operation completes, the
configurations in which it has taken effect *survive*. Trying every subset of the open operations
before it would be correct, but k concurrent writes have 2^k subsets. This file avoids most of them.

A *plain* write sets a fixed value unconditionally. So any other open plain writes may have happened
just before it, each followed by the *observers* (reads) that its value satisfies, and the value is
the same. The write *hides* them. Which of them did happen is left open::

    c1   |-----------write 1-----------|
    c2     |--write 2--|
    c3        |------read 1------|

When the write of 2 completes, one configuration is enough: the value is 2, and the write of 1 is
hidden. When the read completes, there are two. Either the hidden write and the read came before the
write of 2 (`use_hidden_writes`), or the write of 1 takes effect now (`extend`).

The bits only record that an operation is *marked*: it was open at such a hiding point::

    need  free   a plain write          an observer
    1     1      has not taken effect   is unsatisfied, and marked
    1     0                             is unsatisfied
    0     1      is hidden (marked)     is satisfied
    0     0      has taken effect

A write that completes hidden satisfies every marked observer that fits. A marked observer that
completes unsatisfied may use a hidden write, which is then no longer free. There is no need to
remember the point: an operation that was open at an earlier one and is open now was also open at
the latest one. So any marked write and any marked observer can meet there.

Two more shortcuts lose no linearization:

* A plain write that does not finish the completing operation is tried only if it `enables` an
  update that inspects the value. Otherwise the next update is a plain write too, and hides it.
* Of equal open operations, only the one that completes first is tried. In an order that uses
  another one first, the two can be swapped.

Start with `extend`. `layout` describes the arrays. In a row of `configs`, the `free` bits start at
column ``MASKS``, and the `need` bits at ``MASKS + words``.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel
from tracekit.kernels.linearizability.configurations import (
    MASKS,
    NODE,
    VALUE_OF,
    copy_row,
    insert,
    merge,
)
from tracekit.kernels.linearizability.layout import (
    ARGUMENT,
    BITS,
    COUNT,
    FULL,
    HOLDS,
    LOGGED,
    LOOKED,
    MERGING,
    MISSING,
    NEXT,
    OBSERVERS,
    PENDING,
    PLAIN_WRITES,
    RESERVE,
    SIDE,
    SLOTS,
    STAMP,
    STATE,
    STEPS,
    WORDS,
    WORK_MASKS,
)
from tracekit.kernels.linearizability.transitions import (
    AFTER,
    EFFECT,
    PLAIN,
    SAME,
    SLOT,
    STAYS,
    UNTABLED,
    VALUE,
    fits,
    lookup,
    step,
)

Array = NDArray[np.int64]
Branch = tuple[int, int, int, bool]


@kernel
def mask_at(progress: Array, mask: int) -> int:
    """Where a mask starts in `work`."""
    return int(2 * progress[SLOTS] + mask * progress[WORDS])


@kernel
def open_operation(progress: Array, work: Array, position: int) -> int:
    """The open operation at a position.

    Those that will complete (PENDING) come first, and then those that never will (RESERVE).
    """
    if position < progress[PENDING]:
        return int(work[position])
    return int(work[progress[SLOTS] - 1 - position + progress[PENDING]])


@kernel
def is_free(progress: Array, actions: Array, configs: Array, row: int, op: int) -> bool:
    """Whether an open operation may still take effect in a configuration."""
    slot = actions[op, SLOT]
    return bool(configs[progress[SIDE], row, MASKS + slot // BITS] & (1 << (slot % BITS)))


@kernel
def is_needed(progress: Array, actions: Array, configs: Array, row: int, op: int) -> bool:
    """Whether an open operation must still take effect, or be satisfied, in a configuration."""
    slot = actions[op, SLOT]
    return bool(
        configs[progress[SIDE], row, MASKS + progress[WORDS] + slot // BITS] & (1 << (slot % BITS))
    )


@kernel
def has_transitions(
    progress: Array, actions: Array, work: Array, state: int, transitions: Array
) -> bool:
    """Whether the table has every open observer's transition from a state.

    If not, it sets STATE and ARGUMENT for Python to compute. This is asked before a configuration
    is written, so that nothing is half done when the kernel returns.
    """
    if not progress[LOOKED]:
        return True
    for position in range(progress[PENDING]):
        op = work[position]
        if (
            actions[op, EFFECT] == STAYS
            and lookup(transitions, state, actions[op, VALUE], 0) == UNTABLED
        ):
            progress[STATE] = state
            progress[ARGUMENT] = actions[op, VALUE]
            return False
    return True


@kernel
def add(progress: Array, configs: Array, side: int, row: int) -> bool:
    """Adds the row after a set's last one to that set. Returns False if it allows nothing new."""
    if progress[MERGING]:
        merge(configs, side, row, progress[WORDS])
    return insert(configs, side, row, progress[WORDS])


@kernel
def add_survivor(
    progress: Array, actions: Array, configs: Array, row: int, completing: int
) -> bool:
    """Adds a configuration in which the completing operation has taken effect to the next set."""
    target = 1 - progress[SIDE]
    new = progress[NEXT]
    copy_row(configs, progress[SIDE], row, configs, target, new)
    word = actions[completing, SLOT] // BITS
    bit = 1 << (actions[completing, SLOT] % BITS)
    configs[target, new, MASKS + word] &= ~bit
    configs[target, new, MASKS + progress[WORDS] + word] &= ~bit
    if add(progress, configs, target, new):
        progress[NEXT] += 1
        return True
    return False


@kernel
def satisfy_observers(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    row: int,
    state: int,
    hidden: int,
) -> None:
    """Satisfies the open observers that fit a value.

    hidden: whether a hidden write wrote the value. Only marked observers can have seen it.
    """
    side = progress[SIDE]
    words = progress[WORDS]
    observers = mask_at(progress, OBSERVERS)
    waiting = 0
    for w in range(words):
        waiting |= configs[side, row, MASKS + words + w] & work[observers + w]
    if waiting == 0:
        return
    for position in range(progress[PENDING]):
        op = work[position]
        if actions[op, EFFECT] == STAYS and fits(actions, op, state, transitions):
            word = actions[op, SLOT] // BITS
            bit = 1 << (actions[op, SLOT] % BITS)
            if not hidden or configs[side, row, MASKS + word] & bit:
                configs[side, row, MASKS + words + word] &= ~bit
                configs[side, row, MASKS + word] |= bit


@kernel
def copy_without(progress: Array, actions: Array, configs: Array, row: int, op: int) -> int:
    """Appends a copy of a configuration with one operation no longer free, and returns its row."""
    side = progress[SIDE]
    words = progress[WORDS]
    new = progress[COUNT]
    copy_row(configs, side, row, configs, side, new)
    word = actions[op, SLOT] // BITS
    bit = 1 << (actions[op, SLOT] % BITS)
    configs[side, new, MASKS + word] &= ~bit
    configs[side, new, MASKS + words + word] &= ~bit
    return int(new)


@kernel
def apply_operation(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    row: int,
    op: int,
    state: int,
) -> int:
    """Appends the configuration after an open operation takes effect, and returns its row."""
    side = progress[SIDE]
    words = progress[WORDS]
    new = copy_without(progress, actions, configs, row, op)
    configs[side, new, VALUE_OF] = state
    if actions[op, PLAIN]:
        # This is a hiding point, so mark the open plain writes and observers.
        writes = mask_at(progress, PLAIN_WRITES)
        observers = mask_at(progress, OBSERVERS)
        for w in range(words):
            configs[side, new, MASKS + words + w] &= ~work[writes + w]
            configs[side, new, MASKS + w] |= work[observers + w]
    satisfy_observers(progress, actions, work, configs, transitions, new, state, False)
    return new


@kernel
def log_step(progress: Array, log: Array, parent: int, entry: int, state: int) -> None:
    """Logs a step if there is space: the operation (-1 - operation if hidden), and the value."""
    logged = progress[LOGGED]
    if logged < len(log):
        log[logged, 0] = parent
        log[logged, 1] = entry
        log[logged, 2] = state
        progress[LOGGED] = logged + 1


@kernel
def use_hidden_writes(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    log: Array,
    row: int,
    completing: int,
    positions: tuple[int, int],
) -> None:
    """Satisfies a completing observer with each write that was hidden while both were open.

    Only writes within the positions count.
    """
    is_marked = is_free(progress, actions, configs, row, completing)
    if not is_marked:
        return
    side = progress[SIDE]
    stamps = mask_at(progress, WORK_MASKS)
    progress[STAMP] += 1
    for position in range(positions[0], positions[1]):
        op = open_operation(progress, work, position)
        if not actions[op, PLAIN] or not fits(
            actions, completing, actions[op, EFFECT], transitions
        ):
            continue
        hidden = is_free(progress, actions, configs, row, op) and not is_needed(
            progress, actions, configs, row, op
        )
        if not hidden or work[stamps + actions[op, SAME]] == progress[STAMP]:
            continue
        work[stamps + actions[op, SAME]] = progress[STAMP]
        new = copy_without(progress, actions, configs, row, op)
        satisfy_observers(
            progress, actions, work, configs, transitions, new, actions[op, EFFECT], True
        )
        configs[side, new, NODE] = progress[LOGGED] if progress[LOGGED] < len(log) else -1
        if add_survivor(progress, actions, configs, new, completing):
            log_step(progress, log, configs[side, row, NODE], -1 - op, configs[side, row, VALUE_OF])


@kernel
def enables(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    row: int,
    state: int,
) -> bool:
    """Whether this value enables some free operation that inspects the value."""
    progress[STEPS] -= progress[RESERVE] // 8
    for position in range(progress[PENDING] + progress[RESERVE]):
        op = open_operation(progress, work, position)
        if actions[op, EFFECT] == STAYS or actions[op, PLAIN]:
            continue
        if fits(actions, op, state, transitions) and is_free(progress, actions, configs, row, op):
            return True
    return False


@kernel
def waits(progress: Array, actions: Array, configs: Array, row: int, op: int) -> bool:
    """Whether an operation must wait for an earlier one of its process to take effect."""
    before = actions[op, AFTER]
    if before < 0 or actions[before, SLOT] < 0:
        return False
    return is_needed(progress, actions, configs, row, before)


@kernel
def branch(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    log: Array,
    row: int,
    chosen: Branch,
) -> None:
    """Applies an operation, and adds the result to the survivors or queues it to be extended.

    chosen: the operation, the new value, the completing operation, and whether this step finishes
        that one.
    """
    op, state, completing, done = chosen
    side = progress[SIDE]
    progress[STEPS] -= 4 + progress[WORDS]
    new = apply_operation(progress, actions, work, configs, transitions, row, op, state)
    configs[side, new, NODE] = progress[LOGGED] if progress[LOGGED] < len(log) else -1
    if done:
        is_new = add_survivor(progress, actions, configs, new, completing)
    else:
        is_new = add(progress, configs, side, new)
        if is_new:
            progress[COUNT] += 1
    if is_new:
        log_step(progress, log, configs[side, row, NODE], op, state)


@kernel
def extend(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    log: Array,
    row: int,
    completing: int,
    positions: tuple[int, int],
) -> int:
    """Extends one configuration by each possible next operation within the positions.

    Returns MISSING if a transition must be computed first, and FULL if the sets need larger arrays.
    It is then called again. That is harmless, since a set takes no configuration twice.
    """
    stamps = mask_at(progress, WORK_MASKS)
    observer = actions[completing, EFFECT] == STAYS
    before = configs[progress[SIDE], row, VALUE_OF]
    # A class of equal operations gets this call's stamp once one of them has been tried.
    progress[STAMP] += 1
    for position in range(positions[0], positions[1]):
        op = open_operation(progress, work, position)
        if actions[op, EFFECT] == STAYS or work[stamps + actions[op, SAME]] == progress[STAMP]:
            continue
        if not is_free(progress, actions, configs, row, op):
            continue
        if waits(progress, actions, configs, row, op):
            continue
        # Let this operation stand for the equal ones after it. The exception is a pending update
        # that is not plain, and is free but not needed. A merge leaves these: it may already have
        # taken effect, so it cannot be swapped with one that has not.
        if (
            position >= progress[PENDING]
            or actions[op, PLAIN]
            or is_needed(progress, actions, configs, row, op)
        ):
            work[stamps + actions[op, SAME]] = progress[STAMP]
        # An operation may have several outcomes. Each entry is 2 * state, plus 1 if more follow.
        nth = 0
        more = 1
        while more:
            entry = step(actions, op, before, nth, transitions)
            if entry == UNTABLED:
                progress[STATE] = before
                progress[ARGUMENT] = actions[op, VALUE]
                return MISSING
            if entry < 0:
                break
            state = entry >> 1
            more = entry & 1
            nth += 1
            if not has_transitions(progress, actions, work, state, transitions):
                return MISSING
            if (
                progress[COUNT] + 2 >= configs.shape[1] // 2
                or progress[NEXT] + 2 >= configs.shape[1] // 2
            ):
                return FULL
            done = op == completing or (observer and fits(actions, completing, state, transitions))
            is_intermediate_write = not done and actions[op, PLAIN]
            if is_intermediate_write and not enables(
                progress, actions, work, configs, transitions, row, state
            ):
                continue
            branch(
                progress,
                actions,
                work,
                configs,
                transitions,
                log,
                row,
                (op, state, completing, done),
            )
    return HOLDS
