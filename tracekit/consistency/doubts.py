"""What a recording leaves open about its clients, and the one place where violations are weighed against it.

Events that are not recorded may explain what was read, but only what was answered after they can have begun: a
violation stands if what had been recorded until then, without a gap, shows it. That a model holds is in doubt only
where rows were set aside that may be operations.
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
"""Fields that no history is built from; a dot in a name marks a domain's own field, which is none either."""

COMPLETE = "--complete, if the file holds the whole run"
"""What spares the doubt about a file whose end nobody has marked."""

NEW_VALUES = Statement(
    Assumed.NEW_VALUES, "transactions that are not recorded wrote new values, as the recorded ones do (assumed)"
)
"""A result that rests on this has only violations which more transactions could not explain."""

ALWAYS = -(2**63)
"""The moment since which events may be missing that may have happened at any time."""


@immutable_value
class Doubts:
    """What is missing.

    Attributes
    ----------
    missing: what, each with the moment since which it may have happened.
    reasons: why what holds may not be said to hold.
    began_late: whether some client's first events are not recorded: then the initial values are not known.
    """

    missing: tuple[tuple[Statement, int], ...]
    reasons: tuple[Statement, ...]
    began_late: bool


def doubts_of(execution: Execution) -> Doubts:
    """Looks at rows set aside, coverage, gaps and the end of the file; ask through `execution.derive`."""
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
    """Processes that the trace names, that have no event, and that may have changed the objects.

    Those that a client talks to are servers. Registers show an unrecorded client by a value that no other one wrote.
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
    """Shape (n,): the moment of every event in real time, as the history has it."""
    column = execution.operations.real_time.column
    found = None if column is None else execution.trace.get(column)
    return np.arange(len(execution.trace)) if found is None else np.where(found.present, found.values, ALWAYS)


def _without_doubt(execution: Execution, since: int) -> Trace | None:
    """What had been recorded when events may have begun to be missing; None where no clock tells."""
    trace, moment = execution.trace, _event_times(execution)
    skew = execution.derive(history_of).skew
    if since == ALWAYS or skew is None or (transactional(execution) and (execution.operations.invoke < 0).all()):
        return None
    kept = moment <= since - skew
    if len(unique(trace.process[moment == since])) > 1:
        kept &= moment < since  # what is missing of one may have happened before what another did in that moment
    return without_gaps(trace.select(kept))


def only(found: CheckResult, kept: Sequence[Violation]) -> CheckResult:
    """The result with some of its violations."""
    same = len(kept) == len(found.violations)
    return found if same else replace(found, violations=tuple(kept), violations_total=len(kept))


def _weighed(execution: Execution, options: Options, found: CheckResult, judge: CheckFunction) -> CheckResult:
    """The result without the violations that something missing may explain."""
    doubts = execution.derive(doubts_of)
    if found.violations_total and doubts.missing and not has_code(found.rests_on, Assumed.NEW_VALUES):
        if (whole := _without_doubt(execution, min(moment for _, moment in doubts.missing))) is not None:
            certain = judge(Execution(whole, execution.options), options)
            if transactional(execution) or (execution.operations.invoke < 0).any():
                # A write may be recorded only after a read of it. Cutting between the two would make a violation.
                known = {(v.anomaly, v.events[-1].event) for v in found.violations}
                certain = only(certain, [v for v in certain.violations if (v.anomaly, v.events[-1].event) in known])
            if certain.violations_total:
                return replace(certain, examined=found.examined)
        why = listed([what for what, _ in doubts.missing])
        shown = found.violations[0].summary if found.violations else "It is violated as recorded."
        facts = {name: fact for name, fact in found.facts.items() if name != "violated_keys"}
        excuse = doubts.missing[0][0].reworded(f"{shown} But {why}, which may explain it.")
        reasons = (*found.reasons, excuse, *doubts.reasons)
        tried = (*found.tried, COMPLETE) if execution.derive(Gaps).cut_file else found.tried
        return replace(
            found, violations=(), violations_total=0, reasons=reasons, facts=facts, tried=tried,
            suspected=found.violations[:1],
        )  # fmt: skip
    if found.verdict is Verdict.NOT_APPLICABLE or not doubts.reasons:
        return found
    return replace(found, certificate=None, reasons=(*found.reasons, *doubts.reasons))


def client_check(
    name: str, applies: Callable[[Execution], bool], **more: Any
) -> Callable[[CheckFunction], CheckFunction]:
    """Registers a check of what clients saw; its violations are weighed against what is missing. more: see `Check`."""

    def fits(execution: Execution) -> bool:
        """Checks of single operations would take what transactions wrote for values that nobody wrote."""
        return (applies is transactional or not transactional(execution)) and applies(execution)

    def register(function: CheckFunction) -> CheckFunction:
        @wraps(function)
        def judge(execution: Execution, options: Options) -> CheckResult:
            try:
                return _weighed(execution, options, function(execution, options), function)
            except Interrupted as stopped:
                raise Interrupted(_weighed(execution, options, stopped.result, function)) from None

        return check(name, applies=fits, **more)(judge)

    return register
