"""Recognizes a multicast that is logged as one send for each addressee.

All those sends are one event.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, mask_of, order_by
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace


def find_copies(trace: Trace, rows: Int64, before: Int64) -> tuple[Int64, Int64]:
    """Returns the sends that continue a multicast, and for each the first send of that multicast.

    O(k log k).

    A send continues one if it directly follows a send with the same name, and has a new addressee.

    rows, before: the events that have the same timestamp or message id as their process's previous
        one, and that one.
    """
    peer = trace.get("peer")
    if peer is None:
        return rows[:0], rows[:0]
    is_alike = _are_alike(trace, rows, before) & peer.has(rows) & peer.has(before)
    rows = rows[is_alike]
    before = before[is_alike]
    order = order_by(trace.process[rows], trace.seq[rows])
    rows = rows[order]
    before = before[order]

    begins = before != concat(-1, rows)[:-1]
    firsts = before[begins]
    multicast = np.cumsum(begins) - 1
    addressed = combine_codes(
        concat(np.arange(len(firsts)), multicast), peer.array[concat(firsts, rows)]
    )
    is_new = _is_first(addressed)[len(firsts) :]
    return rows[is_new], firsts[multicast[is_new]]


def find_possible_copies(trace: Trace, rows: Int64, before: Int64) -> Int64:
    """Returns the sends that would continue a multicast if their addressees differed.

    The log does not say whether they do.

    Different message ids show that they are different sends. The parameters are those of
    `find_copies`.
    """
    is_possible = _are_alike(trace, rows, before)
    peer = trace.get("peer")
    if peer is not None:
        is_possible &= ~(peer.has(rows) & peer.has(before))
    message = trace.get("message")
    if message is not None:
        is_possible &= ~message.differs(rows, before)
    return rows[is_possible]


def _are_alike(trace: Trace, rows: Int64, others: Int64) -> Bool:
    """Whether each row and its counterpart are sends with the same name, or without one."""
    are_alike: Bool = (trace.kind[rows] == Kind.SEND) & (trace.kind[others] == Kind.SEND)
    name = trace.get("name")
    if name is not None:
        are_alike &= (name.has(rows) == name.has(others)) & ~name.differs(rows, others)
    return are_alike


def _is_first(codes: Int64) -> Bool:
    return mask_of(np.unique(codes, return_index=True)[1], len(codes))
