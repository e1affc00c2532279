"""Holdings: who held which lock, from which event, and until when."""

from dataclasses import KW_ONLY, replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, difference, factorize, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.lock.ends import Ends, leases
from tracekit.checks.lock.events import (
    DECIDED,
    END,
    EXCLUSIVE,
    GRANT,
    HELD,
    KEEP,
    UNCLEAR,
    Events,
    Locks,
)
from tracekit.checks.rules.answers import NO, Answers
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.checks.rules.real_time import RealTime
from tracekit.execution import Execution
from tracekit.order.physical_clocks.sources import assume_order
from tracekit.order.precedence.evidence import LOGGING_DELAY_NS
from tracekit.trace.schema import Kind
from tracekit.vocabulary.lock import RELEASES


@immutable
class Holding(Facts):
    """Periods in which one holder had one lock. `at` is the first event that shows each.

    Attributes
    ----------
    process: the process that recorded that event.
    begun: whether the grant is recorded. Otherwise the holding began at some earlier time.
    sure: whether its events certainly belong together, in their order.
    """

    _: KW_ONLY
    process: Int64
    lock: Int64
    holder: Int64
    token: Int64
    begun: Bool
    sure: Bool


class Holdings:
    """The holdings that some lock events show.

    Parameters
    ----------
    events: see `Events`.
    given_back: the name of the event that ends a holding early; empty if the events are client
        operations.
    stops: whether a holder loses the lock when its process stops.

    Attributes
    ----------
    events: the same events with the numbers of their holdings; -1 for the end of an otherwise
        unrecorded holding.
    all: the holdings, sorted by lock and then by start.
    ends: when they end.
    """

    def __init__(self, locks: Locks, events: Events, given_back: str, stops: bool) -> None:
        self.locks = locks
        self.given_back = given_back
        self.time = RealTime(locks, events.at, in_file_order=not given_back)
        events = _assign_holdings(events[self.time.in_order(events.at)], locks.mode)
        heads = events[events.what != END].first("holding")
        heads = heads[self.time.in_order(heads.at)].by("lock")
        number = np.full(len(events), -1)
        number[heads.holding] = np.arange(len(heads))
        events = replace(events, holding=number[events.holding]).by("holding")
        begun = isin(np.arange(len(heads)), events.holding[events.what == GRANT])
        self.events = events
        self.all = Holding(
            at=heads.at,
            process=heads.process,
            lock=heads.lock,
            holder=heads.holder,
            token=heads.token,
            begun=begun,
            sure=self._sure(heads),
        )
        known = events[events.holding >= 0]
        ended = known[known.what == END]
        unnoticed = locks.named("lock.lack")[ended.at] & ~locks.is_first(ended.at)
        until = np.where(unnoticed, locks.skip_marks(ended.at - 1), ended.at)
        since = np.where(unnoticed, until, ended.since)
        self.ends = Ends.between(until, ended.holding, ended.process, since, until)
        self.ends = (self.ends + leases(locks, self.time, known) + self._stops(stops)).by("holding")

    def __len__(self) -> int:
        return len(self.all)

    def _sure(self, heads: Events) -> Bool:
        """Which holdings have events that certainly belong together, in their order.

        Without tokens, only the order of events can group them. No end may precede the start, no
        process may grant a token again after recording its end, and all stated modes must agree.
        """
        # The last entry stands for "no holding".
        events = self.events
        sure = np.ones(len(heads) + 1, np.bool_)
        by_process = events.by("holding", "at")
        before = by_process[:-1]
        after = by_process[1:]
        again = (before.holding == after.holding) & (before.process == after.process)
        sure[after.holding[again & (before.what == END) & (after.what == GRANT)]] = False
        ends = events[(events.what == END) & (events.holding >= 0)]
        sure[ends.holding[~self.time.before(heads.at[ends.holding], ends.at)]] = False
        stated = events[self.locks.mode[events.at] >= 0]
        same_holding = np.diff(stated.holding) == 0
        mode_changes = np.diff(self.locks.mode[stated.at]) != 0
        sure[stated.holding[1:][same_holding & mode_changes]] = False
        unnamed = events[~identified(events)]
        unnamed = unnamed[self.time.in_order(unnamed.at)].by("lock", "holder")
        before = unnamed[:-1]
        after = unnamed[1:]
        loose = (
            (before.lock == after.lock)
            & (before.holder == after.holder)
            & ~self.time.before(before.at, after.at)
        )
        sure[:-1] &= ~heads.among(after[loose], "lock", "holder")
        return sure[:-1]

    def _stops(self, holders: bool) -> Ends:
        """The next crash or restart of each holder's process.

        This applies only if `holders` says that these end a holding.
        """
        stops = np.flatnonzero(self.locks.kind(Kind.CRASH, Kind.RESTART) & holders)
        following = np.searchsorted(stops, self.all.at)
        held_locally = np.flatnonzero(
            (following < len(stops)) & (self.all.holder == self.all.process)
        )
        at = stops[following[held_locally]]
        same = self.locks.process[at] == self.all.process[held_locally]
        at = at[same]
        held_locally = held_locally[same]
        return Ends.between(at, held_locally, self.all.process[held_locally], at, at)

    def over(self, which: Int64, at: Int64) -> Answers:
        """Whether each holding was over at its event, judging by its recorded ends."""
        over = np.full(len(which), NO)
        pair, end = expand_ranges(
            *(np.searchsorted(self.ends.holding, which, side) for side in ("left", "right"))
        )
        np.maximum.at(over, pair, self.ends[end].came_before(self.time, at[pair]))
        return over

    @cached_property
    def claims(self) -> Events:
        """The events where a holder itself claims the lock, by holding and in program order."""
        events = self.events[self.events.holding >= 0]
        return events[isin(events.what, (GRANT, KEEP)) & (events.holder == events.process)].by(
            "holding", "at"
        )

    @cached_property
    def repeated(self) -> Bool:
        """Holdings whose holder reports its state ("I am the leader"), not only its changes."""
        mask: Bool = isin(np.arange(len(self)), self.claims.holding[self.claims.what == KEEP])
        return mask

    @cached_property
    def start_known(self) -> Bool:
        """Holdings that began at their first event.

        Without a grant, the holder's first report is the start, unless its log may begin in the
        middle of the holding.
        """
        locks = self.locks
        all = self.all
        begins_late = locks.among(locks.gaps.late_starts)[all.process] | bool(all.begun.any())
        mask: Bool = all.begun | (
            self.repeated & (all.process == all.holder) & ~(locks.is_first(all.at) & begins_late)
        )
        return mask

    @cached_property
    def mode(self) -> Int64:
        """The mode of each holding.

        One that states none is exclusive, unless its holder's modes are recorded only elsewhere,
        such as in its requests.
        """
        locks = self.locks
        events = self.events
        stated = events[locks.mode[events.at] >= 0]
        elsewhere = difference(locks.holder[locks.mode > EXCLUSIVE], stated.holder)
        mode = np.where(isin(self.all.holder, elsewhere), UNCLEAR, EXCLUSIVE)
        stated = stated[stated.holding >= 0].first("holding")
        mode[stated.holding] = locks.mode[stated.at]
        return mode

    @cached_property
    def ended_by_mode(self) -> Bool:
        """Holdings whose end states their mode.

        This shows that no grant of the other mode had replaced them.
        """
        ends = self.events[(self.events.what == END) & (self.locks.mode[self.events.at] >= 0)]
        return isin(np.arange(len(self)), ends.holding)

    @cached_property
    def void(self) -> Bool:
        """Leases that ended as soon as they began."""
        ends = self.ends[
            (self.ends.late <= self.time.reading[self.ends.at]) & (self.ends.renewed < 0)
        ]
        mask: Bool = isin(np.arange(len(self)), ends.holding)
        return mask

    @cached_property
    def duplicated(self) -> Bool:
        """Holdings that several processes record without tokens.

        One grant may then appear more than once.
        """
        alike = self.events[~identified(self.events)].per("lock", "holder")
        return self.all.among(alike.where(alike.differ("process")).facts, "lock", "holder")

    @cached_property
    def by_holder(self) -> tuple[Int64, Int64]:
        """A code for each holding's lock and holder, and the order that sorts by it.

        The code is a multiple of h + 1.
        """
        whose = factorize(self.all.codes("lock", "holder"))[1] * (len(self) + 1)
        return whose, order_by(whose)

    @cached_property
    def late_releases(self) -> Events:
        """The releases that a holder may have logged up to `LOGGING_DELAY_NS` after making them."""
        events = self.events
        # A table's times 1, 2, 3 only count its steps, although they are read as nanoseconds.
        has_clock = np.abs(self.time.reading).max(initial=0) > LOGGING_DELAY_NS
        if not self.locks.trace.run.marks.has_late_releases or not has_clock:
            return events[:0]
        return events[self.locks.named(*RELEASES)[events.at] & (events.holder == events.process)]

    def holders(self, *which: int) -> tuple[str, ...]:
        """The names of the holders of these holdings."""
        return tuple(self.locks.names[holder] for holder in self.all.holder[list(which)])

    def ended(self, which: int) -> Int64:
        """The events that ended a holding."""
        ends: Int64 = self.ends.at[(self.ends.holding == which) & self.ends.recorded]
        return ends

    def lasts(self, which: int, at: int) -> int:
        """How long a holding certainly lasted after an event; 0 if unknown.

        The time is in ns by the common clock.
        """
        ends = self.ends[self.ends.holding == which]
        ends = ends[(ends.renewed < 0) | self.time.before(np.full(len(ends), at), ends.renewed)]
        readings = np.where(ends.recorded, self.time.reading[ends.at], ends.early)[
            self.time.known[ends.at]
        ]
        known = len(readings) > 0 and bool(self.time.known[at])
        return max(0, int(readings.min() - self.time.reading[at])) if known else 0

    @cached_property
    def vague(self) -> Bool:
        """Events that name no lock although others do, and grants that name no holder.

        Only grants by a lock service count.
        """
        events = self.events
        locks = self.locks
        takers = np.flatnonzero(locks.in_run(lambda run: run.shows(run.named("lock.acquire"))))
        serves = locks.kind(Kind.SEND)[events.at] | (
            ~isin(events.process, takers) & (len(takers) > 0)
        )
        to_nobody = (events.what == GRANT) & ~locks.present("lock.holder")[events.at] & serves
        mask: Bool = (locks.unnamed[events.at] | to_nobody) & bool(self.given_back)
        return mask

    @cached_property
    def vague_ones(self) -> Bool:
        """Shape (h + 1,): the holdings that have a `vague` event.

        The last entry stands for "no holding".
        """
        mask: Bool = isin(np.arange(len(self) + 1), self.events.holding[self.vague])
        return mask

    @property
    def doubt(self) -> Statement | None:
        """What unclear modes and `vague` events leave open; None if there are none."""
        for at in self.all.at[self.mode == UNCLEAR][:1]:
            return Statement(
                Why.FIELD_MISSING,
                f"lock.mode is neither shared nor exclusive at {self.locks.event(at)}",
            ).with_step("record one of these two values")
        return self.locks.doubt(self.events.at[self.vague])

    @property
    def rests_on(self) -> tuple[Statement, ...]:
        """The assumptions behind a verdict about these holdings."""
        if not self.given_back:
            return self.order, Statement(
                Assumed.CONVENTION,
                "locks: held from the acquire response until the release request",
            )
        if len(self) and (self.all.lock < 0).all():
            return self.order, Statement(
                Assumed.MODEL,
                "one lock (assumed: lock.name is not recorded)",
                plain="there is one lock, since none is named",
            )
        return (self.order,)

    @property
    def order(self) -> Statement:
        """The assumption about how the events are ordered in real time."""
        return assume_order("lock order", self.time.text)


def identified(events: Events) -> Bool:
    """Which events are about a lock whose events all have tokens, so equal tokens group them."""
    named: Bool = ~isin(events.lock, events.lock[events.token < 0])
    return named


def _assign_holdings(events: Events, mode: Int64) -> Events:
    """Assigns each event to a holding: by token, or else by pairing grants and ends like brackets.

    events: in the order in which they happened.
    mode: see `Locks.mode`.
    """
    # A writer may take the read lock and then give up the write lock, so each mode has its own
    # brackets.
    stated = mode[events.at]
    if (stated >= 0).any():
        stated[events.among(events[stated < 0], "lock", "holder")] = -1
    alike = replace(events, holding=stated).per("lock", "holder", "holding")
    events = alike.facts
    group_of = alike.of
    tokens = identified(events)
    n = len(events)
    grants = events.what == GRANT
    ends = events.what == END

    # How many grants are open after each event. An end without a grant does not count.
    total = np.cumsum(np.where(grants, 1, np.where(ends, -1, 0)))
    total -= concat(0, total)[alike.bounds[:-1]][group_of]
    lowest = np.minimum.accumulate(total - group_of * (2 * n + 1)) + group_of * (2 * n + 1)
    depth = total - np.minimum(lowest, 0)
    before = np.where(isin(np.arange(n), alike.bounds), 0, np.roll(depth, 1))
    key = np.where(tokens, events.token, np.where(ends, before, depth))
    by = order_by(group_of, key)
    events = events[by]
    key = key[by]
    group_of = group_of[by]
    tokens = tokens[by]
    new = np.ones(n, np.bool_)
    new[1:] = (np.diff(group_of) != 0) | (np.diff(key) != 0)
    new[1:] |= ~tokens[1:] & ((events.what[1:] == GRANT) | (events.what[:-1] == END))
    return replace(events, holding=np.cumsum(new) - 1)


def decided(execution: Execution) -> Holdings:
    """Holdings as the deciders record them, or where none do, as clients' operations show them."""
    locks = execution.derive(Locks)
    events = locks.events(DECIDED)
    if not (events.what == GRANT).any() and "f" in locks.trace:
        return Holdings(locks, locks.client_events, given_back="", stops=True)
    return Holdings(locks, events, given_back="lock.release", stops=False)


def held(execution: Execution) -> Holdings:
    """Holdings as the holders themselves record them."""
    locks = execution.derive(Locks)
    return Holdings(locks, locks.events(HELD), given_back="lock.leave", stops=True)
