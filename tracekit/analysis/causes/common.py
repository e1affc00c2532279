"""Says what the causes of many violations share: a server, or a fault."""

from __future__ import annotations

from collections import Counter

import numpy as np

from tracekit.analysis.causes.disturbances import Disturbances, affects
from tracekit.base.arrays import Int64
from tracekit.base.words import listed
from tracekit.checks.consistency import session_history
from tracekit.checks.consistency.staleness.measure import staleness_of
from tracekit.checks.consistency.tally import has_tally
from tracekit.execution import Execution
from tracekit.results import CheckResult

MAX_NAMED = 3
MAX_COMPARED = 10**8
"""Faults times stale reads. Beyond it, only the first faults are looked at."""


def common_cause(check: CheckResult, execution: Execution) -> str:
    """A sentence about all stale reads of the run, or else about the listed violations.

    Empty if there is only one.
    """
    causes = [violation.cause for violation in check.violations if violation.cause]
    # No single response of a cycle of transactions is the wrong one.
    if not causes or has_tally(check) or check.check.startswith("isolation."):
        return ""
    invokes, completions = _stale_reads(execution)
    if execution.trace.find(check.violations[0].culprit or "") in completions.tolist():
        names, codes = _servers(execution, invokes, completions)
        if len(codes) > 1 and (codes >= 0).all():
            counts = {names[code]: int(n) for code, n in enumerate(np.bincount(codes)) if n}
            noun = (
                "stale reads"
                if len(codes) >= check.violations_total
                else "reads that were certainly stale"
            )
            sentence = _served_by(Counter(counts), noun)
            return f"{sentence}{_during(execution, invokes, completions, names, codes)}."
    if len(causes) < 2:
        return ""
    noun = (
        "wrong results"
        if len(causes) == check.violations_total
        else "wrong results that were traced"
    )
    return f"{_served_by(Counter(cause.server for cause in causes), noun)}."


def _stale_reads(execution: Execution) -> tuple[Int64, Int64]:
    """The rows of the invocations and completions of the reads that were certainly behind."""
    if not session_history.applies(execution) or execution.trace.outline:
        return np.empty(0, np.int64), np.empty(0, np.int64)
    staleness = execution.derive(staleness_of)
    reads = staleness.reads[staleness.stale]
    invokes = staleness.begun(reads)
    completions = staleness.ended(reads)
    return np.where(invokes >= 0, invokes, completions), completions


def _servers(execution: Execution, invokes: Int64, completions: Int64) -> tuple[list[str], Int64]:
    """Some names, and for each read the index of its server among them, or -1."""
    trace = execution.trace
    column = trace.get("replica.server")
    if column is not None and column.texts is not None:
        return column.texts.to_pylist(), column.values[completions].astype(np.int64)
    order = execution.happens_before
    index = execution.program_order.index
    if not len(order.receives) or order.recovered is not None:
        return [], np.full(len(completions), -1)
    last = order.last_receive[completions]
    receives = order.receives[last]
    is_response = (last >= 0) & (index[receives] > index[invokes])
    return list(trace.processes), np.where(
        is_response, trace.process[execution.messages.send_of[receives]], -1
    )


def _served_by(servers: Counter[str], noun: str) -> str:
    total = servers.total()
    ranked = servers.most_common()
    if len(ranked) == 1:
        return f"{'Both' if total == 2 else f'All {total:,}'} {noun} were served by {ranked[0][0]}"
    shares = [f"{name} ({number:,})" for name, number in ranked[:MAX_NAMED]]
    return (
        f"The {total:,} {noun} were served by "
        f"{listed(shares + ['others'] * (len(ranked) > MAX_NAMED))}"
    )


def _during(
    execution: Execution, invokes: Int64, completions: Int64, names: list[str], codes: Int64
) -> str:
    """``, 29 of them during the partition at 4.2 s``, if at least half of the reads were served
    during faults.
    """
    run = execution.derive(Disturbances)
    lasting = [one for one in run.episodes if one.end != one.start][: MAX_COMPARED // len(codes)]
    if run.clock is None or not lasting or not run.clock.has(np.append(invokes, completions)).all():
        return ""
    since = run.clock.values[invokes]
    until = run.clock.values[completions]
    best = lasting[0]
    most = 0
    partitioned = np.zeros(len(codes), np.bool_)
    for episode in lasting:
        hit = (
            run.overlaps(episode, since, until)
            & np.array([affects(episode, [name]) for name in names])[codes]
        )
        best, most = (episode, int(hit.sum())) if hit.sum() > most else (best, most)
        partitioned |= hit & ("partition" in episode.state)
    number, when = (
        (most, run.name(best)) if 2 * most > len(codes) else (int(partitioned.sum()), "partitions")
    )
    if 2 * number <= len(codes):
        return ""
    return (
        f", {f'{number:,} of them' if number < len(codes) else 'both' if number == 2 else 'all'} "
        f"during {when}"
    )
