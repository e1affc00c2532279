"""Pictures the ring at each step of a violation: nodes, successors, and who holds the key."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.checks.dht.ring import IN, OUT, Ring

MAX_NODES = 16
"""The most nodes that one ring shows."""


class DrawnRing(Ring):
    """A `Ring` whose violations come with a picture."""

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """The ring at each step."""
        return rings(self, positions)


def rings(ring: Ring, events: Sequence[int]) -> Mapping[str, Any] | None:
    """The data for `Violation.moment`.

    ``steps`` lists the nodes at each step, in ring order. ``mark`` is the position or key in
    question, and ``rank`` is where it lies on the ring, or None if that is unknown. ``key`` says
    whether the mark is a key.
    """
    asked = _last(ring, "dht.position", events)
    key = _last(ring, "dht.key", events)
    position = int(ring.rank("dht.position")[asked]) if asked >= 0 else -1
    number = int(ring.key[key]) if key >= 0 else -1
    if position < 0 and number >= 0:
        positions = ring.rank("dht.position")[ring.key == number]
        position = int(positions.max(initial=-1))
    steps = [_nodes(ring, at, position, number, at == events[-1]) for at in events]
    if not any(steps):
        return None
    if key >= 0:
        label = str(ring.value("dht.key", key))
    elif asked >= 0:
        label = f"position {ring.value('dht.position', asked)}"
    else:
        label = ""
    rank = position if position >= 0 else None
    return {"picture": "ring", "steps": steps, "mark": label, "key": key >= 0, "rank": rank}


def _last(ring: Ring, column: str, events: Sequence[int]) -> int:
    """The last of these events that has the column; -1 if none has."""
    present = ring.present(column)
    return next((int(at) for at in reversed(events) if present[at]), -1)


def _until(ring: Ring, events: Int64, at: int) -> Bool:
    """Which of `events` had happened by the event `at`, counting that event itself."""
    happened: Bool = (events == at) | ring.time.before(events, np.full(len(events), at))
    return happened


def _nodes(ring: Ring, at: int, position: int, key: int, last: bool) -> list[dict[str, Any]]:
    # Reversed, the first fact about each node or replica is its latest.
    states = ring.states[_until(ring, ring.states.at, at)]
    states = states[::-1].first("node")
    copies = ring.stored[ring.stored.key == key]
    copies = copies[_until(ring, copies.at, at)]
    copies = copies[::-1].first("process", "key")
    holders = copies.process[copies.held]
    stops = np.flatnonzero(ring.stops)
    stops = stops[_until(ring, stops, at)]
    if last:
        concerned = {int(ring.rank(column)[at]) for column in ("dht.node", "dht.owner")}
    else:
        concerned = set()
    if position >= 0:
        near = order_by(abs(states.node - position))[:MAX_NODES]
    else:
        near = np.arange(len(states))[:MAX_NODES]

    nodes = []
    for k in np.sort(near).tolist():
        process = int(states.process[k])
        since = int(states.at[k])
        rank = int(states.node[k])
        successor = int(states.successor[k])
        status = {IN: "on", OUT: "left"}.get(int(states.member[k]), "joining")
        if ((ring.process[stops] == process) & (stops > since)).any():
            status = "down"
        nodes.append(
            {
                "position": str(ring.value("dht.node", since)),
                "rank": rank,
                "host": ring.names[process],
                "status": status,
                "next": successor if successor >= 0 else None,
                "holds": process in holders.tolist(),
                "event": ring.event(since),
                "wrong": rank in concerned,
            }
        )
    return nodes
