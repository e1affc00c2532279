"""Byzantine generals: orders, and who obeys them.

See Lamport, Shostak & Pease, "The Byzantine Generals Problem", 1982.

Traitors are declared by the run or by `fault.byzantine` events.
"""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import Expected, name_with
from tracekit.vocabulary.state import NOTHING, State, Variable, latest

FIELDS = (
    Field(
        "generals.battle",
        Type.TEXT_OR_INT,
        "The instance of the agreement problem. If absent, there is only one.",
    ),
    Field("generals.order", Type.TEXT_OR_INT, "The order: attack, retreat, or any other value."),
    Field(
        "generals.path",
        Type.TEXTS,
        "In a message, the commander followed by each lieutenant that relayed the order. "
        "The last is the sender.",
    ),
)

EVENTS = {
    "generals.init": "A general starts.",
    "generals.restart": "The general restarts (kind restart).",
    "generals.crash": "The general crashes (kind crash).",
    "generals.command": "The commander chooses an order.",
    "generals.order": (
        "An order from the commander, or one that a lieutenant relays, is sent or received."
    ),
    "generals.obey": "A lieutenant decides which order to obey.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``tells n4: attack, heard from n3, who heard it from n1``."""
    order = fields.get("generals.order", "?")
    battle = fields.get("generals.battle")
    where = "" if battle is None else f", battle {battle}"
    if name == "generals.order":
        before = [str(general) for general in fields.get("generals.path") or []][:-1]
        verb = "tells" if fields.get("kind") == "send" else "hears from"
        source = f", heard from {', who heard it from '.join(reversed(before))}" if before else ""
        return f"{verb} {fields.get('peer', '?')}: {order}{source}{where}"
    words = {
        "generals.command": f"commands: {order}",
        "generals.obey": f"obeys: {order}",
        "generals.init": "takes part",
    }
    return words[name] + where if name in words else name.removeprefix("generals.")


EXPECTED = (
    Expected(("generals.order",), ("generals.command", "generals.obey"), always=True),
    Expected(("generals.battle",), ("generals.command", "generals.obey")),
    name_with("generals.order"),
)

STATE = State(
    "Generals",
    (
        Variable("commands", latest("generals.order", "generals.command"), NOTHING),
        Variable("obeys", latest("generals.order", "generals.obey"), NOTHING),
    ),
    key="generals.battle",
    key_word="battle",
)

VOCABULARY = Vocabulary(
    domain="generals",
    summary="Byzantine generals: orders given, relayed and obeyed",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    expected=EXPECTED,
    state=STATE,
    shared=("generals.battle", "generals.order"),
)
