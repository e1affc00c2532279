"""A process that broadcasts now and then, and holds messages until their causes are delivered."""

from collections.abc import Mapping, Sequence
from random import Random
from typing import Any, NamedTuple

from reference_impls.runtime.effects import Effect, Note, Send, SetTimer
from reference_impls.runtime.process import Stable

THINK = (200_000, 6_000_000)
"""The range of the pause between two broadcasts, in ns."""


class Broadcast(NamedTuple):
    """A message with its sender's vector, which already counts the message itself."""

    sender: str
    vector: Mapping[str, int]

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "cbcast.message"

    @property
    def id(self) -> str:
        """Its sender and its number, such as ``n1.4``."""
        return f"{self.sender}.{self.vector[self.sender]}"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"broadcast.message": self.id}


class CausalNode:
    """One member of the group.

    Parameters
    ----------
    names: all members.
    quota: how many messages it broadcasts.

    Attributes
    ----------
    vector: how many messages of each member it has delivered.
    held: the messages that have arrived, but must still wait.
    """

    def __init__(self, name: str, names: Sequence[str], random: Random, quota: int) -> None:
        self.name = name
        self.others = [other for other in names if other != name]
        self.random = random
        self.left = quota
        self.vector = dict.fromkeys(names, 0)
        self.held: list[Broadcast] = []

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Initially nothing is delivered."""
        return [Note({}, "cbcast.init"), *self._think()]

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Counts a new message, and sends it with the vector.

        A process never delays its own messages.
        """
        self.left -= 1
        self.vector[self.name] += 1
        message = Broadcast(self.name, self._stamp())
        notes = [
            Note(message.fields(), "broadcast.broadcast"),
            Note(message.fields(), "broadcast.deliver"),
        ]
        return [*notes, *(Send(other, message) for other in self.others), *self._think()]

    def on_message(self, now_ns: int, sender: str, message: Broadcast) -> Sequence[Effect]:
        """Holds the message back, and then delivers all that are ready.

        Each delivery may release others.
        """
        self.held.append(message)
        effects: list[Effect] = []
        while ready := next(filter(self._is_ready, self.held), None):
            self.held.remove(ready)
            self.vector[ready.sender] = ready.vector[ready.sender]
            effects.append(Note(ready.fields(), "broadcast.deliver"))
        return effects

    # The rules

    def _stamp(self) -> Mapping[str, int]:
        return dict(self.vector)

    def _is_ready(self, message: Broadcast) -> bool:
        return self._is_next_of_sender(message) and self._has_its_causes(message)

    def _is_next_of_sender(self, message: Broadcast) -> bool:
        return message.vector[message.sender] == self.vector[message.sender] + 1

    def _has_its_causes(self, message: Broadcast) -> bool:
        """Whether it has delivered all that the sender had delivered from the other members."""
        return all(
            count <= self.vector[member]
            for member, count in message.vector.items()
            if member != message.sender
        )

    def _think(self) -> list[Effect]:
        return [SetTimer("broadcast", self.random.randint(*THINK))] if self.left else []
