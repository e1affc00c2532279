"""Validates JSON in bulk, and splits objects into their members and lists into their elements.

O(bytes).

It accepts nothing that a strict parser rejects. It refuses some valid but rare JSON, which is left
to that parser: deep nesting, ``-0``, numbers that are huge or just below -2^63, and objects that
are split and repeat a key.
"""

from __future__ import annotations

from typing import Any

from tracekit.kernels.engine import kernel

from .edn import GAP, GAP_SIZE, MAX_DEPTH, NEXT, UNSIGNED, after_expected_key, code_unit, key_number

ABSENT, NULL, INTEGER, BIG, FLOAT, BOOL, STRING, LIST, OBJECT, REFUSED = range(10)
"""The type of a value. BIG is an integer beyond 64 bits."""

Array = Any


@kernel
def byte(text: Array, i: int, end: int) -> int:
    """The byte at an offset, or 0 at the end."""
    return int(text[i & UNSIGNED]) if i < end else 0


@kernel
def blank(text: Array, i: int, end: int) -> int:
    """The offset after whitespace."""
    c = byte(text, i, end)
    while c <= 32 and (c == 32 or c == 9 or c == 10 or c == 13):
        i += 1
        c = byte(text, i, end)
    return i


@kernel
def escape_end(text: Array, i: int, end: int) -> int:
    """The offset after the escape at `i`, or -1. Surrogates must come in pairs."""
    c = byte(text, i + 1, end)
    if c == 34 or c == 92 or c == 47 or c == 98 or c == 102 or c == 110 or c == 114 or c == 116:
        return i + 2
    unit = code_unit(text, i, end)
    if unit >> 11 != 0x1B:
        return i + 6 if unit >= 0 else -1
    return i + 12 if unit >> 10 == 0x36 and code_unit(text, i + 6, end) >> 10 == 0x37 else -1


@kernel
def string_end(text: Array, i: int, end: int) -> int:
    """The offset after the string at `i`, or -1."""
    if byte(text, i, end) != 34:
        return -1
    i += 1
    while 0 <= i < end:
        c = text[i]
        if c == 34:
            return i + 1
        if c < 32:
            break
        i = escape_end(text, i, end) if c == 92 else i + 1
    return -1


@kernel
def digits(text: Array, i: int, end: int) -> tuple[int, int]:
    """The offset after the digits at `i`, and their value, which is -1 if it is 2^63 or more."""
    number = 0
    safe = min(end, i + 18)
    while i < safe and 48 <= text[i & UNSIGNED] <= 57:
        number = number * 10 + (int(text[i & UNSIGNED]) - 48)
        i = i + 1
    while i < end and 48 <= text[i] <= 57:
        digit = int(text[i]) - 48
        fits = 0 <= number < 922337203685477580 or (number == 922337203685477580 and digit < 8)
        number = number * 10 + digit if fits else -1
        i = i + 1
    return i, number


@kernel
def number_at(text: Array, i: int, end: int) -> tuple[int, int, int]:
    """Reads a number. See `value_at`."""
    negative = int(byte(text, i, end) == 45)
    first = i + negative
    point, number = digits(text, first, end)
    good = point - first == 1 or (point > first and byte(text, first, end) != 48)
    i = point
    exponent = 0
    if byte(text, i, end) == 46:
        i = digits(text, point + 1, end)[0]
        good &= i > point + 1
    if byte(text, i, end) | 32 == 101:
        sign = byte(text, i + 1, end)
        start = i + 1 + int(sign == 43 or sign == 45)
        i, exponent = digits(text, start, end)
        good &= 0 < i - start < 5
        exponent = 0 if sign == 45 else exponent
    if not good or point - first + exponent > 300:
        return i, REFUSED, 0
    if i > point:
        return i, FLOAT, 0
    if negative and (number == 0 or (number < 0 and point - first == 19)):
        return i, REFUSED, 0
    return i, (INTEGER if number >= 0 else BIG), (-number if negative else number)


@kernel
def scalar_at(text: Array, i: int, end: int) -> tuple[int, int, int]:
    """Reads a value that has no parts. See `value_at`."""
    c = byte(text, i, end)
    if c == 34:
        stop = string_end(text, i, end)
        return stop, (STRING if stop >= 0 else REFUSED), 0
    if c < 97:
        return number_at(text, i, end)
    size = 4 + int(c == 102)
    word = 0
    for at in range(i, i + size):
        word = word << 8 | byte(text, at, end)
    if word == 0x6E756C6C:
        kind = NULL
    elif word == 0x74727565 or word == 0x66616C7365:
        kind = BOOL
    else:
        kind = REFUSED
    return i + size, kind, int(c == 116)


@kernel
def after_colon(text: Array, i: int, end: int) -> int:
    """The offset of the value of the key that ends at `i`, or -1. `i` may be -1."""
    i = blank(text, i, end) if i >= 0 else end
    return blank(text, i + 1, end) if byte(text, i, end) == 58 else -1


@kernel
def nested_end(text: Array, i: int, end: int, stack: Array) -> int:
    """The offset after the list or object at `i`, or -1.

    stack: int64, shape (MAX_DEPTH,): scratch space.
    """
    depth = 0
    while i >= 0 and depth < MAX_DEPTH:
        c = byte(text, i, end)
        is_first = False
        if c == 91 or c == 123:
            stack[depth] = c + 2
            i = i + 1
            depth = depth + 1
            is_first = True
        else:
            i, kind, _ = scalar_at(text, i, end)
            if kind == REFUSED:
                return -1
        i = blank(text, i, end)
        while byte(text, i, end) == stack[depth - 1]:
            if depth == 1:
                return i + 1
            i = blank(text, i + 1, end)
            depth = depth - 1
            is_first = False
        if not is_first:
            if byte(text, i, end) != 44:
                return -1
            i = blank(text, i + 1, end)
        if stack[depth - 1] == 125:
            i = after_colon(text, string_end(text, i, end), end)
    return -1


@kernel
def value_at(text: Array, i: int, end: int, stack: Array) -> tuple[int, int, int]:
    """Returns the offset after the value at `i`, its type, and its number if it is an INTEGER or a
    BOOL.
    """
    c = byte(text, i, end)
    if c != 91 and c != 123:
        return scalar_at(text, i, end)
    stop = nested_end(text, i, end, stack)
    return stop, (REFUSED if stop < 0 else LIST if c == 91 else OBJECT), 0


@kernel
def members(
    text: Array,
    words: Array,
    spans: Array,
    stack: Array,
    keys: Array,
    good_out: Array,
    kind_out: Array,
    cells_out: Array,
) -> int:
    """Splits objects into one row of cells for each key.

    Returns the number of keys, or -1 if they do not fit.

    Parameters
    ----------
    text, words: valid UTF-8; see `edn.same_bytes`.
    spans: int64, shape (n, 2): the start and end of each object, which may have whitespace around
        it.
    keys: int64, shape (k + 1, 5), zero on entry, as in `edn.scan`. The span of a key includes its
        quotes.
    good_out: bool, shape (n,): whether the object was accepted. If not, its cells are meaningless.
    kind_out: int8, shape (k, n), ABSENT on entry.
    cells_out: int64, shape (k, n, 3): the start, end and number of each value that is not ABSENT.
    """
    known = 0
    most = len(kind_out)
    for row in range(len(spans)):
        end = spans[row, 1]
        key = most
        i = spans[row, 0]
        good_out[row] = False
        while True:
            previous = key
            start = after_expected_key(text, words, i, end, keys, key)
            if start >= 0:
                key = keys[previous, NEXT]
            else:
                at = blank(text, i, end)
                first = blank(text, at + 1, end)
                if byte(text, at, end) != (123 if previous == most else 44):
                    good_out[row] = previous != most and byte(text, at, end) == 125 and first == end
                    break
                stop = string_end(text, first, end)
                start = after_colon(text, stop, end)
                if start < 0:
                    is_empty = previous == most and byte(text, first, end) == 125
                    good_out[row] = is_empty and blank(text, first + 1, end) == end
                    break
                key = key_number(text, words, first, stop, keys, known)
                if key == most:
                    return -1
                if key == known:
                    keys[key, 0] = first
                    keys[key, 1] = stop
                    known = known + 1
                keys[previous, NEXT] = key
                keys[previous, GAP] = i
                keys[previous, GAP_SIZE] = start - i
            start = blank(text, start, end)
            i, kind, number = value_at(text, start, end, stack)
            if kind == REFUSED or kind_out[key, row] != ABSENT:
                break
            kind_out[key, row] = kind
            cells_out[key, row, 0] = start
            cells_out[key, row, 1] = i
            cells_out[key, row, 2] = number
    return known


@kernel
def elements(
    text: Array,
    spans: Array,
    stack: Array,
    listed: int,
    count_out: Array,
    kind_out: Array,
    cells_out: Array,
) -> int:
    """Splits valid lists into their elements, or else validates one value in each span.

    Returns the number of cells.

    Parameters
    ----------
    listed: whether the spans are lists.
    count_out: int64, shape (n,): the number of cells for each span.
    kind_out, cells_out: shapes (m,) and (m, 3), as in `members`. They must have space for all
        cells.
    """
    total = 0
    for row in range(len(spans)):
        end = spans[row, 1] - listed
        first = total
        start = blank(text, spans[row, 0] + listed, end)
        while start < end or (not listed and total == first):
            i, kind, number = value_at(text, start, end, stack)
            after = blank(text, i, end) if kind != REFUSED else end
            kind_out[total] = kind if listed or after == end else REFUSED
            cells_out[total, 0] = start
            cells_out[total, 1] = i
            cells_out[total, 2] = number
            start = blank(text, after + 1, end) if listed else end
            total = total + 1
        count_out[row] = total - first
    return total
