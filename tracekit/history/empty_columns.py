"""An empty column records no more than a missing one, so it is removed before any check can take it for evidence."""

from __future__ import annotations

from dataclasses import replace
from functools import lru_cache

import numpy as np

from tracekit.base.arrays import isin
from tracekit.trace.columns import AnyColumn, Column, from_values, texts_of
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import vocabularies

CALLS_OF_NIL = ("read", "get", "write", "put", "dequeue", "pop", "peek", "poll")
"""The calls for which nil is a value like any other."""


def drop_empty_columns(trace: Trace) -> Trace:
    """Removes the columns in which every cell is null or the empty string. Returns the same trace if there are none.

    A part of a larger run keeps the columns that have values elsewhere.
    """
    if trace.outline is None:
        return _without(trace, _empty_columns(trace))
    sample = _drop_from_sample(trace.outline.sample)
    if sample is not trace.outline.sample:
        trace = replace(trace, outline=replace(trace.outline, sample=sample))
    unrecorded = trace.columns.keys() - sample.columns.keys()
    return _without(trace, {name for name in unrecorded if _records_nothing(trace, name)})


def spell_out_nil(trace: Trace) -> Trace:
    """Writes ``null`` into the responses if all values are nil, so that the column does not count as empty.

    It is for sources that say nil explicitly, as Jepsen does. An empty cell of a table may be a lost value instead.
    """
    value, f = trace.get("value"), trace.get("f")
    if value is None or f is None or f.texts is None or value.present.any():
        return trace
    codes = [code for code, name in enumerate(texts_of(f)) if name.lower() in CALLS_OF_NIL]
    is_nil = trace.is_kind(Kind.OK) & isin(f.values, codes)
    if not is_nil.any():
        return trace
    nil_or_absent = from_values(["null", None])
    return replace(trace, columns={**trace.columns, "value": nil_or_absent.take(np.where(is_nil, 0, 1))})


def is_empty(column: AnyColumn, blank: str = "") -> bool:
    """Whether every cell is null or the string `blank`."""
    present = column.present
    if not present.any():
        return True
    if not isinstance(column, Column) or column.at(int(present.argmax())) != blank:
        return False
    codes = column.values[present]
    return bool((codes == codes[0]).all())


@lru_cache(maxsize=1)
def _drop_from_sample(sample: Trace) -> Trace:
    """All parts of a run share it."""
    return _without(sample, _empty_columns(sample))


def _empty_columns(trace: Trace) -> set[str]:
    return {name for name in trace.columns if _records_nothing(trace, name)}


def _records_nothing(trace: Trace, name: str) -> bool:
    column, vocabulary = trace.columns[name], vocabularies().get(name.partition(".")[0])
    if vocabulary is not None and name in vocabulary.empty_means_none:
        return not column.present.any()
    # Values are JSON. Some stores return "" for an absent key, so responses alone do not show that values were lost.
    if name == "value" and is_empty(column, '""') and column.present[trace.is_kind(Kind.INVOKE)].any():
        return True
    return is_empty(column)


def _without(trace: Trace, names: set[str]) -> Trace:
    if not names or not len(trace):
        return trace
    return replace(trace, columns={name: column for name, column in trace.columns.items() if name not in names})
