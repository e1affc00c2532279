"""Holdings: who had which lock, from which event on, and until when."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, difference, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.checks.lock.ends import Ends, leases
from tracekit.checks.lock.events import DECIDED, END, EXCLUSIVE, GRANT, HELD, UNCLEAR, Events, Locks
from tracekit.execution import Execution
from tracekit.rules.answers import NO, Answers
from tracekit.rules.facts import Facts, expand_ranges
from tracekit.rules.real_time import RealTime
from tracekit.trace.schema import Kind


@immutable
class Holding(Facts):
    """Somebody's having a lock; `at` is the first event that shows it.

    Attributes
    ----------
    process: where that is recorded.
    begun: whether its beginning is recorded; else it began some time before.
    sure: whether its events certainly belong together, and stand in their order.
    """

    process: Int64
    lock: Int64
    holder: Int64
    token: Int64
    begun: Bool
    sure: Bool


class Holdings:
    """What some events tell of holdings.

    Parameters
    ----------
    events: see `Events`.
    given_back: name of the event by which a holding ends early; empty: of operations.
    stops: whether a holder whose process stops has the lock no more.

    Attributes
    ----------
    events: the same, each with the number of its holding; -1: it ends one of which nothing else is recorded.
    all: the holdings, lock after lock, each lock's in the order in which they began.
    ends: when they end.
    """

    def __init__(self, locks: Locks, events: Events, given_back: str, stops: bool) -> None:
        self.locks, self.given_back = locks, given_back
        self.time = RealTime(locks, events.at, in_file_order=not given_back)
        events = _numbered(events[self.time.in_order(events.at)], locks.mode)
        heads = events[events.what != END].first("holding")
        heads = heads[self.time.in_order(heads.at)].by("lock")
        number = np.full(len(events), -1)
        number[heads.holding] = np.arange(len(heads))
        events = replace(events, holding=number[events.holding]).by("holding")
        begun = isin(np.arange(len(heads)), events.holding[events.what == GRANT])
        self.events = events
        self.all = Holding(heads.at, heads.process, heads.lock, heads.holder, heads.token, begun, self._sure(heads))
        known = events[events.holding >= 0]
        ended = known[known.what == END]
        self.ends = Ends.between(ended.at, ended.holding, ended.process, ended.since, ended.at)
        self.ends = (self.ends + leases(locks, self.time, known) + self._stops(stops)).by("holding")

    def __len__(self) -> int:
        return len(self.all)

    def _sure(self, heads: Events) -> Bool:
        """Which holdings' events certainly belong together and stand in their order.

        Without tokens, their order decides which belong together. No end may come before the beginning; and no process
        grants a token anew of which it recorded the end. All that state a mode state the same.
        """
        events, sure = self.events, np.ones(len(heads) + 1, np.bool_)  # the last one stands for no holding
        by_process = events.by("holding", "at")
        before, after = by_process[:-1], by_process[1:]
        again = (before.holding == after.holding) & (before.process == after.process)
        sure[after.holding[again & (before.what == END) & (after.what == GRANT)]] = False
        ends = events[(events.what == END) & (events.holding >= 0)]
        sure[ends.holding[~self.time.before(heads.at[ends.holding], ends.at)]] = False
        stated = events[self.locks.mode[events.at] >= 0]
        sure[stated.holding[1:][(np.diff(stated.holding) == 0) & (np.diff(self.locks.mode[stated.at]) != 0)]] = False
        unnamed = events[~identified(events)]
        unnamed = unnamed[self.time.in_order(unnamed.at)].by("lock", "holder")
        before, after = unnamed[:-1], unnamed[1:]
        loose = (before.lock == after.lock) & (before.holder == after.holder) & ~self.time.before(before.at, after.at)
        sure[:-1] &= ~heads.among(after[loose], "lock", "holder")
        return sure[:-1]

    def _stops(self, holders: bool) -> Ends:
        """The next crash or restart of each holder's process: it then holds nothing. holders: whether that counts."""
        stops = np.flatnonzero(self.locks.kind(Kind.CRASH, Kind.RESTART) & holders)
        following = np.searchsorted(stops, self.all.at)
        mine = np.flatnonzero((following < len(stops)) & (self.all.holder == self.all.process))
        at = stops[following[mine]]
        same = self.locks.process[at] == self.all.process[mine]
        at, mine = at[same], mine[same]
        return Ends.between(at, mine, self.all.process[mine], at, at)

    def over(self, which: Int64, at: Int64) -> Answers:
        """Whether holdings were over at events, pair by pair, by what is recorded of their ends."""
        over = np.full(len(which), NO)
        pair, end = expand_ranges(*(np.searchsorted(self.ends.holding, which, side) for side in ("left", "right")))
        np.maximum.at(over, pair, self.ends[end].came(self.time, at[pair]))
        return over

    @cached_property
    def mode(self) -> Int64:
        """The mode of each holding. One that states none is exclusive, unless its holder's modes are recorded only at
        other events, such as its requests."""
        locks, events = self.locks, self.events
        stated = events[locks.mode[events.at] >= 0]
        elsewhere = difference(locks.holder[locks.mode > EXCLUSIVE], stated.holder)
        mode = np.where(isin(self.all.holder, elsewhere), UNCLEAR, EXCLUSIVE)
        stated = stated[stated.holding >= 0].first("holding")
        mode[stated.holding] = locks.mode[stated.at]
        return mode

    @cached_property
    def ended_by_mode(self) -> Bool:
        """Holdings with an end that states their mode, so that no grant of the other mode had replaced them."""
        ends = self.events[(self.events.what == END) & (self.locks.mode[self.events.at] >= 0)]
        return isin(np.arange(len(self)), ends.holding)

    @cached_property
    def void(self) -> Bool:
        """Leases that ended as they began."""
        ends = self.ends[(self.ends.late <= self.time.reading[self.ends.at]) & (self.ends.renewed < 0)]
        found: Bool = isin(np.arange(len(self)), ends.holding)
        return found

    @cached_property
    def retold(self) -> Bool:
        """Holdings of a lock and holder of whom several processes tell without tokens: maybe of the same grants, each
        in its own time."""
        alike = self.events[~identified(self.events)].per("lock", "holder")
        return self.all.among(alike.where(alike.differ("process")).facts, "lock", "holder")

    @cached_property
    def by_holder(self) -> tuple[Int64, Int64]:
        """A number for the lock and holder of each holding, a multiple of h + 1; and the holdings sorted by it."""
        whose = factorize(self.all.codes("lock", "holder"))[1] * (len(self) + 1)
        return whose, order_by(whose)

    def holders(self, *which: int) -> tuple[str, ...]:
        """The names of who has some holdings."""
        return tuple(self.locks.names[holder] for holder in self.all.holder[list(which)])

    def ended(self, which: int) -> Int64:
        """The events that ended a holding."""
        ends: Int64 = self.ends.at[(self.ends.holding == which) & self.ends.recorded]
        return ends

    def lasts(self, which: int, at: int) -> int:
        """How long a holding certainly went on after an event, ns by the common clock; 0: not known."""
        ends = self.ends[self.ends.holding == which]
        ends = ends[(ends.renewed < 0) | self.time.before(np.full(len(ends), at), ends.renewed)]
        readings = np.where(ends.recorded, self.time.reading[ends.at], ends.early)[self.time.known[ends.at]]
        known = len(readings) > 0 and bool(self.time.known[at])
        return max(0, int(readings.min() - self.time.reading[at])) if known else 0

    def excuse(self, first: int, second: int) -> dict[str, int]:
        """See `RealTime.excuse`: for two holdings to be apart."""
        begins = self.all.at[[first, second]]
        found = self.time.excuse(
            *((begins[1], end) for end in self.ended(first)), *((begins[0], end) for end in self.ended(second))
        )
        lasts = self.lasts(first, begins[1]) * (self.all.process[first] != self.all.process[second])
        return found or ({"excused_by_skew_ns": lasts} if lasts and self.time.assumed else {})

    @cached_property
    def vague(self) -> Bool:
        """Events that do not say which lock they are about, though others do; and grants that do not say to whom, by
        who grants locks to others."""
        events, locks = self.events, self.locks
        takers = unique(locks.process[locks.named("lock.acquire")])
        serves = locks.kind(Kind.SEND)[events.at] | (~isin(events.process, takers) & (len(takers) > 0))
        to_nobody = (events.what == GRANT) & ~locks.present("lock.holder")[events.at] & serves
        found: Bool = (locks.unnamed[events.at] | to_nobody) & bool(self.given_back)
        return found

    @cached_property
    def vague_ones(self) -> Bool:
        """Shape (h + 1,): holdings that such events show; the last one, -1, stands for none."""
        found: Bool = isin(np.arange(len(self) + 1), self.events.holding[self.vague])
        return found

    @property
    def doubt(self) -> str:
        """What that leaves open; empty where every event says what it is about."""
        for at in self.all.at[self.mode == UNCLEAR][:1]:
            return f"lock.mode is neither shared nor exclusive at {self.locks.event(at)}: record one of these words"
        return self.locks.doubt(self.events.at[self.vague])

    @property
    def rests_on(self) -> tuple[str, ...]:
        """What a verdict supposes."""
        one = self.given_back and (self.all.lock < 0).all()
        operations = "locks: held from the answer to acquire until the request to release"
        one_lock = "one lock (assumed: lock.name is not recorded)"
        return f"lock order: {self.time.text}", *[one_lock] * bool(one), *[operations] * (not self.given_back)


def identified(events: Events) -> Bool:
    """Which events are about locks whose events all have tokens, so that those with one token belong together."""
    named: Bool = ~isin(events.lock, events.lock[events.token < 0])
    return named


def _numbered(events: Events, mode: Int64) -> Events:
    """Each event with the number of its holding: that of its token; else a grant has the number of what follows until
    its end, as brackets match. events: in the order in which they happened. mode: see `Locks.mode`."""
    # A writer may take the read lock and then give up the write lock, so each mode has brackets of its own
    stated = mode[events.at]
    if (stated >= 0).any():
        stated[events.among(events[stated < 0], "lock", "holder")] = -1
    alike = replace(events, holding=stated).per("lock", "holder", "holding")
    events, of = alike.facts, alike.of
    tokens, n = identified(events), len(events)
    grants, ends = events.what == GRANT, events.what == END
    # How many grants are open after each event: an end without a grant does not count
    total = np.cumsum(np.where(grants, 1, np.where(ends, -1, 0)))
    total -= np.append(0, total)[alike.bounds[:-1]][of]
    lowest = np.minimum.accumulate(total - of * (2 * n + 1)) + of * (2 * n + 1)
    depth = total - np.minimum(lowest, 0)
    before = np.where(isin(np.arange(n), alike.bounds), 0, np.roll(depth, 1))
    key = np.where(tokens, events.token, np.where(ends, before, depth))
    by = order_by(of, key)
    events, key, of, tokens = events[by], key[by], of[by], tokens[by]
    new = np.ones(n, np.bool_)
    new[1:] = (np.diff(of) != 0) | (np.diff(key) != 0)
    new[1:] |= ~tokens[1:] & ((events.what[1:] == GRANT) | (events.what[:-1] == END))
    return replace(events, holding=np.cumsum(new) - 1)


def decided(execution: Execution) -> Holdings:
    """Holdings as those who decide record them; where nobody does, as clients' operations show them."""
    locks = execution.derive(Locks)
    events = locks.events(DECIDED)
    if not (events.what == GRANT).any() and "f" in locks.trace:
        return Holdings(locks, locks.client_events, given_back="", stops=True)
    return Holdings(locks, events, given_back="lock.release", stops=False)


def held(execution: Execution) -> Holdings:
    """Holdings as the holders themselves record them."""
    locks = execution.derive(Locks)
    return Holdings(locks, locks.events(HELD), given_back="lock.leave", stops=True)
