"""Checks of the global predicates that the caller gives: ``--never EXPR`` and ``--inevitable EXPR``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from tracekit.base.words import listed
from tracekit.execution import Execution, Options
from tracekit.order.cuts import unjoined
from tracekit.order.expressions import fields_of, parse
from tracekit.order.predicates import Detection, definitely, possibly
from tracekit.results import CheckResult, Violation
from tracekit.rules.check import check
from tracekit.rules.gaps import Gaps, gap_or_open_end

SHOWN = 20
"""Processes that a witness shows."""


@check("predicate.never", applies=lambda execution: True, asked=lambda options: bool(options.never))
def never(execution: Execution, options: Options) -> CheckResult:
    """No global state that the run may have passed through fulfils the expression."""
    found = {}
    for text in options.never:
        one = possibly(execution, text, skew_ns=options.skew_ns or None, budget_s=options.budget_s)
        why = _set_aside(execution, text) or (_missing_message(execution, one) if one.answer else "")
        found[text] = _allow_for(why, one, "possible" if one.answer else "impossible")
    return _result(found, [_possible(execution, text, one) for text, one in found.items() if one.answer])


@check("predicate.inevitable", applies=lambda execution: True, asked=lambda options: bool(options.inevitable))
def inevitable(execution: Execution, options: Options) -> CheckResult:
    """However the run went, it passed through a global state that fulfils the expression."""
    found = {}
    for text in options.inevitable:
        one = definitely(execution, text, skew_ns=options.skew_ns or None, budget_s=options.budget_s)
        why = _set_aside(execution, text) or (_missing_event(execution, text) if one.answer is False else "")
        found[text] = _allow_for(why, one, "inevitable" if one.answer else "avoidable")
    return _result(found, [_avoidable(execution, text) for text, one in found.items() if one.answer is False])


def _set_aside(execution: Execution, text: str) -> str:
    """Why rows or fields that could not be read may change any answer."""
    order = {"message", "vclock", "peer", "time_ns"}
    return execution.derive(Gaps).skipped(lambda name: name in text or name in order) or ""


def _missing_message(execution: Execution, found: Detection) -> str:
    """Why a message that is not known as one may rule out the state that was found."""
    late = sorted(execution.derive(Gaps).late_starts)
    return f"the start of {listed(late[:3])} is not recorded" if late else unjoined(execution.happens_before, found.cut)


def _missing_event(execution: Execution, text: str) -> str:
    """Why an event that is not recorded may have fulfilled the expression, or a message made certain that it was."""
    if missing := gap_or_open_end(execution):
        return missing
    unknown = unjoined(execution.happens_before)
    # What no order of events reaches, no message can make certain
    impossible = unknown and possibly(execution, text, budget_s=execution.options.budget_s).answer is False
    return "" if impossible else unknown


def _allow_for(why: str, found: Detection, answer: str) -> Detection:
    """The answer, undecided where something that the recording lacks may change it."""
    if not why or found.answer is None:
        return found
    return replace(found, answer=None, reason=f"{answer} as far as recorded, but {why}, which may change that")


def _result(found: Mapping[str, Detection], violations: Sequence[Violation]) -> CheckResult:
    return CheckResult(
        examined={"expressions": len(found)},
        violations=tuple(violations),
        violations_total=len(violations),
        reasons=tuple(f"{text}: {one.reason}" for text, one in found.items() if one.answer is None),
        method="; ".join(dict.fromkeys(one.method for one in found.values())),
        remark="; ".join(one.reason for one in found.values() if one.answer is not None and one.reason),
        facts={"cuts_examined": sum(one.examined for one in found.values())},
    )


def _avoidable(execution: Execution, text: str) -> Violation:
    sentence = f"The events may have happened in an order in which this was never true: {text}"
    if possibly(execution, text, budget_s=execution.options.budget_s).answer is False:
        sentence = f"In no possible order of the events was this ever true: {text}"
    return Violation("avoidable-state", sentence, facts={"expression": text})


def _possible(execution: Execution, text: str, found: Detection) -> Violation:
    """The cut, as the last event in it of each process that the expression reads, with the state that it left."""
    assert found.cut is not None, "a possible state has its cut"
    trace, order = execution.trace, execution.happens_before
    states, fields = found.states(), fields_of(parse(text))
    witness = []
    for row in sorted(found.cut.last.tolist(), key=lambda row: (int(order.lamport(row)), row)):
        state = states[trace.processes[trace.process[row]]]
        recorded = ", ".join(f"{name} {state[name]}" for name in fields if name in state)
        if recorded:
            witness.append((row, recorded))
    counts = {name: int(n) for name, n in zip(trace.processes, found.cut.counts.tolist(), strict=True)}
    return Violation(
        "possible-state",
        f"This may have been true right after these events: {text}",
        execution.witness(witness[:SHOWN]),
        facts={"expression": text, "cut": counts, "in_flight": len(found.cut.in_flight)},
    )
