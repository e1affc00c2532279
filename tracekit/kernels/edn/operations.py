"""Splits the values of Jepsen's operations, such as ``[key value]`` or ``[[:r 1 nil]]``."""

from tracekit.kernels.edn.forms import UNSIGNED, Array, skip_blank, skip_form
from tracekit.kernels.edn.scalars import NO_VALUE, NOT_READ, code_of_other, read_number
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import (
    COLON,
    HASH,
    OPEN_BRACKET,
    OPEN_PAREN,
    QUOTE,
    UNDERSCORE,
)

START, END, NUMBER = range(3)
"""The columns that describe an element: its span, and its value, NO_VALUE or NOT_READ."""


@kernel
def elements(text: Array, start: int, end: int, json: int, out: Array, stack: Array) -> int:
    """Describes the elements of a vector in the three rows of `out`. Missing ones get -1.

    Returns their number, or -1 if the value is not a vector or has more than three elements.
    """
    if text[start] != OPEN_BRACKET and (json or text[start] != OPEN_PAREN):
        return -1
    i = skip_blank(text, start + 1, end, json)
    count = 0
    while i < end - 1:
        c = text[i & UNSIGNED]
        if count == 3 or (c == HASH and text[i + 1] == UNDERSCORE):
            return -1
        stop, number = read_number(text, i, end - 1, json)
        if number == NOT_READ:
            stop = skip_form(text, i, end - 1, json, stack)
            number = code_of_other(text, i, stop, json)
        if stop < 0:
            return -1
        out[count & UNSIGNED, START] = i
        out[count & UNSIGNED, END] = stop
        out[count & UNSIGNED, NUMBER] = number
        count += 1
        i = skip_blank(text, stop, end, json)
    mark_missing(out, count)
    return count


@kernel
def mark_missing(out: Array, count: int) -> None:
    """Records that a vector has only `count` of three elements."""
    for k in range(count, 3):
        out[k & UNSIGNED, START] = -1
        out[k & UNSIGNED, END] = -1
        out[k & UNSIGNED, NUMBER] = NO_VALUE


@kernel
def members(
    text: Array, json: int, spans: Array, count_out: Array, parts_out: Array, stack: Array
) -> None:
    """Splits each value that is a vector of at most three elements.

    Other and missing values get the count -1.

    spans: int64, shape (n, 2). count_out: shape (n,). parts_out: shape (n, 3, 3): see `elements`.
    """
    for row in range(len(spans)):
        start = spans[row, 0]
        parts = parts_out[row]
        count = elements(text, start, spans[row, 1], json, parts, stack) if start >= 0 else -1
        if count < 0:
            mark_missing(parts, 0)
        count_out[row] = count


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
    parts_out: int64, shape (m, 3, 3): the f, key and value of each; see `elements`.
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
            at = total + count
            if at == len(parts_out):
                return ~total
            stop = skip_form(text, i, end - 1, json, stack)
            parts = elements(text, i, stop, json, parts_out[at], stack) if stop > 0 else -1
            named = parts >= 2 and text[parts_out[at, 0, START]] == (QUOTE if json else COLON)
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
