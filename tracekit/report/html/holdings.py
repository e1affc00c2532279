"""Locks and leases as bands in the lanes of their holders."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import isin
from tracekit.checks.lock.holdings import Holdings, decided, held
from tracekit.order.real_time import MAX_READING
from tracekit.registry import checks
from tracekit.report.html.columns import Columns
from tracekit.report.html.packing import numbers, shorten

FINE = 1000
"""A lease runs out between two events, so its ends are given in so many parts of an event's number."""


def holdings(columns: Columns) -> list[dict[str, Any]]:
    """What each process says that it held; of one that does not say, what it was granted. O(n log n)."""
    execution = columns.execution
    if not any(checks()[name].applies(execution) for name in ("lock.mutual-exclusion", "lock.lease")):
        return []
    own, granted = execution.derive(held), execution.derive(decided)
    sources = (own, own.all.sure), (granted, granted.all.sure & ~isin(granted.all.holder, own.all.holder))
    return [_packed(columns, found, wanted) for found, wanted in sources if wanted.any()]


def _packed(columns: Columns, found: Holdings, wanted: NDArray[np.bool_]) -> dict[str, Any]:
    place, last = columns.whole.place, _ends(columns, found)
    on_page = np.append(place[columns.rows], len(place))
    first = place[found.locks.rows[found.all.at]]
    start, end = np.interp([first, last], on_page, np.arange(len(on_page)))
    has_lane, has_event = found.all.holder < len(columns.trace.processes), np.ceil(start) <= end
    shown = np.flatnonzero(wanted & has_lane & has_event)
    _, example, lock = np.unique(found.all.lock[shown], return_index=True, return_inverse=True)
    return {
        "locks": [shorten(found.locks.lock_name(at), 40) for at in found.all.at[shown[example]]],
        "lock": numbers(lock),
        "holder": numbers(found.all.holder[shown]),
        "start": numbers(np.rint(start[shown] * FINE).astype(np.int64)),
        "end": numbers(np.rint(end[shown] * FINE).astype(np.int64)),
        "open": numbers(np.isinf(last[shown]).astype(np.int64)),
    }


def _ends(columns: Columns, found: Holdings) -> NDArray[np.float64]:
    """Shape (holdings,): where in `Numbering` each ends at the earliest; infinite where nothing says so."""
    place, times = columns.whole.place[found.locks.rows], columns.times
    ends, n = found.ends[found.ends.renewed < 0], len(place)
    at = np.where(ends.recorded, place[ends.at], np.inf)
    if found.time.clock == times.name:
        clock = np.maximum.accumulate(times.since(columns.whole.rows))
        expiry = np.interp(ends.early - times.origin, clock, np.arange(n), right=n)
        # Where clocks disagree, the events of the process that measures the lease decide.
        expiry = np.clip(expiry, place[ends.since], np.where(ends.until >= 0, place[ends.until], n))
        at = np.where(np.abs(ends.early) < MAX_READING, expiry, at)
    first = np.full(len(found), np.inf)
    np.minimum.at(first, ends.holding, at)
    return first
