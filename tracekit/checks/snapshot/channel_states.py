"""What processes recorded as the states of channels, against the messages that were in these channels."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, factorize, isin
from tracekit.checks.snapshot.breaches import forbid
from tracekit.checks.snapshot.reading import Snapshots
from tracekit.checks.snapshot.traffic import NEVER, Channels, Pairs
from tracekit.rules.rule import Finding


def listing(s: Snapshots, c: Channels) -> Channels:
    """Channels whose recorded states list their messages."""
    c = c[c.channel_recorded < NEVER]
    return c[s.sizes(c.channel_recorded) >= 0]


def as_recorded(s: Snapshots, c: Channels, there: Pairs, which: str, reordered: str = "") -> Iterator[Finding]:
    """The recorded state of each channel has the messages that were in it, and no others.

    there: what was in the channels; which: says which messages that are. reordered: a sentence, where order matters.
    """
    channel, message = there
    called, listed = s.called(s.computation[message]), s.listed_names(c.channel_recorded)
    # First the messages that were there, then those that are listed
    names, was_there = pa.concat_arrays([called, listed]), np.arange(len(called) + len(listed)) < len(called)
    of = np.append(channel, np.repeat(np.arange(len(c)), s.sizes(c.channel_recorded)))
    code = pc.fill_null(names.dictionary_encode().indices, -1).to_numpy().astype(np.int64)
    alike = factorize(of * (len(code) + 1) + code)[1]
    missed = np.bincount(alike[was_there], minlength=len(code)) - np.bincount(alike[~was_there], minlength=len(code))
    lacking, added = was_there & (missed[alike] > 0), ~was_there & (missed[alike] < 0)

    def some(chosen: Bool) -> Bool:
        """Which channels have any of these messages."""
        return isin(np.arange(len(c)), of[chosen])

    # A process that lists messages by unknown names may mean recorded ones
    strange, nameless = added.copy(), np.append(~s.has_name(s.computation[message]), np.full(len(listed), False))
    strange[added] = ~s.is_called(names.filter(pa.array(added)))
    unclear = some(lacking & nameless)
    if strange.any():
        unclear |= some(strange) & ~s.lists_names[c.receiver]
    shown = "sent receiver_recorded received marker_received channel_recorded"
    yield forbid(
        s, c, "message-missing-in-channel",
        f"{{q}} left {{messages}} out of the channel from {{p}} for snapshot {{s}}. {which}", shown,
        (of[lacking], message[lacking[: len(message)]]), doubt=unclear,
        why="the channel's state may list messages by other names (snapshot.item)",
    )  # fmt: skip
    yield forbid(
        s, c, "phantom-message-in-channel",
        f"{{q}} recorded {{messages}} in the channel from {{p}} for snapshot {{s}}, but {{they_were}} not there. "
        f"{which}", shown, some(added), certain=False,
        names=lambda i: names.filter(pa.array(added & (of == i))).unique().to_pylist(),
        doubt=unclear | ~s.whole(c), why="a message that was not recorded may explain it",
    )  # fmt: skip
    if reordered:
        compared = ~(some(lacking) | some(added))[of]
        here, there_too = np.flatnonzero(compared & was_there), np.flatnonzero(compared & ~was_there)
        moved = isin(np.arange(len(c)), of[here[code[here] != code[there_too]]])
        yield forbid(s, c, "channel-out-of-order", reordered, shown, moved, names=s.names_in(c))
