"""Scans EDN or JSON maps in bulk: finds each key and value, and writes values as canonical JSON.

It works on bytes. Anything unusual (most tags, discards, characters, long floats, rare escapes) is
marked and left to a full parser. If `json` is set, ``:`` is a separator and ``;`` starts no
comment. Nothing backtracks, so scanning is O(bytes).
"""

from __future__ import annotations

from typing import Any

from tracekit.kernels.engine import kernel

MAX_DEPTH = 100
MAX_KEYS = 62

EDN, JSON, VALID_JSON = range(3)
"""The values of `json`. The last says that the text has been checked, separators included."""

GOOD, UNUSUAL, NO_MAP, UNCLOSED, ODD, TWICE, TOO_MANY = range(7)
"""The outcome of scanning a top-level form."""

NULL, INTEGER, TEXT, OTHER = range(4)
"""The type of a value. OTHER is left to the full parser."""

OFFSET, KNOWN, MAPS, USED, OPEN, STATUS, LINE = range(7)
"""The entries of `state` in `scan`."""
NEXT, GAP, GAP_SIZE = 2, 3, 4
"""The last columns of `keys`: the key that last followed, and the text between the values of the
two."""
VECTOR, SET, KEY_NEXT, VALUE_NEXT = range(4)
"""What an open bracket is. The last two are maps."""

ENDS_ATOM = bytes(
    7 if c <= 32 or c in b',"()[]{}' else 6 if c == 58 else 1 if c == 59 else 0 for c in range(256)
)
"""For each byte, whether it ends an atom, with one bit for each value of `json`."""
UNSIGNED = (1 << 63) - 1
"""An index that is masked with this cannot be negative, which spares the innermost loops a test."""

Array = Any


@kernel
def skip_blank(text: Array, i: int, end: int, json: int) -> int:
    """The offset after whitespace, separators and comments."""
    while i < end:
        c = text[i & UNSIGNED]
        if c > 59:
            break
        if c == 32 or c == 44 or 9 <= c <= 13 or (json and c == 58):
            i += 1
        elif c == 59 and not json:
            while i < end and text[i] != 10:
                i += 1
        else:
            break
    return i


@kernel
def skip_atom(text: Array, i: int, end: int, json: int) -> int:
    """The offset after a number, symbol or keyword. It consumes at least one byte."""
    i = i + 1
    bit = 1 << json
    while i < end and not ENDS_ATOM[text[i & UNSIGNED]] & bit:
        i += 1
    return i


@kernel
def skip_string(text: Array, i: int, end: int) -> int:
    """The offset after the string that starts at `i`; ``~end`` if the text ends inside it."""
    i += 1
    while i < end:
        c = text[i & UNSIGNED]
        if c == 34:
            return i + 1
        i += 2 if c == 92 else 1
    return ~end


@kernel
def skip_object(text: Array, i: int, end: int) -> int:
    """The offset after ``#<...>``, as Clojure prints some objects, or the end of its line."""
    while i < end and text[i] != 10:
        after = text[i + 1] if i + 1 < end else 32
        if text[i] == 62 and (
            after <= 32 or after == 44 or after == 41 or after == 93 or after == 125
        ):
            return i + 1
        i += 1
    return i


@kernel
def is_plain(c: int) -> bool:
    """Whether a form that starts with this byte is a number, a keyword or a word."""
    return 45 <= c <= 58 or 97 <= c <= 122


@kernel
def skip_form(text: Array, i: int, end: int, json: int, stack: Array) -> int:
    """The offset after the form at `i`; the complement of the offending offset if the form is
    incomplete.
    """
    depth = 0
    while True:
        i = skip_blank(text, i, end, json)
        if i >= end:
            return ~end
        c = text[i]
        if is_plain(c):
            i = skip_atom(text, i, end, json)
        elif c == 123 or c == 91 or c == 40:
            if depth == MAX_DEPTH:
                return ~i
            stack[depth] = 41 if c == 40 else c + 2
            depth += 1
            i += 1
            continue
        elif c == 125 or c == 93 or c == 41:
            if depth == 0 or stack[depth - 1] != c:
                return ~i
            depth -= 1
            i += 1
        elif c == 34:
            i = skip_string(text, i, end)
            if i < 0:
                return i
        elif c == 35 and not json and i + 1 < end and text[i + 1] == 60:
            i = skip_object(text, i, end)
        elif c == 35 and not json and i + 1 < end and (text[i + 1] == 35 or text[i + 1] == 39):
            # ##Inf, #'var
            i = skip_atom(text, i, end, json)
        elif c == 35 and not json:
            # A tag or a discard belongs to the form that follows it. In #{ only the brace matters
            # here.
            brace = i + 1 < end and text[i + 1] == 123
            if brace:
                i = i + 1
            elif i + 1 < end and text[i + 1] == 95:
                i = i + 2
            else:
                i = skip_atom(text, i, end, json)
            continue
        elif c == 92 and not json:
            i = skip_atom(text, min(i + 1, end - 1), end, json)
        else:
            i = skip_atom(text, i, end, json)
        if depth == 0:
            return i


@kernel
def same_bytes(text: Array, words: Array, a: int, b: int, length: int) -> bool:
    """Whether the bytes at two offsets are equal.

    words: int64: the eight bytes from each offset of the text.
    """
    if length < 8:
        while length and text[a & UNSIGNED] == text[b & UNSIGNED]:
            a = a + 1
            b = b + 1
            length = length - 1
        return length == 0
    while length > 8 and words[a] == words[b]:
        a = a + 8
        b = b + 8
        length = length - 8
    return length <= 8 and bool(words[a + length - 8] == words[b + length - 8])


@kernel
def key_number(text: Array, words: Array, start: int, end: int, keys: Array, known: int) -> int:
    """The number of a key among the `known` ones, or else `known`.

    Row k of `keys` starts with the span of key k.
    """
    for k in range(known):
        if keys[k, 1] - keys[k, 0] == end - start and same_bytes(
            text, words, keys[k, 0], start, end - start
        ):
            return k
    return known


@kernel
def after_expected_key(
    text: Array, words: Array, i: int, end: int, keys: Array, previous: int
) -> int:
    """The offset after the text that last led from a value of the key `previous` to the next value,
    or -1.

    Most maps have their keys in the same order. Equal bytes split in the same way, so they need
    only be compared.
    """
    size = keys[previous, GAP_SIZE]
    return (
        i + size
        if 0 < size < end - i and same_bytes(text, words, keys[previous, GAP], i, size)
        else -1
    )


@kernel
def scan_map(
    text: Array,
    words: Array,
    i: int,
    limit: int,
    json: int,
    stack: Array,
    keys: Array,
    out: Array,
    state: Array,
) -> int:
    """Records the values of the map at `i`.

    Returns the offset after it or of an error. See `scan`.
    """
    known = int(state[KNOWN])
    row = int(state[MAPS])
    number = MAX_KEYS
    seen = 0
    status = GOOD
    i += 1
    while True:
        gap = i
        previous = number
        start = 0
        stop = 0
        value = after_expected_key(text, words, i, limit, keys, previous)
        if value < 0:
            start = skip_blank(text, i, limit, json)
            if start >= limit:
                i = limit
                status = UNCLOSED
                break
            if text[start] == 125:
                i = start + 1
                break
            value = stop = skip_form(text, start, limit, json, stack)
            if stop < 0:
                i = ~stop
                status = UNCLOSED
                break
            status = UNUSUAL if text[start] != 34 and (json or text[start] != 58) else status
        value = skip_blank(text, value, limit, json)
        if value >= limit or text[value] == 125:
            i = value
            status = ODD if value < limit else UNCLOSED
            break
        c = text[value]
        i = (
            skip_atom(text, value, limit, json)
            if is_plain(c)
            else skip_form(text, value, limit, json, stack)
        )
        if i < 0:
            i = ~i
            status = UNCLOSED
            break
        if status == UNUSUAL or (c == 35 and value + 1 < limit and text[value + 1] == 95):
            status = UNUSUAL
            continue
        number = (
            key_number(text, words, start, stop, keys, known) if stop else int(keys[previous, NEXT])
        )
        if number == MAX_KEYS:
            status = TOO_MANY
            break
        if number == known:
            keys[number, 0] = start
            keys[number, 1] = stop
            known = known + 1
            out[number, :row] = -1
        # Without a blank after it, the key could be the start of a longer one.
        if 0 < stop < value:
            keys[previous, NEXT] = number
            keys[previous, GAP] = gap
            keys[previous, GAP_SIZE] = value - gap
        if seen >> number & 1:
            status = TWICE
            break
        seen |= 1 << number
        out[number, row, 0] = value
        out[number, row, 1] = i
    state[KNOWN] = known
    state[USED] = seen if status == GOOD else 0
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
    state: Array,
) -> int:
    """Finds the top-level maps and their values, ignoring brackets around them.

    Returns the keys used, as bits.

    It stops when the outputs are full, and resumes when called again.

    Parameters
    ----------
    text, words: see `same_bytes`.
    ends: int64: the offset of each line feed, and then the length of the text.
    one_line: whether a map that does not end on its first line is UNCLOSED.
    stack: int64, shape (MAX_DEPTH,): scratch space.
    keys: int64, shape (MAX_KEYS + 1, 5), zero at first. The last row is for the start of a map.
    maps_out: int64, shape (5, m): start, end, outcome, and first and last line, from 0.
    spans_out: int64, shape (MAX_KEYS, m, 2): for each known key, the start and end of its value in
        each map, or -1.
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
        if c == 91 or c == 40 or c == 93 or c == 41:
            state[OPEN] += 1 if c == 91 or c == 40 else -1
            i += 1
        elif c == 35 and not json and i + 1 < end and text[i + 1] == 95:
            i = skip_form(text, i + 2, end, json, stack)
            if i < 0:
                line = line_at(ends, line, ~i)
                i = ends[line]
        elif c == 35 and not json:
            i = skip_atom(text, i, end, json)
        else:
            line = line_at(ends, line, i)
            maps_out[0, row] = i
            maps_out[3, row] = line
            state[MAPS] = row
            state[USED] = 0
            state[STATUS] = NO_MAP
            if c == 123:
                i = scan_map(
                    text,
                    words,
                    i,
                    ends[line] if one_line else end,
                    json,
                    stack,
                    keys,
                    spans_out,
                    state,
                )
            i = ends[line_at(ends, line, i)] if state[STATUS] > UNUSUAL else i
            maps_out[1, row] = i
            maps_out[2, row] = state[STATUS]
            maps_out[4, row] = line_at(ends, line, i - 1)
            for number in range(state[KNOWN]):
                if not state[USED] >> number & 1:
                    spans_out[number, row, 0] = spans_out[number, row, 1] = -1
            row = row + 1
            used = used | state[USED]
    state[OFFSET] = i
    state[MAPS] = row
    state[LINE] = line
    return used


@kernel
def line_at(ends: Array, line: int, i: int) -> int:
    """The line that has the offset `i`, which is not before `line`."""
    while ends[line] < i:
        line += 1
    return line


@kernel
def integer_at(text: Array, start: int, end: int) -> tuple[bool, int]:
    """Whether the bytes are a JSON integer that is closer to 0 than 9e18, so that it fits in 64
    bits, and its value.
    """
    first = start + int(text[start] == 45)
    number = 0
    if (
        first >= end
        or end - first > (18 if text[first] == 57 else 19)
        or (text[first] == 48 and end - start > 1)
    ):
        return False, 0
    for i in range(first, end):
        digit = int(text[i & UNSIGNED]) - 48
        if digit < 0 or digit > 9:
            return False, 0
        number = number * 10 + digit
    return True, (-number if first > start else number)


@kernel
def integer(text: Array, start: int, end: int) -> bool:
    """Whether the bytes are such an integer."""
    return integer_at(text, start, end)[0]


@kernel
def write_fraction(
    text: Array, start: int, end: int, may_be_whole: bool, out: Array, o: int
) -> int:
    """Writes a number with a decimal point, without its final zeros.

    Returns the new offset, or else -1.

    That is how Python writes a float that has at most 15 digits and is at least 0.0001. A whole one
    loses its point.
    """
    first = start + 1 if text[start] == 45 else start
    point = first
    while point < end and text[point] != 46:
        point += 1
    if point + 1 >= end or point == first or text[first] == 45 or not integer(text, first, point):
        return -1
    zeros = 0
    stop = point
    for i in range(point + 1, end):
        if text[i] < 48 or text[i] > 57:
            return -1
        zeros += int(text[i] == 48 and zeros == i - point - 1)
        stop = stop if text[i] == 48 else i + 1
    if stop == point:
        if not may_be_whole or point - first > 15:
            return -1
        return write(text, first if text[first] == 48 else start, point, out, o)
    if stop - first > 16 or (text[first] == 48 and zeros >= 4):
        return -1
    return write(text, start, stop, out, o)


@kernel
def symbol(text: Array, start: int, end: int) -> bool:
    """Whether an atom is certainly a symbol: a letter, and then letters, digits or ordinary
    punctuation.
    """
    i = start
    while i < end and (
        97 <= text[i] | 32 <= 122 or (i > start and (33 <= text[i] <= 63 or text[i] == 95))
    ):
        i += 1
    return i == end


@kernel
def code_unit(text: Array, i: int, end: int) -> int:
    """The number in the Unicode escape at `i`, or -1."""
    if i + 6 > end or text[i] != 92 or text[i + 1] != 117:
        return -1
    number = 0
    for at in range(i + 2, i + 6):
        c = int(text[at])
        if 48 <= c <= 57:
            digit = c - 48
        elif 97 <= c | 32 <= 102:
            digit = (c | 32) - 87
        else:
            digit = -1
        number = number * 16 + digit if number >= 0 and digit >= 0 else -1
    return number


@kernel
def write_character(character: int, out: Array, o: int) -> int:
    """Writes a code point as UTF-8, and returns the new offset."""
    if character < 0x80:
        out[o] = character
        return o + 1
    if character < 0x800:
        following = 1
    elif character < 0x10000:
        following = 2
    else:
        following = 3
    out[o] = (0xFF80 >> following & 0xFF) | character >> 6 * following
    for k in range(1, following + 1):
        out[o + k] = 0x80 | (character >> 6 * (following - k) & 0x3F)
    return o + following + 1


@kernel
def write_escaped(
    text: Array, start: int, end: int, json: int, is_key: bool, out: Array, o: int
) -> int:
    """Writes a string that has escapes, keeping only those that JSON needs.

    Returns the new offset, or else -1.

    A key must keep none, because keys are sorted by their bytes.
    """
    i = start
    while i < end:
        c = int(text[i & UNSIGNED])
        escaped = int(text[i + 1]) if c == 92 and i + 1 < end else 0
        if c >= 32 and c != 92:
            out[o & UNSIGNED] = c
            i = i + 1
            o = o + 1
        elif escaped == 47 and json:
            out[o] = 47
            i = i + 2
            o = o + 1
        elif escaped in (34, 92, 98, 102, 110, 114, 116) and not is_key:
            i, o = i + 2, write(text, i, i + 2, out, o)
        else:
            character = code_unit(text, i, end)
            i += 6
            # a pair of surrogates
            if character >> 10 == 0x36 and code_unit(text, i, end) >> 10 == 0x37:
                character = 0x10000 + ((character & 0x3FF) << 10 | code_unit(text, i, end) & 0x3FF)
                i += 6
            if character < 32 or character == 34 or character == 92 or character >> 11 == 0x1B:
                return -1
            o = write_character(character, out, o)
    return o


@kernel
def write_unescaped(text: Array, start: int, end: int, out: Array, o: int) -> int:
    """Copies a string, and returns the new offset; -1 if it has an escape or a control
    character.
    """
    for i in range(start, end):
        c = text[i & UNSIGNED]
        if c < 32 or c == 92:
            return -1
        out[o & UNSIGNED] = c
        o += 1
    return o


@kernel
def after_string_tag(text: Array, i: int, end: int) -> int:
    """The offset of the string after ``#uuid`` or ``#inst``, which stands for itself; `i` if there
    is no such tag.
    """
    if i + 6 >= end or text[i + 5] != 32 or text[i + 6] != 34:
        return i
    tag = 0
    for at in range(i + 1, i + 5):
        tag = tag << 8 | int(text[at])
    return i + 6 if tag == 0x75756964 or tag == 0x696E7374 else i


@kernel
def write(text: Array, start: int, end: int, out: Array, o: int) -> int:
    """Copies bytes, and returns the offset after them in `out`."""
    for i in range(start, end):
        out[o & UNSIGNED] = text[i & UNSIGNED]
        o += 1
    return o


@kernel
def word(text: Array, start: int, end: int, json: int) -> int:
    """1 for nil (null), 2 for true, 3 for false, else 0."""
    n = end - start
    a = text[start]
    b = text[start + 1 if n > 1 else start]
    c = text[end - 1]
    if n == 3 and not json and a == 110 and b == 105 and c == 108:
        return 1
    if n == 4 and text[start + 2] == 108 and json and a == 110 and b == 117 and c == 108:
        return 1
    if n == 4 and a == 116 and b == 114 and text[start + 2] == 117 and c == 101:
        return 2
    if (
        n == 5
        and a == 102
        and b == 97
        and text[start + 2] == 108
        and text[start + 3] == 115
        and c == 101
    ):
        return 3
    return 0


@kernel
def gather(text: Array, spans: Array, out: Array, ends_out: Array) -> None:
    """Copies ranges of bytes one after another.

    spans: int64, shape (n, 2).
    ends_out: int64: where each one ends.
    """
    o = 0
    for row in range(len(spans)):
        o = write(text, spans[row, 0], spans[row, 1], out, o)
        ends_out[row] = o


@kernel
def write_quoted(text: Array, start: int, end: int, out: Array, o: int) -> int:
    """Copies bytes between quotation marks."""
    out[o] = 34
    o = write(text, start, end, out, o + 1)
    out[o] = 34
    return o + 1


@kernel
def write_keyword(text: Array, start: int, end: int, out: Array, o: int) -> int:
    """Writes a keyword as a string.

    Returns the new offset, or -1 unless the bytes are one plain keyword.
    """
    if end - start < 2 or text[start] != 58 or text[start + 1] == 58:
        return -1
    out[o] = out[o + end - start] = 34
    for k in range(1, end - start):
        c = text[(start + k) & UNSIGNED]
        if ENDS_ATOM[c] & 1 << EDN or c == 92:
            return -1
        out[(o + k) & UNSIGNED] = c
    return o + end - start + 1


@kernel
def write_atom(text: Array, start: int, end: int, json: int, out: Array, o: int) -> int:
    """Writes an integer, word, keyword or string without escapes as JSON.

    Returns the new offset, or else -1.
    """
    c = text[start]
    if c == 58 and not json:
        return write_keyword(text, start, end, out, o)
    if c == 34:
        return write_unescaped(text, start, end, out, o)
    which = word(text, start, end, json)
    if which == 1:
        out[o] = 110
        out[o + 1] = 117
        out[o + 2] = 108
        out[o + 3] = 108
        return o + 4
    return write(text, start, end, out, o) if which > 0 or integer(text, start, end) else -1


@kernel
def compare(out: Array, a: int, a_end: int, b: int, b_end: int, by_key: int) -> int:
    """Compares two members by their bytes, or by the strings that they start with.

    Returns a negative for less.
    """
    k = by_key
    while True:
        x = -1 if a + k == a_end or (by_key and out[a + k] == 34) else int(out[a + k])
        y = -1 if b + k == b_end or (by_key and out[b + k] == 34) else int(out[b + k])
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
                marks[at, 0], marks[at, 1], at = marks[at - gap, 0], marks[at - gap, 1], at - gap
            marks[at, 0] = start
            marks[at, 1] = end
    at = o
    for k in range(first, last):
        at = write(out, marks[k, 0], marks[k, 1], out, at) + 1
        out[at - 1] = 44
    write(out, o, at - 1, out, begin)
    return True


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

    Returns the new offset, or -1 if it is unusual.

    Vectors of plain atoms may be sloppy about brackets and separators. Anything richer must be
    well-formed. `inside` is the innermost open bracket, `first` its first row of `marks`, and
    `stack` holds those of the others.
    """
    i = start
    depth = 0
    inside = VECTOR
    first = 0
    marked = 0
    comma = False
    sloppy = json == JSON
    rich = False
    while True:
        i = skip_blank(text, i, end, json)
        if i >= end:
            return o if depth == 0 and not (sloppy and rich) else -1
        c = int(text[i])
        if c == 93 or c == 41 or c == 125:
            if depth == 0 or inside == VALUE_NEXT or (c == 125) == (inside == VECTOR):
                return -1
            if marked - first > 1 and not sort_members(
                out, o, marks, first, marked, int(inside == KEY_NEXT)
            ):
                return -1
            out[o] = 125 if inside == KEY_NEXT else 93
            o = o + 1
            i = i + 1
            comma = True
            depth = depth - 1
            marked = first
            sloppy |= stack[depth] & 255 != c
            inside = stack[depth] >> 8 & 3
            first = stack[depth] >> 10
            continue
        if comma:
            out[o] = 58 if inside == VALUE_NEXT else 44
            o = o + 1
            sloppy = sloppy or depth == 0
        is_key = inside == KEY_NEXT
        if is_key or inside == SET:
            marks[marked, 0] = o
            marked += 1
        if is_key:
            inside = VALUE_NEXT
        elif inside == VALUE_NEXT:
            inside = KEY_NEXT
        else:
            inside = inside
        is_set = c == 35 and not json and i + 1 < end and text[i + 1] == 123
        if c == 91 or c == 123 or is_set or (c == 40 and not json):
            if is_key or depth == MAX_DEPTH:
                return -1
            stack[depth] = first << 10 | inside << 8 | (125 if is_set else 41 if c == 40 else c + 2)
            out[o] = 123 if c == 123 else 91
            if is_set:
                inside = SET
            elif c == 123:
                inside = KEY_NEXT
            else:
                inside = VECTOR
            first = marked
            o = o + 1
            i = i + 1 + is_set
            comma = False
            depth = depth + 1
            rich = rich or inside != VECTOR
            continue
        if c == 35 and not json:
            i = after_string_tag(text, i, end)
            rich = True
            c = int(text[i])
        stop = skip_string(text, i, end) if c == 34 else skip_atom(text, i, end, json)
        if stop < 0:
            return -1
        written = write_atom(text, i, stop, json, out, o)
        rich |= written < 0
        if not json and (
            symbol(text, i, stop) if written < 0 else is_key and integer(text, i, stop)
        ):
            written = write_quoted(text, i, stop, out, o)
        elif written < 0 and c == 34:
            written = write_escaped(text, i, stop, json, is_key, out, o)
        elif written < 0 and not is_key:
            may_be_whole = depth > 0 or exact > 0  # Otherwise a whole one is an INTEGER.
            written = write_fraction(text, i, stop, may_be_whole, out, o)
            if exact and written >= 0:
                written = write(text, i, stop, out, o)
        if written < 0 or (is_key and out[o] != 34):
            return -1
        o = written
        i = stop
        comma = True


@kernel
def canonical(
    text: Array,
    json: int,
    spans: Array,
    as_numbers: int,
    exact: int,
    kind_out: Array,
    number_out: Array,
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
    as_numbers: whether integers are INTEGER and not TEXT.
    exact: whether fractions keep their spelling.
    kind_out: int8, shape (n,): NULL, INTEGER, TEXT or OTHER.
    number_out: int64, shape (n,): the value of each INTEGER, and else 0.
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
        number_out[row] = 0
        if start < 0:
            continue
        written = -1 if json else write_keyword(text, start, end, bytes_out, o)
        if written < 0:
            is_integer, number = integer_at(text, start, end)
            if as_numbers and is_integer:
                kind_out[row] = INTEGER
                number_out[row] = number
                continue
            if word(text, start, end, json) == 1:
                continue
            written = write_value(text, start, end, json, exact, bytes_out, o, stack, marks)
        kind_out[row] = OTHER if written < 0 else TEXT
        if written >= 0:
            o = ends_out[texts] = written
            texts += 1
    return texts


@kernel
def elements(
    text: Array, start: int, end: int, json: int, out: Array, at: int, most: int, stack: Array
) -> int:
    """Writes the spans of a vector's elements to `out` from row `at`.

    Returns their number, or -1 if the value is not a vector or has more than `most` elements.
    """
    if text[start] != 91 and (json or text[start] != 40):
        return -1
    i = start + 1
    count = 0
    while True:
        i = skip_blank(text, i, end, json)
        if i >= end - 1:
            return count
        if count == most or (text[i] == 35 and text[i + 1] == 95):
            return -1
        stop = (
            skip_atom(text, i, end - 1, json)
            if is_plain(text[i])
            else skip_form(text, i, end - 1, json, stack)
        )
        if stop < 0:
            return -1
        out[at + count, 0] = i
        out[at + count, 1] = stop
        i = stop
        count = count + 1


@kernel
def members(
    text: Array, json: int, spans: Array, count_out: Array, parts_out: Array, stack: Array
) -> None:
    """Splits each value that is a vector of at most three elements.

    Other and missing values get the count -1.

    spans: int64, shape (n, 2). count_out: shape (n,). parts_out: shape (3 * n, 2): the elements'
        spans, or -1.
    """
    for row in range(len(spans)):
        start = spans[row, 0]
        end = spans[row, 1]
        count_out[row] = (
            elements(text, start, end, json, parts_out, 3 * row, 3, stack) if start >= 0 else -1
        )
        for k in range(max(count_out[row], 0), 3):
            parts_out[3 * row + k, 0] = parts_out[3 * row + k, 1] = -1


@kernel
def first_forms(text: Array, json: int, spans: Array, end_out: Array, stack: Array) -> None:
    """Finds the end of the first form in each span, or the span's own end if the form is
    incomplete.

    spans: int64, shape (n, 2), with -1 for missing values. end_out: shape (n,).
    """
    for row in range(len(spans)):
        start = spans[row, 0]
        end = spans[row, 1]
        stop = skip_form(text, start, end, json, stack) if start >= 0 else -1
        end_out[row] = stop if stop > 0 else end


@kernel
def micro_operations(
    text: Array, json: int, spans: Array, count_out: Array, parts_out: Array, stack: Array
) -> int:
    """Splits lists of ``[f key value]`` or ``[f key]``.

    Returns their total, or its complement if the output is full.

    Parameters
    ----------
    spans: int64, shape (n, 2).
    count_out: int64, shape (n,): the number of micro-operations in each value; -1 if it is not such
        a list.
    parts_out: int64, shape (3 * m, 2): the spans of each f, key and value; -1 for a missing value.
    """
    total = 0
    for row in range(len(spans)):
        start = spans[row, 0]
        end = spans[row, 1]
        count_out[row] = -1
        if start < 0 or (text[start] != 91 and (json or text[start] != 40)):
            continue
        i = start + 1
        count = 0
        while count >= 0:
            i = skip_blank(text, i, end, json)
            if i >= end - 1:
                break
            at = 3 * (total + count)
            if at == len(parts_out):
                return ~total
            stop = skip_form(text, i, end - 1, json, stack)
            parts = elements(text, i, stop, json, parts_out, at, 3, stack) if stop > 0 else -1
            named = parts >= 2 and text[parts_out[at, 0]] == (34 if json else 58)
            if parts == 2:
                parts_out[at + 2, 0] = parts_out[at + 2, 1] = -1
            i = stop
            count = count + 1 if named else -1
        if count >= 0:
            count_out[row] = count
            total += count
    return total


@kernel
def keys_agree(process: Array, invoke: Array, present: Array, key: Array, open_row: Array) -> bool:
    """Whether each completion has the key of the invocation before it in its process, among the
    rows with a value.

    open_row: int64, -1 on entry, with an entry for each process and one for the code -1.
    """
    for row in range(len(process)):
        if present[row]:
            before = open_row[process[row] + 1]
            if before >= 0 and not invoke[row] and key[before] != key[row]:
                return False
            open_row[process[row] + 1] = row if invoke[row] else -1
    return True
