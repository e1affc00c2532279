"""Who holds which lock, as recorded by the lock service or the holders, or as client operations."""

from collections.abc import Mapping
from dataclasses import KW_ONLY
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, difference
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.vocabulary import server

GRANT, KEEP, EXTEND, END = range(4)
DECIDED = {
    "lock.grant": GRANT,
    "lock.keep": KEEP,
    "lock.extend": EXTEND,
    "lock.release": END,
    "lock.expire": END,
    "lock.lack": END,
}
"""The events that a lock service records. In Lamport's algorithm, each process is its own
service."""
HELD = {"lock.acquire": GRANT, "lock.renew": EXTEND, "lock.leave": END, "lock.lapse": END}
"""The events that the holder of a lease records."""
EXCLUSIVE, SHARED, UNCLEAR = range(3)
MODES = {"exclusive": EXCLUSIVE, "shared": SHARED}
# The names of client operations.
ACQUIRE = ("acquire", "lock")
RELEASE = ("release", "unlock")


@immutable
class Events(Facts):
    """Events that say who holds a lock, or held it until then.

    Attributes
    ----------
    what: `GRANT`, `KEEP` (held since an unknown time), `EXTEND` or `END`.
    since: the event after which it happened. That is the event itself, except for a release without
        its request.
    holding: the number of its holding (see `Holdings`); -1 until that is assigned.
    """

    _: KW_ONLY
    process: Int64
    lock: Int64
    holder: Int64
    token: Int64
    what: Int64
    since: Int64
    holding: Int64


@immutable
class Calls(Facts):
    """Client operations that acquire or release a lock.

    `at` is the response, or the request if there is none.

    Attributes
    ----------
    asked: the request; -1 if it is not recorded.
    op: the id that pairs request and response within a process; -1 if their order does.
    gets: whether the operation acquires the lock.
    done: whether it succeeded.
    """

    _: KW_ONLY
    asked: Int64
    process: Int64
    op: Int64
    lock: Int64
    gets: Bool
    done: Answers


class Locks(Timeline):
    """The lock events of a run."""

    names_from = ("peer", "lock.holder", "lock.by")

    @cached_property
    def holder(self) -> Int64:
        """The holder that each event is about; its own process if it names none."""
        holder = self.texts("lock.holder", lambda name: self.codes.get(name, -1))
        return np.where(holder >= 0, holder, self.process)

    @cached_property
    def token(self) -> Int64:
        """Fencing tokens; -1 where absent."""
        return np.maximum(self.numbers("lock.token"), -1)

    @cached_property
    def lock(self) -> Int64:
        """The lock that each event is about; -1 if it names none."""
        return self.texts("lock.name")

    @cached_property
    def mode(self) -> Int64:
        """The mode that each event or its request states.

        It is `UNCLEAR` if it is not in `MODES`, and -1 if it is absent.
        """
        mode = self.texts("lock.mode", lambda text: MODES.get(text.lower(), UNCLEAR))
        if "lock.mode" in self.trace and "f" in self.trace:
            calls = self.calls[(self.calls.asked >= 0) & (mode[self.calls.at] < 0)]
            mode[calls.at] = mode[calls.asked]
        return mode

    @cached_property
    def unnamed(self) -> Bool:
        """Events that do not name their lock, although others do."""
        unnamed: Bool = ~self.present("lock.name") & self.present("lock.name").any()
        return unnamed

    def skip_marks(self, at: Int64) -> Int64:
        """Returns the last event up to each position that is not a server's mark, or -1.

        A mark does not show that a holder was still running, since it may come after a restart.
        """
        if self.trace.names.isdisjoint(server.EVENTS):
            return at
        others = np.flatnonzero(~self.named(*server.EVENTS))
        return concat(others, -1)[np.searchsorted(others, at, side="right") - 1]

    def is_first(self, at: Int64) -> Bool:
        """Whether each event is the first of its process, apart from marks."""
        previous = self.skip_marks(at - 1)
        is_first: Bool = (previous < 0) | (self.process[previous] != self.process[at])
        return is_first

    def doubt(self, vague: Int64) -> Statement | None:
        """Why these events, which name no lock or no holder, leave the verdict open.

        The result is None if there are no such events.
        """
        if not len(vague):
            return None
        at = vague.min()
        if self.unnamed[at]:
            return Statement(
                Why.FIELD_MISSING,
                "some events name their lock (lock.name) and others do not, "
                f"such as {self.event(at)}",
            )
        return Statement(
            Why.FIELD_MISSING,
            f"lock.holder is not recorded at {self.event(at)}, where a lock is granted to another "
            "process",
        )

    def events(self, names: Mapping[str, int]) -> Events:
        """The events with these names, in program order."""
        what = np.full(len(self.rows), -1)
        for name, code in names.items():
            what[self.named(name)] = code
        at = np.flatnonzero((what >= 0) & ~self.kind(Kind.FAULT))
        return Events(
            at=at,
            process=self.process[at],
            lock=self.lock[at],
            holder=self.holder[at],
            token=self.token[at],
            what=what[at],
            since=at,
            holding=np.full(len(at), -1),
        )

    @cached_property
    def calls(self) -> Calls:
        """The acquire and release operations. One that gets a second response appears twice."""
        operations = self.execution.operations
        position_or_none = concat(self.positions, -1)
        asked = position_or_none[operations.invoke]
        answered = position_or_none[operations.completion]
        gets = self._has("f", *ACQUIRE)
        gives = self._has("f", *RELEASE)

        # A second response is a call without an invocation.
        successes = np.flatnonzero((gets | gives) & self.kind(Kind.OK))
        second_responses = difference(successes, answered)
        asked = concat(asked, np.full(len(second_responses), -1))
        answered = concat(answered, second_responses)

        # Either end of a call may name its lock and its function.
        at = np.where(answered >= 0, answered, asked)
        other = np.where(asked >= 0, asked, at)
        key = self.values("key")
        lock = np.where(key[at] >= 0, key[at], key[other])
        refused = self.kind(Kind.FAIL) | self._has("value", "false")
        outcome = np.select([refused[at], self.kind(Kind.OK)[at]], [NO, YES], MAYBE)
        is_acquire = gets[at] | gets[other]
        calls = Calls(
            at=at,
            asked=asked,
            process=self.process[at],
            op=self.values("op")[at],
            lock=lock,
            gets=is_acquire,
            done=outcome,
        )
        calls = calls[is_acquire | gives[at] | gives[other]]

        # A call without an invocation takes that of the call with the same id.
        invoked = calls[calls.asked >= 0]
        call, same = calls.join(invoked, "process", "op")
        lacks_invocation = (calls.asked[call] < 0) & (calls.op[call] >= 0)
        calls.asked[call[lacks_invocation]] = invoked.asked[same[lacks_invocation]]
        return calls.by("at")

    def _has(self, field: str, *texts: str) -> Bool:
        column = self.trace.get(field)
        return (
            np.zeros(len(self.rows), np.bool_) if column is None else column.among(texts)[self.rows]
        )

    @cached_property
    def client_events(self) -> Events:
        """Operations as events.

        A client holds a lock from the response to its acquire until its request to release.

        Both ends lie within the time in which it really held the lock. Any attempt to release
        counts, because a service that refuses one is saying that the client does not hold the lock.
        """
        calls = self.calls[~self.calls.gets | (self.calls.done == YES)]
        ends = ~calls.gets
        asked = calls.asked >= 0
        at = np.where(ends & asked, calls.asked, calls.at)
        since = np.where(ends & ~asked & ~self.first[at], at - 1, at)
        none = np.full(len(at), -1)
        what = np.where(ends, END, GRANT)
        return Events(
            at=at,
            process=calls.process,
            lock=calls.lock,
            holder=calls.process,
            token=none,
            what=what,
            since=since,
            holding=none,
        ).first("at")

    def begins(self, at: int) -> str:
        """Describes the first event of a holding."""
        got = self.trace.kind[self.rows[at]] == Kind.OK
        return f"is told that it holds {self.lock_name(at)}" if got else self.text(at)

    def lock_name(self, at: int, unnamed: str = "the lock") -> str:
        """An event's lock, for use in a sentence: ``l1``, or `unnamed` if locks have no names."""
        fields = self.trace.fields(int(self.rows[at]))
        name = fields.get("lock.name", fields.get("key"))
        return unnamed if name is None or name == "" else str(name)


def acquires(execution: Execution) -> bool:
    """Whether clients acquire locks through operations."""
    return _operates(execution, ACQUIRE)


def releases(execution: Execution) -> bool:
    """Whether clients release locks through operations."""
    return _operates(execution, RELEASE)


def _operates(execution: Execution, names: tuple[str, ...]) -> bool:
    f = execution.trace.get("f")
    return f is not None and bool((f.among(names) & execution.trace.is_kind(Kind.OK)).any())
