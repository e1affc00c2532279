"""The ring at each step of a violation: who is on it, whom each node takes for the next one, and who holds the key."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.checks.dht.ring import IN, OUT, Ring

MOST = 16
"""Nodes of one ring."""


def rings(ring: Ring, places: Sequence[int]) -> Mapping[str, Any] | None:
    """See `Violation.moment`. ``steps``: for each the nodes, in the order of the ring; ``mark``: a position or a key in
    question, and before which node it lies (None: unknown)."""
    asked, key = _last(ring, "dht.position", places), _last(ring, "dht.key", places)
    position = int(ring.rank("dht.position")[asked]) if asked >= 0 else -1
    number = int(ring.key[key]) if key >= 0 else -1
    if position < 0 and number >= 0:
        positions = ring.rank("dht.position")[ring.key == number]
        position = int(positions.max(initial=-1))
    steps = [_nodes(ring, at, position, number, at == places[-1]) for at in places]
    if not any(steps):
        return None
    label = (
        str(ring.value("dht.key", key))
        if key >= 0
        else f"position {ring.value('dht.position', asked)}"
        if asked >= 0
        else ""
    )
    return {"picture": "ring", "steps": steps, "mark": label, "rank": position if position >= 0 else None}


def _last(ring: Ring, column: str, places: Sequence[int]) -> int:
    """The last of some events that has a column; -1: none has."""
    present = ring.present(column)
    return next((int(at) for at in reversed(places) if present[at]), -1)


def _until(ring: Ring, events: Int64, at: int) -> Bool:
    """Which events had happened by another, itself included."""
    happened: Bool = (events == at) | ring.time.before(events, np.full(len(events), at))
    return happened


def _nodes(ring: Ring, at: int, position: int, key: int, last: bool) -> list[dict[str, Any]]:
    states = ring.states[_until(ring, ring.states.at, at)][::-1].first("node")
    stops = np.flatnonzero(ring.stops)
    stops = stops[_until(ring, stops, at)]
    copies = ring.stored[ring.stored.key == key]
    copies = copies[_until(ring, copies.at, at)][::-1].first("process", "key")
    holders = copies.process[copies.held]
    concerned = {int(ring.rank(column)[at]) for column in ("dht.node", "dht.owner")} if last else set()
    near = order_by(abs(states.node - position))[:MOST] if position >= 0 else np.arange(len(states))[:MOST]
    found = []
    for k in np.sort(near).tolist():
        process, since = int(states.process[k]), int(states.at[k])
        own = stops[(ring.process[stops] == process) & (stops > since)]
        member = int(states.member[k])
        found.append({
            "position": str(ring.value("dht.node", since)), "rank": int(states.node[k]), "host": ring.names[process],
            "status": "down" if len(own) else {IN: "on", OUT: "left"}.get(member, "joining"),
            "next": int(states.successor[k]) if states.successor[k] >= 0 else None,
            "holds": process in holders.tolist(), "event": ring.event(since), "wrong": int(states.node[k]) in concerned,
        })  # fmt: skip
    return found
