"""The check `consistency.linearizable`: reads the history, judges it key by key, and says what was found."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, duration
from tracekit.consistency.cells import Cells, cells_of, of_keys
from tracekit.consistency.doubts import client_check, doubts_of
from tracekit.consistency.durability import converging
from tracekit.consistency.findings import CERTIFIED, Findings, Undecided
from tracekit.consistency.history import GIVE_SKEW, NO_RESPONSE, history_of
from tracekit.consistency.linearizability import answers_only, readings, skewed
from tracekit.consistency.linearizability.picture import operations_around
from tracekit.consistency.linearizability.readings import Judged
from tracekit.execution import Budget, Execution, Interrupted, Options
from tracekit.history.models import fitting_models, why_none
from tracekit.history.operations import Outcome, TimeSource, out_of_turn
from tracekit.results import CheckResult, Violation
from tracekit.trace.schema import Kind

LISTED = 20
"""How many violations are put into words."""

PICTURED, PICTURED_S = 8, 0.3
"""How many violations have a picture, and the seconds that an order for it may take."""

PATIENCE_S = 3.0
"""Seconds that may go into making witnesses small, and into the smallest skews that would excuse them."""


def _applies(execution: Execution) -> bool:
    f = execution.trace.get("f")
    return f is not None and bool((execution.trace.is_kind(Kind.INVOKE, Kind.OK, Kind.INFO) & f.present).any())


def _declared(execution: Execution) -> bool:
    """Whether it decides: clients' calls have a model and need not only converge, or are all that there is."""
    if converging(execution):
        return False
    trace, asked = execution.trace, execution.options.model or execution.trace.run.model
    calls = trace.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO, Kind.FAULT)
    invoked = trace.is_kind(Kind.INVOKE).any() and (asked or fitting_models(execution.operations))
    return bool(invoked) or bool(calls.all())


@client_check("consistency.linearizable", _applies, columns=("f",), measured=True, declared=_declared)
def linearizable(execution: Execution, options: Options) -> CheckResult:
    """Every operation takes effect at one moment between its invocation and its completion."""
    operations = execution.operations
    if operations.real_time.column is None and _from_several_logs(execution):
        why = "the logs have no times, so nothing orders the calls in one against those in another"
        return CheckResult(reasons=(Statement(Why.ORDER_UNKNOWN, why),), tried=answers_only.STEPS[1:])
    if len(operations) and not (operations.invoke >= 0).any():
        return answers_only.judged(execution, options, _judge)
    return _judge(execution, options)


def _from_several_logs(execution: Execution) -> bool:
    source = execution.trace.get("source")
    return source is not None and len(np.unique(source.values[execution.operations.row])) > 1


def _judge(execution: Execution, options: Options) -> CheckResult:
    history = execution.derive(history_of)
    rests_on = (history.operations.real_time.text,)
    if history.choice is None:
        why, step = why_none(history.operations)
        return CheckResult(reasons=(history.undeclared or why,), rests_on=rests_on, tried=(step,))
    unusable = execution.unusable("value")
    if unusable and (history.model.valued or "value" in execution.trace):
        return CheckResult(reasons=(unusable,), rests_on=(*rests_on, history.choice.text))
    cells, budget = cells_of(history), Budget(options.budget_s)
    unclear = _unclear(cells)
    judged = readings.judged(of_keys(cells, ~unclear.keys), budget, execution.derive(doubts_of).began_late)
    found = _result(judged, unclear, options)
    if budget.interrupted:
        raise Interrupted(found)
    return found


@immutable
class _Unclear:
    """Operations that nobody can judge.

    Attributes
    ----------
    keys: shape (keys,): those of which nothing is decided, either way. reasons: why.
    excuses: what may explain a violation, and at which keys.
    """

    keys: Bool
    reasons: tuple[Statement, ...]
    excuses: tuple[tuple[Statement, Bool], ...]


def _unclear(cells: Cells) -> _Unclear:
    """Operations of which it is open what they did, or when. O(m)."""
    history, actions = cells.history, cells.actions
    operations, (key, names) = history.operations, history.keys
    skew = history.skew or 0
    by = f" by more than {duration(skew)}" if skew else ""
    early = f"that began before the end of an earlier one of their client{by}, by {operations.real_time.column}"
    stepped = history.execution.derive(skewed.unordered_calls) & ~operations.doubtful
    if stepped.any():
        stepped &= out_of_turn(history.execution.trace, operations, skew)
    undecided, reasons, excuses = np.zeros(len(cells), np.bool_), [], []
    for some, code, what in (
        (np.flatnonzero(stepped), Why.CONTRADICTORY, early),
        (np.flatnonzero(operations.doubtful), Why.AMBIGUOUS, "whose answers cannot be told apart"),
        (actions.malformed, Why.UNSUPPORTED, "that the model does not have, or whose values it cannot read"),
        (actions.lost, Why.EVENTS_MISSING, "whose invocation and value are not recorded"),
    ):
        if not len(some):
            continue
        keys = np.zeros(len(cells), np.bool_)
        keys[key[some]] = True
        told, lost = f"{count(len(some), 'operation')} {what}", code is Why.EVENTS_MISSING
        if None in names and len(names) > 1 and keys[names.index(None)]:
            excuses.append((Statement(code, f"{told} may be about any key"), np.ones(len(cells), np.bool_)))
        elif lost:
            excuses.append((Statement(code, f"{told} may explain it"), keys))
        if not lost:
            undecided |= keys
            share = f"{int(keys.sum())} of {count(len(cells), 'key')}"
            reasons.append(Statement(code, f"{share} undecided: {told} (first: {history.event(some[0])})"))
    return _Unclear(undecided, tuple(reasons), tuple(excuses))


def _result(judged: Judged, unclear: _Unclear, options: Options) -> CheckResult:
    cells, final, history = judged.cells, judged.found, judged.cells.history
    operations, skew = history.operations, history.skew
    reasons = [*unclear.reasons, *_unnumbered(cells, final), *judged.reasons]
    for why, keys in unclear.excuses:
        if excused := [key for key in final.broken if keys[key]]:
            reasons.append(why.reworded(f"{cells.listed(excused)}: not linearizable as recorded, but {why}"))
            final = replace(final, broken={key: one for key, one in final.broken.items() if not keys[key]})
    reasons += [_why_undecided(cells, key, left) for key, left in list(final.undecided.items())[:LISTED]]
    answered = bool((operations.outcome != Outcome.INFO).any())
    if len(operations) and not answered and not reasons:
        reasons.append(NO_RESPONSE)
    real_time = operations.real_time.text
    if operations.real_time.overridden:
        real_time = real_time.reworded(f"{real_time}, judged with a skew of {duration(skew or 0)}")
    about_clocks = (GIVE_SKEW,) if operations.real_time.refuted and not final.broken else ()
    assert history.choice is not None, "judged under a model"
    return CheckResult(
        examined={"operations": len(operations), "keys": len(cells)} if answered else {},
        violations=_violations(judged, final, skew, options),
        violations_total=sum(one.count for one in final.broken.values()),
        reasons=tuple(reasons),
        tried=(*about_clocks, *_advice(cells, final, options)),
        method=final.method,
        certificate=None if reasons or final.broken else _certificate(cells, final),
        facts=_facts(cells, final, np.flatnonzero(unclear.keys).tolist()),
        rests_on=(real_time, history.choice.text, *judged.assumes),
        remark=", ".join(f"{problem.count} × {what}" for what, problem in operations.problems.items()),
    )


def _unnumbered(cells: Cells, found: Findings) -> list[Statement]:
    """Why keys are not judged in the order of revisions, where the model has them asserted."""
    choice, (_, numbered) = cells.history.choice, found.methods["revisions"]
    if choice is None or not choice.revision_asserts or numbered == np.count_nonzero(cells.sizes):
        return []
    why = "some keys are not judged in the order of revisions, which some of their operations lack"
    return [Statement(Why.FIELD_MISSING, why)]


def _violations(judged: Judged, found: Findings, skew: int | None, options: Options) -> tuple[Violation, ...]:
    """One a key, those that broke first in front."""
    operations, patience = judged.cells.history.operations, Budget(min(PATIENCE_S, options.budget_s))
    told = list[Violation]()
    for key, broken in sorted(found.broken.items(), key=lambda item: (operations.end[item[1].breaks], item[0]))[
        : options.listed
    ]:
        violation = broken.describe(patience)
        gap = {} if skew is None else skewed.excusing(judged.at(key), key, skew, patience)
        summary = _add_skew_note(violation.summary, gap, operations.real_time)
        moment = None
        if len(told) < PICTURED:
            # Not `breaks`: that may be a later operation than the one that the story blames.
            row = judged.cells.history.execution.trace.find(violation.events[-1].event)
            culprit = int(np.argmax((operations.completion == row) | (operations.row == row)))
            moment = operations_around(judged.at(key), key, culprit, Budget(PICTURED_S))
        told.append(replace(violation, summary=summary, facts={**violation.facts, **gap}, moment=moment))
    return tuple(told)


def _add_skew_note(summary: str, facts: Mapping[str, int | None], real_time: TimeSource) -> str:
    """Appends whether clock skew could explain a violation. facts: from `skewed.excusing`."""
    if "linearizable_from_skew_ns" not in facts or not (real_time.skew_ns or real_time.assumed):
        return summary
    enough = facts["linearizable_from_skew_ns"]
    if enough is None:
        return f"{summary} Clock differences cannot explain it."
    note = f"If the clients' clocks differ by {duration(enough)} or more, this may be no violation."
    return Statement(Why.CLOCKS_DIFFER, f"{summary} {note}", without_skew=summary)


def _why_undecided(cells: Cells, key: int, left: Undecided) -> Statement:
    event = cells.history.event
    crashed = f", {left.crashed} of them never answered" if left.crashed else ""
    open_ = "1 operation is open" if left.open == 1 else f"{left.open} operations are open at once"
    before = "1 event before it has" if left.decided == 1 else f"{left.decided} events before them have"
    return left.reason.reworded(
        f"{cells.name(key)} is undecided: {open_} from {event(left.since)} to {event(left.at)}{crashed}; {before} an "
        f"order; {left.reason}"
    )


def _advice(cells: Cells, found: Findings, options: Options) -> tuple[str, ...]:
    undecided = found.undecided.values()
    if not undecided:
        return ()
    tried = []
    if any(left.reason.code in (Why.BUDGET, Why.MEMORY) for left in undecided):
        tried.append(f"--check consistency.linearizable --budget {max(10 * options.budget_s, 600):g}s")
    if any(left.crashed for left in undecided):
        tried.append("let clients retry or read back what was not answered: every open operation doubles the work")
    if cells.actions.calls is None:
        tried.append("record distinct values for writes: keys with unique values never need the search")
    tried += dict.fromkeys(left.advice for left in undecided if left.advice)
    if any(left.open > 1 for left in undecided):
        tried.append("let fewer clients call at once: the work grows with the operations that are open together")
    return tuple(tried)


def _certificate(cells: Cells, found: Findings) -> dict[str, Any] | None:
    """A linearization of every key, as invocations (completions where there is none) in order."""
    total, event = len(cells.key), cells.history.event
    if not total:
        return None
    if total > CERTIFIED:
        omitted = f"{total} operations: more than {CERTIFIED}; the check derives it again"
    elif len(found.orders) < np.count_nonzero(cells.sizes):
        omitted = "the method of some keys keeps no order of them"
    else:
        orders = sorted(found.orders.items())
        keys = [{"key": cells.names[key], "order": [event(o) for o in order]} for key, order in orders]
        return {"kind": "linearization", "keys": keys}
    return {"kind": "linearization", "omitted": omitted}


def _facts(cells: Cells, found: Findings, unclear: list[int]) -> dict[str, Any]:
    history, operations = cells.history, cells.history.operations
    facts: dict[str, Any] = {
        "ok": int((operations.outcome == Outcome.OK).sum()),
        "failed": int((operations.outcome == Outcome.FAIL).sum()),
        "open": int((operations.outcome == Outcome.INFO).sum()),
        **{f"keys_by_{name}": keys for name, (_, keys) in found.methods.items()},
        **found.facts,
    }
    for what, problem in operations.problems.items():
        facts[what] = {"count": problem.count, "first": [history.execution.trace.event(r) for r in problem.rows[:5]]}
    if found.undecided:
        facts["undecided"] = [
            {
                "key": cells.names[key],
                "from": history.event(left.since),
                "to": history.event(left.at),
                "open": left.open,
                "never_answered": left.crashed,
                "linearized_events": left.decided,
                "linearization": [history.event(operation) for operation in left.order[:CERTIFIED]],
            }
            for key, left in list(found.undecided.items())[:LISTED]
        ]
    for name, keys in (("violated_keys", sorted(found.broken)), ("undecided_keys", [*found.undecided, *unclear])):
        if keys:
            facts[name] = [cells.names[key] for key in keys[:100]]
    return facts
