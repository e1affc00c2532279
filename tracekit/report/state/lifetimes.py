"""Finds what lasts from one event to another.

That is the items of declared collections, calls, and messages in flight.
"""

import re
from collections.abc import Iterable

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Rows, combine_codes, concat, order_by
from tracekit.execution import Execution
from tracekit.report.state.model import NEVER, Lifetimes, Phrase, Values
from tracekit.report.state.variables import find_keys, pair_neighbors
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having
from tracekit.vocabulary.state import Collection


def find_items(collection: Collection, trace: Trace, program: Rows) -> Lifetimes | None:
    """The items of a collection, or None if it never has one.

    `program` has all rows in program order.
    """
    if trace.names.isdisjoint(collection.added_at):
        return None
    adds = trace.named(*collection.added_at)
    clears = trace.named(*collection.cleared_at)
    if collection.is_volatile:
        clears = clears | trace.is_kind(Kind.CRASH, Kind.RESTART)
    is_relevant = adds | clears | trace.named(*collection.removed_at)
    rows = program[is_relevant[program]]
    process = trace.process[rows].astype(np.int64)

    # An item ends at the next event about it, or at the next one that clears the collection.
    identity = (find_keys(trace, field).of_row[rows] for field in collection.identity)
    earlier, later = pair_neighbors(combine_codes(process, *identity))
    clearing = concat(np.flatnonzero(clears[rows]), len(rows))
    end = clearing[np.searchsorted(clearing, np.arange(len(rows)), side="right")]
    end[earlier] = np.minimum(end[earlier], later)
    has_end = concat(process, -1)[end] == process
    end_rows = np.where(has_end, concat(rows, NEVER)[end], NEVER)

    added = adds[rows]
    label = _read_label(collection.label, trace, rows[added])
    return Lifetimes(collection.name, process[added], rows[added], end_rows[added], label)


def find_calls(execution: Execution) -> Lifetimes | None:
    """The clients' calls, each until its response or timeout."""
    trace = execution.trace
    if not trace.is_kind(Kind.INVOKE).any():
        return None
    operations = execution.operations
    invoked = np.flatnonzero(operations.invoke >= 0)
    invoked = invoked[_sort_by_program(execution, operations.invoke[invoked])]
    begin = operations.invoke[invoked]
    label = _read_label(("{f}", "{key}", "{value}"), trace, begin)
    return Lifetimes(
        "in progress",
        trace.process[begin].astype(np.int64),
        begin,
        operations.completion[invoked],
        label,
    )


def find_messages(execution: Execution) -> Lifetimes | None:
    """The messages on their way to each process.

    One that is never received stays in its channel.
    """
    trace = execution.trace
    edges = execution.happens_before.edges()
    lost = execution.messages.undelivered
    peer = trace.get("peer")
    addressee = np.full(len(lost), -1) if peer is None else trace.process_codes(peer)[lost]

    owner = np.concatenate([trace.process[edges.targets], addressee]).astype(np.int64)
    begin = np.concatenate([edges.sources, lost])
    end = np.concatenate([edges.targets, np.full(len(lost), NEVER)])
    order = _sort_by_program(execution, begin)
    order = order[owner[order] >= 0]
    if not len(order):
        return None
    begin = begin[order]

    is_marker = trace.named("snapshot.marker")[begin]
    is_count = trace.named("snapshot.count")[begin]
    has_amount = having(trace, "snapshot.value")[begin]
    senders = Column(trace.process, None, pa.array(trace.processes))
    label = (
        _say("marker", is_marker),
        _say("count", is_count),
        _say("a message", ~is_marker & ~is_count & ~has_amount),
        *_read_label(("{snapshot.value}", "#{snapshot.id}"), trace, begin),
        Phrase("from ", Values(senders, begin), ""),
        _say("(never received)", end[order] == NEVER),
    )
    return Lifetimes("in flight to it", owner[order], begin, end[order], label)


def _sort_by_program(execution: Execution, rows: Rows) -> Rows:
    return order_by(execution.trace.process[rows], execution.program_order.index[rows])


def _say(text: str, where: Bool) -> Phrase:
    column = Column(np.zeros(1, np.int32), None, pa.array([text]))
    return Phrase("", Values(column, np.where(where, 0, -1)), "")


def _read_label(patterns: Iterable[str], trace: Trace, rows: Rows) -> tuple[Phrase, ...]:
    phrases = []
    for pattern in patterns:
        before, field, after = re.split("[{}]", pattern)
        column = trace.get(field)
        if column is None:
            continue
        has_value = column.has(rows)
        if field == "value" and column.texts is not None:  # The argument of a read.
            has_value = has_value & (column.array[rows] != column.code("null"))
        phrases.append(Phrase(before, Values(column, np.where(has_value, rows, -1)), after))
    return tuple(phrases)
