"""What is recorded about who has which lock: by whoever decides, by the holders, or as operations of clients."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, difference, isin
from tracekit.base.immutable import immutable
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.rules.answers import MAYBE, NO, YES, Answers
from tracekit.rules.facts import Facts
from tracekit.rules.timeline import Timeline
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind

GRANT, KEEP, EXTEND, END = range(4)
DECIDED = {"lock.grant": GRANT, "lock.keep": KEEP, "lock.extend": EXTEND, "lock.release": END, "lock.expire": END}
"""What a lock service records; in Lamport's algorithm each process for itself."""
HELD = {"lock.acquire": GRANT, "lock.renew": EXTEND, "lock.leave": END, "lock.lapse": END}
"""What the holder of a lease records."""
EXCLUSIVE, SHARED, UNCLEAR = range(3)
MODES = {"exclusive": EXCLUSIVE, "shared": SHARED}
ACQUIRE, RELEASE = ("acquire", "lock"), ("release", "unlock")
"""Operations of clients."""


@immutable
class Events(Facts):
    """Events that say who has a lock, or had it until then.

    Attributes
    ----------
    what: `GRANT`, `KEEP` (held, not since when), `EXTEND` or `END`.
    since: the event after which it happened: itself, but for a release whose request is not recorded.
    holding: the number of the holding that it belongs to, see `Holdings`; -1 before that is known.
    """

    process: Int64
    lock: Int64
    holder: Int64
    token: Int64
    what: Int64
    since: Int64
    holding: Int64


@immutable
class Calls(Facts):
    """Operations of clients by which they get a lock or give it back; `at`: where they are answered, else asked for.

    Attributes
    ----------
    asked: the request; -1: not recorded.
    op: what joins the two within a process; -1: their order.
    gets: whether it is for getting the lock.
    done: whether it succeeded.
    """

    asked: Int64
    process: Int64
    op: Int64
    lock: Int64
    gets: Bool
    done: Answers


class Locks(Timeline):
    """What events say of locks."""

    names_from = ("peer", "lock.holder", "lock.by")

    @cached_property
    def holder(self) -> Int64:
        """Of whose holding each event speaks; its own process's where it names nobody."""
        holder = self.texts("lock.holder", lambda name: self.codes.get(name, -1))
        return np.where(holder >= 0, holder, self.process)

    @cached_property
    def token(self) -> Int64:
        """Fencing tokens; -1 where absent."""
        return np.maximum(self.numbers("lock.token"), -1)

    @cached_property
    def lock(self) -> Int64:
        """Which lock each event is about; -1 where it names none."""
        return self.texts("lock.name")

    @cached_property
    def mode(self) -> Int64:
        """The mode that each event states, or the request that it answers; `UNCLEAR`: none of `MODES`; -1: absent."""
        mode = self.texts("lock.mode", lambda text: MODES.get(text.lower(), UNCLEAR))
        if "lock.mode" in self.trace and "f" in self.trace:
            calls = self.calls[(self.calls.asked >= 0) & (mode[self.calls.at] < 0)]
            mode[calls.at] = mode[calls.asked]
        return mode

    @cached_property
    def unnamed(self) -> Bool:
        """Events that do not say which lock they are about, though others do."""
        unnamed: Bool = ~self.present("lock.name") & self.present("lock.name").any()
        return unnamed

    def doubt(self, vague: Int64) -> str:
        """What events leave open that do not say which lock or holder they are about; empty where there are none."""
        if not len(vague):
            return ""
        at = vague.min()
        if self.unnamed[at]:
            return f"some events name their lock (lock.name) and others do not, as {self.event(at)}"
        return f"lock.holder is not recorded at {self.event(at)}, where a lock is granted to somebody else"

    def events(self, names: Mapping[str, int]) -> Events:
        """Events of some names, in program order."""
        what = np.full(len(self.rows), -1)
        for name, code in names.items():
            what[self.named(name)] = code
        at = np.flatnonzero((what >= 0) & ~self.kind(Kind.FAULT))
        return Events(
            at, self.process[at], self.lock[at], self.holder[at], self.token[at], what[at], at, np.full(len(at), -1)
        )

    @cached_property
    def calls(self) -> Calls:
        """Operations acquire and release; one that is answered again, stands there again."""
        done, places, none = self.execution.operations, self.positions, np.full(1, -1)
        asked, answered = np.append(places, none)[done.invoke], np.append(places, none)[done.completion]
        gets, gives = self._called(ACQUIRE), self._called(RELEASE)
        again = difference(np.flatnonzero((gets | gives) & self.kind(Kind.OK)), answered)
        asked, answered = np.append(asked, np.full(len(again), -1)), np.append(answered, again)
        at = np.where(answered >= 0, answered, asked)
        key, other = self.values("key"), np.where(asked >= 0, asked, at)
        lock = np.where(key[at] >= 0, key[at], key[other])
        refused = self.kind(Kind.FAIL) | self._says_no
        outcome = np.where(refused, NO, np.where(self.kind(Kind.OK), YES, MAYBE))[at]
        calls = Calls(at, asked, self.process[at], self.values("op")[at], lock, gets[at] | gets[other], outcome)
        calls = calls[calls.gets | gives[at] | gives[other]]
        which, same = calls.join(calls[calls.asked >= 0], "process", "op")
        known = (calls.asked[which] < 0) & (calls.op[which] >= 0)
        calls.asked[which[known]] = calls.asked[calls.asked >= 0][same[known]]
        return calls.by("at")

    def _called(self, names: tuple[str, ...]) -> Bool:
        f = self.trace.get("f")
        return np.zeros(len(self.rows), np.bool_) if f is None else among(f, *names)[self.rows]

    @cached_property
    def _says_no(self) -> Bool:
        value = self.trace.get("value")
        return np.zeros(len(self.rows), np.bool_) if value is None else among(value, "false")[self.rows]

    @cached_property
    def client_events(self) -> Events:
        """Operations as events: who is answered that it has a lock has it from then on, until it asks to release it.

        Both ends lie inside of the time in which the client really had it. An attempt to release counts as one,
        whatever came of it: a service that refuses it says that the client does not have the lock.
        """
        calls = self.calls[~self.calls.gets | (self.calls.done == YES)]
        ends, asked = ~calls.gets, calls.asked >= 0
        at = np.where(ends & asked, calls.asked, calls.at)
        since = np.where(ends & ~asked & ~self.first[at], at - 1, at)
        none = np.full(len(at), -1)
        what = np.where(ends, END, GRANT)
        return Events(at, calls.process, calls.lock, calls.process, none, what, since, none).first("at")

    def violation(self, anomaly: str, summary: str, *more: Any, **named: Any) -> Violation:
        """See `Timeline`; a sentence about a lock without a name begins with a capital letter."""
        summary = f"The{summary[3:]}" if summary.startswith("the lock ") else summary
        return super().violation(anomaly, summary, *more, **named)

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """Who had the lock from when to when."""
        from tracekit.checks.lock.picture import holdings_around  # which reads these events

        return holdings_around(self, places)

    def begins(self, at: int) -> str:
        """What the first event of a holding says."""
        got = self.trace.kind[self.rows[at]] == Kind.OK
        return f"is answered that it has {self.lock_name(at)}" if got else self.text(at)

    def lock_name(self, at: int) -> str:
        """The lock of an event, for a sentence: ``l1``; ``the lock`` where locks have no names."""
        fields = self.trace.fields(int(self.rows[at]))
        name = fields.get("lock.name", fields.get("key"))
        return "the lock" if name is None or name == "" else str(name)


def among(column: Column, *texts: str) -> Bool:
    """Where a column has one of some texts."""
    if column.texts is None:
        return np.zeros(len(column), np.bool_)
    return column.present & isin(column.values, [column.code(text) for text in texts])


def acquires(execution: Execution) -> bool:
    """Whether clients acquire locks by operations."""
    return _operates(execution, ACQUIRE)


def releases(execution: Execution) -> bool:
    """Whether clients release locks by operations."""
    return _operates(execution, RELEASE)


def _operates(execution: Execution, names: tuple[str, ...]) -> bool:
    f = execution.trace.get("f")
    return f is not None and bool((among(f, *names) & execution.trace.is_kind(Kind.OK)).any())
