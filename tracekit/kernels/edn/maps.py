"""Finds the top-level maps of a text, and the span of each key's value. Start with `scan`.

    {:type :invoke, :f :read}
    {:type :ok, :f :write}

Nearly all maps of a history have the same keys in the same order. So each key remembers the text
that last led from its value to the next one, here ``, :f ``. If the same bytes follow in the next
map, they must split in the same way, and one comparison replaces scanning and looking up the key.
A value that is a number is read in the same pass.
"""

import numpy as np

from tracekit.kernels.edn.forms import (
    UNSIGNED,
    Array,
    is_pair,
    is_plain,
    skip_atom,
    skip_blank,
    skip_form,
)
from tracekit.kernels.edn.scalars import NO_VALUE, NOT_READ, code_of_other, read_number
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import (
    CLOSE_BRACE,
    CLOSE_BRACKET,
    CLOSE_PAREN,
    COLON,
    HASH,
    OPEN_BRACE,
    OPEN_BRACKET,
    OPEN_PAREN,
    QUOTE,
    UNDERSCORE,
)

MAX_KEYS = 62

GOOD, UNUSUAL, NO_MAP, UNCLOSED, ODD, TWICE, TOO_MANY = range(7)
"""The outcome of scanning a top-level form."""

OFFSET, KNOWN, MAPS, USED, OPEN, STATUS, LINE = range(7)
"""The entries of `state` in `scan`."""
START, END, OUTCOME, FIRST_LINE, LAST_LINE = range(5)
"""The rows of `maps_out` in `scan`."""
NEXT, GAP, GAP_SIZE = range(2, 5)
"""The last columns of `keys`: the key that last followed, and the text between the values of the
two."""
KEY_MASK = 63
"""Likewise for the number of a key, which is then a valid shift too."""
FIRST_BYTES = np.frombuffer(b"".join(b"\xff" * n + bytes(8 - n) for n in range(9)), np.int64)
"""For each n, the mask of the first n bytes of a word."""


@kernel
def same_bytes(text: Array, a: int, other: Array, b: int, length: int) -> bool:
    """Whether the bytes at an offset of one text equal those at an offset of another."""
    while length and text[a & UNSIGNED] == other[b & UNSIGNED]:
        a += 1
        b += 1
        length -= 1
    return length == 0


@kernel
def same_words(words: Array, a: int, b: int, length: int) -> bool:
    """Like `same_bytes`, but faster, and False within eight bytes of the end of the text.

    words: int64: the eight bytes from each offset of the text.
    """
    if max(a, b) + length >= len(words):
        return False
    while length > 8:
        if words[a & UNSIGNED] != words[b & UNSIGNED]:
            return False
        a += 8
        b += 8
        length -= 8
    difference = words[a & UNSIGNED] ^ words[b & UNSIGNED]
    return not difference & FIRST_BYTES[length & UNSIGNED]


@kernel
def key_number(text: Array, start: int, end: int, keys: Array, known: int) -> int:
    """The number of a key among the `known` ones, or else `known`.

    Row k of `keys` starts with the span of key k.
    """
    length = end - start
    for k in range(known):
        key_start = keys[k, 0]
        if keys[k, 1] - key_start == length and same_bytes(text, key_start, text, start, length):
            return k
    return known


@kernel
def after_expected_key(words: Array, i: int, end: int, previous: Array) -> int:
    """The offset after the text that last led from the previous key's value to the next, or -1.

    Most maps have their keys in the same order. Equal bytes split in the same way, so they need
    only be compared.

    previous: that key's row of `keys`.
    """
    size = previous[GAP_SIZE]
    after = int(i + size)
    if size == 0 or after >= end:
        return -1
    return after if same_words(words, previous[GAP], i, size) else -1


@kernel
def skip_usual_value(text: Array, i: int, end: int, json: int, stack: Array) -> int:
    """Like `skip_form`, but negative for a form that may not be a value by itself."""
    c = text[i & UNSIGNED]
    is_usual = (is_plain(c) and not (json and c == COLON)) or c in (OPEN_BRACKET, OPEN_BRACE, QUOTE)
    return skip_form(text, i, end, json, stack) if is_usual else -1


@kernel
def follow_keys(
    text: Array,
    words: Array,
    i: int,
    limit: int,
    json: int,
    stack: Array,
    keys: Array,
    key: int,
    seen_keys: int,
    spans_out: Array,
    numbers_out: Array,
) -> tuple[int, int, int]:
    """Records values for as long as the text before each is what last followed the previous key.

    Anything unusual is left to `scan_map`. Returns the new `i`, `key` and `seen_keys`.
    """
    while True:
        previous = keys[key & UNSIGNED]
        value = after_expected_key(words, i, limit, previous)
        following = previous[NEXT] & KEY_MASK
        if value < 0 or seen_keys >> following & 1:
            break
        stop, number = read_number(text, value, limit, json)
        if number == NOT_READ:
            stop = skip_usual_value(text, value, limit, json, stack)
            number = code_of_other(text, value, stop, json)
        if stop < 0:
            break
        i = stop
        key = following
        seen_keys |= 1 << key
        spans_out[key, 0] = value
        spans_out[key, 1] = stop
        numbers_out[key] = number
    return i, key, seen_keys


@kernel
def scan_map(
    text: Array,
    words: Array,
    i: int,
    limit: int,
    json: int,
    stack: Array,
    keys: Array,
    spans_out: Array,
    numbers_out: Array,
    state: Array,
) -> int:
    """Records the values of the map at `i`.

    Returns the offset after it or of an error. See `scan`.
    """
    known = int(state[KNOWN])
    row = int(state[MAPS])
    spans = spans_out[:, row]
    numbers = numbers_out[:, row]
    status = GOOD
    key = MAX_KEYS
    seen_keys = 0
    i += 1
    while True:
        if status == GOOD:
            i, key, seen_keys = follow_keys(
                text, words, i, limit, json, stack, keys, key, seen_keys, spans, numbers
            )

        # Find the key.
        gap = i
        previous = key
        key_start = skip_blank(text, i, limit, json)
        if key_start >= limit:
            i = limit
            status = UNCLOSED
            break
        if text[key_start] == CLOSE_BRACE:
            i = key_start + 1
            break
        key_end = skip_form(text, key_start, limit, json, stack)
        if key_end < 0:
            i = ~key_end
            status = UNCLOSED
            break
        if text[key_start] != QUOTE and (json or text[key_start] != COLON):
            status = UNUSUAL

        # Skip the value.
        value = skip_blank(text, key_end, limit, json)
        if value >= limit or text[value] == CLOSE_BRACE:
            i = value
            status = ODD if value < limit else UNCLOSED
            break
        i = skip_form(text, value, limit, json, stack)
        if i < 0:
            i = ~i
            status = UNCLOSED
            break
        if status == UNUSUAL or is_pair(text, value, limit, HASH, UNDERSCORE):
            status = UNUSUAL
            continue

        # Number the key, and remember what led to it.
        key = key_number(text, key_start, key_end, keys, known)
        if key == MAX_KEYS:
            status = TOO_MANY
            break
        if key == known:
            keys[key, 0] = key_start
            keys[key, 1] = key_end
            known += 1
            spans_out[key, :row] = -1
            numbers_out[key, :row] = NO_VALUE
        # Without a blank after it, the key could be the start of a longer one.
        if key_end < value:
            keys[previous, NEXT] = key
            keys[previous, GAP] = gap
            keys[previous, GAP_SIZE] = value - gap

        if seen_keys >> key & 1:
            status = TWICE
            break
        seen_keys |= 1 << key
        spans[key, 0] = value
        spans[key, 1] = i
        _, number = read_number(text, value, i, json)
        numbers[key] = code_of_other(text, value, i, json) if number == NOT_READ else number

    state[KNOWN] = known
    state[USED] = seen_keys if status == GOOD else 0
    state[STATUS] = status
    return i


@kernel
def scan(
    text: Array,
    words: Array,
    ends: Array,
    json: int,
    one_line: int,
    stack: Array,
    keys: Array,
    maps_out: Array,
    spans_out: Array,
    numbers_out: Array,
    state: Array,
) -> int:
    """Finds the top-level maps and their values, ignoring brackets around them.

    Returns the keys used, as bits.

    It stops when the outputs are full, and resumes when called again.

    Parameters
    ----------
    text, words: see `same_words`.
    ends: int64: the offset of each line feed, and then the length of the text.
    one_line: whether a map that does not end on its first line is UNCLOSED.
    stack: int64, shape (MAX_DEPTH,): scratch space.
    keys: int64, shape (MAX_KEYS + 1, 5), zero at first. The last row is for the start of a map.
    maps_out: int64, shape (5, m): start, end, outcome, and first and last line, from 0.
    spans_out: int64, shape (MAX_KEYS, m, 2): for each known key, the start and end of its value in
        each map, or -1.
    numbers_out: int64, shape (MAX_KEYS, m): each of those values, NO_VALUE or NOT_READ.
    state: int64, shape (7,), zero at first: the offset, keys known, maps found by this call,
        scratch, open top-level brackets, scratch, and the line.
    """
    i = int(state[OFFSET])
    line = int(state[LINE])
    end = len(text)
    row = 0
    used = 0
    while True:
        i = skip_blank(text, i, end, json)
        if i >= end or row == maps_out.shape[1]:
            break
        c = text[i]
        if c in (OPEN_BRACKET, OPEN_PAREN):
            state[OPEN] += 1
            i += 1
        elif c in (CLOSE_BRACKET, CLOSE_PAREN):
            state[OPEN] -= 1
            i += 1
        elif not json and is_pair(text, i, end, HASH, UNDERSCORE):
            i = skip_form(text, i + 2, end, json, stack)
            if i < 0:
                line = line_at(ends, line, ~i)
                i = ends[line]
        elif c == HASH and not json:
            i = skip_atom(text, i, end, json)
        else:
            line = line_at(ends, line, i)
            maps_out[START, row] = i
            maps_out[FIRST_LINE, row] = line
            state[MAPS] = row
            state[USED] = 0
            state[STATUS] = NO_MAP
            if c == OPEN_BRACE:
                limit = ends[line] if one_line else end
                i = scan_map(
                    text, words, i, limit, json, stack, keys, spans_out, numbers_out, state
                )
            if state[STATUS] > UNUSUAL:  # After an error, resume on the next line.
                i = ends[line_at(ends, line, i)]
            maps_out[END, row] = i
            maps_out[OUTCOME, row] = state[STATUS]
            maps_out[LAST_LINE, row] = line_at(ends, line, i - 1)

            missing_keys = ((1 << state[KNOWN]) - 1) ^ state[USED]
            if missing_keys:
                mark_missing(missing_keys, spans_out[: state[KNOWN], row], numbers_out[:, row])
            row += 1
            used |= state[USED]

    state[OFFSET] = i
    state[MAPS] = row
    state[LINE] = line
    return used


@kernel
def mark_missing(missing_keys: int, spans_out: Array, numbers_out: Array) -> None:
    """Records that a map lacks some keys, which are given as bits."""
    for key in range(len(spans_out)):
        if missing_keys >> key & 1:
            spans_out[key, 0] = -1
            spans_out[key, 1] = -1
            numbers_out[key] = NO_VALUE


@kernel
def line_at(ends: Array, line: int, i: int) -> int:
    """The line that has the offset `i`, which is not before `line`."""
    while ends[line & UNSIGNED] < i:
        line += 1
    return line
