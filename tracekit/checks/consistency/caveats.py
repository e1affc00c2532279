"""Says which single missing line, or which clock difference, would explain each violation."""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import unique
from tracekit.base.statements import Link, code_of
from tracekit.base.words import duration, shorten
from tracekit.checks.consistency.doubts import SELF_CONTAINED_MODELS
from tracekit.checks.consistency.history import history_of, transactional
from tracekit.checks.consistency.tally import is_tally
from tracekit.checks.rules.gaps import Gaps
from tracekit.checks.rules.witness import operation_at
from tracekit.execution import Execution
from tracekit.history.models import ABSENT, ANY
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.results import CheckResult, Violation

UNWRITTEN = ("thin-air-read", "garbage-read")
"""The anomalies of transactions that say that nobody wrote a value."""

SKEW_FACTS = frozenset({"linearizable_from_skew_ns", "broken_with_skew_ns"})
"""A violation with one of these facts comes from a check that has worked out what skew can
explain."""


def add_caveats(execution: Execution, result: CheckResult) -> CheckResult:
    """Fills in `Violation.unless`. O(operations) for each listed violation."""
    if not result.violations:
        return result
    clients = {execution.trace.processes[code] for code in unique(execution.operations.process)}
    whole = clients <= execution.derive(Gaps).declared_whole

    def with_caveat(violation: Violation) -> Violation:
        if whole or is_tally(violation) or not violation.events:
            line = ""
        else:
            line = _missing_line(execution, violation)
        sentences = (
            line and f"One missing line would explain this: {line}.",
            _clocks(execution, violation),
        )
        return replace(violation, unless=" ".join(filter(None, sentences)))

    return replace(result, violations=tuple(map(with_caveat, result.violations)))


def _missing_line(execution: Execution, violation: Violation) -> str:
    """The call whose missing invocation could make the last response right; empty if none."""
    if transactional(execution) or (history := execution.derive(history_of)).choice is None:
        return "a transaction that wrote what was read" if violation.anomaly in UNWRITTEN else ""
    actions = history.actions
    culprit = operation_at(execution, violation.events[-1].event)
    entries = np.flatnonzero(actions.operation == culprit)
    where = history.object_name(culprit)
    if not len(entries) or history.model.name in SELF_CONTAINED_MODELS:
        return ""
    expected = int(actions.equals[entries[0]])
    if expected == ANY:
        return f"another update of {where}, if it is consistent with the other responses"
    if expected == ABSENT:
        return f"a delete of {where}"
    key_of, _ = history.keys
    again = ((actions.effect == expected) & (key_of[actions.operation] == key_of[culprit])).any()
    return f"{'another' if again else 'a'} write of {shorten(actions.values.text(expected))} to {where}"


def _clocks(execution: Execution, violation: Violation) -> str:
    """The sentence about the smallest skew that would explain a violation.

    It is empty if clocks play no part in the violation.
    """
    real_time = execution.operations.real_time
    if (
        real_time.column != "time_ns"
        or not (real_time.skew_ns or real_time.assumed)
        or real_time.refuted
        or real_time.has_several_sources
    ):
        return ""
    searched = SKEW_FACTS & violation.facts.keys()
    if searched:
        skew = violation.facts.get("linearizable_from_skew_ns")
    else:
        skew = _smallest_margin(execution, violation)
    if skew is None:
        return "Clock skew cannot explain it." if "linearizable_from_skew_ns" in searched else ""
    return (
        f"If the clients' clocks differ by {duration(skew)} or more, this may not be a violation."
    )


def _smallest_margin(execution: Execution, violation: Violation) -> int | None:
    """The shortest time between two clients' operations that the witness orders by the clock."""
    operations = execution.operations
    margins = []
    for edge in violation.edges:
        if code_of(edge.reason) is Link.REAL_TIME or violation.anomaly.endswith("-realtime"):
            one, other = (operation_at(execution, event) for event in (edge.start, edge.end))
            end = int(operations.end[[one, other]].min())
            start = int(operations.start[[one, other]].max())
            if (
                operations.process[one] != operations.process[other]
                and BEGINNING < end < start < NEVER
            ):
                margins.append(start - end)
    return min(margins, default=None)
