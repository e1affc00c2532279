"""Chooses where a process crashes within its steps.

A step that does things in the wrong order is harmless unless its process dies in the middle:

    Send(new_view)   |   Persist(proposals)       others act on what the sender has forgotten

Such bugs hide in rare steps, like the start of a view, and a crash at a random time nearly always
hits a heartbeat. So a point is known by the effects on its two sides, and the more often it has
been passed, the less likely it is to be chosen. The number of crashes then grows only with the
logarithm of a run's length.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import pairwise
from random import Random

from reference_impls.runtime.effects import (
    CancelTimer,
    Done,
    Effect,
    Note,
    Persist,
    Reply,
    Send,
    SetTimer,
)

Point = tuple[str, str]
"""The labels of the effects before and after a crash."""
FIRST_CHANCE = 0.3
"""The probability of a crash at a point that no process has reached before."""


class CrashPoints:
    """The points between two effects that a run's processes have reached so far."""

    def __init__(self) -> None:
        self._visits: Counter[Point] = Counter()

    def choose(self, effects: Sequence[Effect], random: Random) -> int | None:
        """Returns how many of a step's effects precede a crash, or None if there is no crash."""
        for performed, point in find_points(effects):
            self._visits[point] += 1
            if random.random() < FIRST_CHANCE / self._visits[point]:
                return performed
        return None


def find_points(effects: Sequence[Effect]) -> Iterator[tuple[int, Point]]:
    """Yields each point at which a step can be cut, after the number of effects before it."""
    # A crash cancels all timers, so it is the same on either side of one.
    lasting = [
        (position, effect)
        for position, effect in enumerate(effects)
        if not isinstance(effect, SetTimer | CancelTimer)
    ]
    for (_, before), (position, after) in pairwise(lasting):
        if isinstance(before, Done):
            return
        # The trace claims to be complete, so it must not lose the note that reports a write.
        reports_write = isinstance(before, Persist) and isinstance(after, Note)
        if not reports_write:
            yield position, (_label(before), _label(after))


def _label(effect: Effect) -> str:
    """Returns what an effect does, without its data."""
    if isinstance(effect, Send | Reply):
        return effect.message.event
    if isinstance(effect, Note):
        return effect.name
    return type(effect).__name__
