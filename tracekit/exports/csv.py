"""Writes CSV with the schema's columns. Values that CSV cannot express are written as JSON."""

import json
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import BinaryIO, cast

import numpy as np
import pyarrow as pa
import pyarrow.csv

from tracekit.base import spreadsheet
from tracekit.exports.export import Export
from tracekit.exports.text import (
    Texts,
    batches,
    concatenate,
    enclose,
    join_lists,
    json_texts,
    quote_all,
)
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole
from tracekit.trace.parquet import to_table
from tracekit.trace.provenance.accounts import Account, TemplateUse, original_accounts
from tracekit.trace.schema import Type
from tracekit.trace.trace import CSV_ESCAPED, Trace, csv_metadata_columns, metadata_of
from tracekit.vocabulary import domain_fields

MAX_CELL = 131_000
"""Python's `csv` refuses a cell of over 131,072 characters, so longer metadata takes several."""


def write(trace: Trace, path: Path) -> tuple[str, ...]:
    """Writes the trace, with its metadata in the first row.

    Vector clocks become JSON objects, other lists JSON arrays. O(bytes).
    """
    nested = {name: _nested(name, column, trace) for name, column in trace.columns.items()}

    metadata = _spell_metadata(trace)
    pieces = [metadata[start : start + MAX_CELL] for start in range(0, len(metadata), MAX_CELL)]
    if len(trace):
        nested |= {
            name: partial(_in_first_row, piece)
            for name, piece in zip(csv_metadata_columns(), pieces, strict=False)
        }

    is_escaped = CSV_ESCAPED in nested or any(
        map(spreadsheet.has_formulas, _strings(trace, pieces))
    )
    if is_escaped:
        nested[CSV_ESCAPED] = lambda start, end: pa.nulls(end - start, pa.string())
    protect = spreadsheet.escape if is_escaped else lambda cells: cells

    def table(file: BinaryIO) -> None:
        names = ["process", "seq", "kind", *nested]
        headings = protect(pa.array(names)).to_pylist()
        writer = pyarrow.csv.CSVWriter(
            file, pa.schema([(heading, pa.string()) for heading in headings])
        )
        for start, end in batches(len(trace)):
            part = to_table(trace.select(np.arange(start, end)))
            cells = []
            for name in names:
                if (texts := nested.get(name)) is not None:
                    cells.append(texts(start, end))
                else:
                    cells.append(part[name].combine_chunks().cast(pa.string()))
            writer.write_batch(pa.record_batch([*map(protect, cells)], names=headings))
        writer.close()

    write_whole(path, table, kinds.CSV)
    if metadata and not len(trace):
        return ("the metadata, which a CSV file without rows cannot store",)
    return ()


def _in_first_row(text: str, start: int, end: int) -> pa.Array:
    return pa.array([None if start else text, *[None] * (end - start - 1)], pa.string())


def _strings(trace: Trace, metadata: list[str]) -> Iterator[pa.Array]:
    """Yields the distinct strings that the file will hold."""
    yield pa.array([*trace.processes, *trace.columns, *metadata], pa.string())
    for column in trace.columns.values():
        inside = column if isinstance(column, Column) else column.items
        members = [inside] if isinstance(inside, Column) else inside.values()
        yield from (member.texts for member in members if member.texts is not None)


def _spell_metadata(trace: Trace) -> str:
    """Returns the metadata that a verdict can depend on, or an empty string if there is none."""
    metadata = metadata_of(trace)
    names = ["tracekit.run", "tracekit.set_aside"]
    kept = {name: json.loads(metadata[name]) for name in names if name in metadata}
    if not any(kept.values()) and "tracekit.accounts" not in metadata:
        return ""
    if "vclock" in trace or trace.run.marks.is_excerpt:
        kept["tracekit.processes"] = json.loads(metadata["tracekit.processes"])
    accounts = [_without_examples(one).to_json() for one in original_accounts(trace.accounts)]
    return json.dumps({**kept, "tracekit.accounts": accounts}, separators=(",", ":"))


def _without_examples(account: Account) -> Account:
    """Drops what is only shown to people, since a spreadsheet's cell holds 32,767 characters."""
    shapes = tuple(shape for shape in account.shapes if shape.fields)
    templates = tuple(TemplateUse(use.line, use.count) for use in account.templates)
    return replace(account, shapes=shapes, templates=templates)


def _nested(name: str, column: AnyColumn, trace: Trace) -> Texts | None:
    if name in VECTORS and isinstance(column, ListColumn):
        return clock_texts(column, trace)
    field = domain_fields().get(name)
    if (
        isinstance(column, ListColumn)
        and isinstance(column.items, Column)
        and field
        and field.type is Type.TEXTS
    ):
        strings = column.items.to_arrow().cast(pa.string())  # The reader goes by the field's type.
        column = ListColumn(column.bounds, cast(Column, from_arrow(strings)), column.mask)
    return json_texts(column) if isinstance(column, ListColumn) else None


def clock_texts(clocks: ListColumn, trace: Trace) -> Texts:
    """Formats vector clocks as JSON objects keyed by process."""
    assert isinstance(clocks.items, Column), "the schema's type was checked on read"
    names = enclose("", quote_all(trace.processes[: trace.components]), ":")
    offsets = clocks.bounds
    values = clocks.items.array
    present = clocks.filled

    def texts(start: int, end: int) -> pa.Array:
        bounds = offsets[start : end + 1]
        entries = np.arange(bounds[0], bounds[-1])
        components = entries - np.repeat(bounds[:-1], np.diff(bounds))
        members = concatenate(names.take(components), values[entries])
        return enclose("{", join_lists(members, bounds, present[start:end]), "}")

    return texts


EXPORT = Export(
    name="tracekit-csv",
    summary="CSV with tracekit's columns, and with lists and the run's declarations as JSON",
    endings=(".csv",),
    kind=kinds.CSV,
    write=write,
)
