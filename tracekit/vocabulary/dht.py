"""Distributed hash tables such as Chord, Dynamo and Cassandra.

They have nodes on a ring, the nodes' keys, and replicas on hosts.

A host is a process. It may have several nodes (virtual nodes, or tokens), each at its own position.
"""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import Expected, name_with
from tracekit.vocabulary.state import Collection, State
from tracekit.vocabulary.verbs import Evidence, Verb

EVENTUAL = "dht.eventual"

FIELDS = (
    Field(
        "dht.node",
        Type.TEXT_OR_INT,
        "The ring position of the node that the event is about. "
        "Positions are numbers, or strings of decimal or hexadecimal digits. "
        "Only their order matters.",
    ),
    Field(
        "dht.status",
        Type.TEXT,
        "The node's status: joining, member, leaving or left. "
        "If absent, the node is a member once it has a successor and, "
        "if predecessors are recorded, a predecessor.",
    ),
    Field("dht.successor", Type.TEXT_OR_INT, "The position of the node's successor."),
    Field("dht.predecessor", Type.TEXT_OR_INT, "The position of the node's predecessor."),
    Field("dht.key", Type.TEXT_OR_INT, "The key that the event is about."),
    Field(
        "dht.position",
        Type.TEXT_OR_INT,
        "A key's position on the ring, which is its hash. "
        "The key belongs to the first node at or after it.",
    ),
    Field("dht.owner", Type.TEXT_OR_INT, "Position of the node that a lookup found."),
    Field(
        "dht.call",
        Type.TEXT_OR_INT,
        "The lookup or rebalancing that the event belongs to. It must be unique in the trace or, "
        "for lookups, in the process.",
    ),
    Field("dht.replicas", Type.INT, "The number of hosts that must store the key."),
    Field(
        EVENTUAL,
        Type.BOOL,
        "True if nodes learn of a change only by stabilizing, and the log does not say when. "
        "Lookups, neighbors and keys then need to be right only once the ring has settled. "
        "The short verbs for Chord set it.",
    ),
)

EVENTS = {
    "dht.state": (
        "A node's status and neighbors. Record it at every change or, better, periodically, "
        "which also shows that the node is still there."
    ),
    "dht.lookup": "A process starts to look up the node that owns a position.",
    "dht.found": "The lookup finds the node.",
    "dht.put": "A put is acknowledged, so its key is fully replicated.",
    "dht.delete": "A key is deleted or expires, and need not be stored anymore.",
    "dht.rebalance": "A process starts to move replicas to where they belong.",
    "dht.store": "The host stores a replica of the key from now on. Record one event per key.",
    "dht.drop": "The host drops its replica of the key. Record one event per key.",
    "dht.reset": "The host loses all its replicas, as when its disk fails.",
    "dht.init": "The process starts for the first time.",
    "dht.crash": "The process stops.",
    "dht.restart": "The process restarts.",
    "dht.find": "A message that asks for the successor of a position, or for a closer node.",
    "dht.links": "A message that asks a node for its neighbors.",
    "dht.notify": "A message that says that the sender may be the receiver's predecessor.",
    "dht.keep": "A message that asks a host to store replicas.",
    "dht.compare": "A message that asks a host which keys it lacks.",
    "dht.fetch": "A message that asks a host for a key.",
    "dht.dropped": (
        "A message that says that the sender has dropped keys that it shared with the receiver."
    ),
    "dht.answer": "The response to any of these messages.",
    "dht.order": "A message from an administrator that tells a host to join or leave.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``finds node 52 for position 40``, ``stores k7``."""
    field = {key.removeprefix("dht."): value for key, value in fields.items()}
    if fields.get("kind") in ("send", "receive"):
        verb, way = ("sends", "to") if fields["kind"] == "send" else ("receives", "from")
        return f"{verb} {name.removeprefix('dht.')} {way} {field.get('peer') or '?'}"
    key = field.get("key", "a key")
    position = field.get("position", "?")
    return {
        "dht.state": _state(field),
        "dht.lookup": f"looks up position {position}",
        "dht.found": f"finds node {field.get('owner', '?')} for position {position}",
        "dht.put": f"acknowledges {key}",
        "dht.delete": f"deletes {key}",
        "dht.rebalance": "checks where its keys belong",
        "dht.store": f"stores {key}",
        "dht.drop": f"drops {key}",
        "dht.reset": "loses all its replicas",
        "dht.init": "starts",
        "dht.crash": "crashes",
        "dht.restart": "restarts",
    }.get(name, name.removeprefix("dht."))


def _state(field: Mapping[str, Any]) -> str:
    node = f"node {field.get('node', '?')}"
    changes = {
        "joining": "joins the ring",
        "leaving": "is about to leave the ring",
        "left": "leaves the ring",
    }
    if field.get("status") in changes:
        return f"{node} {changes[field['status']]}"
    links = [
        f"{what} {field[what]}"
        for what in ("successor", "predecessor")
        if field.get(what) is not None
    ]
    return f"{node} is on the ring" + (f": {', '.join(links)}" if links else "")


EXPECTED = (
    Expected(("dht.key",), ("dht.put", "dht.store", "dht.drop"), always=True),
    Expected(("dht.node",), ("dht.state",), always=True),
    Expected(("dht.call",), ("dht.lookup", "dht.found")),
    Expected(("dht.call",), ("dht.rebalance",), always=True),
    Expected(("index",), ("dht.*",)),
    Expected(("dht.position",), ("dht.store",), having=("dht.call",)),
    name_with("dht.node", "dht.key", "dht.call", "dht.owner"),
)

_NODE = ("{dht.node}", "({dht.status})", "after {dht.predecessor}", "before {dht.successor}")
STATE = State(
    "Hash table",
    collections=(
        Collection("nodes", ("dht.state",), (), ("dht.node",), _NODE),
        Collection(
            "stores",
            ("dht.store",),
            ("dht.drop",),
            ("dht.key",),
            ("{dht.key}",),
            cleared_at=("dht.reset",),
        ),
    ),
)


def _verb(name: str, fields: str, needs: str = "", status: str = "") -> Verb:
    constants: dict[str, object] = {"name": name, EVENTUAL: True}
    if status:
        constants["dht.status"] = status
    columns = {field: f"dht.{field}" for field in fields.split()}
    return Verb(constants, columns, tuple(needs.split()))


_LINKS = "node successor predecessor"
VERBS = {
    "join": _verb("dht.state", _LINKS, status="member"),
    "leave": _verb("dht.state", "node", status="left"),
    "successor": _verb("dht.state", _LINKS, needs="successor"),
    "predecessor": _verb("dht.state", _LINKS, needs="predecessor"),
    "store": _verb("dht.store", "node key position", needs="position"),
    "lookup": _verb("dht.found", "position owner", needs="position owner"),
}

EVIDENCE: Evidence = {
    "dht.lookup": ("lookup",),
    "dht.ring": ("successor|predecessor|join successor|join predecessor",),
    "dht.placement": ("store",),
}

VOCABULARY = Vocabulary(
    domain="dht",
    summary="Distributed hash tables: nodes on a ring, lookups, and replicas of keys",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    expected=EXPECTED,
    state=STATE,
    verbs=VERBS,
    evidence=EVIDENCE,
)
