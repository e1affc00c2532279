"""Barriers: points that a process passes only after all processes have reached them."""

from collections.abc import Mapping
from typing import Any

from tracekit.trace.schema import Field, Type
from tracekit.vocabulary.domain import Vocabulary


def describe(name: str, fields: Mapping[str, Any]) -> str:
    """A few words for one event, such as ``leaves barrier 2``. Any field may be absent."""
    verb = {"barrier.arrive": "arrives at", "barrier.leave": "leaves"}.get(name)
    return f"{verb} barrier {fields.get('barrier.round', '?')}" if verb else name


VOCABULARY = Vocabulary(
    domain="barrier",
    summary="Barriers: points that a process passes only after all processes have reached them",
    fields=(Field("barrier.round", Type.INT, "Which barrier, counted from 1."),),
    events={"barrier.arrive": "A process reaches a barrier.", "barrier.leave": "A process passes a barrier."},
    describe=describe,
)
