"""Scans EDN or JSON maps in bulk: finds each key and value, and writes values as canonical JSON.

It works on bytes. Anything unusual (most tags, discards, characters, long floats, rare escapes) is
marked and left to a full parser. If `json` is set, ``:`` is a separator and ``;`` starts no
comment. Nothing backtracks, so scanning is O(bytes).
"""

from __future__ import annotations

from typing import Any

import numpy as np

from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import (
    APOSTROPHE,
    BACKSLASH,
    CLOSE_BRACE,
    CLOSE_BRACKET,
    CLOSE_PAREN,
    COLON,
    COMMA,
    DASH,
    DOT,
    EXCLAMATION_MARK,
    GREATER_THAN,
    HASH,
    LESS_THAN,
    LETTER_A,
    LETTER_B,
    LETTER_F,
    LETTER_L,
    LETTER_N,
    LETTER_R,
    LETTER_T,
    LETTER_U,
    LETTER_Z,
    LOWERCASE,
    NEWLINE,
    NINE,
    OPEN_BRACE,
    OPEN_BRACKET,
    OPEN_PAREN,
    QUESTION_MARK,
    QUOTE,
    RETURN,
    SEMICOLON,
    SLASH,
    SPACE,
    TAB,
    UNDERSCORE,
    ZERO,
)

MAX_DEPTH = 100
MAX_KEYS = 62

EDN, JSON, VALID_JSON = range(3)
"""The values of `json`. The last says that the text has been checked, separators included."""

GOOD, UNUSUAL, NO_MAP, UNCLOSED, ODD, TWICE, TOO_MANY = range(7)
"""The outcome of scanning a top-level form."""

NULL, INTEGER, TEXT, OTHER = range(4)
"""The type of a value. OTHER is left to the full parser."""
FIRST_OF_REST = 2
"""What `sift` calls the first value that is neither NULL nor INTEGER."""
SLOTS = 1 << 12
"""`sift` remembers this many values."""

OFFSET, KNOWN, MAPS, USED, OPEN, STATUS, LINE = range(7)
"""The entries of `state` in `scan`."""
START, END, OUTCOME, FIRST_LINE, LAST_LINE = range(5)
"""The rows of `maps_out` in `scan`."""
NEXT, GAP, GAP_SIZE = range(2, 5)
"""The last columns of `keys`: the key that last followed, and the text between the values of the
two."""
VECTOR, SET, KEY_NEXT, VALUE_NEXT = range(4)
"""What an open bracket is. The last two are maps."""

NO_WORD, NIL_WORD, TRUE_WORD, FALSE_WORD = range(4)
"""The results of `word`."""
NIL_LETTERS, NULL_LETTERS, TRUE_LETTERS, FALSE_LETTERS, UUID_LETTERS, INST_LETTERS = (
    int.from_bytes(bytes([len(letters)]) + letters)
    for letters in (b"nil", b"null", b"true", b"false", b"uuid", b"inst")
)
"""Some words as `pack` returns them."""


def _list_syntaxes_that_stop_at(c: int) -> int:
    if c <= SPACE or c in b',"()[]{}':
        return 1 << EDN | 1 << JSON | 1 << VALID_JSON
    if c == COLON:
        return 1 << JSON | 1 << VALID_JSON
    if c == SEMICOLON:
        return 1 << EDN
    return 0


ENDS_ATOM = bytes(map(_list_syntaxes_that_stop_at, range(256)))
"""For each byte, whether it ends an atom, with one bit for each value of `json`."""
UNSIGNED = (1 << 63) - 1
"""An index that is masked with this cannot be negative, which spares the innermost loops a test."""
KEY_MASK = 63
"""Likewise for the number of a key, which is then a valid shift too."""
FIRST_BYTES = np.frombuffer(b"".join(b"\xff" * n + bytes(8 - n) for n in range(9)), np.int64)
"""For each n, the mask of the first n bytes of a word."""
IS_FLAT = bytes(c not in b'"#;\\()[]{}' for c in range(256))
"""For each byte, whether it can only be blank or a part of an atom."""

Array = Any


@kernel
def skip_blank(text: Array, i: int, end: int, json: int) -> int:
    """The offset after whitespace, separators and comments."""
    while i < end:
        c = text[i & UNSIGNED]
        if c > SEMICOLON:
            break
        if c in (SPACE, COMMA) or TAB <= c <= RETURN or (json and c == COLON):
            i += 1
        elif c == SEMICOLON and not json:
            while i < end and text[i] != NEWLINE:
                i += 1
        else:
            break
    return i


@kernel
def skip_atom(text: Array, i: int, end: int, json: int) -> int:
    """The offset after a number, symbol or keyword. It consumes at least one byte."""
    i += 1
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
        if c == QUOTE:
            return i + 1
        i += 2 if c == BACKSLASH else 1
    return ~end


@kernel
def skip_object(text: Array, i: int, end: int) -> int:
    """The offset after ``#<...>``, as Clojure prints some objects, or the end of its line."""
    while i < end and text[i] != NEWLINE:
        after = text[i + 1] if i + 1 < end else SPACE
        if text[i] == GREATER_THAN and (
            after <= SPACE or after in (COMMA, CLOSE_PAREN, CLOSE_BRACKET, CLOSE_BRACE)
        ):
            return i + 1
        i += 1
    return i


@kernel
def is_plain(c: int) -> bool:
    """Whether a form that starts with this byte is a number, a keyword or a word."""
    return DASH <= c <= COLON or LETTER_A <= c <= LETTER_Z


@kernel
def is_pair(text: Array, i: int, end: int, first: int, second: int) -> bool:
    """Whether these two bytes are at `i`."""
    return bool(text[i] == first and i + 1 < end and text[i + 1] == second)


@kernel
def closer_of(opener: int) -> int:
    """The bracket that closes this one."""
    if opener == OPEN_PAREN:
        return CLOSE_PAREN
    return CLOSE_BRACKET if opener == OPEN_BRACKET else CLOSE_BRACE


@kernel
def skip_form(text: Array, i: int, end: int, json: int, stack: Array) -> int:
    """The offset after the form at `i`.

    If the form is incomplete, it is the complement of the offending offset.
    """
    depth = 0
    while True:
        i = skip_blank(text, i, end, json)
        if i >= end:
            return ~end
        c = text[i]
        if is_plain(c):
            i = skip_atom(text, i, end, json)
        elif c in (OPEN_BRACE, OPEN_BRACKET, OPEN_PAREN):
            if depth == MAX_DEPTH:
                return ~i
            stack[depth] = closer_of(c)
            depth += 1
            i += 1
            continue
        elif c in (CLOSE_BRACE, CLOSE_BRACKET, CLOSE_PAREN):
            if depth == 0 or stack[depth - 1] != c:
                return ~i
            depth -= 1
            i += 1
        elif c == QUOTE:
            i = skip_string(text, i, end)
            if i < 0:
                return i
        elif c == HASH and not json:
            after = int(text[i + 1]) if i + 1 < end else SPACE
            if after == LESS_THAN:
                i = skip_object(text, i, end)
            elif after in (HASH, APOSTROPHE):  # ##Inf, #'var
                i = skip_atom(text, i, end, json)
            else:
                i = skip_prefix(text, i, end, after)
                continue
        elif c == BACKSLASH and not json:
            i = skip_atom(text, min(i + 1, end - 1), end, json)
        else:
            i = skip_atom(text, i, end, json)
        if depth == 0:
            return i


@kernel
def skip_flat_vector(text: Array, i: int, end: int) -> int:
    """The offset after a vector of nothing but atoms at `i`, or -1 for any other form."""
    if text[i & UNSIGNED] != OPEN_BRACKET:
        return -1
    i += 1
    while i < end and IS_FLAT[text[i & UNSIGNED]]:
        i += 1
    return i + 1 if i < end and text[i & UNSIGNED] == CLOSE_BRACKET else -1


@kernel
def skip_prefix(text: Array, i: int, end: int, after: int) -> int:
    """The offset after a tag, a discard or the ``#`` of a set, which belong to the next form.

    after: the byte that follows the ``#``.
    """
    if after == OPEN_BRACE:
        return i + 1
    if after == UNDERSCORE:
        return i + 2
    return skip_atom(text, i, end, EDN)


@kernel
def same_bytes(text: Array, words: Array, a: int, b: int, length: int) -> bool:
    """Whether the bytes at two offsets are equal.

    words: int64: the eight bytes from each offset of the text.
    """
    if length < 8:
        while length and text[a & UNSIGNED] == text[b & UNSIGNED]:
            a += 1
            b += 1
            length -= 1
        return length == 0
    while length > 8 and words[a] == words[b]:
        a += 8
        b += 8
        length -= 8
    return length <= 8 and bool(words[a + length - 8] == words[b + length - 8])


@kernel
def same_words(words: Array, a: int, b: int, length: int) -> bool:
    """Like `same_bytes`, but faster, and False within eight bytes of the end of the text."""
    if max(a, b) + length >= len(words):
        return False
    while length > 8 and words[a & UNSIGNED] == words[b & UNSIGNED]:
        a += 8
        b += 8
        length -= 8
    difference = words[a & UNSIGNED] ^ words[b & UNSIGNED]
    return length <= 8 and not difference & FIRST_BYTES[length & UNSIGNED]


@kernel
def key_number(text: Array, words: Array, start: int, end: int, keys: Array, known: int) -> int:
    """The number of a key among the `known` ones, or else `known`.

    Row k of `keys` starts with the span of key k.
    """
    length = end - start
    for k in range(known):
        key_start = keys[k, 0]
        if keys[k, 1] - key_start == length and same_bytes(text, words, key_start, start, length):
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
    if 0 < size < end - i and same_words(words, previous[GAP], i, size):
        return int(i + size)
    return -1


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
    out: Array,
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
        c = text[value & UNSIGNED]
        if is_plain(c) and not (json and c == COLON):
            stop = skip_atom(text, value, limit, json)
        elif c in (OPEN_BRACKET, OPEN_BRACE, QUOTE):
            stop = skip_flat_vector(text, value, limit)
            if stop < 0:
                stop = skip_form(text, value, limit, json, stack)
        else:
            break
        if stop < 0:
            break
        i = stop
        key = following
        seen_keys |= 1 << key
        out[key, 0] = value
        out[key, 1] = stop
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
    out: Array,
    state: Array,
) -> int:
    """Records the values of the map at `i`.

    Returns the offset after it or of an error. See `scan`.
    """
    known = int(state[KNOWN])
    row = int(state[MAPS])
    spans = out[:, row]
    status = GOOD
    key = MAX_KEYS
    seen_keys = 0
    i += 1
    while True:
        if status == GOOD:
            i, key, seen_keys = follow_keys(
                text, words, i, limit, json, stack, keys, key, seen_keys, spans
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
        key = key_number(text, words, key_start, key_end, keys, known)
        if key == MAX_KEYS:
            status = TOO_MANY
            break
        if key == known:
            keys[key, 0] = key_start
            keys[key, 1] = key_end
            known += 1
            out[key, :row] = -1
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
                i = scan_map(text, words, i, limit, json, stack, keys, spans_out, state)
            if state[STATUS] > UNUSUAL:  # After an error, resume on the next line.
                i = ends[line_at(ends, line, i)]
            maps_out[END, row] = i
            maps_out[OUTCOME, row] = state[STATUS]
            maps_out[LAST_LINE, row] = line_at(ends, line, i - 1)

            missing_keys = ((1 << state[KNOWN]) - 1) ^ state[USED]
            if missing_keys:
                mark_missing(missing_keys, spans_out[: state[KNOWN], row])
            row += 1
            used |= state[USED]

    state[OFFSET] = i
    state[MAPS] = row
    state[LINE] = line
    return used


@kernel
def mark_missing(missing_keys: int, spans_out: Array) -> None:
    """Sets the spans of some keys, which are given as bits, to -1."""
    for key in range(len(spans_out)):
        if missing_keys >> key & 1:
            spans_out[key, 0] = -1
            spans_out[key, 1] = -1


@kernel
def line_at(ends: Array, line: int, i: int) -> int:
    """The line that has the offset `i`, which is not before `line`."""
    while ends[line & UNSIGNED] < i:
        line += 1
    return line


@kernel
def integer_at(text: Array, start: int, end: int) -> tuple[bool, int]:
    """Whether the bytes are a JSON integer that fits in 64 bits, and its value.

    The integer must be closer to 0 than 9e18.
    """
    first = start + int(text[start] == DASH)
    if first >= end:
        return False, 0
    max_digits = 18 if text[first] == NINE else 19
    has_leading_zero = text[first] == ZERO and end - start > 1
    if end - first > max_digits or has_leading_zero:
        return False, 0

    number = 0
    for c in text[first:end]:
        digit = int(c) - ZERO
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
    first = start + 1 if text[start] == DASH else start
    point = first
    while point < end and text[point] != DOT:
        point += 1
    if point + 1 >= end or point == first or text[first] == DASH or not integer(text, first, point):
        return -1

    zeros = 0
    stop = point
    for i in range(point + 1, end):
        if text[i] < ZERO or text[i] > NINE:
            return -1
        if text[i] != ZERO:
            stop = i + 1
        elif stop == point:  # No other digit has followed the point yet.
            zeros += 1

    if stop == point:
        if not may_be_whole or point - first > 15:
            return -1
        return write(text, first if text[first] == ZERO else start, point, out, o)
    if stop - first > 16 or (text[first] == ZERO and zeros >= 4):
        return -1
    return write(text, start, stop, out, o)


@kernel
def symbol(text: Array, start: int, end: int) -> bool:
    """Whether an atom is certainly a symbol.

    It is if it has a letter, and then letters, digits or ordinary punctuation.
    """
    for i in range(start, end):
        is_letter = LETTER_A <= text[i] | LOWERCASE <= LETTER_Z
        is_digit_or_mark = EXCLAMATION_MARK <= text[i] <= QUESTION_MARK or text[i] == UNDERSCORE
        if not (is_letter or (i > start and is_digit_or_mark)):
            return False
    return True


@kernel
def code_unit(text: Array, i: int, end: int) -> int:
    """The number in the Unicode escape at `i`, or -1."""
    if i + 6 > end or text[i] != BACKSLASH or text[i + 1] != LETTER_U:
        return -1
    number = 0
    for at in range(i + 2, i + 6):
        c = int(text[at])
        if ZERO <= c <= NINE:
            digit = c - ZERO
        elif LETTER_A <= c | LOWERCASE <= LETTER_F:
            digit = (c | LOWERCASE) - LETTER_A + 10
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
        escaped = int(text[i + 1]) if c == BACKSLASH and i + 1 < end else 0
        if c >= SPACE and c != BACKSLASH:
            out[o & UNSIGNED] = c
            i = i + 1
            o += 1
        elif escaped == SLASH and json:
            out[o] = SLASH
            i = i + 2
            o += 1
        elif (
            escaped in (QUOTE, BACKSLASH, LETTER_B, LETTER_F, LETTER_N, LETTER_R, LETTER_T)
            and not is_key
        ):
            o = write(text, i, i + 2, out, o)
            i += 2
        else:
            character = code_unit(text, i, end)
            i += 6
            # a pair of surrogates
            if character >> 10 == 0x36 and code_unit(text, i, end) >> 10 == 0x37:
                character = 0x10000 + ((character & 0x3FF) << 10 | code_unit(text, i, end) & 0x3FF)
                i += 6
            if character < SPACE or character in (QUOTE, BACKSLASH) or character >> 11 == 0x1B:
                return -1
            o = write_character(character, out, o)
    return o


@kernel
def write_unescaped(text: Array, start: int, end: int, out: Array, o: int) -> int:
    """Copies a string and returns the new offset; -1 if it has an escape or a control character."""
    for i in range(start, end):
        c = text[i & UNSIGNED]
        if c < SPACE or c == BACKSLASH:
            return -1
        out[o & UNSIGNED] = c
        o += 1
    return o


@kernel
def after_string_tag(text: Array, i: int, end: int) -> int:
    """The offset of the string after ``#uuid`` or ``#inst``; `i` if there is no such tag.

    Such a string stands for itself.
    """
    if i + 6 >= end or text[i + 5] != SPACE or text[i + 6] != QUOTE:
        return i
    tag = pack(text, i + 1, i + 5)
    return i + 6 if tag in (UUID_LETTERS, INST_LETTERS) else i


@kernel
def write(text: Array, start: int, end: int, out: Array, o: int) -> int:
    """Copies bytes, and returns the offset after them in `out`."""
    for i in range(start, end):
        out[o & UNSIGNED] = text[i & UNSIGNED]
        o += 1
    return o


@kernel
def word(text: Array, start: int, end: int, json: int) -> int:
    """Recognizes nil (null in JSON), true and false."""
    size = end - start
    if not 3 <= size <= 5:
        return NO_WORD
    letters = pack(text, start, end)
    if letters == (NULL_LETTERS if json else NIL_LETTERS):
        return NIL_WORD
    if letters == TRUE_LETTERS:
        return TRUE_WORD
    return FALSE_WORD if letters == FALSE_LETTERS else NO_WORD


@kernel
def pack(text: Array, start: int, end: int) -> int:
    """Up to seven bytes as one number. It starts with their count, so that zero bytes matter."""
    number = end - start
    for at in range(start, end):
        number = number << 8 | int(text[at])
    return number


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
    out[o] = QUOTE
    o = write(text, start, end, out, o + 1)
    out[o] = QUOTE
    return o + 1


@kernel
def write_keyword(text: Array, start: int, end: int, out: Array, o: int) -> int:
    """Writes a keyword as a string.

    Returns the new offset, or -1 unless the bytes are one plain keyword.
    """
    if end - start < 2 or text[start] != COLON or text[start + 1] == COLON:
        return -1
    out[o] = out[o + end - start] = QUOTE
    for k in range(1, end - start):
        c = text[(start + k) & UNSIGNED]
        if ENDS_ATOM[c] & 1 << EDN or c == BACKSLASH:
            return -1
        out[(o + k) & UNSIGNED] = c
    return o + end - start + 1


@kernel
def write_atom(text: Array, start: int, end: int, json: int, out: Array, o: int) -> int:
    """Writes an integer, word, keyword or string without escapes as JSON.

    Returns the new offset, or else -1.
    """
    c = text[start]
    if c == COLON and not json:
        return write_keyword(text, start, end, out, o)
    if c == QUOTE:
        return write_unescaped(text, start, end, out, o)
    which = word(text, start, end, json)
    if which == NIL_WORD:
        out[o] = LETTER_N
        out[o + 1] = LETTER_U
        out[o + 2] = LETTER_L
        out[o + 3] = LETTER_L
        return o + 4
    if which != NO_WORD or integer(text, start, end):
        return write(text, start, end, out, o)
    return -1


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
    text, words: see `same_bytes`.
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
    second = int(text[min(start + 1, end - 1)])
    middle = int(text[(start + end - 1) >> 1])
    last_but_one = int(text[max(end - 2, start)])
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


@kernel
def elements(
    text: Array, start: int, end: int, json: int, out: Array, at: int, most: int, stack: Array
) -> int:
    """Writes the spans of a vector's elements to `out` from row `at`.

    Returns their number, or -1 if the value is not a vector or has more than `most` elements.
    """
    if text[start] != OPEN_BRACKET and (json or text[start] != OPEN_PAREN):
        return -1
    i = start + 1
    count = 0
    while True:
        i = skip_blank(text, i, end, json)
        if i >= end - 1:
            return count
        if count == most or (text[i] == HASH and text[i + 1] == UNDERSCORE):
            return -1
        if is_plain(text[i]):
            stop = skip_atom(text, i, end - 1, json)
        else:
            stop = skip_form(text, i, end - 1, json, stack)
        if stop < 0:
            return -1
        out[at + count, 0] = i
        out[at + count, 1] = stop
        i = stop
        count += 1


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
    """Finds the end of the first form in each span, or the span's end if the form is incomplete.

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
        if start < 0 or (text[start] != OPEN_BRACKET and (json or text[start] != OPEN_PAREN)):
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
            named = parts >= 2 and text[parts_out[at, 0]] == (QUOTE if json else COLON)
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
    """Whether each completion has the key of the invocation before it in its process.

    Only the rows with a value count.

    open_row: int64, -1 on entry, with an entry for each process and one for the code -1.
    """
    for row in range(len(process)):
        if present[row]:
            before = open_row[process[row] + 1]
            if before >= 0 and not invoke[row] and key[before] != key[row]:
                return False
            open_row[process[row] + 1] = row if invoke[row] else -1
    return True
