"""What the picture of a lock's violation shows: who had it from when to when, by the clock that the check goes by."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import isin, order_by
from tracekit.checks.lock.events import SHARED, Locks
from tracekit.checks.lock.holdings import Holdings, decided, held
from tracekit.order.real_time import MAX_READING

SHOWN = 12


def holdings_around(locks: Locks, places: Sequence[int]) -> dict[str, Any] | None:
    """The holdings of the lock around a violation, and its other events as moments; None where nothing puts them
    in one order."""
    readings = [locks.execution.derive(decided), locks.execution.derive(held)]
    found = max(readings, key=lambda one: int(isin(places, one.all.at).sum()))
    last = places[-1]
    if found.time.clock:
        reading, known = found.time.reading, found.time.known
    else:  # the events of one process, such as the lock's server, are in order without a clock
        reading, known = np.arange(len(locks.rows)), locks.process == locks.process[last]
    if not len(found) or not known[list(places)].all():
        return None
    same = np.flatnonzero((found.all.lock == locks.lock[last]) & known[found.all.at])
    if not found.time.clock and not known[found.ends.at[isin(found.ends.holding, same)]].all():
        return None
    nearest = same[order_by(np.abs(reading[found.all.at[same]] - reading[last]))[:SHOWN]]
    shown = [_holding(locks, found, reading, int(which), last) for which in nearest]
    shown += [_moment(locks, at, int(reading[at]), at == last) for at in places if at not in found.all.at[nearest]]
    shown.sort(key=lambda one: int(one["start"]))
    return {
        "picture": "operations", "object": locks.lock_name(last), "wanted": None, "total": len(same) + len(shown) -
        len(nearest), "operations": shown, "states": [],
    }  # fmt: skip


def _holding(locks: Locks, found: Holdings, reading: NDArray[np.int64], which: int, last: int) -> dict[str, Any]:
    at, token = int(found.all.at[which]), int(found.all.token[which])
    ends = found.ends[(found.ends.holding == which) & (found.ends.renewed < 0)]
    moments = np.where(ends.recorded, reading[ends.at], ends.early if found.time.clock else MAX_READING)
    moments = moments[np.abs(moments) < MAX_READING]
    verb = "shares" if found.mode[which] == SHARED else "holds"
    return {
        "client": found.holders(which)[0],
        "text": f"{verb} {locks.lock_name(at)}" + (f", token {token}" if token >= 0 else ""),
        "event": locks.event(at), "start": int(reading[at]), "end": int(moments.min()) if len(moments) else
        None, "point": None, "skipped": 0, "wrong": at == last,
    }  # fmt: skip


def _moment(locks: Locks, at: int, reading: int, wrong: bool) -> dict[str, Any]:
    return {
        "client": locks.name(at), "text": locks.text(at), "event": locks.event(at), "start": reading, "end": reading,
        "point": None, "skipped": 0, "wrong": wrong,
    }  # fmt: skip
