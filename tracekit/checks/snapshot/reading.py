"""Reads the snapshots in a recording, and the computation whose states they record."""

from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, isin, min_by_group, union, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.rules.facts import expand_ranges
from tracekit.checks.rules.fields import missing_fields
from tracekit.checks.rules.gaps import pair_codes
from tracekit.checks.rules.timeline import Timeline
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels, Messages, Notes, Pairs, Traffic
from tracekit.order.messages.matching import Origin
from tracekit.trace.columns import Column
from tracekit.trace.schema import Kind

MAX_PICTURED_MARKERS = 2_000
"""With more markers than this, a picture shows no cut."""
INIT, RECORD, MARKER, CHANNEL_STATE = (
    f"snapshot.{name}" for name in ("init", "record", "marker", "channel_state")
)


class Event(NamedTuple):
    """A sort of snapshot event.

    It has a name, a kind (None for any), and the end of the channel that records it.

    first: whether it may be a process's first event, so that a log that starts late lacks it.
    line: what its line would say, with the placeholders of `forbid`.
    """

    name: str
    kind: Kind | None
    by: str
    first: bool
    line: str


EVENTS = {
    "sender_recorded": Event(
        RECORD, None, "sender", True, "{p} records its state for snapshot {s}"
    ),
    "marker_sent": Event(
        MARKER, Kind.SEND, "sender", False, "{p} sends the marker of snapshot {s} to {q}"
    ),
    "marker_received": Event(
        MARKER, Kind.RECEIVE, "receiver", True, "{q} receives the marker of snapshot {s} from {p}"
    ),
    "receiver_recorded": Event(
        RECORD, None, "receiver", True, "{q} records its state for snapshot {s}"
    ),
    "channel_recorded": Event(
        CHANNEL_STATE, None, "receiver", False, "{q} records the channel from {p}"
    ),
}
"""The sort of event behind each column of `Channels`."""


class Snapshots(Timeline):
    """All snapshots of a trace."""

    names_from = ("peer", "snapshot.channel_from", "snapshot.outgoing", "snapshot.process")

    def coded(self, column: str) -> Int64:
        """A column of integers, or of strings as codes; -1 where absent."""
        return np.maximum(self.texts(column), self.numbers(column))

    def at_either_end(self, values: Int64, at: Int64, other_end: Int64) -> Int64:
        """The value at each event, or else the value at the other end of its message."""
        return np.where(values[at] >= 0, values[at], values[other_end])

    # Snapshot events

    @cached_property
    def notes(self) -> Mapping[str, Notes]:
        """The events that name their snapshot and their channel, by sort (see `EVENTS`)."""
        id = self.coded("snapshot.id")
        process = self.process
        marker = self._split_messages[0]
        sent = marker[~marker.stray]
        received = marker[marker.received < UNRECORDED]
        states = np.flatnonzero(self.named(RECORD) & ~self.present("snapshot.process"))
        channels = np.flatnonzero(self.named(CHANNEL_STATE))
        own = Notes(states, id[states], process[states], process[states])
        notes = {
            "sender_recorded": own,
            "marker_sent": Notes(
                sent.at, self.at_either_end(id, sent.at, sent.end), sent.sender, sent.receiver
            ),
            "marker_received": Notes(
                received.end,
                self.at_either_end(id, received.end, received.at),
                received.sender,
                received.receiver,
            ),
            "receiver_recorded": own,
            "channel_recorded": Notes(
                channels, id[channels], self._channel_from(channels), self.owner(channels)
            ),
        }
        return {
            sort: n[np.minimum(np.minimum(n.sender, n.receiver), n.snapshot) >= 0]
            for sort, n in notes.items()
        }

    def _channel_from(self, at: Int64) -> Int64:
        return self.texts("snapshot.channel_from", lambda name: self.codes.get(name, -1))[at]

    def owner(self, at: Int64) -> Int64:
        """The process whose state or incoming channel each event gives.

        A collector may log it for that process.
        """
        stated = self.texts("snapshot.process", lambda name: self.codes.get(name, -1), at)
        return np.where(stated >= 0, stated, self.process[at])

    def is_reported(self, at: Int64) -> Bool:
        """Which of these events a collector logs, so that their positions mean nothing.

        `at` may be `UNRECORDED`.
        """
        return isin(at, np.flatnonzero(self.present("snapshot.process")))

    @cached_property
    def reports(self) -> Notes:
        """The states of processes that a collector logs."""
        id = self.coded("snapshot.id")
        at = np.flatnonzero(self.named(RECORD) & self.present("snapshot.process") & (id >= 0))
        return Notes(at, id[at], self.owner(at), self.owner(at))

    @cached_property
    def logs_channels(self) -> bool:
        """Whether any process of the run logs what it recorded in a channel."""
        return bool(self.trace.whole.names & {CHANNEL_STATE, "snapshot.in_channel"})

    @property
    def logs_each_channel(self) -> bool:
        """Whether the rules of an algorithm have channel states to look at."""
        return self.logs_channels and not self.describes_sums

    @cached_property
    def describes_sums(self) -> bool:
        """Whether the user describes only the sum of each process's channels.

        `snapshot.consistent` checks that sum.
        """
        run = self.trace.run
        return (
            self.logging.has_templates
            and run.is_claimed("snapshot.consistent")
            and "snapshot.channel_from" not in self.trace
        )

    def last_step(self, c: Channels) -> Int64:
        """The event that completes each channel.

        That is its recorded state, or else its marker if the run logs no states.
        """
        if self.logs_each_channel:
            return c.channel_recorded
        return np.where(c.marker_sent < UNRECORDED, c.marker_received, UNRECORDED)

    def unfinished(self, c: Channels) -> Int64:
        """The snapshots that lack the state of a process, or the last step of a channel."""
        latest = np.maximum.reduce([c.sender_recorded, c.receiver_recorded, self.last_step(c)])
        return unique(c.snapshot[latest == UNRECORDED])

    @cached_property
    def marked(self) -> Int64:
        """The snapshots that are taken with markers."""
        sent = self.notes["marker_sent"]
        received = self.notes["marker_received"]
        return union(sent.snapshot, received.snapshot)

    @cached_property
    def declared(self) -> tuple[Int64, Int64]:
        """The senders and receivers of the declared channels."""
        receiver, at = self.listed("snapshot.outgoing")
        return self.process[at], receiver

    @cached_property
    def channel_ends(self) -> tuple[Int64, Int64]:
        """The sender and receiver of each channel.

        A channel exists if it is declared or carried a message.
        """
        ends = [self.declared, (self.computation.sender, self.computation.receiver)]
        ends += [(notes.sender, notes.receiver) for notes in self.notes.values()]
        sender, receiver = (np.concatenate(end) for end in zip(*ends, strict=True))
        carried = (sender >= 0) & (receiver >= 0) & (sender != receiver)
        distinct = unique(sender[carried] * len(self.names) + receiver[carried])
        return distinct // len(self.names), distinct % len(self.names)

    def channels(self, snapshots: Int64) -> Channels:
        """Every channel in each of these snapshots."""
        sender, receiver = (np.tile(end, len(snapshots)) for end in self.channel_ends)
        c = Notes(sender, np.repeat(snapshots, len(self.channel_ends[0])), sender, receiver)
        positions = {sort: self.first_position(c, sort) for sort in EVENTS}
        further = (
            self.traffic.next_sent(c, positions["sender_recorded"]),
            self._next_step(positions["marker_received"]),
        )
        earliest = np.minimum.reduce(list(positions.values()))
        return Channels(
            earliest,
            c.snapshot,
            sender,
            receiver,
            **positions,
            further_sent=further[0],
            went_on=further[1],
        )

    def first_position(self, c: Notes, sort: str) -> Int64:
        """The position of the first event of a sort for each channel or its end.

        It is `UNRECORDED` if there is none.
        """
        notes = self.notes[sort]
        event = EVENTS[sort]
        channel, note = c.join(
            notes, "snapshot", *([event.by] if event.name == RECORD else ["sender", "receiver"])
        )
        return min_by_group(channel, notes.at[note], len(c), UNRECORDED)

    def cut(self, c: Channels) -> tuple[Int64, Int64]:
        """For each channel, the first event that is excluded at its sender and at its receiver.

        An event is excluded if the process's recorded state does not include it.
        """
        return self.end_of_state(c.sender_recorded), self.end_of_state(c.receiver_recorded)

    def end_of_state(self, recorded: Int64) -> Int64:
        """The first event that a recorded state excludes.

        That is the recording itself, or the receipt that triggered it.
        """
        states = self.notes["sender_recorded"].at
        return concat(np.where(self._trigger >= 0, self._trigger, states), UNRECORDED)[
            np.searchsorted(states, recorded)
        ]

    @cached_property
    def _trigger(self) -> Int64:
        """For each recorded state, the receipt of the red message that triggered it, or -1."""
        states = self.notes["sender_recorded"]
        received = concat(self.computation.received, UNRECORDED)
        receipts = concat(np.flatnonzero(self.kind(Kind.RECEIVE)), -1)
        last = receipts[np.searchsorted(receipts[:-1], states.at) - 1]
        message = np.searchsorted(received[:-1], last)
        color = concat(self.colors, -1)[message]
        red = (
            (received[message] == last)
            & (last >= self.begin[states.at])
            & ((color >= states.snapshot) | (color < 0))
        )
        before = self.flags("snapshot.before_receive")
        stated = self.present("snapshot.before_receive")

        # A process that never says so is assumed to record its state before the red message that it
        # just received.
        silent = (
            ~stated[states.at] & ~self.assumed_whole.records(before)[states.sender] & (color >= 0)
        )
        return np.where(red & (before[states.at] | silent), last, -1)

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """The cut: how many events each process's recorded state includes, if it has one."""
        states = self.notes["sender_recorded"]
        column = self.trace.get("snapshot.id")
        name = facts.get("snapshot")
        code = column.code(name) if column is not None and isinstance(name, str) else name
        own = states[states.snapshot == code]
        if not len(own) or len(self.notes["marker_sent"]) > MAX_PICTURED_MARKERS:
            return None
        first = self.end_of_state(own.at)
        starts = self.execution.program_order.starts
        cut = {self.names[p]: int(at - starts[p]) for p, at in zip(own.sender, first, strict=True)}
        # They are not part of any state.
        markers = [self.event(at) for at in self.notes["marker_sent"].at]
        return {"picture": "cut", "cut": cut, "snapshot": facts["snapshot"], "markers": markers}

    # Messages of the computation

    def sizes(self, at: Int64) -> Int64:
        """How many messages each recorded channel state lists; -1 if that is not recorded."""
        column = self.trace.lists("snapshot.messages")
        rows = self.rows[at]
        if column is None:
            return np.full(len(at), -1)
        return np.where(column.filled[rows], column.bounds[rows + 1] - column.bounds[rows], -1)

    @cached_property
    def own(self) -> Bool:
        """Shape (n,): the events that belong to the snapshot algorithm.

        An event of another name belongs to it if it names a snapshot, unless the computation's
        messages do that too.
        """
        named = self.named(*(name for name in self.trace.names if name.startswith("snapshot.")))
        tagged = self.present("snapshot.id")
        messages = self.kind(Kind.SEND, Kind.RECEIVE) & ~named
        computes = messages & (
            ~tagged | self.present("snapshot.item") | self.present("snapshot.color")
        )
        name = self.texts("name")
        if computes.any():
            of_computation = messages & isin(name, name[computes & (name >= 0)])
        else:
            of_computation = messages
        return named | (tagged & ~computes & ~of_computation)

    @cached_property
    def members(self) -> Bool:
        """Shape (names,): processes that take part in snapshots."""
        at = np.flatnonzero(self.own)
        named = [self.owner(at), self.peer[at], self._channel_from(at), *self.declared]
        return isin(np.arange(len(self.names)), np.concatenate(named))

    @cached_property
    def _split_messages(self) -> tuple[Messages, Messages]:
        """The markers, and the messages of the computation.

        Each lists receipts in order, then unreceived sends.
        """
        matched = self.execution.messages
        unreceived = self.kind(Kind.SEND)
        receipts = np.flatnonzero(self.kind(Kind.RECEIVE))
        sends = matched.send_of[self.rows[receipts]]
        sends[isin(self.rows[receipts], matched.uncertain)] = -1
        sent = np.where(sends >= 0, self.positions[sends], receipts)
        if matched.origin is Origin.MATCHED:  # A marker matched with another message shows a gap.
            channel = self.process[sent] * len(self.names) + self.process[receipts]
            wrong = isin(channel, channel[self.own[sent] != self.own[receipts]])
            sends = np.where(wrong, -1, sends)
            sent = np.where(wrong, receipts, sent)

        again = isin(self.rows[receipts], matched.repeated)
        unreceived[sent] = False
        others = np.flatnonzero(unreceived)
        at = concat(sent, others)
        end = concat(receipts, others)
        every = Messages(
            at,
            concat(receipts, np.full(len(others), UNRECORDED)),
            concat(self.peer[receipts], self.process[others]),
            concat(self.process[receipts], self.peer[others]),
        )

        # A message belongs to the computation if it is no control message or duplicate, and goes from
        # one member to another. The appended item lets an unknown process count as a member.
        is_marker = self.named(MARKER)
        marker = is_marker[at] | is_marker[end]
        own = self.own[at] | self.own[end]
        own[: len(again)] |= again
        member = concat(self.members, True)
        between_members = member[every.sender] & member[every.receiver]
        computed = ~own & between_members & (every.sender != every.receiver)
        return every[marker], every[computed]

    @property
    def computation(self) -> Messages:
        """The messages between members, except those of the algorithm, in the order received."""
        return self._split_messages[1]

    @cached_property
    def colors(self) -> Int64:
        """The color of each message of the computation; -1 if it is not recorded."""
        return self.at_either_end(
            self.numbers("snapshot.color"), self.computation.at, self.computation.end
        )

    @cached_property
    def traffic(self) -> Traffic:
        """The computation, channel by channel."""
        return Traffic(self.computation, len(self.names), len(self.rows))

    def received_between(self, c: Channels, since: Int64, before: Int64) -> Pairs:
        """Each channel's messages that were received at or after `since` and before `before`."""
        channel, message = expand_ranges(
            *(np.searchsorted(self.computation.received, position) for position in (since, before))
        )
        own = self.computation.sender[message] == c.sender[channel]
        return channel[own], message[own]

    def _next_step(self, at: Int64) -> Int64:
        """The process's next send or receipt in the computation; `UNRECORDED` if there is none."""
        steps = np.zeros(len(self.rows) + 1, np.bool_)
        end = len(self.rows)
        steps[self.computation.at] = steps[np.minimum(self.computation.received, end)] = True
        positions = concat(np.flatnonzero(steps[:end]), end)
        process = concat(self.process, -1)
        following = positions[np.searchsorted(positions, np.minimum(at, end))]
        return np.where(
            (following < end) & (process[following] == process[np.minimum(at, end)]),
            following,
            UNRECORDED,
        )

    # The names of messages in channel states

    def names_of(self, messages: Messages) -> pa.StringArray:
        """The name of each message: snapshot.item, or else its id, as recorded at either end."""
        columns = [
            column
            for column in map(self.trace.get, ("snapshot.item", "message"))
            if column is not None
        ]
        names = (
            column.take(self.rows[at]).to_arrow().cast(pa.string())
            for column in columns
            for at in (messages.at, messages.end)
        )
        return pc.coalesce(pa.nulls(len(messages), pa.string()), *names)

    def is_known_name(self, names: pa.StringArray) -> Bool:
        """Which of these names belong to recorded messages."""
        columns = [
            column
            for column in map(self.trace.get, ("snapshot.item", "message"))
            if column is not None
        ]
        matches = [
            pc.is_in(names, value_set=column.to_arrow().cast(pa.string())) for column in columns
        ]
        none = np.zeros(len(names), np.bool_)
        known: Bool = np.logical_or.reduce(
            [none, *(one.to_numpy(zero_copy_only=False) for one in matches)]
        )
        return known

    def has_name(self, messages: Messages) -> Bool:
        """Which messages have a snapshot.item, or all if no message has one."""
        present = self.present("snapshot.item")
        named: Bool = present[messages.at] | present[messages.end] | (not present.any())
        return named

    def listed_names(self, at: Int64) -> pa.StringArray:
        """The names that these channel states list, concatenated."""
        column = self.trace.lists("snapshot.messages")
        if column is None or not isinstance(column.items, Column):
            return pa.array([], pa.string())
        lists = column.take(self.rows[at])
        assert isinstance(lists.items, Column)
        return lists.items.to_arrow().cast(pa.string())

    @cached_property
    def lists_names(self) -> Bool:
        """Shape (names,): processes that list some message by a recorded name.

        Others may use different names.
        """
        notes = self.notes["channel_recorded"]
        receiver = np.repeat(notes.receiver, np.maximum(self.sizes(notes.at), 0))
        return isin(
            np.arange(len(self.names)), receiver[self.is_known_name(self.listed_names(notes.at))]
        )

    def names_in(self, c: Channels) -> Callable[[int], list[str]]:
        """A function from the number of a channel to the names that its recorded state lists."""
        return lambda i: self.listed_names(c.channel_recorded[[i]]).to_pylist()

    # What did not happen, and what is merely not recorded

    @cached_property
    def ended(self) -> bool:
        """Whether the run ended quiescent with no message in flight, so no more would come."""
        under_way = self.positions[self.execution.messages.undelivered]
        member = concat(self.members, True)
        moves = bool((member[self.process[under_way]] & member[self.peer[under_way]]).any())
        return bool(self.trace.run.quiescent) and self.gaps.marked_complete and not moves

    @cached_property
    def still_recording(self) -> Int64:
        """The last snapshot, if the log may end before all of its `in-flight` lines.

        Only a marker's receipt closes a channel. A log without any messages is taken for the
        results of finished snapshots, unless it has several and those lines come late.
        """
        none = np.empty(0, np.int64)
        channel_states = np.flatnonzero(self.named(CHANNEL_STATE))
        if not self.logging.omits_events or self.gaps.declared_complete:
            return none
        if len(self.notes["marker_received"]) or self.is_reported(channel_states).all():
            return none

        states = self.notes["sender_recorded"]
        last = unique(states.snapshot[np.diff(states.sender, append=-1) != 0])
        if not self.kind(Kind.SEND, Kind.RECEIVE).any():
            has_earlier = len(unique(states.snapshot)) > 1
            return last if has_earlier and self._logs_channels_late else none
        if not len(self.computation) or self.computation.stray.any():
            return last
        c = self.channels(last)
        return unique(c.snapshot[self.unreceived_before(c, c.sender_recorded)[0]])

    @property
    def _logs_channels_late(self) -> bool:
        """Whether some channel is logged too far below its receiver's state to be part of a report.

        A report needs one line for each other process, and perhaps a heading.
        """
        channels = self.notes["channel_recorded"]
        states = self.notes["receiver_recorded"]
        channel, state = channels.join(states, "snapshot", "receiver")
        line = self.numbers("line")
        distance = line[channels.at[channel]] - line[states.at[state]]
        return bool((distance > len(self.names)).any())

    def has_stalled(self, snapshots: Int64) -> Bool:
        """Which snapshots wait for no marker, in a log that is declared to lack nothing."""
        if not self.gaps.declared_complete:
            return np.full(len(snapshots), False)
        sent = self.notes["marker_sent"]
        arrived = sent.among(self.notes["marker_received"], "snapshot", "sender", "receiver")
        return ~isin(snapshots, sent.snapshot[~arrived])

    @cached_property
    def started(self) -> Bool:
        """Shape (names,): processes whose first recorded event is their start."""
        starts = isin(np.arange(len(self.names)), self.process[self.first & self.named(INIT)])
        return starts | self.among(self.gaps.declared_all)

    def records_sort(self, sort: str) -> Bool:
        """Shape (names,): processes that record events of this sort.

        They must always record them with their snapshot and channel.
        """
        event = EVENTS[sort]
        happened = self.named(event.name) & (True if event.kind is None else self.kind(event.kind))
        vague = happened.copy()
        vague[self.notes[sort].at] = False
        if event.name == RECORD:  # A collector's report does not show that anyone logs its own.
            happened = happened & ~self.present("snapshot.process")
        has_vague_event = isin(np.arange(len(self.names)), self.process[vague])
        known: Bool = self.assumed_whole.records(happened) & ~has_vague_event
        # Then rules also miss events that would have come after a process's last line.
        if self.ended:
            known &= self.assumed_whole.processes
        return known & self.started if event.first else known

    @cached_property
    def lost(self) -> Int64:
        """The messages that were evidently never received.

        A receipt that cannot be paired with a send may be that of any message on its channel.
        """
        sent = self.computation
        strays = sent[sent.stray]
        may_be_stray = sent.among(strays, "sender", "receiver")
        may_be_stray |= isin(sent.receiver, strays.receiver[strays.sender < 0])
        return np.flatnonzero((sent.received == UNRECORDED) & self.shows_receipt & ~may_be_stray)

    @cached_property
    def shows_receipt(self) -> Bool:
        """By message of the computation, whether its receipt would be recorded.

        Its receiver must record others of that name, or be declared to leave out nothing.
        """
        sent = self.computation
        name = self.texts("name")[sent.at]
        received = sent.received < UNRECORDED
        sort = pair_codes(sent.receiver, name)
        receiver_has_strays = isin(sent.receiver, sent.receiver[sent.stray])
        evident = isin(sort, sort[received]) & ~receiver_has_strays
        evident |= concat(self.among(self.gaps.declared_all), False)[sent.receiver]
        whole = concat(self.assumed_whole.processes & self.started, False)
        shows: Bool = evident & whole[sent.receiver]
        return shows

    def unreceived_before(self, c: Notes, sent: Int64) -> Pairs:
        """Each channel's messages that were sent before `sent` and have no recorded receipt."""
        numbers = np.flatnonzero(self.computation.received == UNRECORDED)
        unreceived = self.computation[numbers]
        channel, message = c.join(unreceived, "sender", "receiver")
        before = unreceived.at[message] < sent[channel]
        return channel[before], numbers[message[before]]

    def in_flight(self, c: Notes, sent: Int64, received: Int64) -> Pairs:
        """Each channel's messages that were sent before `sent`, and not received before `received`."""
        late = self.traffic.late(c, sent, received)
        unreceived = self.unreceived_before(c, sent)
        return concat(late[0], unreceived[0]), concat(late[1], unreceived[1])

    def whole(self, c: Channels) -> Bool:
        """The channels whose senders record their sends and whose receivers record receipts."""
        sent = self.computation
        under_way = self.computation.received == UNRECORDED
        received = ~under_way
        under_way[self.lost] = False
        sends = isin(c.sender, sent.sender[~sent.stray]) & ~isin(c.sender, sent.sender[sent.stray])
        may_lack_receipt = isin(c.receiver, sent.receiver[under_way])
        receives = isin(c.receiver, sent.receiver[received]) & ~may_lack_receipt
        if self.gaps.declared_complete and received.any():
            sends = ~isin(c.sender, sent.sender[sent.stray])
            receives = ~may_lack_receipt
        whole_log = self.assumed_whole.intact
        whole: Bool = sends & receives & whole_log[c.sender] & whole_log[c.receiver]
        return whole

    @cached_property
    def cyclic(self) -> bool:
        """Whether some member's events follow an impossible cycle of messages."""
        order = self.execution.happens_before
        return bool(len(order.cycle) and self.members[self.trace.process[order.unordered]].any())

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Reports events that name no snapshot or channel, cycles, and receipts without a send."""
        if self.describes_sums:
            events = self.named(RECORD, MARKER)
        else:
            events = self.named(RECORD, MARKER, CHANNEL_STATE)
        return (*self.why_vague(events), *self.why_unmatched())

    def why_vague(self, events: Bool) -> tuple[Statement, ...]:
        """A reason if one of these events does not name its snapshot or its channel."""
        if unrecorded := missing_fields(self.execution, "snapshot.id"):
            return unrecorded
        vague = events.copy()
        for notes in (*self.notes.values(), self.reports):
            vague[notes.at] = False
        if not vague.any():
            return ()
        fields = "snapshot.id, and peer or snapshot.channel_from"
        first = self.event(int(np.argmax(vague)))
        sentence = f"{first} does not say which snapshot or which channel it is about ({fields})"
        return (Statement(Why.FIELD_MISSING, sentence),)

    def why_unmatched(self) -> tuple[Statement, ...]:
        """Reports cycles of messages, and receipts without a send."""
        reasons = []
        if self.cyclic:
            reasons.append(
                Statement(
                    Why.CONTRADICTORY,
                    "messages form a cycle: their ids, or the order within a process, "
                    "are recorded incorrectly",
                )
            )
        strays = self.computation.at[self.computation.stray]
        if len(strays):
            messages = count(len(strays), "message")
            sentence = (
                f"{messages} received without a recorded send (first: {self.event(strays.min())})"
            )
            why = Statement(Why.EVENTS_MISSING, sentence)
            if "message" not in self.trace:
                why = why.with_step("log an id at both ends of each message")
            reasons.append(why)
        return tuple(reasons)

    def why_presumed(self) -> tuple[Statement, ...]:
        """A reason if a state is only presumed to precede the red message that triggered it."""
        states = self.notes["sender_recorded"].at
        presumed = states[
            (self.end_of_state(states) < states) & ~self.flags("snapshot.before_receive")[states]
        ]
        question = (
            "does not say whether its state includes the last message received "
            "(snapshot.before_receive)"
        )
        return tuple(
            Statement(Why.FIELD_MISSING, f"{self.event(at)} {question}") for at in presumed[:1]
        )
