"""Splits the values of Jepsen's operations, such as ``[key value]`` or ``[[:r 1 nil]]``."""

from __future__ import annotations

from tracekit.kernels.edn.forms import Array, is_plain, skip_atom, skip_blank, skip_form
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import (
    COLON,
    HASH,
    OPEN_BRACKET,
    OPEN_PAREN,
    QUOTE,
    UNDERSCORE,
)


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
