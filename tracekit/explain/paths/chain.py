"""Finds the chain of events that led from a call's invoke to its response.

Walk back from the response, from each event to its cause. Usually that ends at the invoke. But the
response may have been set off by other work, such as a heartbeat that carried the call's entry::

    c1    invoke -> send                                     receive -> ok
                      |                                         |
    n1             receive . . . . . timer -> send   receive -> send
                                                |       |
    n2                                       receive -> send

The walk then ends at the timer. The call had already reached that process, so it waited there: the
chain is the call's own events up to that wait, and the other work after it.

A handler may start a task for each replica, and wait for those. Its response then names the request
as its cause, since other tasks received the replies. As with spans, it is taken to have waited for
the last reply that its cause has led to.

If a process records no causes, the messages that can have led to an event are those that it had
received, and that were sent after the invoke. The walk goes on only if one of them stands out.
"""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, mask_of, order_by
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.explain.paths.causes import NONE, Causes
from tracekit.trace.schema import Kind

MAX_RECEIVES = 1_000
"""How many of a process's latest receives are considered as an event's cause."""


@immutable
class Chain:
    """The events of a call's path. Each happens before the next.

    Attributes
    ----------
    rows: from the invoke to the completion.
    waits: the events that were not caused by the one before them.
    inferred: the events whose process does not record their cause.
    """

    rows: list[int]
    waits: set[int]
    inferred: set[int]


class Chains:
    """Finds the chains of one run's calls. Each takes time in proportion to its length."""

    def __init__(self, execution: Execution) -> None:
        self._trace = execution.trace
        self._order = execution.happens_before
        self._index = execution.program_order.index
        self._calls = execution.operations
        self._causes = execution.derive(Causes)

    def find(self, call: int) -> Chain:
        """Returns the chain of a call whose invoke and completion are recorded."""
        invoke = int(self._calls.invoke[call])
        chain = Chain([], set(), set())
        end = int(self._calls.completion[call])
        while True:
            walked = self._walk_back(call, end, chain.inferred)
            if walked[0] == invoke:
                chain.rows[:0] = walked
                return chain
            # The caller itself has an earlier own event, so some event is found.
            for position, row in enumerate(walked):
                end = self._find_own_before(call, row)
                if end != NONE:
                    chain.rows[:0] = walked[position:]
                    chain.waits.add(row)
                    break

    def _walk_back(self, call: int, end: int, inferred: set[int]) -> list[int]:
        """Follows the causes as long as they come after the invoke, and returns them in order."""
        invoke = self._calls.invoke[call]
        rows = [end]
        while (row := rows[-1]) != invoke:
            cause = int(self._causes.parent[row])
            if cause == NONE and self._lacks_cause(call, row):
                cause = self._infer_cause(call, row, inferred)
            if cause == NONE:
                break
            is_own = self._causes.root[cause] == invoke
            if not (is_own or self._follows(invoke, row, cause)):
                break
            rows.append(self._causes.find_last_reply(cause, row) if is_own else cause)
        return rows[::-1]

    def _follows(self, invoke: int, row: int, cause: int) -> bool:
        """Whether the cause of an event that happens after an invoke does so too."""
        order = self._order
        process = self._trace.process
        # A process learns of others only when it receives.
        is_elsewhere = process[row] == process[cause] != process[invoke]
        if is_elsewhere and order.last_receive[row] == order.last_receive[cause]:
            return True
        return bool(order.surely_precedes(invoke, cause))

    def _lacks_cause(self, call: int, row: int) -> bool:
        """Whether an event's cause is not recorded, as opposed to the event having none."""
        if self._trace.kind[row] in (Kind.INVOKE, Kind.RECEIVE, Kind.RESTART):
            return False
        is_logged = self._causes.is_logged[self._trace.process[row]]
        return bool(not is_logged or row == self._calls.completion[call])

    def _infer_cause(self, call: int, row: int, inferred: set[int]) -> int:
        """Returns the receive that led to an event, or `NONE` if it may be another request's."""
        process = self._trace.process
        caller = self._calls.process[call]
        invoke = int(self._calls.invoke[call])
        receives, senders, is_candidate = self._list_receives(invoke, row)
        if not is_candidate.any():
            return invoke if process[row] == caller else NONE

        inferred.add(row)
        last = int(np.flatnonzero(is_candidate)[-1])
        if self._peers[row] in senders[last + 1 :]:
            return NONE  # It may be the reply to a later message, which knows nothing of the call.
        is_only = is_candidate.sum() == 1 and self._causes.is_client[caller]
        is_callers = caller in (process[row], senders[last]) and self._causes.is_client[caller]
        if is_only or is_callers or self._is_alone[call]:
            return int(receives[last])
        return NONE

    def _list_receives(self, invoke: int, row: int) -> tuple[Int64, Int64, Bool]:
        """Returns the receives up to an event, their senders, and which were sent after an invoke."""
        order = self._order
        end = order.last_receive[row] + 1
        start = max(order.starts[self._trace.process[row]], end - MAX_RECEIVES)
        receives = order.receives[start:end]
        receives = receives[(receives != row) & (self._causes.parent[receives] != NONE)]
        sends = self._causes.parent[receives]
        is_after = (sends == invoke) | order.surely_precedes(invoke, sends)
        return receives, self._trace.process[sends], is_after

    def _find_own_before(self, call: int, row: int) -> int:
        """Returns the call's last own event that precedes an event in its process, or `NONE`."""
        trace = self._trace
        caller = self._calls.process[call]
        invoke = int(self._calls.invoke[call])
        own = self._causes.list_effects(invoke)
        if self._causes.is_client[caller] and not self._causes.is_logged[caller]:
            receives, senders, is_after = self._list_receives(invoke, row)
            own = np.concatenate([own, receives[is_after & (senders == caller)]])

        # A send is a side branch, which the later event did not need.
        own = own[(trace.process[own] == trace.process[row]) & (trace.kind[own] != Kind.SEND)]
        own = own[self._index[own] < self._index[row]]
        return int(own[self._index[own].argmax()]) if len(own) else NONE

    @cached_property
    def _peers(self) -> Int64:
        """Shape (n,): the process that received each send, or `NONE`."""
        edges = self._order.edges()
        peers = np.full(len(self._trace), NONE)
        peers[edges.sources] = self._trace.process[edges.targets]
        return peers

    @cached_property
    def _is_alone(self) -> Bool:
        """Shape (calls,): the calls that overlap no other call."""
        calls = self._calls
        by_start = order_by(calls.start)
        starts = calls.start[by_start]
        ends = np.maximum.accumulate(calls.end[by_start])
        follows_pause = np.concatenate([[True], ends[:-1] <= starts[1:], [True]])
        is_alone = follows_pause[:-1] & follows_pause[1:]
        return mask_of(by_start[is_alone], len(calls)) & (calls.real_time.skew_ns is not None)
