"""Binary consensus in rounds: inputs, estimates and decisions."""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary
from tracekit.vocabulary.expected import SORT, Expected, name_with
from tracekit.vocabulary.state import NOTHING, State, Variable, latest
from tracekit.vocabulary.verbs import Evidence

FIELDS = (
    Field("consensus.instance", Type.INT, "The consensus instance. If absent, there is only one."),
    Field(
        "consensus.round",
        Type.INT,
        "The round that the process begins, counted from 1 in each instance.",
    ),
    Field("consensus.value", Type.TEXT_OR_INT, "What the process proposes, holds or decides."),
    Field("consensus.message_round", Type.INT, "The round that the message is about."),
    Field(
        "consensus.message_value",
        Type.TEXT_OR_INT,
        "The value in the message. If absent, no value has a majority.",
    ),
)

EVENTS = {
    "consensus.init": "A process starts.",
    "consensus.restart": "A process restarts after a crash (kind restart).",
    "consensus.crash": "A process crashes (kind crash).",
    "consensus.begin": "A process proposes a value: its input.",
    "consensus.round": "A process begins a round, with the value that it holds.",
    "consensus.coordinate": "The coordinator's value for a round is sent or received.",
    "consensus.report": "A report of a process's current value is sent or received.",
    "consensus.propose": (
        "A proposal, which names the value that has a majority, is sent or received."
    ),
    "consensus.tell": "A decision is sent or received.",
    "consensus.decide": "A process decides.",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``begins round 3 with 1``, ``reports 0 to n2, round 3``."""
    instance = fields.get("consensus.instance")
    where = "" if instance in (None, 1) else f", instance {instance}"
    value = fields.get("consensus.value", "?")
    number = fields.get("consensus.round", "?")
    words = {
        "consensus.init": "starts",
        "consensus.begin": f"proposes {value}",
        "consensus.round": f"begins round {number} with {value}",
        "consensus.decide": f"decides {value}",
    }
    if name in words:
        return words[name] + where
    if "consensus.message_round" not in fields:
        return name.removeprefix("consensus.")

    content = fields.get("consensus.message_value", "no majority")
    labels = {
        "coordinate": "coordinator's",
        "report": "report of",
        "propose": "proposal:",
        "tell": "decision",
    }
    what = f"{labels[name.removeprefix('consensus.')]} {content}"
    way = "sends to" if fields.get("kind") == "send" else "hears from"
    return (
        f"{way} {fields.get('peer', '?')}: {what}, round {fields['consensus.message_round']}{where}"
    )


EXPECTED = (
    Expected(("consensus.value",), ("consensus.decide",), always=True),
    Expected(("consensus.instance",), ("consensus.decide",), like=SORT),
    name_with("consensus.value"),
)

EVIDENCE: Evidence = {"consensus.agreement": ("consensus.decide",)}

STATE = State(
    "Consensus",
    (
        Variable("round", latest("consensus.round"), NOTHING),
        Variable(
            "estimate", latest("consensus.value", "consensus.begin", "consensus.round"), NOTHING
        ),
        Variable("decision", latest("consensus.value", "consensus.decide"), NOTHING),
    ),
    key="consensus.instance",
    key_word="instance",
)

VOCABULARY = Vocabulary(
    domain="consensus",
    summary="Binary consensus in rounds: inputs, estimates, decisions",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    evidence=EVIDENCE,
    expected=EXPECTED,
    state=STATE,
    shared=("consensus.instance",),
)
