"""Keeps track of the request that each thread or task works for, so that events name their cause.

A server handles many requests at once, so an event's cause is rarely the event before it. A task
works for the request that it last received, and so do the tasks that it starts. A reply may arrive
in any task, such as one that reads a shared connection. So each message lists the processes that
wait for it, with the event at which their work began::

    c1:4    invoke
    c1:5    sends to n1       waiting: c1 since 4
    n1:17   receives          n1 is not listed, so this is a new request
    n1:18   sends to n2       waiting: c1 since 4, n1 since 17
    n1:19   receives from c2  another request
    n1:20   receives from n2  n1 is listed, so this belongs to the request of n1:17
    n1:21   responds to c1    in the first task, with the cause 20

A listed process may also get a new request, if n2 calls n1 back before it replies. So a task that
did not work for n1:17 keeps the whole list, and its response to n2 finds the work there.
"""

from collections.abc import Mapping
from contextvars import ContextVar
from dataclasses import dataclass
from weakref import WeakValueDictionary

from tracekit.trace.schema import Kind


@dataclass(slots=True, weakref_slot=True, eq=False)
class Cause:
    """The work that one request or call has set off in one process.

    Attributes
    ----------
    process: the process that does the work.
    waiting: for this process and for those that wait for it, the seq at which their work began.
    latest: the seq of the work's latest event, other than a send. It causes the next one.
    is_open_call: whether the work is for a call of this process that has not completed.
    origin: the earlier work of this process that a message has come back to, in another task.
    """

    process: str
    waiting: Mapping[str, int]
    latest: int | None = None
    is_open_call: bool = False
    origin: Cause | None = None


class Causes:
    """The unfinished work of one process. Work is forgotten once no task refers to it."""

    def __init__(self, process: str) -> None:
        self._process = process
        self.current: ContextVar[Cause | None] = ContextVar("cause", default=None)
        self._by_beginning: WeakValueDictionary[int, Cause] = WeakValueDictionary()

    def begin(self, seq: int, waiting: Mapping[str, int], *, is_open_call: bool = False) -> Cause:
        """Returns the new work that begins with an event."""
        cause = Cause(self._process, {**waiting, self._process: seq}, is_open_call=is_open_call)
        self._by_beginning[seq] = cause
        return cause

    def of_receive(self, seq: int, waiting: Mapping[str, int]) -> Cause:
        """Returns the work that a reply continues, or the new work of a request."""
        beginning = waiting.get(self._process)
        if beginning is None:
            return self.begin(seq, waiting)
        current = self.current.get()
        if current and current.waiting[self._process] == beginning:
            return current
        return Cause(self._process, waiting, origin=self._by_beginning.get(beginning))

    def of_completion(self, call: Cause) -> Cause:
        """Returns the work whose latest event has completed a call."""
        # A response need not list its caller: it may be from another language, or part of a batch.
        current = self.current.get()
        if current is None or (current.origin or current).is_open_call:
            return call
        return max(call, current, key=lambda cause: cause.latest or 0)

    def advance(self, cause: Cause, kind: Kind, seq: int) -> None:
        """Notes that the calling task has recorded an event of this work."""
        if kind is not Kind.SEND:
            cause.latest = seq
        if kind is Kind.RECEIVE and cause.origin:
            cause.origin.latest = seq
        self.current.set(cause)
