"""Locks and leases, drawn as bands in their holders' lanes."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import concat, isin, min_by_group
from tracekit.order.physical_clocks.shared_clock import MAX_READING
from tracekit.registry import checks_about
from tracekit.report.html.columns import Columns
from tracekit.report.html.packing import numbers, shorten
lazy from tracekit.checks.lock.holdings import Holdings, decided, held

SUBDIVISIONS = 1000
"""A lease expires between two events, so the ends of a band are given in fractions of an event
number."""


def holdings(columns: Columns) -> list[dict[str, Any]]:
    """The locks that each process recorded holding, or else those that it was granted.

    O(n log n).
    """
    execution = columns.execution
    related = checks_about(execution.topics)
    names = ("lock.mutual-exclusion", "lock.lease")
    if not any(name in related and related[name].applies(execution) for name in names):
        return []
    own = execution.derive(held)
    granted = execution.derive(decided)
    sources = (
        (own, own.all.sure),
        (granted, granted.all.sure & ~isin(granted.all.holder, own.all.holder)),
    )
    return [_pack(columns, source, wanted) for source, wanted in sources if wanted.any()]


def _pack(columns: Columns, source: Holdings, wanted: NDArray[np.bool_]) -> dict[str, Any]:
    position = columns.whole.position
    end_position = _ends(columns, source)
    start_position = position[source.locks.rows[source.all.at]]

    # The page may show only some events, so positions in the run become event numbers on the page.
    on_page = concat(position[columns.rows], len(position))
    start, end = np.interp([start_position, end_position], on_page, np.arange(len(on_page)))

    has_lane = source.all.holder < len(columns.trace.processes)
    has_event = np.ceil(start) <= end
    shown = np.flatnonzero(wanted & has_lane & has_event)

    _, first_of_lock, lock = np.unique(
        source.all.lock[shown], return_index=True, return_inverse=True
    )
    naming_events = source.all.at[shown[first_of_lock]]
    return {
        "locks": [shorten(source.locks.lock_name(at), 40) for at in naming_events],
        "lock": numbers(lock),
        "holder": numbers(source.all.holder[shown]),
        "start": numbers(np.rint(start[shown] * SUBDIVISIONS).astype(np.int64)),
        "end": numbers(np.rint(end[shown] * SUBDIVISIONS).astype(np.int64)),
        "open": numbers(np.isinf(end_position[shown]).astype(np.int64)),
    }


def _ends(columns: Columns, source: Holdings) -> NDArray[np.float64]:
    """Shape (holdings,): the earliest `Numbering` position at which each holding ends.

    It is infinite if that is unknown.
    """
    position = columns.whole.position[source.locks.rows]
    times = columns.times
    ends = source.ends[source.ends.renewed < 0]
    n = len(position)
    at = np.where(ends.recorded, position[ends.at], np.inf)
    if source.time.clock == times.name:
        clock = np.maximum.accumulate(times.since(columns.whole.rows))
        expiry = np.interp(ends.early - times.origin, clock, np.arange(n), right=n)
        # If clocks disagree, the events of the process that times the lease take precedence.
        expiry = np.clip(
            expiry, position[ends.since], np.where(ends.until >= 0, position[ends.until], n)
        )
        at = np.where(np.abs(ends.early) < MAX_READING, expiry, at)
    return min_by_group(ends.holding, at, len(source), np.inf)
