"""Removes empty columns before any check can mistake them for evidence.

An empty column records no more than a missing one.
"""

from dataclasses import replace
from functools import lru_cache

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.history.sessions import READS
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, without_columns
from tracekit.vocabulary import find_vocabulary


def drop_empty_columns(trace: Trace) -> Trace:
    """Removes the columns in which every cell is null or the empty string.

    Returns the same trace if there are none.

    A part of a larger run keeps the columns that have values elsewhere.
    """
    if trace.outline is None:
        return _without(trace, _empty_columns(trace))
    sample = _drop_from_sample(trace.outline.sample)
    if sample is not trace.outline.sample:
        trace = replace(trace, outline=replace(trace.outline, sample=sample))
    unrecorded = trace.columns.keys() - sample.columns.keys()
    return _without(trace, {name for name in unrecorded if _records_nothing(trace, name)})


def is_empty(column: AnyColumn, blank: str = "") -> bool:
    """Whether every cell is null or the string `blank`."""
    if isinstance(column, Column) and len(column) and column.at(0) not in (None, blank):
        return False
    present = column.filled
    if not present.any():
        return True
    if not isinstance(column, Column) or column.at(int(present.argmax())) != blank:
        return False
    codes = column.array[present]
    return bool((codes == codes[0]).all())


@lru_cache(maxsize=1)
def _drop_from_sample(sample: Trace) -> Trace:
    """All parts of a run share it."""
    return _without(sample, _empty_columns(sample))


def _empty_columns(trace: Trace) -> set[str]:
    return {name for name in trace.columns if _records_nothing(trace, name)}


def _records_nothing(trace: Trace, name: str) -> bool:
    column = trace.columns[name]
    domain, dot, _ = name.partition(".")
    vocabulary = find_vocabulary(domain) if dot else None
    if vocabulary is not None and name in vocabulary.empty_means_none:
        return not column.filled.any()
    # Values are JSON, and "" may really be written and read. It is a filler if even the invocation
    # of a read has it.
    if name == "value" and is_empty(column, '""') and column.filled[_invokes_read(trace)].any():
        return True
    return is_empty(column)


def _invokes_read(trace: Trace) -> Bool:
    f = trace.get("f")
    if f is None:
        return np.zeros(len(trace), np.bool_)
    return trace.is_kind(Kind.INVOKE) & f.among(READS)


def _without(trace: Trace, names: set[str]) -> Trace:
    if not names or not len(trace):
        return trace
    return without_columns(trace, names)
