"""Replicas: the updates delivered to them, their states, and which of them served a client."""

from collections.abc import Mapping
from typing import Any

from tracekit.base.words import shorten
from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import name_with
from tracekit.vocabulary.state import NOTHING, Assignment, State, Variable, latest
from tracekit.vocabulary.verbs import MORE, Evidence, Verb

FIELDS = (
    Field(
        "replica.update",
        Type.TEXT_OR_INT,
        "The id of the delivered update. It must be unique among all updates of the run.",
    ),
    Field(
        "replica.digest",
        Type.TEXT_OR_INT,
        "A digest of all the replica's state that clients can see. "
        "Equal states must have equal digests on all replicas, so leave out per-replica "
        "bookkeeping.",
    ),
    Field(
        "replica.server",
        Type.TEXT,
        "The replica that served a client's operation, recorded with the response. If absent, "
        "each client is assumed to use its own replica.",
    ),
    Field("replica.key", Type.TEXT_OR_INT, "The key that replica.value is about."),
    Field(
        "replica.value",
        Type.TEXT_OR_INT,
        "The value that the replica holds for that key after the event. "
        "Checks read it only at a replica.state without a digest. Without a key, it is then the "
        "whole state.",
    ),
    Field(
        "replica.unordered",
        Type.BOOL,
        "The lists in the replicas' states are sets. One event can say this for the whole run.",
    ),
)

EVENTS = {
    "replica.deliver": (
        "An update, local or remote, takes effect at this replica (internal). "
        "Merging a state delivers every update in it, so record one event for each. "
        "Updates that were already delivered may be left out."
    ),
    "replica.state": "The replica's state after all its earlier events (internal).",
    "replica.reset": (
        "The replica loses its state, including all updates delivered so far (internal)."
    ),
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``applies update 17``."""
    if name == "replica.deliver" and "replica.update" not in fields:
        if "key" in fields and "value" in fields:
            return f"applies {fields['key']} = {fields['value']}"
        return f"may change {fields.get('key', 'any key')}"
    if name == "replica.deliver":
        return f"applies update {fields.get('replica.update', '?')}"
    if name == "replica.state" and "replica.value" in fields and "replica.digest" not in fields:
        key = f"{fields['replica.key']} = " if "replica.key" in fields else ""
        return f"holds {key}{shorten(str(fields['replica.value']), 48)}"
    if name == "replica.state":
        return f"is in state {fields.get('replica.digest', '?')}"
    if name == "replica.reset":
        return "loses its state"
    return name.removeprefix("replica.").replace("_", " ")


EXPECTED = (name_with("replica.update", "replica.digest"),)

_HOLDS = {"value": "replica.value", "key": "replica.key", "unordered": "replica.unordered"}
VERBS = {"state": Verb({"name": "replica.state"}, _HOLDS, needs=("value",), compares=True)}
EVIDENCE: Evidence = {
    "consistency.eventual": ("state",),
    "consistency.strong-eventual": ("state", "replica.deliver", MORE),
}

_RESET = Assignment(at=("replica.reset",))
_VALUE = (
    Assignment("replica.value"),
    Assignment("value", ("replica.deliver",), on_receipt=True),
    Assignment(at=("replica.deliver",), on_receipt=True),
    _RESET,
)
STATE = State(
    "Replicas",
    (
        Variable("value", _VALUE),
        Variable(
            "last update",
            (*latest("replica.update", "replica.deliver"), _RESET),
            NOTHING,
            is_keyed=False,
        ),
        Variable("last digest", (*latest("replica.digest"), _RESET), is_keyed=False),
    ),
    key="key",
)

VOCABULARY = Vocabulary(
    domain="replica",
    summary="Replicas: delivered updates, state digests, and the replica that served a client",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    expected=EXPECTED,
    verbs=VERBS,
    evidence=EVIDENCE,
    state=STATE,
)
