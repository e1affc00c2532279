"""Parses vector clocks written as JSON objects, such as ``{"n1": 3, "n2": 1}``, in bulk.

Quotes may be escaped.
"""

from typing import Any

from tracekit.kernels.edn.forms import UNSIGNED
from tracekit.kernels.edn.maps import same_bytes
from tracekit.kernels.engine import kernel
from tracekit.kernels.json.json_values import blank, digits
from tracekit.kernels.text.characters import (
    BACKSLASH,
    CLOSE_BRACE,
    COLON,
    COMMA,
    OPEN_BRACE,
    QUOTE,
)

Array = Any


@kernel
def name_number(
    text: Array, start: int, end: int, hashed: int, table: Array, names_out: Array, known: int
) -> int:
    """The number of a name.

    A new name is added as number `known`, or gives -1 if there is no space.

    table: int64: an open-addressing hash table of numbers + 1, with 0 for a free slot. Its size is
        a power of two and more than twice that of `names_out`.
    """
    size = len(table)
    # Similar names would otherwise crowd into neighboring slots.
    place = (hashed * 0x61C88647 >> 28) & (size - 1)
    while table[place] > 0:
        k = table[place] - 1
        other = names_out[k, 0]
        length = names_out[k, 1] - other
        if length == end - start and same_bytes(text, other, text, start, length):
            return int(k)
        place = (place + 1) & (size - 1)

    if known == len(names_out):
        return -1
    table[place] = known + 1
    names_out[known, 0] = start
    names_out[known, 1] = end
    return known


@kernel
def json_clocks(
    text: Array,
    spans: Array,
    table: Array,
    names_out: Array,
    name_out: Array,
    value_out: Array,
    end_out: Array,
    bad_out: Array,
) -> int:
    """Parses the entries of all clocks into flat arrays.

    Returns the number of names, or -1 if they do not fit.

    Parameters
    ----------
    text: uint8.
    spans: int64, shape (n, 2): the start and end of each clock.
    table, names_out: see `name_number`. The table is zero on entry.
    name_out, value_out: int32 and int64, with space for as many entries as the text has colons.
    end_out: int64, shape (n,): the number of entries up to and including each clock.
    bad_out: bool, shape (n,): true if a clock is not an object of numbers or is written unusually.
        It gets no entries.
    """
    known = 0
    count = 0
    for row in range(len(spans)):
        first = count
        i = int(spans[row, 0])
        end = int(spans[row, 1])
        i = blank(text, i, end)
        good = i < end and text[i] == OPEN_BRACE
        i = blank(text, i + 1, end)
        closed = good and i < end and text[i] == CLOSE_BRACE
        i = i + 1 if closed else i
        while good and not closed:
            # The name, whose quotes are escaped if the clock is inside a string.
            escaped = i < end and text[i] == BACKSLASH
            i = i + 1 if escaped else i
            start = i + 1
            good = i < end and text[i] == QUOTE
            i = start
            hashed = 5381
            while i < end and text[i & UNSIGNED] != QUOTE and text[i & UNSIGNED] != BACKSLASH:
                hashed = (hashed * 131 + int(text[i & UNSIGNED])) & 0xFFFFFFF
                i += 1
            stop = i
            i = i + 1 if escaped else i
            good = (
                good and i < end and text[i] == QUOTE and (not escaped or text[i - 1] == BACKSLASH)
            )

            # The colon and the number.
            i = blank(text, i + 1, end)
            good = good and i < end and text[i] == COLON
            first_digit = blank(text, i + 1, end)
            i, value = digits(text, first_digit, end)
            good = good and i > first_digit and value >= 0

            # A comma, or the end of the clock.
            i = blank(text, i, end)
            good = good and i < end and (text[i] == COMMA or text[i] == CLOSE_BRACE)
            if not good:
                break
            closed = text[i] == CLOSE_BRACE
            i = i + 1 if closed else blank(text, i + 1, end)

            number = name_number(text, start, stop, hashed, table, names_out, known)
            if number < 0:
                return -1
            known = max(known, number + 1)
            name_out[count] = number
            value_out[count] = value
            count += 1

        good = good and blank(text, i, end) == end
        bad_out[row] = not good
        count = count if good else first
        end_out[row] = count
    return known
