"""Splitters for the checks of messages: channels, delays and physical clocks.

Windows keep whole messages, with all their sends and receives. They forget delivered messages after
the horizon, and all but the newest undelivered ones. A receive whose send is forgotten makes the
checks unknown.
"""

import numpy as np

from tracekit.analysis.parts.splitter import (
    Carry,
    Forgotten,
    Labels,
    Partitioner,
    Splitter,
    Window,
    Windower,
    labels_of,
    last_of_each,
)
from tracekit.analysis.parts.splitters.choosing import columns, has_ids
from tracekit.base.arrays import Bool, Int64, mask_of, order_by
from tracekit.checks.channel.rules import Channels
from tracekit.trace.schema import Kind
from tracekit.trace.trace import SAME_LINE, Trace

# How many undelivered messages are kept. Older ones count as lost, so that the kept rows do not
# grow for ever.
IN_FLIGHT_PER_HORIZON = 2
MIN_IN_FLIGHT = 1000
SEND = Forgotten("the send of its message")


def mask(window: Window, *rows: Int64) -> Bool:
    """Turns rows into a mask."""
    return mask_of(np.concatenate(rows), len(window.new))


def with_messages(window: Window, chosen: Bool) -> Bool:
    """Adds all sends and receives of the messages that the chosen rows belong to."""
    identity = window.execution.messages.identity
    wanted = mask_of(identity[chosen], int(identity.max(initial=-1)) + 2)
    wanted[-1] = False  # The rows without an id.
    return chosen | wanted[identity]


def in_flight(window: Window) -> Bool:
    """The newest sends that have not been received."""
    most = max(MIN_IN_FLIGHT, IN_FLIGHT_PER_HORIZON * int(np.count_nonzero(window.recent)))
    return mask(window, window.execution.messages.undelivered[-most:])


def beyond(window: Window, rows: Bool) -> Bool:
    """These rows, unless the window is the whole run and so nothing lies outside it."""
    return rows & (window.forgot or not window.final)


def without_send(window: Window) -> Bool:
    """The receives whose send may be in another window.

    Every cycle of messages that spans windows has one.
    """
    return beyond(window, mask(window, window.execution.messages.orphans))


def _carry(window: Window) -> Carry:
    execution = window.execution
    messages = window.execution.messages
    declared = execution.trace.run.channels
    keep = window.recent | in_flight(window)
    unsettled = None
    if declared.get("fifo"):
        keep |= _newest_received(window)
    if declared.get("reliable"):  # Each send needs a receive, which may also be listed before it.
        unsettled = mask(window, messages.undelivered)
        keep |= unsettled | mask(window, messages.orphans)
    return Carry(with_messages(window, keep), unsettled, {SEND: without_send(window)})


def _newest_received(window: Window) -> Bool:
    """On each channel, the receipt of the message that was sent last.

    Any older one that still arrives is overtaken.
    """
    execution = window.execution
    process = window.execution.trace.process
    receipts = execution.derive(Channels).first_receipts()
    receipts = receipts[order_by(execution.program_order.index[receipts.send])]
    newest = last_of_each(
        np.ones(len(receipts), np.bool_), process[receipts.send], process[receipts.at]
    )
    return mask(window, receipts.at[newest])


def _sends_and_receives(chunk: Trace) -> Bool:
    return chunk.is_kind(Kind.SEND, Kind.RECEIVE)


CONTENTS = columns("*.message_*")
STAMPS = columns("lamport", "vclock", "carried.*", "hlc.*", SAME_LINE)

SPLITTERS = (
    Windower(
        "by time, with the messages in flight",
        ("channel.*",),
        _sends_and_receives,
        CONTENTS,
        lambda sample: has_ids(sample.trace),
        carry=_carry,
        forgets_messages=True,
    ),
    # It finds what windows have forgotten, but cannot see that several messages form a cycle.
    Partitioner(
        "by message",
        ("channel.delivery",),
        _sends_and_receives,
        CONTENTS,
        lambda sample: has_ids(sample.trace),
        proves=False,
        label=lambda chunk, final: Labels(labels_of(chunk, "message")),
    ),
    Splitter(
        "in one part, using only the messages",
        ("channel.*",),
        lambda chunk: _sends_and_receives(chunk) | chunk.is_kind(Kind.FAULT),
        CONTENTS,
    ),
    Splitter(
        "in one part, using only timestamps and messages", ("channel.causal-order",), columns=STAMPS
    ),
    Splitter(
        "in one part, using only times and messages",
        ("clock.physical", "timing.synchrony"),
        columns=CONTENTS,
    ),
    Splitter(
        "in one part, using only times, messages and faults",
        ("theory.system-model",),
        columns=columns("fault.*"),
    ),
)
