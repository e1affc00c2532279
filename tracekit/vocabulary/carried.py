"""The timestamps that a message carried, which a receive may record instead of a message id."""

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary

VOCABULARY = Vocabulary(
    domain="carried",
    summary="The logical timestamps that a received message carried",
    fields=(
        Field(
            "carried.lamport",
            Type.INT,
            "At a receive, the Lamport timestamp that its message carried.",
        ),
        Field(
            "carried.vclock",
            Type.VECTOR,
            "At a receive, the vector timestamp that its message carried. "
            "It is written like `vclock`.",
        ),
    ),
    events={},
)
