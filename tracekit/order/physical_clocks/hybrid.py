"""Validates hybrid logical clocks against happens-before. They are never used as evidence of order.

A timestamp is a pair (l, c), compared lexicographically. l is the largest physical time that the
process has heard of, and c counts the events that share it (Kulkarni, Demirbas, Madappa, Avva and
Leone, "Logical Physical Clocks", OPODIS 2014).
"""

from enum import IntEnum

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.order.happens_before import HappensBefore
from tracekit.trace.schema import Kind


class HybridError(IntEnum):
    """What is wrong with a hybrid timestamp."""

    NONE = 0
    NOT_LATER = 1
    """The timestamp is not larger than its process's previous one, or than its sender's."""
    BEHIND_CLOCK = 2
    """l is smaller than the process's own physical reading at the event."""
    AHEAD = 3
    """l exceeds that reading and every earlier l, so no clock has shown it."""
    WRONG_COUNT = 4
    """c is wrong. It must be one more than the largest earlier c with the same l, or 0 for a new
    l."""


def largest_causes(order: HappensBefore, physical: Int64, logical: Int64, present: Bool) -> Int64:
    """The row with the largest timestamp among each event's predecessor and senders, or -1.

    The result has shape (n,).

    O(n), plus O(edges log edges) if events can have several senders.

    Parameters
    ----------
    physical, logical: shape (n,): the parts l and c of each timestamp.
    present: shape (n,): which events have a timestamp. Other events, and faults, are skipped.
    """
    trace = order.trace
    program = order.program
    present = present & (trace.kind != Kind.FAULT)
    rows = program.rows[present[program.rows]]
    same = trace.process[rows[1:]] == trace.process[rows[:-1]]
    cause = np.full(len(trace), -1, np.int64)
    cause[rows[1:][same]] = rows[:-1][same]
    edges = order.edges()
    both = present[edges.sources] & present[edges.targets]
    sources = edges.sources[both]
    targets = edges.targets[both]
    if order.recovered is not None:
        by_target = order_by(targets, physical[sources], logical[sources])
        last = np.flatnonzero(np.diff(targets[by_target], append=-1))
        sources = sources[by_target[last]]
        targets = targets[by_target[last]]

    here = cause[targets]
    larger = (here < 0) | _less(physical, logical, here, sources)
    cause[targets[larger]] = sources[larger]
    return cause


def _less(physical: Int64, logical: Int64, first: Int64, second: Int64) -> Bool:
    """Whether the timestamps of some rows are smaller than those of others."""
    l1 = physical[first]
    l2 = physical[second]
    less: Bool = (l1 < l2) | ((l1 == l2) & (logical[first] < logical[second]))
    return less


def hybrid_errors(
    cause: Int64, physical: Int64, logical: Int64, present: Bool, reading: Int64, readable: Bool
) -> NDArray[np.int8]:
    """Shape (n,): the first `HybridError` that applies to each event's timestamp. O(n).

    An event is compared only with its largest cause, so each error is reported where it arises. A
    process's first timestamp may have any count.

    Parameters
    ----------
    cause: shape (n,): the result of `largest_causes`.
    physical, logical, present: shape (n,): as for `largest_causes`, with l in the unit of
        `reading`.
    reading, readable: shape (n,): the process's physical clock at each event, and whether it is
        known.
    """
    errors = np.zeros(len(present), np.int8)
    has = present & (cause >= 0)
    readable = present & readable
    l_before = physical[cause]
    c_before = logical[cause]
    stayed = physical == l_before
    errors[has & (logical != np.where(stayed, c_before + 1, 0))] = HybridError.WRONG_COUNT
    errors[present & (logical < 0)] = HybridError.WRONG_COUNT
    errors[has & readable & (physical > np.maximum(l_before, reading))] = HybridError.AHEAD
    errors[readable & (physical < reading)] = HybridError.BEHIND_CLOCK
    errors[has & ((physical < l_before) | (stayed & (logical <= c_before)))] = HybridError.NOT_LATER
    return errors
