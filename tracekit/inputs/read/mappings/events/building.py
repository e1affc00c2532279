"""Builds the trace of a mapped log from its events."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base import exact_json
from tracekit.base.statements import Assumed, Statement
from tracekit.history.canonical import json_text, value_columns
from tracekit.inputs.parse.columns import coded, constant
from tracekit.inputs.parse.numbers import number_array
from tracekit.inputs.parse.values import Values
from tracekit.inputs.parse.vector_clocks import Clocks, order_by_clocks
from tracekit.inputs.read.language.mapping import LIBRARY, TIME_SOURCE
from tracekit.inputs.read.language.message_templates import UNFITTED
from tracekit.inputs.read.mappings.events.column_reader import ColumnReader, type_of
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.tables.cells import are_decimals, as_appended_values, as_names, as_values
from tracekit.trace.building.assemble import assemble
from tracekit.trace.building.printed import clocks_as_arrow
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import AnyColumn, Column, from_arrow, from_values, matching, numbers_of
from tracekit.trace.damage.nil import spell_out_nil
from tracekit.trace.join import index_from_line_order
from tracekit.trace.origins.time_sources import with_sources_from
from tracekit.trace.provenance.marks import LATE_RELEASES
from tracekit.trace.run import MACHINE
from tracekit.trace.schema import FIELD, Type
from tracekit.trace.trace import LABEL, OUTCOME_WORD, RECORD_KEY, Trace
from tracekit.vocabulary import domain_fields
from tracekit.vocabulary.lock import RELEASES

OP_NAME = "tracekit.op"
"""In the trace of a chunk, the strings that `op` numbers. The numbers are valid only in that
chunk."""


def build_trace(path: Path, guesses: Guesses, reader: ColumnReader, events: Events) -> Trace:
    mapping = guesses.mapping
    inferred = [*guesses.made, *reader.assumed, *events.assumed]
    if UNFITTED in reader.table.columns and reader.table.columns[UNFITTED].present.any():
        sentence = (
            "messages that fit no template of the mapping matter only if they look like events "
            "(assumed)"
        )
        inferred.append(Statement(Assumed.READER, sentence, obvious=True))
    columns = _scalar_columns(path, guesses, reader, events)

    processes = mapping.processes
    for target in VECTORS:
        if target not in events.columns:
            continue
        processes, columns[target], conventions = _clocks(
            path, target, events.columns, processes, reader, events.rows
        )
        if target == "vclock":
            inferred += conventions

    has_times = "time_ns" in columns or "true_time_ns" in columns
    if "index" not in columns and (mapping.one_recorder or not has_times):
        columns["index"] = Column(np.arange(len(events.rows)))
        why = "the mapping sets one_recorder" if mapping.one_recorder else ""
        is_users = not mapping.drafted and mapping.path.parent != LIBRARY
        inferred.append(index_from_line_order(why, is_declared=mapping.one_recorder and is_users))

    run = mapping.run
    if events.error_ns:
        skew_ns = run.bounds.get("skew_ns", 0) + events.error_ns
        run = replace(run, bounds={**run.bounds, "skew_ns": skew_ns})

    if mapping.drafted and not mapping.lines and events.column("name").among(RELEASES).any():
        run = replace(run, other={**run.other, LATE_RELEASES: True})

    at = str(path)
    is_guessed = mapping.drafted and "vclock" in columns and _are_lists(events.columns["vclock"])
    trace = assemble(
        columns,
        at=at,
        path=at,
        processes=() if is_guessed else processes,
        run=run,
        inferred=tuple(inferred),
        is_part=guesses.scope.is_chunked,
        guessed=processes,
    )
    if TIME_SOURCE in trace:
        trace = with_sources_from(trace, trace.get(TIME_SOURCE), MACHINE)
    elif mapping.layout.kind == "spans" and not run.sources:
        trace = with_sources_from(trace, trace.get("source"))
    if mapping.run.is_printed and not mapping.lines:  # Lines wait for the whole run.
        from tracekit.inputs.read.mappings.events.placeholders import drop_placeholders

        trace = drop_placeholders(trace)
    # The values may all be `null`.
    has_values = "value" in events.columns and events.columns["value"].present.any()
    return spell_out_nil(trace) if reader.states_nil or has_values else trace


def _are_lists(clocks: Values) -> bool:
    if isinstance(clocks.distinct, list):
        return set(map(type, clocks.distinct)) == {list}
    return isinstance(clocks.distinct, pa.ListArray) and len(clocks.distinct) > 0


def _scalar_columns(
    path: Path, guesses: Guesses, reader: ColumnReader, events: Events
) -> dict[str, AnyColumn]:
    """Returns the location of each event, and all mapped columns except vector clocks."""
    table = reader.table
    rows = events.rows
    columns: dict[str, AnyColumn] = {
        "source": constant(path.name, len(rows)),
        "line": Column(reader.rejects.line_of(table.lines[rows])),
    }
    if guesses.mapping.layout.kind == "spans":
        files = table.column("span.source").take(rows)
        columns["source"] = _column("source", files, typed=True, appends=False)

    if guesses.mapping.drafted and guesses.mapping.label:
        labels = table.column(guesses.mapping.label).take(rows)
        columns[LABEL] = _expand(labels, pa.array(labels.labels, pa.string()), pa.string())

    appends = "append" in events.column("f").labels
    for target, values in events.columns.items():
        if target not in VECTORS:
            columns[target] = _column(target, values, typed=table.typed, appends=appends)
    if "value" in columns:
        columns |= value_columns(columns["value"], as_integers=not table.typed)
    if "op" in events.columns and guesses.scope.is_chunked:
        columns |= _op_names(events.columns["op"], typed=table.typed)
    return columns


_ARROW = {
    Type.TEXT: pa.string(),
    Type.INT: pa.int64(),
    Type.FLOAT: pa.float64(),
    Type.BOOL: pa.bool_(),
    Type.VECTOR: pa.list_(pa.int64()),
    Type.TEXTS: pa.list_(pa.string()),
}


def _column(target: str, values: Values, *, typed: bool, appends: bool) -> AnyColumn:
    """Builds a column of the trace.

    Without a fixed type it holds numbers if possible, and otherwise strings.

    The strings are JSON for `value`, and for keys of mixed types.
    """
    if target == TIME_SOURCE:
        return _expand(values, pa.array(values.labels, pa.string()), pa.string())
    is_as_written = target == OUTCOME_WORD or target.startswith(RECORD_KEY)
    wanted = Type.TEXT if is_as_written else type_of(target)
    if wanted is Type.NUMBER:
        numbers = values.distinct
        if not isinstance(numbers, pa.Int64Array):
            numbers = number_array(values.items)
        return _expand(values, numbers, numbers.type)
    if wanted is not None:
        return _expand(values, values.distinct, _ARROW[wanted])
    if not typed and target == "value" and are_decimals(values):
        return _expand(values, values.distinct, pa.string())
    if not typed and not _has_hexadecimal_positions(
        target, values
    ):  # CSV and text have only strings
        of_values = as_appended_values if appends else as_values
        values = of_values(values) if target == "value" else as_names(values)
    items = values.distinct
    if isinstance(items, pa.Array) and pa.types.is_integer(items.type):
        return _expand(values, items, pa.int64())
    if target == "op":
        labels = values.distinct if values.is_text else pa.array(values.labels, pa.string())
        return _expand(values, labels.dictionary_encode().indices.cast(pa.int64()), pa.int64())

    kinds = {str} if values.is_text and len(items) else set(map(type, values.items))
    if (
        target not in FIELD
        and target not in domain_fields()
        and kinds in ({bool}, {float}, {int, float})
        and not any(type(item) is int and abs(item) > exact_json.EXACT for item in values.items)
    ):
        return _expand(values, values.items, pa.bool_() if kinds == {bool} else pa.float64())

    as_json = target == "value" or (target == "key" and kinds != {str})
    if as_json and values.is_text and not matching(items, r'["\\\x00-\x1f]').any():
        return _expand(values, pc.binary_join_element_wise('"', items, '"', ""), pa.string())
    if as_json or not values.is_text:
        write = exact_json.dumps if target == "value" else json_text
        return _expand(
            values, list(map(write, values.items)) if as_json else values.labels, pa.string()
        )
    return _expand(values, values.distinct, pa.string())


def _has_hexadecimal_positions(target: str, values: Values) -> bool:
    """Whether a ring has a position such as ``1e10``, which only looks like a power of ten."""
    is_text_of_ring = target.startswith("dht.") and values.is_text
    return is_text_of_ring and bool(matching(values.distinct, r"^\d+[eE]\d+$").any())


def _op_names(values: Values, *, typed: bool) -> dict[str, AnyColumn]:
    """Returns the column `OP_NAME`, unless the log numbers its operations itself."""
    items = (values if typed else as_names(values)).distinct
    if not len(items) or (isinstance(items, pa.Array) and pa.types.is_integer(items.type)):
        return {}
    return {OP_NAME: from_arrow(values.texts())}


def _expand(values: Values, distinct: pa.Array | list[Any], kind: pa.DataType) -> AnyColumn:
    """Builds a column by looking up each row's code in `distinct`."""
    present = values.present
    if distinct is values.distinct and isinstance(distinct, pa.Int64Array) and kind == pa.int64():
        return Column(
            np.require(values.integers(), requirements="W"), None if present.all() else present
        )
    if values.unique and distinct is values.distinct:
        return Column(values.codes, None if present.all() else present, distinct)
    if isinstance(distinct, list) or not len(distinct):
        column = from_values([*distinct, None] if isinstance(distinct, list) else [None], kind)
    else:
        column = from_arrow(pa.concat_arrays([distinct, pa.nulls(1, distinct.type)]))
    spread = column.take(np.where(present, values.codes, len(column) - 1))
    return replace(spread, stored_valid=None if present.all() else present)


def _clocks(
    path: Path,
    target: str,
    columns: Mapping[str, Values],
    declared: Sequence[str],
    reader: ColumnReader,
    rows: NDArray[np.int64],
) -> tuple[tuple[str, ...], AnyColumn, tuple[str, ...]]:
    """Returns the processes in component order, the clocks, and what was inferred.

    Clocks may be lists or objects.
    """
    hosts = columns["process"]
    recorded = columns[target]
    distinct = recorded.distinct
    if isinstance(distinct, list) or not len(distinct):
        distinct = clocks_as_arrow(recorded.items)
    clocks = distinct.take(pa.array(recorded.codes, mask=~recorded.present))
    if not pa.types.is_map(clocks.type):
        return tuple(declared), from_arrow(clocks, narrow=True), ()

    lacks_clock = numbers_of(clocks.is_null())
    for row in np.flatnonzero(lacks_clock & recorded.present).tolist():
        line = int(reader.table.lines[rows[row]])
        written = str(recorded.items[recorded.codes[row]])
        reader.rejects.add(
            line, "this clock is a list, but the others are objects", written, target
        )

    # Rows without a process get the empty name.
    processes = coded([*hosts.labels, ""], np.where(hosts.present, hosts.codes, len(hosts.labels)))

    # The components of all clocks, one after the other.
    row_of_entry = np.repeat(np.arange(len(clocks)), np.diff(numbers_of(clocks.offsets)))
    names = clocks.keys.dictionary_encode()
    counters = numbers_of(clocks.items.fill_null(0))
    entries = Clocks(
        names.dictionary.to_pylist(), row_of_entry, numbers_of(names.indices), counters, lacks_clock
    )

    ordered = order_by_clocks(processes, entries, str(path), declared)
    return ordered.processes, ordered.vclock, ordered.inferred[1:]
