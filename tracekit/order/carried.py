"""Finds a receive's send by the timestamp that its message carried, in logs without message ids."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.trace.vectors import as_matrix

# The codes of a peer that is not recorded, and of one that is not in the trace.
NOBODY = -1
UNKNOWN = -2
MOST = 0.9
"""The share of receives that some send must fit. If fewer do, logs are missing or sends record
another timestamp than they carry. An equal timestamp may then be a coincidence."""


def find_sends(trace: Trace) -> Int64 | None:
    """Shape (n,): the only send that fits each receive, or -1.

    None if timestamps identify no send. O(m log m).
    """
    stamped = _vector_codes(trace) or _lamport_codes(trace)
    if stamped is None:
        return None
    sends, receives, stamp = stamped
    column = trace.get("peer")
    if column is None:
        peer = np.full(len(trace), NOBODY)
    else:
        peer = trace.process_codes(column).astype(np.int64)
    receives = receives[peer[receives] != UNKNOWN]
    fitting, row_sum = _fitting_sends(trace.process.astype(np.int64), peer, stamp, sends, receives)
    is_unique = fitting == 1
    if not is_unique.any() or np.count_nonzero(fitting) < MOST * len(receives):
        return None
    send_of = np.full(len(trace), -1, np.int64)
    send_of[receives[is_unique]] = row_sum[is_unique]
    return send_of


def _lamport_codes(trace: Trace) -> tuple[Int64, Int64, Int64] | None:
    """The rows of the sends and of the receives that have a message's timestamp.

    It also returns that timestamp by row.
    """
    own = trace.get("lamport")
    carried = trace.get("carried.lamport")
    if own is None or carried is None or carried.texts is not None:
        return None
    sends, receives = _ends(trace, own.filled, carried.filled)
    stamp = own.array.astype(np.int64)
    stamp[receives] = carried.array[receives]
    return sends, receives, stamp


def _vector_codes(trace: Trace) -> tuple[Int64, Int64, Int64] | None:
    """Like `_lamport_codes`, with one number for each distinct vector."""
    own = trace.lists("vclock")
    carried = trace.lists("carried.vclock")
    if own is None or carried is None or not trace.components:
        return None
    sends, receives = _ends(trace, own.filled, carried.filled)
    vectors = np.concatenate(
        [as_matrix(own, sends, trace.components), as_matrix(carried, receives, trace.components)]
    )
    stamp = np.zeros(len(trace), np.int64)
    stamp[np.append(sends, receives)] = combine_codes(*vectors.T)
    return sends, receives, stamp


def _ends(trace: Trace, has_own: Bool, has_carried: Bool) -> tuple[Int64, Int64]:
    return np.flatnonzero(trace.is_kind(Kind.SEND) & has_own), np.flatnonzero(
        trace.is_kind(Kind.RECEIVE) & has_carried
    )


def _fitting_sends(
    process: Int64, peer: Int64, stamp: Int64, sends: Int64, receives: Int64
) -> Int64:
    """Shape (2, receives): how many sends fit each receive, and the sum of their rows.

    A send fits if it has the timestamp, and the recorded ends agree. A process sends to itself only
    if an end says so.
    """

    def tally(addressee: Int64, sender: Int64 | None = None) -> Int64:
        keys = [np.append(stamp[sends], stamp[receives]), np.append(peer[sends], addressee)]
        if sender is not None:
            keys.append(np.append(process[sends], sender))
        distinct, code = factorize(combine_codes(*keys))
        of_sends = code[: len(sends)]
        of_receives = code[len(sends) :]
        totals = [np.bincount(of_sends, weights, len(distinct)) for weights in (None, sends)]
        return np.array(totals, np.int64)[:, of_receives]

    receiver = process[receives]
    sender = peer[receives]
    anyone = np.full(len(receives), NOBODY)
    from_named = tally(receiver, sender) + tally(anyone, sender)
    from_any = tally(receiver) + tally(anyone) - tally(anyone, receiver)
    return np.where(sender == NOBODY, from_any, from_named)
