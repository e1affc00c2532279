"""Makes a `DescribedLog` of a text or a table, with the records that its description asks for."""

import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.inputs.open.escape_codes import IN_JSON
from tracekit.inputs.parse.json.documents import is_indented
from tracekit.inputs.parse.json.messages import remove_from_messages
from tracekit.inputs.parse.json.steps import first_names
from tracekit.inputs.parse.lines import joined_at, split_lines
from tracekit.inputs.parse.times.looks import COLUMNS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import COUNTER
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.rows.table import without_extensions
from tracekit.inputs.read.records.finding import (
    Rows,
    find_header_in,
    read_arrow_records,
    read_csv_records,
    read_json_records,
    split_records,
)
from tracekit.inputs.read.tables.selectors import parse_members, parse_selector
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.accounts import DRAFTED


def open_rows(path: Path, mapping: MappingFile, table: pa.Table) -> tuple[DescribedLog, Ledger]:
    """Opens a table that has no text."""
    records = read_arrow_records(table, _list_columns(mapping), str(path))
    numbers = records.table.lines
    writers = Values.constant(_name_writer(path, mapping), len(numbers))
    log = DescribedLog(path.name, numbers, records.table, writers, ChunkScope(), records)
    ledger = Ledger(path.name, _name_reader(mapping), b"")
    ledger.in_rows(numbers, records.table.texts_at)
    return log, ledger


def open_lines(
    path: Path, mapping: MappingFile, data: bytes, scope: ChunkScope, writers: Values | None
) -> tuple[DescribedLog, Ledger]:
    """Opens a text. writers: the container or host of each line, if it has several."""
    lines = rows = _split(data)
    if writers is None:
        rows = _split_documents(lines, data, mapping, scope, path.name)
        writers = Values.constant(_name_writer(path, mapping), len(rows.numbers))
    else:
        writers = writers.take(np.minimum(rows.numbers, len(writers)) - 1)
    if rows is not lines:
        data = joined_at(rows.numbers, rows.texts)
    ledger = Ledger(path.name, _name_reader(mapping), data, scope=scope)
    ledger.unit = rows.unit

    log = DescribedLog(path.name, rows.numbers, rows.texts, writers, scope)
    names = [*_list_columns(mapping), *COLUMNS]
    header = find_header_in(rows.texts, set(_list_columns(mapping)) - _list_marked(mapping))
    if header and header.has_any(names):
        scope.keep.append(int(rows.numbers[header.row]))
        log = replace(log, records=read_csv_records(rows, header, names, path.name))
    elif _list_selected(mapping) and re.search(rb'" ?:', data):
        # Templates for text need only the objects that they match, so they are spared this.
        log = replace(log, records=read_json_records(rows.texts, names))
    return replace(log, header=header), ledger


def _split(data: bytes) -> Rows:
    numbers, texts = split_lines(data)
    if b"\\" in data and b"\\u001" in data:  # A single byte is far quicker to look for.
        texts = remove_from_messages(texts, IN_JSON)
    is_blank = numbers_of(pc.ascii_is_space(texts))
    if is_blank.any():
        return Rows(numbers[~is_blank], texts.filter(~is_blank))
    return Rows(numbers, texts)


def _split_documents(
    lines: Rows, data: bytes, mapping: MappingFile, scope: ChunkScope, at: str
) -> Rows:
    """Gives each record a row, unless the templates describe the lines of JSON as they are."""
    keys = [key for key in first_names(_list_selected(mapping)) if f'"{key}"'.encode() in data]
    names = set(Description(mapping.lines).references).difference(_list_marked(mapping)).union(keys)
    if not names or any(line.height > 1 for line in mapping.lines):
        return lines
    rows = split_records(lines, names, at)
    if is_indented(data) or rows.unit != lines.unit:
        scope.require_whole("JSON that is not one object per line", "write one object per line")
    return rows if scope.is_whole else lines


def _list_columns(mapping: MappingFile) -> list[str]:
    members = filter(None, (parse_members(line.template) for line in mapping.lines))
    keys = [name for selector in members for name in selector.names]
    references = Description(mapping.lines).references
    return list(dict.fromkeys([*references, *_list_selected(mapping), *keys]))


def _list_marked(mapping: MappingFile) -> set[str]:
    return {COUNTER, *(name for line in mapping.lines for name in line.placeholders)}


def _list_selected(mapping: MappingFile) -> list[str]:
    selectors = filter(None, (parse_selector(line.template) for line in mapping.lines))
    return [name for selector in selectors for name in selector.names]


def _name_writer(path: Path, mapping: MappingFile) -> str:
    names = mapping.layout.file_names
    return names.get(str(path)) or names.get(path.name) or without_extensions(path)


def _name_reader(mapping: MappingFile) -> str:
    return DRAFTED if mapping.drafted else mapping.name
