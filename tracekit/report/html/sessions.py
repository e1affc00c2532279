"""The sessions of a run that holds, for ``static/families/sessions.js``.

Only a few calls fit. They are chosen around the read that shows why the run is not linearizable, if
there is one. Each read brings the write that it saw, so that it has its arrow.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.analysis.whole import analyze, without_digests
from tracekit.base.arrays import Int64, order_by
from tracekit.base.statements import Link, code_of, facts_of
from tracekit.base.words import shorten_within
from tracekit.checks.consistency.history import BEFORE, READS_FROM, History
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.checks.rules.witness import operation_at
from tracekit.execution import Execution
from tracekit.explain.why.sessions import SessionCertificate
from tracekit.history.sessions import INITIAL, Sessions
from tracekit.results import CheckResult, Violation

MAX_CLIENTS = 5
MAX_PER_CLIENT = 5
MAX_CALLS = 12
NEARBY = 200
"""How many reads and writes around the center are considered."""
MAX_JUDGED = 50_000
"""Runs of up to this many events are checked for linearizability, if the analysis did not do that."""
BUDGET_S = 0.3


def draw_sessions(
    execution: Execution, check: CheckResult, checks: Sequence[CheckResult]
) -> dict[str, Any] | None:
    """Returns the picture, or None if the sessions are empty.

    check: the model that holds. Its certificate may match reads to writes of repeated values.
    """
    certificate = SessionCertificate(execution, check)
    history = certificate.history
    sessions = certificate.sessions
    if not len(sessions):
        return None
    anomaly = _find_anomaly(execution, checks)
    witness = _find_calls(history, anomaly) if anomaly else {}

    near = _find_nearest_entries(sessions, list(witness.values()))
    sources = {
        int(sessions.operation[entry]): certificate.find_source(entry)
        for entry in near[~sessions.write[near]].tolist()
    }
    shown = _choose_calls(history, sessions.operation[near].tolist(), sources, witness.values())
    sources = {read: write for read, write in sources.items() if read in shown}

    ties = [(write, read, READS_FROM) for read, write in sources.items() if write in shown]
    for edge in anomaly.edges if anomaly else ():
        if code_of(edge.reason) is Link.REAL_TIME:
            is_reversed = facts_of(edge.reason).get("is_reversed")
            ends = (edge.end, edge.start) if is_reversed else (edge.start, edge.end)
            ties.append((witness[ends[0]], witness[ends[1]], BEFORE))
    return {
        "picture": "sessions",
        "operations": [
            {"event": history.event(one), "text": shorten_within(history.does(one), 30)}
            for one in shown
        ],
        "ties": [
            {"from": history.event(one), "to": history.event(other), "reason": reason}
            for one, other, reason in ties
        ],
        "total": len(history.operations),
        "marked": history.event(witness[anomaly.events[-1].event]) if anomaly else None,
        "anomaly": anomaly.summary if anomaly else "",
        "has_unmatched": None in sources.values(),
    }


def _find_anomaly(execution: Execution, checks: Sequence[CheckResult]) -> Violation | None:
    """Returns the first violation of linearizability. ``--expect causal`` does not look for one."""
    is_judged = any(one.check == LINEARIZABLE for one in checks)
    if not is_judged and len(execution.trace) <= MAX_JUDGED:
        budget_s = min(execution.options.budget_s, BUDGET_S)
        options = replace(execution.options, budget_s=budget_s, listed=1)
        with without_digests():
            checks = analyze(execution.trace, check=LINEARIZABLE, options=options).checks
    anomalies = (one for each in checks if each.check == LINEARIZABLE for one in each.violations)
    return next(anomalies, None)


def _find_calls(history: History, violation: Violation) -> dict[str, int]:
    """Returns the call that each event of a witness belongs to."""
    return {step.event: operation_at(history.execution, step.event) for step in violation.events}


def _find_nearest_entries(sessions: Sessions, witness: list[int]) -> Int64:
    """Returns the witness's entries and those near its end, or else near the first read of a write."""
    first_read = sessions.operation[sessions.source >= 0].min(initial=len(sessions))
    distance = np.abs(sessions.operation - np.int64(witness[-1] if witness else first_read))
    distance[np.isin(sessions.operation, witness)] = -1
    near = np.argpartition(distance, min(NEARBY, len(distance)) - 1)[:NEARBY]
    nearest: Int64 = near[order_by(distance[near], near)]
    return nearest


def _choose_calls(
    history: History, near: list[int], sources: Mapping[int, int | None], witness: Collection[int]
) -> list[int]:
    """Returns the witness and as many near calls as fit, preferring reads of other clients' writes."""
    client_of = history.operations.process

    def with_source(call: int) -> list[int]:
        source = sources.get(call)
        return [call] if source is None or source == INITIAL else [call, source]

    shown = dict.fromkeys(one for call in witness for one in with_source(call))
    for calls in sorted(map(with_source, near), key=lambda calls: -len({*client_of[calls]})):
        wanted = shown | dict.fromkeys(calls)
        per_client = Counter(client_of[list(wanted)].tolist())
        is_narrow = max(per_client.values()) <= MAX_PER_CLIENT
        if is_narrow and len(per_client) <= MAX_CLIENTS and len(wanted) <= MAX_CALLS:
            shown = wanted
    return list(shown)
