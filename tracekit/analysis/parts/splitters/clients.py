"""Splitters for the checks of clients' operations.

Linearizability is local: a history is linearizable if that of each object is (Herlihy & Wing,
1990). The weaker models and the isolation levels have one order across all keys, so they stay in
one part, unless the ladder decides them.
"""

from collections.abc import Collection
from dataclasses import replace

import numpy as np

from tracekit.analysis.parts.splitter import (
    LATER,
    SHARED,
    Labels,
    Partitioner,
    Splitter,
    Windower,
    first_of_each,
    labels_of,
    last_of_each,
)
from tracekit.analysis.parts.splitters.registers import carry_registers
from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.consistency.history import history_of, transactional
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution
from tracekit.history.operations import client_rows, pair_calls
from tracekit.order.precedence.real_time import rank_clocks
from tracekit.order.program import ProgramOrder
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NO_KEY = 0
"""The label of the operations on the one object that has no key."""


def calls_and_faults(chunk: Trace) -> Bool:
    """The rows that the checks of operations read."""
    return ~chunk.is_kind(Kind.INTERNAL, Kind.SEND, Kind.RECEIVE)


def history_columns(sample: Trace) -> Collection[str]:
    """The columns that have a value in those rows, apart from logical clocks."""
    rows = calls_and_faults(sample)
    recorded = {name for name, column in sample.columns.items() if column.filled[rows].any()}
    return (recorded - {"lamport", "vclock", "message"}) | (sample.columns.keys() & {"value"})


def _ignores_messages(sample: Execution) -> bool:
    """Messages between clients may order their operations.

    They do if the user says so, or if the clients' clocks do not order them.
    """
    return (
        sample.options.causality == "sessions" and sample.operations.real_time.skew_ns is not None
    )


def has_separate_objects(sample: Execution) -> bool:
    """Whether each operation is about only its key's object, and one clock orders them all."""
    history = sample.derive(history_of)
    is_timed = _has_one_clock(sample)
    return (
        history.choice is not None
        and (history.model.make is None or history.model.keyed)
        and not history.model.by_answer
        and not transactional(sample)
        and bool(sample.trace.is_kind(Kind.INVOKE).any())
        and not _has_one_line_calls(sample)
        and is_timed
        and _keeps_program_order(sample)
    )


def _has_one_line_calls(sample: Execution) -> bool:
    """Such a call may have begun at its client's previous one, on any key and however long ago."""
    f = sample.trace.get("f")
    if f is None:
        return False
    invoked = f.array[sample.trace.is_kind(Kind.INVOKE) & f.filled]
    return not isin(f.array[client_rows(sample.trace) & f.filled], invoked).all()


def _has_one_clock(sample: Execution) -> bool:
    """Whether each clock that could order the calls is the one in use, or is absent from them."""
    trace = sample.trace
    calls = client_rows(trace)
    clock = trace.get(sample.operations.real_time.column or "")
    for name, column in rank_clocks(trace):
        if column.filled[calls].any():
            return name == "time_ns" or (column is clock and bool(column.filled[calls].all()))
    return True


def _keeps_program_order(sample: Execution) -> bool:
    """Whether no client's clock goes back between two calls.

    That shows only if all its keys are seen together.
    """
    outline = sample.trace.outline
    real_time = sample.operations.real_time
    return outline is None or outline.overlap.get(real_time.column or "", 0) <= (
        real_time.skew_ns or 0
    )


def _has_keys(sample: Execution) -> bool:
    key = sample.trace.get("key")
    return (
        key is not None and len(unique(key.array[key.filled])) > 1 and has_separate_objects(sample)
    )


def _has_registers(sample: Execution) -> bool:
    history = sample.derive(history_of)
    return has_separate_objects(sample) and history.model.make is None and history.skew is not None


def _label_by_key(chunk: Trace, final: bool) -> Labels:
    """Gives both rows of an operation the label of its key.

    A response may lack the key, or name a wrong one. Calls that may belong to another chunk wait,
    and with them each client's first one, which shows how they fit.
    """
    calls = client_rows(chunk)
    may_wait = not final

    # If a client begins with a response, the invocation is in an earlier chunk.
    continues = first_of_each(calls, chunk.process) & (chunk.kind != Kind.INVOKE) & may_wait
    pairable = replace(chunk, kind=np.where(continues, np.int8(Kind.INTERNAL), chunk.kind))
    invoke, completion, doubtful, _ = pair_calls(pairable, ProgramOrder.of(chunk))
    start = np.where(invoke >= 0, invoke, completion)
    end = np.where(completion >= 0, completion, invoke)
    lacks_invocation = invoke < 0
    lacks_response = completion < 0

    key_of_row = labels_of(chunk, "key", absent=SHARED)
    key = np.where(key_of_row[start] >= 0, key_of_row[start], key_of_row[end])

    # With an `op`, the other half may be anywhere. Without, only a client's last call is open.
    op = chunk.get("op")
    has_op = np.zeros(len(start), np.bool_) if op is None else op.has(start)
    is_first = first_of_each(np.ones(len(start), np.bool_), chunk.process[start])
    is_last = last_of_each(calls, chunk.process)[start]
    may_be_split = (lacks_invocation & has_op) | (lacks_response & (has_op | is_last))
    waits = (is_first | may_be_split) & may_wait

    labels = np.where(continues, LATER, SHARED)
    labels[start] = labels[end] = np.where(waits, LATER, np.maximum(key, NO_KEY))

    unclear = start[doubtful | (lacks_invocation & ~has_op & may_wait) | ((key < 0) & ~waits)]
    orphans = start[lacks_invocation & ~waits]
    return Labels(
        labels,
        doubts=_about(chunk, unclear, Why.AMBIGUOUS, "the key or the response of {} is unclear"),
        excuses=_about(chunk, orphans, Why.EVENTS_MISSING, "the invocation of {} is not recorded"),
    )


def _about(chunk: Trace, rows: Int64, code: Why, sentence: str) -> tuple[Statement, ...]:
    return tuple(Statement(code, sentence.format(chunk.event(int(row)))) for row in rows[:1])


def _count(kept: Execution) -> dict[str, int]:
    operations = kept.operations
    if not len(operations):
        return {}
    return {"operations": len(operations), "keys": len(operations.keys[1])}


AGREED = (Assumed.MODEL, Assumed.INITIAL_VALUE, Assumed.REAL_TIME)

SPLITTERS = (
    Partitioner(
        "by key",
        (
            LINEARIZABLE,
            "consistency.eventual",
            "consistency.durability",
            "consistency.bounded-staleness",
        ),
        calls_and_faults,
        history_columns,
        _has_keys,
        agree=AGREED,
        label=_label_by_key,
    ),
    Windower(
        "by time",
        (LINEARIZABLE,),
        client_rows,
        history_columns,
        _has_registers,
        agree=AGREED,
        carry=carry_registers,
        keeps_whole_run=True,
        count=_count,
    ),
    Splitter(
        "in one part, using only the clients' events",
        ("consistency.[!s]*", "consistency.sequential", "session.*", "isolation.*"),
        calls_and_faults,
        history_columns,
        _ignores_messages,
    ),
)
