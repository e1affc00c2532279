"""CSV with the schema's column names, as written by ``convert -o run.csv`` or by a spreadsheet.

An empty cell without quotes is absent. Vector clocks, lists and transactions are JSON.
"""

from collections.abc import Callable
from functools import partial
from itertools import islice, takewhile
from pathlib import Path
from typing import Any, cast

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import exact_json, spreadsheet
from tracekit.base.arrays import Int64
from tracekit.base.nesting import parse_json
from tracekit.base.threads import parallel_map, parallel_stream
from tracekit.errors import TracekitError
from tracekit.inputs.open.pieces import Piece, Text
from tracekit.inputs.open.text import first_line, read_start, read_text
from tracekit.inputs.parse.columns import constant
from tracekit.inputs.parse.json import cells as json_cells
from tracekit.inputs.parse.json.cells import Cells
from tracekit.inputs.parse.json.columns import BYTES_PER_STEP, narrow
from tracekit.inputs.parse.lines import text_lines, with_line_feeds
from tracekit.inputs.parse.numbers import (
    Notation,
    are_rounded_together,
    parse_integers,
    without_separators,
)
from tracekit.inputs.parse.times.dates import NO_TIME
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.native.json_clocks import Clocks, build_columns
from tracekit.inputs.read.formats.native.json_values import (
    TRANSACTION,
    Batch,
    Objects,
    Values,
    quote,
)
from tracekit.inputs.read.formats.native.log_metadata import Metadata, NativeLog
from tracekit.inputs.read.tables.cells import plain_integers
from tracekit.inputs.read.tables.csv_rows import (
    OddLines,
    account_for,
    between_rows,
    split_rows,
)
from tracekit.inputs.read.tables.header import SAMPLE, Header, cells_of, find_header
from tracekit.trace.building.assemble import assemble, validate_columns
from tracekit.trace.building.cell_types import with_printed_ids
from tracekit.trace.building.printed import parse_plain_clocks, parse_printed
from tracekit.trace.building.steps import parse_printed_steps
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import (
    AnyColumn,
    Column,
    ListColumn,
    from_arrow,
    is_list,
    matching,
    numbers_of,
)
from tracekit.trace.schema import FIELD, KINDS, NUMERIC, REQUIRED, Type
from tracekit.trace.tables.arrow_types import schema_spelling
from tracekit.trace.tables.row_order import in_written_order
from tracekit.trace.trace import (
    CSV_ESCAPED,
    CSV_METADATA,
    DIGITS,
    OUTCOME_WORD,
    SAME_LINE,
    TIME_IS,
    VALUE_SPELLING,
    Trace,
    csv_metadata_columns,
)
from tracekit.trace.values.long_integers import digit_columns, may_be_rounded
from tracekit.vocabulary import domain_fields, find_field

NAME = "tracekit-csv"
EXAMPLE = "process,kind,message,lamport\nn1,send,7,1"
OWN_COLUMNS = (CSV_ESCAPED, CSV_METADATA, OUTCOME_WORD, SAME_LINE, TIME_IS)
MAX_HEADER = 1 << 20
INTEGER = r"^-?(0|[1-9][0-9]{0,18})$"
NUMBER = r"^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?$|^-?inf$|^nan$"

Field = Values | Objects | Clocks
Bad = Callable[[int, Any], object]


def can_read(path: Path, head: bytes) -> bool:
    """Whether a header has the required columns, and the first row, if any, has a known kind."""
    head = with_line_feeds(head)
    header = find_own_header(head)
    if header is None:
        return False
    rest = head.decode("utf-8", "replace").split("\n", header.line + 1)[header.line :]
    cells = cells_of(rest[0], header.delimiter) if rest else []
    place = header.names.index("kind")
    return len(rest) < 2 or len(cells) <= place or cells[place].strip().lower() in ("", "-", *KINDS)


def find_own_header(data: bytes) -> Header | None:
    """Returns the header if it has the required columns."""
    header = find_header(text_lines(data), REQUIRED, is_table=True)
    if header is None:
        return None
    names = schema_spelling(header.names, [*FIELD, *domain_fields(), *OWN_COLUMNS])
    if CSV_ESCAPED in names:
        names = spreadsheet.unescape(pa.array(names)).to_pylist()
    if not set(REQUIRED) <= set(names):
        return None
    text, *rows = islice(text_lines(data), header.row, header.row + SAMPLE)
    return header._replace(names=names, padded=_is_padded(text, rows, header.delimiter, names))


def _is_padded(header: str, rows: list[str], delimiter: str, names: list[str]) -> bool:
    """Whether a table has spaces where they cannot be data.

    Most writers do not quote a value that ends in one.
    """
    cells = cells_of(header, delimiter, keep_padding=True)
    for row in rows:
        by_name = zip(names, cells_of(row, delimiter, keep_padding=True), strict=False)
        cells += [
            cell for name, cell in by_name if name in ("kind", "f") and cell.strip(' "').isalpha()
        ]
    return any(cell != cell.strip() for cell in cells)


def read(path: Path) -> list[Trace]:
    """Reads the file's execution. O(bytes).

    If neither the schema nor a domain gives a column's type, it is inferred from all cells:
    numbers, booleans, JSON lists, or else strings.

    Raises
    ------
    TracekitError: TK201 if the file is not such a table, TK106 if nothing names the components of
        list clocks.
    """
    return [in_written_order(read_chunk(path, ChunkScope()).whole())]


def read_chunk(path: Path, scope: ChunkScope) -> NativeLog:
    """Reads a file that holds the header and some rows of a table.

    Raises TracekitError like `read`.
    """
    header, text = _open(path)
    scope.keep.append(header.line)
    rejects = Ledger(path.name, NAME, text, scope=scope)
    problems = {name: list[tuple[int, str]]() for name in _column_names(header)}
    fields = {name: _collector(name, partial(_note, found)) for name, found in problems.items()}
    lines = _read_rows(text, header, fields, rejects)
    metadata = Metadata(str(path), rejects)
    clocks = {
        name: field for name in VECTORS if isinstance(field := fields.pop(name, None), Clocks)
    }
    build = partial(_columns, fields, text.size)
    names = list(fields)
    built = (parallel_map if text.size >= json_cells.BULK_FROM else map)(build, names)
    columns = {name: column for of_field in built for name, column in of_field.items()}
    columns.pop(CSV_ESCAPED, None)
    if not scope.is_chunked:  # Chunks might decide differently.
        columns = with_printed_ids(columns, find_field)
    pieces = [columns.pop(name) for name in takewhile(columns.__contains__, csv_metadata_columns())]
    if pieces:
        _read_metadata(cast(list[Column], pieces), lines, metadata)
    _skip_values(problems, lines, rejects)
    processes, vectors = build_columns(clocks, metadata.processes, columns["process"], str(path))
    columns |= vectors
    _skip_values(problems, lines, rejects)
    text.release()
    has_own_lines = bool({"source", "line"} & columns.keys())
    if not has_own_lines:
        columns |= {"source": constant(path.name, len(lines)), "line": Column(lines)}
    trace = assemble(
        columns,
        at=str(path),
        path=str(path),
        processes=processes,
        run=metadata.run,
        complete=False,
        find_field=find_field,
        is_part=scope.is_chunked,
    )
    trace = rejects.close(trace, Clues(by_words=True), rows=lines)
    return NativeLog(trace, metadata, lines, has_own_lines, is_closed=False)


def _open(path: Path) -> tuple[Header, Text]:
    """Returns the header and the text.

    Raises TracekitError TK201 if there is no header, or it repeats a name.
    """
    head = read_start(path, MAX_HEADER, finish_line=True).text
    header = find_own_header(with_line_feeds(head))
    if header is None:
        raise wrong_format(path, NAME, first_line(head), f"a table such as\n{EXAMPLE}")
    validate_columns(_column_names(header), f"{path}, line {header.line}", "TK201")
    has_only_returns = b"\n" not in head and b"\r" in head
    return header, Text(path, with_line_feeds(read_text(path)) if has_only_returns else None)


def _column_names(header: Header) -> list[str]:
    return [name or f"column {place}" for place, name in enumerate(header.names, 1)]


def _read_rows(text: Text, header: Header, fields: dict[str, Field], rejects: Ledger) -> Int64:
    """Adds all rows to the fields, and returns their lines."""

    def split(piece: Piece) -> tuple[list[tuple[pa.Array, Any]], Int64, OddLines]:
        table, lines, odd = split_rows(piece, header, rejects.source)
        columns = [
            cells.chunk(0) if cells.num_chunks == 1 else cells.combine_chunks()
            for cells in table.columns
        ]
        if CSV_ESCAPED in header.names:
            columns = [spreadsheet.unescape(cells) for cells in columns]
        pairs = zip(fields.values(), columns, strict=True)
        return [(cells, _convert(field, cells, text.size)) for field, cells in pairs], lines, odd

    numbers = []
    others = []
    for columns, lines, odd in parallel_stream(split, text.pieces(between_rows(header))):
        numbers.append(narrow(lines))
        others.append(odd)
        for field, (cells, batch) in zip(fields.values(), columns, strict=True):
            if batch is None and isinstance(field, Values) and field.want in NUMERIC:
                _add_numbers(field, cells, header.notation)
            else:
                _add(field, cells, batch)
    account_for(others, header, rejects)
    return np.concatenate(numbers, dtype=np.int64)


def _note(problems: list[tuple[int, str]], row: int, value: Any) -> None:
    problems.append((row, quote(value)))


def _skip_values(problems: dict[str, list[tuple[int, str]]], lines: Int64, rejects: Ledger) -> None:
    """Moves the values that could not be read to the ledger, column by column."""
    for name, found in problems.items():
        for row, text in found:
            rejects.add(int(lines[row]), f"{name} has a value of the wrong type", text, name)
        found.clear()


def _read_metadata(pieces: list[Column], lines: Int64, metadata: Metadata) -> None:
    """Reads what ``convert`` notes in columns of its own if the verdict depends on it."""
    cells = pieces[0]
    has_text = cells.filled
    if cells.texts is not None:  # Some programs quote every cell, even an empty one.
        has_text = has_text & (cells.array != cells.code(""))
    for row in np.flatnonzero(has_text).tolist():
        text = "".join(str(piece.at(row) or "") for piece in pieces)
        try:
            metadata.begin(dict(parse_json(text.encode())), int(lines[row]))
        except ValueError, TypeError:
            raise TracekitError(
                "TK107",
                f"the column {CSV_METADATA} is damaged",
                at=f"{metadata.at}, line {lines[row]}",
                want="a JSON object",
                help="convert the original log again",
            ) from None


def _type(name: str) -> Type | None:
    field = find_field(name)
    if name == VALUE_SPELLING or name.startswith(CSV_METADATA) or name.endswith(DIGITS):
        return Type.TEXT
    if field is None:
        return None
    return field.type


def _collector(name: str, bad: Bad) -> Field:
    """Returns what collects a column.

    One of unknown type is collected as integers or strings, and then inferred.
    """
    if name in VECTORS:
        return Clocks(bad)
    if name == "txn":
        return Objects(TRANSACTION, bad)
    return Values((_type(name) or Type.TEXT_OR_INT).value, bad, is_time=name.endswith("_ns"))


def _convert(field: Field, cells: pa.Array, size: int) -> Any:
    """Converts cells in bulk for `_add`, or returns None.

    size: that of the file.
    """
    want = field.want if isinstance(field, Values) else None
    may_be_integers = want in (Type.INT, Type.NUMBER, Type.TEXT_OR_INT)
    if may_be_integers and (numbers := plain_integers(cells)) is not None:
        return Batch(_narrowed(numbers))
    if want in (Type.INT, Type.NUMBER):
        return None
    if want in (Type.TEXT, Type.TEXT_OR_INT):
        encoded = cells.dictionary_encode()
        return Batch(
            pa.DictionaryArray.from_arrays(
                _narrowed(encoded.indices), encoded.dictionary, safe=False
            )
        )
    values = (
        Cells.in_strings(cells, size // BYTES_PER_STEP) if size >= json_cells.BULK_FROM else None
    )
    if values is None and isinstance(field, Clocks) and matching(cells[:1000], r"^\[").any():
        clocks = parse_plain_clocks(cells)
        return clocks if clocks is not None and is_list(clocks.type) else None
    return None if values is None else field.convert(values)


def _add(field: Field, cells: pa.Array, batch: Any) -> None:
    """Adds what `_convert` has returned, or else parses the cells one by one."""
    if batch is not None:
        field.extend(batch)
        return
    parsed = []
    needs_care = matching(cells, exact_json.UNUSUAL_NUMBER).tolist()
    for row, text in enumerate(cells.to_pylist()):
        try:
            parsed.append(_parse_cell(field, text, needs_care[row]) if text else None)
        except ValueError, RecursionError:
            parsed.append(None)
            field.bad(field.count + row, text)
    field.add(parsed)


def _parse_cell(field: Field, text: str, needs_care: bool) -> Any:
    """Parses JSON, or a list or a map as another tool prints it. Raises ValueError."""
    if isinstance(field, Values) and field.want == Type.TEXTS and text != "null":
        return parse_printed(text, str)
    try:
        value = parse_json(_WORDS.get(text, text).encode())
    except ValueError:
        return parse_printed_steps(text) if isinstance(field, Objects) else parse_printed(text)
    return exact_json.loads(text) if needs_care else value


def _add_numbers(field: Values, cells: pa.Array, notation: Notation | None) -> None:
    """Adds numbers that are not plainly written."""
    is_absent = pc.match_substring_regex(cells, f"^$|{NO_TIME}" if field.is_time else "^$|^null$")
    cells = pc.if_else(is_absent, None, cells)
    cells = without_separators(cells, notation)
    if are_rounded_together(cells.drop_null().unique(), len(cells) - cells.null_count):
        field.is_time = False  # Then numbers that lack digits are skipped.
    if field.want == Type.FLOAT or (numbers := parse_integers(cells)) is None:
        field.add(cells.to_pylist())
    else:
        field.extend(Batch(numbers))


def _narrowed(numbers: pa.Array) -> pa.Array:
    values = narrow(numbers_of(numbers))
    return pa.Array.from_buffers(
        pa.from_numpy_dtype(values.dtype), len(values), [numbers.buffers()[0], pa.py_buffer(values)]
    )


def _columns(fields: dict[str, Field], size: int, name: str) -> dict[str, AnyColumn]:
    """Builds the column of a field and any that has its digits, and lets go of its batches."""
    field = fields.pop(name)
    assert not isinstance(field, Clocks), "clocks need their components"
    written = field.column()
    column = _with_inferred_type(written, _type(name), size)
    if column is not written and may_be_rounded(column):
        return {name: column, **digit_columns(name, written)}
    return {name: column}


def _with_inferred_type(column: AnyColumn, kind: Type | None, size: int) -> AnyColumn:
    """Converts strings to the type that they all spell, if the schema's `kind` allows it."""
    if kind not in (None, Type.TEXT_OR_INT) or not isinstance(column, Column) or not column.texts:
        return column
    if column.mask is None:
        texts = column.texts
    else:
        texts = pa.concat_arrays([column.texts, pa.nulls(1, pa.string())])
    inferred = _infer_column(texts, only_integers=kind is not None, size=size)
    if inferred is None:
        return column
    return inferred.take(np.where(column.filled, column.array, len(texts) - 1))


def _infer_column(cells: pa.Array, only_integers: bool, size: int) -> AnyColumn | None:
    """Tries integers, then floats, booleans and lists unless `only_integers`.

    Returns None if the cells are strings.
    """
    kinds = [(INTEGER, pa.int64())]
    if not only_integers:
        kinds += [(NUMBER, pa.float64()), ("^(true|false)$", pa.bool_())]
    for expression, kind in kinds:
        if _all_match(cells, expression):
            try:
                return from_arrow(cells.cast(kind))
            except pa.ArrowException:
                continue  # a number does not fit in 64 bits
    if not only_integers and _all_match(cells, r"(?s)^\[.*\]$"):
        wrong: list[int] = []
        values = Values(None, lambda row, value: wrong.append(row))
        _add(values, cells, _convert(values, cells, size))
        if not wrong and isinstance(column := values.column(), ListColumn):
            return column
    return None


def _all_match(cells: pa.Array, expression: str) -> bool:
    return all(
        pc.all(pc.match_substring_regex(some, expression)).as_py() for some in (cells[:1], cells)
    )


_WORDS = {"TRUE": "true", "True": "true", "FALSE": "false", "False": "false"}


FORMAT = Format(
    name=NAME,
    summary="CSV with tracekit's columns (process, kind, ...); other CSV files need a mapping",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
