"""Steps that the declarations of work share. Events are given as rows of the trace."""

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, unique
from tracekit.checks.rules.work import OPEN, chronology_of
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace


def find_named(execution: Execution, *names: str) -> Int64:
    """The events with one of these names, in the run's order."""
    rows = np.flatnonzero(execution.trace.named(*names))
    return execution.derive(chronology_of).sort(rows[execution.trace.kind[rows] != Kind.FAULT])


def read_keys(trace: Trace, field: str, *events: Int64) -> list[Int64]:
    """Codes a field's values at several lists of events alike, whatever its type; -1 if absent."""
    rows = np.concatenate(events)
    column = trace.get(field)
    keys = np.full(len(rows), -1)
    if column is not None:
        values = column.take(rows)
        keys = np.where(values.filled, factorize(values.array)[1], -1)
    return np.split(keys, np.cumsum([len(some) for some in events[:-1]], dtype=np.int64))


def look_up(wanted: Int64, keys: Int64, values: Int64) -> Int64:
    """The last of the values that has each wanted key, or else `OPEN`. Keys are small codes."""
    table = np.full(max(wanted.max(initial=0), keys.max(initial=0)) + 2, OPEN)
    table[keys] = values
    return table[wanted]


def are_followed(execution: Execution, rows: Int64, among: Int64) -> Bool:
    """Which events come before one `among` some others in the same process."""
    order = execution.derive(chronology_of)
    process = execution.trace.process.astype(np.int64)
    among = order.sort(among)
    return look_up(process[rows], process[among], order.rank[among]) > order.rank[rows]


def choose_owners(trace: Trace, opened: Int64, closings: Int64) -> Int64:
    """The process that opened each piece, or the last to log a closing if that one logs none."""
    owner = trace.process[opened].astype(np.int64)
    if len(closings):
        owner[~isin(owner, unique(trace.process[closings]))] = trace.process[closings[-1]]
    return owner


def name_processes(trace: Trace, rows: Int64) -> list[str]:
    """The distinct processes of some events, sorted by name."""
    return sorted(trace.processes[code] for code in unique(trace.process[rows]))
