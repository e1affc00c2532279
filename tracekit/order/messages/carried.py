"""Finds a receive's send by the timestamp that its message carried, in logs without message ids."""

import numpy as np

from tracekit.base.arrays import Int64, combine_codes, concat, factorize
from tracekit.order.messages.fitting import ABSENT, STRANGER, Fits, read_ends
from tracekit.trace.building.vectors import as_matrix, require_room
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

MOST = 0.9
"""The share of receives that some send must fit. If fewer do, logs are missing or sends record
another timestamp than they carry. An equal timestamp may then be a coincidence."""


def find_sends(trace: Trace) -> Int64 | None:
    """Shape (n,): the only send that fits each receive, or -1.

    None if timestamps identify no send. O(m log m).
    """
    stamp = read_stamps(trace)
    if stamp is None:
        return None
    sender, receiver = read_ends(trace)
    sends = np.flatnonzero(trace.is_kind(Kind.SEND) & (stamp != ABSENT))
    receives = np.flatnonzero(
        trace.is_kind(Kind.RECEIVE) & (stamp != ABSENT) & (sender != STRANGER)
    )
    fits = Fits.of([stamp, sender, receiver], sends, receives)
    fitting = fits.counts.copy()
    row_sum = fits.sum_rows()

    # A process sends to itself only if an end says so.
    from_anyone = sender[receives] == ABSENT
    to_anyone = sends[receiver[sends] == ABSENT]
    own = Fits.of([stamp, trace.process.astype(np.int64)], to_anyone, receives[from_anyone])
    fitting[from_anyone] -= own.counts
    row_sum[from_anyone] -= own.sum_rows()

    is_unique = fitting == 1
    if not is_unique.any() or np.count_nonzero(fitting) < MOST * len(receives):
        return None
    send_of = np.full(len(trace), -1, np.int64)
    send_of[receives[is_unique]] = row_sum[is_unique]
    return send_of


def read_stamps(trace: Trace) -> Int64 | None:
    """Shape (n,): a code for the timestamp of each row's message, or `ABSENT`.

    None if no carried timestamps are recorded.
    """
    for name in ("vclock", "lamport") if trace.components else ("lamport",):
        own = trace.columns.get(name)
        carried = trace.columns.get(f"carried.{name}")
        if own is None or carried is None:
            continue
        sends = np.flatnonzero(trace.is_kind(Kind.SEND) & own.filled)
        receives = np.flatnonzero(trace.is_kind(Kind.RECEIVE) & carried.filled)
        if isinstance(own, ListColumn) and isinstance(carried, ListColumn):
            clocks = len(sends) + len(receives)
            # The matrices are held twice, at 8 bytes a cell.
            require_room(16 * clocks * trace.components, clocks, trace.components, trace.path)
            sent = as_matrix(own, sends, trace.components)
            received = as_matrix(carried, receives, trace.components)
            values = combine_codes(*np.concatenate([sent, received]).T)
        elif isinstance(own, Column) and isinstance(carried, Column) and carried.texts is None:
            values = concat(own.array[sends], carried.array[receives])
        else:
            continue
        stamp = np.full(len(trace), ABSENT, np.int64)
        stamp[concat(sends, receives)] = factorize(values)[1]
        return stamp
    return None
