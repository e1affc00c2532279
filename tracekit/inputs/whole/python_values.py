"""One run from whatever a Python program has: paths, traces, tables or operations."""

import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Protocol

import pyarrow as pa

from tracekit.base import exact_json
from tracekit.base.ci_commands import defuse
from tracekit.base.words import clean
from tracekit.errors import TracekitError
from tracekit.history.canonical import plain
from tracekit.history.intervals import REQUIRED, Operation, Values, columns_of, trace_of_operations
from tracekit.inputs.assemble.ordering import in_real_order
from tracekit.inputs.assemble.thread_order import in_vector_order
from tracekit.inputs.find.paths import find_files
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.recognize.choice import INFER, NATIVE, Choice
from tracekit.inputs.recognize.near_traces import choose_reading, needs_draft
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.many_files import Logs
from tracekit.inputs.whole.one_file import read_file
from tracekit.inputs.whole.runs import Inputs, read_run, read_runs, require_runs
from tracekit.trace.building.assemble import validate_columns
from tracekit.trace.building.steps import micro_operation
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.damage.repetitions import without_repetitions
from tracekit.trace.parquet import account_of_rows, from_table
from tracekit.trace.schema import FIELD, Kind
from tracekit.trace.tables.arrow_types import as_column, schema_spelling, without_views
from tracekit.trace.trace import Trace
from tracekit.vocabulary import domain_fields, find_field
lazy from tracekit.inputs.recognize.unread.tables import suggest_columns
lazy from tracekit.inputs.whole.table_file import is_only_for_ids, without_events
lazy from tracekit.inputs.whole.unread import HELP_WIDTH, propose_unread
lazy from tracekit.trace.tables.table_metadata import DECODED, own_entries

FILL_IN_PYTHON = (
    "Replace each VERB, and pass the lines that matter as lines=[...] (tracekit explain lines).\n"
    "error.proposal.text has them all as a mapping file."
)


class DataFrameLike(Protocol):
    """A table of pandas, Arrow, or another library that has Arrow's interface for streams."""

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any: ...


PathLike = str | os.PathLike[str]
Source = (
    Trace
    | PathLike
    | DataFrameLike
    | Iterable[PathLike | Trace]
    | Iterable[Sequence[Any] | Mapping[str, Any]]
)


def trace_of(
    source: Source, settings: Settings, gather: Callable[..., Inputs] = read_runs
) -> Trace:
    """The run in a source, with what the settings declare about it.

    Several paths or traces are the logs of one run.

    Raises
    ------
    TracekitError: as `read_run`; TK320 for a value that is not a source; TK321 for an operation
        that cannot be read.
    """
    return read_run(_logs_of(source, settings), settings, warn, gather=gather)


def traces_of(source: Source, settings: Settings) -> list[Trace]:
    """Does what `trace_of` does for a source that may hold several runs."""
    logs = _logs_of(source, settings)
    files = find_files([log for log in logs if isinstance(log, str)])
    return list(require_runs(logs, files, settings, warn).runs)


def _logs_of(source: Source, settings: Settings) -> list[str | Trace]:
    if isinstance(source, Trace):
        # Only rows that were read from somewhere can have been rearranged.
        return [in_real_order(source) if source.accounts else source]
    if isinstance(source, str | os.PathLike):
        return [os.fspath(source)]
    is_pandas_column = hasattr(source, "iloc") and not hasattr(source, "columns")
    if is_pandas_column:
        raise not_a_run(source)
    if hasattr(source, "__arrow_c_stream__"):
        return [_read_frame(source, settings)]
    if not isinstance(source, Iterable) or isinstance(source, Mapping | bytes):
        raise not_a_run(source)
    if hasattr(source, "verdict"):  # A result lists the names of its checks, which are not paths.
        raise not_a_run(source)
    members: list[Any] = list(source)
    if members and all(isinstance(member, str | os.PathLike | Trace) for member in members):
        return [log for member in members for log in _logs_of(member, settings)]
    return [trace_of_operations(columns_of(members))]


def not_a_run(value: object) -> TracekitError:
    """The error for a value that is not a `Source`."""
    want = "a path, several paths, a Trace, a pandas or Arrow table, or a list of operations"
    return TracekitError(
        "TK320", "this is not a recorded run", found=type(value).__name__, want=want
    )


def warn(note: str) -> None:
    """Tells a Python program's user what a command would print as a note."""
    import logging

    logging.getLogger("tracekit").warning("%s", defuse(clean(note)))


def _read_frame(source: Any, settings: Settings) -> Trace:
    """Reads a table. For ``per``, its rows stay with the run as its file."""
    columns, metadata = _split_columns(source)
    is_declared = any(os.fsdecode(key).startswith("tracekit.") for key in metadata or ())
    files = (_as_parquet(columns),) if settings.per and not is_declared else ()
    try:
        table = without_repetitions(_read_table(columns, metadata, settings.from_))
    except TracekitError:
        has_operations = columns.keys() >= set(REQUIRED)
        if files and not has_operations and is_only_for_ids(files[0], settings):
            return without_events(files)
        raise
    return replace(in_vector_order(in_real_order(table)), files=files)


def _split_columns(source: Any) -> tuple[dict[str, Values], Any]:
    """Returns the columns of a table, and its metadata."""
    if hasattr(source, "iloc"):
        source = _with_columns_of_index(source)
        validate_columns([str(name) for name in source.columns], "table")
        columns = {str(name): _from_pandas(series) for name, series in source.items()}
        metadata = own_entries(source.attrs)
        if isinstance(columns.get("value"), list) and DECODED in metadata:
            del metadata[DECODED]
            columns["value"] = _encode_values(source["value"])
    else:
        table = without_views(pa.table(source))
        validate_columns(table.column_names, "table")
        columns = {name: table[name].combine_chunks() for name in table.column_names}
        metadata = table.schema.metadata
    return columns, metadata


def _encode_values(series: Any) -> list[str | None]:
    """Undoes the decoding of `Result.events`. None is a recorded null, and NaN is no value."""
    texts: list[str | None] = []
    for value, is_missing in zip(series, series.isna(), strict=True):
        if is_missing and value is not None:
            texts.append(None)
            continue
        try:
            texts.append(exact_json.dumps(value))
        except TypeError, ValueError:  # The user has put another kind of object in its place.
            texts.append(_as_field("value", [value])[0].as_py())
    return texts


def _read_table(columns: dict[str, Values], metadata: Any, choices: Sequence[Choice]) -> Trace:
    if (
        set(choices) <= {NATIVE, INFER}
        and columns.keys() >= set(REQUIRED)
        and not columns.keys() >= {"process", "kind"}
    ):
        return _read_operations(columns)
    events = dict(
        zip(
            schema_spelling(list(columns), [*FIELD, *domain_fields()]),
            columns.values(),
            strict=True,
        )
    )
    if set(choices) <= {NATIVE} and events.keys() >= {"process", "kind"}:
        try:
            fields = {name: _as_field(name, values) for name, values in events.items()}
            trace = from_table(pa.table(fields, metadata=metadata), find_field)
        except TracekitError as error:
            if not (metadata or choices) and needs_draft(error):
                with suppress(TracekitError):  # The same table in a file would be drafted.
                    return _read_own_columns(columns, choices)
            raise
        if metadata or not needs_draft([trace]):
            return trace
        with suppress(TracekitError):
            chosen = choose_reading([_read_own_columns(columns, (INFER,))], [trace])
            return chosen[0] if isinstance(chosen, list) else trace
        return trace
    return _read_own_columns(columns, choices)


def _with_columns_of_index(frame: Any) -> Any:
    """Makes columns of the labels of a frame's rows, if they have a name or are times."""
    for level, name in enumerate(frame.index.names):
        labels = frame.index.get_level_values(level)
        column = "timestamp" if name is None else str(name)
        if (name is not None or labels.dtype.kind in "mM") and column not in frame.columns:
            frame = frame.assign(**{column: labels})
    return frame


def _read_operations(columns: Mapping[str, Values]) -> Trace:
    """Further columns, such as the replica that served a call, go to both of its events.

    Those named like a column of the schema get the prefix ``call.``, since they do not describe one
    event.
    """
    trace = trace_of_operations(columns)
    account = account_of_rows(
        trace, len(columns[REQUIRED[0]]), int(trace.is_kind(Kind.INVOKE).sum()), "operations"
    )
    further = {
        f"call.{n}" if n in FIELD else n: values
        for n, values in columns.items()
        if n not in Operation._fields
    }
    if further and (op := trace.get("op")) is not None:
        kept = {
            name: as_column(_as_array(values)).take(op.array) for name, values in further.items()
        }
        trace = replace(trace, columns={**trace.columns, **kept})
    return replace(trace, accounts=(account,))


def _as_parquet(columns: Mapping[str, Values]) -> MemoryPath:
    import pyarrow.parquet as pq

    table = pa.table({name: _as_array(values) for name, values in columns.items()})
    buffer = pa.BufferOutputStream()
    pq.write_table(table, buffer, compression="none")
    return MemoryPath.of_file(Path("table"), buffer.getvalue().to_pybytes())


def _read_own_columns(columns: Mapping[str, Values], choices: Sequence[Choice]) -> Trace:
    """Reads a table as if from a Parquet file: with a mapping, or else with a draft."""
    file = _as_parquet(columns)
    logs, errors = Logs(read=read_file, choices=choices, join=None, named={"table"}).read_all(
        {"table": file}
    )
    if logs:
        return next(iter(logs))
    if choices:
        raise suggest_columns(errors["table"], [file])
    if proposal := propose_unread([file]):
        error = TracekitError("TK320", "the table has neither events nor operations")
        error.help = "\n".join([*proposal.lay_out(HELP_WIDTH), FILL_IN_PYTHON])
        error.proposal = proposal
        raise error
    raise TracekitError(
        "TK320",
        "the table has neither events nor operations",
        found=f"columns {', '.join(columns) or '(none)'}",
        want="events: process, kind, ... (tracekit explain trace-format)\n"
        "operations: client, f, key, value, start, end",
        help='rename its columns, or give a mapping: format="table.toml"',
    )


def _as_array(values: Values) -> pa.Array:
    """Converts Python objects to Arrow.

    If they have no common type, those that are not strings become JSON.
    """
    if not isinstance(values, list):
        return values
    if not any(isinstance(value, Mapping) for value in values):
        with suppress(pa.ArrowException, TypeError, OverflowError):
            return pa.array(values)
    return pa.array(
        [
            v if isinstance(v, str | None) else json.dumps(v, default=str, skipkeys=True)
            for v in values
        ]
    )


def _from_pandas(series: Any) -> Values:
    if series.dtype == object:
        return [
            None if absent else value for value, absent in zip(series, series.isna(), strict=True)
        ]
    return pa.Table.from_pandas(series.to_frame("values"), preserve_index=False)[0].combine_chunks()


def _as_field(name: str, values: Values) -> pa.Array:
    """Converts a column of events from Python objects to Arrow."""
    if not isinstance(values, list):
        return values
    try:
        if all(isinstance(value, str | None) for value in values):
            return pa.array(values)
        if name == "value":
            values = [None if value is None else exact_json.dumps(plain(value)) for value in values]
        elif name == "txn":
            values = [None if steps is None else [*map(micro_operation, steps)] for steps in values]
        elif name in VECTORS:
            return _as_array(values)
        return pa.array(values)
    except (pa.ArrowException, TypeError, OverflowError) as error:
        field = find_field(name)
        want = str(field.type) if field else "values of one type"
        raise TracekitError(
            "TK104", f"column {name} has the wrong type", found=str(error), want=want
        ) from None
