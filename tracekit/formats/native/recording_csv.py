"""CSV with the schema's column names, as written by ``convert -o run.csv`` or by a spreadsheet.

An empty cell without quotes is absent. Vector clocks, lists and transactions are JSON.
"""

from __future__ import annotations

import csv
from pathlib import Path
from typing import Any

import numpy as np
import orjson
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv
from numpy.typing import NDArray

from tracekit.errors import TracekitError
from tracekit.formats.accounting import Ledger
from tracekit.formats.format import Format
from tracekit.formats.native.json_clocks import Clocks
from tracekit.formats.native.json_values import TRANSACTION, Objects, Values, quote
from tracekit.formats.native.log_metadata import Metadata
from tracekit.formats.text import (
    CLOSES_QUOTE,
    INSIDE_QUOTES,
    Clues,
    constant,
    first_line,
    is_prose,
    offsets_of,
    read_bytes,
    wrong_format,
)
from tracekit.trace.assemble import assemble, other_header, repeated_column
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow, numbers_of
from tracekit.trace.join import as_log
from tracekit.trace.schema import FIELD, KINDS, Type
from tracekit.trace.trace import CSV_METADATA, Trace
from tracekit.vocabulary import domain_fields

NAME = "tracekit-csv"
EXAMPLE = "process,kind,message,lamport\nn1,send,7,1"
WRONG_WIDTH = "the row has not as many cells as the header"
INTEGER = r"^-?(0|[1-9][0-9]{0,18})$"
NUMBER = r"^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?$|^-?inf$|^nan$"


def can_read(path: Path, head: bytes) -> bool:
    """Whether the header has the required columns, and the first row, if any, has a known kind."""
    lines = head.decode("utf-8", "replace").removeprefix("\ufeff").split("\n", 2)
    try:
        names, *rest = csv.reader(lines[:2])
    except (csv.Error, ValueError):
        return False
    if "process" not in names or "kind" not in names:
        return False
    cells = rest[0] if rest else []
    place = names.index("kind")
    return len(lines) < 3 or len(cells) <= place or cells[place] in KINDS


def read(path: Path) -> list[Trace]:
    """Reads the file's execution. O(bytes).

    If neither the schema nor a domain gives a column's type, it is inferred from all cells: numbers, booleans, JSON
    lists, or else strings.

    Raises
    ------
    TracekitError: TK201 if the file is not such a table, TK106 if nothing names the components of list clocks.
    """
    data = read_bytes(path)
    rejects = Ledger(path.name, NAME, data)
    table, lines = _without_headers(*_table(path, data, rejects), rejects)
    metadata = Metadata(str(path), rejects)
    if CSV_METADATA in table.column_names:
        _read_metadata(table[CSV_METADATA], lines, metadata)
        table = table.drop_columns([CSV_METADATA])
    columns: dict[str, AnyColumn] = {}
    clocks: Clocks | None = None
    for name, cells in zip(table.column_names, table.columns, strict=True):

        def bad(row: int, value: Any, name: str = name) -> None:
            rejects.add(int(lines[row]), f"{name}: a value of another type", quote(value), name)

        if name == "vclock":
            clocks = Clocks(bad)
            clocks.add(_parse_cells(cells, bad))
        else:
            columns[name] = _column(name, cells, bad)
    processes: list[str] = []
    if clocks is not None:
        processes = clocks.components([], columns["process"])
        column = clocks.column(processes, str(path))
        columns |= {"vclock": column} if processes else {}
    if not {"source", "line"} & columns.keys():
        columns |= {"source": constant(path.name, len(lines)), "line": Column(lines)}
    trace = assemble(columns, at=str(path), path=str(path), processes=processes, run=metadata.run, complete=False)
    return [as_log(metadata.add_history(rejects.close(trace, Clues(by_words=True), rows=lines)))]


def _read_metadata(cells: pa.ChunkedArray, lines: NDArray[np.int64], metadata: Metadata) -> None:
    """Reads what ``convert`` notes in a column of its own if the verdict depends on it."""
    for row in np.flatnonzero(numbers_of(cells.is_valid().combine_chunks())).tolist():
        try:
            metadata.begin(dict(orjson.loads(cells[row].as_py())), int(lines[row]))
        except (ValueError, TypeError):
            raise TracekitError(
                "TK107", f"the column {CSV_METADATA} is damaged", at=f"{metadata.at}, line {lines[row]}",
                want="a JSON object", help="convert the original log again",
            ) from None  # fmt: skip


def _without_headers(table: pa.Table, lines: NDArray[np.int64], rejects: Ledger) -> tuple[pa.Table, NDArray[np.int64]]:
    """Removes the copies of the header that concatenating files leaves. Raises TracekitError TK104 if one differs."""
    names, header = table.column_names, np.zeros(len(table), np.bool_)
    candidates = pc.is_in(table["kind"], pa.array(names)).combine_chunks()
    for row in np.flatnonzero(numbers_of(candidates)).tolist():
        cells = [column[row].as_py() or "" for column in table.columns]
        if cells != names and sorted(cells) == sorted(names):
            raise other_header(f"{rejects.source}, line {lines[row]}")
        header[row] = cells == names
    rejects.use([1, *lines[header]])
    return (table.filter(~header), lines[~header]) if header.any() else (table, lines)


def _table(path: Path, data: bytes, rejects: Ledger) -> tuple[pa.Table, NDArray[np.int64]]:
    """Returns all cells as strings, and the line number of each row."""
    bad: list[tuple[int, str]] = []

    def handle(row: pyarrow.csv.InvalidRow) -> str:
        bad.append((row.number, row.text))
        return "skip"

    try:
        header = next(csv.reader([data.split(b"\n", 1)[0].decode()]), [])
    except csv.Error:
        header = []
    if "process" not in header or "kind" not in header:
        raise wrong_format(path, NAME, first_line(data), f"a table such as\n{EXAMPLE}")
    if len(set(header)) != len(header):
        raise repeated_column(next(name for name in header if header.count(name) > 1), f"{path}, line 1", "TK201")
    try:
        table = pyarrow.csv.read_csv(
            pa.BufferReader(data),
            pyarrow.csv.ReadOptions(use_threads=False),
            pyarrow.csv.ParseOptions(newlines_in_values=True, invalid_row_handler=handle),
            pyarrow.csv.ConvertOptions(
                column_types=dict.fromkeys(header, pa.string()), null_values=[""], strings_can_be_null=True,
                quoted_strings_can_be_null=False,
            ),
        )  # fmt: skip
    except pa.ArrowException as error:
        raise wrong_format(path, NAME, str(error).splitlines()[0], f"a table such as\n{EXAMPLE}") from None
    lines = _lines(data)
    kept = np.ones(len(lines), np.bool_)
    for number, text in bad:
        if number is not None and 2 <= number <= len(lines) + 1:
            kept[number - 2] = False
            rejects.doubt([int(lines[number - 2])] if is_prose(text, ",", len(header)) else [])
            rejects.add(int(lines[number - 2]), WRONG_WIDTH, text)
    if b'"' in data:
        _account_for_long_rows(lines, len(header), rejects)
    lines = lines[kept]
    return table, lines if len(lines) == len(table) else np.arange(2, len(table) + 2)


def _account_for_long_rows(starts: NDArray[np.int64], columns: int, rejects: Ledger) -> None:
    """Enters the further lines of cells with line breaks. A stray quote can make such a cell of whole rows."""
    rejects.use([1])
    rejects.use(starts)
    rows = rejects.unexplained(rf"^(?:[^,]*,){{{min(columns - 1, 1000)}}}", unless=CLOSES_QUOTE)
    rejects.use(rejects.unexplained(r"\S"))
    rejects.add_many(rows.tolist(), INSIDE_QUOTES, lambda k: rejects.texts[int(rows[k]) - 1].as_py().strip())


def _lines(data: bytes) -> NDArray[np.int64]:
    """Returns the line on which each row after the header starts. Blank lines are not rows."""
    text = np.frombuffer(data, np.uint8)
    feeds = offsets_of(b"\n", data)
    outside = np.cumsum(text == 34)[feeds] % 2 == 0 if len(feeds) else np.zeros(0, np.bool_)
    starts = np.concatenate([[0], feeds[outside] + 1])
    ends = np.append(feeds[outside], len(text))
    numbers = np.concatenate([[0], np.flatnonzero(outside) + 1]) + 1
    blank = (ends <= starts) | ((ends == starts + 1) & (text[np.minimum(starts, len(text) - 1)] == 13))
    lines: NDArray[np.int64] = numbers[~blank][1:].astype(np.int64)
    return lines


def _column(name: str, cells: pa.ChunkedArray, bad: Any) -> AnyColumn:
    field = FIELD.get(name) or domain_fields().get(name)
    if name == "txn":
        transactions = Objects(TRANSACTION, bad)
        transactions.add(_parse_cells(cells, bad))
        return transactions.column()
    if field is not None and field.type is Type.TEXT:
        return from_arrow(cells)
    if field is None or field.type is Type.TEXT_OR_INT:
        return _infer_column(cells, only_integers=field is not None)
    values = Values(field.type.value, bad)
    values.add(_parse_cells(cells, bad))
    return values.column()


def _infer_column(cells: pa.ChunkedArray, only_integers: bool) -> AnyColumn:
    """Tries integers, then floats, booleans and lists unless `only_integers`, and falls back to strings."""
    if cells.null_count == len(cells):
        return from_arrow(cells)
    kinds = [(INTEGER, pa.int64())]
    if not only_integers:
        kinds += [(NUMBER, pa.float64()), ("^(true|false)$", pa.bool_())]
    for expression, kind in kinds:
        if pc.all(pc.match_substring_regex(cells, expression)).as_py():
            try:
                return from_arrow(cells.cast(kind))
            except pa.ArrowException:
                continue  # a number does not fit in 64 bits
    if not only_integers and pc.all(pc.match_substring_regex(cells, r"^\[.*\]$")).as_py():
        wrong: list[int] = []
        values = Values(None, lambda row, value: wrong.append(row))
        values.add(_parse_cells(cells, lambda row, value: wrong.append(row)))
        if not wrong and isinstance(column := values.column(), ListColumn):
            return column
    return from_arrow(cells)


def _parse_cells(cells: pa.ChunkedArray, bad: Any) -> list[Any]:
    """Parses cells as JSON. Empty cells give None, and NaN and infinities give strings."""
    parsed: list[Any] = []
    for row, text in enumerate(cells.to_pylist()):
        try:
            parsed.append(None if text is None else _WORDS[text] if text in _WORDS else orjson.loads(text))
        except ValueError:
            parsed.append(None)
            bad(row, text)
    return parsed


_WORDS = {"nan": "NaN", "inf": "Infinity", "-inf": "-Infinity"}


FORMAT = Format(
    name=NAME,
    summary="CSV with the schema's columns (process, kind, ...); others through a mapping file",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
