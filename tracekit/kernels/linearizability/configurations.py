"""Sets of configurations, stored as rows with two hash tables.

Dominated configurations are dropped.
"""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel
from tracekit.kernels.linearizability.transitions import mix

Array = NDArray[np.int64]

# The columns of a configuration, followed by its `free` masks and then its `need` masks. BUCKET and
# HEAD are two hash tables stored alongside the rows: one of whole rows, and one of the last row for
# each value. PLACE and AMONG are the row's slots in them. LINK is the previous row with the same
# value, plus 1.
VALUE_OF, NODE, PLACE, BUCKET, AMONG, HEAD, LINK, MASKS = range(8)

MAX_SCANNED = 256
"""How many earlier configurations with the same value a new one is compared with."""

UNANSWERED_COST = 3
"""In a score, an operation that never completes counts this many times, because it could have
served at any time."""


@kernel
def copy_row(source: Array, side: int, row: int, target: Array, new_side: int, new: int) -> None:
    """Copies a configuration's contents, but not its hash table slots."""
    target[new_side, new, VALUE_OF] = source[side, row, VALUE_OF]
    target[new_side, new, NODE] = source[side, row, NODE]
    for column in range(MASKS, source.shape[2]):
        target[new_side, new, column] = source[side, row, column]


@kernel
def dominates(configs: Array, side: int, row: int, other: int, words: int) -> bool:
    """Whether a configuration needs no more and has no less free than another of equal value."""
    for w in range(MASKS, MASKS + words):
        less_free = configs[side, other, w] & ~configs[side, row, w]
        more_need = configs[side, row, w + words] & ~configs[side, other, w + words]
        if (less_free | more_need) != 0:
            return False
    return True


@kernel
def hash_row(configs: Array, side: int, row: int) -> int:
    """Hashes a configuration's value and masks."""
    digest = configs[side, row, VALUE_OF]
    for column in range(MASKS, configs.shape[2]):
        digest = mix(digest, configs[side, row, column])
    return int(digest)


@kernel
def find_value(configs: Array, side: int, value: int) -> int:
    """The slot of a value in the table HEAD, or the empty slot where it belongs."""
    size = configs.shape[1]
    among = mix(value, 0) & (size - 1)
    while (
        configs[side, among, HEAD] > 0
        and configs[side, configs[side, among, HEAD] - 1, VALUE_OF] != value
    ):
        among = (among + 1) & (size - 1)
    return int(among)


@kernel
def is_latest(configs: Array, side: int, row: int) -> bool:
    """Whether no later row of the set has the same value."""
    return bool(configs[side, configs[side, row, AMONG], HEAD] == row + 1)


@kernel
def merge(configs: Array, side: int, row: int, words: int) -> None:
    """Changes a new row so that it also dominates the set's latest row with the same value."""
    latest = configs[side, find_value(configs, side, configs[side, row, VALUE_OF]), HEAD] - 1
    if latest < 0:
        return
    for w in range(MASKS, MASKS + words):
        configs[side, row, w] |= configs[side, latest, w]
        configs[side, row, w + words] &= configs[side, latest, w + words]


@kernel
def insert(configs: Array, side: int, count: int, words: int) -> bool:
    """Adds the row `count` to its set's hash tables.

    Returns False if the set has an equal or dominating row.
    """
    size = configs.shape[1]
    last = MASKS + 2 * words
    place = hash_row(configs, side, count) & (size - 1)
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

    among = find_value(configs, side, configs[side, count, VALUE_OF])
    link = configs[side, among, HEAD]
    other = link - 1
    scanned = 0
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
    """Rebuilds a set's hash tables from its first rows, dropping duplicates.

    Returns how many remain.
    """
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
    """Drops the rows that a later one dominates, since `insert` checks only earlier ones.

    Returns how many remain.
    """
    for row in range(count):
        other = configs[side, configs[side, row, AMONG], HEAD] - 1
        scanned = 0
        while other > row and scanned < MAX_SCANNED:
            if dominates(configs, side, other, row, words):
                configs[side, row, VALUE_OF] = -1 - configs[side, row, VALUE_OF]
                break
            other = configs[side, other, LINK] - 1
            scanned += 1
    forget(configs, side, count)
    return rehash(configs, side, count, words)


@kernel
def move_set(old: Array, side: int, count: int, configs_out: Array) -> None:
    """Moves a set into a larger array. Every row keeps its number."""
    size = configs_out.shape[1]
    for row in range(count):
        copy_row(old, side, row, configs_out, side, row)
        place = hash_row(configs_out, side, row) & (size - 1)
        while configs_out[side, place, BUCKET] > 0:
            place = (place + 1) & (size - 1)
        configs_out[side, place, BUCKET] = row + 1
        configs_out[side, row, PLACE] = place
        among = find_value(configs_out, side, configs_out[side, row, VALUE_OF])
        configs_out[side, row, LINK] = configs_out[side, among, HEAD]
        configs_out[side, among, HEAD] = row + 1
        configs_out[side, row, AMONG] = among


@kernel
def count_bits(word: int) -> int:
    """The number of ones in a word that is not negative."""
    bits = 0
    while word:
        word &= word - 1
        bits += 1
    return bits


@kernel
def score(configs: Array, side: int, count: int, unanswered: Array, scores_out: Array) -> None:
    """Scores what each configuration has used up or still needs, unlike others.

    A lower score leaves more options.
    """
    words = len(unanswered)
    for w in range(words):
        free_in_some = 0
        needed_in_all = -1
        for row in range(count):
            free_in_some |= configs[side, row, MASKS + w]
            needed_in_all &= configs[side, row, MASKS + words + w]
        for row in range(count):
            used = free_in_some & ~configs[side, row, MASKS + w]
            needed = configs[side, row, MASKS + words + w] & ~needed_in_all
            scores_out[row] += count_bits(used & ~unanswered[w])
            scores_out[row] += count_bits(needed & ~unanswered[w])
            scores_out[row] += UNANSWERED_COST * count_bits(used & unanswered[w])


@kernel
def choose(configs: Array, side: int, count: int, width: int, unanswered: Array) -> int:
    """Keeps the `width` configurations with the lowest score, and returns how many remain."""
    scores = np.zeros(count, np.int64)
    score(configs, side, count, unanswered, scores)
    highest = 0
    for row in range(count):
        highest = max(highest, scores[row])

    histogram = np.zeros(highest + 1, np.int64)
    for row in range(count):
        histogram[scores[row]] += 1
    limit = 0
    room = width
    while room >= histogram[limit]:
        room -= histogram[limit]
        limit += 1

    forget(configs, side, count)
    for row in range(count):
        if scores[row] == limit:
            room -= 1
        if scores[row] > limit or (scores[row] == limit and room < 0):
            configs[side, row, VALUE_OF] = -1 - configs[side, row, VALUE_OF]
    return rehash(configs, side, count, len(unanswered))
