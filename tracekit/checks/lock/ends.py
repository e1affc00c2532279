"""When holdings end: at an event, or when the clock of the process that tells of a lease shows its end."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.checks.lock.events import END, EXTEND, Events, Locks
from tracekit.order.real_time import MAX_READING
from tracekit.rules.answers import MAYBE, NO, YES, Answers
from tracekit.rules.facts import Facts
from tracekit.rules.real_time import RealTime

MILLION = 1_000_000


@immutable
class Ends(Facts):
    """Moments at which holdings end. `at` is the event that tells of it.

    Attributes
    ----------
    holding, process: whose end it is, and where it is recorded.
    since, until: events of this process before and after it, or twice the event that it is; until -1: none after.
    early, late: it lies between these readings of the common clock (`RealTime.clock`).
    renewed: the event with which another lease takes the place of this one; -1: none.
    """

    holding: Int64
    process: Int64
    since: Int64
    until: Int64
    early: Int64
    late: Int64
    renewed: Int64

    @classmethod
    def between(cls, at: Int64, holding: Int64, process: Int64, since: Int64, until: Int64) -> Ends:
        """Ends of which no clock tells."""
        nothing = np.full(len(at), -1)
        return cls(at, holding, process, since, until, nothing - 2 * MAX_READING, nothing + 2 * MAX_READING, nothing)

    @property
    def recorded(self) -> Bool:
        """Which of them are events, and not the ends of leases."""
        found: Bool = self.until == self.at
        return found

    def came(self, time: RealTime, at: Int64) -> Answers:
        """Whether holdings ended so before events, pair by pair."""
        come = time.passed(self.since, self.until, at)
        late, early = (time.shows(reading, self.process, at) for reading in (self.late, self.early))
        come = np.where(come != MAYBE, come, np.where(late == YES, YES, np.where(early == NO, NO, MAYBE)))
        renewed = np.where(self.renewed >= 0, time.passed(self.renewed, self.renewed, at), NO)
        return np.minimum(come, YES - renewed)


def leases(locks: Locks, time: RealTime, events: Events) -> Ends:
    """The ends of leases that events tell of. events: holding after holding, each in its order."""
    length = np.minimum(locks.numbers("lock.lease_ns")[events.at], MAX_READING)
    own, expires = (
        np.clip(locks.numbers(name)[events.at], -MAX_READING, MAX_READING) for name in ("time_ns", "lock.expires_ns")
    )
    absolute = (length < 0) & locks.present("lock.expires_ns")[events.at] & locks.present("time_ns")[events.at]
    length = np.where(absolute, np.maximum(expires - own, 0), length)
    told = (length >= 0) & (events.what != END)
    chosen = np.flatnonzero(told | ((events.what == EXTEND) & isin(events.holding, events.holding[told])))
    events, length, told = events[chosen], length[chosen], told[chosen]
    found = Ends.between(events.at, events.holding, events.process, events.at, np.full(len(events), -1))
    found.renewed[:-1] = np.where(np.diff(found.holding) == 0, found.at[1:], -1)
    if not time.clock or not told.any():
        return found
    measured, last = _measured(locks, time, found[told], length[told]), np.maximum(np.cumsum(told) - 1, 0)
    # An extension that does not say how long it is makes the lease no shorter than it was
    known = told | (measured.holding[last] == found.holding)
    ends = measured[last]
    return replace(
        found, since=np.where(known, ends.since, found.since), until=np.where(told, ends.until, -1),
        early=np.where(known, ends.early, found.early), late=np.where(told, ends.late, found.late),
    )  # fmt: skip


def _measured(locks: Locks, time: RealTime, found: Ends, length: Int64) -> Ends:
    """Leases by the clock of their process: between which of its events they ended, and when by the common clock.

    In true time, a clock that may be wrong by d millionths needs from t / (1 + d) to t / (1 - d) to show that t has
    passed. That is counted from the event before the end, and back from the event after it.
    """
    drift = max(0, locks.trace.run.bounds.get("drift_ppm", 0)) if time.clock == "true_time_ns" else 0
    own = np.clip(locks.numbers("time_ns"), -MAX_READING, MAX_READING)
    timed = locks.present("time_ns") & time.known
    if not timed[found.at].all():  # true time stands for the processes' own clocks
        own, timed = time.reading, np.zeros(len(own), np.bool_)
    end = own[found.at] + length
    since, until = _around(locks, np.flatnonzero(timed), own, found.at, end)
    rest, past, seen = end - own[since], np.maximum(own[until] - end, 0), until >= 0
    early, late = time.reading[since] + _shortest(rest, drift), time.reading[since] + _longest(rest, drift)
    early = np.where(seen, np.maximum(early, time.reading[until] - _longest(past, drift)), early)
    late = np.where(seen, np.minimum(late, time.reading[until] - _shortest(past, drift)), late)
    early, late = (
        np.clip(reading, -2 * MAX_READING, 2 * MAX_READING)
        for reading in (np.minimum(early, late), np.maximum(early, late))
    )
    return replace(found, since=since, until=until, early=early, late=late)


def _around(locks: Locks, timed: Int64, own: Int64, at: Int64, end: Int64) -> tuple[Int64, Int64]:
    """The last event of each one's process before its clock showed the end, and the first one then; -1: none."""
    since, until, starts = at.copy(), np.full(len(at), -1), locks.execution.program_order.starts
    by = np.argsort(at)
    cases, events = np.searchsorted(at[by], starts), np.searchsorted(timed, starts)
    for process in np.flatnonzero(np.diff(cases) * np.diff(events)):
        mine, places = by[slice(*cases[process : process + 2])], timed[slice(*events[process : process + 2])]
        first = np.searchsorted(np.maximum.accumulate(own[places]), end[mine])
        first = np.maximum(first, np.searchsorted(places, at[mine]) + 1)
        since[mine], until[mine] = places[first - 1], np.append(places, -1)[first]
    return since, until


def _shortest(span: Int64, drift: int) -> Int64:
    """The least true time in which a clock shows that a span has passed; drift: by how many millionths it may run
    wrong."""
    return np.floor(span * (MILLION / (MILLION + drift))).astype(np.int64) if drift else span


def _longest(span: Int64, drift: int) -> Int64:
    """The most true time in which a clock shows that a span has passed."""
    if drift >= MILLION:
        return np.full(len(span), MAX_READING)
    return np.minimum(np.ceil(span * (MILLION / (MILLION - drift))), MAX_READING).astype(np.int64) if drift else span
