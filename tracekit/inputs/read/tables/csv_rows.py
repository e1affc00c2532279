"""Splits CSV into rows of strings, piece by piece. An empty cell without quotes is null."""

import re
from collections import Counter
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.spelling import letters_of
from tracekit.base.threads import parallel_stream
from tracekit.inputs.open.pieces import Piece, Text
from tracekit.inputs.parse.json.columns import BYTES_PER_STEP
from tracekit.inputs.parse.lines import after_last_line, slices
from tracekit.inputs.parse.numbers import UNIT_NAME
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import wrong_format
from tracekit.inputs.read.tables.dialect import (
    CLOSES_QUOTE,
    EMPTY_ROW,
    INSIDE_QUOTES,
    is_prose,
)
from tracekit.inputs.read.tables.header import Header
from tracekit.kernels.engine import kernels
from tracekit.trace.building.assemble import other_header
from tracekit.trace.columns import matching, numbers_of

WRONG_WIDTH = "wrong number of columns"
PROBED = 12
SAMPLE = 200
"""This many columns and rows show which column has few values."""
STAND_IN = "\x1f"
"""Takes the place of a delimiter of several bytes, which Arrow cannot use."""


def between_rows(header: Header) -> Callable[[bytes], int]:
    """Returns a function that finds where the next piece can end.

    That is after the header, and outside quotes.
    """
    above = header.line

    def cut(data: bytes) -> int:
        nonlocal above
        rest = data.split(b"\n", above)
        start = len(data) - len(rest[-1]) if len(rest) > above else len(data)
        if b'"' in data:
            kernel = kernels("text.csv_rows", len(data) // BYTES_PER_STEP)
            delimiter = ord(header.delimiter)
            no_spans = np.empty((0, 2), np.int64)
            end: int = kernel.rows(data, start, delimiter, int(header.padded), no_spans)[1]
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
    used: the further lines of cells with line breaks, and the copies of the header that
        concatenating files leaves.
    swallowed: those further lines that look like rows. A stray quote can make a cell of whole rows.
    empty: the lines that hold nothing.
    """

    wrong: list[tuple[int, str]]
    used: Int64
    swallowed: list[tuple[int, str]]
    empty: Int64


def account_for(pieces: list[OddLines], header: Header, rejects: Rejects) -> None:
    """Enters the header and the odd lines of all pieces."""
    rejects.use([header.line])
    for odd in pieces:
        rejects.use(odd.used)
        rejects.ignore(odd.empty)
        # A carriage return may have cut a row in two.
        fragments = Counter(line for line, _ in odd.wrong)
        for line, text in odd.wrong:
            if fragments[line] == 1 and is_prose(text, header.delimiter, len(header.names)):
                rejects.doubt([line])
            rejects.add(line, WRONG_WIDTH, text)
    for odd in pieces:
        for line, text in odd.swallowed:
            rejects.add(line, INSIDE_QUOTES, text.strip())


def split_table(data: bytes, header: Header, rejects: Rejects) -> tuple[pa.Table, Int64]:
    """Splits a whole text, and accounts for its odd lines. Returns and raises like `split_rows`."""
    delimiter = header.delimiter
    if not delimiter.isascii():
        table, lines = split_table(
            data.replace(delimiter.encode(), STAND_IN.encode()),
            header._replace(delimiter=STAND_IN),
            rejects,
        )
        return pa.table(
            [pc.replace_substring(cells, STAND_IN, delimiter) for cells in table], header.names
        ), lines
    split = partial(split_rows, header=header, source=rejects.source)
    pieces = Text(Path(rejects.source), data).pieces(between_rows(header))
    tables, numbers, others = zip(*parallel_stream(split, pieces), strict=True)
    account_for(list(others), header, rejects)
    return pa.concat_tables(tables), np.concatenate(numbers)


def split_rows(piece: Piece, header: Header, source: str) -> tuple[pa.Table, Int64, OddLines]:
    """Returns all cells as strings, the line of each row, and the other lines. O(bytes).

    Raises
    ------
    TracekitError: TK104 if a second header has another order, TK201 if the text is not a table.
        source: the file's name for that.
    """
    above = header.line if piece.number == 0 else 0
    start = int(concat(piece.feeds[above - 1 : above] + 1, len(piece.data))[0]) if above else 0
    if header.padded:
        piece = _without_padding(piece, start, header.delimiter)
    try:
        table, wrong = _parse(memoryview(piece.data)[start:], header)
    except MemoryError:  # Arrow's is one of its own errors too.
        raise
    except pa.ArrowException as error:
        raise wrong_format(
            Path(source), "csv", str(error).splitlines()[0], "a header and rows"
        ) from None

    lines, long_rows = _lines_of_rows(piece, header, above, start, len(table) + len(wrong))
    listed = [
        (int(lines[row]), text) for row, text in wrong.items() if not re.search(EMPTY_ROW, text)
    ]
    lines = np.delete(lines, list(wrong)) if wrong else lines
    further, swallowed = _further_lines(piece, long_rows, header)
    if header.final_delimiter:
        is_too_wide = numbers_of(table.columns[-1].is_valid().combine_chunks())
        listed += _with_texts(piece, lines[is_too_wide])
        table = table.remove_column(len(header.names)).filter(~is_too_wide)
        lines = lines[~is_too_wide]

    empty = np.empty(0, np.int64)
    if header.line != 1 or wrong or all(cells.null_count for cells in table.columns):
        empty = np.flatnonzero(matching(piece.texts(), EMPTY_ROW)) + piece.line
        empty = empty[~isin(empty, further)]
    headers = _copies_of_header(table, lines, source)
    if above and len(table):
        headers[0] |= _is_row_of_units([cells[0].as_py() or "" for cells in table.columns])
    dropped = headers | isin(lines, empty)
    if dropped.any():
        table, lines, further = (
            table.filter(~dropped),
            lines[~dropped],
            concat(further, lines[headers]),
        )
    return table, lines, OddLines(listed, further, _with_texts(piece, swallowed), empty)


def _is_row_of_units(cells: list[str]) -> bool:
    """Whether a row below the header only completes it. An event would have a name or a number."""
    filled = [cell.strip() for cell in cells if cell.strip(" -")]
    are_units = all(re.fullmatch(UNIT_NAME, cell) for cell in filled)
    return any(cells) and len(filled) < len(cells) and are_units


def _with_texts(piece: Piece, lines: Int64) -> list[tuple[int, str]]:
    texts = piece.texts().take(lines - piece.line).to_pylist() if len(lines) else []
    return list(zip(lines.tolist(), texts, strict=True))


def _without_padding(piece: Piece, start: int, delimiter: str) -> Piece:
    """Removes the spaces around the cells from an offset on."""
    spaces = " \t".replace(delimiter, "")
    if not any(space.encode() in piece.data for space in f"{spaces}\r"):
        return piece
    edge = rf"(?:^|$|[\r\n\x{ord(delimiter):02x}])"
    padding = rf"{edge}[{spaces}]|[{spaces}]{edge}|\r[^\n]"
    if not matching(slices(piece.data, np.array([start])), padding).any():
        return piece
    out = np.empty(len(piece.data), np.uint8)
    size = kernels("text.csv_rows", len(out) // BYTES_PER_STEP).remove_padding(
        piece.data[start:], ord(delimiter), out
    )
    return piece.with_data(piece.data[:start] + out[:size].tobytes())


def _parse(data: memoryview, header: Header) -> tuple[pa.Table, dict[int, str]]:
    """Returns the rows with the right number of cells, and the text of the others by position."""
    wrong: dict[int, str] = {}
    names = [*header.names, ""][: header.width]

    def handle(row: pyarrow.csv.InvalidRow) -> str:
        wrong[row.number - 2] = row.text
        return "skip"

    # With a line above them, the rows may be none, and may start with a byte-order mark that Arrow
    # would drop.
    text = b"".join([b"-\n", data, b"" if bytes(data[-1:]) == b"\n" else b"\n"])
    table = pyarrow.csv.read_csv(
        pa.BufferReader(text),
        pyarrow.csv.ReadOptions(
            use_threads=False, block_size=min(len(text), 2**31 - 1), column_names=names, skip_rows=1
        ),
        pyarrow.csv.ParseOptions(
            delimiter=header.delimiter, newlines_in_values=True, invalid_row_handler=handle
        ),
        pyarrow.csv.ConvertOptions(
            check_utf8=False,
            column_types=dict.fromkeys(names, pa.string()),
            null_values=[""],
            strings_can_be_null=True,
            quoted_strings_can_be_null=False,
        ),
    )
    return table, wrong


def _lines_of_rows(
    piece: Piece, header: Header, above: int, start: int, rows: int
) -> tuple[Int64, Int64]:
    """Returns the first line of each row, and the first and last line of those that have several.

    above, start: the lines and bytes before the first row.
    """
    spans = np.empty((rows, 2), np.int64)
    first = piece.line + above
    shares_lines = b"\r" in piece.data and piece.data.count(b"\r") > piece.data.count(b"\r\n")
    # Then no line is left to be blank or to continue a row.
    if rows == piece.lines - above and not shares_lines:
        return np.arange(first, first + rows), spans[:0]
    kernel = kernels("text.csv_rows", len(piece.data) // BYTES_PER_STEP)
    count, _ = kernel.rows(piece.data, start, ord(header.delimiter), 0, spans)
    assert count == rows, "the kernel finds the rows that Arrow finds"
    return spans[:, 0] + first, spans[spans[:, 1] > spans[:, 0]] + first


def _further_lines(piece: Piece, spans: Int64, header: Header) -> tuple[Int64, Int64]:
    """Returns the lines of long rows, except first and blank ones, and which look like rows."""
    sizes = spans[:, 1] - spans[:, 0]
    lines = np.repeat(spans[:, 1] + 1 - np.cumsum(sizes), sizes) + np.arange(sizes.sum())
    if not len(lines):
        return lines, lines
    texts = piece.texts().take(lines - piece.line)
    like_rows = numbers_of(pc.count_substring(texts, header.delimiter)) == header.width - 1
    is_filled = matching(texts, r"\S")
    return lines[is_filled], lines[is_filled & like_rows & ~matching(texts, CLOSES_QUOTE)]


def _copies_of_header(table: pa.Table, lines: Int64, source: str) -> Bool:
    """Finds the headers that concatenating files leaves.

    They are looked for in a column with few values.
    """
    is_header = np.zeros(len(table), np.bool_)
    names = [letters_of(name) for name in table.column_names]
    named = [place for place, name in enumerate(names) if name][:PROBED]
    if len(named) < 2:
        return is_header
    probe = min(
        (table.column(place) for place in named), key=lambda cells: len(cells[:SAMPLE].unique())
    )
    words = probe.unique().drop_null()
    words = words.filter(matching(words, r"\pL"))
    headings = pa.array(
        [word for word in words.to_pylist() if letters_of(word) in names], pa.string()
    )
    if not len(headings):
        return is_header

    # A value may equal a heading, so each further column narrows down the rows.
    rows = np.flatnonzero(numbers_of(pc.is_in(probe, headings).combine_chunks()))
    for place in named:
        encoded = table.column(place).take(rows).combine_chunks().fill_null("").dictionary_encode()
        is_heading = np.array(
            [letters_of(word) in names for word in encoded.dictionary.to_pylist()], np.bool_
        )
        rows = rows[is_heading[numbers_of(encoded.indices)]]
    for row in rows.tolist():
        cells = [letters_of(column[row].as_py() or "") for column in table.columns]
        if cells != names and sorted(cells) == sorted(names):
            raise other_header(f"{source}, line {lines[row]}")
        is_header[row] = cells == names
    return is_header
