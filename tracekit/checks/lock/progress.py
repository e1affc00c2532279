"""The work of locks: a request is owed its grant, and a cycle of waits is a deadlock."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, unique
from tracekit.base.words import count, listed
from tracekit.checks.lock.events import DECIDED, END, EXCLUSIVE, GRANT, HELD, Events, Locks
from tracekit.checks.rules.pieces import choose_owners, look_up
from tracekit.checks.rules.work import (
    NO_EVENT,
    OPEN,
    Wait,
    Work,
    chronology_of,
    has_verb,
    lacks_line,
)
from tracekit.english.activity import GIVES_UP
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import has_several_logs

REQUEST, REFUSE, STOP = range(END + 1, END + 4)
STEPS = {**DECIDED, **HELD, "lock.request": REQUEST, "lock.refuse": REFUSE}
TIME_LIMITS = ("lock.lease_ns", "lock.expires_ns", "lock.wait_ns")
RELEASES = ("release", "lock.release", "lock.leave")
MAX_TOLD = 4
"""A story has at most this many of the waits that lead to its root."""


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields the requests, which wait in one line for each lock."""
    if "lock.request" not in execution.trace.names:
        return
    locks = execution.derive(Locks)
    steps = _read_steps(locks)
    is_named = steps.lock[steps.what != STOP] >= 0
    if (steps.what == REQUEST).any() and (is_named.all() or "lock.name" not in locks.trace):
        requests = _Requests(locks, steps)
        yield requests.as_work()
        if not (steps.what == END).any() and has_verb(locks.trace, *RELEASES):
            yield requests.find_unreleased()


def _read_steps(locks: Locks) -> Events:
    """What happens to each holder, in the run's order."""
    what = locks.texts("name", lambda name: STEPS.get(name, -1))
    what[locks.kind(Kind.CRASH, Kind.RESTART)] = STOP
    is_request = what == REQUEST
    for kind in (Kind.RECEIVE, Kind.SEND):  # Messages repeat a request that has its own event.
        if (is_request & ~locks.kind(kind)).any():
            what[is_request & locks.kind(kind)] = -1
            is_request = what == REQUEST
    at = np.flatnonzero((what >= 0) & ~locks.kind(Kind.FAULT))
    at = at[order_by(locks.execution.derive(chronology_of).rank[locks.rows[at]])]

    holder, peer = (
        locks.texts(field, lambda name: locks.codes.get(name, -1), at)
        for field in ("lock.holder", "peer")
    )
    is_from_peer = is_request[at] & locks.kind(Kind.RECEIVE)[at] & (peer >= 0)
    holder = np.select([holder >= 0, is_from_peer], [holder, peer], locks.process[at])
    lock = locks.texts("lock.name", at=at)
    none = np.full(len(at), -1)
    return Events(
        at=at,
        process=locks.process[at],
        lock=lock,
        holder=holder,
        token=none,
        what=what[at],
        since=at,
        holding=none,
    )


class _Requests:
    """The requests for locks. A process waits if its last step is one. Steps are given by number.

    Attributes
    ----------
    following: for each step, the next one of the same holder, or -1.
    waits: the requests that are last steps and have no time limit.
    """

    def __init__(self, locks: Locks, steps: Events) -> None:
        self.locks = locks
        self.steps = steps
        self.rows = locks.rows[steps.at]
        by_holder = order_by(steps.holder)
        has_next = np.diff(steps.holder[by_holder]) == 0
        self.following = np.full(len(steps), -1)
        self.following[by_holder[:-1][has_next]] = by_holder[1:][has_next]

        is_request = steps.what == REQUEST
        is_last = self.following < 0
        is_same_lock = steps.lock[self.following] == steps.lock
        outcome = steps.what[self.following]
        is_granted = is_request & ~is_last & is_same_lock & (outcome == GRANT)
        is_unlimited = is_request & ~locks.present("lock.wait_ns")[steps.at]
        self.granted = np.flatnonzero(is_granted)
        self.waits = np.flatnonzero(is_unlimited & is_last)
        self.some_give_up = bool((is_unlimited & ~is_last & ~is_granted & (outcome < REFUSE)).any())

    @cached_property
    def holding(self) -> Int64:
        """For each wait, the last step that shows who holds its lock; -1 if it seems free."""
        steps = self.steps
        numbered = replace(steps, holding=np.arange(len(steps)))
        changes = numbered[(steps.what <= END) & isin(steps.lock, steps.lock[self.waits])]
        latest = changes[::-1].first("lock", "holder").by("holding")
        if "lock.mode" in self.locks.trace:  # One reader's release does not free the lock.
            latest = latest[latest.what != END]
        else:  # A later grant ends a holding, even if no line says so.
            last_grants = changes[changes.what != END][::-1].first("lock")
            latest = latest[isin(latest.holding, last_grants.holding)]
        return look_up(steps.lock[self.waits], latest.lock, latest.holding)

    @cached_property
    def blocker(self) -> Int64:
        """For each wait, the number of the wait that its lock's holder is in, or -1."""
        holder = self.steps.holder
        blocker = look_up(holder[self.holding], holder[self.waits], np.arange(len(self.waits)))
        return np.where(self.holding >= 0, blocker, -1)

    def as_work(self) -> Work:
        """Returns the requests that are owed a grant, and then those that got one."""
        owed = np.flatnonzero(self._are_owed()) if len(self.waits) else self.waits
        requests = concat(self.waits[owed], self.granted)
        grants = self.rows[self.following[self.granted]]
        owner = self.steps.process[requests]
        if not isin(self.steps.process[self.steps.what == GRANT], owner).any():
            owner = choose_owners(self.locks.trace, self.rows[requests], grants)
        return Work(
            kind="lock",
            piece="a lock request",
            opened=self.rows[requests],
            closed=concat(np.full(len(owed), OPEN), grants),
            owner=owner,
            describe=lambda piece: self._describe(int(owed[piece])),
            queue=self.steps.lock[requests],
            undescribed=self._find_undescribed(owed) if len(owed) else "",
            may_deadlock=bool(len(owed) and (self.blocker >= 0).any()),
            ended_by=("grant", "release"),
        )

    def find_unreleased(self) -> Work:
        """Returns the requests for a lock that is held and not renewed, in a run without releases.

        They may come from standbys, but a forgotten release looks the same.
        """
        steps = self.steps
        requests = np.flatnonzero(steps.what == REQUEST)
        changes = np.flatnonzero(steps.what < END)
        held = look_up(steps.lock[requests], steps.lock[changes], changes)
        is_blocked = (held >= 0) & (steps.what[held] == GRANT)
        is_blocked &= steps.holder[held] != steps.holder[requests]
        is_blocked &= (requests > held) | (self.following[requests] < 0)
        requests = requests[is_blocked]
        grants = held[is_blocked]

        def describe(piece: int) -> Wait:
            grant = int(grants[piece])
            lock = self._name_lock(grant)
            holder = self.locks.names[steps.holder[grant]]
            own = requests[grants == grant]
            waiting = sorted(self.locks.names[code] for code in unique(steps.holder[own]))
            notes = [
                (f"{holder} got {lock}, and no line shows any release.", int(self.rows[grant])),
                (
                    f"{listed(waiting)} made {count(len(own), 'request')} in vain.",
                    int(self.rows[own[0]]),
                ),
            ]
            advice = f"If {holder} is meant to keep it, remove the template for releases."
            missing = f"{holder} did not release {lock}"
            return Wait(missing, notes, waiting, [holder], is_certain=True, advice=advice)

        return Work(
            kind="lock",
            piece="a lock request",
            opened=self.rows[requests],
            closed=np.full(len(requests), OPEN),
            owner=steps.process[requests],
            describe=describe,
            queue=steps.lock[requests],
            may_deadlock=True,
            may_be_abandoned=True,
        )

    def _are_owed(self) -> Bool:
        """Which waits are owed a grant. A standby's is not: its lock is renewed or never released."""
        steps = self.steps
        holder = steps.holder[self.holding]
        is_renewed = (self.holding > self.waits) & (steps.what[self.holding] != GRANT)
        is_kept = ~isin(steps.lock[self.waits], steps.lock[steps.what == END])
        is_active = (self.blocker < 0) & (look_up(holder, steps.holder, steps.what) != STOP)
        is_standby = (is_renewed | is_kept) & is_active
        is_own = holder == steps.holder[self.waits]
        is_owed: Bool = (self.holding < 0) | ~(is_standby | is_own)
        return is_owed

    def _find_undescribed(self, owed: Int64) -> str:
        steps = self.steps
        trace = self.locks.trace
        grants = np.flatnonzero(steps.what == GRANT)
        if not len(grants):
            return lacks_line(trace, grants, "a lock is granted", "grant", "lock.grant")
        if not isin(steps.holder[grants], steps.holder[steps.what == REQUEST]).any():
            return "a lock is granted, with its {holder} (=> grant)"
        if (self.blocker[owed] >= 0).any():
            return ""  # A holder that had given up would release what it holds.

        gives_up = "a request is refused or given up"
        if self.some_give_up:
            return f"{gives_up} (=> lock.refuse)"
        if (self.holding[owed] < 0).all():  # A failed try-lock looks like a lost wakeup.
            return lacks_line(trace, self.rows[steps.what == REFUSE], gives_up, "lock.refuse")
        return ""

    def _describe(self, wait: int) -> Wait:
        names = self.locks.names
        notes = {}
        while wait >= 0 and wait not in notes:
            notes[wait] = self._describe_one(wait)
            wait = int(self.blocker[wait])
        chain = list(notes)
        waiting = [names[code] for code in self.steps.holder[self.waits[chain]]]
        holdings = self.holding[chain]
        holders = [names[code] for code in self.steps.holder[holdings[holdings >= 0]]]
        sentences = list(notes.values())[-MAX_TOLD:]

        cycle = sorted(waiting[chain.index(wait) :]) if wait >= 0 else []
        root = int(holdings[-1])
        missing = f"Nobody was granted {self._name_lock(self.waits[chain[-1]])}"
        if len(cycle) > 1:
            missing = f"{listed(cycle)} waited for each other and got no lock"
        elif root >= 0:
            sentence = f"{holders[-1]} has not released {self._name_lock(root)}."
            sentences.append((sentence, int(self.rows[root])))
        is_certain = len(cycle) > 1 and self._waits_are_final
        if is_certain:
            sentences.append(("This cycle of waits is a deadlock.", NO_EVENT))
        holders = list(dict.fromkeys(holders))
        return Wait(missing, sentences, waiting, holders, is_certain=is_certain, done_if=GIVES_UP)

    def _describe_one(self, wait: int) -> tuple[str, int]:
        names = self.locks.names
        request = self.waits[wait]
        holding = self.holding[wait]
        holder = names[self.steps.holder[holding]] if holding >= 0 else "nobody"
        waiter = names[self.steps.holder[request]]
        sentence = f"{waiter} waits for {self._name_lock(request)}, which {holder} holds."
        return sentence, int(self.rows[request])

    def _name_lock(self, step: int) -> str:
        return self.locks.lock_name(int(self.steps.at[step]))

    @cached_property
    def _waits_are_final(self) -> bool:
        """Whether nothing suggests timeouts, leases, sharing, or releases that leave no line."""
        trace = self.locks.trace
        steps = self.steps
        has_limits = any(field in trace for field in TIME_LIMITS)
        has_expiries = not trace.names.isdisjoint(("lock.expire", "lock.lapse"))
        is_plain = isin(steps.what, (REQUEST, GRANT, END)).all()
        if has_limits or has_expiries or self.some_give_up or not is_plain:
            return False
        if has_several_logs(trace):  # Separate logs may end at different moments.
            return False
        if (self.locks.mode > EXCLUSIVE).any():
            return False
        changes = steps[steps.what != REQUEST].by("lock")
        is_repeated = (np.diff(changes.lock) == 0) & (np.diff(changes.what) == 0)
        releases = self.rows[steps.what == END]
        lacks_releases = lacks_line(trace, releases, "", "release", "lock.release")
        return not (is_repeated.any() or lacks_releases)
