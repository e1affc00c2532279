"""Judges a history in which some or all calls have only one line, which follows the call.

    ann: write 1 ----   write 2 ----
    bob:           read 1| . . . . . . . read 1|        The second read began at one of the dots.

A call began after its client's previous response, and no later than its own. Longer calls allow
more orders. So a rule holds if it does with the shortest calls, and it is violated if it fails even
with the longest. A call that began before the log is different: it is known to be long. If a line
shows the start of its call instead, the call ended before its client's next one.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.consistency.history import DESCRIBED_BY_RESULT, history_of
from tracekit.checks.rules.gaps import logging_of
from tracekit.execution import Execution, Options
from tracekit.history.operations import BEGINNING, NEVER, Operations, overlapping
from tracekit.results import CheckResult
from tracekit.trace.provenance.marks import TimeIs
from tracekit.trace.trace import TIME_IS
lazy from tracekit.checks.rules.check import CheckFunction

BY_CLIENT_ORDER = "--expect sequential, which needs only the order of each client's calls"
GIVE_DURATION = (
    "log when each call starts; or, if none takes over 100 ms, write "
    'duration = { constant = "100ms" } under [operation] in the mapping'
)
MARK_DURATION = "mark {took} or {start} in the calls that have one line, or log their requests too"


def judge_with_any_starts(
    judge: CheckFunction, execution: Execution, options: Options, advice: tuple[str, ...] = ()
) -> CheckResult:
    """The verdict if it does not depend on when the calls began, else UNKNOWN.

    Runs `judge` at most twice.
    """
    if not execution.derive(find_unknown_starts).any():
        return judge(execution, options)
    shortest = judge(with_starts(execution, longest=False), options)
    if not shortest.violations_total:
        return shortest
    longest = judge(with_starts(execution, longest=True), options)
    if longest.violations_total:
        sequential = Statement(Assumed.SESSIONS, "each client makes one call at a time (assumed)")
        return replace(longest, rests_on=(*longest.rests_on, sequential))

    first = shortest.violations[0]
    which = " for some calls" if (execution.operations.invoke >= 0).any() else ""
    sentence = f"But no invocation is recorded{which}, and a slow call may explain it."
    why = Statement(Why.EVENTS_MISSING, sentence).after_finding(first.summary)
    if logging_of(execution.trace).has_templates:
        step = MARK_DURATION
    elif which:
        step = "record an invocation for every call"
    elif "time_ns" in execution.trace:
        step = GIVE_DURATION
    else:  # A duration is of no use without times.
        step = "log when each call starts and when it ends"
    return replace(
        longest,
        certificate=None,
        reasons=(why, *longest.reasons),
        suspected=(first,),
        tried=(step, *advice),
    )


def find_one_line_calls(execution: Execution) -> Bool:
    """The calls that lack an invocation by design: a template says so, or none like them has one."""
    operations = execution.operations
    is_invoked = operations.invoke >= 0
    f = operations.f
    if f is None or is_invoked.all() or not is_invoked.any():
        return ~is_invoked
    if execution.trace.run.marks.has_one_line_calls:
        return ~is_invoked & f.filled
    return f.filled & ~isin(f.array, f.array[is_invoked & f.filled])


def find_unknown_starts(execution: Execution) -> Bool:
    """The calls without an invocation, except those that seem to have begun before the log.

    Use it through `execution.derive`.
    """
    operations = execution.operations
    lacks_start = operations.invoke < 0
    if lacks_start.all() or not lacks_start.any():
        return lacks_start
    may_precede_log = (_find_previous_calls(execution) < 0) | _may_overlap(execution)
    is_unknown = find_one_line_calls(execution) | (lacks_start & ~may_precede_log)
    return is_unknown & ~operations.doubtful


def with_starts(execution: Execution, *, longest: bool) -> Execution:
    """The same run with each unknown start as early or as late as possible."""
    is_unknown = execution.derive(find_unknown_starts)
    if not is_unknown.any():
        return execution
    operations = execution.operations
    history = execution.derive(history_of)
    clock = execution.trace.get(operations.real_time.column or "")
    last_row = np.where(operations.completion >= 0, operations.completion, operations.invoke)
    end = (last_row if clock is None else clock.array[last_row]).astype(np.int64)

    is_long = np.full(len(end), longest)
    f = operations.f
    given = operations.returned
    if given is not None and f is not None and f.texts is not None:
        names = [history.model.canonical(name) or "" for name in f.texts.to_pylist()]
        calls = np.array(names)[f.array]
        # A consumer may well log an element before its producer does, or narrowly miss it.
        is_long |= (calls == "enqueue") | ((calls == "dequeue") & ~given.filled)
        given = replace(given, stored_valid=given.filled & ~isin(calls, list(DESCRIBED_BY_RESULT)))

    previous = _find_previous_calls(execution)
    if is_unknown.all():
        operations = replace(operations, invoke=operations.completion, invoked=given, problems={})
        log_start: int | np.int64 = end.min()
    else:
        previous[_may_overlap(execution) | (operations.end == NEVER)] = -1
        log_start = BEGINNING

    # Another response with the same timestamp may have come after the next call began.
    _, tick, responses_at_tick = np.unique(end, return_inverse=True, return_counts=True)
    free_from = concat(end + (responses_at_tick[tick] == 1), log_start)
    start = np.where(is_long, np.minimum(free_from[previous], end), end)
    start_row = np.where(is_long, concat(last_row, -1)[previous], last_row)

    timed = execution.assuming(history_of, lambda copy: replace(history, execution=copy))
    timed.operations = replace(
        operations,
        start=np.where(is_unknown, start, operations.start),
        start_row=np.where(is_unknown, start_row, operations.invoke),
    )
    time_is = execution.trace.get(TIME_IS)
    if longest and time_is is not None and time_is.code(TimeIs.START) >= 0:
        is_start = time_is.has(last_row) & (time_is.array[last_row] == time_is.code(TimeIs.START))
        timed.operations = _with_late_ends(timed.operations, execution, is_unknown & is_start, end)
    return timed


def _with_late_ends(
    operations: Operations, execution: Execution, is_start: Bool, logged: Int64
) -> Operations:
    """Lets each call whose line shows its start last until its client's next line.

    logged: the time of each call's last line.
    """
    previous = _find_previous_calls(execution)
    is_invoked = execution.operations.invoke >= 0
    later = np.flatnonzero((previous >= 0) & is_start[previous] & ~_may_overlap(execution))
    end = np.where(is_start, logged.max(), operations.end)
    end[previous[later]] = np.where(is_invoked, operations.start, logged)[later]
    end = np.where(operations.end == NEVER, NEVER, np.maximum(end, operations.end))

    # If the next line shows an end, nothing says when one call gave way to the other. Then only
    # the client's own order bounds the second call's start.
    start = np.where(is_start, logged, operations.start)
    start[later[~is_start[later] & ~is_invoked[later]]] = BEGINNING
    return replace(operations, start=start, end=end)


def _find_previous_calls(execution: Execution) -> Int64:
    """For each call, the one before it of the same client, or -1."""
    operations = execution.operations
    order = order_by(operations.process, execution.trace.seq[operations.row])
    has_previous = np.diff(operations.process[order]) == 0
    previous = np.full(len(order), -1)
    previous[order[1:][has_previous]] = order[:-1][has_previous]
    return previous


def _may_overlap(execution: Execution) -> Bool:
    """The calls that have a request id, or whose client is seen to make several at once."""
    operations = execution.operations
    concurrent = operations.process[overlapping(execution.trace, operations)]
    may_overlap = isin(operations.process, concurrent)
    # A template for a whole call has nothing to pair, and keeps {request} under that name.
    for ids in map(execution.trace.get, ("op", "request")):
        if ids is not None:
            may_overlap |= ids.has(operations.row)
    return may_overlap
