"""Splits a CSV file with the schema's columns into rows of strings, piece by piece."""

from __future__ import annotations

import csv
import re
from collections.abc import Callable
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv

from tracekit.base import spreadsheet
from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.spelling import letters_of
from tracekit.formats.accounting import Ledger
from tracekit.formats.json_columns import BYTES_PER_STEP
from tracekit.formats.pieces import Piece, after_last_line
from tracekit.formats.text import (
    CLOSES_QUOTE,
    DELIMITERS,
    EMPTY_ROW,
    INSIDE_QUOTES,
    MAX_TITLE_LINES,
    first_lines,
    is_prose,
)
from tracekit.kernels.engine import kernels
from tracekit.trace.arrow_types import schema_spelling
from tracekit.trace.assemble import other_header
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.schema import FIELD, REQUIRED
from tracekit.trace.trace import CSV_ESCAPED
from tracekit.vocabulary import domain_fields

WRONG_WIDTH = "wrong number of columns"
MAX_HEADER = 1 << 20


class Header(NamedTuple):
    """The row of headings, in the schema's spelling. `line` counts from 1, and `padded` means spaces around cells."""

    line: int
    delimiter: str
    names: list[str]
    padded: bool


def find_header(data: bytes, limit: int = MAX_HEADER) -> Header | None:
    """Returns the first row that has the required columns. It may be below a title. limit: the bytes to look at."""
    for number, line in enumerate(first_lines(data[:limit], MAX_TITLE_LINES), 1):
        text = line.decode("utf-8", "replace").removeprefix("\ufeff")
        for delimiter in DELIMITERS if "process" in text.lower() else ():
            cells = cells_of(text, delimiter)
            if not set(REQUIRED) <= set(map(letters_of, cells)):
                continue
            names = schema_spelling([cell.strip() for cell in cells], [*FIELD, *domain_fields(), CSV_ESCAPED])
            if CSV_ESCAPED in names:
                names = spreadsheet.unescape(pa.array(names)).to_pylist()
            if set(REQUIRED) <= set(names):
                return Header(number, delimiter, names, any(cell != cell.strip() for cell in cells))
    return None


def cells_of(line: str, delimiter: str) -> list[str]:
    """Splits one line."""
    try:
        return next(csv.reader([line], delimiter=delimiter), [])
    except csv.Error:
        return []


def between_rows(header: Header) -> Callable[[bytes], int]:
    """Returns a function that finds where the next piece can end: after the header, and outside quotes."""
    above = header.line

    def cut(data: bytes) -> int:
        nonlocal above
        start = len(data) - len(rest[-1]) if len(rest := data.split(b"\n", above)) > above else len(data)
        if b'"' in data:
            kernel = kernels("csv_rows", len(data) // BYTES_PER_STEP)
            end: int = kernel.rows(data, start, ord(header.delimiter), np.empty((0, 2), np.int64))[1]
        else:
            end = after_last_line(data) if start < len(data) else 0
        above = 0 if end else above
        return end

    return cut


class OddLines(NamedTuple):
    """What a piece has apart from its rows.

    Attributes
    ----------
    wrong: the line and the text of each row with the wrong number of cells.
    used: the further lines of cells with line breaks, and the copies of the header that concatenating files leaves.
    swallowed: those further lines that look like rows. A stray quote can make a cell of whole rows.
    empty: the lines that hold nothing.
    """

    wrong: list[tuple[int, str]]
    used: Int64
    swallowed: Int64
    empty: Int64


def account_for(pieces: list[OddLines], header: Header, rejects: Ledger) -> None:
    """Enters the header and the odd lines of all pieces."""
    rejects.use([header.line])
    for odd in pieces:
        rejects.use(odd.used)
        rejects.ignore(odd.empty)
        for line, text in odd.wrong:
            rejects.doubt([line] if is_prose(text, header.delimiter, len(header.names)) else [])
            rejects.add(line, WRONG_WIDTH, text)
    rows = np.concatenate([odd.swallowed for odd in pieces])
    if len(rows):
        texts = rejects.take(rows - 1)
        rejects.add_many(rows.tolist(), INSIDE_QUOTES, lambda k: texts[k].as_py().strip())


def split_rows(piece: Piece, header: Header, source: str) -> tuple[pa.Table, Int64, OddLines]:
    """Returns all cells as strings, the line of each row, and the other lines. O(bytes).

    Raises
    ------
    TracekitError: TK104 if a second header has another order. source: the file's name for that.
    ArrowException: if the text is not a table.
    """
    above = header.line if piece.number == 0 else 0
    start = int(np.append(piece.feeds[above - 1 : above] + 1, len(piece.data))[0]) if above else 0
    table, wrong = _parse(memoryview(piece.data)[start:], header)
    lines, long_rows = _lines_of_rows(piece, header, above, start, len(table) + len(wrong))
    listed = [(int(lines[row]), text) for row, text in wrong.items() if not re.search(EMPTY_ROW, text)]
    lines = np.delete(lines, list(wrong)) if wrong else lines
    further, swallowed = _further_lines(piece, long_rows, header)
    if header.padded:
        table = pa.table([_trimmed(column) for column in table.columns], header.names)
    if CSV_ESCAPED in header.names:
        table = pa.table([spreadsheet.unescape(column) for column in table.columns], header.names)
    empty = np.empty(0, np.int64)
    if header.line > 1 or wrong or table["kind"].null_count:
        empty = np.flatnonzero(matching(piece.texts(), EMPTY_ROW)) + piece.line
        empty = empty[~isin(empty, further)]
    headers = _copies_of_header(table, lines, source)
    if (dropped := headers | isin(lines, empty)).any():
        table, lines, further = table.filter(~dropped), lines[~dropped], np.append(further, lines[headers])
    return table, lines, OddLines(listed, further, swallowed, empty)


def _parse(data: memoryview, header: Header) -> tuple[pa.Table, dict[int, str]]:
    """Returns the rows that have the right number of cells, and the text of the others by their position."""
    wrong: dict[int, str] = {}

    def handle(row: pyarrow.csv.InvalidRow) -> str:
        wrong[row.number - 2] = row.text
        return "skip"

    # With a line above them, the rows may be none, and may start with a byte-order mark that Arrow would drop.
    text = b"".join([b"-\n", data, b"" if bytes(data[-1:]) == b"\n" else b"\n"])
    table = pyarrow.csv.read_csv(
        pa.BufferReader(text),
        pyarrow.csv.ReadOptions(
            use_threads=False, block_size=min(len(text), 2**31 - 1), column_names=header.names, skip_rows=1
        ),
        pyarrow.csv.ParseOptions(delimiter=header.delimiter, newlines_in_values=True, invalid_row_handler=handle),
        pyarrow.csv.ConvertOptions(
            check_utf8=False, column_types=dict.fromkeys(header.names, pa.string()), null_values=[""],
            strings_can_be_null=True, quoted_strings_can_be_null=False,
        ),
    )  # fmt: skip
    return table, wrong


def _lines_of_rows(piece: Piece, header: Header, above: int, start: int, rows: int) -> tuple[Int64, Int64]:
    """Returns the first line of each row, and the first and last line of those that have several.

    above, start: the lines and bytes before the first row.
    """
    spans, first = np.empty((rows, 2), np.int64), piece.line + above
    shares_lines = b"\r" in piece.data and piece.data.count(b"\r") > piece.data.count(b"\r\n")
    if rows == piece.lines - above and not shares_lines:  # Then no line is left to be blank or to continue a row.
        return np.arange(first, first + rows), spans[:0]
    kernel = kernels("csv_rows", len(piece.data) // BYTES_PER_STEP)
    count, _ = kernel.rows(piece.data, start, ord(header.delimiter), spans)
    assert count == rows, "the kernel finds the rows that Arrow finds"
    return spans[:, 0] + first, spans[spans[:, 1] > spans[:, 0]] + first


def _trimmed(cells: pa.ChunkedArray) -> pa.ChunkedArray:
    cells = pc.utf8_trim_whitespace(cells)
    return pc.if_else(pc.equal(cells, ""), None, cells)


def _further_lines(piece: Piece, spans: Int64, header: Header) -> tuple[Int64, Int64]:
    """Returns the lines of long rows, except first and blank ones, and those of them that look like rows."""
    sizes = spans[:, 1] - spans[:, 0]
    lines = np.repeat(spans[:, 1] + 1 - np.cumsum(sizes), sizes) + np.arange(sizes.sum())
    if not len(lines):
        return lines, lines
    texts, delimiter = piece.texts().take(lines - piece.line), re.escape(header.delimiter).replace("\\\t", "\\t")
    like_rows = matching(texts, rf"^(?:[^{delimiter}]*{delimiter}){{{min(len(header.names) - 1, 1000)}}}")
    is_filled = matching(texts, r"\S")
    return lines[is_filled], lines[is_filled & like_rows & ~matching(texts, CLOSES_QUOTE)]


def _copies_of_header(table: pa.Table, lines: Int64, source: str) -> Bool:
    names, is_header = table.column_names, np.zeros(len(table), np.bool_)
    kinds = pc.unique(table["kind"])
    kinds = kinds.filter(pc.is_in(pc.utf8_lower(kinds), pa.array([name.lower() for name in names])))
    for row in np.flatnonzero(numbers_of(pc.is_in(table["kind"], kinds).combine_chunks())) if len(kinds) else ():
        cells = schema_spelling([column[row].as_py() or "" for column in table.columns], names)
        if cells != names and sorted(cells) == sorted(names):
            raise other_header(f"{source}, line {lines[row]}")
        is_header[row] = cells == names
    return is_header
