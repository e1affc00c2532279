"""Compares the recorded state of each channel with the messages that were really in it."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, factorize, isin
from tracekit.base.statements import Statement, Why
from tracekit.checks.rules.rule import Finding
from tracekit.checks.snapshot.amounts import Amounts
from tracekit.checks.snapshot.reading import Snapshots
from tracekit.checks.snapshot.traffic import UNRECORDED, Channels, Pairs
from tracekit.checks.snapshot.violations import forbid


def with_listed_messages(s: Snapshots, c: Channels) -> Channels:
    """The channels whose recorded state lists its messages."""
    c = c[c.channel_recorded < UNRECORDED]
    return c[s.sizes(c.channel_recorded) >= 0]


def compare_channel_sums(s: Snapshots, c: Channels) -> Iterator[Finding]:
    """A channel state that gives only an amount has the sum of what arrived between the recording
    and the marker.
    """
    amounts = s.execution.derive(Amounts)
    value, stated = amounts.recorded
    c = c[stated[c.channel_recorded] & amounts.is_carried.all()]
    channel, message = s.received_between(c, c.receiver_recorded, c.marker_received)
    arrived = np.zeros(len(c), np.int64)
    recorded = value[c.channel_recorded]
    np.add.at(arrived, channel, amounts.carried[message])
    for anomaly, broken, doubt in (
        ("message-missing-in-channel", recorded < arrived, False),
        ("phantom-message-in-channel", recorded > arrived, ~s.whole(c)),
    ):
        yield forbid(
            s,
            c,
            anomaly,
            "{q} recorded {recorded} in the channel from {p} for snapshot {s}, "
            "but {arrived} arrived between the recording of its state and the marker.",
            "receiver_recorded marker_received channel_recorded",
            broken,
            doubt=doubt,
            why=Statement(Why.EVENTS_MISSING, "a message that was not recorded may explain it"),
            certain=False,
            numbers={"recorded": recorded, "arrived": arrived},
        )


def compare_channel_states(
    s: Snapshots, c: Channels, there: Pairs, which: str, reordered: str = ""
) -> Iterator[Finding]:
    """The recorded state of each channel has exactly the messages that were in it.

    there: the messages that were in the channels.
    which: a sentence that says which messages those are.
    reordered: the summary of a wrong order, if order matters.
    """
    channel, message = there
    present = s.names_of(s.computation[message])
    listed = s.listed_names(c.channel_recorded)
    # The messages that were there come first, then those that are listed.
    names = pa.concat_arrays([present, listed])
    was_there = np.arange(len(present) + len(listed)) < len(present)
    of = np.append(channel, np.repeat(np.arange(len(c)), s.sizes(c.channel_recorded)))
    code = pc.fill_null(names.dictionary_encode().indices, -1).to_numpy().astype(np.int64)
    alike = factorize(of * (len(code) + 1) + code)[1]
    missed = np.bincount(alike[was_there], minlength=len(code)) - np.bincount(
        alike[~was_there], minlength=len(code)
    )
    lacking = was_there & (missed[alike] > 0)
    added = ~was_there & (missed[alike] < 0)

    def some(chosen: Bool) -> Bool:
        """Which channels have any of these messages."""
        return isin(np.arange(len(c)), of[chosen])

    # A process that lists messages under unknown names may mean recorded ones.
    unknown = added.copy()
    nameless = np.append(~s.has_name(s.computation[message]), np.full(len(listed), False))
    unknown[added] = ~s.is_known_name(names.filter(pa.array(added)))
    unclear = some(lacking & nameless)
    if unknown.any():
        unclear |= some(unknown) & ~s.lists_names[c.receiver]
    shown = "sent receiver_recorded received marker_received channel_recorded"
    yield forbid(
        s,
        c,
        "message-missing-in-channel",
        f"{{q}} left {{messages}} out of the channel from {{p}} for snapshot {{s}}. {which}",
        shown,
        (of[lacking], message[lacking[: len(message)]]),
        doubt=unclear,
        by_loss=True,
        why=Statement(
            Why.AMBIGUOUS, "the channel's state may list messages by other names (snapshot.item)"
        ),
    )
    yield forbid(
        s,
        c,
        "phantom-message-in-channel",
        "{q} recorded {messages} in the channel from {p} for snapshot {s}, "
        f"but {{they_were}} not in that channel. {which}",
        shown,
        some(added),
        certain=False,
        names=lambda i: names.filter(pa.array(added & (of == i))).unique().to_pylist(),
        doubt=unclear | ~s.whole(c),
        why=Statement(Why.EVENTS_MISSING, "a message that was not recorded may explain it"),
    )
    if reordered:
        compared = ~(some(lacking) | some(added))[of]
        here = np.flatnonzero(compared & was_there)
        there_too = np.flatnonzero(compared & ~was_there)
        moved = isin(np.arange(len(c)), of[here[code[here] != code[there_too]]])
        yield forbid(s, c, "channel-out-of-order", reordered, shown, moved, names=s.names_in(c))
