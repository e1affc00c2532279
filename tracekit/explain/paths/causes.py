"""The recorded cause of each event, and the call that each event works for."""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import (
    Bool,
    Int64,
    combine_codes,
    concat,
    factorize,
    mask_of,
    order_by,
    starts_run,
)
from tracekit.execution import Execution
from tracekit.order.spans import roots, text_codes
from tracekit.trace.schema import CAUSE, TIMER, Kind

NONE = -1
MAX_REPLIES = 100
"""How many of a call's later receives may be the reply to one of its sends."""


class Causes:
    """The causes form a forest. A call's own events are the tree below its invoke.

    Attributes
    ----------
    parent: shape (n,): the row of a receive's send, or of the event that ``recorder.cause`` names.
    is_logged: shape (processes,): whether a process records causes.
    """

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._trace = trace = execution.trace
        self._timers = trace.get(TIMER)
        self.parent = np.full(len(trace), NONE)
        rows, causes = self._read_column()
        self.parent[rows] = causes
        self.is_logged = mask_of(trace.process[rows], len(trace.processes))

        # An event that has learned of several processes at once has no single cause.
        order = execution.happens_before
        edges = order.edges()
        is_only_edge = np.bincount(edges.targets)[edges.targets] == 1
        self.parent[edges.targets[is_only_edge]] = edges.sources[is_only_edge]
        self.parent[trace.is_kind(Kind.INVOKE)] = NONE
        self.parent[order.unordered] = NONE

    def _read_column(self) -> tuple[Int64, Int64]:
        """Returns the rows that name an earlier event of their process, and those events."""
        trace = self._trace
        column = trace.get(CAUSE)
        if column is None or self._execution.unusable(CAUSE):
            return np.empty(0, np.int64), np.empty(0, np.int64)
        rows = np.flatnonzero(column.filled & ~trace.is_kind(Kind.RECEIVE))

        # Number the pairs of a process and a seq, both those that exist and those that are named.
        numbers, codes = factorize(np.concatenate([trace.run_seq, column.array[rows]]))
        processes = np.concatenate([trace.process, trace.process[rows]]).astype(np.int64)
        pairs, pair = factorize(processes * len(numbers) + codes)
        row_of_pair = np.full(len(pairs), NONE)
        row_of_pair[pair[: len(trace)]] = np.arange(len(trace))
        causes = row_of_pair[pair[len(trace) :]]

        index = self._execution.program_order.index
        is_earlier = (causes != NONE) & (index[causes] < index[rows])
        return rows[is_earlier], causes[is_earlier]

    @cached_property
    def _open_calls(self) -> Int64:
        """Shape (n,): how many calls each event's process has open."""
        trace = self._trace
        program = self._execution.program_order
        begins = trace.is_kind(Kind.INVOKE).astype(np.int64)
        changes = (begins - trace.is_kind(Kind.OK, Kind.FAIL, Kind.INFO))[program.rows]
        totals = concat(0, np.cumsum(changes))
        start = program.starts[trace.process]
        open_calls: Int64 = totals[start + program.index + 1] - totals[start]
        return open_calls

    @cached_property
    def is_client(self) -> Bool:
        """Shape (processes,): who makes one call at a time, and sends only during its calls."""
        trace = self._trace
        is_other_work = trace.is_kind(Kind.SEND) & (self._open_calls != 1)
        return ~mask_of(trace.process[is_other_work], len(trace.processes))

    @cached_property
    def _owner(self) -> Int64:
        """Like `parent`, except that whatever reaches a client belongs to its open call.

        One client's release may cause another's grant. What that one does next is still its own.
        """
        trace = self._trace
        program = self._execution.program_order
        _, invokes, latest = program.last_of(trace.process, trace.is_kind(Kind.INVOKE))
        is_in_call = self.is_client[trace.process] & (self._open_calls == 1)
        receives = np.flatnonzero(trace.is_kind(Kind.RECEIVE) & is_in_call)
        call = invokes[latest[receives]]
        is_foreign = roots(self.parent)[0][receives] != call
        owner = self.parent.copy()
        owner[receives[is_foreign]] = call[is_foreign]
        return owner

    @cached_property
    def root(self) -> Int64:
        """Shape (n,): the invoke that each event works for, or else where its causes begin."""
        return roots(self._owner)[0]

    @cached_property
    def trigger(self) -> Int64:
        """Like `root`, but a chain also begins at a timer: a heartbeat works for no one call."""
        if self._timers is None:
            return self.root
        is_background = self._timers.filled & ~self.is_client[self._trace.process]
        return roots(np.where(is_background, NONE, self._owner))[0]

    def list_effects(self, invoke: int) -> Int64:
        """Returns the rows of the invoke and of everything that it has caused."""
        rows, sorted_roots = self._by_root
        first, last = np.searchsorted(sorted_roots, [invoke, invoke + 1])
        return rows[first:last]

    def find_last_reply(self, cause: int, row: int) -> int:
        """Returns the last receive between an event and its cause that the cause has led to.

        If there is none, it returns the cause.
        """
        order = self._execution.happens_before
        first, last = order.last_receive[[cause, row]]
        is_local = self._trace.process[cause] == self._trace.process[row]
        if first == last or not is_local or self._trace.kind[row] == Kind.RECEIVE:
            return cause
        if self._timers is not None and self._timers.has(np.array([row])):
            return cause

        start = max(first + 1, order.starts[self._trace.process[row]])
        receives = order.receives[start : last + 1]
        receives = receives[self.root[receives] == self.root[cause]]
        replies = (one for one in receives[::-1].tolist() if self._has_led_to(cause, one))
        return next(replies, cause)

    def is_answered(self, send: int, until: int | None = None) -> bool:
        """Whether a send has led to a receive in its own process, by the event `until`."""
        order = self._execution.happens_before
        process = self._trace.process[send]
        start = max(order.last_receive[send] + 1, order.starts[process])
        end = order.starts[process + 1] if until is None else order.last_receive[until] + 1
        receives = order.receives[start:end]
        replies = receives[self.root[receives] == self.root[send]][:MAX_REPLIES].tolist()
        return any(self._has_led_to(send, reply) for reply in replies)

    def _has_led_to(self, cause: int, row: int) -> bool:
        while row not in (cause, NONE):
            row = int(self._owner[row])
        return row == cause

    @cached_property
    def _by_root(self) -> tuple[Int64, Int64]:
        rows = order_by(self.root)
        return rows, self.root[rows]

    @cached_property
    def is_unreceived(self) -> Bool:
        """Shape (n,): the sends for which no receive is recorded."""
        sends = self._execution.happens_before.edges().sources
        return self._trace.is_kind(Kind.SEND) & ~mask_of(sends, len(self._trace))

    @cached_property
    def sends_without_causes(self) -> Bool:
        """Shape (processes,): which processes send, but record no causes."""
        senders = self._trace.process[self._trace.is_kind(Kind.SEND)]
        return mask_of(senders, len(self.is_logged)) & ~self.is_logged

    def is_retry(self, row: int) -> bool:
        """Whether a send repeats an earlier one of its call, after a timer or for lack of a reply."""
        earlier = int(self._earlier_attempt[row])
        if earlier == NONE:
            return False
        trace = self._trace
        invoke = self.root[row]
        if self._timers is not None and self._timers.filled[row]:
            return bool(trace.process[row] == trace.process[invoke])

        # Otherwise it may be a broadcast, or one of several lookups.
        peers = trace.get("peer")
        is_to_another = peers is not None and peers.at(earlier) != peers.at(row)
        if is_to_another or self.parent[earlier] != self.parent[row]:
            return False
        return not self.is_answered(earlier)

    @cached_property
    def _earlier_attempt(self) -> Int64:
        """Shape (n,): for a call's send, its process's previous one with the same name."""
        trace = self._trace
        sends = np.flatnonzero(trace.is_kind(Kind.SEND) & (trace.kind[self.root] == Kind.INVOKE))
        names = text_codes(trace, "name", sends)
        request = combine_codes(trace.process[sends], self.root[sends], names)
        order = order_by(request, self._execution.program_order.index[sends])
        repeats = np.flatnonzero(~starts_run(request[order]))
        earlier = np.full(len(trace), NONE)
        earlier[sends[order[repeats]]] = sends[order[repeats - 1]]
        return earlier
