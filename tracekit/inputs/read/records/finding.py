"""Finds the records among the lines of a log, or in a file.

Each function takes the `names` of the columns that will be asked for. They tell a header from a
title, and the records from an object that merely holds them.
"""

import re
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin
from tracekit.inputs.open.text import HEAD, head_of, read_start, read_text
from tracekit.inputs.parse.json.documents import is_indented, split_documents
from tracekit.inputs.parse.json.steps import first_names
from tracekit.inputs.parse.lines import joined_at, split_lines
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.times.looks import COLUMNS
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.mappings.rows.csv_table import read_rows
from tracekit.inputs.read.tables.arrow_table import ArrowTable
from tracekit.inputs.read.tables.dialect import BROKEN_JSON
from tracekit.inputs.read.tables.header import Header, find_header
from tracekit.inputs.read.tables.json_table import JsonTable
from tracekit.inputs.read.tables.records import RecordTable
from tracekit.inputs.read.tables.table import Needs
from tracekit.trace.columns import matching
from tracekit.trace.parquet import MAGIC, open_parquet, read_encoded_table

STARTS_OBJECT = r'^\s*\{\s*"'
OBJECT = r'(?P<object>\{\s*".*\})'
MAX_HEADER = 10_000


class Rows(NamedTuple):
    """The lines of a file, or the records of a document, and what their numbers count."""

    numbers: Int64
    texts: pa.Array
    unit: str = "line"


class TableFile(NamedTuple):
    """The records in a file, among its rows. Those of Parquet have null for their texts."""

    records: RecordTable
    rows: Rows
    is_whole: bool


def open_table(path: Path, names: Collection[str] = (), max_bytes: int = 0) -> TableFile | None:
    """Reads a file if most of it is records. Raises TracekitError if it cannot be read.

    max_bytes: how much of a text to read, if not all. Of Parquet, it takes as many cells.
    """
    if head_of(path).startswith(MAGIC):
        return _open_parquet(path, names, max_bytes)
    is_named_csv = not {".csv", ".tsv"}.isdisjoint(map(str.lower, path.suffixes))
    _, first_lines = split_lines(read_start(path, HEAD).text)
    header = find_header_in(first_lines, names, is_table=is_named_csv)
    if not header and not matching(first_lines, r'^[\s\[]*\{\s*(?:"|$)').any():
        return None

    data, is_whole = read_start(path, max_bytes) if max_bytes else (read_text(path), True)
    if not is_whole:
        data = data.rpartition(b"\n")[0] or data
    lines = Rows(*split_lines(data))
    rows = lines if header else split_records(lines, names, path.name)
    if header:
        records = read_csv_records(rows, header, names, path.name)
    elif are_objects(rows.texts):
        records = read_json_records(rows.texts, names)
    else:
        return None
    is_table = 2 * len(records.table) > np.count_nonzero(~records.is_layout)
    return TableFile(records, rows, is_whole) if is_table else None


def _open_parquet(path: Path, names: Collection[str], max_cells: int) -> TableFile:
    with open_parquet(path) as file:
        most = max_cells // max(file.metadata.num_columns, 1) + 1
        is_whole = not max_cells or file.metadata.num_rows <= most
        rows = read_encoded_table(path) if is_whole else pa.table(next(file.iter_batches(most)))
    records = read_arrow_records(rows, names, str(path))
    return TableFile(records, Rows(records.table.lines, pa.nulls(len(rows)), "row"), is_whole)


def are_objects(texts: pa.Array) -> bool:
    """Whether most lines begin like JSON objects."""
    return bool(2 * matching(texts, STARTS_OBJECT).sum() > len(texts))


def split_records(lines: Rows, names: Collection[str], at: str) -> Rows:
    """Gives each record of a JSON array, or of indented JSON, one row. Other lines stay as they are.

    A record has the number of its first line. If records share a line, they are counted instead.
    """
    keys = first_names(names)
    start = "\n".join(pc.utf8_slice_codeunits(lines.texts[:3], 0, MAX_HEADER).to_pylist())
    is_document = is_indented(start.encode()) or bool(re.match(r'\s*\[\s*\{\s*"', start))
    if not is_document and re.match(r"\s*\{.*\[\s*\{", start):
        is_page = keys or len(lines.texts) == 1
        is_document = bool(
            is_page and split_documents(lines.numbers[:1], lines.texts[:1], keys, at)
        )
    records = split_documents(lines.numbers, lines.texts, keys, at) if is_document else None
    if records is None:
        return lines
    numbers, texts = records
    texts = pc.replace_substring_regex(texts, r"\s*\n\s*", " ")
    if np.diff(numbers).all():
        return Rows(numbers, texts)
    return Rows(np.arange(1, len(texts) + 1), texts, "record")


def find_header_in(
    texts: pa.Array, names: Collection[str], *, is_table: bool = False
) -> Header | None:
    """Like `find_header`, for the lines of a log, which may be very long."""
    lines = (text.as_py()[:MAX_HEADER] for text in texts)
    return find_header(lines, names, is_table=is_table)


def read_csv_records(lines: Rows, header: Header, names: Collection[str], at: str) -> RecordTable:
    """Reads the rows below a header. Raises TracekitError TK104 or TK201 if that is bad."""
    numbers = lines.numbers
    data = joined_at(numbers[header.row :], lines.texts[header.row :])
    ledger = Ledger(at, "", data)
    needs = Needs(header.names, COLUMNS, [*header.names, *names])
    in_file = header._replace(row=int(numbers[header.row]) - 1, line=int(numbers[header.line - 1]))
    table = read_rows(data, in_file, needs, ledger)
    if not np.diff(table.lines).all():  # Carriage returns alone have split a line.
        is_split = isin(table.lines, table.lines[1:][np.diff(table.lines) == 0])
        ledger.add_many(table.lines[is_split].tolist(), "", str)
        table = table.select(~is_split)

    records = RecordTable(table, list(filter(None, table.columns)), isin(numbers, table.lines))
    is_skipped = ledger.is_skipped(numbers)
    prose = [line for some in ledger.doubtful for line in some]
    records.is_damaged = is_skipped & ~isin(numbers, prose)
    records.is_layout = ~records.is_record & ~is_skipped & (numbers >= numbers[header.row])
    records.header = header.names
    records.delimiter = header.delimiter
    return records


def read_json_records(texts: pa.Array, names: Collection[str]) -> RecordTable:
    """Reads the lines that are JSON objects, or that have one after a logger's prefix."""
    objects = texts
    is_bare = matching(texts, STARTS_OBJECT)
    if not is_bare.all():
        inner = extract_groups(texts, OBJECT).flatten()[0].cast(texts.type)
        objects = pc.if_else(is_bare, texts, inner.fill_null(""))
    table = JsonTable(np.arange(len(texts)), objects, {}, Needs(list(names), COLUMNS, names))
    extracted = table.load(names, guarded=first_names(set(names).difference(COLUMNS)))
    is_record = extracted.is_object
    is_record[list(extracted.repeated)] = False
    if not is_record.all():
        table = table.select(is_record)
    records = RecordTable(table, sorted(extracted.keys), is_record)
    records.is_damaged[~is_record] = matching(texts.filter(~is_record), BROKEN_JSON)
    return records


def read_arrow_records(rows: pa.Table, names: Collection[str], at: str) -> RecordTable:
    """Reads a table that has columns already. Raises TracekitError TK201 if it is empty."""
    table = ArrowTable(rows, at, Needs(list(names), COLUMNS, names))
    return RecordTable(table, rows.column_names, np.ones(len(rows), np.bool_))
