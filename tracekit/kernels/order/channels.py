"""Loops over messages, channel by channel."""

from tracekit.base.arrays import Int64
from tracekit.kernels.engine import kernel


@kernel
def overtaken(channel: Int64, sent: Int64, last_out: Int64, before_out: Int64) -> None:
    """Finds the messages that arrived after a later-sent message of their channel. O(messages).

    channel, sent: the channel and send position of each message, in order of arrival.
    last_out: for each channel, the last-sent message that has arrived; -1 on entry.
    before_out: the message that overtook each one; -1 on entry.
    """
    for i in range(len(channel)):
        last = last_out[channel[i]]
        if last >= 0 and sent[last] > sent[i]:
            before_out[i] = last
        else:
            last_out[channel[i]] = i
