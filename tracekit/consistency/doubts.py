"""Downgrades a violation to UNKNOWN if events that are missing from the recording could explain it.

Missing events can only explain responses that came after those events could have started. So a violation stands if the
part of the recording before the first gap already shows it. A verdict of HOLDS is in doubt only if rows were skipped
that may be operations. The facts about what is missing come from `tracekit.rules.gaps`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import wraps
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import difference, isin, unique
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Assumed, Statement, Why, has_code
from tracekit.base.words import listed
from tracekit.consistency.history import history_of, transactional
from tracekit.execution import Execution, Interrupted, Options
from tracekit.history.models import ANY
from tracekit.history.operations import NEVER
from tracekit.results import CheckResult, Verdict, Violation
from tracekit.rules.check import check
from tracekit.rules.gaps import Gaps, without_gaps
from tracekit.trace.trace import Trace

if TYPE_CHECKING:
    from tracekit.rules.check import CheckFunction

HARMLESS_FIELDS = frozenset({"lamport", "vclock", "message", "peer", "name", "source", "line"})
"""Fields that no history uses. The same goes for the fields of a domain, whose names contain a dot."""

COMPLETE = "--complete, if the file holds the whole run"
"""The advice for a file that has no end marker."""

NEW_VALUES = Statement(
    Assumed.NEW_VALUES, "transactions that are not recorded wrote new values, as the recorded ones do (assumed)"
)
"""A result that lists this assumption has only violations that additional transactions could not explain."""

ALWAYS = -(2**63)
"""The start time of missing events that may have happened at any time."""


@immutable_value
class Doubts:
    """What is missing from the recording of the clients.

    Attributes
    ----------
    missing: each gap, with the earliest time at which its events can have happened.
    reasons: why a model cannot be said to hold even without a violation.
    began_late: whether some client's first events are missing, which makes the initial values unknown.
    """

    missing: tuple[tuple[Statement, int], ...]
    reasons: tuple[Statement, ...]
    began_late: bool


def doubts_of(execution: Execution) -> Doubts:
    """Collects the gaps that affect the clients. Use it through `execution.derive`."""
    trace, operations, time = execution.trace, execution.operations, _event_times(execution)
    gaps = execution.derive(Gaps)
    clients = {trace.processes[code]: int(code) for code in unique(operations.process)}

    def first_to_end(names: Iterable[str]) -> int:
        return min(int(time[trace.process == clients[name]].max()) for name in names)

    missing: list[tuple[Statement, int]] = []
    if skipped := gaps.skipped(lambda name: name not in HARMLESS_FIELDS and "." not in name):
        missing.append((skipped, ALWAYS))
    if late := [name for name in gaps.late_starts if name in clients]:
        missing.append((_events_missing(f"the first events of {listed(late[:3])} are not recorded"), ALWAYS))
    if early := [name for name in gaps.early_ends if name in clients]:
        missing.append(
            (_events_missing(f"the last events of {listed(early[:3])} are not recorded"), first_to_end(early))
        )
    if absent := _absent_clients(execution):
        missing.append((_events_missing(f"nothing is recorded of {listed(absent[:3])}"), ALWAYS))
    if in_seq := gaps.in_seq(operations.process):
        missing.append((in_seq, _time_of_first_gap(execution, time)))
    if gaps.cut_file:
        missing.append((gaps.cut_file, first_to_end(clients)))
    reasons = (skipped.reworded(f"{skipped}: they may belong to operations"),) if skipped else ()
    return Doubts(tuple(missing), reasons, bool(late))


def _events_missing(sentence: str) -> Statement:
    return Statement(Why.EVENTS_MISSING, sentence)


def _time_of_first_gap(execution: Execution, time: NDArray[np.int64]) -> int:
    """The earliest time at which an event that is left out of `seq` can have happened."""
    order, rows = execution.program_order, execution.derive(Gaps).rows_after_gap
    before = order.rows[np.maximum(order.starts[execution.trace.process[rows]] + order.index[rows] - 1, 0)]
    since = np.minimum(time[before], time[rows] - 1)  # A coarse clock may give both events the same time.
    return int(np.where(order.index[rows] > 0, since, ALWAYS).min())


def _absent_clients(execution: Execution) -> list[str]:
    """Processes that have no event and may have changed the objects.

    A process that a client talks to is a server and does not count. For registers, an absent client matters only if
    some read returned a value that no recorded client wrote.
    """
    trace, absent = execution.trace, execution.derive(Gaps).absent_processes
    if absent and (peer := trace.get("peer")) is not None and peer.texts is not None:
        asked = isin(trace.process, execution.operations.process) & peer.present
        absent -= {peer.text(code) for code in unique(peer.values[asked])}
    if not absent:
        return []
    history = execution.derive(history_of)
    if history.choice is not None and not transactional(execution) and (a := history.actions).calls is None:
        key = history.keys[0][a.operation] * len(a.values)
        read = (key + a.equals)[(a.equals != ANY) & (a.equals != a.initial) & (a.end != NEVER)]
        if not len(difference(read, (key + a.effect)[a.effect >= 0])):
            return []
    return sorted(absent)


def _event_times(execution: Execution) -> NDArray[np.int64]:
    """Shape (n,): the time of every event, from the column that orders the history."""
    column = execution.operations.real_time.column
    times = None if column is None else execution.trace.get(column)
    return np.arange(len(execution.trace)) if times is None else np.where(times.present, times.values, ALWAYS)


def _prefix_before_gaps(execution: Execution, since: int) -> Trace | None:
    """The part of the trace before the first gap; None if the times do not tell which part that is."""
    trace, time = execution.trace, _event_times(execution)
    skew = execution.derive(history_of).skew
    if since == ALWAYS or skew is None or (transactional(execution) and (execution.operations.invoke < 0).all()):
        return None
    kept = time <= since - skew
    if len(unique(trace.process[time == since])) > 1:
        kept &= time < since  # A missing event may have preceded another client's event with the same timestamp.
    return without_gaps(trace.select(kept))


def only(result: CheckResult, kept: Sequence[Violation]) -> CheckResult:
    """The result with only the given violations."""
    same = len(kept) == len(result.violations)
    return result if same else replace(result, violations=tuple(kept), violations_total=len(kept))


def _weigh(execution: Execution, options: Options, result: CheckResult, judge: CheckFunction) -> CheckResult:
    """Removes the violations that missing events may explain."""
    doubts = execution.derive(doubts_of)
    if result.violations_total and doubts.missing and not has_code(result.rests_on, Assumed.NEW_VALUES):
        if (whole := _prefix_before_gaps(execution, min(since for _, since in doubts.missing))) is not None:
            certain = judge(Execution(whole, execution.options), options)
            if transactional(execution) or (execution.operations.invoke < 0).any():
                # A write may be logged after a read of its value. Cutting between the two would create a violation.
                known = {(v.anomaly, v.events[-1].event) for v in result.violations}
                certain = only(certain, [v for v in certain.violations if (v.anomaly, v.events[-1].event) in known])
            if certain.violations_total:
                return replace(certain, examined=result.examined)
        why = listed([what for what, _ in doubts.missing])
        shown = result.violations[0].summary if result.violations else "It is violated as recorded."
        facts = {name: fact for name, fact in result.facts.items() if name != "violated_keys"}
        excuse = doubts.missing[0][0].reworded(f"But {why}, which may explain it.").after_finding(shown)
        reasons = (*result.reasons, excuse, *doubts.reasons)
        tried = (*result.tried, COMPLETE) if execution.derive(Gaps).cut_file else result.tried
        return replace(
            result, violations=(), violations_total=0, reasons=reasons, facts=facts, tried=tried,
            suspected=result.violations[:1],
        )  # fmt: skip
    if result.verdict is Verdict.NOT_APPLICABLE or not doubts.reasons:
        return result
    return replace(result, certificate=None, reasons=(*result.reasons, *doubts.reasons))


def client_check(
    name: str, applies: Callable[[Execution], bool], **more: Any
) -> Callable[[CheckFunction], CheckFunction]:
    """Registers a check of client operations, whose violations are then weighed against the gaps.

    more: passed on to `Check`.
    """

    def fits(execution: Execution) -> bool:
        """Checks of single operations do not apply to transactions, whose writes they would not see."""
        return (applies is transactional or not transactional(execution)) and applies(execution)

    def register(function: CheckFunction) -> CheckFunction:
        @wraps(function)
        def judge(execution: Execution, options: Options) -> CheckResult:
            try:
                return _weigh(execution, options, function(execution, options), function)
            except Interrupted as stopped:
                raise Interrupted(_weigh(execution, options, stopped.result, function)) from None

        return check(name, applies=fits, **more)(judge)

    return register
