"""Sets of configurations, stored as rows with two hash tables. Dominated configurations are dropped."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

from .linearizability_transitions import mix

Array = NDArray[np.int64]

# The columns of a configuration, followed by its `free` masks and then its `need` masks. BUCKET and HEAD are two hash
# tables stored alongside the rows: one of whole rows, and one of the last row for each value. PLACE and AMONG are the
# row's slots in them. LINK is the previous row with the same value, plus 1.
VALUE_OF, NODE, PLACE, BUCKET, AMONG, HEAD, LINK, MASKS = 0, 1, 2, 3, 4, 5, 6, 7

MAX_SCANNED = 256
"""How many earlier configurations with the same value a new one is compared with."""


@kernel
def copy_row(source: Array, side: int, row: int, target: Array, new_side: int, new: int) -> None:
    """Copies a configuration's contents, but not its hash table slots."""
    target[new_side, new, VALUE_OF] = source[side, row, VALUE_OF]
    target[new_side, new, NODE] = source[side, row, NODE]
    for column in range(MASKS, source.shape[2]):
        target[new_side, new, column] = source[side, row, column]


@kernel
def dominates(configs: Array, side: int, row: int, other: int, words: int) -> bool:
    """Whether a configuration needs no more and has no less free than another with the same value."""
    for w in range(MASKS, MASKS + words):
        less_free = configs[side, other, w] & ~configs[side, row, w]
        more_need = configs[side, row, w + words] & ~configs[side, other, w + words]
        if (less_free | more_need) != 0:
            return False
    return True


@kernel
def insert(configs: Array, side: int, count: int, words: int) -> bool:
    """Adds the row `count` to its set's hash tables. Returns False if the set has an equal or dominating row."""
    size = configs.shape[1]
    last = MASKS + 2 * words
    h = configs[side, count, VALUE_OF]
    for column in range(MASKS, last):
        h = mix(h, configs[side, count, column])
    place = h & (size - 1)
    while configs[side, place, BUCKET] > 0:
        other = configs[side, place, BUCKET] - 1
        if configs[side, other, VALUE_OF] == configs[side, count, VALUE_OF]:
            same = True
            for column in range(MASKS, last):
                if configs[side, other, column] != configs[side, count, column]:
                    same = False
                    break
            if same:
                return False
        place = (place + 1) & (size - 1)
    value = configs[side, count, VALUE_OF]
    among = mix(value, 0) & (size - 1)
    while configs[side, among, HEAD] > 0 and configs[side, configs[side, among, HEAD] - 1, VALUE_OF] != value:
        among = (among + 1) & (size - 1)
    link = configs[side, among, HEAD]
    other, scanned = link - 1, 0
    while other >= 0 and scanned < MAX_SCANNED:
        if dominates(configs, side, other, count, words):
            return False
        other = configs[side, other, LINK] - 1
        scanned += 1
    configs[side, among, HEAD] = count + 1
    configs[side, count, AMONG] = among
    configs[side, count, LINK] = link
    configs[side, place, BUCKET] = count + 1
    configs[side, count, PLACE] = place
    return True


@kernel
def forget(configs: Array, side: int, count: int) -> None:
    """Empties the hash tables of a set."""
    for row in range(count):
        configs[side, configs[side, row, PLACE], BUCKET] = 0
        configs[side, configs[side, row, AMONG], HEAD] = 0


@kernel
def rehash(configs: Array, side: int, count: int, words: int) -> int:
    """Rebuilds a set's hash tables from its first rows, dropping duplicates. Returns how many remain."""
    kept = 0
    for row in range(count):
        if configs[side, row, VALUE_OF] < 0:
            continue
        if kept != row:
            copy_row(configs, side, row, configs, side, kept)
        if insert(configs, side, kept, words):
            kept += 1
    return kept


@kernel
def prune(configs: Array, side: int, count: int, words: int) -> int:
    """Drops the rows that a later one dominates, since `insert` checks only earlier ones. Returns how many remain."""
    for row in range(count):
        other, scanned = configs[side, configs[side, row, AMONG], HEAD] - 1, 0
        while other > row and scanned < MAX_SCANNED:
            if dominates(configs, side, other, row, words):
                configs[side, row, VALUE_OF] = -1 - configs[side, row, VALUE_OF]
                break
            other = configs[side, other, LINK] - 1
            scanned += 1
    forget(configs, side, count)
    return rehash(configs, side, count, words)


@kernel
def used(configs: Array, side: int, row: int, words: int) -> int:
    """Scores how much a configuration has used up or still needs. A lower score leaves more options."""
    bits = 0
    for w in range(MASKS, MASKS + words):
        rest = configs[side, row, w + words]
        while rest:
            rest &= rest - 1
            bits += 1
        rest = configs[side, row, w]
        while rest:
            rest &= rest - 1
            bits -= 1
    return bits


@kernel
def choose(configs: Array, side: int, count: int, most: int, words: int) -> int:
    """Keeps the `most` configurations with the lowest score, and returns how many remain."""
    widest = 64 * words
    histogram = np.zeros(2 * widest + 1, np.int64)
    for row in range(count):
        histogram[widest + used(configs, side, row, words)] += 1
    limit, room = 0, most
    while room >= histogram[limit]:
        room -= histogram[limit]
        limit += 1
    forget(configs, side, count)
    for row in range(count):
        bits = widest + used(configs, side, row, words)
        if bits == limit:
            room -= 1
        if bits > limit or (bits == limit and room < 0):
            configs[side, row, VALUE_OF] = -1 - configs[side, row, VALUE_OF]
    return rehash(configs, side, count, words)
