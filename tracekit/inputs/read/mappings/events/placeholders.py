"""Removes the placeholder that many implementations of Raft keep at index 0 of their logs."""

from dataclasses import replace

import pyarrow.compute as pc

from tracekit.trace.columns import Column, from_arrow
from tracekit.trace.trace import Trace
from tracekit.trace.values.raft_entries import first_terms

ENTRY_LISTS = {"raft.entry_terms", "raft.entry_digests", "raft.entry_configurations"}


def drop_placeholders(trace: Trace) -> Trace:
    """Starts at index 1 the whole logs that are printed with a placeholder, as in ``[0, 1, 1]``."""
    index = trace.get("raft.log_from")
    if index is None or index.texts is not None or trace.run.marks.counts_from_zero:
        return trace
    has_placeholder = index.filled & (index.array == 0) & (first_terms(trace) == 0)
    has_placeholder &= ~trace.named("raft.store", "raft.propose")
    if not has_placeholder.any():
        return trace

    columns = {**trace.columns, "raft.log_from": Column(index.array + has_placeholder, index.mask)}
    for name in columns.keys() & ENTRY_LISTS:
        lists = columns[name].to_arrow()
        columns[name] = from_arrow(pc.if_else(has_placeholder, pc.list_slice(lists, 1), lists))
    return replace(trace, columns=columns)
