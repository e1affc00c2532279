"""Reads Parquet files and data frames whose columns are not the schema's.

A mapping gets the columns as they are. Drafts, and the readers of other formats, get the rows as
JSON Lines.
"""

from __future__ import annotations

from pathlib import Path

import pyarrow as pa

from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.memory_files import with_origin
from tracekit.inputs.open.text import head_of
from tracekit.inputs.read.mappings.reader import read_with
from tracekit.inputs.read.tables.as_text import as_json_lines, first_rows
from tracekit.inputs.recognize.choice import Choice, WithMapping
from tracekit.inputs.recognize.choose_reader import choose_reader, mapping_for
from tracekit.inputs.whole.one_log import read_log
from tracekit.trace.trace import Trace


def read_rows(path: Path, table: pa.Table, choice: Choice | None) -> list[Trace]:
    """Reads a table. A mapping for CSV fits it as well as one for JSON Lines."""
    chosen = choice if isinstance(choice, WithMapping) else _choose(path, table, choice)
    mapping = mapping_for(path, chosen)
    if mapping and mapping.layout.kind in ("csv", "jsonl"):
        return [read_with(path, mapping.with_layout(kind="jsonl"), table)]
    log = as_json_lines(path, table)
    return [with_origin(trace, log) for trace in read_log(log, choice)]


def _choose(path: Path, table: pa.Table, choice: Choice | None) -> Choice:
    sample = as_json_lines(path, first_rows(table))
    try:
        return choose_reader(sample, head_of(sample), choice)
    except TracekitError as error:
        if error.kind is not ErrorKind.UNKNOWN_FORMAT or choice:
            raise
        missing = "kind" if "process" in table.column_names else "process"
        raise TracekitError(
            "TK103",
            f"the required column {missing} is missing",
            at=str(path),
            found=f"columns {', '.join(sorted(table.column_names))}"[:400],
            kind=error.kind,
            want=(
                "columns process and kind (tracekit explain trace-format), "
                "or a mapping that provides them"
            ),
            help="tracekit explain mapping shows how to write one",
        ) from None
