"""What the simulator records when a user's own protocol breaks its invariant or raises."""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary

FIELDS = (
    Field("own.anomaly", Type.TEXT, "One of broken-invariant, failed-assert or exception."),
    Field("own.step", Type.TEXT, "What the process did."),
    Field("own.detail", Type.TEXT, "The rule or the error."),
    Field("own.where", Type.TEXT, "The file and line."),
    Field("own.node", Type.TEXT, "The node that has these attributes."),
    Field("own.values", Type.TEXTS, "Each attribute as `name=repr`."),
    Field("own.down", Type.BOOL, "Whether the node had crashed."),
)

EVENTS = {
    "own.violation": "The step failed.",
    "own.attributes": "One node's attributes after that step.",
}

FAILURES = {
    "broken-invariant": "broke the invariant",
    "failed-assert": "failed an assert",
    "exception": "raised an exception",
}


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """Describes an event: ``broke the invariant``, ``attributes of n2: view=3``."""
    if name == "own.attributes":
        values = ", ".join(map(str, fields.get("own.values") or ()))
        return f"attributes of {fields.get('own.node', '?')}: {values}"
    return FAILURES.get(fields.get("own.anomaly", ""), name)


VOCABULARY = Vocabulary(
    domain="own",
    summary="Failures of your own simulated protocol",
    fields=FIELDS,
    events=EVENTS,
    describe=describe,
    expected=(),
)
