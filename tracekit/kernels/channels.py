"""Loops over messages, channel by channel."""

from __future__ import annotations

from tracekit.base.arrays import Int64
from tracekit.kernels.engine import kernel


@kernel
def overtaken(channel: Int64, sent: Int64, last_out: Int64, before_out: Int64) -> None:
    """Which messages arrived after one of their channel that was sent later. O(messages).

    channel, sent: for messages in the order in which their receiver took them, the channel and when they were sent.
    last_out: of each channel the message, among those that arrived, that was sent last; before_out: the one that
    overtook each; both -1 on entry.
    """
    for i in range(len(channel)):
        last = last_out[channel[i]]
        if last >= 0 and sent[last] > sent[i]:
            before_out[i] = last
        else:
            last_out[channel[i]] = i
