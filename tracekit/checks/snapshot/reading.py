"""What a recording says of snapshots, and of the computation whose states they record."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin, union, unique
from tracekit.base.words import count
from tracekit.checks.snapshot.traffic import NEVER, Channels, Messages, Notes, Pairs, Traffic
from tracekit.order.matching import Origin
from tracekit.rules.facts import expand_ranges
from tracekit.rules.fields import missing_fields
from tracekit.rules.timeline import Timeline
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind

CROSSING = 2_000
"""Markers that a picture can tell from messages; of more, it shows no cut."""
INIT, RECORD, MARKER, CHANNEL_STATE = (f"snapshot.{name}" for name in ("init", "record", "marker", "channel_state"))


class Event(NamedTuple):
    """A sort of events about channels: their name, their kind (None: any), and the end that records them.

    first: whether it may be a process's first event, so that a recording without its beginning lacks it.
    """

    name: str
    kind: Kind | None
    by: str
    first: bool


EVENTS = {
    "sender_recorded": Event(RECORD, None, "sender", True),
    "marker_sent": Event(MARKER, Kind.SEND, "sender", False),
    "marker_received": Event(MARKER, Kind.RECEIVE, "receiver", True),
    "receiver_recorded": Event(RECORD, None, "receiver", True),
    "channel_recorded": Event(CHANNEL_STATE, None, "receiver", False),
}
"""By the columns of `Channels`."""


class Snapshots(Timeline):
    """All snapshots of a trace."""

    names_from = ("peer", "snapshot.channel_from", "snapshot.outgoing")

    def coded(self, column: str) -> Int64:
        """A column of integers, or of texts as codes; -1 where absent."""
        return np.maximum(self.texts(column), self.numbers(column))

    def said(self, values: Int64, at: Int64, other_end: Int64) -> Int64:
        """What events say in a column, or where they say nothing, the events at the other ends of their messages."""
        return np.where(values[at] >= 0, values[at], values[other_end])

    # Notes on channels

    @cached_property
    def notes(self) -> Mapping[str, Notes]:
        """What is recorded about snapshots, where it says about which, by sort (`EVENTS`)."""
        id, process, marker = self.coded("snapshot.id"), self.process, self._exchanged[0]
        sent, received = marker[~marker.stray], marker[marker.received < NEVER]
        states, channels = np.flatnonzero(self.named(RECORD)), np.flatnonzero(self.named(CHANNEL_STATE))
        own = Notes(states, id[states], process[states], process[states])
        notes = {
            "sender_recorded": own,
            "marker_sent": Notes(sent.at, self.said(id, sent.at, sent.end), sent.sender, sent.receiver),
            "marker_received": Notes(
                received.end, self.said(id, received.end, received.at), received.sender, received.receiver
            ),
            "receiver_recorded": own,
            "channel_recorded": Notes(channels, id[channels], self._channel_from(channels), process[channels]),
        }
        return {sort: n[np.minimum(np.minimum(n.sender, n.receiver), n.snapshot) >= 0] for sort, n in notes.items()}

    def _channel_from(self, at: Int64) -> Int64:
        return self.texts("snapshot.channel_from", lambda name: self.codes.get(name, -1))[at]

    @cached_property
    def marked(self) -> Int64:
        """Snapshots that are taken with markers."""
        sent, received = self.notes["marker_sent"], self.notes["marker_received"]
        return union(sent.snapshot, received.snapshot)

    @cached_property
    def declared(self) -> tuple[Int64, Int64]:
        """Senders and receivers of the declared channels."""
        receiver, at = self.listed("snapshot.outgoing")
        return self.process[at], receiver

    def channels(self, snapshots: Int64) -> Channels:
        """Every channel in each of these snapshots: declared ones, and those that carried a message."""
        ends = [self.declared, (self.computation.sender, self.computation.receiver)]
        ends += [(notes.sender, notes.receiver) for notes in self.notes.values()]
        sender, receiver = (np.concatenate(end) for end in zip(*ends, strict=True))
        carried = (sender >= 0) & (receiver >= 0) & (sender != receiver)
        distinct = unique(sender[carried] * len(self.names) + receiver[carried])
        sender, receiver = np.divmod(np.tile(distinct, len(snapshots)), len(self.names))
        c = Notes(sender, np.repeat(snapshots, len(distinct)), sender, receiver)
        places = {sort: self.first_place(c, sort) for sort in EVENTS}
        further = self.traffic.next_sent(c, places["sender_recorded"]), self._next_step(places["marker_received"])
        earliest = np.minimum.reduce(list(places.values()))
        return Channels(earliest, c.snapshot, sender, receiver, **places, further_sent=further[0], went_on=further[1])

    def first_place(self, c: Notes, sort: str) -> Int64:
        """Where the first note of a sort stands, on a channel or the state of its end; `NEVER`: there is none."""
        found, notes, event = np.full(len(c), NEVER), self.notes[sort], EVENTS[sort]
        channel, note = c.join(notes, "snapshot", *([event.by] if event.name == RECORD else ["sender", "receiver"]))
        np.minimum.at(found, channel, notes.at[note])
        return found

    def cut(self, c: Channels) -> tuple[Int64, Int64]:
        """For each channel the first events of its sender and of its receiver that their recorded states lack."""
        return self.end_of_state(c.sender_recorded), self.end_of_state(c.receiver_recorded)

    def end_of_state(self, recorded: Int64) -> Int64:
        """The first event that a recorded state lacks: the recording, or the receipt that led to it."""
        states = self.notes["sender_recorded"].at
        return np.append(np.where(self._led_by >= 0, self._led_by, states), NEVER)[np.searchsorted(states, recorded)]

    @cached_property
    def _led_by(self) -> Int64:
        """For each recorded state the receipt of the red message that led to it, just before it; -1: none did."""
        states, received = self.notes["sender_recorded"], np.append(self.computation.received, NEVER)
        receipts = np.append(np.flatnonzero(self.kind(Kind.RECEIVE)), -1)
        last = receipts[np.searchsorted(receipts[:-1], states.at) - 1]
        message = np.searchsorted(received[:-1], last)
        color = np.append(self.colors, -1)[message]
        red = (received[message] == last) & (last >= self.begin[states.at]) & ((color >= states.snapshot) | (color < 0))
        before, said = self.flags("snapshot.before_receive"), self.present("snapshot.before_receive")
        # Who never says so is taken to have recorded its state before a red message that it received right then
        silent = ~said[states.at] & ~self.assumed_whole.records(before)[states.sender] & (color >= 0)
        return np.where(red & (before[states.at] | silent), last, -1)

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """How many first events of each process its recorded state has: a cut, through the processes that have one."""
        states = self.notes["sender_recorded"]
        names = {code: self.value("snapshot.id", at) for code, at in zip(states.snapshot, states.at, strict=True)}
        own = states[isin(states.snapshot, [code for code, name in names.items() if name == facts.get("snapshot")])]
        if not len(own) or len(self.notes["marker_sent"]) > CROSSING:
            return None
        first, starts = self.end_of_state(own.at), self.execution.program_order.starts
        cut = {self.names[p]: int(at - starts[p]) for p, at in zip(own.sender, first, strict=True)}
        markers = [self.event(at) for at in self.notes["marker_sent"].at]  # they are no part of any state
        return {"picture": "cut", "cut": cut, "snapshot": facts["snapshot"], "markers": markers}

    @cached_property
    def totals(self) -> Int64:
        """The conserved quantity of the whole system, as declared; several contradict each other."""
        totals: Int64 = unique(self.numbers("snapshot.total")[self.present("snapshot.total")])
        return totals

    # Messages of the computation

    def sizes(self, at: Int64) -> Int64:
        """How many messages recorded states of channels list; -1 where that is not recorded."""
        column, rows = self.trace.lists("snapshot.messages"), self.rows[at]
        if column is None:
            return np.full(len(at), -1)
        return np.where(column.present[rows], column.offsets[rows + 1] - column.offsets[rows], -1)

    @cached_property
    def own(self) -> Bool:
        """Shape (n,): events of the algorithm that takes the snapshots."""
        names = (name for name in self.trace.names if name.startswith("snapshot."))
        return self.named(*names) | self.present("snapshot.id")

    @cached_property
    def members(self) -> Bool:
        """Shape (names,): processes that take part in snapshots."""
        at = np.flatnonzero(self.own)
        named = [self.process[at], self.peer[at], self._channel_from(at), *self.declared]
        return isin(np.arange(len(self.names)), np.concatenate(named))

    @cached_property
    def _exchanged(self) -> tuple[Messages, Messages]:
        """Markers, and messages of the computation: receipts in their order, then sends without one."""
        matched, unreceived = self.execution.messages, self.kind(Kind.SEND)
        receipts = np.flatnonzero(self.kind(Kind.RECEIVE))
        sends = matched.send_of[self.rows[receipts]]
        sends[isin(self.rows[receipts], matched.uncertain)] = -1
        sent = np.where(sends >= 0, self.positions[sends], receipts)
        if matched.origin is Origin.MATCHED:  # a marker at the place of another message: some are not recorded
            channel = self.process[sent] * len(self.names) + self.process[receipts]
            wrong = isin(channel, channel[self.own[sent] != self.own[receipts]])
            sends, sent = np.where(wrong, -1, sends), np.where(wrong, receipts, sent)
        again = isin(self.rows[receipts], matched.repeated)
        unreceived[sent] = False
        others = np.flatnonzero(unreceived)
        at, end = np.append(sent, others), np.append(receipts, others)
        every = Messages(
            at, np.append(receipts, np.full(len(others), NEVER)),
            np.append(self.peer[receipts], self.process[others]), np.append(self.process[receipts], self.peer[others]),
        )  # fmt: skip
        marker, own = (named[at] | named[end] for named in (self.named(MARKER), self.own))
        own[: len(again)] |= again
        member = np.append(self.members, True)
        computed = ~own & member[every.sender] & member[every.receiver] & (every.sender != every.receiver)
        return every[marker], every[computed]

    @property
    def computation(self) -> Messages:
        """Messages between members, but for those of the algorithm; in the order received."""
        return self._exchanged[1]

    @cached_property
    def colors(self) -> Int64:
        """The colour of each message of the computation; -1: not recorded."""
        return self.said(self.numbers("snapshot.color"), self.computation.at, self.computation.end)

    @cached_property
    def traffic(self) -> Traffic:
        """The computation, channel by channel."""
        return Traffic(self.computation, len(self.names), len(self.rows))

    def received_between(self, c: Channels, since: Int64, before: Int64) -> Pairs:
        """The messages of each channel that were received at a place or behind it, and before another."""
        channel, message = expand_ranges(
            *(np.searchsorted(self.computation.received, place) for place in (since, before))
        )
        own = self.computation.sender[message] == c.sender[channel]
        return channel[own], message[own]

    def _next_step(self, at: Int64) -> Int64:
        """The process's next send or receipt of the computation; `NEVER`: there is none."""
        steps, end = np.zeros(len(self.rows) + 1, np.bool_), len(self.rows)
        steps[self.computation.at] = steps[np.minimum(self.computation.received, end)] = True
        places, process = np.append(np.flatnonzero(steps[:end]), end), np.append(self.process, -1)
        following = places[np.searchsorted(places, np.minimum(at, end))]
        return np.where((following < end) & (process[following] == process[np.minimum(at, end)]), following, NEVER)

    # What messages are called in the states of channels

    def called(self, messages: Messages) -> pa.StringArray:
        """The names of messages: snapshot.item, or else message, as either end records them."""
        columns = [column for column in map(self.trace.get, ("snapshot.item", "message")) if column is not None]
        names = (
            column.take(self.rows[at]).to_arrow().cast(pa.string())
            for column in columns
            for at in (messages.at, messages.end)
        )
        return pc.coalesce(pa.nulls(len(messages), pa.string()), *names)

    def is_called(self, names: pa.StringArray) -> Bool:
        """Which names are those of recorded messages."""
        columns = [column for column in map(self.trace.get, ("snapshot.item", "message")) if column is not None]
        found = [pc.is_in(names, value_set=column.to_arrow().cast(pa.string())) for column in columns]
        none = np.zeros(len(names), np.bool_)
        called: Bool = np.logical_or.reduce([none, *(one.to_numpy(zero_copy_only=False) for one in found)])
        return called

    def has_name(self, messages: Messages) -> Bool:
        """Which messages record their names as others do."""
        present = self.present("snapshot.item")
        named: Bool = present[messages.at] | present[messages.end] | (not present.any())
        return named

    def listed_names(self, at: Int64) -> pa.StringArray:
        """The names that the recorded states of channels list, one state after another."""
        column = self.trace.lists("snapshot.messages")
        if column is None or not isinstance(column.items, Column):
            return pa.array([], pa.string())
        lists = column.take(self.rows[at])
        assert isinstance(lists.items, Column)
        return lists.items.to_arrow().cast(pa.string())

    @cached_property
    def lists_names(self) -> Bool:
        """Shape (names,): processes that list some message by a recorded name; others may call messages otherwise."""
        notes = self.notes["channel_recorded"]
        receiver = np.repeat(notes.receiver, np.maximum(self.sizes(notes.at), 0))
        return isin(np.arange(len(self.names)), receiver[self.is_called(self.listed_names(notes.at))])

    def names_in(self, c: Channels) -> Callable[[int], list[str]]:
        """The names that the recorded state of a channel lists, by the number of the channel."""
        return lambda i: self.listed_names(c.channel_recorded[[i]]).to_pylist()

    # What did not happen, and what is only not recorded

    @cached_property
    def ended(self) -> bool:
        """Whether the run was left alone until nothing moved, and no message is under way: what is missing would never
        have come."""
        under_way, member = self.positions[self.execution.messages.undelivered], np.append(self.members, True)
        moves = bool((member[self.process[under_way]] & member[self.peer[under_way]]).any())
        return bool(self.trace.run.quiescent) and self.gaps.marked_complete and not moves

    @cached_property
    def started(self) -> Bool:
        """Shape (names,): processes whose first recorded event is their start."""
        return isin(np.arange(len(self.names)), self.process[self.first & self.named(INIT)])

    def tells(self, sort: str) -> Bool:
        """Shape (names,): processes that record every event of a sort: others, each with what it is about."""
        event = EVENTS[sort]
        happened = self.named(event.name) & (True if event.kind is None else self.kind(event.kind))
        vague = happened.copy()
        vague[self.notes[sort].at] = False
        known: Bool = self.assumed_whole.records(happened) & ~isin(np.arange(len(self.names)), self.process[vague])
        return known & self.started if event.first else known

    @cached_property
    def lost(self) -> Int64:
        """Numbers of messages that were evidently never received: their receivers record others of the same name."""
        sent, names = self.computation, self.texts("name")
        number, received = np.flatnonzero(sent.received == NEVER), sent.received < NEVER
        sort = sent.receiver * (names.max(initial=0) + 2) + names[sent.at]
        evident = isin(sort[number], sort[received]) & ~isin(sent.receiver[number], sent.receiver[sent.stray])
        lost: Int64 = number[
            evident & np.append(self.assumed_whole.processes & self.started, False)[sent.receiver[number]]
        ]
        return lost

    def lost_before(self, c: Channels, sent: Int64) -> Pairs:
        """The messages of each channel that were sent before a place, and evidently never received."""
        lost = self.computation[self.lost]
        channel, message = c.join(lost, "sender", "receiver")
        before = lost.at[message] < sent[channel]
        return channel[before], self.lost[message[before]]

    def whole(self, c: Channels) -> Bool:
        """Channels whose senders record what they send, and whose receivers record what they receive."""
        sent, under_way = self.computation, self.computation.received == NEVER
        received = ~under_way
        under_way[self.lost] = False
        sends = isin(c.sender, sent.sender[~sent.stray]) & ~isin(c.sender, sent.sender[sent.stray])
        receives = isin(c.receiver, sent.receiver[received]) & ~isin(c.receiver, sent.receiver[under_way])
        whole: Bool = (
            sends & receives & self.assumed_whole.processes[c.sender] & self.assumed_whole.processes[c.receiver]
        )
        return whole

    @cached_property
    def cyclic(self) -> bool:
        """Whether messages form a cycle that no execution can have, before events of members."""
        order = self.execution.happens_before
        return bool(len(order.cycle) and self.members[self.trace.process[order.unordered]].any())

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Events that do not say which snapshot or channel they are about, and messages of which no send is known."""
        reasons: list[str] = list(missing_fields(self.execution, "snapshot.id"))
        vague = self.named(RECORD, MARKER, CHANNEL_STATE)
        for notes in self.notes.values():
            vague[notes.at] = False
        if vague.any() and not reasons:
            fields = "snapshot.id, and peer or snapshot.channel_from"
            first = self.event(int(np.argmax(vague)))
            reasons.append(f"{first} does not say which snapshot or which channel it is about ({fields})")
        if self.cyclic:
            reasons.append("messages form a cycle: their ids, or the order within a process, are recorded wrongly")
        strays = self.computation.at[self.computation.stray]
        if len(strays):
            first = self.event(strays.min())
            reasons.append(f"{count(len(strays), 'message')} received of which no send is recorded (first: {first})")
        return tuple(reasons)
