"""The messages between hosts.

Every question is answered immediately, so silence means that the host has failed.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

from reference_impls.protocols.dht.ring import Peer
from reference_impls.workloads.store_messages import Named


@dataclass(frozen=True, slots=True)
class Find:
    """Asks for a position's successors, or for a closer node.

    node: the node that is asked, or None for any node of the host.
    failed: nodes that did not respond.
    """

    EVENT: ClassVar[str] = "dht.find"
    node: int | None
    position: int
    failed: tuple[Peer, ...] = ()


class Route(NamedTuple):
    """The node that precedes the position, with its successors.

    Without successors, it is just a closer node.
    """

    node: Peer
    successors: tuple[Peer, ...] = ()


@dataclass(frozen=True, slots=True)
class AskLinks:
    """Asks for a node's neighbors."""

    EVENT: ClassVar[str] = "dht.links"
    node: int


class Links(NamedTuple):
    """A node's neighbors on the ring. `successor` is None while the node is looking for one."""

    predecessor: Peer
    successors: tuple[Peer, ...]
    successor: Peer | None


@dataclass(frozen=True, slots=True)
class Keep:
    """Asks a host to store these keys.

    `call` names the put or the rebalancing that this belongs to.
    """

    EVENT: ClassVar[str] = "dht.keep"
    node: int
    call: str
    items: tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class Compare:
    """Asks which of these keys the host lacks."""

    EVENT: ClassVar[str] = "dht.compare"
    node: int
    keys: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Fetch:
    """Asks for a key's value."""

    EVENT: ClassVar[str] = "dht.fetch"
    node: int
    key: str


class Held(NamedTuple):
    """A host's response about keys, with the node's successor as in `Links`."""

    successor: Peer | None
    content: Any = None


Asked = Find | AskLinks | Keep | Compare | Fetch


@dataclass(frozen=True, slots=True)
class Question:
    """A request, with a number that its answer repeats."""

    number: int
    asked: Asked

    @property
    def event(self) -> str:
        """The name of its rows."""
        return self.asked.EVENT

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {}


@dataclass(frozen=True, slots=True)
class Answer(Named):
    """The answer to the question with this number."""

    EVENT = "dht.answer"
    number: int
    content: Any


@dataclass(frozen=True, slots=True)
class Notify(Named):
    """The sender's node believes that it is this node's predecessor.

    known: whether it is a ring member.
    """

    EVENT = "dht.notify"
    node: int
    candidate: Peer
    known: bool


@dataclass(frozen=True, slots=True)
class Dropped(Named):
    """The sender has dropped keys that the receiver also holds."""

    EVENT = "dht.dropped"


@dataclass(frozen=True, slots=True)
class Order(Named):
    """The administrator tells the host to join the ring or to leave it."""

    EVENT = "dht.order"
    leave: bool
