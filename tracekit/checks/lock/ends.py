"""When holdings end: at an event, or when a lease runs out by its recording process's clock."""

from dataclasses import KW_ONLY, replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.immutable import immutable
from tracekit.checks.lock.events import END, EXTEND, Events, Locks
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.real_time import RealTime
from tracekit.order.physical_clocks.shared_clock import MAX_READING

MILLION = 1_000_000


@immutable
class Ends(Facts):
    """The ends of holdings. `at` is the event that records the end or the lease.

    Attributes
    ----------
    holding, process: the holding that ends, and the process that records it.
    since, until: that process's events before and after the end. Both are `at` if the end is an
        event, and `until` is -1
        if no event follows.
    early, late: bounds on the end by the common clock (`RealTime.clock`).
    renewed: the event at which another lease replaces this one; -1 if none does.
    """

    _: KW_ONLY
    holding: Int64
    process: Int64
    since: Int64
    until: Int64
    early: Int64
    late: Int64
    renewed: Int64

    @classmethod
    def between(cls, at: Int64, holding: Int64, process: Int64, since: Int64, until: Int64) -> Ends:
        """Builds ends that have no clock reading."""
        nothing = np.full(len(at), -1)
        return cls(
            at=at,
            holding=holding,
            process=process,
            since=since,
            until=until,
            early=nothing - 2 * MAX_READING,
            late=nothing + 2 * MAX_READING,
            renewed=nothing,
        )

    @property
    def recorded(self) -> Bool:
        """Which ends are events, rather than leases running out."""
        is_event: Bool = self.until == self.at
        return is_event

    def came_before(self, time: RealTime, at: Int64) -> Answers:
        """Whether each end came before its event."""
        passed = time.passed(self.since, self.until, at)
        late, early = (time.shows(reading, self.process, at) for reading in (self.late, self.early))
        passed = np.where(
            passed != MAYBE, passed, np.where(late == YES, YES, np.where(early == NO, NO, MAYBE))
        )
        renewed = np.where(self.renewed >= 0, time.passed(self.renewed, self.renewed, at), NO)
        return np.minimum(passed, YES - renewed)


def leases(locks: Locks, time: RealTime, events: Events) -> Ends:
    """The ends of the leases that events record. `events` is sorted by holding, then by time."""
    length = _lease_lengths(locks, events.at)
    has_length = (length >= 0) & (events.what != END)
    extends_lease = (events.what == EXTEND) & isin(events.holding, events.holding[has_length])
    starts_lease = np.flatnonzero(has_length | extends_lease)
    events = events[starts_lease]
    length = length[starts_lease]
    has_length = has_length[starts_lease]

    # A lease ends some time after its event, unless the next lease of its holding replaces it.
    unbounded = np.full(len(events), -1)
    ends = Ends.between(events.at, events.holding, events.process, since=events.at, until=unbounded)
    ends.renewed[:-1] = np.where(np.diff(ends.holding) == 0, ends.at[1:], -1)
    if not time.clock or not has_length.any():
        return ends

    # An extension without a length does not shorten the lease, so it keeps the lower bounds of the
    # last lease that had one.
    measured = _locate_ends(locks, time, ends[has_length], length[has_length])
    latest = measured[np.maximum(np.cumsum(has_length) - 1, 0)]
    has_lower_bound = has_length | (latest.holding == ends.holding)
    return replace(
        ends,
        since=np.where(has_lower_bound, latest.since, ends.since),
        until=np.where(has_length, latest.until, -1),
        early=np.where(has_lower_bound, latest.early, ends.early),
        late=np.where(has_length, latest.late, ends.late),
    )


def _lease_lengths(locks: Locks, at: Int64) -> Int64:
    """The lease length that each event states, or implies by its expiry; negative if none."""
    stated = np.minimum(locks.numbers("lock.lease_ns")[at], MAX_READING)
    now = np.clip(locks.numbers("time_ns")[at], -MAX_READING, MAX_READING)
    expires = np.clip(locks.numbers("lock.expires_ns")[at], -MAX_READING, MAX_READING)
    has_expiry = locks.present("lock.expires_ns")[at] & locks.present("time_ns")[at]
    return np.where((stated < 0) & has_expiry, np.maximum(expires - now, 0), stated)


def _locate_ends(locks: Locks, time: RealTime, ends: Ends, length: Int64) -> Ends:
    """Locates each lease's end between two events of its process, and on the common clock.

    A clock with a drift of up to d needs between t / (1 + d) and t / (1 - d) of true time to
    advance by t. That is counted forward from the event before the end, and back from the event
    after it.
    """
    if time.clock == "true_time_ns":
        drift = max(0, locks.trace.run.bounds.get("drift_ppm", 0))
    else:
        drift = 0
    own = np.clip(locks.numbers("time_ns"), -MAX_READING, MAX_READING)
    timed = locks.present("time_ns") & time.known
    if not timed[ends.at].all():  # Use true time in place of the processes' own clocks.
        own, timed = time.reading, np.zeros(len(own), np.bool_)
    end = own[ends.at] + length
    since, until = _around(locks, np.flatnonzero(timed), own, ends.at, end)
    rest = end - own[since]
    past = np.maximum(own[until] - end, 0)
    seen = until >= 0
    early = time.reading[since] + _shortest(rest, drift)
    late = time.reading[since] + _longest(rest, drift)
    early = np.where(seen, np.maximum(early, time.reading[until] - _longest(past, drift)), early)
    late = np.where(seen, np.minimum(late, time.reading[until] - _shortest(past, drift)), late)
    early, late = (
        np.clip(reading, -2 * MAX_READING, 2 * MAX_READING)
        for reading in (np.minimum(early, late), np.maximum(early, late))
    )
    return replace(ends, since=since, until=until, early=early, late=late)


def _around(locks: Locks, timed: Int64, own: Int64, at: Int64, end: Int64) -> tuple[Int64, Int64]:
    """For each end, the process's events just before and after its clock reached it, or -1."""
    since = at.copy()
    until = np.full(len(at), -1)
    starts = locks.execution.program_order.starts
    by = np.argsort(at)
    cases = np.searchsorted(at[by], starts)
    events = np.searchsorted(timed, starts)
    for process in np.flatnonzero(np.diff(cases) * np.diff(events)):
        own_cases = by[slice(*cases[process : process + 2])]
        positions = timed[slice(*events[process : process + 2])]
        first = np.searchsorted(np.maximum.accumulate(own[positions]), end[own_cases])
        first = np.maximum(first, np.searchsorted(positions, at[own_cases]) + 1)
        since[own_cases] = positions[first - 1]
        until[own_cases] = concat(positions, -1)[first]
    return since, until


def _shortest(span: Int64, drift: int) -> Int64:
    """The least true time in which a clock advances by `span`; `drift` is in parts per million."""
    return np.floor(span * (MILLION / (MILLION + drift))).astype(np.int64) if drift else span


def _longest(span: Int64, drift: int) -> Int64:
    """The most true time in which a clock advances by `span`, with `drift` in parts per million."""
    if drift >= MILLION:
        return np.full(len(span), MAX_READING)
    if not drift:
        return span
    stretch = MILLION / (MILLION - drift)
    longest: Int64 = np.minimum(np.ceil(span * stretch), MAX_READING).astype(np.int64)
    return longest
