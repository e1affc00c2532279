"""What Arrow's CSV parser cannot do: find the rows' lines, and remove the spaces around cells."""

from typing import Any

from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import NEWLINE, QUOTE, RETURN, SPACE, TAB

Array = Any


@kernel
def rows(text: Array, start: int, delimiter: int, padded: int, lines_out: Array) -> tuple[int, int]:
    """Returns the number of rows from `start` on.

    It also returns the offset after the last line feed outside quotes, or 0.

    A row ends at a line feed or a carriage return, and is never empty. A quotation mark opens a
    cell only at its start.

    padded: whether spaces may come before that mark.
    lines_out: int64, shape (m, 2): the first and the last line of as many rows as fit, counting
        from 0 at `start`.
    """
    count = 0
    line = 0
    cut = 0
    quoted = False
    closed = -1

    # The offset and the line at which the current row starts.
    begin = start
    first = 0
    for i in range(max(start, 0), len(text)):
        c = text[i]
        if c == QUOTE:
            # Two marks in a cell stand for one.
            opens = i in (begin, closed) or text[i - 1] == delimiter
            if padded and not opens and not quoted:
                opens = follows_padding(text, begin, i, delimiter)
            closed = i + 1 if quoted else -1
            quoted = opens and not quoted
        elif c <= RETURN and (c in (NEWLINE, RETURN)):
            line += int(c == NEWLINE)
            if not quoted:
                if i > begin:
                    count = add_row(lines_out, count, first, line - int(c == NEWLINE))
                begin = i + 1
                first = line
                cut = i + 1 if c == NEWLINE else cut
    if begin < len(text):
        count = add_row(lines_out, count, first, line - int(text[len(text) - 1] == NEWLINE))
    return count, cut


@kernel
def add_row(lines_out: Array, count: int, first: int, last: int) -> int:
    """Appends a row if it fits, and returns the new number of rows."""
    if count < len(lines_out):
        lines_out[count, 0] = first
        lines_out[count, 1] = last
    return count + 1


@kernel
def is_padding(c: int, delimiter: int) -> bool:
    """Whether a byte is a space, a tab or a carriage return that does not separate cells."""
    return (c in (SPACE, TAB, RETURN)) and c != delimiter


@kernel
def follows_padding(text: Array, begin: int, i: int, delimiter: int) -> bool:
    """Whether a cell has only spaces before the offset `i`.

    begin: the start of its row.
    """
    while i > begin and is_padding(text[i - 1], delimiter):
        i -= 1
    return i == begin or int(text[i - 1]) == delimiter


@kernel
def remove_padding(text: Array, delimiter: int, out: Array) -> int:
    """Copies rows without the spaces around their cells.

    Those inside quotes stay. Returns the size of the copy.
    """
    size = 0
    content_end = 0  # The size without the spaces that may turn out to end the cell.
    closed = -1
    quoted = False
    at_start = True
    for i in range(len(text)):
        c = text[i]
        if not quoted and is_padding(c, delimiter):
            if not at_start:
                # Arrow would end the row at a carriage return.
                out[size] = SPACE if c == RETURN else int(c)
                size += 1
            continue
        if c == QUOTE and quoted:
            quoted = False
            closed = i + 1
        elif c == QUOTE:
            quoted = at_start or i == closed
        at_start = not quoted and (c in (delimiter, NEWLINE))
        if at_start:
            size = content_end
        out[size] = c
        size += 1
        content_end = size
    return content_end
