"""trace_of(): one run from whatever a Python program has: paths, tables, operations."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Protocol

import pyarrow as pa

from tracekit.errors import ErrorKind, TracekitError
from tracekit.history.canonical import json_text, plain
from tracekit.history.intervals import REQUIRED, Values, columns_of, trace_of_operations
from tracekit.inputs.paths import expand
from tracekit.inputs.reading import read_span_files, read_trace, read_traces
from tracekit.results import Result
from tracekit.trace.join import join, runs_of
from tracekit.trace.parquet import from_table
from tracekit.trace.schema import FIELD, Type
from tracekit.trace.steps import micro_operation
from tracekit.trace.trace import Trace
from tracekit.vocabulary import domain_fields


class Table(Protocol):
    """A table of pandas, Arrow, or another library that has Arrow's interface for streams."""

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any: ...


PathLike = str | os.PathLike[str]
Source = Trace | PathLike | Table | Iterable[PathLike | Trace] | Iterable[Sequence[Any] | Mapping[str, Any]]


def trace_of(source: Source, formats: Sequence[str] = ()) -> Trace:
    """The run in a source. Several paths or traces are the logs of one run.

    Raises
    ------
    TracekitError: as `read_trace`, `expand` and `join`; TK206 for a folder or glob with several runs; TK320 for what
        is no source; TK321 for an operation that cannot be read.
    """
    if isinstance(source, Trace):
        return source
    if isinstance(source, str | os.PathLike):
        return _read_path(os.fspath(source), formats)
    if hasattr(source, "__arrow_c_stream__"):
        return _read_table(source)
    if not isinstance(source, Iterable) or isinstance(source, Mapping | bytes | Result):
        want = "a path, several paths, a Trace, a pandas or Arrow table, or a list of operations"
        raise TracekitError("TK320", "this is no recorded run", found=type(source).__name__, want=want)
    members: list[Any] = list(source)
    if members and all(isinstance(member, str | os.PathLike | Trace) for member in members):
        return trace_of(members[0], formats) if len(members) == 1 else join(_read_logs(members, formats))
    return trace_of_operations(columns_of(members))


def _read_path(path: str, formats: Sequence[str]) -> Trace:
    """A file; or a folder or glob, whose files nobody has declared to be one run, so they must show it."""
    files = list(expand(path))
    if len(files) == 1:
        return read_trace(files[0], formats)
    logs = _read_logs(files, formats)
    runs = runs_of(logs, mapped=any(name.endswith(".toml") for name in formats))
    if len(runs) > 1:
        step = "give one run at a time; if these files are the logs of one run, name each of them"
        raise TracekitError("TK206", "the files seem to be several runs", at=path, found=f"{len(runs)} runs", help=step)
    return join(logs)


def _read_logs(logs: Sequence[PathLike | Trace], formats: Sequence[str]) -> list[Trace]:
    from tracekit.formats.tracing.span_files import merge_traced

    paths = [file for log in logs if not isinstance(log, Trace) for file in expand(os.fspath(log))]
    spans = read_span_files(paths, formats)
    traces = [*spans, *(log for log in logs if isinstance(log, Trace))]
    for path in () if spans else paths:
        try:
            traces += read_traces(path, formats)
        except TracekitError as error:  # beside other logs, one without events is that of an idle process
            if error.kind is not ErrorKind.ALL_IGNORED or (path == paths[-1] and not traces):
                raise
    return merge_traced(traces, always=True)


def _read_table(source: Any) -> Trace:
    if hasattr(source, "iloc"):
        columns = {str(name): _from_pandas(series) for name, series in source.items()}
        metadata = {name: text for name, text in source.attrs.items() if str(name).startswith("tracekit.")}
    else:
        table = pa.table(source)
        columns = {name: table[name].combine_chunks() for name in table.column_names}
        metadata = table.schema.metadata
    if columns.keys() >= {"process", "kind"}:
        return from_table(pa.table({name: _as_field(name, v) for name, v in columns.items()}, metadata=metadata))
    if columns.keys() >= set(REQUIRED):
        return trace_of_operations(columns)
    raise TracekitError(
        "TK320", "the table has neither events nor operations", found=f"columns {', '.join(columns) or '(none)'}",
        want="events: process, kind, ... (docs/reference/trace-format.md)\n"
        "operations: client, f, key, value, start, end",
        help="rename its columns",
    )  # fmt: skip


def _from_pandas(series: Any) -> Values:
    if series.dtype == object:
        return [None if absent else value for value, absent in zip(series, series.isna(), strict=True)]
    return pa.Table.from_pandas(series.to_frame("values"), preserve_index=False)[0].combine_chunks()


def _as_field(name: str, values: Values) -> pa.Array:
    """A column of events in the type that the schema gives it. pandas turns integers with gaps into floats."""
    field = FIELD.get(name) or domain_fields().get(name)
    wanted = field.type if field else None
    try:
        if isinstance(values, list):
            if name == "value" and not all(isinstance(value, str | None) for value in values):
                values = [None if value is None else json_text(plain(value)) for value in values]
            elif name == "txn" and not all(isinstance(steps, str | None) for steps in values):
                values = [None if steps is None else [*map(micro_operation, steps)] for steps in values]
            values = pa.array(values)
        kind = values.type
        if pa.types.is_string_view(kind) or (wanted is Type.TEXT and pa.types.is_integer(kind)):
            return values.cast(pa.string())
        if name == "value" and (pa.types.is_floating(kind) or pa.types.is_boolean(kind)):
            return values.cast(pa.string())
        if wanted in (Type.INT, Type.TEXT_OR_INT) and pa.types.is_floating(kind):
            return values.cast(pa.int64())
        return values
    except (pa.ArrowException, TypeError, OverflowError) as error:
        want = str(wanted or "values of one type")
        raise TracekitError("TK104", f"column {name} has the wrong type", found=str(error), want=want) from None
