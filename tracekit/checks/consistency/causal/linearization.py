"""A shortcut for linearizable stores: one order of all operations satisfies every session model.

The times only suggest an order. It counts if it keeps each session's order and every read returns
the latest write, so wrong clocks can make the shortcut fail but never make it pass.
"""

import numpy as np

from tracekit.base.arrays import Int64, concat, inverse_permutation, order_by
from tracekit.checks.consistency.findings import MAX_CERTIFIED
from tracekit.checks.consistency.session_history import session_history
from tracekit.execution import Execution
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.history.sessions import INITIAL, Sessions


def has_one_order(execution: Execution) -> bool:
    """Whether the times lead to an order that explains all sessions.

    Use it through `execution.derive`. O(n log n).

    Short histories are not tried, because each check certifies those in its own way.
    """
    sessions = execution.derive(session_history).sessions
    operations = execution.operations
    if len(sessions) <= MAX_CERTIFIED:
        return False
    order = linearize(
        sessions, operations.start[sessions.operation], operations.end[sessions.operation]
    )
    return order is not None and explains(sessions, order)


def linearize(sessions: Sessions, start: Int64, end: Int64) -> Int64 | None:
    """The entries in the order of their linearization points; None if the times allow none.

    A write and its reads form a cluster (Gibbons & Korach 1997). It must be current from the
    earliest of their ends until the latest of their starts. If those come the other way round, any
    time in between will do at which no other cluster must be current.
    """
    reads = np.flatnonzero(sessions.source >= 0)
    source = sessions.source[reads]
    end = np.where(sessions.open, NEVER, end)
    if (start == BEGINNING).all() or (end[reads] < start[source]).any():
        return None

    # Each write represents its cluster.
    first_end = end.copy()
    last_start = start.copy()
    np.minimum.at(first_end, source, end[reads])
    np.maximum.at(last_start, source, start[reads])
    writes = np.flatnonzero(sessions.write)
    writes = writes[order_by(sessions.key[writes], np.minimum(first_end, last_start)[writes])]
    key = sessions.key[writes]
    first_end = first_end[writes]
    last_start = last_start[writes]
    must_last = first_end < last_start

    # A key is free once its last lasting cluster, or else its initial value, has been read.
    initial_reads = np.flatnonzero(sessions.source == INITIAL)
    initial_until = np.full(len(sessions.names), BEGINNING)
    np.maximum.at(initial_until, sessions.key[initial_reads], start[initial_reads])
    last_lasting = np.maximum.accumulate(np.where(must_last, np.arange(len(writes)), -1))
    previous = concat(-1, last_lasting[:-1])[: len(writes)]
    has_previous = (previous >= 0) & (key[previous] == key)
    free_from = np.where(has_previous, last_start[previous], initial_until[key])
    if (first_end < free_from).any():
        return None

    point = start.copy()
    point[writes] = np.maximum(np.minimum(first_end, last_start), free_from)
    point[reads] = np.maximum(start[reads], point[source])

    # At one time, clusters take turns: first the one that was current, then those that are current
    # only then.
    turn = np.zeros(len(sessions), np.int64)
    turn[writes] = 2 * (np.arange(1, len(writes) + 1) + len(writes) * must_last)
    turn[reads] = np.where(point[reads] == point[source], turn[source] + 1, 0)
    return order_by(point, turn)


def explains(sessions: Sessions, order: Int64) -> bool:
    """Whether an order of the entries keeps session order and explains every read.

    Each read must return the last write of its key before it.

    Reads whose source is unknown constrain nothing here, as in the checks themselves.
    """
    entry = np.arange(len(sessions))
    place = inverse_permutation(order)
    completed = np.maximum.accumulate(np.where(sessions.open, -1, entry))[:-1]
    is_in_same_session = completed >= sessions.starts[sessions.session[1:]]
    if (is_in_same_session & (place[completed] > place[1:])).any():
        return False
    by_key = order_by(sessions.key, place)
    key = sessions.key[by_key]
    source = sessions.source[by_key]
    last = np.maximum.accumulate(np.where(sessions.write[by_key], entry, -1))
    latest = np.where((last >= 0) & (key[last] == key), by_key[last], INITIAL)
    return bool(((source == latest) | (source < INITIAL)).all())
