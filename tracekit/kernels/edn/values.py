"""Writes values as canonical JSON, so that equal values have equal bytes.

    {:b 1.50, :a nil}    becomes    {"a":null,"b":1.5}

`sift` first reads the integers of a column and drops most repetitions. `canonical` writes the rest.
"""

import numpy as np

from tracekit.kernels.edn.forms import (
    JSON,
    MAX_DEPTH,
    UNSIGNED,
    Array,
    closer_of,
    is_pair,
    skip_atom,
    skip_blank,
    skip_string,
)
from tracekit.kernels.edn.maps import same_words
from tracekit.kernels.edn.scalars import (
    NIL_WORD,
    after_string_tag,
    integer,
    integer_at,
    symbol,
    word,
    write,
    write_atom,
    write_escaped,
    write_fraction,
    write_quoted,
)
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import (
    CLOSE_BRACE,
    CLOSE_BRACKET,
    CLOSE_PAREN,
    COLON,
    COMMA,
    DASH,
    HASH,
    NINE,
    OPEN_BRACE,
    OPEN_BRACKET,
    OPEN_PAREN,
    QUOTE,
)

NULL, INTEGER, TEXT, OTHER = range(4)
"""The type of a value. OTHER is left to the full parser."""
FIRST_OF_REST = 2
"""What `sift` calls the first value that is neither NULL nor INTEGER."""
SLOTS = 1 << 12
"""`sift` remembers this many values."""
VECTOR, SET, KEY_NEXT, VALUE_NEXT = range(4)
"""What an open bracket is. The last two are maps."""


@kernel
def gather(
    text: Array, words: Array, spans: Array, out: Array, words_out: Array, ends_out: Array
) -> None:
    """Copies ranges of bytes one after another.

    words, words_out: see `same_words`. `out` has eight spare bytes, so whole words can be copied.
    spans: int64, shape (n, 2).
    ends_out: int64: where each one ends.
    """
    o = 0
    for row in range(len(spans)):
        start = spans[row, 0]
        end = spans[row, 1]
        if end <= len(words):
            for k in range(0, end - start, 8):
                words_out[(o + k) & UNSIGNED] = words[(start + k) & UNSIGNED]
        else:
            write(text, start, end, out, o)
        o += end - start
        ends_out[row] = o


@kernel
def compare(out: Array, a: int, a_end: int, b: int, b_end: int, by_key: int) -> int:
    """Compares two members by their bytes, or by the strings that they start with.

    Returns a negative for less.
    """
    k = by_key
    while True:
        x = -1 if a + k == a_end or (by_key and out[a + k] == QUOTE) else int(out[a + k])
        y = -1 if b + k == b_end or (by_key and out[b + k] == QUOTE) else int(out[b + k])
        if x != y or x < 0:
            return x - y
        k += 1


@kernel
def sort_members(out: Array, o: int, marks: Array, first: int, last: int, by_key: int) -> bool:
    """Sorts the members that start at ``marks[first:last, 0]`` and end at `o`.

    Returns False if two keys are equal.

    It is a Shell sort, which uses the space after `o`.
    """
    begin = marks[first, 0]
    gap = last - first
    is_sorted = True
    for k in range(first, last):
        marks[k, 1] = marks[k + 1, 0] - 1 if k + 1 < last else o
        if is_sorted and k > first:
            is_sorted = (
                compare(out, marks[k - 1, 0], marks[k - 1, 1], marks[k, 0], marks[k, 1], by_key) < 0
            )

    if is_sorted:
        return True
    while gap > 1:
        gap = max(1, gap * 5 // 11)
        for k in range(first + gap, last):
            start = marks[k, 0]
            end = marks[k, 1]
            at = k
            while at - gap >= first:
                order = compare(out, marks[at - gap, 0], marks[at - gap, 1], start, end, by_key)
                if order == 0 and by_key:
                    return False
                if order <= 0:
                    break
                marks[at, 0] = marks[at - gap, 0]
                marks[at, 1] = marks[at - gap, 1]
                at -= gap
            marks[at, 0] = start
            marks[at, 1] = end

    at = o
    for k in range(first, last):
        at = write(out, marks[k, 0], marks[k, 1], out, at) + 1
        out[at - 1] = COMMA
    write(out, o, at - 1, out, begin)
    return True


@kernel
def write_scalar(
    text: Array,
    start: int,
    end: int,
    json: int,
    exact: int,
    is_key: bool,
    is_nested: bool,
    out: Array,
    o: int,
) -> int:
    """Writes what `write_atom` cannot: a symbol, a string with escapes, or a fraction.

    Returns the new offset, or else -1.
    """
    if not json and symbol(text, start, end):
        return write_quoted(text, start, end, out, o)
    if text[start] == QUOTE:
        return write_escaped(text, start, end, json, is_key, out, o)
    if is_key:
        return -1
    may_be_whole = is_nested or exact > 0  # Otherwise a whole one is an INTEGER.
    written = write_fraction(text, start, end, may_be_whole, out, o)
    if exact and written >= 0:
        return write(text, start, end, out, o)
    return written


@kernel
def write_value(
    text: Array,
    start: int,
    end: int,
    json: int,
    exact: int,
    out: Array,
    o: int,
    stack: Array,
    marks: Array,
) -> int:
    """Writes one value as canonical JSON at offset `o`.

    Returns the new offset, or -1 if it is unusual. Vectors of plain atoms may be sloppy about
    brackets and separators. Anything richer must be well-formed.

    stack: for each open bracket, its closer, and `inside` and `first_mark` as they were outside it.
    marks: where the members of the open sets and maps start in `out`, so that they can be sorted.
    """
    i = start
    depth = 0
    inside = VECTOR
    first_mark = 0
    mark_count = 0
    needs_separator = False
    is_sloppy = json == JSON
    is_rich = False
    while True:
        i = skip_blank(text, i, end, json)
        if i >= end:
            return o if depth == 0 and not (is_sloppy and is_rich) else -1
        c = int(text[i])

        # A closing bracket: sort the members, and return to the enclosing collection.
        if c in (CLOSE_BRACKET, CLOSE_PAREN, CLOSE_BRACE):
            if depth == 0 or inside == VALUE_NEXT or (c == CLOSE_BRACE) == (inside == VECTOR):
                return -1
            is_map = inside == KEY_NEXT
            has_several = mark_count - first_mark > 1
            if has_several and not sort_members(out, o, marks, first_mark, mark_count, int(is_map)):
                return -1
            out[o] = CLOSE_BRACE if is_map else CLOSE_BRACKET
            o += 1
            i += 1
            needs_separator = True
            mark_count = first_mark
            depth -= 1
            is_sloppy |= stack[depth] & 255 != c
            inside = stack[depth] >> 8 & 3
            first_mark = stack[depth] >> 10
            continue

        # Anything else starts a member.
        if needs_separator:
            out[o] = COLON if inside == VALUE_NEXT else COMMA
            o += 1
            is_sloppy = is_sloppy or depth == 0
        is_key = inside == KEY_NEXT
        if is_key or inside == SET:
            marks[mark_count, 0] = o
            mark_count += 1
        if is_key:
            inside = VALUE_NEXT
        elif inside == VALUE_NEXT:
            inside = KEY_NEXT

        # The member is a collection.
        is_set = not json and is_pair(text, i, end, HASH, OPEN_BRACE)
        if c in (OPEN_BRACKET, OPEN_BRACE) or is_set or (c == OPEN_PAREN and not json):
            if is_key or depth == MAX_DEPTH:
                return -1
            closer = CLOSE_BRACE if is_set else closer_of(c)
            stack[depth] = first_mark << 10 | inside << 8 | closer
            depth += 1
            if is_set:
                inside = SET
            elif c == OPEN_BRACE:
                inside = KEY_NEXT
            else:
                inside = VECTOR
            out[o] = OPEN_BRACE if c == OPEN_BRACE else OPEN_BRACKET
            o += 1
            i += 2 if is_set else 1
            first_mark = mark_count
            needs_separator = False
            is_rich = is_rich or inside != VECTOR
            continue

        # The member is a scalar.
        if c == HASH and not json:
            i = after_string_tag(text, i, end)
            is_rich = True
        stop = skip_string(text, i, end) if text[i] == QUOTE else skip_atom(text, i, end, json)
        if stop < 0:
            return -1
        written = write_atom(text, i, stop, json, out, o)
        if written < 0:
            is_rich = True
            written = write_scalar(text, i, stop, json, exact, is_key, depth > 0, out, o)
        elif is_key and not json and integer(text, i, stop):
            written = write_quoted(text, i, stop, out, o)
        if written < 0 or (is_key and out[o] != QUOTE):
            return -1
        o = written
        i = stop
        needs_separator = True


@kernel
def sift(
    text: Array, words: Array, spans: Array, which_out: Array, number_out: Array, rest_out: Array
) -> int:
    """Reads the integers, and lists the other values without most of their repetitions.

    Returns the length of that list.

    Parameters
    ----------
    text, words: see `same_words`.
    spans: int64, shape (n, 2): the start and end of each value. A negative start means NULL.
    which_out: int64, shape (n,): NULL, INTEGER, or FIRST_OF_REST plus a position in `rest_out`.
    number_out: int64, shape (n,): the value of each INTEGER, and else 0.
    rest_out: int64, shape (n, 2): the spans of the list.
    """
    latest = np.full(SLOTS, -1, np.int64)
    count = 0
    for row in range(len(spans)):
        start = spans[row, 0]
        end = spans[row, 1]
        which_out[row] = NULL
        number_out[row] = 0
        if start < 0:
            continue
        if DASH <= text[start & UNSIGNED] <= NINE:
            is_integer, number = integer_at(text, start, end)
            if is_integer:
                which_out[row] = INTEGER
                number_out[row] = number
                continue

        slot = slot_of(text, start, end)
        known = latest[slot]
        size = end - start
        has_size = known >= 0 and rest_out[known, 1] - rest_out[known, 0] == size
        if not (has_size and same_words(words, rest_out[known, 0], start, size)):
            rest_out[count, 0] = start
            rest_out[count, 1] = end
            known = latest[slot] = count
            count += 1
        which_out[row] = FIRST_OF_REST + known
    return count


@kernel
def slot_of(text: Array, start: int, end: int) -> int:
    """A hash of a value's size, and of the bytes in which short values usually differ."""
    second = int(text[min(start + 1, end - 1) & UNSIGNED])
    middle = int(text[(start + end - 1) >> 1 & UNSIGNED])
    last_but_one = int(text[max(end - 2, start) & UNSIGNED])
    mixed = (((end - start) * 37 + second) * 37 + middle) * 37 + last_but_one
    return mixed & (SLOTS - 1)


@kernel
def canonical(
    text: Array,
    json: int,
    spans: Array,
    exact: int,
    kind_out: Array,
    bytes_out: Array,
    ends_out: Array,
    stack: Array,
    marks: Array,
) -> int:
    """Converts values to canonical JSON. Returns how many are TEXT.

    Parameters
    ----------
    spans: int64, shape (n, 2): the start and end of each value, which is one whole form. A negative
        start means NULL.
    exact: whether fractions keep their spelling.
    kind_out: int8, shape (n,): NULL, TEXT or OTHER.
    bytes_out: uint8, with three bytes for each byte of input, as many again for the longest value,
        and 8 more.
    ends_out: int64, shape (n,): where the k-th TEXT ends in `bytes_out`.
    marks: int64, shape (m, 2): scratch space, with a row for each byte of the longest value.
    """
    o = 0
    texts = 0
    for row in range(len(spans)):
        start = spans[row, 0]
        end = spans[row, 1]
        kind_out[row] = NULL
        if start < 0 or word(text, start, end, json) == NIL_WORD:
            continue
        written = write_value(text, start, end, json, exact, bytes_out, o, stack, marks)
        kind_out[row] = OTHER if written < 0 else TEXT
        if written >= 0:
            o = ends_out[texts] = written
            texts += 1
    return texts
