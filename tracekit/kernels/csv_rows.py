"""Finds the rows of a CSV text as Arrow's parser does, which does not say on which lines they are."""

from __future__ import annotations

from typing import Any

from tracekit.kernels.engine import kernel

Array = Any


@kernel
def rows(text: Array, start: int, delimiter: int, lines_out: Array) -> tuple[int, int]:
    """Returns the number of rows from `start` on, and the offset after the last line feed outside quotes, or 0.

    A row ends at a line feed or a carriage return, and is never empty. A quotation mark opens a cell only at its start.

    lines_out: int64, shape (m, 2): the first and the last line of as many rows as fit, counting from 0 at `start`.
    """
    count, line, cut, quoted, closed = 0, 0, 0, False, -1
    begin, first = start, 0  # The offset and the line at which the current row starts.
    for i in range(max(start, 0), len(text)):
        c = text[i]
        if c == 34:
            opens = i == begin or i == closed or text[i - 1] == delimiter  # Two marks in a cell stand for one.
            quoted, closed = opens and not quoted, (i + 1 if quoted else -1)
        elif c <= 13 and (c == 10 or c == 13):
            line += int(c == 10)
            if not quoted:
                count = add_row(lines_out, count, first, line - int(c == 10)) if i > begin else count
                begin, first, cut = i + 1, line, (i + 1 if c == 10 else cut)
    if begin < len(text):
        count = add_row(lines_out, count, first, line - int(text[len(text) - 1] == 10))
    return count, cut


@kernel
def add_row(lines_out: Array, count: int, first: int, last: int) -> int:
    """Appends a row if it fits, and returns the new number of rows."""
    if count < len(lines_out):
        lines_out[count, 0], lines_out[count, 1] = first, last
    return count + 1
