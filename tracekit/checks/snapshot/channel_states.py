"""Compares what a snapshot recorded for each channel with the messages that were really in it.

A distributed snapshot must include the messages in flight. Restoring it would lose any that it
omits, and deliver any extra one wrongly. The trace shows independently which messages those were.
With markers, they are the ones that arrive after the receiver q records its own state and before
the marker of the sender p::

    q: records its state, receives m1, receives m2, receives the marker

    q records for the channel   result
    m1, m2                      correct
    m1                          m2 is missing
    m1, m2, m3                  m3 is a *phantom*
    m2, m1                      out of order, if the algorithm needs FIFO channels

Names of messages may repeat, so the two lists are compared by how often each name occurs. If all
counts agree, they can differ only in order, which is compared last. If a channel's state gives only
an amount, such as money in transit, it is compared with the sum of what arrived.

The two kinds of error need different evidence. A message that was seen to arrive is missing from
the state whatever else the log lacks. But a phantom may be a real message that was not logged, so
it is a violation only if both ends appear to log all messages (`s.whole`). A case also stays
undecided if the state may use other names for the messages, or if rounding may explain an amount.

Read `compare_channel_states` first. `s` holds the run's events, and `c` has one row per snapshot
and channel, with the positions of the events about it. `forbid` reports the rows that break a rule,
and leaves those under `doubt` undecided.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.answers import MAYBE, NO
from tracekit.checks.rules.rule import Finding
from tracekit.checks.snapshot.amounts import MAY_BE_ROUNDED, Amounts
from tracekit.checks.snapshot.reading import Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels, Pairs
from tracekit.checks.snapshot.violations import forbid

MAY_USE_OTHER_NAMES = Statement(
    Why.AMBIGUOUS, "the channel's state may list messages by other names (snapshot.item)"
)
MAY_LACK_MESSAGE = Statement(Why.EVENTS_MISSING, "a message that was not recorded may explain it")


def with_listed_messages(s: Snapshots, c: Channels) -> Channels:
    """The channels whose recorded state lists its messages."""
    c = c[c.channel_recorded < UNRECORDED]
    return c[s.sizes(c.channel_recorded) >= 0]


def compare_channel_sums(s: Snapshots, c: Channels) -> Iterator[Finding]:
    """Checks the channel states that give only an amount.

    The amount must be the sum of what arrived between the recording and the marker.
    """
    amounts = s.execution.derive(Amounts)
    value, stated = amounts.recorded
    c = c[stated[c.channel_recorded] & amounts.is_carried.all()]
    channel, message = s.received_between(c, c.receiver_recorded, c.marker_received)
    arrived = np.zeros(len(c), np.int64)
    recorded = value[c.channel_recorded]
    np.add.at(arrived, channel, amounts.carried[message])
    is_equal = amounts.is_zero(recorded - arrived, np.bincount(channel, minlength=len(c)) + 1)
    is_wrong = is_equal == NO
    is_close = is_equal == MAYBE
    why = Statement(Why.AMBIGUOUS, f"its amount is not quite what arrived, but {MAY_BE_ROUNDED}")
    yield Finding(int((~is_close).sum()), undecided=c.channel_recorded[is_close], why=why)

    # Find the receipt of a message that was evidently left out. `forbid` shows events by column, so
    # the column `went_on` is borrowed for it.
    shortfall = (arrived - recorded)[channel]
    is_left_out = (amounts.carried[message] == shortfall) | (recorded[channel] == 0)
    left_out = np.full(len(c), UNRECORDED)
    np.minimum.at(left_out, channel[is_left_out], s.computation.received[message[is_left_out]])
    c = replace(c, went_on=left_out)

    for anomaly, broken, doubt in (
        ("message-missing-in-channel", is_wrong & (recorded < arrived), False),
        ("phantom-message-in-channel", is_wrong & (recorded > arrived), ~s.whole(c)),
    ):
        yield forbid(
            s,
            c,
            anomaly,
            "{q} recorded {recorded} in the channel from {p} for snapshot {s}, "
            "but {arrived} arrived between the recording of its state and the marker.",
            "receiver_recorded went_on marker_received channel_recorded",
            broken,
            doubt=doubt,
            why=MAY_LACK_MESSAGE,
            certain=False,
            amounts={"recorded": recorded, "arrived": arrived},
        )


class Differences:
    """How the lists of some channel states differ from the messages that were in the channels.

    Attributes
    ----------
    omitted: the messages that a state lacks.
    has_phantom: which states list a message that was not in the channel.
    has_unknown_name: which of those list a name that no recorded message has.
    may_use_other_names: where the difference may be only one of naming.
    is_reordered: which states list the right messages in another order.
    """

    def __init__(self, s: Snapshots, c: Channels, in_transit: Pairs) -> None:
        # One row for each message that was in transit, then one for each that a state lists.
        actual_channel, message = in_transit
        actual_names = s.names_of(s.computation[message])
        listed_channel = np.repeat(np.arange(len(c)), np.maximum(s.sizes(c.channel_recorded), 0))
        listed_names = s.listed_names(c.channel_recorded)
        channel = concat(actual_channel, listed_channel)
        names = pa.concat_arrays([actual_names, listed_names])
        name_code = pc.fill_null(names.dictionary_encode().indices, -1).to_numpy().astype(np.int64)
        is_actual = np.arange(len(names)) < len(actual_names)

        def channels_with(rows: Bool | Int64) -> Bool:
            return isin(np.arange(len(c)), channel[rows])

        # Names may repeat, so compare how often each occurs in a channel.
        key = factorize(channel * (len(names) + 1) + name_code)[1]
        times_actual = np.bincount(key[is_actual], minlength=len(names))
        times_listed = np.bincount(key[~is_actual], minlength=len(names))
        shortfall = (times_actual - times_listed)[key]
        is_omitted = is_actual & (shortfall > 0)
        is_phantom = ~is_actual & (shortfall < 0)
        self.omitted: Pairs = channel[is_omitted], message[is_omitted[: len(message)]]
        self.has_phantom = channels_with(is_phantom)
        self._phantoms = names.filter(pa.array(is_phantom))
        self._phantom_channel = channel[is_phantom]

        # A mismatch may be only one of naming: an omitted message has no name, or the state lists a
        # name that no recorded message has.
        is_nameless = concat(~s.has_name(s.computation[message]), np.full(len(listed_names), False))
        is_unknown = is_phantom.copy()
        is_unknown[is_phantom] = ~s.is_known_name(self._phantoms)
        self.has_unknown_name = channels_with(is_unknown)
        self.may_use_other_names = channels_with(is_omitted & is_nameless)
        if is_unknown.any():
            self.may_use_other_names |= self.has_unknown_name & ~s.lists_names[c.receiver]

        # Where both sides have the same messages, their rows pair up one by one.
        same_messages = ~channels_with(is_omitted | is_phantom)[channel]
        actual = np.flatnonzero(same_messages & is_actual)
        listed = np.flatnonzero(same_messages & ~is_actual)
        self.is_reordered = channels_with(actual[name_code[actual] != name_code[listed]])

    def phantom_names(self, number: int) -> list[str]:
        """Returns the names that one channel's state lists wrongly."""
        phantoms = self._phantoms.filter(pa.array(self._phantom_channel == number))
        return list(phantoms.unique().to_pylist())


def compare_channel_states(
    s: Snapshots, c: Channels, in_transit: Pairs, definition: str, reordered: str = ""
) -> Iterator[Finding]:
    """Checks that the recorded state of each channel lists exactly the messages that were in it.

    in_transit: the messages that were in the channels.
    definition: a sentence that says which messages those are.
    reordered: the summary of a wrong order, if order matters.
    """
    differences = Differences(s, c, in_transit)
    witness = "sent receiver_recorded received marker_received channel_recorded"
    yield forbid(
        s,
        c,
        "message-missing-in-channel",
        "{q} left {messages} out of the channel from {p} for snapshot {s}. " + definition,
        witness,
        differences.omitted,
        doubt=differences.may_use_other_names,
        by_loss=True,
        why=MAY_USE_OTHER_NAMES,
    )
    yield forbid(
        s,
        c,
        "phantom-message-in-channel",
        "{q} recorded {messages} in the channel from {p} for snapshot {s}, "
        "but {they_were} not in that channel. " + definition,
        witness,
        differences.has_phantom,
        certain=False,
        names=differences.phantom_names,
        doubt=differences.may_use_other_names | ~s.whole(c),
        why=MAY_LACK_MESSAGE,
    )

    if reordered:
        broken = differences.is_reordered
        yield forbid(s, c, "channel-out-of-order", reordered, witness, broken, names=s.names_in(c))
