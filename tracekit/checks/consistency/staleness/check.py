"""Bounded staleness: how many versions, and how long, reads certainly lag behind."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, isin, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, duration
from tracekit.checks.consistency.client_check import client_check
from tracekit.checks.consistency.examined import why_no_real_time
from tracekit.checks.consistency.history import BEFORE, GIVE_SKEW, READS_FROM, Tie
from tracekit.checks.consistency.missing_starts import judge_with_any_starts
from tracekit.checks.consistency.session_history import (
    SessionFindings,
    applies,
    doubt_empty_start,
    reads_of_initial_values,
    result_of,
    session_history,
    why_not,
)
from tracekit.checks.consistency.staleness.measure import Staleness, staleness_of
from tracekit.execution import Execution, Options
from tracekit.results import ORDERINGS, CheckResult, Violation

VERSIONS = "staleness_versions"
TIME = "staleness_ns"

QUANTILES = (0.5, 0.9, 0.99, 0.999)

HISTOGRAM_SIZE = 50
"""The histogram counts lags below this many versions separately, and all larger ones together."""


def _declared(execution: Execution) -> bool:
    return bool({VERSIONS, TIME} & set(execution.trace.run.bounds))


def _why_not(execution: Execution) -> str:
    if applies(execution) and not _declared(execution):
        return (
            f"no bound is declared: set {VERSIONS} or {TIME} under bounds in the run's declarations"
        )
    return why_not(execution)


@client_check(
    "consistency.bounded-staleness",
    applies,
    columns=("f", "value"),
    measured=True,
    declared=_declared,
    why_not=_why_not,
)
def bounded_staleness(execution: Execution, options: Options) -> CheckResult:
    """No read lags behind by more than the declared number of versions or length of time."""
    if _declared(execution):
        return judge_with_any_starts(_judge, execution, options)
    return _judge(execution, options)


def _judge(execution: Execution, options: Options) -> CheckResult:
    history = execution.derive(session_history)
    bounds = execution.trace.run.bounds
    real_time = execution.operations.real_time
    staleness = execution.derive(staleness_of)
    over = _over_bound(staleness, bounds.get(VERSIONS), bounds.get(TIME))
    total = len(staleness.early) + len(over)
    is_declared = _declared(execution)

    if real_time.skew_ns is None and not (is_declared and total):
        why = f"reads and writes of different clients cannot be compared ({real_time.text})"
        tried = (GIVE_SKEW,) if real_time.refuted else ()
        return CheckResult(reasons=(Statement(Why.CLOCKS_DIFFER, why),), tried=tried)

    facts = _facts(staleness)
    rests_on = (real_time.text,)
    if not is_declared:
        method = "no bound on staleness is declared"
        measured = CheckResult(applicable=False, facts=facts, method=method, rests_on=rests_on)
        return replace(measured, remark=_remark(staleness), remarkable=bool(len(staleness.stale)))

    broken: list[Callable[[], Violation]] = [
        partial(_describe_early_read, staleness, entry)
        for entry in staleness.early[: options.listed].tolist()
    ]
    broken += [
        partial(_describe_stale_read, staleness, at, bounds)
        for at in over[: options.listed].tolist()
    ]

    reasons = _why_time_unknown(staleness, bounds)
    if not total and (coarse := why_no_real_time(execution.operations)):
        reasons = (*reasons, coarse)
    judged = SessionFindings(
        broken, total, reasons, facts=facts, remark=_remark(staleness), rests_on=rests_on
    )
    result = result_of(history, judged, "writes that each read certainly missed")

    early_reads = history.sessions.operation[staleness.early]
    may_read_initial = isin(early_reads, reads_of_initial_values(history))
    if 0 < result.violations_total == may_read_initial.sum():
        return doubt_empty_start(result, history)
    return result


def _over_bound(staleness: Staleness, versions: int | None, time_ns: int | None) -> Int64:
    """The positions in `Staleness.stale` of the reads that exceed a bound, worst first."""
    over = np.zeros(len(staleness.stale), np.bool_)
    if versions is not None:
        over |= staleness.versions[staleness.stale] > versions
    if time_ns is not None:
        over |= staleness.behind_ns > time_ns
    places = np.flatnonzero(over)
    return places[
        order_by(-staleness.versions[staleness.stale[places]], -staleness.behind_ns[places], places)
    ]


def _why_time_unknown(staleness: Staleness, bounds: Any) -> tuple[Statement, ...]:
    """The reasons why the time lag of some reads is unknown."""
    if TIME not in bounds:
        return ()
    if staleness.clock is None:
        return (
            Statement(Why.FIELD_MISSING, "a bound on time is declared, but no time was recorded"),
        )
    unknown = int((staleness.behind_ns < 0).sum())
    why = (
        f"{staleness.clock} is missing for {count(unknown, 'stale read')}, "
        "or for the writes that were missed"
    )
    return (Statement(Why.FIELD_MISSING, why),) if unknown else ()


def _facts(staleness: Staleness) -> dict[str, Any]:
    versions = staleness.versions
    stale = staleness.stale
    counts = np.bincount(np.minimum(versions, HISTOGRAM_SIZE)).tolist() if len(versions) else []
    by_k = {
        str(k) if k < HISTOGRAM_SIZE else f"{k} or more": count
        for k, count in enumerate(counts)
        if count
    }
    facts: dict[str, Any] = {
        "reads": len(versions),
        "stale_reads": len(stale),
        "versions_behind": by_k,
        "most_versions_behind": int(versions.max(initial=0)),
        "k": dict(zip(("at_least", "at_most"), staleness.k, strict=True)),
    }
    if len(versions):
        facts["versions_quantiles"] = _quantiles(versions)
    times = staleness.behind_ns
    if staleness.clock is not None and len(versions) and not (times < 0).any():
        everybody = np.zeros(len(versions), np.int64)
        everybody[stale] = times
        facts |= {"time_behind_ns_quantiles": _quantiles(everybody), "clock": staleness.clock}
    if (times >= 0).any():
        facts["most_time_behind_ns"] = int(times.max())
    if len(staleness.early):
        facts["reads_before_their_write"] = len(staleness.early)
    return facts


def _quantiles(values: Int64) -> dict[str, int]:
    """For each quantile, the value that this share of all values does not exceed."""
    ordered = np.sort(values)
    return {
        f"{q:g}": int(ordered[min(len(ordered) - 1, int(np.ceil(q * len(ordered))) - 1)])
        for q in QUANTILES
    }


def _remark(staleness: Staleness) -> str:
    """A summary such as ``2 stale reads (worst lag: 340 ms, 3 versions)``."""
    if not len(staleness.stale):
        return "no stale reads" if staleness.rules_out_stale_reads else ""
    versions = count(int(staleness.versions.max()), "version")
    worst = int(staleness.behind_ns.max())
    lag = f"{duration(worst)}, {versions}" if worst > 0 else versions
    return (
        f"{count(len(staleness.stale), 'stale read')} "
        f"({'worst lag' if len(staleness.stale) > 1 else 'lag'}: {lag})"
    )


def _describe_early_read(staleness: Staleness, entry: int) -> Violation:
    """The violation for a read that ended before its write began."""
    return staleness.history.unwritten(staleness.history.sessions.operation[entry])


def _describe_stale_read(staleness: Staleness, at: int, bounds: Any) -> Violation:
    """The violation for a read that exceeds a declared bound."""
    history = staleness.history
    operation_of = staleness.history.sessions.operation
    place = int(staleness.stale[at])
    entry = int(staleness.reads[place])
    replaced_by = int(staleness.replaced_by[place])
    read = operation_of[entry]
    newer = operation_of[replaced_by]
    source = int(history.sessions.source[entry])
    versions = int(staleness.versions[place])
    behind = int(staleness.behind_ns[at])
    declared = [count(bounds[VERSIONS], "version")] if VERSIONS in bounds else []
    declared += [duration(bounds[TIME])] if TIME in bounds else []
    since = f" at least {duration(behind)} earlier" if behind > 0 else ""
    text = (
        f"{history.did(read)}, which was {count(versions, 'version')} old, "
        f"since {history.who(newer)} had written {history.value(newer)}{since}. "
        f"The declared bound is {' and '.join(declared)}."
    )
    proof = operation_of[
        staleness.done_by[replaced_by]
    ]  # This is the write itself, or a read that saw it.
    ties: list[Tie] = [(proof, read, BEFORE)] + (
        [(newer, proof, READS_FROM)] if proof != newer else []
    )
    if source >= 0:
        first = operation_of[staleness.done_by[source]]
        ties += [(first, newer, BEFORE), (operation_of[source], read, READS_FROM)]
        ties += [(operation_of[source], first, READS_FROM)] if first != operation_of[source] else []
    facts: dict[str, Any] = {
        "versions_behind": versions,
        "time_behind_ns": behind if behind >= 0 else None,
    }
    # The witness shows only one of the writes that were missed.
    most_ns = 0 if bounds.get(VERSIONS) == 0 else bounds.get(TIME, behind)
    if history.operations.real_time.has_several_sources and behind > most_ns:
        facts[ORDERINGS] = history.orderings(proof, read, most_ns)
        if source >= 0:
            facts[ORDERINGS] += history.orderings(first, newer)
    return history.tied("read-too-stale", text, ties, history.facts(read) | facts)
