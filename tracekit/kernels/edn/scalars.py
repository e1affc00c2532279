"""Recognizes numbers, words, keywords and strings, and writes them as canonical JSON."""

from tracekit.kernels.edn.forms import EDN, ENDS_ATOM, UNSIGNED, Array
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import (
    BACKSLASH,
    COLON,
    DASH,
    DOT,
    EXCLAMATION_MARK,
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
    NINE,
    QUESTION_MARK,
    QUOTE,
    SLASH,
    SPACE,
    UNDERSCORE,
    ZERO,
)

NO_WORD, NIL_WORD, TRUE_WORD, FALSE_WORD = range(4)
"""The results of `word`."""
NIL_LETTERS, NULL_LETTERS, TRUE_LETTERS, FALSE_LETTERS, UUID_LETTERS, INST_LETTERS = (
    int.from_bytes(bytes([len(letters)]) + letters)
    for letters in (b"nil", b"null", b"true", b"false", b"uuid", b"inst")
)
"""Some words as `pack` returns them."""
NO_VALUE, NOT_READ = -1, -2
"""Most values of a history are natural numbers, so the scanners read those at once. These codes
stand for nil or a missing value, and for any other value."""


@kernel
def read_number(text: Array, start: int, end: int, json: int) -> tuple[int, int]:
    """The offset after the natural number at `start`, and its value, or else NOT_READ.

    It accepts the same digits as `integer_at`.
    """
    first = text[start & UNSIGNED]
    if not ZERO <= first <= NINE:
        return start, NOT_READ
    last = min(start + (1 if first == ZERO else 19 - int(first == NINE)), end)
    i = start + 1
    number = first - ZERO
    while i < last:
        digit = int(text[i & UNSIGNED]) - ZERO
        if not 0 <= digit <= 9:
            break
        number = number * 10 + digit
        i += 1
    if i == end or ENDS_ATOM[text[i & UNSIGNED]] >> json & 1:
        return i, number
    return i, NOT_READ


@kernel
def code_of_other(text: Array, start: int, end: int, json: int) -> int:
    """The code of a value that is not a natural number."""
    if text[start & UNSIGNED] != LETTER_N or end - start > 4:
        return NOT_READ
    is_nil = pack(text, start, end) == (NULL_LETTERS if json else NIL_LETTERS)
    return NO_VALUE if is_nil else NOT_READ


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
