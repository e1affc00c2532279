"""Parses the two text formats that have one read or write on each line: Plume's and AWDIT's."""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import (
    CLOSE_PAREN,
    COMMA,
    DASH,
    EQUALS,
    FORM_FEED,
    NEWLINE,
    OPEN_PAREN,
    RETURN,
    SPACE,
    TAB,
    ZERO,
)

READ, WRITE = b"rw"
MAX_DIGITS = 20
MAX_NUMBER = 2**63 - 1


@kernel
def skip(text: bytes, at: int, one: int, other: int) -> int:
    """The first offset from `at` on that holds neither of two characters."""
    while text[at] == one or text[at] == other:
        at += 1
    return at


@kernel
def skip_blanks(text: bytes, at: int) -> int:
    """The first offset from `at` on that holds a newline or is not whitespace."""
    while text[at] <= SPACE and text[at] in (SPACE, TAB, RETURN, FORM_FEED):
        at += 1
    return at


@kernel
def parse_lines(
    text: bytes, brackets: bool, marks_out: NDArray[np.uint8], numbers_out: NDArray[np.int64]
) -> tuple[int, bool]:
    """Parses lines such as ``r(1,2,3,4)``. O(n).

    Without `brackets`, the lines look like ``r 1 2``, ``---`` and ``===``.

    text: it ends with a newline.
    marks_out: shape (lines,): the first character of each line that is not blank.
    numbers_out: shape (fields, lines).
    Returns the number of lines before the first malformed one, and whether all numbers fit into 63
    bits.
    """
    at = 0
    fit = True
    for line in range(len(marks_out)):
        at = skip_blanks(text, at)
        mark = text[at]
        marks_out[line] = mark
        if mark in (READ, WRITE):
            at += 1
            for field in range(len(numbers_out)):
                if brackets and text[at] != (COMMA if field > 0 else OPEN_PAREN):
                    return line, fit
                begin = skip(text, at + 1, SPACE, SPACE) if brackets else skip(text, at, SPACE, TAB)
                if begin == at:
                    return line, fit
                negative = brackets and text[begin] == DASH
                at = begin = begin + int(negative)
                number = 0
                while 0 <= (digit := text[at] - ZERO) <= 9:
                    if number >= MAX_NUMBER // 10 and number > (MAX_NUMBER - digit) // 10:
                        number = 0
                        fit = False
                    number = 10 * number + digit
                    at += 1
                if not 0 < at - begin <= MAX_DIGITS:
                    return line, fit
                numbers_out[field, line] = -number if negative else number
                at = skip(text, at, SPACE, SPACE) if brackets else at
            if brackets and text[at] != CLOSE_PAREN:
                return line, fit
            at += int(brackets)
        elif mark in (DASH, EQUALS) and not brackets:
            at = skip(text, at, mark, mark)
        at = skip_blanks(text, at)
        if text[at] != NEWLINE:
            return line, fit
        at += 1
    return len(marks_out), fit
