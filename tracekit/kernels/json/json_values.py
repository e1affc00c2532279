"""Validates JSON in bulk, and splits objects into their members and lists into their elements.

O(bytes).

It accepts nothing that a strict parser rejects. It refuses some valid but rare JSON, which is left
to that parser: deep nesting, ``-0``, numbers that are huge or just below -2^63, and objects that
are split and repeat a key.
"""

from typing import Any

from tracekit.kernels.edn.forms import MAX_DEPTH, UNSIGNED
from tracekit.kernels.edn.maps import GAP, GAP_SIZE, NEXT, after_expected_key, key_number
from tracekit.kernels.edn.scalars import code_unit
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import (
    BACKSLASH,
    CLOSE_BRACE,
    COLON,
    COMMA,
    DASH,
    DOT,
    LETTER_A,
    LETTER_B,
    LETTER_E,
    LETTER_F,
    LETTER_N,
    LETTER_R,
    LETTER_T,
    LOWERCASE,
    NEWLINE,
    NINE,
    OPEN_BRACE,
    OPEN_BRACKET,
    PLUS,
    QUOTE,
    RETURN,
    SLASH,
    SPACE,
    TAB,
    ZERO,
)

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
    while c <= SPACE and (c in (SPACE, TAB, NEWLINE, RETURN)):
        i += 1
        c = byte(text, i, end)
    return i


@kernel
def escape_end(text: Array, i: int, end: int) -> int:
    """The offset after the escape at `i`, or -1. Surrogates must come in pairs."""
    c = byte(text, i + 1, end)
    if c in (QUOTE, BACKSLASH, SLASH, LETTER_B, LETTER_F, LETTER_N, LETTER_R, LETTER_T):
        return i + 2
    unit = code_unit(text, i, end)
    if unit >> 11 != 0x1B:
        return i + 6 if unit >= 0 else -1
    return i + 12 if unit >> 10 == 0x36 and code_unit(text, i + 6, end) >> 10 == 0x37 else -1


@kernel
def string_end(text: Array, i: int, end: int) -> int:
    """The offset after the string at `i`, or -1."""
    if byte(text, i, end) != QUOTE:
        return -1
    i += 1
    while 0 <= i < end:
        c = text[i]
        if c == QUOTE:
            return i + 1
        if c < SPACE:
            break
        i = escape_end(text, i, end) if c == BACKSLASH else i + 1
    return -1


@kernel
def digits(text: Array, i: int, end: int) -> tuple[int, int]:
    """The offset after the digits at `i`, and their value, which is -1 if it is 2^63 or more."""
    number = 0
    safe = min(end, i + 18)
    while i < safe and ZERO <= text[i & UNSIGNED] <= NINE:
        number = number * 10 + (int(text[i & UNSIGNED]) - ZERO)
        i += 1
    while i < end and ZERO <= text[i] <= NINE:
        digit = int(text[i]) - ZERO
        fits = 0 <= number < 922337203685477580 or (number == 922337203685477580 and digit < 8)
        number = number * 10 + digit if fits else -1
        i += 1
    return i, number


@kernel
def number_at(text: Array, i: int, end: int) -> tuple[int, int, int]:
    """Reads a number. See `value_at`."""
    negative = int(byte(text, i, end) == DASH)
    first = i + negative
    point, number = digits(text, first, end)
    good = point - first == 1 or (point > first and byte(text, first, end) != ZERO)
    i = point
    exponent = 0
    if byte(text, i, end) == DOT:
        i = digits(text, point + 1, end)[0]
        good &= i > point + 1
    if byte(text, i, end) | LOWERCASE == LETTER_E:
        sign = byte(text, i + 1, end)
        start = i + 1 + int(sign in (PLUS, DASH))
        i, exponent = digits(text, start, end)
        good &= 0 < i - start < 5
        exponent = 0 if sign == DASH else exponent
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
    if c == QUOTE:
        stop = string_end(text, i, end)
        return stop, (STRING if stop >= 0 else REFUSED), 0
    if c < LETTER_A:
        return number_at(text, i, end)
    size = 4 + int(c == LETTER_F)
    word = 0
    for at in range(i, i + size):
        word = word << 8 | byte(text, at, end)
    if word == 0x6E756C6C:
        kind = NULL
    elif word == 0x74727565 or word == 0x66616C7365:
        kind = BOOL
    else:
        kind = REFUSED
    return i + size, kind, int(c == LETTER_T)


@kernel
def after_colon(text: Array, i: int, end: int) -> int:
    """The offset of the value of the key that ends at `i`, or -1. `i` may be -1."""
    i = blank(text, i, end) if i >= 0 else end
    return blank(text, i + 1, end) if byte(text, i, end) == COLON else -1


@kernel
def nested_end(text: Array, i: int, end: int, stack: Array) -> int:
    """The offset after the list or object at `i`, or -1.

    stack: int64, shape (MAX_DEPTH,): scratch space.
    """
    depth = 0
    while i >= 0 and depth < MAX_DEPTH:
        c = byte(text, i, end)
        is_first = False
        if c in (OPEN_BRACKET, OPEN_BRACE):
            stack[depth] = c + 2
            i += 1
            depth += 1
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
            depth -= 1
            is_first = False
        if not is_first:
            if byte(text, i, end) != COMMA:
                return -1
            i = blank(text, i + 1, end)
        if stack[depth - 1] == CLOSE_BRACE:
            i = after_colon(text, string_end(text, i, end), end)
    return -1


@kernel
def value_at(text: Array, i: int, end: int, stack: Array) -> tuple[int, int, int]:
    """Returns the offset after the value at `i`, its type, and its number if INTEGER or BOOL."""
    c = byte(text, i, end)
    if c != OPEN_BRACKET and c != OPEN_BRACE:
        return scalar_at(text, i, end)
    stop = nested_end(text, i, end, stack)
    if stop < 0:
        return stop, REFUSED, 0
    return stop, (LIST if c == OPEN_BRACKET else OBJECT), 0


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
    text, words: valid UTF-8; see `edn.same_words`.
    spans: int64, shape (n, 2): the start and end of each object, which may have whitespace around
        it.
    keys: int64, shape (k + 1, 5), zero on entry, as in `edn.scan`. The span of a key includes its
        quotes.
    good_out: bool, shape (n,): whether the object was accepted. If not, its cells are meaningless.
    kind_out: int8, shape (k, n), ABSENT on entry.
    cells_out: int64, shape (k, n, 3): the start, end and number of each value that is not ABSENT.
    """
    known = 0
    no_key = len(kind_out)
    for row in range(len(spans)):
        i = spans[row, 0]
        end = spans[row, 1]
        key = no_key
        good_out[row] = False
        while True:
            previous = key
            value = after_expected_key(words, i, end, keys[previous])
            if value >= 0:
                key = keys[previous, NEXT]
            else:
                # A member follows the opening brace or a comma. Anything else ends the object.
                is_first = previous == no_key
                separator_at = blank(text, i, end)
                separator = byte(text, separator_at, end)
                key_start = blank(text, separator_at + 1, end)
                if separator != (OPEN_BRACE if is_first else COMMA):
                    good_out[row] = not is_first and separator == CLOSE_BRACE and key_start == end
                    break
                key_end = string_end(text, key_start, end)
                value = after_colon(text, key_end, end)
                if value < 0:
                    is_empty = is_first and byte(text, key_start, end) == CLOSE_BRACE
                    good_out[row] = is_empty and blank(text, key_start + 1, end) == end
                    break

                # Number the key, and remember what led to it.
                key = key_number(text, key_start, key_end, keys, known)
                if key == no_key:
                    return -1
                if key == known:
                    keys[key, 0] = key_start
                    keys[key, 1] = key_end
                    known += 1
                keys[previous, NEXT] = key
                keys[previous, GAP] = i
                keys[previous, GAP_SIZE] = value - i

            value = blank(text, value, end)
            i, kind, number = value_at(text, value, end, stack)
            is_repeated = kind_out[key, row] != ABSENT
            if kind == REFUSED or is_repeated:
                break
            kind_out[key, row] = kind
            cells_out[key, row, 0] = value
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
            total += 1
        count_out[row] = total - first
    return total
