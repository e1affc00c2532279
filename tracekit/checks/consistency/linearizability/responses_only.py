"""Linearizability of a history that records only responses, one line after each call.

A call began after its client's previous response, and no later than its own. Longer calls allow
more orders. So the history is linearizable if it is with the shortest calls, and it is not if it
fails even with the longest.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from tracekit.base.arrays import Int64, isin, order_by
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.consistency.history import DESCRIBED_BY_RESULT, history_of
from tracekit.execution import Execution, Options
from tracekit.results import CheckResult

if TYPE_CHECKING:
    from tracekit.checks.rules.check import CheckFunction

ADVICE = (
    'duration = { constant = "100ms" } under [operation] in the mapping, if no call takes longer',
    "--expect sequential, which needs only the order of each client's calls",
)


def judge_without_invocations(
    execution: Execution, options: Options, judge: CheckFunction
) -> CheckResult:
    """The verdict if it does not depend on when the calls began, else UNKNOWN.

    Runs `judge` at most twice.
    """
    shortest = judge(with_starts(execution, longest=False), options)
    if not shortest.violations_total:
        return shortest
    longest = judge(with_starts(execution, longest=True), options)
    if longest.violations_total:
        sequential = Statement(Assumed.SESSIONS, "each client makes one call at a time (assumed)")
        return replace(longest, rests_on=(*longest.rests_on, sequential))
    first = shortest.violations[0]
    why = Statement(
        Why.EVENTS_MISSING, "But no invocation is recorded, and a slow call may explain it."
    )
    reasons = (why.after_finding(first.summary), *longest.reasons)
    return replace(longest, certificate=None, reasons=reasons, suspected=(first,), tried=ADVICE)


def with_starts(execution: Execution, *, longest: bool) -> Execution:
    """The same run with a start time for every call, making calls as long or as short as possible."""
    operations = execution.operations
    trace = execution.trace
    model = execution.derive(history_of).model
    clock = trace.get(operations.real_time.column or "")
    end = (operations.row if clock is None else clock.array[operations.row]).astype(np.int64)

    is_long = np.full(len(end), longest)
    f = operations.f
    given = operations.returned
    if given is not None and f is not None and f.texts is not None:
        calls = np.array([model.canonical(name) or "" for name in f.texts.to_pylist()])[f.array]
        # A consumer may well log an element before its producer does, or narrowly miss it.
        is_long |= (calls == "enqueue") | ((calls == "dequeue") & ~given.filled)
        given = given.replace(valid=given.filled & ~isin(calls, list(DESCRIBED_BY_RESULT)))
    start = np.where(is_long, _find_earliest_starts(execution, end), end)

    timed = Execution(trace, execution.options)
    timed.spellings = execution.spellings
    timed.operations = replace(
        operations, invoke=operations.completion, invoked=given, start=start, problems={}
    )
    return timed


def _find_earliest_starts(execution: Execution, end: Int64) -> Int64:
    """A call can have started when its client got the previous response."""
    operations = execution.operations
    order = order_by(operations.process, execution.trace.seq[operations.row])
    has_previous = np.append(False, np.diff(operations.process[order]) == 0)

    # Another response with the same timestamp may have come after the next call began.
    _, tick, responses_at_tick = np.unique(end, return_inverse=True, return_counts=True)
    free_from = end + (responses_at_tick[tick] == 1)
    after_previous = np.where(has_previous, np.roll(free_from[order], 1), end.min())

    earliest = end.copy()
    earliest[order] = np.minimum(after_previous, end[order])
    return earliest
