"""Bounded staleness: how many versions and how long reads certainly lag behind."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, duration
from tracekit.consistency.doubts import client_check
from tracekit.consistency.history import BEFORE, GIVE_SKEW, READS_FROM, Tie
from tracekit.consistency.session_history import Found, applies, result_of, session_history
from tracekit.consistency.staleness.measure import Staleness, staleness_of
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult, Violation

VERSIONS, TIME = "staleness_versions", "staleness_ns"

QUANTILES = (0.5, 0.9, 0.99, 0.999)

DISTINCT = 50
"""So many numbers of versions are counted one by one; what is further behind is counted together."""


def _declared(execution: Execution) -> bool:
    return bool({VERSIONS, TIME} & set(execution.trace.run.bounds))


@client_check("consistency.bounded-staleness", applies, columns=("f", "value"), measured=True, declared=_declared)
def bounded_staleness(execution: Execution, options: Options) -> CheckResult:
    """Reads are at most so many versions, and so long, behind."""
    history, bounds = execution.derive(session_history), execution.trace.run.bounds
    real_time = execution.operations.real_time
    found = execution.derive(staleness_of)
    over = _over(found, bounds.get(VERSIONS), bounds.get(TIME))
    if real_time.skew_ns is None and not (_declared(execution) and len(over) + len(found.early)):
        why = f"{real_time.text}: reads and writes of different clients cannot be compared"
        tried = (GIVE_SKEW,) if real_time.refuted else ()
        return CheckResult(reasons=(Statement(Why.CLOCKS_DIFFER, why),), tried=tried)
    facts = _facts(found)
    rests_on = (real_time.text,)
    if not _declared(execution):
        method = "no bound on staleness is declared"
        return CheckResult(applicable=False, facts=facts, remark=_remark(found), method=method, rests_on=rests_on)
    broken: list[Callable[[], Violation]] = [
        partial(_early, found, entry) for entry in found.early[: options.listed].tolist()
    ]
    broken += [partial(_stale, found, at, bounds) for at in over[: options.listed].tolist()]
    total, reasons = len(found.early) + len(over), _doubts(found, bounds)
    judged = Found(broken, total, reasons, facts=facts, remark=_remark(found), rests_on=rests_on)
    return result_of(history, judged, "writes certainly between each read and what it returned")


def _over(found: Staleness, versions: int | None, time_ns: int | None) -> Int64:
    """Places among the stale reads of those over a bound, the worst first."""
    over = np.zeros(len(found.stale), np.bool_)
    if versions is not None:
        over |= found.versions[found.stale] > versions
    if time_ns is not None:
        over |= found.behind_ns > time_ns
    places = np.flatnonzero(over)
    return places[order_by(-found.versions[found.stale[places]], -found.behind_ns[places], places)]


def _doubts(found: Staleness, bounds: Any) -> tuple[Statement, ...]:
    """Why nothing can be said of some reads' time."""
    if TIME not in bounds:
        return ()
    if found.clock is None:
        return (Statement(Why.FIELD_MISSING, "a bound on time is declared, and no time was recorded"),)
    unknown = int((found.behind_ns < 0).sum())
    why = f"{unknown} stale reads have no {found.clock}, or what replaced them has none"
    return (Statement(Why.FIELD_MISSING, why),) if unknown else ()


def _facts(found: Staleness) -> dict[str, Any]:
    versions, stale = found.versions, found.stale
    counts = np.bincount(np.minimum(versions, DISTINCT)).tolist() if len(versions) else []
    by_k = {str(k) if k < DISTINCT else f"{k} or more": count for k, count in enumerate(counts) if count}
    facts: dict[str, Any] = {
        "reads": len(versions),
        "stale_reads": len(stale),
        "versions_behind": by_k,
        "most_versions_behind": int(versions.max(initial=0)),
        "k": dict(zip(("at_least", "at_most"), found.k, strict=True)),
    }
    if len(versions):
        facts["versions_quantiles"] = _quantiles(versions)
    times = found.behind_ns
    if found.clock is not None and len(versions) and not (times < 0).any():
        everybody = np.zeros(len(versions), np.int64)
        everybody[stale] = times
        facts |= {"time_behind_ns_quantiles": _quantiles(everybody), "clock": found.clock}
    if (times >= 0).any():
        facts["most_time_behind_ns"] = int(times.max())
    if len(found.early):
        facts["reads_before_their_write"] = len(found.early)
    return facts


def _quantiles(values: Int64) -> dict[str, int]:
    """Values that so large a share of all does not exceed."""
    ordered = np.sort(values)
    return {f"{q:g}": int(ordered[min(len(ordered) - 1, int(np.ceil(q * len(ordered))) - 1)]) for q in QUANTILES}


def _remark(found: Staleness) -> str:
    """``2 stale reads, worst 340 ms behind``."""
    count = len(found.stale)
    if not count:
        return "no stale reads" if len(found.reads) else ""
    words = f"{count:,} stale read{'s' if count > 1 else ''}, worst "
    most = int(found.versions.max())
    versions = f"{most:,} version{'s' if most > 1 else ''} behind"
    worst = int(found.behind_ns.max())
    return words + (f"{duration(worst)} behind, {versions}" if worst >= 0 else versions)


def _early(found: Staleness, entry: int) -> Violation:
    """A read that ended before its write began: it is ahead, and no order explains it."""
    return found.history.unwritten(found.history.sessions.operation[entry])


def _stale(found: Staleness, at: int, bounds: Any) -> Violation:
    """A read over a declared bound."""
    history, of, place = found.history, found.history.sessions.operation, int(found.stale[at])
    entry, replaced_by = int(found.reads[place]), int(found.replaced_by[place])
    read, newer, source = of[entry], of[replaced_by], int(history.sessions.source[entry])
    versions, behind = int(found.versions[place]), int(found.behind_ns[at])
    declared = [count(bounds[VERSIONS], "version")] if VERSIONS in bounds else []
    declared += [duration(bounds[TIME])] if TIME in bounds else []
    since = f" at least {duration(behind)} before" if behind >= 0 else ""
    text = (
        f"{history.did(read)}, which was {count(versions, 'version')} old: {history.who(newer)} had written "
        f"{history.value(newer)}{since}. Declared: at most {' and '.join(declared)}."
    )
    proof = of[found.done_by[replaced_by]]  # the write itself, or a read that saw it
    ties: list[Tie] = [(proof, read, BEFORE)] + ([(newer, proof, READS_FROM)] if proof != newer else [])
    if source >= 0:
        first = of[found.done_by[source]]
        ties += [(first, newer, BEFORE), (of[source], read, READS_FROM)]
        ties += [(of[source], first, READS_FROM)] if first != of[source] else []
    facts = {"versions_behind": versions, "time_behind_ns": behind if behind >= 0 else None}
    return history.tied("read-too-stale", text, ties, history.facts(read) | facts)
