"""The relations that the rules of snapshots ask about, and which messages crossed a line between two processes."""

from __future__ import annotations

from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.rules.facts import Facts, expand_ranges

NEVER = 1 << 62
"""The place of an event that is not recorded: behind all others."""
Pairs = tuple[Int64, Int64]
"""Numbers of channels, and of messages on them."""


@immutable
class Notes(Facts):
    """What a recording says of a channel in a snapshot; of a process's own state, sender and receiver are that one."""

    snapshot: Int64
    sender: Int64
    receiver: Int64


@immutable
class Channels(Notes):
    """Every channel in every snapshot, with the places of events about it; `NEVER` where none is recorded.

    Attributes
    ----------
    sender_recorded, receiver_recorded: where the processes at its ends recorded their states.
    channel_recorded: where the receiver recorded that of the channel.
    further_sent: where the sender sent its next message along the channel after recording its state.
    went_on: the receiver's next send or receipt of the computation after the marker.
    """

    sender_recorded: Int64
    marker_sent: Int64
    marker_received: Int64
    receiver_recorded: Int64
    channel_recorded: Int64
    further_sent: Int64
    went_on: Int64


@immutable
class Messages(Facts):
    """Messages. at: the place of the send; of a stray, whose send is not known, that of the receipt.

    Attributes
    ----------
    received: the place of the receipt, or `NEVER`. sender, receiver: -1 where it is not known who that is.
    """

    received: Int64
    sender: Int64
    receiver: Int64

    @property
    def end(self) -> Int64:
        """The place of the receipt; without one, that of the send."""
        return np.where(self.received < NEVER, self.received, self.at)

    @property
    def stray(self) -> Bool:
        """Whether only the receipt is known."""
        stray: Bool = self.at == self.received
        return stray


class Traffic:
    """Messages channel after channel, in the order sent. processes, events: how many there are."""

    def __init__(self, messages: Messages, processes: int, events: int) -> None:
        self._processes, self._width = processes, events + 2
        known = np.flatnonzero(~messages.stray)
        keys = self._keys(messages, messages.at)[known]
        order = order_by(keys)
        self._numbers, self._sent = known[order], keys[order]
        self._received, channel = messages.received[self._numbers], self._sent - self._sent % self._width
        # The latest receipt so far on each channel, and the earliest one from here on: neither ever falls
        latest, earliest = np.where(self._received < NEVER, self._received, 0), np.minimum(self._received, events)
        for a, b in pairwise(np.flatnonzero(np.diff(channel, prepend=-1, append=-1)).tolist()):
            latest[a:b] = np.maximum.accumulate(latest[a:b])
            earliest[a:b] = np.minimum.accumulate(earliest[a:b][::-1])[::-1]
        self._latest, self._earliest = channel + latest, channel + earliest

    def _keys(self, of: Messages | Notes, place: Int64 | int) -> Int64:
        """One number for a channel and a place, in the order of both."""
        return (of.sender * self._processes + of.receiver) * self._width + np.minimum(place, self._width - 1)

    def next_sent(self, on: Notes, since: Int64) -> Int64:
        """Where the next message of each channel was sent, at a place or behind it; `NEVER`: none was."""
        return self._first(self._sent, on, since)

    def next_received(self, on: Notes, since: Int64) -> Int64:
        """Where the first of these messages was received; `NEVER`: none was."""
        return self._first(self._earliest, on, since)

    def _first(self, places: Int64, on: Notes, since: Int64) -> Int64:
        found = np.append(places, -1)[np.searchsorted(self._sent, self._keys(on, since))]
        place = found % self._width
        return np.where((found - place == self._keys(on, 0)) & (place < self._width - 2), place, NEVER)

    def early(self, on: Notes, sent: Int64, received: Int64) -> Pairs:
        """Messages that were sent at a place or behind it, and received before another."""
        begin = np.searchsorted(self._sent, self._keys(on, sent))
        channel, at = expand_ranges(begin, np.searchsorted(self._earliest, self._keys(on, received)))
        crossing = self._received[at] < received[channel]
        return channel[crossing], self._numbers[at[crossing]]

    def late(self, on: Notes, sent: Int64, received: Int64) -> Pairs:
        """Messages that were sent before a place, and received at another or behind it."""
        begin = np.searchsorted(self._latest, self._keys(on, received))
        channel, at = expand_ranges(begin, np.searchsorted(self._sent, self._keys(on, sent)))
        crossing = (self._received[at] >= received[channel]) & (self._received[at] < NEVER)
        return channel[crossing], self._numbers[at[crossing]]
