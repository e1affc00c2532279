"""Distributed hash tables such as Chord, Dynamo and Cassandra: nodes on a ring, their keys, and replicas on hosts.

A host is a process. It may have several nodes (virtual nodes, or tokens), each at its own position.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary

FIELDS = (
    Field(
        "dht.node", Type.TEXT_OR_INT,
        "Position on the ring of the node that the event is about. Positions are numbers, or texts that are numbers in "
        "decimal or hexadecimal. Only their order counts.",
    ),
    Field(
        "dht.status", Type.TEXT,
        "The node's status: joining, member, leaving or left. Absent: member, if it has a successor, and a "
        "predecessor where those are recorded.",
    ),
    Field("dht.successor", Type.TEXT_OR_INT, "Position of the next node, as this one sees it."),
    Field("dht.predecessor", Type.TEXT_OR_INT, "Position of the node before, as this one sees it."),
    Field("dht.key", Type.TEXT_OR_INT, "The key that the event is about."),
    Field(
        "dht.position", Type.TEXT_OR_INT,
        "Where a key lies on the ring: its hash. It belongs to the first node from there on.",
    ),
    Field("dht.owner", Type.TEXT_OR_INT, "Position of the node that a lookup found."),
    Field(
        "dht.call", Type.TEXT_OR_INT,
        "Which lookup or rebalancing the event is part of. Unique in the trace, or for lookups in their process.",
    ),
    Field("dht.replicas", Type.INT, "On how many hosts the key is to be."),
)  # fmt: skip

EVENTS = {
    "dht.state": "A node's status and its neighbours. Recorded at every change, or better regularly: so it also shows "
    "that the node is still there.",
    "dht.lookup": "A process begins to look for the node that a position belongs to.",
    "dht.found": "The lookup has found it.",
    "dht.put": "A put is acknowledged: its key has all its copies.",
    "dht.delete": "A key was deleted or has expired: nothing is expected of it any more.",
    "dht.rebalance": "A process begins to move copies to where they belong.",
    "dht.store": "The host holds a copy of the key from now on. One event for each key.",
    "dht.drop": "The host gives its copy of the key up. One event for each key.",
    "dht.reset": "The host has lost all its copies: a failure without its disk.",
    "dht.init": "The process starts for the first time.",
    "dht.crash": "The process stops.",
    "dht.restart": "The process starts again.",
    "dht.find": "Message: asks who follows a position, or who is closer to it.",
    "dht.links": "Message: asks a node for its neighbours.",
    "dht.notify": "Message: the sender takes itself for the receiver's predecessor.",
    "dht.keep": "Message: asks a host to hold copies.",
    "dht.compare": "Message: asks a host which keys it lacks.",
    "dht.fetch": "Message: asks a host for a key.",
    "dht.dropped": "Message: the sender has dropped keys that it held together with the receiver.",
    "dht.answer": "Message: the answer to a question.",
    "dht.order": "Message: an administrator lets a host join or leave.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``finds node 52 for position 40``, ``stores k7``."""
    field = {key.removeprefix("dht."): value for key, value in fields.items()}
    if fields.get("kind") in ("send", "receive"):
        verb, way = ("sends", "to") if fields["kind"] == "send" else ("receives", "from")
        return f"{verb} {name.removeprefix('dht.')} {way} {field.get('peer') or '?'}"
    key, position = field.get("key", "a key"), field.get("position", "?")
    return {
        "dht.state": _state(field),
        "dht.lookup": f"looks for the node of position {position}",
        "dht.found": f"finds node {field.get('owner', '?')} for position {position}",
        "dht.put": f"acknowledges {key}",
        "dht.delete": f"deletes {key}",
        "dht.rebalance": "checks where its keys belong",
        "dht.store": f"stores {key}",
        "dht.drop": f"drops {key}",
        "dht.reset": "has lost all its copies",
        "dht.init": "starts",
        "dht.crash": "crashes",
        "dht.restart": "restarts",
    }.get(name, name.removeprefix("dht."))


def _state(field: Mapping[str, Any]) -> str:
    node = f"node {field.get('node', '?')}"
    changes = {"joining": "joins the ring", "leaving": "is about to leave the ring", "left": "leaves the ring"}
    if field.get("status") in changes:
        return f"{node} {changes[field['status']]}"
    links = [f"{what} {field[what]}" for what in ("successor", "predecessor") if field.get(what) is not None]
    return f"{node} is on the ring" + (f": {', '.join(links)}" if links else "")


VOCABULARY = Vocabulary(
    domain="dht",
    summary="Distributed hash tables: nodes on a ring, lookups, and copies of keys",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
)
