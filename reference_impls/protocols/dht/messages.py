"""What hosts ask each other. Every question is answered at once, so silence means that the other one has failed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

from reference_impls.protocols.dht.ring import Peer
from reference_impls.workloads.store_messages import Named


@dataclass(frozen=True, slots=True)
class Find:
    """Who follows a position, or who knows better? node: whom it is meant for; None: any node of the host.

    failed: nodes that do not answer.
    """

    EVENT: ClassVar[str] = "dht.find"
    node: int | None
    position: int
    failed: tuple[Peer, ...] = ()


class Step(NamedTuple):
    """The node that precedes the position, with its successors; without any: a node that is closer to it."""

    node: Peer
    successors: tuple[Peer, ...] = ()


@dataclass(frozen=True, slots=True)
class AskLinks:
    """Who are the node's neighbours?"""

    EVENT: ClassVar[str] = "dht.links"
    node: int


class Links(NamedTuple):
    """A node's neighbours on the ring. successor: the next node; None while the node looks for it."""

    predecessor: Peer
    successors: tuple[Peer, ...]
    successor: Peer | None


@dataclass(frozen=True, slots=True)
class Keep:
    """Hold these keys from now on. call: the put or the rebalancing that it is part of."""

    EVENT: ClassVar[str] = "dht.keep"
    node: int
    call: str
    items: tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class Compare:
    """Which of these keys does the host lack?"""

    EVENT: ClassVar[str] = "dht.compare"
    node: int
    keys: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Fetch:
    """What is stored under this key?"""

    EVENT: ClassVar[str] = "dht.fetch"
    node: int
    key: str


class Held(NamedTuple):
    """What a host says of the keys that it was asked about, and who follows the node: as in `Links`."""

    successor: Peer | None
    content: Any = None


Asked = Find | AskLinks | Keep | Compare | Fetch


@dataclass(frozen=True, slots=True)
class Question:
    """Something asked, with a number that the answer repeats."""

    number: int
    asked: Asked

    @property
    def event(self) -> str:
        """Name of its rows."""
        return self.asked.EVENT

    def fields(self) -> Mapping[str, Any]:
        """What its rows carry."""
        return {}


@dataclass(frozen=True, slots=True)
class Answer(Named):
    """The answer to the question of that number."""

    EVENT = "dht.answer"
    number: int
    content: Any


@dataclass(frozen=True, slots=True)
class Notify(Named):
    """The sender's node takes itself for the predecessor of this one. known: whether it is part of the ring itself."""

    EVENT = "dht.notify"
    node: int
    candidate: Peer
    known: bool


@dataclass(frozen=True, slots=True)
class Dropped(Named):
    """The sender has dropped keys that the receiver holds as well."""

    EVENT = "dht.dropped"


@dataclass(frozen=True, slots=True)
class Order(Named):
    """An administrator wants the host to be part of the ring, or to leave it."""

    EVENT = "dht.order"
    leave: bool
