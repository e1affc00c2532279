"""Doubts a queue or an id generator that a draft has never seen working.

    Sent client 1. Logical Clock Time: 3                    drafted as an enqueue of 1
    Received message. Time: 1678250222.9, Queue Length: 0   drafted as a dequeue of 1678250222.9

Any program may use verbs such as "sent", "received" and "generated". A real queue, even a broken
one, hands out some of what it was given, and a real generator issues more than one id.
"""

import numpy as np

from tracekit.history.operations import Operations, client_rows
from tracekit.inputs.parse.values import Values
from tracekit.trace.trace import Trace

MANY_STRANGERS = 5
"""This many different elements from nowhere are a misreading, however much of the log was read."""


def doubt_container(calls: Operations, trace: Trace) -> str:
    """Returns a clause if the calls may not be those of a queue or a generator at all."""
    if ids := _find_values(calls, "generate"):
        if len(ids) == 1 and _is_mostly_unread(trace):
            return "most lines were not read, and the supposed ids are all the same"
        return ""

    inserted = _find_values(calls, "enqueue")
    removed = _find_values(calls, "dequeue")
    if not (inserted or removed) or inserted & removed:
        return ""
    if len(removed) >= MANY_STRANGERS or _is_mostly_unread(trace):
        return "the supposed queue never returns anything that was put into it"
    return ""


def _find_values(calls: Operations, f: str) -> set[str]:
    """Returns the distinct arguments and results of one function, apart from nil."""
    is_own = Values.of_column(calls.f, len(calls)).among((f,))
    values: set[str] = set()
    for column in (calls.invoked, calls.returned):
        values.update(Values.of_column(column, len(calls)).only(is_own).without_unused().labels)
    return values - {"null"}


def _is_mostly_unread(trace: Trace) -> bool:
    """A line that became an event without a meaning counts as unread."""
    total = sum(account.total for account in trace.accounts)
    used = sum(account.used for account in trace.accounts)
    other_events = int(np.count_nonzero(~client_rows(trace)))
    return 2 * (used - other_events) < total
