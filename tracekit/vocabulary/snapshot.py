"""Distributed snapshots: the recorded states of processes and channels.

This also covers markers (Chandy & Lamport) and colors (Lai & Yang).

Messages whose names begin with ``snapshot.`` belong to the algorithm that takes the snapshot; all
other messages belong to the computation that is recorded.
"""

from collections.abc import Callable, Mapping
from typing import Any

from tracekit.base.words import count
from tracekit.trace.schema import Field, Kind, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import SORT, Expected, name_with
from tracekit.vocabulary.state import State, Variable, latest
from tracekit.vocabulary.verbs import Evidence, Verb

FIELDS = (
    Field(
        "snapshot.id",
        Type.TEXT_OR_INT,
        "The snapshot that a recorded state, marker or channel state belongs to. "
        "With colors, it must be 1, 2, 3, ...",
    ),
    Field(
        "snapshot.value",
        Type.NUMBER,
        "The amount of a conserved quantity (money, tokens) in a recorded state, "
        "a recorded channel state or an application message.",
    ),
    Field(
        "snapshot.total",
        Type.NUMBER,
        "The declared total of the conserved quantity. "
        "Record it at any event, always with the same value.",
    ),
    Field(
        "snapshot.balance",
        Type.NUMBER,
        "The amount of the conserved quantity that the process holds after the event. "
        "Without snapshot.total, the total comes from the balances at snapshot.init, "
        "or else from those at other events and the amounts in messages.",
    ),
    Field(
        "snapshot.outgoing",
        Type.TEXTS,
        "The processes that this process has a channel to, recorded at any of its events. "
        "If never recorded, the channels are those that carried a message.",
    ),
    Field(
        "snapshot.channel_from",
        Type.TEXT,
        "In a channel state, the channel's sender. The receiver records the event. "
        "If no channel state has one, each stands for all channels to its process.",
    ),
    Field(
        "snapshot.process",
        Type.TEXT,
        "In a state or channel state that a collector logs, the process that recorded it. "
        "Such an event does not show when it was recorded.",
    ),
    Field(
        "snapshot.messages",
        Type.TEXTS,
        "In a channel state, the messages in the order received, "
        "identified by snapshot.item or else by message. Numeric ids may be written as numbers.",
    ),
    Field(
        "snapshot.item",
        Type.TEXT_OR_INT,
        "The system's own id for a message, if it differs from message. "
        "It must be unique in the trace.",
    ),
    Field(
        "snapshot.color",
        Type.INT,
        "In an application message under Lai and Yang's algorithm, "
        "the latest snapshot that the sender had recorded, or 0 before the first. "
        "The message is red for that snapshot and earlier ones, and white for later ones.",
    ),
    Field(
        "snapshot.before_receive",
        Type.BOOL,
        "True if the recorded state is the one before the process's last receive, "
        "which triggered the recording.",
    ),
)

EVENTS = {
    "snapshot.init": (
        "A process starts. The event lists its outgoing channels and the conserved total."
    ),
    "snapshot.record": (
        "The process records its state, which includes all its earlier events (internal)."
    ),
    "snapshot.marker": "A marker is sent or received.",
    "snapshot.channel_state": (
        "The process records the state of one of its incoming channels (internal)."
    ),
    "snapshot.in_channel": (
        "The process notes one message (snapshot.item) as part of a channel's state. "
        "A mapping collects these into the next snapshot.channel_state of that channel, "
        "if it has no list of its own (internal)."
    ),
    "snapshot.count": (
        "In Lai and Yang's algorithm, the number of white messages sent on a channel is sent or "
        "received."
    ),
}


CONTROL = "snapshot.control."
"""Starts the name of a message of a user's own algorithm, which carries no money."""


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``records its state, 80 of the total, snapshot 2``."""
    if name.startswith(CONTROL):
        return _sent(fields, name.removeprefix(CONTROL))
    what = _WHAT.get(name)
    words = what(fields) if what else name.removeprefix("snapshot.").replace("_", " ")
    if fields.get("snapshot.id") is None:
        return words
    return f"{words}, snapshot {fields['snapshot.id']}"


def _sent(fields: Mapping[str, Any], what: str) -> str:
    verb, way = ("sends", "to") if fields.get("kind") == "send" else ("receives", "from")
    return f"{verb} {what} {way} {fields['peer']}" if "peer" in fields else f"{verb} {what}"


def _amount(fields: Mapping[str, Any]) -> str | None:
    """A whole amount has no fraction, even in a column of floats."""
    value = fields.get("snapshot.value")
    return None if value is None else str(value).removesuffix(".0")


def _record(fields: Mapping[str, Any]) -> str:
    value = _amount(fields)
    early = " as it was before its last receive" if fields.get("snapshot.before_receive") else ""
    owner = fields.get("snapshot.process")
    action = f"records its state{early}" if owner is None else f"reports the state of {owner}"
    return action if value is None else f"{action}, value {value}"


def _channel(fields: Mapping[str, Any]) -> str:
    sender = fields.get("snapshot.channel_from")
    owner = fields.get("snapshot.process")
    channel = "the incoming channels" if sender is None else f"the channel from {sender}"
    action = f"records {channel}" if owner is None else f"reports {channel} to {owner}"
    messages = fields.get("snapshot.messages")
    value = _amount(fields)
    if messages is None:
        return action if value is None else f"{action}, value {value}"
    return f"{action}: {count(len(messages), 'message') if messages else 'empty'}"


_WHAT: Mapping[str, Callable[[Mapping[str, Any]], str]] = {
    "snapshot.init": lambda f: "starts",
    "snapshot.record": _record,
    "snapshot.marker": lambda f: _sent(f, "a marker"),
    "snapshot.channel_state": _channel,
    "snapshot.count": lambda f: _sent(f, "the number of white messages"),
}

# A remark such as "initiating snapshot 1" has an id too, so only a recorded state calls for a name.
EXPECTED = (
    Expected(("peer",), kinds=(Kind.SEND,), like=SORT),
    name_with("snapshot.value", "snapshot.messages"),
)

_SNAPSHOT = {"snapshot": "snapshot.id", "total": "snapshot.total"}
_STATE = _SNAPSHOT | {"value": "snapshot.value", "owner": "snapshot.process"}
_MARKER = _SNAPSHOT | {"peer": "peer", "message": "message"}
_CHANNEL = _STATE | {"peer": "snapshot.channel_from", "message": "snapshot.messages"}
VERBS = {
    "record": Verb({"name": "snapshot.record"}, _STATE, compares=True),
    "send-marker": Verb({"name": "snapshot.marker", "kind": "send"}, _MARKER),
    "receive-marker": Verb(
        {"name": "snapshot.marker", "kind": "receive"}, _MARKER, ("peer|message",)
    ),
    "in-flight": Verb({"name": "snapshot.in_channel"}, _CHANNEL, ("value|message",)),
}
EVIDENCE: Evidence = {
    "snapshot.chandy-lamport": ("record", "send-marker", "receive-marker"),
    "snapshot.consistent": ("record",),
}

TRANSFERS = "snapshot.transfers"
"""Not recorded, but derived for display: a number that changes at each of a process's application
messages."""
STATE = State(
    "Balances and channels", (Variable("balance", latest("snapshot.balance"), within=TRANSFERS),)
)

VOCABULARY = Vocabulary(
    domain="snapshot",
    summary="Distributed snapshots: recorded states, markers, colors, channel states",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    verbs=VERBS,
    evidence=EVIDENCE,
    expected=EXPECTED,
    state=STATE,
    shared=("snapshot.id", "snapshot.item", "snapshot.value", "snapshot.color"),
)
