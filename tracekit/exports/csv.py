"""Writes CSV with the schema's columns. Values that CSV cannot express are written as JSON."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import BinaryIO, cast

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.csv

from tracekit.base import spreadsheet
from tracekit.exports.export import Export
from tracekit.exports.text import Texts, batches, enclose, json_texts, quote_all
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import AnyColumn, Column, ListColumn, from_arrow
from tracekit.trace.files.output import write_whole
from tracekit.trace.parquet import to_table
from tracekit.trace.run import DESCRIBED, EXCERPT
from tracekit.trace.schema import Type
from tracekit.trace.trace import CSV_ESCAPED, CSV_METADATA, SkipKind, Trace, metadata_of
from tracekit.vocabulary import domain_fields

LISTS = pa.list_(pa.string())


def write(trace: Trace, path: Path) -> tuple[str, ...]:
    """Writes the trace without most metadata.

    Vector clocks become JSON objects, other lists JSON arrays. O(bytes).
    """
    nested = {name: _nested(name, column, trace) for name, column in trace.columns.items()}

    doubts = _doubts(trace) if len(trace) else ""
    if doubts:
        nested[CSV_METADATA] = lambda start, end: pa.array(
            [None if start else doubts, *[None] * (end - start - 1)], pa.string()
        )

    is_escaped = CSV_ESCAPED in nested or any(
        map(spreadsheet.has_formulas, _strings(trace, doubts))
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

    write_whole(path, table)
    left_out = []
    if trace.run.to_json() != "{}" and EXCERPT not in trace.run.other:
        left_out.append("the run's declarations")
    if trace.set_aside.count and not doubts:
        left_out.append(f"the list of skipped rows ({trace.set_aside.count:,})")
    return tuple(f"{what}, which CSV cannot store" for what in left_out)


def _strings(trace: Trace, doubts: str) -> Iterator[pa.Array]:
    """Yields the distinct strings that the file will hold."""
    yield pa.array([*trace.processes, *trace.columns, doubts], pa.string())
    for column in trace.columns.values():
        inside = column if isinstance(column, Column) else column.items
        members = [inside] if isinstance(inside, Column) else inside.values()
        yield from (member.texts for member in members if member.texts is not None)


def _doubts(trace: Trace) -> str:
    """Returns the metadata without which the file could pass although its source cannot.

    It is usually empty.
    """
    suspicious = tuple(
        account for account in trace.accounts if any(shape.fields for shape in account.shapes)
    )
    metadata = {
        name: json.loads(text)
        for name, text in metadata_of(replace(trace, accounts=suspicious)).items()
    }
    if EXCERPT in trace.run.other:
        return json.dumps({name: metadata[name] for name in ("tracekit.run", "tracekit.processes")})

    needed = ["unsure", "unread"]
    # The rules of these protocols treat described lines differently.
    domains = {name.partition(".")[0] for name in trace.names}
    if trace.run.is_described and domains & {"paxos", "pbft", "snapshot"}:
        needed += [DESCRIBED, "claims", "undecidable"]
    questions = {name: value for name, value in metadata["tracekit.run"].items() if name in needed}
    if not (
        suspicious
        or questions
        or trace.set_aside.count_of(SkipKind.UNREADABLE)
        or trace.set_aside.losses.count
    ):
        return ""

    kept = {
        name: metadata[name]
        for name in ("tracekit.set_aside", "tracekit.accounts")
        if name in metadata
    }
    return json.dumps({"tracekit.run": questions, **kept})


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
        low = int(offsets[start])
        high = int(offsets[end])
        first = np.repeat(offsets[start:end], np.diff(offsets[start : end + 1]))
        labels = pc.take(names, pa.array(np.arange(low, high) - first))
        entries = pc.binary_join_element_wise(
            labels, pa.array(values[low:high]).cast(pa.string()), ""
        )
        lists = pa.ListArray.from_arrays(
            pa.array((offsets[start : end + 1] - low).astype(np.int32)),
            entries,
            mask=pa.array(~present[start:end]),
        )
        return enclose("{", pc.binary_join(lists, ","), "}")

    return texts


EXPORT = Export(
    name="tracekit-csv",
    summary="CSV with tracekit's columns and lists as JSON, but without the run's declarations",
    endings=(".csv",),
    write=write,
)
