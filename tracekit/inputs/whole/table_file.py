"""Reads Parquet files and data frames whose columns are not the schema's.

A mapping or a description gets the columns as they are. Drafts, and the readers of other formats,
get the rows as JSON Lines.
"""

from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.memory_files import with_origin
from tracekit.inputs.open.text import head_of
from tracekit.inputs.read.mappings.reader import read_with
from tracekit.inputs.read.tables.as_text import as_json_lines
from tracekit.inputs.recognize.choice import Choice, WithMapping
from tracekit.inputs.recognize.choose_reader import choose_reader, mapping_for
from tracekit.inputs.recognize.detection import is_trace
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.one_log import read_log
from tracekit.trace.parquet import read_encoded_table
from tracekit.trace.schema import KINDS
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.descriptions.reader import read_described
lazy from tracekit.inputs.read.records.finding import read_arrow_records


def read_rows(path: Path, table: pa.Table, choice: Choice | None) -> list[Trace]:
    """Reads a table. A mapping for CSV fits it as well as one for JSON Lines."""
    chosen = choice if isinstance(choice, WithMapping) else _choose(path, table, choice)
    mapping = mapping_for(path, chosen)
    if mapping and mapping.lines:
        return read_described(path, mapping, table)
    if mapping and mapping.layout.kind in ("csv", "jsonl"):
        return [read_with(path, mapping.with_layout(kind="jsonl"), table)]
    log = as_json_lines(path, table)
    return [with_origin(trace, log) for trace in read_log(log, choice)]


def _choose(path: Path, table: pa.Table, choice: Choice | None) -> Choice:
    sample = as_json_lines(path, table, for_draft=True)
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


def is_only_for_ids(file: Path, settings: Settings) -> bool:
    """Whether ``--per`` is all that is asked of a Parquet file which is not a trace."""
    has_other_checks = any(not name.startswith("rule.") for name in settings.check)
    if not settings.per or settings.from_ or settings.expect or has_other_checks:
        return False
    if not is_trace(file):
        return True
    # Anyone's table may have columns named `process` and `kind`.
    kinds = read_arrow_records(read_encoded_table(file), (), str(file)).cells("kind")
    return bool(kinds.map(str.lower).among(KINDS).mean() < 0.9)


def without_events(files: Sequence[Path]) -> Trace:
    """Returns a run that has nothing but its files."""
    names = ", ".join(dict.fromkeys(file.name for file in files))
    columns = (np.empty(0, np.int32), np.empty(0, np.int64), np.empty(0, np.int8))
    return Trace((), 0, *columns, path=str(files[0].parent / names), files=tuple(files))
