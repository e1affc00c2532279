"""Writes JSON Lines as the Recorder does. They hold everything that a native file holds."""

import json
from pathlib import Path
from typing import Any, BinaryIO

import pyarrow as pa

from tracekit.base import exact_json
from tracekit.exports.export import Export
from tracekit.exports.text import batches, json_objects, json_texts, write_json_lines
from tracekit.trace.building.assemble import describe
from tracekit.trace.columns import AnyColumn, Column, matching
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, metadata_of

SIMPLE = r'^(-?(0|[1-9][0-9]{0,17})|"[^"\\\x00-\x1f\x7f]*")$'
"""Matches strings that are certainly canonical JSON. The others are checked one by one."""
INTEGER = r"^-?[0-9]+$"


def write(trace: Trace, path: Path) -> tuple[str, ...]:
    """Writes the trace. Reading it back gives the same table and the same metadata. O(bytes)."""
    whole = {
        "process": Column(trace.process, None, pa.array(trace.processes, pa.string())),
        "seq": Column(trace.seq),
        "kind": Column(trace.kind, None, pa.array([kind.label for kind in Kind], pa.string())),
        **trace.columns,
    }
    types = {name: _type(name, column) for name, column in trace.columns.items()}
    rows = json_objects(
        {name: json_texts(column, types.get(name) == "json") for name, column in whole.items()}
    )

    def lines(file: BinaryIO) -> None:
        file.write(json.dumps(_metadata(trace, types), separators=(",", ":")).encode() + b"\n")
        for start, end in batches(len(trace)):
            write_json_lines(file, rows(start, end))
        if trace.complete:
            file.write(b'{"tracekit.complete":true}\n')

    write_whole(path, lines, kinds.JSONL)
    return ()


def _metadata(trace: Trace, types: dict[str, Any]) -> dict[str, Any]:
    """Returns the native metadata, plus the column types, which JSON does not always show."""
    native = metadata_of(trace)
    order = [
        "tracekit.version",
        "tracekit.run",
        "tracekit.processes",
        "tracekit.set_aside",
        "tracekit.accounts",
    ]
    return {key: json.loads(native[key]) for key in order if key in native} | {
        "tracekit.columns": types
    }


def _type(name: str, column: AnyColumn) -> str | dict[str, str]:
    if isinstance(column, Column):
        return "json" if name == "value" and _is_json(column) else describe(column)
    if isinstance(column.items, Column):
        return describe(column)
    # The values of micro-operations are always written as JSON, even if all are integers or some
    # are null.
    return {
        member: "json" if member == "value" and items.texts is not None else describe(items)
        for member, items in column.items.items()
    }


def _is_json(column: Column) -> bool:
    """Whether the strings can be embedded directly.

    They can if all are canonical JSON, and not all are integers.
    """
    if column.texts is None or not len(column.texts):
        return False
    texts = column.texts
    if matching(texts, INTEGER).all():
        return False
    return all(map(_is_canonical, texts.filter(~matching(texts, SIMPLE)).to_pylist()))


def _is_canonical(text: str) -> bool:
    try:
        value = exact_json.loads(text)
        return value is not None and exact_json.dumps(value) == text
    except ValueError, RecursionError:
        return False


EXPORT = Export(
    name="tracekit-jsonl",
    summary="tracekit's own JSON Lines, as written by the Recorder (lossless)",
    endings=(".jsonl", ".ndjson"),
    kind=kinds.JSONL,
    write=write,
)
