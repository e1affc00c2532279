"""A host of the table: joins and leaves the ring with its nodes, looks after its keys, and serves clients."""

from __future__ import annotations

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
from reference_impls.protocols.dht.procedures import Steps, Wait
from reference_impls.protocols.dht.ring import Peer, position_of
from reference_impls.runtime.effects import Effect, Note, Persist, Reply
from reference_impls.runtime.process import Stable
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.store_messages import Request, Response

PERIOD = 100 * MILLISECOND
"""How often a node stabilizes, unless something has changed; a host looks after its keys half as often."""
ATTEMPTS = 20
"""How often a client's request is tried before it is left to the client."""


class DhtHost(Copies):
    """One host.

    Parameters
    ----------
    ring: the nodes that begin the ring, in its order; a host that has none of them joins.
    bits: the circle has 2^bits positions.
    virtual: how many nodes a host has.
    copies, timeout: see `Copies` and `Procedures`.

    Attributes
    ----------
    on_ring: whether it is part of the ring, or joins it. leaving: whether it is about to leave.
    """

    make_node: type[ChordNode] = ChordNode

    def __init__(
        self, name: str, members: Sequence[str], random: Random, *,
        ring: Sequence[Peer], bits: int, copies: int, virtual: int, timeout: int,
    ) -> None:  # fmt: skip
        super().__init__(name, [member for member in members if member != name], bits, timeout, random, copies)
        self.ring = ring
        self.virtual = virtual
        self.length = successors_needed(copies, virtual)
        self.on_ring = self.leaving = False

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """The first ring is there from the start, with all links right; everybody else joins, also after a crash."""
        self.life = stable.cells.get("life", 0) + 1
        self.number = self.life << 32  # no answer to a question from before a crash fits one of now
        self.effects = [Note({}, "dht.init" if self.life == 1 else "dht.restart"), Persist({"life": self.life})]
        if self.life > 1:
            self.note("reset")
        for place, peer in enumerate(self.ring):
            if peer.host == self.name and self.life == 1:
                behind = (*self.ring[place + 1 :], *self.ring[:place])
                self.nodes[peer.position] = self.make_node(peer, behind[-1], behind, self.length, known=True)
                self.on_ring = True
        for node in self.nodes.values():
            self.run(self._live(node))
        if not self.on_ring:
            self._join()
        self.run(self._look_after_keys())
        return self.effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """A procedure has waited long enough."""
        self.effects = []
        self.go_on(name)
        return self.effects

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """From another host, from a client or from an administrator."""
        self.effects = []
        match message:
            case Question():
                self.on_question(sender, message)
            case Answer():
                self.go_on(str(message.number), message.content)
            case Notify() | Dropped():
                self.told(message)
            case Request():
                self.run(self._serve(message.command))
            case Order(leave=False) if not self.on_ring:
                self._join()
            case Order(leave=True) if self.on_ring and not self.leaving:
                self.run(self.leave())
        return self.effects

    def answer(self, asked: Asked) -> Any:
        """What a node that is here says; for one that is not, there is silence."""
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
                return Held(node.successor, tuple(key for key in asked.keys if key not in self.shelf.values))
            case Fetch():
                return Held(node.successor, self.shelf.values.get(asked.key))

    def told(self, message: Notify | Dropped) -> None:
        """A node may have a new predecessor; or a host has dropped keys, though it may soon have to hold them again."""
        if isinstance(message, Dropped):
            self.placed.clear()
        elif message.node in self.nodes:
            self.run(self.nodes[message.node].rectify(message.candidate, message.known))

    # The host's part of the ring

    def _join(self) -> None:
        self.on_ring = True
        for _ in range(self.virtual):
            self.run(self._join_one())

    def _join_one(self) -> Steps[None]:
        """Takes the links of the node that it will follow (Zave 2017, "join"), at a position that nobody has."""
        while True:
            position = self.random.randrange(1 << self.bits)
            step = yield from self.find(position)
            if step is not None and step.successors[0].position != position and position not in self.nodes:
                break
        self.note("state", node=position, status="joining")
        node = self.make_node(Peer(position, self.name), step.node, step.successors, self.length)
        self.nodes[position] = node
        yield from self._live(node)

    def _live(self, node: ChordNode) -> Steps[None]:
        """A node's life on the ring, until the host leaves."""
        while self.nodes.get(node.position) is node:
            if node.known and not self.leaving:
                before, behind = node.predecessor.position, node.successors[0].position
                self.note("state", node=node.position, status="member", predecessor=before, successor=behind)
            links = node.links
            yield from node.stabilize()
            yield from self.fix_finger(node)
            yield Wait(PERIOD if node.links == links else PAUSE)

    def leave(self) -> Steps[None]:
        """Gives copies of its keys to the others first (Stoica et al. 2003, IV-E: "voluntary node departures")."""
        self.leaving = True
        for position in self.nodes:
            self.note("state", node=position, status="leaving")
        yield from self.rebalance(leaving=True)
        self.depart()

    def depart(self) -> None:
        """Its nodes are on the ring no longer; the others notice as if they had failed."""
        for position in self.nodes:
            self.note("state", node=position, status="left")
        self.on_ring = self.leaving = False
        self.nodes.clear()
        self.placed.clear()

    def _look_after_keys(self) -> Steps[None]:
        while True:
            yield Wait(2 * PERIOD)
            yield from self.rebalance()

    # Clients

    def _serve(self, command: Command) -> Steps[None]:
        """Puts a key on the hosts where it belongs, or asks them for it until one has it."""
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
        """One host more than hold a key may still have it, where another has just joined."""

        def enough(replies: Replies) -> bool:
            return len(replies) > self.copies or any(reply.content is not None for _, reply in replies.values())

        return lambda node: Fetch(node, command.key), enough

    def _finish(self, command: Command, call: str, owner: Peer, replies: Replies) -> None:
        position, value = position_of(command.key, self.bits), command.value
        self.note("found", call=call, position=position, owner=owner.position)
        if value is None:
            value = next((reply.content for _, reply in replies.values() if reply.content is not None), None)
        else:
            self.note("put", key=command.key, position=position, replicas=self.copies)
        self.effects.append(Reply(command.client, Response(command.number, value)))


def successors_needed(copies: int, virtual: int) -> int:
    """How many successors a node remembers: one of them lives as long as fewer hosts fail than a key has copies, and at
    least if one leaves."""
    return max(copies, 2) * virtual
