"""A general as a pure state machine. Numbers in comments are sections of the paper."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import permutations
from random import Random
from typing import Any

from reference_impls.runtime.effects import Effect, Note, Persist, Send, SetTimer
from reference_impls.runtime.process import Stable
from reference_impls.workloads.store_messages import Named

ATTACK = "attack"
RETREAT = "retreat"
ROUND = 40_000_000
"""The length of a round in ns. It exceeds the message delay and the clock skew."""

Path = tuple[str, ...]
"""The commander, followed by each lieutenant that has relayed the order."""


@dataclass(frozen=True, slots=True)
class Order(Named):
    """The last general on the path relays the order that it got from the previous one."""

    EVENT = "generals.order"
    battle: int
    path: Path
    order: str

    def fields(self) -> Mapping[str, Any]:
        return {
            "generals.battle": self.battle,
            "generals.path": list(self.path),
            "generals.order": self.order,
        }


class General:
    """One general, across all battles.

    Parameters
    ----------
    m: the maximum number of traitors.
    battles: the number of battles.

    Attributes
    ----------
    battle, round: the current battle and round. Messages for any other are ignored.
    received: the orders received in this battle, by path.
    """

    def __init__(
        self, name: str, members: Sequence[str], random: Random, m: int, battles: int
    ) -> None:
        self.name = name
        self.members = members
        self.random = random
        self.m = m
        self.battles = battles
        self.battle = 0
        self.round = 0
        self.received: dict[Path, str] = {}

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """A restarted general has lost track of the rounds, and stays silent from then on."""
        if stable.cells:
            return [Note({}, "generals.restart")]
        start: list[Effect] = [Note({}, "generals.init"), Persist({"started": True})]
        return [*start, SetTimer("1 0", ROUND)] if self.battles else start

    def on_message(self, now_ns: int, sender: str, message: Order) -> Sequence[Effect]:
        """Stores an order that arrives in time. Its sender is authenticated (A2)."""
        is_of_this_round = message.battle == self.battle and len(message.path) == self.round + 1
        if is_of_this_round and message.path[-1] == sender:
            self.received[message.path] = message.order
        return []

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Starts a round.

        The commander sends in the first, the lieutenants relay in the next m, and then they act.
        """
        self.battle, self.round = map(int, name.split())
        commander = self.members[(self.battle - 1) % len(self.members)]
        if self.round > self.m:
            return [*self._act(commander), *self._next(self.battle + 1, 0)]
        if self.round == 0 and commander == self.name:
            orders = self._command()
        else:
            orders = self._relay(commander)
        return [*orders, *self._next(self.battle, self.round + 1)]

    def _next(self, battle: int, number: int) -> Sequence[Effect]:
        return [SetTimer(f"{battle} {number}", ROUND)] if battle <= self.battles else []

    def _command(self) -> Iterable[Effect]:
        """(1) The commander sends its value to every lieutenant (3)."""
        order = self.random.choice((ATTACK, RETREAT))
        yield Note({"generals.battle": self.battle, "generals.order": order}, "generals.command")
        yield from self._send_order((self.name,), order)

    def _relay(self, commander: str) -> Iterable[Effect]:
        """(2) A lieutenant acts as the commander in OM(m - 1) for each value that it got.

        It also does so for each value that it should have got (3).
        """
        for path in self._paths(commander, self.round):
            yield from self._send_order((*path, self.name), self.received.get(path, RETREAT))

    def _send_order(self, path: Path, order: str) -> Iterable[Effect]:
        return [
            Send(other, Order(self.battle, path, order))
            for other in self.members
            if other not in path
        ]

    def _paths(self, commander: str, length: int) -> Iterator[Path]:
        """All paths of this length along which an order can reach this general."""
        others = [name for name in self.members if name not in (commander, self.name)]
        if length and commander != self.name:
            yield from ((commander, *between) for between in permutations(others, length - 1))

    def _act(self, commander: str) -> Sequence[Effect]:
        """(3) A lieutenant obeys the order that it has determined. The commander knows its own."""
        order = self._use((commander,)) if commander != self.name else None
        self.received = {}
        fields = {"generals.battle": self.battle, "generals.order": order}
        return [] if order is None else [Note(fields, "generals.obey")]

    def _use(self, path: Path) -> str:
        """The value to use for the order that came along this path (3).

        In OM(0) it is the value received. Otherwise it is the majority of that and of the values
        that the others relayed.
        """
        received = self.received.get(path, RETREAT)
        if len(path) > self.m:
            return received
        others = [name for name in self.members if name != self.name and name not in path]
        return majority([received, *(self._use((*path, other)) for other in others)])


def majority(values: Sequence[str]) -> str:
    """The majority value if it exists, otherwise RETREAT (3)."""
    value, count = Counter(values).most_common(1)[0]
    return value if 2 * count > len(values) else RETREAT
