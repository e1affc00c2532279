"""The relations that snapshot rules query, and which messages crossed a cut between processes."""

from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.rules.facts import Facts, expand_ranges

UNRECORDED = 1 << 62
"""The position of an event that is not recorded. It sorts after all others."""
Pairs = tuple[Int64, Int64]
"""Channel numbers, each paired with the number of a message on that channel."""


@immutable
class Notes(Facts):
    """Events about a channel in a snapshot.

    For a process's own state, it is both the sender and the receiver.
    """

    snapshot: Int64
    sender: Int64
    receiver: Int64


@immutable
class Channels(Notes):
    """Every channel in every snapshot, with the positions of the events about it, or `UNRECORDED`.

    Attributes
    ----------
    sender_recorded, receiver_recorded: where the processes at its ends recorded their states.
    channel_recorded: where the receiver recorded the channel's state.
    further_sent: the sender's next message on the channel after it recorded its state.
    went_on: the receiver's next send or receipt in the computation after the marker.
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
    """Messages with both their ends.

    Attributes
    ----------
    at: the position of the send, or of the receipt if the send is unknown (a *stray*).
    received: the position of the receipt, or `UNRECORDED`.
    sender, receiver: process codes; -1 if unknown.
    """

    received: Int64
    sender: Int64
    receiver: Int64

    @property
    def end(self) -> Int64:
        """The position of the receipt, or of the send if there is no receipt."""
        return np.where(self.received < UNRECORDED, self.received, self.at)

    @property
    def stray(self) -> Bool:
        """Whether only the receipt is known."""
        stray: Bool = self.at == self.received
        return stray


class Traffic:
    """An index of messages by channel, in the order sent.

    `processes` and `events` are the counts of each.
    """

    def __init__(self, messages: Messages, processes: int, events: int) -> None:
        self._processes = processes
        self._width = events + 2

        # Sort the messages that have a send by channel, and then by the position of the send.
        with_send = np.flatnonzero(~messages.stray)
        send_keys = self._keys(messages, messages.at)[with_send]
        order = order_by(send_keys)
        self._numbers = with_send[order]
        self._sent = send_keys[order]
        self._received = messages.received[self._numbers]

        # Receipts may be in any order. The latest so far on each channel, and the earliest from
        # here on, never decrease, so they can be searched.
        channel_key = self._sent - self._sent % self._width
        channel_bounds = np.flatnonzero(np.diff(channel_key, prepend=-1, append=-1))
        latest = np.where(self._received < UNRECORDED, self._received, 0)
        earliest = np.minimum(self._received, events)
        for start, stop in pairwise(channel_bounds.tolist()):
            latest[start:stop] = np.maximum.accumulate(latest[start:stop])
            earliest[start:stop] = np.minimum.accumulate(earliest[start:stop][::-1])[::-1]
        self._latest = channel_key + latest
        self._earliest = channel_key + earliest

    def _keys(self, of: Messages | Notes, position: Int64 | int) -> Int64:
        """One key for a channel and a position, which sorts by both."""
        channel = of.sender * self._processes + of.receiver
        keys: Int64 = channel * self._width + np.minimum(position, self._width - 1)
        return keys

    def count_before(self, messages: Messages, at: Int64, on: Notes, end: Int64) -> Int64:
        """How many of these messages are on each channel, and have their event `at` before `end`."""
        keys = np.sort(self._keys(messages, at)[(messages.sender >= 0) & (messages.receiver >= 0)])
        return np.searchsorted(keys, self._keys(on, end)) - np.searchsorted(keys, self._keys(on, 0))

    def next_sent(self, on: Notes, since: Int64) -> Int64:
        """Each channel's first send at or after `since`; `UNRECORDED` if there is none."""
        return self._first(self._sent, on, since)

    def next_received(self, on: Notes, since: Int64) -> Int64:
        """The first receipt of any message sent at or after `since`; `UNRECORDED` if none."""
        return self._first(self._earliest, on, since)

    def _first(self, positions: Int64, on: Notes, since: Int64) -> Int64:
        keys = concat(positions, -1)[np.searchsorted(self._sent, self._keys(on, since))]
        position = keys % self._width
        first: Int64 = np.where(
            (keys - position == self._keys(on, 0)) & (position < self._width - 2),
            position,
            UNRECORDED,
        )
        return first

    def early(self, on: Notes, sent: Int64, received: Int64) -> Pairs:
        """The messages that were sent at or after `sent`, and received before `received`."""
        begin = np.searchsorted(self._sent, self._keys(on, sent))
        channel, at = expand_ranges(
            begin, np.searchsorted(self._earliest, self._keys(on, received))
        )
        crossing = self._received[at] < received[channel]
        return channel[crossing], self._numbers[at[crossing]]

    def late(self, on: Notes, sent: Int64, received: Int64) -> Pairs:
        """The messages that were sent before `sent`, and received at or after `received`."""
        begin = np.searchsorted(self._latest, self._keys(on, received))
        channel, at = expand_ranges(begin, np.searchsorted(self._sent, self._keys(on, sent)))
        crossing = (self._received[at] >= received[channel]) & (self._received[at] < UNRECORDED)
        return channel[crossing], self._numbers[at[crossing]]
