"""Names the messages that were never received, or received more than once.

Channels may do both, so neither is a violation. But one of each leaves the totals equal.
"""

from collections.abc import Callable

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.words import count, listed
from tracekit.order.messages.matching import Messages

MAX_NAMED = 5
RARE = 1 / 4
"""If this share of some messages or more has several receivers, they are meant to."""
NEVER = "never received"
AGAIN = "received more than once"


def name_messages(fate: str, messages: Int64, name: Callable[[int], str]) -> str:
    """Returns ``2 messages were never received: ord-7 and ord-9``, or nothing if there are none."""
    if not len(messages):
        return ""
    names = [name(message) for message in messages[:MAX_NAMED].tolist()]
    if len(messages) > MAX_NAMED:
        names.append(f"{len(messages) - MAX_NAMED:,} more")
    verb = "was" if len(messages) == 1 else "were"
    return f"{count(len(messages), 'message')} {verb} {fate}: {listed(names)}"


def describe_strays(messages: Messages) -> str:
    """Returns a remark that names them by their ids, or nothing if each message arrived once."""
    identity = messages.identity
    firsts = np.unique(identity[messages.sends], return_index=True)[1]
    sends = messages.sends[np.sort(firsts)]

    def count_for_each_send(rows: Int64) -> Int64:
        return np.bincount(identity[rows], minlength=identity.max() + 1)[identity[sends]]

    receipts = count_for_each_send(messages.receives)
    is_doubled = count_for_each_send(messages.repeated) > 0
    is_doubled |= (receipts > 1) & _is_for_any_one(messages, sends, receipts)

    _, receives_without_id = messages.nameless
    lost = sends[:0] if len(receives_without_id) else sends[receipts == 0]
    clauses = (
        name_messages(NEVER, lost, messages.name),
        name_messages(AGAIN, sends[is_doubled], messages.name),
    )
    return "; ".join(filter(None, clauses))


def _is_for_any_one(messages: Messages, sends: Int64, receipts: Int64) -> Bool:
    """Which sends seem to go to a queue: they name no receiver, and their like have only one."""
    name = messages.trace.get("name")
    peer = messages.trace.get("peer")
    kind = np.zeros(len(sends), np.int64) if name is None else name.array[sends] + 1
    is_queued: Bool = (np.bincount(kind, receipts > 1) < RARE * np.bincount(kind))[kind]
    return is_queued if peer is None else is_queued & ~peer.filled[sends]
