"""The views as Arrow tables, each in O(n log n).

Every run has all of them; what it did not record is NULL.
"""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.result import RunResult
from tracekit.base.arrays import Int64, difference, order_by
from tracekit.base.arrow_functions import take_or_null
from tracekit.checks.consistency.history import transactional
from tracekit.checks.isolation.transactions import F, Transactions
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.order.precedence.real_time import physical_clock
from tracekit.trace.columns import Column
from tracekit.trace.parquet import to_table
from tracekit.trace.schema import Kind
from tracekit.trace.trace import ROW_NUMBER, Trace

TEXT = pa.string()
STEP = pa.struct(dict.fromkeys(("f", "key", "value"), TEXT))
VIOLATION = pa.schema(
    {
        **dict.fromkeys(("check_name", "anomaly", "summary", "event"), TEXT),
        "events": pa.list_(TEXT),
        "total": "int64",
    }
    | {"reasons": pa.list_(TEXT)}
)


def events(execution: Execution) -> pa.Table:
    """The trace's own columns, after the name of each event."""
    trace = execution.trace
    taken = {"event"}
    table = to_table(trace)
    columns = {"event": event_names(trace, np.arange(len(trace)))}
    for name, column in zip(table.column_names, table.columns, strict=True):
        if name == ROW_NUMBER:
            continue
        while name.lower() in taken:  # SQL does not tell upper from lower case
            name += "_"
        taken.add(name.lower())
        columns[name] = column
    return pa.table(columns)


def messages(execution: Execution) -> pa.Table:
    """A row for each delivery, and for each send or receive whose other end is not recorded."""
    trace = execution.trace
    edges = execution.happens_before.edges()
    lost = difference(np.flatnonzero(trace.is_kind(Kind.SEND)), edges.sources)
    orphans = difference(np.flatnonzero(trace.is_kind(Kind.RECEIVE)), edges.targets)
    send = np.concatenate([edges.sources, lost, np.full(len(orphans), -1)])
    receive = np.concatenate([edges.targets, np.full(len(lost), -1), orphans])
    peers = _texts(trace.get("peer"), len(trace))
    first = np.where(send >= 0, send, receive)
    columns = {
        "message": take_or_null(_texts(trace.get("message"), len(trace)), first),
        "name": take_or_null(_texts(trace.get("name"), len(trace)), first),
        "sender": pc.coalesce(_processes(trace, send), take_or_null(peers, receive)),
        "receiver": pc.coalesce(_processes(trace, receive), take_or_null(peers, send)),
        "send": event_names(trace, send),
        "receive": event_names(trace, receive),
        "send_ns": _times(trace, send),
        "receive_ns": _times(trace, receive),
    }
    return pa.table(columns).take(order_by(first))


def operations(execution: Execution) -> pa.Table:
    """A row for each call of a client."""
    trace = execution.trace
    recorded = execution.operations
    argument, answer = (
        _texts(column, len(recorded)) for column in (recorded.invoked, recorded.returned)
    )
    columns = {
        "client": _processes(trace, recorded.row),
        "f": _texts(recorded.f, len(recorded)),
        "key": _texts(recorded.key, len(recorded)),
        "argument": pc.if_else(pc.equal(argument, "null"), None, argument),
        "answer": pc.if_else(pc.equal(answer, "null"), None, answer),
        "outcome": pa.array([outcome.name.lower() for outcome in Outcome]).take(recorded.outcome),
        "invoke": event_names(trace, recorded.invoke),
        "completion": event_names(trace, recorded.completion),
        "start_ns": _times(trace, recorded.invoke),
        "end_ns": _times(trace, recorded.completion),
    }
    return pa.table(columns)


def transactions(execution: Execution) -> pa.Table:
    """A row for each transaction, with its steps as the checks of isolation read them."""
    table = operations(execution).drop_columns(["f", "key", "argument", "answer"])
    if not transactional(execution):
        return table.slice(0, 0).append_column("steps", pa.array([], pa.list_(STEP)))
    txns = Transactions(execution)
    steps = txns.steps
    order = order_by(txns.steps.txn)
    functions = pa.array([f.name.lower() for f in F if f is not F.UNKNOWN])
    fields = (
        (functions, steps.f),
        (txns.keys.recorded, steps.key),
        (txns.values.recorded, steps.value),
    )
    members = pa.StructArray.from_arrays(
        [take_or_null(texts, codes[order]) for texts, codes in fields], fields=list(STEP)
    )
    offsets = np.searchsorted(steps.txn[order], np.arange(len(txns) + 1))
    return table.append_column("steps", pa.LargeListArray.from_arrays(offsets, members))


def violations(result: RunResult) -> pa.Table:
    """A row for each of `Result.violations`.

    Raises TracekitError TK324 if the mapping is a guess, since no rows would look like a pass.
    """
    if result.if_accepted is not None:
        raise TracekitError(
            "TK324",
            "the violations are not known, because the mapping is a guess",
            at=result.trace.path,
            help="save it with tracekit analyze --accept, and pass it with --from",
        )
    rows = []
    for found in result.violations:
        names = [event.event for event in found.events]
        check = result[found.check]
        total = check.violations_total or len(check.violations)
        row = (
            found.check,
            found.anomaly,
            found.summary,
            names[-1] if names else None,
            names,
            total,
            found.argument,
        )
        rows.append(dict(zip(VIOLATION.names, row, strict=True)))
    return pa.Table.from_pylist(rows, VIOLATION)


VIEWS = {view.__name__: view for view in (events, messages, operations, transactions)}
"""The views that need no check to be run."""


def _texts(column: Column | None, length: int) -> pa.Array:
    return pa.nulls(length, TEXT) if column is None else column.to_arrow().cast(TEXT)


def _processes(trace: Trace, rows: Int64) -> pa.Array:
    return pa.array(trace.processes, TEXT).take(take_or_null(pa.array(trace.process), rows))


def event_names(trace: Trace, rows: Int64) -> pa.Array:
    """The name of each event, or NULL for -1."""
    return pc.binary_join_element_wise(
        _processes(trace, rows), take_or_null(pa.array(trace.seq), rows).cast(TEXT), ":"
    )


def _times(trace: Trace, rows: Int64) -> pa.Array:
    """The times of events: the simulator's if there are any, or else each process's own."""
    clock = trace.get(physical_clock(trace))
    if clock is None:
        return pa.nulls(len(rows), pa.int64())
    return take_or_null(clock.to_arrow(), rows).cast(pa.int64())
