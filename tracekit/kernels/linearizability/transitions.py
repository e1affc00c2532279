"""Applies operations to a value, using their columns or a transition table that Python fills in."""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

Array = NDArray[np.int64]

# The columns of `actions`, which has one row per operation. SAME numbers the classes of equal
# actions. REQUIRED is 1 if the operation certainly took effect. PLAIN is 1 if it can happen at any
# value and writes a fixed one. DEADLINE is the event at which it completes. SLOT is set by the
# sweep. AFTER is an operation that must take effect first, or -1.
EQUALS, OR_EQUALS, DIFFERS, EFFECT, VALUE, SAME = range(6)
REQUIRED, PLAIN, DEADLINE, SLOT, AFTER = range(6, 11)
ACTION = 11

# `transitions` is a hash table of rows (state, argument, index of the successor, result). The
# result is 2 * successor, plus 1 if there are more, or REFUSED.

# Special effects and results. KEEPS is like STAYS, but the operation waits for its turn like an
# update.
STAYS = -1
COMPUTED = -2
KEEPS = -3
REFUSED = -1
UNTABLED = -3


@kernel
def mix(a: int, b: int) -> int:
    """Hashes two numbers. It uses only shifts, so that it is the same interpreted and compiled."""
    h = a ^ (b << 21) ^ (b >> 11) ^ (b << 3)
    h ^= (h << 13) & 0x3FFFFFFFFFFFFFFF
    h ^= (h >> 7) & 0x01FFFFFFFFFFFFFF
    h ^= (h << 17) & 0x3FFFFFFFFFFFFFFF
    return h


@kernel
def lookup(transitions: Array, state: int, argument: int, nth: int) -> int:
    """The table's entry for a successor; UNTABLED if Python has to compute it."""
    size = len(transitions)
    place = mix(mix(state, argument), nth) & (size - 1)
    while transitions[place, 0] >= 0:
        if (
            transitions[place, 0] == state
            and transitions[place, 1] == argument
            and transitions[place, 2] == nth
        ):
            return int(transitions[place, 3])
        place = (place + 1) & (size - 1)
    return UNTABLED


@kernel
def remember(transitions: Array, state: int, argument: int, nth: int, result: int) -> None:
    """Adds a transition. The table must have space."""
    size = len(transitions)
    place = mix(mix(state, argument), nth) & (size - 1)
    while transitions[place, 0] >= 0:
        place = (place + 1) & (size - 1)
    transitions[place, 0] = state
    transitions[place, 1] = argument
    transitions[place, 2] = nth
    transitions[place, 3] = result


@kernel
def rehash(transitions: Array, larger_out: Array) -> None:
    """Copies all transitions into an empty table."""
    for i in range(len(transitions)):
        if transitions[i, 0] >= 0:
            remember(
                larger_out,
                transitions[i, 0],
                transitions[i, 1],
                transitions[i, 2],
                transitions[i, 3],
            )


@kernel
def fits(actions: Array, op: int, state: int, transitions: Array) -> bool:
    """Whether an operation can happen at this value.

    An observer that needs the table must already be in it.
    """
    equals = actions[op, EQUALS]
    if equals >= 0 and state != equals and state != actions[op, OR_EQUALS]:
        return False
    if actions[op, EFFECT] == STAYS and actions[op, VALUE] >= 0:
        return lookup(transitions, state, actions[op, VALUE], 0) >= 0
    return bool(state != actions[op, DIFFERS])


@kernel
def step(actions: Array, op: int, state: int, nth: int, transitions: Array) -> int:
    """Twice the value after the operation, plus 1 if there are more successors.

    The result may also be REFUSED or UNTABLED.
    """
    if not fits(actions, op, state, transitions):
        return REFUSED
    effect = actions[op, EFFECT]
    if effect >= 0:
        return 2 * int(effect)
    if effect in (STAYS, KEEPS):
        return 2 * int(state)
    return lookup(transitions, state, actions[op, VALUE], nth)
