"""Says what the causes of many violations share: a server, or a fault."""

from collections import Counter

import numpy as np

from tracekit.analysis.causes.disturbances import Disturbances, affects
from tracekit.base.arrays import Int64, concat
from tracekit.base.words import listed
from tracekit.checks.consistency import session_history
from tracekit.checks.consistency.ladder import LINEARIZABLE, implied
from tracekit.checks.consistency.staleness.measure import staleness_of
from tracekit.checks.consistency.tally import has_tally
from tracekit.execution import Execution
from tracekit.results import CheckResult

EITHER_READ = "either-read"
"""The code of a cause that blames no server."""
MAX_NAMED = 3
MAX_COMPARED = 10**8
"""Faults times stale reads. Beyond it, only the first faults are looked at."""


def allows_staleness(check: CheckResult) -> bool:
    """Whether the model that a check's violations break lets a read lag behind in real time."""
    return (check.implied_by or check.check) in implied(LINEARIZABLE)


def common_cause(check: CheckResult, execution: Execution) -> str:
    """A sentence about all stale reads of the run, or else about the listed violations.

    Empty if there is only one. Stale reads are not counted where they are legal.
    """
    by_culprit = {violation.culprit: violation.cause for violation in check.violations}
    causes = [cause for cause in by_culprit.values() if cause and cause.code != EITHER_READ]
    # No single response of a cycle of transactions is the wrong one.
    if not causes or has_tally(check) or check.check.startswith("isolation."):
        return ""
    invokes, completions = _stale_reads(check, execution)
    is_certain = [execution.trace.find(name or "") in completions for name in by_culprit]
    if is_certain[0]:
        names, codes = find_servers(execution, invokes, completions)
        if len(codes) > 1 and (codes >= 0).all():
            counts = {names[code]: int(n) for code, n in enumerate(np.bincount(codes)) if n}
            if len(codes) >= check.violations_total and all(is_certain):
                noun = "stale reads"
            else:
                noun = "reads that were certainly stale"
            sentence = _served_by(Counter(counts), noun)
            return f"{sentence}{_during(execution, invokes, completions, names, codes)}."
    if len(causes) < 2:
        return ""
    if len(causes) == check.violations_total:
        noun = "wrong results"
    else:
        noun = "wrong results that were traced"
    return f"{_served_by(Counter(cause.server for cause in causes), noun)}."


def _stale_reads(check: CheckResult, execution: Execution) -> tuple[Int64, Int64]:
    """The rows of the invocations and completions of the reads that were certainly behind."""
    if allows_staleness(check) or not session_history.applies(execution) or execution.trace.outline:
        return np.empty(0, np.int64), np.empty(0, np.int64)
    staleness = execution.derive(staleness_of)
    reads = staleness.reads[staleness.stale]
    invokes = staleness.begun(reads)
    completions = staleness.ended(reads)
    return np.where(invokes >= 0, invokes, completions), completions


def find_servers(
    execution: Execution, invokes: Int64, completions: Int64
) -> tuple[list[str], Int64]:
    """Some names, and for each call the index of its server among them, or -1."""
    trace = execution.trace
    column = trace.get("replica.server")
    if column is not None and column.texts is not None:
        return column.texts.to_pylist(), column.array[completions].astype(np.int64)
    order = execution.happens_before
    index = execution.program_order.index
    if not len(order.receives) or order.recovered is not None:
        return [], np.full(len(completions), -1)
    last = order.last_receive[completions]
    receives = order.receives[last]
    is_response = (last >= 0) & (index[receives] > index[invokes])
    return list(trace.processes), np.where(
        is_response, trace.process[order.messages.send_of[receives]], -1
    )


def _served_by(servers: Counter[str], noun: str) -> str:
    total = servers.total()
    ranked = servers.most_common()
    if len(ranked) == 1:
        return f"{'Both' if total == 2 else f'All {total:,}'} {noun} were served by {ranked[0][0]}"
    shares = [f"{name} ({number:,})" for name, number in ranked[:MAX_NAMED]]
    if len(ranked) > MAX_NAMED:
        shares.append("others")
    return f"The {total:,} {noun} were served by {listed(shares)}"


def _during(
    execution: Execution, invokes: Int64, completions: Int64, names: list[str], codes: Int64
) -> str:
    """Returns ``, 29 of them during the partition at 4.2 s`` if most reads fell within faults.

    codes: the server of each read, as an index into `names`.
    """
    total = len(codes)
    run = execution.derive(Disturbances)
    lasting = [episode for episode in run.episodes if episode.end != episode.start]
    lasting = lasting[: MAX_COMPARED // total]
    if run.clock is None or not lasting or not run.clock.has(concat(invokes, completions)).all():
        return ""

    since = run.clock.array[invokes]
    until = run.clock.array[completions]
    worst = lasting[0]
    most = 0
    in_partition = np.zeros(total, np.bool_)
    for episode in lasting:
        is_server_affected = np.array([affects(episode, [name]) for name in names])
        is_hit = run.overlaps(episode, since, until) & is_server_affected[codes]
        hits = int(is_hit.sum())
        if hits > most:
            worst = episode
            most = hits
        if "partition" in episode.state:
            in_partition |= is_hit

    if 2 * most > total:
        return f", {_share_in_words(most, total)} during {run.name(worst)}"
    partitioned = int(in_partition.sum())
    if 2 * partitioned > total:
        return f", {_share_in_words(partitioned, total)} during partitions"
    return ""


def _share_in_words(number: int, total: int) -> str:
    if number < total:
        return f"{number:,} of them"
    return "both" if number == 2 else "all"
