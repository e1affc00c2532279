"""What each snapshot recorded, whatever the algorithm: tables of states and of channel states."""

from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement
from tracekit.checks.snapshot.reading import CHANNEL_STATE, INIT, RECORD, Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED, Notes
from tracekit.checks.snapshot.violations import snapshot_name
from tracekit.execution import Execution

EVERY_SENDER = -1
"""In place of a channel's sender: the state is that of all channels to the receiver."""


@immutable
class Parts(Notes):
    """States of processes or channels.

    Each is the `nth` of `times` that its snapshot id has for its subject.
    """

    nth: Int64
    times: Int64


class Recorded:
    """The snapshots of a run, numbered in the order in which they were taken.

    An id that has every part equally often was used for that many snapshots, as when a file holds
    several runs. An id that has only some parts repeatedly is left out of the tables.

    Attributes
    ----------
    states, channel_states: everything that is logged, also under the ids that are left out.
    ambiguous: the ids that are left out.
    id, is_reused: shape (snapshots,): each snapshot's id, and whether another has it too.
    state_at: shape (snapshots, names): the position of each process's state, or `UNRECORDED`.
    sender, receiver: shape (channels,): the ends of the channels that are known to exist.
    channel_at: shape (snapshots, channels): the position of each channel's state, or `UNRECORDED`.
    """

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.s = s = execution.derive(Snapshots)
        own = s.notes["sender_recorded"]
        self.states = self._count_repeats(
            own + s.reports[~s.reports.among(own, "snapshot", "sender")]
        )
        self.channel_states = self._count_repeats(
            self._pooled_channels() + s.notes["channel_recorded"]
        )

        parts = self.states + self.channel_states
        by_id = parts.per("snapshot")
        self.ambiguous = by_id.where(by_id.differ("times")).facts.first("snapshot").snapshot
        snapshots = self._in_order(parts[~isin(parts.snapshot, self.ambiguous)])
        self.id = snapshots.snapshot
        self.is_reused = snapshots.times > 1

        self.state_at = np.full((len(snapshots), len(s.names)), UNRECORDED)
        state, number = self.states.join(snapshots, "snapshot", "nth")
        self.state_at[number, self.states.sender[state]] = self.states.at[state]

        channels = self._known_channels()
        self.sender = channels.sender
        self.receiver = channels.receiver
        self.channel_at = np.full((len(snapshots), len(channels)), UNRECORDED)
        state, number = self.channel_states.join(snapshots, "snapshot", "nth")
        logged = self.channel_states[state]
        self.channel_at[number, logged.join(channels, "sender", "receiver")[1]] = logged.at

    def _count_repeats(self, notes: Notes) -> Parts:
        alike = notes.per("snapshot", "sender", "receiver")
        nth = np.arange(len(notes)) - alike.bounds[alike.of]
        return Parts(**alike.facts.columns, nth=nth, times=np.diff(alike.bounds)[alike.of])

    @cached_property
    def is_pooled(self) -> bool:
        """Whether each channel state stands for all channels to its process.

        This is the case if none names a sender.
        """
        return self.s.logs_channels and not self.s.present("snapshot.channel_from").any()

    def _pooled_channels(self) -> Notes:
        id = self.s.coded("snapshot.id")
        at = np.flatnonzero(self.s.named(CHANNEL_STATE) & (id >= 0) & self.is_pooled)
        return Notes(at, id[at], np.full(len(at), EVERY_SENDER), self.s.owner(at))

    def _in_order(self, parts: Parts) -> Parts:
        """One part of each snapshot.

        Snapshots are sorted by their numbers, or else as in the file.
        """
        snapshots = self.s.in_file_order(parts).first("nth", "snapshot")
        if (self.s.texts("snapshot.id") >= 0).any():
            return snapshots[order_by(self.s.rows[snapshots.at])]
        return snapshots

    def _known_channels(self) -> Notes:
        if self.is_pooled:
            receiver = np.flatnonzero(self.members)
            sender = np.full(len(receiver), EVERY_SENDER)
        else:
            sender, receiver = self.s.channel_ends
            # A process may have a channel to itself.
            sender = concat(sender, self.channel_states.sender)
            receiver = concat(receiver, self.channel_states.receiver)
        channels = Notes(sender, sender, sender, receiver).first("sender", "receiver")
        is_member = concat(self.members, True)
        return channels[is_member[channels.sender] & is_member[channels.receiver]]

    @cached_property
    def members(self) -> Bool:
        """Shape (names,): the processes whose states a snapshot needs.

        A mere collector is not one.
        """
        s = self.s
        channels = self.channel_states
        named = [
            self.states.sender,
            channels.sender,
            channels.receiver,
            *s.declared,
            s.process[s.named(INIT)],
        ]
        named += [s.notes[sort].receiver for sort in ("marker_sent", "marker_received")]
        return isin(np.arange(len(s.names)), np.concatenate(named))

    @cached_property
    def has_all_states(self) -> Bool:
        """Shape (snapshots,): whether the state of every member is logged."""
        return np.asarray((self.state_at[:, self.members] < UNRECORDED).all(axis=1))

    def parts_of(self, number: int) -> Int64:
        """The positions of one snapshot's states, followed by those of its channel states."""
        at = concat(self.state_at[number], self.channel_at[number])
        return at[at < UNRECORDED]

    def name(self, number: int) -> int | str:
        """What the trace calls a snapshot."""
        return snapshot_name(self.s, self.id[number])

    def why_vague(self) -> tuple[Statement, ...]:
        """A reason if a state does not name its snapshot or its channel."""
        events = self.s.named(RECORD, CHANNEL_STATE)
        events[self.channel_states.at] = False
        return self.s.why_vague(events)

    # What `rule` asks of a view

    def rows_at(self, at: Int64) -> Int64:
        """The trace's rows at some positions."""
        return self.s.rows[at]

    def event(self, at: int) -> str:
        """The public name of the event at a position."""
        return self.s.event(at)

    def unreadable(self, *needs: str) -> tuple[Statement, ...]:
        """Reports nothing, because what must be readable depends on the check's evidence."""
        return ()


class FirstRecorded(Recorded):
    """The first state of each process and channel, for algorithms whose rules report repeats."""

    def _count_repeats(self, notes: Notes) -> Parts:
        return super()._count_repeats(notes.first("snapshot", "sender", "receiver"))
