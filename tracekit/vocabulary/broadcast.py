"""Broadcast: messages that a process sends to all, and that each delivers to its application.

See Hadzilacos & Toueg 1994, "A modular approach to fault-tolerant broadcasts and related problems".
"""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import Expected, name_with
from tracekit.vocabulary.state import NOTHING, State, Variable, latest
from tracekit.vocabulary.verbs import Evidence, Verb


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``delivers m1``."""
    verb = {"broadcast.broadcast": "broadcasts", "broadcast.deliver": "delivers"}.get(name)
    if verb:
        return f"{verb} {fields.get('broadcast.message', 'a message')}"
    return name.removeprefix("broadcast.")


EXPECTED = (
    Expected(("broadcast.message",), ("broadcast.deliver",), always=True),
    name_with("broadcast.message"),
)

_MESSAGE = {"message": "broadcast.message"}
VERBS = {
    "broadcast": Verb({"name": "broadcast.broadcast"}, _MESSAGE, ("message",)),
    "deliver": Verb({"name": "broadcast.deliver"}, _MESSAGE, ("message",), compares=True),
}
EVIDENCE: Evidence = {"broadcast.integrity": ("deliver", "broadcast?")}

STATE = State(
    "Broadcast",
    (
        Variable("last broadcast", latest("broadcast.message", "broadcast.broadcast"), NOTHING),
        Variable("last delivered", latest("broadcast.message", "broadcast.deliver"), NOTHING),
    ),
)

VOCABULARY = Vocabulary(
    domain="broadcast",
    summary="Broadcast: messages to all processes, and their delivery",
    fields=(
        Field(
            "broadcast.message",
            Type.TEXT_OR_INT,
            "The message that is broadcast or delivered. It must be unique in the trace, "
            "such as a sender and a number.",
        ),
    ),
    events={
        "broadcast.broadcast": (
            "A process broadcasts a message. Record this before any process can deliver it."
        ),
        "broadcast.deliver": "A process delivers a message to its application.",
    },
    describe=describe,
    verbs=VERBS,
    evidence=EVIDENCE,
    expected=EXPECTED,
    state=STATE,
    shared=("broadcast.message",),
)
