"""Messages in flight, which have been sent but not yet received."""

import numpy as np

from tracekit.base.arrays import Int64, mask_of, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.order.happens_before import HappensBefore
from tracekit.order.messages.matching import Messages, Origin
from tracekit.trace.schema import Kind


@immutable
class Flights:
    """Every message with a recorded send, once for each receiver.

    Attributes
    ----------
    sends: int64, shape (m,): the row of the send.
    receives: int64, shape (m,): the row of the receiver's first receive; -1 if the message never
        arrived.
    receivers: int64, shape (m,): the receiving process; -1 if the message never arrived and names
        none.
    doubt: why the list may be incomplete or wrong; empty if it is certain.
    """

    sends: Int64
    receives: Int64
    receivers: Int64
    doubt: str


def flights(order: HappensBefore) -> Flights:
    """Lists the messages. O(n), or O(m log m) for duplicates.

    A message that a process resends with the same id to the same receiver counts once, from its
    first send to its first receive.
    """
    trace = order.trace
    messages = order.messages
    arrived = messages.send_of >= 0
    arrived[messages.repeated] = False
    receives = np.flatnonzero(arrived)
    joined = mask_of(messages.send_of[messages.send_of >= 0], len(trace))
    lost = np.flatnonzero((trace.kind == Kind.SEND) & ~joined)
    peer = trace.get("peer")
    if peer is None:
        to = np.full(len(trace), -1, np.int64)
    else:
        to = trace.process_codes(peer).astype(np.int64)

    lost = np.setdiff1d(lost, _sent_again(order, to), assume_unique=True)
    return Flights(
        np.concatenate([messages.send_of[receives], lost]),
        np.concatenate([receives, np.full(len(lost), -1)]),
        np.concatenate(
            [trace.process[receives].astype(np.int64), np.where(to[lost] >= 0, to[lost], -1)]
        ),
        _doubt(order, messages),
    )


def _sent_again(order: HappensBefore, to: Int64) -> Int64:
    """The rows of sends that repeat an earlier send with the same id, sender and receiver."""
    messages = order.messages
    process = order.trace.process
    rows = messages.sends
    times = np.bincount(messages.identity[rows], minlength=1)
    rows = rows[times[messages.identity[rows]] > 1]

    # Sorted like this, a repeated send directly follows the one that it repeats.
    rows = rows[
        order_by(messages.identity[rows], process[rows], to[rows], order.program.index[rows])
    ]
    first = rows[:-1]
    second = rows[1:]
    same = messages.identity[first] == messages.identity[second]
    again: Int64 = second[same & (process[first] == process[second]) & (to[first] == to[second])]
    return again


def _doubt(order: HappensBefore, messages: Messages) -> str:
    kind = order.trace.kind
    ends = (kind == Kind.SEND) | (kind == Kind.RECEIVE)
    if order.recovered is not None:
        why = "messages in flight cannot be counted without message ids"
        return Statement(Why.FIELD_MISSING, why) if ends.any() else ""
    if len(messages.ambiguous):
        first = order.trace.event(int(messages.ambiguous[0]))
        count = len(messages.ambiguous)
        return Statement(
            Why.AMBIGUOUS,
            f"{count:,} receives have a message id that several processes sent (first: {first})",
        )
    if messages.origin is Origin.DECLARED:
        nameless = np.flatnonzero(ends & (messages.identity < 0))
    else:
        nameless = np.flatnonzero((kind == Kind.RECEIVE) & (messages.send_of < 0))
    if len(nameless):
        first = order.trace.event(int(nameless[0]))
        return Statement(
            Why.FIELD_MISSING,
            f"{len(nameless):,} sends or receives have no message id (first: {first})",
        )
    return ""
