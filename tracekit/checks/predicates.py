"""Checks the user's global predicates, given as ``--never EXPR`` and ``--inevitable EXPR``."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from tracekit.base.statements import Statement, Why
from tracekit.base.words import listed
from tracekit.checks.rules.check import check
from tracekit.checks.rules.gaps import Gaps, gap_or_open_end
from tracekit.execution import Execution, Options
from tracekit.order.cuts import unjoined
from tracekit.order.global_states.expressions import fields_of, parse
from tracekit.order.predicates import Detection, definitely, possibly
from tracekit.results import CheckResult, Violation

MAX_PROCESSES = 20
"""The most processes that a witness shows."""


@check("predicate.never", applies=lambda execution: True, asked=lambda options: bool(options.never))
def never(execution: Execution, options: Options) -> CheckResult:
    """No global state that the run may have passed through satisfies the expression."""
    detections = {}
    for text in options.never:
        detection = possibly(execution, text, skew_ns=options.skew_ns, budget_s=options.budget_s)
        why = _skipped_input(execution, text) or (
            _missing_message(execution, detection) if detection.answer else ""
        )
        detections[text] = _allow_for(
            why, detection, "possible" if detection.answer else "impossible"
        )
    return _result(
        detections,
        [
            _describe_possible(execution, text, detection)
            for text, detection in detections.items()
            if detection.answer
        ],
    )


@check(
    "predicate.inevitable",
    applies=lambda execution: True,
    asked=lambda options: bool(options.inevitable),
)
def inevitable(execution: Execution, options: Options) -> CheckResult:
    """In every possible order of events, the run passed through a global state that satisfies the
    expression.
    """
    detections = {}
    for text in options.inevitable:
        detection = definitely(execution, text, skew_ns=options.skew_ns, budget_s=options.budget_s)
        why = _skipped_input(execution, text) or (
            _missing_event(execution, text) if detection.answer is False else ""
        )
        detections[text] = _allow_for(
            why, detection, "inevitable" if detection.answer else "avoidable"
        )
    return _result(
        detections,
        [
            _describe_avoidable(execution, text)
            for text, detection in detections.items()
            if detection.answer is False
        ],
    )


def _skipped_input(execution: Execution, text: str) -> str:
    """Why skipped rows or fields may change the answer."""
    order = {"message", "vclock", "peer", "time_ns"}
    return execution.derive(Gaps).skipped(lambda name: name in text or name in order) or ""


def _missing_message(execution: Execution, detection: Detection) -> str:
    """Why an unmatched message may rule out the state that was found."""
    late = sorted(execution.derive(Gaps).late_starts)
    if late:
        return Statement(Why.EVENTS_MISSING, f"the start of {listed(late[:3])} is not recorded")
    return unjoined(execution.happens_before, detection.cut)


def _missing_event(execution: Execution, text: str) -> str:
    """Why an unrecorded event may have satisfied the expression.

    The reason may also be that an unmatched message may have forced it.
    """
    if missing := gap_or_open_end(execution):
        return missing
    unknown = unjoined(execution.happens_before)
    # No message can force a state that no order of events reaches.
    impossible = (
        unknown and possibly(execution, text, budget_s=execution.options.budget_s).answer is False
    )
    return "" if impossible else unknown


def _allow_for(why: str, detection: Detection, answer: str) -> Detection:
    """Makes the answer undecided if something that the recording lacks may change it."""
    if not why or detection.answer is None:
        return detection
    reason = _quote(why, f"{answer} as far as recorded, but {why}, which may change that")
    return replace(detection, answer=None, reason=reason)


def _quote(reason: str, sentence: str) -> Statement:
    """A sentence that quotes a reason and keeps its code.

    `Detection` declares its reason as a plain string.
    """
    if isinstance(reason, Statement):
        return reason.reworded(sentence)
    return Statement(Why.UNSUPPORTED, sentence)


def _result(detections: Mapping[str, Detection], violations: Sequence[Violation]) -> CheckResult:
    reasons = []
    remarks = []
    for text, detection in detections.items():
        if detection.answer is None:
            reasons.append(_quote(detection.reason, f"{text}: {detection.reason}"))
        elif detection.reason:
            remarks.append(detection.reason)
    methods = dict.fromkeys(detection.method for detection in detections.values())
    cuts = sum(detection.examined for detection in detections.values())
    return CheckResult(
        examined={"expressions": len(detections)},
        violations=tuple(violations),
        violations_total=len(violations),
        reasons=tuple(reasons),
        method="; ".join(methods),
        remark="; ".join(remarks),
        facts={"cuts_examined": cuts},
    )


def _describe_avoidable(execution: Execution, text: str) -> Violation:
    sentence = f"The events may have happened in an order in which this was never true: {text}"
    if possibly(execution, text, budget_s=execution.options.budget_s).answer is False:
        sentence = f"This was never true in any possible order of the events: {text}"
    return Violation("avoidable-state", sentence, facts={"expression": text})


def _describe_possible(execution: Execution, text: str, detection: Detection) -> Violation:
    """Describes the cut by the last event and state of each process that the expression reads."""
    assert detection.cut is not None, "a possible state has its cut"
    trace = execution.trace
    order = execution.happens_before
    fields = fields_of(parse(text))
    states = detection.states(also=fields)
    witness = []
    for row in sorted(detection.cut.last.tolist(), key=lambda row: (int(order.lamport(row)), row)):
        state = states[trace.processes[trace.process[row]]]
        recorded = ", ".join(f"{name} {state[name]}" for name in fields if name in state)
        if recorded:
            witness.append((row, recorded))

    counts = {
        name: int(n) for name, n in zip(trace.processes, detection.cut.counts.tolist(), strict=True)
    }
    return Violation(
        "possible-state",
        f"This may have been true right after these events: {text}",
        execution.witness(witness[:MAX_PROCESSES]),
        facts={"expression": text, "cut": counts, "in_flight": len(detection.cut.in_flight)},
    )
