"""Puts rows of one run together.

Chunks that were read apart may differ in their processes, columns and types.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.order.program import ProgramOrder
from tracekit.trace.building.assemble import describe
from tracekit.trace.building.vectors import VECTORS, reorder
from tracekit.trace.columns import AnyColumn, Column, ListColumn
from tracekit.trace.join import concatenate
from tracekit.trace.trace import RUN_SEQ, Outline, Trace, process_order, without_columns
from tracekit.trace.values.long_integers import keep_digits

LOST = "tracekit.lost"
"""How far a row's `seq` is ahead of its position among the recorded events. A run without gaps has
no such column."""
FEW_STRINGS = 1000
"""A dictionary up to this size is kept whole, so that every part knows all names that the run
uses."""


def where(trace: Trace, chosen: Bool) -> Trace:
    """Returns the chosen rows, without copying them if they are all."""
    return trace if chosen.all() else trace.select(np.flatnonzero(chosen))


def with_columns(trace: Trace, **columns: AnyColumn) -> Trace:
    """Returns the trace with more columns."""
    return replace(trace, columns={**trace.columns, **columns})


def blanked(trace: Trace, blank: Mapping[str, Bool]) -> Trace:
    """Returns the trace without the values of some columns in some rows."""
    columns = {}
    for name, rows in blank.items():
        column = trace.get(name)
        if column is not None and rows.any():
            values = column.array
            if column.texts is not None:
                values = np.where(rows, np.int32(-1), values)
            columns[name] = Column(values, column.filled & ~rows, column.texts)
    return with_columns(trace, **columns)


def stack(traces: Sequence[Trace]) -> Trace:
    """Concatenates rows, and takes the metadata from the last trace.

    Unlike `join`, it concludes nothing. O(n).
    """
    if len(traces) == 1:
        return traces[0]
    last = traces[-1]
    if any(
        (trace.processes, trace.components) != (last.processes, last.components) for trace in traces
    ):
        components = dict.fromkeys(
            name for trace in traces for name in trace.processes[: trace.components]
        )
        names = dict.fromkeys(name for trace in traces for name in trace.processes)
        processes, count = process_order(list(names), list(components))
        traces = [_with_processes(trace, processes, count) for trace in traces]

    traces = keep_digits(traces)
    sizes = [len(trace) for trace in traces]
    numbers = [trace.kept for trace in traces if trace.kept is not None]
    columns = {}
    for name in dict.fromkeys(name for trace in traces for name in trace.columns):
        columns[name] = concatenate([trace.columns.get(name) for trace in traces], sizes)
    return replace(
        traces[-1],
        process=np.concatenate([trace.process for trace in traces]),
        seq=np.concatenate([trace.seq for trace in traces]),
        kind=np.concatenate([trace.kind for trace in traces]),
        kept=np.concatenate(numbers) if len(numbers) == len(traces) else None,
        columns=columns,
    )


def conform(chunk: Trace, sample: Trace, names: Collection[str]) -> Trace:
    """Returns a chunk with the processes and metadata of its run's sample.

    The chunk also has these columns, in their types.
    """
    chunk = _with_processes(chunk, sample.processes, sample.components)
    columns = {
        name: _like(sample.columns[name], chunk.columns.get(name), len(chunk)) for name in names
    }
    return replace(
        sample,
        process=chunk.process,
        seq=chunk.seq,
        kind=chunk.kind,
        kept=chunk.kept,
        columns=columns,
    )


def _with_processes(trace: Trace, processes: tuple[str, ...], components: int) -> Trace:
    if trace.processes == processes[: len(trace.processes)]:
        return replace(trace, processes=processes, components=components)
    known = {name: code for code, name in enumerate(processes)}
    codes = np.array([known[name] for name in trace.processes], np.int32)
    for name in VECTORS:
        clocks = trace.lists(name)
        if clocks is not None:
            trace = with_columns(
                trace, **{name: reorder(clocks, codes[: trace.components].astype(np.int64), name)}
            )
    return replace(trace, processes=processes, components=components, process=codes[trace.process])


def _like(model: AnyColumn, column: AnyColumn | None, rows: int) -> AnyColumn:
    if column is not None and _type_of(column) == _type_of(model):
        return column
    if column is not None and column.filled.any():
        return concatenate([model, column], [len(model), rows]).take(len(model) + np.arange(rows))
    absent = np.zeros(rows, np.bool_)
    if isinstance(model, ListColumn):
        return ListColumn(
            np.zeros(rows + 1, np.int64), model.take(np.empty(0, np.int64)).items, absent
        )
    return Column(
        np.zeros(rows, model.dtype) if model.texts is None else np.full(rows, -1, np.int32),
        absent,
        model.texts,
    )


def _type_of(column: AnyColumn) -> list[str]:
    if isinstance(column, ListColumn) and isinstance(column.items, Mapping):
        return [describe(column), *map(describe, column.items.values())]
    return [describe(column)]


def compacted(trace: Trace) -> Trace:
    """Drops the strings that no row uses.

    A few rows would otherwise keep a large chunk's dictionaries alive.
    """
    columns = {name: column.compacted(FEW_STRINGS) for name, column in trace.columns.items()}
    return replace(trace, columns=columns)


def as_part(rows: Trace, outline: Outline, close_gaps: bool = True) -> Trace:
    """Returns rows of a run as a small run of their own. Events keep their names.

    close_gaps: number the events again, so that `seq` shows only the gaps of the recording, and
        none of the splitter.
    """
    part = replace(without_columns(rows, [LOST]), outline=outline)
    if not (close_gaps and outline.closes_gaps):
        return part
    position = ProgramOrder.of(rows).index
    lost = rows.get(LOST)
    seq = position if lost is None else position + np.where(lost.filled, lost.array, 0)
    return replace(with_columns(part, **{RUN_SEQ: Column(rows.seq)}), seq=seq)
