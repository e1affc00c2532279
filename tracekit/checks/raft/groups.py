"""Several Raft groups in one trace. Each has its own terms, votes and log, so every rule judges it on its own."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import wraps

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why, code_of
from tracekit.checks.raft.state import STATE
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.rule import Finding
from tracekit.execution import Execution, transient
from tracekit.results import Violation
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

GROUP, BOOTSTRAP = "raft.group", "raft.bootstrap"
WIPED = Statement(
    Assumed.READER, "a server that restarts without its state was reset on purpose, so its terms start over (assumed)"
)
OF_ELECTIONS = {GROUP, "raft.term", "raft.role", "raft.vote", "raft.leader", "raft.message_term", "raft.message_reject"}
"""The fields that say nothing about logs."""


@immutable
class Group:
    """One group, or what it did after its servers were wiped.

    Attributes
    ----------
    name: empty if the run has only one group.
    rows: for each row of its own trace, the row in the whole one.
    """

    name: str
    is_wiped: bool
    raft: Raft
    rows: Int64


@transient
def groups_of(execution: Execution) -> list[Group]:
    """The groups of a run, or none if it has fewer than two. A server's starts and crashes belong to all its groups."""
    trace = execution.trace
    if GROUP not in trace and BOOTSTRAP not in trace.names:
        return []
    parts = [
        (name, number, some)
        for name, rows in _rows_by_group(trace)
        for number, some in enumerate(_rows_by_generation(execution, rows))
    ]
    return [
        Group(name, number > 0, Raft(Execution(_part(trace, rows), execution.options)), rows)
        for name, number, rows in (parts if len(parts) > 1 else [])
    ]


def _rows_by_group(trace: Trace) -> Iterator[tuple[str, Int64]]:
    column = trace.get(GROUP)
    if not _has_several_groups(trace) or column is None:
        yield "", np.arange(len(trace))
        return
    rows = np.flatnonzero(column.present)
    rows = rows[order_by(factorize(column.values[rows])[1])]
    shared = np.flatnonzero(_concerns_server(trace) & ~column.present)
    for own in sorted(np.split(rows, 1 + np.flatnonzero(np.diff(column.values[rows]))), key=lambda own: int(own[0])):
        concerned = isin(trace.process[shared], trace.process[own]) | (trace.kind[shared] == Kind.FAULT)
        yield str(column.at(own[0])), np.sort(np.append(own, shared[concerned]))


def _has_several_groups(trace: Trace) -> bool:
    column = trace.get(GROUP)
    return column is not None and bool(np.diff(column.values[column.present]).any())


def _rows_by_generation(execution: Execution, rows: Int64) -> list[Int64]:
    """Splits a group's rows where processes start again without their state.

    If all of them do, that is a new cluster. Otherwise a process is back in the old one once it reaches its old term.
    """
    trace, terms = execution.trace, execution.trace.get("raft.term")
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


def _part(trace: Trace, rows: Int64) -> Trace:
    """The trace of some rows. It forgets the other processes and strings, which may be thousands."""
    columns = {name: _compact(column.take(rows)) for name, column in trace.columns.items()}
    process, processes = trace.process[rows].astype(np.int64), trace.processes
    if "vclock" not in trace:
        codes, process = np.unique(process, return_inverse=True)
        processes = tuple(trace.processes[code] for code in codes.tolist())
    part = replace(
        trace, processes=processes, components=min(trace.components, len(processes)), columns=columns,
        process=process.astype(np.int32), seq=trace.seq[rows], kind=trace.kind[rows], kept=rows, fragment=None,
        run=replace(trace.run, n=None),  # The number of servers is not the size of a group.
    )  # fmt: skip
    if trace.outline is None:
        return part
    # No cut divides a group, so its own rows show what it records.
    return replace(part, outline=replace(trace.outline, sample=replace(part, outline=None)))


def _compact(column: AnyColumn) -> AnyColumn:
    if not isinstance(column, Column) or column.texts is None:
        return column
    used = np.unique(column.values[column.values >= 0])
    codes = np.where(column.values >= 0, np.searchsorted(used, column.values), -1)
    return Column(codes.astype(np.int32), column.valid, column.texts.take(used))


def has_only_elections(trace: Trace) -> bool:
    """Whether a trace says nothing about logs."""
    return {name for name in trace.columns if name.startswith("raft.")} <= OF_ELECTIONS


def in_each_group(judge: Callable[[Raft], Finding], needs_logs: bool) -> Callable[[Raft], Finding]:
    """Makes a rule about one group a rule about all groups of a run."""

    @wraps(judge)
    def judge_all(whole: Raft) -> Finding:
        groups = whole.execution.derive(groups_of)
        if not groups:
            return judge(whole)
        if needs_logs and has_only_elections(whole.trace):
            groups = groups[:1]  # All of them lack the same fields.
        return _combine(whole, [(group, judge(group.raft)) for group in groups])

    return judge_all


def _combine(whole: Raft, findings: Sequence[tuple[Group, Finding]]) -> Finding:
    def describe(case: tuple[Group, Finding, object]) -> Violation:
        group, finding, broken = case
        assert finding.describe is not None, "a finding with broken cases describes them"
        violation = finding.describe(broken)
        if not group.name:
            return violation
        summary = f"In group {group.name}: {violation.summary}"
        return replace(violation, summary=summary, facts={**violation.facts, "group": group.name})

    examined, positions = sum(finding.examined for _, finding in findings), whole.positions
    reasons: dict[object, Statement] = {}
    for group, finding in findings:
        for reason in finding.reasons:
            if not (examined and code_of(reason) is Why.NOTHING_EXAMINED):
                reasons.setdefault(
                    code_of(reason), reason.reworded(f"in group {group.name}, {reason}") if group.name else reason
                )
    rests_on = {code_of(one): one for _, finding in findings for one in finding.rests_on}.values()
    return Finding(
        examined,
        [(group, finding, case) for group, finding in findings for case in finding.broken],
        describe,
        lambda: [(group, finding, case) for group, finding in findings for case in finding.certain()],
        undecided=np.concatenate([positions[group.rows[group.raft.rows[f.undecided]]] for group, f in findings]),
        why=next((finding.why for _, finding in findings if len(finding.undecided)), None),
        reasons=tuple(reasons.values()),
        doubt=_without_group(whole.trace) or next((finding.doubt for _, finding in findings if finding.doubt), None),
        rests_on=(*rests_on, *([WIPED] if any(group.is_wiped for group, _ in findings) else [])),
        method=findings[0][1].method,
        unit=findings[0][1].unit,
    )


def _without_group(trace: Trace) -> Statement | None:
    """Says so if an event of Raft could belong to any group."""
    if not _has_several_groups(trace):
        return None
    of_raft = _has_state(trace) | trace.named(*(name for name in trace.names if name.startswith("raft.")))
    for row in np.flatnonzero(of_raft & ~trace.columns[GROUP].present & ~_concerns_server(trace))[:1].tolist():
        return Statement(Why.FIELD_MISSING, f"{GROUP} is missing at {trace.event(row)}")
    return None
