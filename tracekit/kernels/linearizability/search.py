"""Searches for a linearization: an order of concurrent operations that explains their results.

It sweeps over invocations and completions in time order, and keeps the possible *configurations*.
Each has the object's value, and two bits for each open operation, at that operation's *slot*:

    need  it must still take effect, or be satisfied, before it completes
    free  it may still take effect

An operation takes effect only when a completion forces it (the just-in-time linearization of Lowe
2017, after Wing & Gong 1993). Each configuration is then extended by sequences of open operations
that end with the completing one. The results *survive*. For a register that starts at 0::

    event               value   still needed
    write 1 begins      0       the write
    read 1 begins       0       the write, the read
    read 1 completes    1       nothing: the write had to take effect
    read 0 begins       1       the read
    read 0 completes    no survivor, so the history is not linearizable

Waiting loses nothing: in any linearization, each operation can be delayed until it or a later one
completes, without changing the order. And the future depends only on the configuration, so the
memory is two sets of them, however long the history is. These rules keep the sets small:

* *Observers* (reads) change nothing, so they are satisfied as soon as the value fits.
* A *plain* (unconditional) write *hides* other open ones: they may have happened just before it.
  Whether they did is decided later. `extensions` explains this, and what the bits then mean.
* A configuration *dominates* another with the same value if it needs no more and has no less free.
  The other is dropped. This is only an optimization, so only a window of the set is scanned.
* Open operations that will complete are *pending*, and the others are the *reserve*. Each of those
  could double the set, so they are tried last, in rounds: first none, then one, then two.

The sweep is exact unless it is told otherwise. As a *beam*, it keeps only the most promising
configurations and stops the rounds soon after the first survivor, so it may miss a linearization.
When *merging*, it replaces all configurations of a value by one that dominates them all, so it may
accept too much but never too little.

Start with `advance`, `on_complete` and `resolve`. `layout` describes the arrays. In a row of
`configs`, the `free` bits start at column ``MASKS``, and the `need` bits at ``MASKS + words``.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel
from tracekit.kernels.linearizability.configurations import (
    MASKS,
    NODE,
    VALUE_OF,
    choose,
    forget,
    is_latest,
    prune,
    rehash,
)
from tracekit.kernels.linearizability.extensions import (
    add_survivor,
    copy_without,
    extend,
    is_free,
    is_needed,
    mask_at,
    satisfy_observers,
    use_hidden_writes,
)
from tracekit.kernels.linearizability.layout import (
    ARGUMENT,
    BETWEEN_EVENTS,
    BITS,
    COMPLETING,
    COUNT,
    DROPPED,
    END_EVENT,
    EVENT,
    FAILED_AT,
    FINAL,
    FIRST_EVENT,
    FULL,
    GIVEN,
    HOLDS,
    INITIAL,
    KEY,
    MERGING,
    MISSING,
    NEXT,
    NOT_BEGUN,
    OBSERVERS,
    PAUSED,
    PEAK,
    PENDING,
    PLAIN_WRITES,
    QUEUE,
    RESERVE,
    RESERVE_QUEUE,
    ROUND_END,
    SIDE,
    SLOTS,
    SPARE_ROUNDS,
    SPARE_ROUNDS_LEFT,
    STAGE,
    STATE,
    STEPS,
    STUCK,
    UNANSWERED,
    VACANT,
    VERDICT,
    WIDTH,
    WORDS,
    WORK_MASKS,
)
from tracekit.kernels.linearizability.transitions import (
    DEADLINE,
    EFFECT,
    PLAIN,
    REQUIRED,
    SLOT,
    STAYS,
    UNTABLED,
    VALUE,
    fits,
    lookup,
)

Array = NDArray[np.int64]

PRUNE_FROM = 32
"""Sets with at least this many configurations are worth pruning."""

CANDIDATES = 4
"""A beam is chosen from up to this many times its width in survivors."""

# A beam extends up to this many times its width in configurations at one completion; more while
# none survives.
QUEUED = 4
QUEUED_IF_STUCK = 64


@kernel
def open_key(progress: Array, keys: Array, work: Array) -> None:
    """Goes to a key's first event, before which no operation is open."""
    slots = progress[SLOTS]
    for slot in range(slots):
        work[slots + slot] = slots - 1 - slot
    work[mask_at(progress, 0) : mask_at(progress, WORK_MASKS)] = 0
    progress[PENDING] = 0
    progress[RESERVE] = 0
    progress[VACANT] = slots
    progress[EVENT] = keys[progress[KEY], FIRST_EVENT]
    progress[PEAK] = 1
    progress[DROPPED] = 0
    progress[STAGE] = BETWEEN_EVENTS


@kernel
def begin(progress: Array, keys: Array, work: Array, configs: Array) -> None:
    """Sets up the single configuration before a key's first event."""
    side = progress[SIDE]
    forget(configs, side, progress[COUNT])
    forget(configs, 1 - side, progress[NEXT])
    configs[side, 0, MASKS:] = 0
    configs[side, 0, VALUE_OF] = keys[progress[KEY], INITIAL]
    configs[side, 0, NODE] = -1
    progress[COUNT] = rehash(configs, side, 1, progress[WORDS])
    progress[NEXT] = 0
    open_key(progress, keys, work)


@kernel
def take_slot(progress: Array, actions: Array, work: Array, op: int) -> None:
    """Gives an operation a slot, and lists it as open."""
    progress[VACANT] -= 1
    slot = work[progress[SLOTS] + progress[VACANT]]
    actions[op, SLOT] = slot
    word = slot // BITS
    bit = 1 << (slot % BITS)
    if actions[op, PLAIN]:
        work[mask_at(progress, PLAIN_WRITES) + word] |= bit
    if actions[op, EFFECT] == STAYS:
        work[mask_at(progress, OBSERVERS) + word] |= bit
    if not actions[op, REQUIRED]:
        work[mask_at(progress, UNANSWERED) + word] |= bit
        progress[RESERVE] += 1
        work[progress[SLOTS] - progress[RESERVE]] = op
        return

    # Keep the pending operations sorted by when they complete.
    position = progress[PENDING]
    while position > 0 and actions[work[position - 1], DEADLINE] > actions[op, DEADLINE]:
        work[position] = work[position - 1]
        position -= 1
    work[position] = op
    progress[PENDING] += 1


@kernel
def free_slot(progress: Array, actions: Array, work: Array, op: int) -> None:
    """Frees the slot of a completed operation, which is the first of the pending ones."""
    slot = actions[op, SLOT]
    for position in range(1, progress[PENDING]):
        work[position - 1] = work[position]
    progress[PENDING] -= 1
    work[progress[SLOTS] + progress[VACANT]] = slot
    progress[VACANT] += 1
    word = slot // BITS
    bit = 1 << (slot % BITS)
    work[mask_at(progress, PLAIN_WRITES) + word] &= ~bit
    work[mask_at(progress, OBSERVERS) + word] &= ~bit
    actions[op, SLOT] = -1


@kernel
def on_invoke(
    progress: Array, actions: Array, work: Array, configs: Array, transitions: Array, op: int
) -> int:
    """Opens an operation and adds it to every configuration.

    It may return MISSING, like `extend`.
    """
    side = progress[SIDE]
    words = progress[WORDS]
    observer = actions[op, EFFECT] == STAYS
    # A read without a response constrains nothing.
    if observer and not actions[op, REQUIRED]:
        return HOLDS
    # Look up all transitions first, so that nothing is half done if Python must compute one.
    if observer and actions[op, VALUE] >= 0:
        for row in range(progress[COUNT]):
            state = configs[side, row, VALUE_OF]
            if lookup(transitions, state, actions[op, VALUE], 0) == UNTABLED:
                progress[STATE] = state
                progress[ARGUMENT] = actions[op, VALUE]
                return MISSING

    take_slot(progress, actions, work, op)
    word = actions[op, SLOT] // BITS
    bit = 1 << (actions[op, SLOT] % BITS)
    for row in range(progress[COUNT]):
        if observer and not fits(actions, op, configs[side, row, VALUE_OF], transitions):
            configs[side, row, MASKS + words + word] |= bit
        else:
            configs[side, row, MASKS + word] |= bit
            # A plain write that never completes is not needed. Its bit only says that nothing could
            # hide it yet.
            if not observer and (actions[op, REQUIRED] or actions[op, PLAIN]):
                configs[side, row, MASKS + words + word] |= bit
    return HOLDS


@kernel
def release(progress: Array, actions: Array, configs: Array, op: int, word: int, bit: int) -> bool:
    """Removes an operation if no configuration needs it or can use it; returns whether it did."""
    side = progress[SIDE]
    words = progress[WORDS]
    observer = actions[op, EFFECT] == STAYS
    for row in range(progress[COUNT]):
        if configs[side, row, MASKS + words + word] & bit:
            return False
        if not observer and configs[side, row, MASKS + word] & bit:
            return False
    for row in range(progress[COUNT]):
        configs[side, row, MASKS + word] &= ~bit
    return True


@kernel
def is_settled(progress: Array, actions: Array, configs: Array, row: int, op: int) -> bool:
    """Whether an operation has taken effect, or is satisfied, in a configuration."""
    if actions[op, EFFECT] == STAYS:
        return not is_needed(progress, actions, configs, row, op)
    return not is_free(progress, actions, configs, row, op)


@kernel
def resolve(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    log: Array,
    row: int,
    op: int,
) -> int:
    """Computes the successors of one configuration by pending operations.

    It may return MISSING or FULL.
    """
    if is_settled(progress, actions, configs, row, op):
        add_survivor(progress, actions, configs, row, op)
        return HOLDS
    if progress[MERGING] and row >= progress[GIVEN] and not is_latest(configs, progress[SIDE], row):
        return HOLDS
    progress[STEPS] -= 4 + 4 * progress[PENDING]
    pending = (0, progress[PENDING])
    if actions[op, EFFECT] == STAYS:
        use_hidden_writes(progress, actions, work, configs, transitions, log, row, op, pending)
    elif row < progress[GIVEN] and not is_needed(progress, actions, configs, row, op):
        # The update is no longer needed, as when it is hidden, so it can complete without changing
        # the value. This applies only to configurations from before this event. In the others, it
        # would not come last.
        new = copy_without(progress, actions, configs, row, op)
        if actions[op, PLAIN]:
            satisfy_observers(
                progress, actions, work, configs, transitions, new, actions[op, EFFECT], True
            )
        add_survivor(progress, actions, configs, new, op)
    return extend(progress, actions, work, configs, transitions, log, row, op, pending)


@kernel
def resolve_from_reserve(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    log: Array,
    row: int,
    op: int,
) -> int:
    """Computes the successors of one configuration by operations that never complete."""
    if is_settled(progress, actions, configs, row, op):
        return HOLDS
    if progress[MERGING] and not is_latest(configs, progress[SIDE], row):
        return HOLDS
    progress[STEPS] -= 4 + progress[RESERVE]
    reserve = (progress[PENDING], progress[PENDING] + progress[RESERVE])
    if actions[op, EFFECT] == STAYS:
        use_hidden_writes(progress, actions, work, configs, transitions, log, row, op, reserve)
    return extend(progress, actions, work, configs, transitions, log, row, op, reserve)


@kernel
def start_completion(progress: Array, configs: Array) -> None:
    """Indexes the set again, since invocations changed its rows, and puts it into the queues."""
    side = progress[SIDE]
    words = progress[WORDS]
    forget(configs, side, progress[COUNT])
    progress[COUNT] = rehash(configs, side, progress[COUNT], words)
    if progress[COUNT] >= PRUNE_FROM or progress[MERGING]:
        progress[COUNT] = prune(configs, side, progress[COUNT], words)
    progress[STEPS] -= progress[COUNT] * (4 + words)
    progress[GIVEN] = progress[COUNT]
    progress[QUEUE] = 0
    progress[RESERVE_QUEUE] = 0
    progress[ROUND_END] = 0
    progress[SPARE_ROUNDS_LEFT] = progress[SPARE_ROUNDS]
    progress[STAGE] = COMPLETING


@kernel
def longest_queue(progress: Array) -> int:
    """How many configurations a beam examines before it counts as stuck."""
    return int(QUEUED_IF_STUCK * progress[WIDTH] + progress[RESERVE])


@kernel
def has_enough(progress: Array) -> bool:
    """Whether the beam has examined all that its width allows for one completion."""
    if progress[NEXT] == 0:
        return bool(progress[QUEUE] >= longest_queue(progress))
    return bool(
        progress[NEXT] >= CANDIDATES * progress[WIDTH]
        or progress[QUEUE] >= QUEUED * progress[WIDTH]
    )


@kernel
def start_round(progress: Array) -> bool:
    """Lets every configuration use one more operation of the reserve.

    Returns False if the beam has a survivor and no spare rounds left.
    """
    if progress[NEXT] > 0:
        if progress[SPARE_ROUNDS_LEFT] == 0:
            return False
        progress[SPARE_ROUNDS_LEFT] -= 1
    progress[ROUND_END] = progress[COUNT]
    return True


@kernel
def find_survivors(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    log: Array,
    op: int,
) -> int:
    """Extends configurations until the completing operation has taken effect.

    It uses the reserve as little as possible.

    Returns HOLDS when it is done, or else the reason to pause.
    """
    room = configs.shape[1] // 2 - progress[SLOTS] - 4
    while progress[QUEUE] < progress[COUNT] or (
        progress[RESERVE] > 0 and progress[RESERVE_QUEUE] < progress[COUNT]
    ):
        if progress[COUNT] > room or progress[NEXT] > room:
            return FULL
        if progress[STEPS] <= 0:
            return PAUSED
        progress[STEPS] -= 1
        is_in_round = progress[RESERVE_QUEUE] < progress[ROUND_END]
        if is_in_round and progress[COUNT] < longest_queue(progress):
            row = progress[RESERVE_QUEUE]
            status = resolve_from_reserve(
                progress, actions, work, configs, transitions, log, row, op
            )
            if status != HOLDS:
                return status
            progress[RESERVE_QUEUE] += 1
        elif has_enough(progress):
            progress[DROPPED] = 1
            break
        elif progress[QUEUE] < progress[COUNT]:
            status = resolve(
                progress, actions, work, configs, transitions, log, progress[QUEUE], op
            )
            if status != HOLDS:
                return status
            progress[QUEUE] += 1
        elif not start_round(progress):
            progress[DROPPED] = 1
            break
    return HOLDS


@kernel
def on_complete(
    progress: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    log: Array,
    op: int,
) -> int:
    """Processes a completion.

    Afterward, the operation has taken effect in every configuration of the next set.
    """
    side = progress[SIDE]
    words = progress[WORDS]
    if progress[STAGE] == BETWEEN_EVENTS:
        word = actions[op, SLOT] // BITS
        bit = 1 << (actions[op, SLOT] % BITS)
        if release(progress, actions, configs, op, word, bit):
            free_slot(progress, actions, work, op)
            return HOLDS
        start_completion(progress, configs)

    status = find_survivors(progress, actions, work, configs, transitions, log, op)
    if status != HOLDS:
        return status
    progress[PEAK] = max(progress[PEAK], progress[COUNT])
    progress[STAGE] = BETWEEN_EVENTS
    if progress[NEXT] == 0:
        return STUCK
    if progress[NEXT] > progress[WIDTH]:
        unanswered = work[mask_at(progress, UNANSWERED) : mask_at(progress, UNANSWERED) + words]
        progress[NEXT] = choose(configs, 1 - side, progress[NEXT], progress[WIDTH], unanswered)
        progress[DROPPED] = 1

    forget(configs, side, progress[COUNT])
    progress[SIDE] = 1 - side
    progress[COUNT] = progress[NEXT]
    progress[NEXT] = 0
    free_slot(progress, actions, work, op)
    return HOLDS


@kernel
def advance(
    progress: Array,
    events: Array,
    keys: Array,
    actions: Array,
    work: Array,
    configs: Array,
    transitions: Array,
    log: Array,
) -> int:
    """Continues the sweep for progress[STEPS] steps, and returns why it stopped.

    HOLDS: every key is done.
    STUCK: no configuration of a key survived. Its last set is still there. Call again for the
        remaining keys.
    PAUSED: the steps are used up.
    FULL: the sets need larger arrays.
    MISSING: the transition for (STATE, ARGUMENT) is needed.

    events: 2 * operation, plus 1 for a completion, sorted by key and time.
    """
    while progress[KEY] < len(keys):
        key = progress[KEY]
        if progress[STAGE] == NOT_BEGUN:
            begin(progress, keys, work, configs)
        while progress[EVENT] < keys[key, END_EVENT]:
            if progress[STEPS] <= 0:
                return PAUSED
            event = events[progress[EVENT]]
            op = event >> 1
            if event & 1:
                status = on_complete(progress, actions, work, configs, transitions, log, op)
                if status == STUCK:
                    keys[key, VERDICT] = STUCK
                    keys[key, FAILED_AT] = progress[EVENT]
                    progress[KEY] += 1
                    progress[STAGE] = NOT_BEGUN
                    return STUCK
                if status != HOLDS:
                    return status
            else:
                progress[STEPS] -= 1 + progress[COUNT]
                if on_invoke(progress, actions, work, configs, transitions, op) == MISSING:
                    return MISSING
            progress[EVENT] += 1
        keys[key, VERDICT] = HOLDS
        keys[key, FINAL] = configs[progress[SIDE], 0, NODE]
        progress[KEY] += 1
        progress[STAGE] = NOT_BEGUN
    return HOLDS
