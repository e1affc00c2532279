"""A host of the table.

It joins and leaves the ring with its nodes, maintains its keys, and serves clients.
"""

from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from reference_impls.protocols.dht.chord import ChordNode
from reference_impls.protocols.dht.copies import Copies, Replies
from reference_impls.protocols.dht.lookup import MILLISECOND, PAUSE
from reference_impls.protocols.dht.messages import (
    Answer,
    Asked,
    AskLinks,
    Compare,
    Dropped,
    Fetch,
    Find,
    Held,
    Keep,
    Notify,
    Order,
    Question,
)
from reference_impls.protocols.dht.procedures import Procedure, Wait
from reference_impls.protocols.dht.ring import Peer, position_of
from reference_impls.runtime.effects import Effect, Note, Persist, Reply
from reference_impls.runtime.process import Stable
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.store_messages import Request, Response

PERIOD = 100 * MILLISECOND
"""The interval at which a node stabilizes while nothing changes. A host rebalances half as
often."""
ATTEMPTS = 20
"""How many times a host tries a request before it leaves the retry to the client."""


class DhtHost(Copies):
    """One host.

    Parameters
    ----------
    ring: the nodes of the initial ring, in order. A host that has none of them joins later.
    bits: the circle has 2^bits positions.
    virtual: how many nodes a host has.
    copies, timeout: see `Copies` and `Procedures`.

    Attributes
    ----------
    on_ring: whether it is part of the ring or joining it.
    leaving: whether it is about to leave.
    """

    make_node: type[ChordNode] = ChordNode

    def __init__(
        self,
        name: str,
        members: Sequence[str],
        random: Random,
        *,
        ring: Sequence[Peer],
        bits: int,
        copies: int,
        virtual: int,
        timeout: int,
    ) -> None:
        super().__init__(
            name, [member for member in members if member != name], bits, timeout, random, copies
        )
        self.ring = ring
        self.virtual = virtual
        self.length = successors_needed(copies, virtual)
        self.on_ring = self.leaving = False

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """The initial ring starts with correct links.

        Every other host joins, as does any host after a crash.
        """
        self.incarnation = stable.cells.get("incarnation", 0) + 1
        # so that responses from before a crash match no new question
        self.number = self.incarnation << 32
        # The write comes first, or a founder that crashes here would come back with its old links.
        self.effects = [
            Persist({"incarnation": self.incarnation}),
            Note({}, "dht.init" if self.incarnation == 1 else "dht.restart"),
        ]
        if self.incarnation > 1:
            self.note("reset")
        for index, peer in enumerate(self.ring):
            if peer.host == self.name and self.incarnation == 1:
                following = (*self.ring[index + 1 :], *self.ring[:index])
                self.nodes[peer.position] = self.make_node(
                    peer, following[-1], following, self.length, known=True
                )
                self.on_ring = True

        for node in self.nodes.values():
            self.run(self._maintain(node))
        if not self.on_ring:
            self._join()
        self.run(self._rebalance_periodically())
        return self.effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Resumes a procedure whose wait has ended."""
        self.effects = []
        self.resume(name)
        return self.effects

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a message from another host, a client or the administrator."""
        self.effects = []
        match message:
            case Question():
                self.on_question(sender, message)
            case Answer():
                self.resume(str(message.number), message.content)
            case Notify() | Dropped():
                self.on_notice(message)
            case Request():
                self.run(self._serve(message.command))
            case Order(leave=False) if not self.on_ring:
                self._join()
            case Order(leave=True) if self.on_ring and not self.leaving:
                self.run(self.leave())
        return self.effects

    def answer(self, asked: Asked) -> Any:
        """The response of one of this host's nodes, or None if the node is not here."""
        if isinstance(asked, Find):
            return self.route(asked)
        node = self.nodes.get(asked.node)
        if node is None:
            return None
        match asked:
            case AskLinks():
                return node.links
            case Keep():
                self.store(asked.call, asked.items)
                return Held(node.successor)
            case Compare():
                return Held(
                    node.successor, tuple(key for key in asked.keys if key not in self.table.values)
                )
            case Fetch():
                return Held(node.successor, self.table.values.get(asked.key))

    def on_notice(self, message: Notify | Dropped) -> None:
        """Handles a notice from another host.

        That is a possible new predecessor, or the news that a host dropped keys that it may soon
        need again.
        """
        if isinstance(message, Dropped):
            self.placed.clear()
        elif message.node in self.nodes:
            self.run(self.nodes[message.node].rectify(message.candidate, message.known))

    # Ring membership

    def _join(self) -> None:
        self.on_ring = True
        for _ in range(self.virtual):
            self.run(self._join_one())

    def _join_one(self) -> Procedure[None]:
        """Joins at a free position, and copies the links of its predecessor (Zave 2017, "join")."""
        while True:
            position = self.random.randrange(1 << self.bits)
            step = yield from self.find(position)
            if (
                step is not None
                and step.successors[0].position != position
                and position not in self.nodes
            ):
                break
        self.note("state", node=position, status="joining")
        node = self.make_node(Peer(position, self.name), step.node, step.successors, self.length)
        self.nodes[position] = node
        yield from self._maintain(node)

    def _maintain(self, node: ChordNode) -> Procedure[None]:
        """Maintains a node's links until the host leaves."""
        while self.nodes.get(node.position) is node:
            if node.known and not self.leaving:
                before = node.predecessor.position
                following = node.successors[0].position
                self.note(
                    "state",
                    node=node.position,
                    status="member",
                    predecessor=before,
                    successor=following,
                )
            links = node.links
            yield from node.stabilize()
            yield from self.fix_finger(node)
            yield Wait(PERIOD if node.links == links else PAUSE)

    def leave(self) -> Procedure[None]:
        """Hands its keys over, and then leaves.

        See Stoica et al. 2003, IV-E: "voluntary node departures".
        """
        self.leaving = True
        for position in self.nodes:
            self.note("state", node=position, status="leaving")
        yield from self.rebalance(leaving=True)
        self.depart()

    def depart(self) -> None:
        """Removes its nodes from the ring. To the others, this looks like a failure."""
        for position in self.nodes:
            self.note("state", node=position, status="left")
        self.on_ring = self.leaving = False
        self.nodes.clear()
        self.placed.clear()

    def _rebalance_periodically(self) -> Procedure[None]:
        while True:
            yield Wait(2 * PERIOD)
            yield from self.rebalance()

    # Clients

    def _serve(self, command: Command) -> Procedure[None]:
        """Stores a key on its hosts, or asks them for it until one has it."""
        call = self.begin("lookup", position_of(command.key, self.bits))
        question, enough = self._put(command, call) if command.value else self._get(command)
        for _ in range(ATTEMPTS):
            step = yield from self.find(self.place(command.key))
            if step is not None:
                replies, complete = yield from self.ask_hosts(step, question, enough)
                if complete:
                    self._finish(command, call, step.successors[0], replies)
                    return
            yield Wait(PAUSE)

    def _put(self, command: Command, call: str) -> tuple[Callable[[int], Asked], None]:
        items = ((command.key, command.value or ""),)
        return lambda node: Keep(node, call, items), None

    def _get(self, command: Command) -> tuple[Callable[[int], Asked], Callable[[Replies], bool]]:
        """Asks up to one host more than there are replicas.

        A host that just joined may not have the key yet.
        """

        def enough(replies: Replies) -> bool:
            return len(replies) > self.copies or any(
                reply.content is not None for _, reply in replies.values()
            )

        return lambda node: Fetch(node, command.key), enough

    def _finish(self, command: Command, call: str, owner: Peer, replies: Replies) -> None:
        position = position_of(command.key, self.bits)
        value = command.value
        self.note("found", call=call, position=position, owner=owner.position)
        if value is None:
            value = next(
                (reply.content for _, reply in replies.values() if reply.content is not None), None
            )
        else:
            self.note("put", key=command.key, position=position, replicas=self.copies)
        self.effects.append(Reply(command.client, Response(command.number, value)))


def successors_needed(copies: int, virtual: int) -> int:
    """The length of a successor list.

    One successor survives as long as fewer hosts fail than a key has replicas, and in any case if
    one host leaves.
    """
    return max(copies, 2) * virtual
