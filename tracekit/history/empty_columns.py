"""An empty column records no more than a missing one, so it is removed before any check can take it for evidence."""

from __future__ import annotations

from dataclasses import replace
from functools import lru_cache

from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.trace import Trace


def drop_empty_columns(trace: Trace) -> Trace:
    """Removes the columns in which every cell is null or the empty string. Returns the same trace if there are none.

    A part of a larger run keeps a column that has values elsewhere. A recording in which nothing but nil is read and
    written says so with the value ``null``.
    """
    if trace.outline is None:
        return _without(trace, _empty_columns(trace))
    sample = _drop_from_sample(trace.outline.sample)
    if sample is not trace.outline.sample:
        trace = replace(trace, outline=replace(trace.outline, sample=sample))
    unrecorded = trace.columns.keys() - sample.columns.keys()
    return _without(trace, {name for name in unrecorded if _is_empty(name, trace.columns[name])})


@lru_cache(maxsize=1)
def _drop_from_sample(sample: Trace) -> Trace:
    """All parts of a run share it."""
    return _without(sample, _empty_columns(sample))


def _empty_columns(trace: Trace) -> set[str]:
    return {name for name, column in trace.columns.items() if _is_empty(name, column)}


def _without(trace: Trace, names: set[str]) -> Trace:
    if not names or not len(trace):
        return trace
    return replace(trace, columns={name: column for name, column in trace.columns.items() if name not in names})


def _is_empty(name: str, column: AnyColumn) -> bool:
    present = column.present
    if not present.any():
        return True
    if not isinstance(column, Column) or column.texts is None:
        return False
    blanks = ("", '""') if name == "value" else ("",)  # Values are JSON.
    if column.at(int(present.argmax())) not in blanks:
        return False
    codes = column.values[present]
    return bool((codes == codes[0]).all())
