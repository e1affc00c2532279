"""Finds where a form of EDN or JSON ends, without parsing it.

A form is a value of any size: an atom such as ``:read`` or ``42``, a string, or a collection. Each
``skip_`` kernel takes the offset at which something starts, and returns the offset after it.
"""

from typing import Any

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
    GREATER_THAN,
    HASH,
    LESS_THAN,
    LETTER_A,
    LETTER_Z,
    NEWLINE,
    OPEN_BRACE,
    OPEN_BRACKET,
    OPEN_PAREN,
    QUOTE,
    RETURN,
    SEMICOLON,
    SPACE,
    TAB,
    UNDERSCORE,
)

MAX_DEPTH = 100

EDN, JSON, VALID_JSON = range(3)
"""The values of `json`. The last says that the text has been checked, separators included."""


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
def first_forms(text: Array, json: int, spans: Array, end_out: Array, stack: Array) -> None:
    """Finds the end of the first form in each span, or the span's end if the form is incomplete.

    spans: int64, shape (n, 2), with -1 for missing values. end_out: shape (n,).
    """
    for row in range(len(spans)):
        start = spans[row, 0]
        end = spans[row, 1]
        stop = skip_form(text, start, end, json, stack) if start >= 0 else -1
        end_out[row] = stop if stop > 0 else end
