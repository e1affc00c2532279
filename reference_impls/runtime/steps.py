"""Names the steps of a run by what they do, so that a fault can be anchored to one.

A time such as 312 ms means nothing once an earlier fault is removed, since everything shifts. "The
second time that n2 sends DoViewChange on its timer suspect" still hits the same spot.
"""

import re
from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

from reference_impls.runtime.effects import Effect, Persist, Reply, Send
from reference_impls.runtime.simulator import Cause, Envelope

START = "start"
TIMER = "timer "


class StepKind(NamedTuple):
    """What a step does, without its data.

    Attributes
    ----------
    cause: a message's name, ``timer NAME`` or ``start``.
    sent: the names of the messages that it sent, sorted.
    persisted: whether it wrote to stable storage.
    """

    cause: str
    sent: tuple[str, ...]
    persisted: bool


class Anchor(NamedTuple):
    """A process's step of some kind. The first of that kind has the `number` 1."""

    process: str
    kind: StepKind
    number: int


def classify(cause: Cause, effects: Sequence[Effect]) -> StepKind:
    """Returns the kind of a step."""
    sent = set()
    persisted = False
    for effect in effects:
        if isinstance(effect, (Send, Reply)):
            sent.add(effect.message.event)
        elif isinstance(effect, Persist):
            persisted = True
    if isinstance(cause, Envelope):
        name = cause.message.event
    else:
        name = START if cause is None else name_timer(cause)
    return StepKind(name, tuple(sorted(sent)), persisted)


@lru_cache(maxsize=1024)
def name_timer(name: str) -> str:
    """Returns the cause of a timer's steps. ``retry-7`` and ``retry-8`` are one timer."""
    return TIMER + re.sub(r"\d+", "#", name)
