"""A general as a pure state machine. Numbers in comments are sections of the paper."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import permutations
from random import Random
from typing import Any

from reference_impls.runtime.effects import Effect, Note, Persist, Send, SetTimer
from reference_impls.runtime.process import Stable
from reference_impls.workloads.store_messages import Named

ATTACK, RETREAT = "attack", "retreat"
ROUND = 40_000_000
"""ns: longer than a message takes, and than clocks differ."""

Path = tuple[str, ...]
"""The commander, then each lieutenant that has passed his order on."""


@dataclass(frozen=True, slots=True)
class Order(Named):
    """The last general of the path says what the one before him has told him."""

    EVENT = "generals.order"
    battle: int
    path: Path
    order: str

    def fields(self) -> Mapping[str, Any]:
        return {"generals.battle": self.battle, "generals.path": list(self.path), "generals.order": self.order}


class General:
    """One general, in all battles.

    Parameters
    ----------
    m: how many traitors there may be.
    battles: how many are fought.

    Attributes
    ----------
    battle, round: the current one; messages that come in another one come too late.
    heard: what he was told in this battle, by path.
    """

    def __init__(self, name: str, members: Sequence[str], random: Random, m: int, battles: int) -> None:
        self.name = name
        self.members = members
        self.random = random
        self.m = m
        self.battles = battles
        self.battle, self.round = 0, 0
        self.heard: dict[Path, str] = {}

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """A general who was gone does not know what time it is, and is silent from then on."""
        if stable.cells:
            return [Note({}, "generals.restart")]
        start: list[Effect] = [Note({}, "generals.init"), Persist({"started": True})]
        return [*start, SetTimer("1 0", ROUND)] if self.battles else start

    def on_message(self, now_ns: int, sender: str, message: Order) -> Sequence[Effect]:
        """What comes in time counts; who says it is certain (A2)."""
        if (message.battle, len(message.path)) == (self.battle, self.round + 1) and message.path[-1] == sender:
            self.heard[message.path] = message.order
        return []

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """A round begins. In the first the commander speaks; in m others the lieutenants do; then they act."""
        self.battle, self.round = map(int, name.split())
        commander = self.members[(self.battle - 1) % len(self.members)]
        if self.round > self.m:
            return [*self._act(commander), *self._next(self.battle + 1, 0)]
        said = self._command() if self.round == 0 and commander == self.name else self._pass_on(commander)
        return [*said, *self._next(self.battle, self.round + 1)]

    def _next(self, battle: int, number: int) -> Sequence[Effect]:
        return [SetTimer(f"{battle} {number}", ROUND)] if battle <= self.battles else []

    def _command(self) -> Iterable[Effect]:
        """(1) The commander sends his value to every lieutenant (3)."""
        order = self.random.choice((ATTACK, RETREAT))
        yield Note({"generals.battle": self.battle, "generals.order": order}, "generals.command")
        yield from self._tell((self.name,), order)

    def _pass_on(self, commander: str) -> Iterable[Effect]:
        """(2) A lieutenant acts as the commander in OM(m - 1) for each value that he has, or should have, got (3)."""
        for path in self._paths(commander, self.round):
            yield from self._tell((*path, self.name), self.heard.get(path, RETREAT))

    def _tell(self, path: Path, order: str) -> Iterable[Effect]:
        return [Send(other, Order(self.battle, path, order)) for other in self.members if other not in path]

    def _paths(self, commander: str, length: int) -> Iterator[Path]:
        """All ways of a length that an order can come here."""
        others = [name for name in self.members if name not in (commander, self.name)]
        if length and commander != self.name:
            yield from ((commander, *between) for between in permutations(others, length - 1))

    def _act(self, commander: str) -> Sequence[Effect]:
        """(3) A lieutenant does what he has found; the commander knows his own order."""
        order = self._use((commander,)) if commander != self.name else None
        self.heard = {}
        fields = {"generals.battle": self.battle, "generals.order": order}
        return [] if order is None else [Note(fields, "generals.obey")]

    def _use(self, path: Path) -> str:
        """The value that he uses for what the last one of the path has told him: in OM(0) the one that he heard, else
        the majority of that and of what the others say that they heard (3)."""
        heard = self.heard.get(path, RETREAT)
        if len(path) > self.m:
            return heard
        others = [name for name in self.members if name != self.name and name not in path]
        return majority([heard, *(self._use((*path, other)) for other in others)])


def majority(values: Sequence[str]) -> str:
    """The majority value if it exists, otherwise RETREAT (3)."""
    value, count = Counter(values).most_common(1)[0]
    return value if 2 * count > len(values) else RETREAT
