"""Why a history gave a check nothing to compare.

A check that could not have failed does not pass.
"""

from collections.abc import Mapping

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.execution import Execution
from tracekit.history.operations import BEGINNING, Operations, Outcome
from tracekit.order.precedence.real_time import PHYSICAL_CLOCKS
from tracekit.trace.columns import matching
lazy from tracekit.english.calls import ARITHMETIC, MAY_REFUSE, READS, WRITES
lazy from tracekit.trace.building.steps import recorded_steps

MILLISECOND = 10**6
MINUTE = 60 * 10**9

FINER_TIMES = "record more precise times, or an index that numbers the events in order"
FIND_CAUSE = "find out why from the calls' errors or the servers' logs, and run the test again"

OTHER_READS = "scan|range|contains|exists|peek|deq|dequeue|pop|poll|drain"
"""Like reads, these calls can succeed on a store that holds nothing."""


def nothing_examined(sentence: str) -> Statement:
    """The reason that a check made no comparison which could have come out wrong."""
    return Statement(Why.NOTHING_EXAMINED, sentence)


def why_no_response(operations: Operations, otherwise: str) -> Statement:
    """The reason for a check that found no response to judge.

    otherwise: the reason if some operations succeeded.
    """
    failed = int((operations.outcome == Outcome.FAIL).sum())
    total = len(operations)
    if (operations.outcome == Outcome.OK).any():
        return nothing_examined(otherwise)
    if not failed:
        return nothing_examined("no operation got a response, so there is nothing to check")
    unknown = f", and the outcome of {total - failed:,} is unknown" if failed < total else ""
    return nothing_examined(
        f"no operation succeeded ({failed:,} failed{unknown}), so no result can be checked"
    )


def why_no_update(execution: Execution) -> Statement | None:
    """The reason if clients tried to update the store, and never succeeded. O(m).

    A store that does nothing gives such a history, however many of its reads are right.
    """
    succeeded = execution.operations.outcome == Outcome.OK
    reads = f"(?i)^(?:{READS}|{OTHER_READS})$"
    if succeeded.all() or (succeeded & _has_call(execution, reads, other=True)).any():
        return None
    is_update = _has_call(execution, f"(?i)^(?:{WRITES}|{ARITHMETIC})$")
    # A healthy store may refuse every cas, because the value is never the expected one.
    is_update &= ~_has_call(execution, MAY_REFUSE.pattern)
    attempts = int(is_update.sum())
    if not attempts:
        return None
    return nothing_examined(f"no update succeeded (clients tried {count(attempts, 'time')})")


def _has_call(execution: Execution, pattern: str, *, other: bool = False) -> Bool:
    """Which operations have a name that matches, or a step with one if they are transactions.

    other: look for a name that does not match.
    """
    steps = recorded_steps(execution.trace.columns)
    names = execution.operations.f
    if steps is not None and isinstance(steps.items, Mapping):
        names = steps.items.get("f")
    if names is None or names.texts is None:
        return np.zeros(len(execution.operations), np.bool_)
    matches: Bool = concat(matching(names.texts, pattern) != other, False)[names.array]
    if steps is None or names is execution.operations.f:
        return matches
    has_step: Bool = np.diff(concat(0, np.cumsum(matches))[steps.bounds]) > 0
    return has_step[execution.operations.row]


def why_no_real_time(operations: Operations) -> Statement | None:
    """The reason if the times are so coarse that all calls of several clients are concurrent. O(m).

    Calls that really overlap are no such case. Times count as coarse if three or more calls share
    one instant, if they are whole minutes, or if they are whole milliseconds and most calls take no
    time.
    """
    done = (operations.outcome == Outcome.OK) & (operations.start != BEGINNING)
    start = operations.start[done]
    end = operations.end[done]
    process = operations.process[done]
    timed = operations.real_time.column in PHYSICAL_CLOCKS
    if not timed or not len(start):
        return None
    some_are_ordered = end.min() < start.max()
    if some_are_ordered or (process == process[0]).all():
        return None

    instant = np.count_nonzero(start == end)
    all_at_once = instant == len(start) and len(start) > 2
    in_minutes = _are_multiples(start, MINUTE) or _are_multiples(end, MINUTE)
    in_milliseconds = 2 * instant > len(start) and _are_multiples(start, MILLISECOND)
    if not (all_at_once or in_minutes or in_milliseconds):
        return None
    return nothing_examined(
        f"the timestamps are too coarse to order any two of the {count(len(start), 'call')}, "
        "so a stale read would go unnoticed"
    )


def _are_multiples(times: Int64, unit: int) -> bool:
    """Whether the times are whole multiples of a unit, and not all zero."""
    return bool(times.any()) and not (times % unit).any()
