"""What a recording says about a distributed hash table.

That is when nodes were on the ring, and who holds which keys.

In this package, "position" means a position on the ring. An index into the timeline is `at`.
"""

from contextlib import suppress
from dataclasses import KW_ONLY, replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.fields import missing_fields
from tracekit.checks.rules.gaps import unless_idle
from tracekit.checks.rules.real_time import RealTime
from tracekit.checks.rules.timeline import Timeline
from tracekit.trace.schema import Kind
from tracekit.vocabulary.dht import EVENTUAL

POSITIONS = ("dht.node", "dht.successor", "dht.predecessor", "dht.owner", "dht.position")
# Whether a node is on the ring. One that is joining or about to leave may count as either.
IN = 1
OUT = 0
MAYBE_IN = -1
STATUSES = {"member": IN, "left": OUT}


@immutable
class States(Facts):
    """The states that nodes record, one node after another and each in program order.

    Attributes
    ----------
    incarnation: see `Ring.incarnation`.
    known: whether other nodes know this one, so that lookups must find it.
    changed: whether the state differs from the node's previous one.
    """

    _: KW_ONLY
    node: Int64
    process: Int64
    incarnation: Int64
    member: Int64
    successor: Int64
    predecessor: Int64
    known: Bool
    changed: Bool


@immutable
class Spans(Facts):
    """Intervals in which a node was certainly on or certainly off the ring.

    Each lasts from the event `at` to the event `until`.
    """

    until: Int64
    node: Int64
    process: Int64


@immutable
class Stays(Spans):
    """Intervals on the ring.

    `gone` is the event after which the node may have left, because it says so later or its process
    stopped; -1 if there is none.
    """

    gone: Int64


@immutable
class Calls(Facts):
    """Calls, at their last event.

    `began` is their first event, and `node` is the node that was found.
    """

    began: Int64
    process: Int64
    position: Int64
    node: Int64


@immutable
class Lookups(Calls):
    """Lookups.

    Attributes
    ----------
    has_start: whether its start is recorded. If not, `began` is the start of the log.
    bounded: whether it cannot have begun before `began`.
    """

    _: KW_ONLY
    has_start: Bool
    bounded: Bool


@immutable
class Moves(Calls):
    """Copies made during a rebalancing.

    Attributes
    ----------
    node: the first node at or after the key, among all that the host ever had.
    arc: a code for the pair of nodes between which the key lies.
    """

    _: KW_ONLY
    call: Int64
    arc: Int64


@immutable
class Copies(Facts):
    """Changes to the keys at a host. `held` says whether the host has the key from then on."""

    process: Int64
    key: Int64
    held: Bool


@immutable
class Puts(Facts):
    """Acknowledged keys, and how many copies each was promised; -1 if that is not recorded."""

    key: Int64
    replicas: Int64


def on_the_way(nodes: Stays, start: Int64, end: Int64) -> tuple[Int64, Int64]:
    """The nodes in each arc [start, end), as a range of indices into `nodes`.

    `nodes` is in ring order.

    Indices past the last node wrap around to the first.
    """
    low = np.searchsorted(nodes.node, start)
    high = np.searchsorted(nodes.node, end)
    return low, np.where(end < start, high + len(nodes), high)


class Ring(Timeline):
    """The nodes and keys of a run.

    Each position on the ring is replaced by its rank among all that occur.
    """

    @cached_property
    def _ranks(self) -> dict[str, int]:
        texts: set[str] = set()
        for column in filter(None, map(self.trace.get, POSITIONS)):
            if column.texts is None:
                numbers = unique(column.array[column.filled])
            else:
                numbers = column.texts
            texts.update(map(str, numbers.tolist()))
        for base in (10, 16):
            with suppress(ValueError):
                number = {text: int(text, base) for text in texts}
                rank = {value: i for i, value in enumerate(sorted(set(number.values())))}
                return {text: rank[value] for text, value in number.items()}
        return {}

    def rank(self, column: str) -> Int64:
        """A column of ring positions as ranks; -1 where absent."""
        return self.values(column, lambda text: self._ranks.get(text, -1))

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Reports missing fields, and positions that are not numbers."""
        mentioned = any(self.present(column).any() for column in POSITIONS)
        why = Statement(
            Why.FIELD_MISSING, "some ring positions are not numbers, so their order is not known"
        )
        return missing_fields(self.execution, *needs) or (
            (why,) if mentioned and not self._ranks else ()
        )

    @cached_property
    def time(self) -> RealTime:
        """The order of events in real time."""
        about = self.present("dht.node") | self.present("dht.call") | self.present("dht.key")
        return RealTime(self, np.flatnonzero(about | self.present("dht.owner")))

    @cached_property
    def is_eventual(self) -> bool:
        """Whether the ring needs to be right only once it has settled."""
        return bool(self.flags(EVENTUAL).any())

    # Nodes

    @cached_property
    def stops(self) -> Bool:
        """Where processes stop or start."""
        by_name = self.named("dht.init", "dht.crash", "dht.restart")
        return self.kind(Kind.CRASH, Kind.RESTART) | by_name

    @cached_property
    def incarnation(self) -> Int64:
        """A number that changes with each process, and whenever a process stops or starts."""
        incarnation: Int64 = np.cumsum(self.first | self.stops)
        return incarnation

    def _next_stop(self, at: Int64) -> Int64:
        """The next stop or start after each event, at any process.

        It is the length of the timeline if there is none.
        """
        stops = concat(np.flatnonzero(self.stops), len(self.rows))
        return stops[np.searchsorted(stops, at, "right")]

    @cached_property
    def last(self) -> Int64:
        """Shape (processes,): each process's last event."""
        return np.asarray(self.execution.program_order.starts[1:] - 1, np.int64)

    @cached_property
    def states(self) -> States:
        """See `States`."""
        node = self.rank("dht.node")
        at = np.flatnonzero(self.named("dht.state") & (node >= 0))
        at = at[order_by(node[at])]
        successor = self.rank("dht.successor")[at]
        predecessor = self.rank("dht.predecessor")[at]
        status = self.texts("dht.status", lambda text: STATUSES.get(text, MAYBE_IN), at)
        unstated = ~self.present("dht.status")[at]
        member = np.where(unstated & ((successor >= 0) | self.is_eventual), IN, status)

        # In Chord a node joins before anyone knows it. The first node to learn of it becomes its
        # predecessor.
        known = (
            ~unstated
            | (predecessor >= 0)
            | ~self.shows(self.present("dht.predecessor"))[self.process[at]]
        )
        says = np.stack([node[at], self.incarnation[at], member, successor, predecessor])
        changed = concat(True, (says[:, 1:] != says[:, :-1]).any(axis=0))[: len(at)]
        return States(
            at=at,
            node=node[at],
            process=self.process[at],
            incarnation=self.incarnation[at],
            member=member,
            successor=successor,
            predecessor=predecessor,
            known=known,
            changed=changed,
        )

    @cached_property
    def inside(self) -> Stays:
        """When nodes were on the ring.

        If two consecutive states say so, it was also true in between.
        """
        states = self.states
        member = (self.states.member == IN) & self.states.known
        again = concat(np.diff(states.node) == 0, False)[: len(states)]
        lives_on = again & concat(np.diff(states.incarnation) == 0, False)[: len(states)]
        goes_on = lives_on & member & np.roll(member, -1)
        first = member & ~np.roll(goes_on, 1)
        last = member & ~goes_on
        stop = self._next_stop(states.at)
        later = np.where(again, np.roll(states.at, -1), -1)
        gone = np.where(
            lives_on, states.at, np.where(stop <= self.last[states.process], stop, later)
        )
        return Stays(
            states.at[first], states.at[last], states.node[first], states.process[first], gone[last]
        )

    @cached_property
    def outside(self) -> Spans:
        """When nodes were off the ring.

        That is from leaving or stopping until the next state, or the process's last event.
        """
        states = self.states
        left = states.member == OUT
        since = np.where(left, states.at, self._next_stop(states.at))
        again = concat(np.diff(states.node) == 0, False)[: len(states)]
        until = np.where(again, np.roll(states.at, -1), self.last[states.process])
        # A process that does not record joins may have its nodes back on the ring as soon as it
        # restarts.
        joins = self.shows(self.texts("dht.status", lambda text: int(text == "joining")) == 1)
        down = since + concat(self.kind(Kind.CRASH), False)[since]
        until = np.where(left | joins[states.process], until, np.minimum(until, down))
        # While its host is away, another one may have taken over a node's position.
        sure = (since < until) & ~self._is_shared
        return Spans(since[sure], until[sure], states.node[sure], states.process[sure])

    @cached_property
    def _is_shared(self) -> Bool:
        """Shape (states,): whether another process records states of the same node."""
        hosts = self.states.per("node")
        return self.states.among(hosts.where(hosts.differ("process")).facts, "node")

    @cached_property
    def final(self) -> States:
        """The last state of each node, in ring order. A shutdown of the whole ring does not count."""
        last = self._last_states
        if not self.is_shut_down:
            return last
        on_ring = self.states[self.states.member == IN]
        last_change = on_ring.at[self.time.in_order(on_ring.at)[-1]]
        stop = self.next_event(self.stops, last.at)
        gone = np.where(stop >= 0, stop, last.at)
        left_earlier = last[self.time.before(gone, np.full(len(last), last_change))]
        return (left_earlier + on_ring[::-1]).first("node")

    @cached_property
    def is_shut_down(self) -> bool:
        """Whether all nodes of an eventual ring are gone by the end, which leaves nothing to judge."""
        return self.is_eventual and IN in self.states.member and IN not in self._last_states.member

    @cached_property
    def _last_states(self) -> States:
        """The last state of each node, in ring order.

        A node whose process crashed is off the ring. If the process restarted, or may have, the
        node may be back. If several hosts have had a position, the one that still has it counts.
        """
        states = self.states[::-1].first("node", "process")
        last = self.last[states.process]
        now = np.where(
            self.kind(Kind.CRASH)[last] & self.declared_to_end[states.process], OUT, MAYBE_IN
        )
        stopped = (states.member == IN) & (states.incarnation != self.incarnation[last])
        states = replace(states, member=np.where(stopped, now, states.member))
        best_first = order_by(states.member != IN, states.member == OUT, -states.process)
        return states[best_first].first("node")

    @cached_property
    def members(self) -> States:
        """The nodes that are on the ring at the end."""
        return self.final[self.final.member == IN]

    @cached_property
    def hosts(self) -> Int64:
        """The processes that have a node on the ring at the end."""
        return unique(self.members.process)

    @cached_property
    def gone(self) -> Bool:
        """Shape (names,): hosts that left or crashed for good, so that their copies do not count.

        A host whose log ends early may have come back, unless the others have settled into a ring
        without it.
        """
        latest = self.states[np.argsort(-self.states.at)].first("process")
        crashed = (
            self.kind(Kind.CRASH)[self.last[latest.process]] & self.declared_to_end[latest.process]
        )
        closed = (
            isin(self.members.successor, self.members.node)
            & self.recorded_to_end[self.members.process]
        )
        left = (latest.member == OUT) & (
            self.recorded_to_end[latest.process] | (closed.all() and not self.unsettled)
        )
        return isin(np.arange(len(self.names)), latest.process[crashed | left])

    def throughout(self, nodes: Stays, since: Int64, until: Int64) -> Answers:
        """Whether each node was on the ring for the whole of its interval.

        MAYBE means that it was there before the interval and nothing says that it had gone by the
        end.
        """
        before = self.time.before
        there = before(nodes.at, since)
        gone = (nodes.gone >= 0) & before(nodes.gone, until)
        return np.where(there & before(until, nodes.until), YES, np.where(there & ~gone, MAYBE, NO))

    # Calls

    @cached_property
    def call(self) -> Int64:
        """The lookup or rebalancing that each event belongs to."""
        return self.values("dht.call")

    def call_start(self, name: str, at: Int64) -> Int64:
        """Where the call of each event began; -1 if that is not recorded.

        Processes may number their calls independently. The latest call with that number at the same
        process counts, or else the only one anywhere.
        """
        # The starts are sorted by call and position. A final -1 stands for no match.
        starts = np.flatnonzero(self.named(name) & (self.call >= 0))
        starts = starts[order_by(self.call[starts])]
        calls = self.call[starts]
        start_or_none = concat(starts, -1)
        call = self.call[at]

        width = len(self.rows)
        latest = start_or_none[np.searchsorted(calls * width + starts, call * width + at) - 1]
        is_own = (latest >= self.begin[at]) & (self.call[latest] == call) & (call >= 0)

        first = np.searchsorted(calls, call, "left")
        end = np.searchsorted(calls, call, "right")
        only_start = np.where(end - first == 1, start_or_none[first], -1)
        return np.where(is_own, latest, only_start)

    @cached_property
    def lookups(self) -> Lookups:
        """Lookups that found a node.

        One whose start is not recorded may have begun when its process did.
        """
        at = np.flatnonzero(self.named("dht.found"))
        began = self.call_start("dht.lookup", at)
        position = self.rank("dht.position")
        process = self.process[at]
        # Another process may have used the same number for a different lookup.
        recorded = (began >= 0) & ((position[began] < 0) | (position[began] == position[at]))
        bounded = (
            recorded
            | (self.starts_with("dht.init", "dht.restart") | self.among(self.gaps.declared_starts))[
                process
            ]
        )
        began = np.where(recorded, began, self.begin[at])
        return Lookups(
            at=at,
            began=began,
            process=process,
            position=position[at],
            node=self.rank("dht.owner")[at],
            has_start=recorded,
            bounded=bounded,
        )

    @cached_property
    def moved(self) -> Moves:
        """Copies made in rebalancings whose beginning is recorded."""
        position = self.rank("dht.position")
        at = np.flatnonzero(self.named("dht.store") & (position >= 0))
        at = at[isin(self.process[at], self.states.process)]
        began = self.call_start("dht.rebalance", at)
        at = at[began >= 0]
        began = began[began >= 0]
        host = self.process[at]
        nodes = self.final
        width = len(self._ranks) + 1
        own = np.sort(nodes.process * width + nodes.node)
        slot = np.searchsorted(own, host * width + position[at])
        beyond = own[np.minimum(slot, len(own) - 1)] // width != host if len(own) else host < 0
        slot = np.where(beyond | (slot == len(own)), np.searchsorted(own, host * width), slot)
        arc = np.searchsorted(nodes.node, position[at])
        return Moves(
            at=at,
            began=began,
            process=host,
            position=position[at],
            node=own[slot] % width,
            call=self.call[at],
            arc=arc,
        )

    # Keys

    @cached_property
    def key(self) -> Int64:
        """Which key an event is about."""
        return self.values("dht.key")

    @cached_property
    def puts(self) -> Puts:
        """Each acknowledged key once, except those that were deleted."""
        deleted = unique(self.key[self.named("dht.delete")])
        at = np.flatnonzero(self.named("dht.put") & (self.key >= 0) & ~isin(self.key, deleted))
        return Puts(at, self.key[at], self.numbers("dht.replicas")[at]).first("key")

    @cached_property
    def resets(self) -> Int64:
        """The events at which a host lost all its copies."""
        return np.flatnonzero(self.named("dht.reset"))

    @cached_property
    def stored(self) -> Copies:
        """The events at which hosts stored or dropped copies."""
        stored = self.named("dht.store")
        at = np.flatnonzero((stored | self.named("dht.drop")) & (self.key >= 0))
        return Copies(at, self.process[at], self.key[at], stored[at])

    @cached_property
    def copies(self) -> Copies:
        """The last change to each host's copy of each key."""
        return self.stored[::-1].first("process", "key")

    @cached_property
    def failed(self) -> Int64:
        """Shape (copies,): the event at which the host lost the copy in a failure, or else -1."""
        copies = self.copies
        resets = concat(self.resets, len(self.rows))
        after = resets[np.searchsorted(resets, copies.at)]
        return np.where(copies.held & (after <= self.last[copies.process]), after, -1)

    @cached_property
    def held(self) -> Copies:
        """The copies that exist at the end."""
        return self.copies[self.copies.held & (self.failed < 0)]

    # What is not recorded

    @cached_property
    def declared_to_end(self) -> Bool:
        """Shape (names,): processes that are declared recorded to their end."""
        return self.among(self.gaps.declared_ends) & self.gaps.marked_complete

    @cached_property
    def recorded_to_end(self) -> Bool:
        """Shape (names,): processes whose logs reach the end of the run.

        That is either declared, or the log continues past the last change anywhere and into the
        last round of states. Any other process may have stopped, or done something that is not
        recorded.
        """
        states = self.states
        earlier = states.changed | ~isin(states.at, self.final.at)
        changes = np.concatenate([states.at[earlier], self.stored.at, self.resets])
        there = self.declared_to_end.copy()
        if len(changes):
            latest = changes[self.time.in_order(changes)[-1]]
            processes = unique(self.process)
            last = self.last[processes]
            there[processes] |= self.time.before(np.full(len(last), latest), last) | (
                self.process[latest] == processes
            )
        return there

    def assumed_ends(self, answers: Answers) -> tuple[Statement, ...]:
        """The assumption behind a violation at the end of the run.

        No log can prove that it has its last events.
        """
        if NO not in answers or self.declared_to_end[self.states.process].all():
            return ()
        return (
            Statement(
                Assumed.COVERAGE,
                "a host whose log continues after the last recorded change made no later change "
                "(assumed)",
            ),
        )

    @cached_property
    def unseen(self) -> int:
        """How many hosts may hold keys without a record of it."""
        known = unique(self.states.process)
        stored = self.named("dht.store")
        keyed = self.key >= 0
        records = self.records_in_run(lambda run: run.named("dht.store") & (run.key >= 0))
        silent = ~self.recorded_to_end | ~records | self.shows(stored & ~keyed)
        silent = silent[known] & ~self.gone[known]
        unknown = unique(self.members.successor[~isin(self.members.successor, self.states.node)])
        declared_but_unseen = (self.trace.run.n or 0) - len(known)
        return int(silent.sum()) + max(declared_but_unseen, int((unknown >= 0).sum()))

    @cached_property
    def unsettled(self) -> Statement | None:
        """Why the ring may still have been changing at the end; None if declared settled."""
        if not self.trace.run.quiescent:
            return unless_idle("it may have ended before the ring stabilized")
        return self.unhealed

    @cached_property
    def excuse(self) -> Statement | None:
        """What may explain a mistake in a ring that needs to be right only eventually."""
        if self._is_shared.any():
            node = self.value("dht.node", self.states.at[self._is_shared.argmax()])
            return Statement(
                Why.ORDER_UNKNOWN,
                f"several processes speak for node {node}",
                step="give each process a node of its own",
            )
        if not self.trace.run.quiescent:
            sentence = "the ring is not known to have settled (--settle declares that)"
            return Statement(Why.NOT_SETTLED, sentence)
        lacks_node = self.named("dht.state", "dht.store") & ~self.present("dht.node")
        if lacks_node.any() or not self.declared_to_end[self.states.process].all():
            sentence = "a change may have left no line, such as the death of a node"
            return Statement(Why.EVENTS_MISSING, sentence)
        return self.unhealed
