"""What a recording says of a distributed hash table: when nodes were on the ring, and who holds which keys."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.rules.answers import MAYBE, NO, YES, Answers
from tracekit.rules.facts import Facts
from tracekit.rules.fields import missing_fields
from tracekit.rules.real_time import RealTime
from tracekit.rules.timeline import Timeline
from tracekit.trace.schema import Kind

POSITIONS = ("dht.node", "dht.successor", "dht.predecessor", "dht.owner", "dht.position")
IN, OUT, MAYBE_IN = 1, 0, -1
"""Whether a node is part of the ring; one that joins or is about to leave may be taken for either."""
STATUSES = {"member": IN, "left": OUT}


@immutable
class States(Facts):
    """What nodes record of themselves: node after node, each in program order. life: a number for the process and its
    start. known: whether others know the node, so that lookups must find it. changed: whether anything is new."""

    node: Int64
    process: Int64
    life: Int64
    member: Int64
    successor: Int64
    known: Bool
    changed: Bool


@immutable
class Spans(Facts):
    """Times during which a node certainly was part of the ring, or certainly was not: from one event to another."""

    until: Int64
    node: Int64
    process: Int64


@immutable
class Stays(Spans):
    """Times on the ring. gone: after which event the node may have left, as it says itself later, or where its process
    stopped; -1: nowhere."""

    gone: Int64


@immutable
class Calls(Facts):
    """Lookups at their end. began: where they began. node: the one that was found."""

    began: Int64
    process: Int64
    position: Int64
    node: Int64


@immutable
class Lookups(Calls):
    """bounded: whether it began no earlier than at `began`; else it may have begun before its process's log."""

    bounded: Bool


@immutable
class Moves(Calls):
    """Copies made in a rebalancing. node: the host's first one at or after the key, of all that it ever had. arc: a
    number for the nodes that the key lies between."""

    call: Int64
    arc: Int64


@immutable
class Copies(Facts):
    """Keys at hosts. held: whether the host has the key from there on."""

    process: Int64
    key: Int64
    held: Bool


@immutable
class Puts(Facts):
    """Acknowledged keys, and how many copies each was promised; -1: not recorded."""

    key: Int64
    replicas: Int64


class Ring(Timeline):
    """What events say of nodes and keys. Positions are ranks: the order of all that occur."""

    @cached_property
    def _ranks(self) -> dict[str, int]:
        texts: set[str] = set()
        for column in filter(None, map(self.trace.get, POSITIONS)):
            numbers = unique(column.values[column.present]) if column.texts is None else column.texts
            texts.update(map(str, numbers.tolist()))
        for base in (10, 16):
            with suppress(ValueError):
                number = {text: int(text, base) for text in texts}
                rank = {value: i for i, value in enumerate(sorted(set(number.values())))}
                return {text: rank[value] for text, value in number.items()}
        return {}

    def rank(self, column: str) -> Int64:
        """A column of positions; -1 where absent."""
        return self.values(column, lambda text: self._ranks.get(text, -1))

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Positions that are no numbers."""
        spoken = any(self.present(column).any() for column in POSITIONS)
        why = "some positions on the ring are no numbers, so their order is not known"
        return missing_fields(self.execution, *needs) or (why,) * (bool(spoken) and not self._ranks)

    @cached_property
    def time(self) -> RealTime:
        """What came first."""
        about = self.present("dht.node") | self.present("dht.call") | self.present("dht.key")
        return RealTime(self, np.flatnonzero(about))

    # Nodes

    @cached_property
    def stops(self) -> Bool:
        """Where processes stop or start."""
        return self.kind(Kind.CRASH, Kind.RESTART) | self.named("dht.init", "dht.crash", "dht.restart")

    @cached_property
    def life(self) -> Int64:
        """A number for each process and its start."""
        life: Int64 = np.cumsum(self.first | self.stops)
        return life

    def _next_stop(self, at: Int64) -> Int64:
        """The first one after each place, at whatever process; beyond the end where there is none."""
        stops = np.append(np.flatnonzero(self.stops), len(self.rows))
        return stops[np.searchsorted(stops, at, "right")]

    @cached_property
    def last(self) -> Int64:
        """Shape (processes,): the place of each process's last event."""
        return np.asarray(self.execution.program_order.starts[1:] - 1, np.int64)

    @cached_property
    def states(self) -> States:
        """See `States`."""
        node = self.rank("dht.node")
        at = np.flatnonzero(self.named("dht.state") & (node >= 0))
        at = at[order_by(node[at])]
        successor, predecessor = self.rank("dht.successor")[at], self.rank("dht.predecessor")[at]
        status = self.texts("dht.status", lambda text: STATUSES.get(text, MAYBE_IN), at)
        unsaid = ~self.present("dht.status")[at]
        member = np.where(unsaid & (successor >= 0), IN, status)
        # In Chord a node has joined before anybody knows it; whoever comes to know it becomes its predecessor
        known = ~unsaid | (predecessor >= 0) | ~self.shows(self.present("dht.predecessor"))[self.process[at]]
        says = np.stack([node[at], self.life[at], member, successor, predecessor])
        changed = np.append(True, (says[:, 1:] != says[:, :-1]).any(axis=0))[: len(at)]
        return States(at, node[at], self.process[at], self.life[at], member, successor, known, changed)

    @cached_property
    def inside(self) -> Stays:
        """From one state to the next, if both say that the node is on the ring, it was all the time."""
        states, member = self.states, (self.states.member == IN) & self.states.known
        again = np.append(np.diff(states.node) == 0, False)[: len(states)]
        lives_on = again & np.append(np.diff(states.life) == 0, False)[: len(states)]
        goes_on = lives_on & member & np.roll(member, -1)
        first, last = member & ~np.roll(goes_on, 1), member & ~goes_on
        stop, later = self._next_stop(states.at), np.where(again, np.roll(states.at, -1), -1)
        gone = np.where(lives_on, states.at, np.where(stop <= self.last[states.process], stop, later))
        return Stays(states.at[first], states.at[last], states.node[first], states.process[first], gone[last])

    @cached_property
    def outside(self) -> Spans:
        """From where a node left, or its process stopped, to its next state, or to the process's last event."""
        states = self.states
        left = states.member == OUT
        since = np.where(left, states.at, self._next_stop(states.at))
        again = np.append(np.diff(states.node) == 0, False)[: len(states)]
        until = np.where(again, np.roll(states.at, -1), self.last[states.process])
        # Who does not record how its nodes join may have them on the ring again as soon as it restarts
        joins = self.shows(self.texts("dht.status", lambda text: int(text == "joining")) == 1)
        down = since + np.append(self.kind(Kind.CRASH), False)[since]
        until = np.where(left | joins[states.process], until, np.minimum(until, down))
        sure = since < until
        return Spans(since[sure], until[sure], states.node[sure], states.process[sure])

    @cached_property
    def final(self) -> States:
        """The last state of each node, in the order of the ring. Where its process crashed, it is not on the ring any
        more; unless that started again, or may have: then the node may be back."""
        states = self.states[::-1].first("node")
        last = self.last[states.process]
        now = np.where(self.kind(Kind.CRASH)[last] & self.whole[states.process], OUT, MAYBE_IN)
        stopped = (states.member == IN) & (states.life != self.life[last])
        return replace(states, member=np.where(stopped, now, states.member))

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
        """Shape (names,): hosts that have left, or crashed for good: what they hold does not count.

        One whose log ends early may have come back, unless the others have settled in a ring without it.
        """
        latest = self.states[np.argsort(-self.states.at)].first("process")
        crashed = self.kind(Kind.CRASH)[self.last[latest.process]] & self.whole[latest.process]
        closed = isin(self.members.successor, self.members.node) & self.recorded_to_end[self.members.process]
        left = (latest.member == OUT) & (self.recorded_to_end[latest.process] | (closed.all() and not self.unsettled))
        return isin(np.arange(len(self.names)), latest.process[crashed | left])

    def throughout(self, nodes: Stays, since: Int64, until: Int64) -> Answers:
        """Whether nodes were on the ring from one event to another, pair by pair. MAYBE: they were there before, and
        nothing says that they had gone by the end."""
        before = self.time.before
        there = before(nodes.at, since)
        gone = (nodes.gone >= 0) & before(nodes.gone, until)
        return np.where(there & before(until, nodes.until), YES, np.where(there & ~gone, MAYBE, NO))

    # Calls

    @cached_property
    def call(self) -> Int64:
        """Which lookup or rebalancing an event is part of."""
        return self.values("dht.call")

    def begun(self, name: str, at: Int64) -> Int64:
        """Where the calls began that some events are part of; -1: not recorded. Processes may number their own calls:
        the last one of the same process counts, else the only one with that number."""
        begins = np.flatnonzero(self.named(name) & (self.call >= 0))
        begins = np.append(begins[order_by(self.call[begins])], -1)
        calls, mine, width = self.call[begins[:-1]], self.call[at], len(self.rows)
        latest = begins[np.searchsorted(calls * width + begins[:-1], mine * width + at) - 1]
        own = (latest >= self.begin[at]) & (self.call[latest] == mine) & (mine >= 0)
        first, end = (np.searchsorted(calls, mine, side) for side in ("left", "right"))
        return np.where(own, latest, np.where(end - first == 1, begins[first], -1))

    @cached_property
    def lookups(self) -> Lookups:
        """Lookups that found a node. One without a recorded beginning may have begun with its process."""
        at = np.flatnonzero(self.named("dht.found"))
        began, position, process = self.begun("dht.lookup", at), self.rank("dht.position"), self.process[at]
        # Another process may have used the same number for another lookup
        recorded = (began >= 0) & ((position[began] < 0) | (position[began] == position[at]))
        bounded = (
            recorded | (self.starts_with("dht.init", "dht.restart") | self.among(self.gaps.declared_starts))[process]
        )
        began = np.where(recorded, began, self.begin[at])
        return Lookups(at, began, process, position[at], self.rank("dht.owner")[at], bounded)

    @cached_property
    def moved(self) -> Moves:
        """Copies made in rebalancings whose beginning is recorded."""
        position = self.rank("dht.position")
        at = np.flatnonzero(self.named("dht.store") & (position >= 0))
        at = at[isin(self.process[at], self.states.process)]
        began = self.begun("dht.rebalance", at)
        at, began = at[began >= 0], began[began >= 0]
        host, nodes = self.process[at], self.final
        width = len(self._ranks) + 1
        own = np.sort(nodes.process * width + nodes.node)
        found = np.searchsorted(own, host * width + position[at])
        beyond = own[np.minimum(found, len(own) - 1)] // width != host if len(own) else host < 0
        found = np.where(beyond | (found == len(own)), np.searchsorted(own, host * width), found)
        arc = np.searchsorted(nodes.node, position[at])
        return Moves(at, began, host, position[at], own[found] % width, self.call[at], arc)

    # Keys

    @cached_property
    def key(self) -> Int64:
        """Which key an event is about."""
        return self.values("dht.key")

    @cached_property
    def puts(self) -> Puts:
        """Each acknowledged key once, but for those that were deleted."""
        deleted = unique(self.key[self.named("dht.delete")])
        at = np.flatnonzero(self.named("dht.put") & (self.key >= 0) & ~isin(self.key, deleted))
        return Puts(at, self.key[at], self.numbers("dht.replicas")[at]).first("key")

    @cached_property
    def resets(self) -> Int64:
        """Places where a host lost all its copies."""
        return np.flatnonzero(self.named("dht.reset"))

    @cached_property
    def stored(self) -> Copies:
        """Where hosts got copies and gave them up."""
        stored = self.named("dht.store")
        at = np.flatnonzero((stored | self.named("dht.drop")) & (self.key >= 0))
        return Copies(at, self.process[at], self.key[at], stored[at])

    @cached_property
    def copies(self) -> Copies:
        """What became of each host's copy of each key."""
        return self.stored[::-1].first("process", "key")

    @cached_property
    def failed(self) -> Int64:
        """Shape (copies,): where the host lost the copy in a failure; -1: it did not."""
        copies, resets = self.copies, np.append(self.resets, len(self.rows))
        after = resets[np.searchsorted(resets, copies.at)]
        return np.where(copies.held & (after <= self.last[copies.process]), after, -1)

    @cached_property
    def held(self) -> Copies:
        """The copies that are there at the end."""
        return self.copies[self.copies.held & (self.failed < 0)]

    # What is not recorded

    @cached_property
    def whole(self) -> Bool:
        """Shape (names,): processes that are declared recorded to their end."""
        return self.among(self.gaps.declared_ends) & self.gaps.marked_complete

    @cached_property
    def recorded_to_end(self) -> Bool:
        """Shape (names,): processes whose log is declared to have its end, or goes on after the last change anywhere
        and into the last round of states. Others may have stopped, or have done something that is not recorded."""
        states = self.states
        earlier = states.changed | ~isin(states.at, self.final.at)
        changes = np.concatenate([states.at[earlier], self.stored.at, self.resets])
        there = self.whole.copy()
        if len(changes):
            latest = changes[self.time.in_order(changes)[-1]]
            processes = unique(self.process)
            last = self.last[processes]
            there[processes] |= self.time.before(np.full(len(last), latest), last) | (self.process[latest] == processes)
        return there

    def assumed_ends(self, answers: Answers) -> tuple[str, ...]:
        """What a violation at the end of the run rests on: no log can show that its very last events are there."""
        if NO not in answers or self.whole[self.states.process].all():
            return ()
        return ("ends: a host whose log goes on after the last recorded change made no later one (assumed)",)

    @cached_property
    def unseen(self) -> int:
        """How many hosts may hold keys that nothing is recorded of."""
        known = unique(self.states.process)
        stored, keyed = self.named("dht.store"), self.key >= 0
        silent = ~self.recorded_to_end | ~self.assumed_whole.records(stored & keyed) | self.shows(stored & ~keyed)
        silent = silent[known] & ~self.gone[known]
        unknown = unique(self.members.successor[~isin(self.members.successor, self.states.node)])
        return int(silent.sum()) + max((self.trace.run.n or 0) - len(known), int((unknown >= 0).sum()))

    @cached_property
    def unsettled(self) -> str:
        """Why the ring may still have been changing at the end; empty where the run is declared settled."""
        if not self.trace.run.quiescent:
            return "the run is not marked quiescent: it may have ended before the ring was settled"
        return self.unhealed or ""

    # In words

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """The ring at each step."""
        from tracekit.checks.dht.picture import rings  # which reads this one

        return rings(self, places)
