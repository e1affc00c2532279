"""Tells a history in which every value is nil from one whose values were lost."""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import isin
from tracekit.base.arrow_functions import from_strings
from tracekit.trace.columns import Column, texts_of
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

CALLS_OF_NIL = ("read", "get", "write", "put", "dequeue", "pop", "peek", "poll")
"""The calls for which nil is a value like any other."""


def spell_out_nil(trace: Trace) -> Trace:
    """Writes ``null`` into the responses if all values are nil.

    The column then does not count as empty.

    It is for sources that say nil explicitly, as Jepsen does. An empty cell of a table may be a
    lost value instead.
    """
    value = trace.get("value")
    f = trace.get("f")
    if value is None or f is None or f.texts is None or value.filled.any():
        return trace
    codes = [code for code, name in enumerate(texts_of(f)) if name.lower() in CALLS_OF_NIL]
    is_nil = trace.is_kind(Kind.OK) & isin(f.array, codes)
    if not is_nil.any():
        return trace
    codes_of_nil = np.where(is_nil, 0, -1).astype(np.int32)
    nil_or_absent = Column(codes_of_nil, is_nil, from_strings(["null"]))
    return replace(trace, columns={**trace.columns, "value": nil_or_absent})
