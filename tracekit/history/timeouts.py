"""Clients that give up on a call without logging it, in histories that do not number their calls.

Such a call is taken as unanswered, and a response as that of the latest call. The rows also allow
another matching::

    invoke read ---------------.      the client timed out, or it is still waiting
               invoke read --- ok 1   the response may belong to either call

This file finds the responses for which the other matching is plausible. One is the first response
after the abandoned call, which may simply be late. If the client did not wait before it went on, it
may be pipelining its calls or sharing its name among threads, and then every later response may
belong to an earlier call.
"""

from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, min_by_group, order_by
from tracekit.history.models.values import ABSENT, coded
from tracekit.history.operations import NEVER, Operations, Outcome
from tracekit.trace.trace import Trace


def with_any_matching(trace: Trace, operations: Operations, by_real_time: bool) -> Operations:
    """The history without the constraints that rest on how responses are matched. O(m log m).

    These hold only if each response belongs to the latest call.

    by_real_time: whether the caller orders operations only by their times. A late response to an
        identical call then just starts earlier. Every other response that is in doubt is
        disregarded.
    """
    calls = _Calls(trace, operations)
    abandoned, answered = calls.abandoned_and_next_answered()
    is_in_doubt = calls.may_answer_earlier_calls(abandoned[~calls.has_waited(abandoned, answered)])

    is_identical = calls.request[abandoned] == calls.request[answered]
    may_be_late = is_identical | (
        (calls.target[abandoned] == calls.target[answered]) & ~calls.echoes[answered]
    )
    starts_earlier = is_identical & (operations.outcome[answered] == Outcome.OK) & by_real_time
    # The first response after a client's first abandoned calls can only belong to those, so their
    # start is enough.
    is_first = ~calls.follows(answered, operations.process)[answered]
    is_in_doubt[answered[starts_earlier & is_first]] = False
    is_in_doubt[answered[may_be_late & ~starts_earlier]] = True

    start = operations.start.copy()
    np.minimum.at(start, answered[starts_earlier], operations.start[abandoned[starts_earlier]])
    # A client's calls keep their order.
    start[abandoned] = np.minimum(start[abandoned], start[answered])
    outcome = np.where(is_in_doubt, Outcome.INFO, operations.outcome).astype(np.int8)
    return replace(
        operations, outcome=outcome, start=start, end=np.where(is_in_doubt, NEVER, operations.end)
    )


class _Calls:
    """What the rows say about which call a response belongs to.

    Every array has one entry for each operation.

    Attributes
    ----------
    seq: the position of the call in its client's log.
    target: a code for the client, the function and the key, as far as responses name them.
    request: a code for the client, the function, the key and the argument.
    echoes: whether the response repeats the argument, so that it fits no call with another one.
    """

    def __init__(self, trace: Trace, operations: Operations) -> None:
        self.trace = trace
        self.operations = operations
        self.seq = trace.seq[operations.row]
        self.is_answered = operations.completion >= 0
        given, returned, _ = coded(operations)
        self.echoes = (given == returned) & (given != ABSENT)
        named = [operations.process.astype(np.int64)]
        unnamed = [given]
        for name in ("f", "key"):
            column = trace.get(name)
            if column is not None:
                is_left_out = (
                    self.is_answered
                    & column.has(operations.row)
                    & ~column.has(operations.completion)
                )
                (unnamed if is_left_out.any() else named).append(
                    column.gather(operations.row, np.int64)
                )
        self.target = factorize(combine_codes(*named))[1]
        self.request = factorize(combine_codes(self.target, *unnamed))[1]

    def abandoned_and_next_answered(self) -> tuple[Int64, Int64]:
        """The unnumbered calls without a response, and each one's next answered call.

        That is the next call of the same client that has a response.
        """
        operations = self.operations
        op = self.trace.get("op")
        order = order_by(operations.process, self.seq)
        is_open = ~self.is_answered & ~operations.doubtful
        if op is not None:
            is_open &= ~op.has(operations.row)
        open_at = np.flatnonzero(is_open[order])
        answered_at = np.flatnonzero(self.is_answered[order])
        following = np.searchsorted(answered_at, open_at)
        has_next = following < len(answered_at)
        abandoned = order[open_at[has_next]]
        answered = order[answered_at[following[has_next]]]
        same_client = operations.process[abandoned] == operations.process[answered]
        return abandoned[same_client], answered[same_client]

    def has_waited(self, abandoned: Int64, answered: Int64) -> Bool:
        """Whether the client seems to have timed out on each call, rather than kept several open.

        It has if it waited at least as long as the next response took. Without timestamps, it has
        if it completed a call before, since a pipeline is filled at the start. A part of a run may
        lack the rows that show either.
        """
        trace = self.trace
        operations = self.operations
        time = self.trace.get("time_ns")
        if trace.outline is not None:
            return np.zeros(len(abandoned), np.bool_)
        rows = np.stack(
            [operations.row[abandoned], operations.row[answered], operations.completion[answered]]
        )
        if time is not None and time.texts is None and time.has(rows.ravel()).all():
            first_call, second_call, response = time.array[rows]
            waited: Bool = (second_call - first_call >= response - second_call) & (
                second_call > first_call
            )
            return waited
        return self.follows(np.flatnonzero(self.is_answered), operations.process)[abandoned]

    def may_answer_earlier_calls(self, pending: Int64) -> Bool:
        """The operations whose response also fits one of these calls, or one left over since."""
        fits = self.follows(pending, self.request) | (
            self.follows(pending, self.target) & ~self.echoes
        )
        may_answer: Bool = fits & self.is_answered
        return may_answer

    def follows(self, earlier: Int64, group: NDArray[Any]) -> Bool:
        """Which operations come after one of `earlier` in their group.

        A group lies within one client.
        """
        first = min_by_group(group[earlier], self.seq[earlier], int(group.max()) + 1, NEVER)
        follows: Bool = self.seq > first[group]
        return follows
