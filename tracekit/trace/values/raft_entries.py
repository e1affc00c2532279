"""Reads the entries that the events of Raft list."""

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.trace.columns import Column
from tracekit.trace.trace import Trace


def first_terms(trace: Trace) -> Int64:
    """By row, the term of the first entry that the event writes; -1 if it gives none."""
    first = np.full(len(trace), -1)
    terms = trace.lists("raft.entry_terms")
    if terms is not None and isinstance(terms.items, Column):
        rows = np.flatnonzero(np.diff(terms.bounds))
        first[rows] = terms.items.array[terms.bounds[rows]]
    return first
