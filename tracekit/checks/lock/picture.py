"""Pictures a lock violation: who held the lock and when, by the clock that the check uses."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import isin, order_by
from tracekit.checks.lock.events import SHARED, Locks
from tracekit.checks.lock.holdings import Holdings, decided, held
from tracekit.order.physical_clocks.shared_clock import MAX_READING
from tracekit.results import Violation

MAX_HOLDINGS = 12
"""The most holdings that a picture shows."""


def lock_violation(
    locks: Locks,
    anomaly: str,
    summary: str,
    events: Iterable[tuple[int | np.integer[Any], str]],
    facts: Mapping[str, Any],
    rivals: Iterable[int | np.integer[Any]] = (),
    missing: str = "",
) -> Violation:
    """`Timeline.violation` with the picture of the holdings."""
    return locks.violation(
        anomaly,
        summary,
        events,
        facts,
        rivals=rivals,
        draw=lambda at, _: holdings_around(locks, at),
        missing=missing,
    )


def holdings_around(locks: Locks, positions: Sequence[int]) -> dict[str, Any] | None:
    """The holdings around a violation, and its other events as instants.

    The result is None if nothing orders them all.
    """
    readings = [locks.execution.derive(decided), locks.execution.derive(held)]
    holdings = max(readings, key=lambda one: int(isin(positions, one.all.at).sum()))
    last = positions[-1]
    if holdings.time.clock:
        reading = holdings.time.reading
        known = holdings.time.known
    else:  # The events of one process, such as the lock's server, are ordered without a clock.
        reading = np.arange(len(locks.rows))
        known = locks.process == locks.process[last]
    if not len(holdings) or not known[list(positions)].all():
        return None

    same = np.flatnonzero((holdings.all.lock == locks.lock[last]) & known[holdings.all.at])
    if not holdings.time.clock:
        ends = holdings.ends.at[isin(holdings.ends.holding, same)]
        if not known[ends].all():
            return None

    distance = np.abs(reading[holdings.all.at[same]] - reading[last])
    nearest = same[order_by(distance)[:MAX_HOLDINGS]]
    shown = [_holding(locks, holdings, reading, int(which), last) for which in nearest]
    shown += [
        _instant(locks, at, int(reading[at]), at == last)
        for at in positions
        if at not in holdings.all.at[nearest]
    ]
    shown.sort(key=lambda one: int(one["start"]))
    total = len(same) + len(shown) - len(nearest)
    return {
        "picture": "operations",
        "object": locks.lock_name(last),
        "wanted": None,
        "total": total,
        "operations": shown,
        "states": [],
    }


def _holding(
    locks: Locks, holdings: Holdings, reading: NDArray[np.int64], which: int, last: int
) -> dict[str, Any]:
    at = int(holdings.all.at[which])
    token = int(holdings.all.token[which])
    ends = holdings.ends[(holdings.ends.holding == which) & (holdings.ends.renewed < 0)]
    expiry = ends.early if holdings.time.clock else MAX_READING
    end_times = np.where(ends.recorded, reading[ends.at], expiry)
    end_times = end_times[np.abs(end_times) < MAX_READING]

    verb = "shares" if holdings.mode[which] == SHARED else "holds"
    text = f"{verb} {locks.lock_name(at)}"
    if token >= 0:
        text += f", token {token}"
    return {
        "client": holdings.holders(which)[0],
        "text": text,
        "event": locks.event(at),
        "start": int(reading[at]),
        "end": int(end_times.min()) if len(end_times) else None,
        "point": None,
        "skipped": 0,
        "wrong": at == last,
    }


def _instant(locks: Locks, at: int, reading: int, wrong: bool) -> dict[str, Any]:
    return {
        "client": locks.name(at),
        "text": locks.text(at),
        "event": locks.event(at),
        "start": reading,
        "end": reading,
        "point": None,
        "skipped": 0,
        "wrong": wrong,
    }
