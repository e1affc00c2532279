"""Several Raft groups in one trace. Each has its own terms, votes and log, so every rule judges it on its own."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.state import STATE
from tracekit.execution import Execution, transient
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

GROUP, BOOTSTRAP = "raft.group", "raft.bootstrap"
OF_ELECTIONS = {GROUP, "raft.term", "raft.role", "raft.vote", "raft.leader", "raft.message_term", "raft.message_reject"}
"""The fields that say nothing about logs."""


@immutable
class Group:
    """One group, or what it did after its servers were wiped.

    Attributes
    ----------
    name: empty if the run has only one group.
    rows: its rows in the run's trace, ascending.
    """

    name: str
    is_wiped: bool
    rows: Int64


@transient
def groups_of(execution: Execution) -> list[Group]:
    """The groups of a run, or none if it has fewer than two. A server's starts and crashes belong to all its groups."""
    trace = execution.trace
    if GROUP not in trace and BOOTSTRAP not in trace.names:
        return []
    groups = [
        Group(name, number > 0, some)
        for name, rows in _rows_by_group(trace)
        for number, some in enumerate(_rows_by_generation(execution, rows))
    ]
    return groups if len(groups) > 1 else []


def _rows_by_group(trace: Trace) -> Iterator[tuple[str, Int64]]:
    column = trace.get(GROUP)
    if not _has_several_groups(trace) or column is None:
        yield "", np.arange(len(trace))
        return
    rows = np.flatnonzero(column.present)
    rows = rows[order_by(factorize(column.values[rows])[1])]
    shared = np.flatnonzero(_concerns_server(trace) & ~column.present)
    bounds = [0, *(1 + np.flatnonzero(np.diff(column.values[rows]))).tolist(), len(rows)]
    names = column.take(rows[bounds[:-1]])
    for number in order_by(rows[bounds[:-1]]).tolist():
        name, own = str(names.at(number)), rows[bounds[number] : bounds[number + 1]]
        if len(shared):
            concerned = isin(trace.process[shared], trace.process[own]) | (trace.kind[shared] == Kind.FAULT)
            yield name, np.sort(np.append(own, shared[concerned]))
        else:
            yield name, own


def _has_several_groups(trace: Trace) -> bool:
    column = trace.get(GROUP)
    return column is not None and bool(np.diff(column.values[column.present]).any())


def _rows_by_generation(execution: Execution, rows: Int64) -> list[Int64]:
    """Splits a group's rows where processes start again without their state.

    If all of them do, that is a new cluster. Otherwise a process is back in the old one once it reaches its old term.
    """
    trace, terms = execution.trace, execution.trace.get("raft.term")
    if BOOTSTRAP not in trace.names:
        return [rows]
    is_wipe = execution.derive(_wipes)[rows]
    if terms is None or terms.texts is not None or not is_wipe.any():
        return [rows]
    order = order_by(trace.process[rows], trace.seq[rows])
    rows, is_wipe, process = rows[order], is_wipe[order], trace.process[rows[order]]
    term, generation = np.where(terms.has(rows), terms.values[rows], -1), np.zeros(len(rows), np.int64)
    spans = [(at, *np.searchsorted(process, [process[at], process[at] + 1])) for at in np.flatnonzero(is_wipe).tolist()]
    spans = [(at, begin, end) for at, begin, end in spans if term[begin:at].max(initial=0) > 0]
    everyone = isin(process[term > 0], [process[at] for at, _, _ in spans]).all()
    for at, begin, end in spans:
        behind = np.maximum.accumulate(term[at:end]) < term[begin:at].max()
        generation[at:end] = np.where(behind | everyone, generation[begin:at].max() + 1, 0)
    return [np.sort(rows[generation == number]) for number in unique(generation)]


def _wipes(execution: Execution) -> Bool:
    return execution.trace.named(BOOTSTRAP)


def _has_state(trace: Trace) -> Bool:
    recorded = [trace.columns[name].present for name in STATE if name in trace]
    has_state: Bool = np.logical_or.reduce([np.zeros(len(trace), np.bool_), *recorded])
    return has_state


def _concerns_server(trace: Trace) -> Bool:
    stops = trace.is_kind(Kind.CRASH, Kind.RESTART, Kind.FAULT) | trace.named("raft.init", "raft.restart", "raft.crash")
    return stops & ~_has_state(trace)


def has_only_elections(trace: Trace) -> bool:
    """Whether a trace says nothing about logs."""
    return {name for name in trace.columns if name.startswith("raft.")} <= OF_ELECTIONS


def event_without_group(execution: Execution) -> Statement | None:
    """Says so if an event of Raft could belong to any group."""
    trace = execution.trace
    if not _has_several_groups(trace):
        return None
    of_raft = _has_state(trace) | trace.named(*(name for name in trace.names if name.startswith("raft.")))
    for row in np.flatnonzero(of_raft & ~trace.columns[GROUP].present & ~_concerns_server(trace))[:1].tolist():
        return Statement(Why.FIELD_MISSING, f"{GROUP} is missing at {trace.event(row)}")
    return None
