"""The view `lines`: every line of some text logs, whether or not it gave an event."""

from collections.abc import Iterable
from pathlib import Path

import pyarrow as pa

from tracekit.explain.queries.views import TEXT, event_names
from tracekit.inputs.lines.files import LogFiles, is_text, name_apart, open_logs
from tracekit.inputs.lines.levels import Level
from tracekit.inputs.lines.table import LineTable
from tracekit.trace.trace import Trace

SCHEMA = pa.schema(
    {
        "file": TEXT,
        "line": pa.int64(),
        "time": pa.timestamp("ns"),
        **dict.fromkeys(("level", "text", "shape", "record", "event"), TEXT),
        "head": pa.int64(),
        "container": TEXT,
    }
)
WITH_JSON = "* replace (try_cast(record as json) as record)"
"""Lets ``record->>'key'`` work on every row, even where a line only looks like JSON."""
LEVELS = pa.array([level.name.lower() if level else None for level in Level], TEXT)


def lines(paths: Iterable[Path], trace: Trace | None) -> pa.Table:
    """A row for each line that is not empty. A stack trace has the time and level of its head."""
    paths = list(paths)
    by_name = {name: path for path, name in name_apart(filter(is_text, paths)).items()}
    batches = []
    for name, text in open_logs(paths).items():
        container = None if name == text.file else name.removesuffix(f" in {text.file}")
        events = None if trace is None else LogFiles(trace).events_of(by_name[text.file])
        for table in text.tables():
            names = pa.nulls(len(table), TEXT)
            if trace is not None and events:
                names = event_names(trace, table.find_events(*events))
            batches.append(_as_batch(table, names, container))
    return pa.Table.from_batches(batches, SCHEMA)


def _as_batch(table: LineTable, events: pa.Array, container: str | None) -> pa.RecordBatch:
    times = table.times.utc[table.heads]
    columns = {
        "file": pa.repeat(table.file, len(table)),
        "line": table.numbers,
        "time": pa.array(times, pa.timestamp("ns"), mask=times == 0),
        "level": LEVELS.take(table.levels[table.heads]),
        "text": table.texts.cast(TEXT),
        "shape": table.shapes.texts(),
        "record": table.records,
        "event": events,
        "head": table.numbers[table.heads],
        "container": pa.repeat(pa.scalar(container, TEXT), len(table)),
    }
    return pa.record_batch(columns, schema=SCHEMA).filter(table.search(r"\S"))
