"""Finds the node that owns a position (Stoica et al. 2003, IV-D)."""

from collections.abc import Sequence
from random import Random

from reference_impls.protocols.dht.chord import ChordNode
from reference_impls.protocols.dht.messages import Find, Route
from reference_impls.protocols.dht.procedures import Ask, Procedure, Procedures, Wait
from reference_impls.protocols.dht.ring import Peer, in_arc

MILLISECOND = 1_000_000
PAUSE = 20 * MILLISECOND
"""The pause before a retry, if a node was looking for its successor."""
TRIES = 60
"""The maximum number of questions in one lookup."""


class Lookups(Procedures):
    """A host that looks up positions, starting from its own nodes.

    Attributes
    ----------
    nodes: its own nodes, by position.
    others: all other hosts. A host without a node on the ring asks one of them at random.
    """

    def __init__(
        self, name: str, others: Sequence[str], bits: int, timeout: int, random: Random
    ) -> None:
        super().__init__(name, timeout)
        self.nodes: dict[int, ChordNode] = {}
        self.others = others
        self.bits = bits
        self.random = random

    def find(self, position: int) -> Procedure[Route | None]:
        """Finds the node before a position and its successors, or returns None if the lookup fails.

        Each node that is asked names a closer one, until the predecessor itself names its
        successors. No other node knows them
        for certain.
        """
        failed: tuple[Peer, ...] = ()
        hop: Peer | None = None
        for _ in range(TRIES):
            if hop:
                host = hop.host
            elif self._members:
                host = self.name
            else:
                host = self.random.choice(self.others)
            step = yield Ask(host, Find(hop.position if hop else None, position, failed))
            if step is not None and step.successors:
                result: Route = step
                return result
            if step is None:
                failed = (*failed, hop) if hop else failed
                hop = None
            elif step.node.host == host:
                yield Wait(PAUSE)
                failed = ()
                hop = None
            else:
                hop = step.node
        return None

    def route(self, question: Find) -> Route | None:
        """One routing step: the position's successors, if one of this host's nodes precedes it.

        Otherwise it names the "closest preceding node" that this host knows.
        """
        position = question.position
        members = self._members
        if not members or (question.node is not None and question.node not in self.nodes):
            return None
        for node in members:
            if in_arc(node.position, position, node.successors[0].position):
                return Route(node.peer, node.successors if node.sure else ())
        known = {node.peer for node in members}
        known |= {peer for node in members for peer in (*node.successors, *node.fingers.values())}
        return Route(
            min(known.difference(question.failed), key=lambda peer: self._distance(peer, position))
        )

    def fix_finger(self, node: ChordNode) -> Procedure[None]:
        """Refreshes one finger ("fix fingers", IV-E).

        It does not if the successor list already reaches that far.
        """
        node.finger = (node.finger + 1) % self.bits
        target = (node.position + (1 << node.finger)) % (1 << self.bits)
        reached = len(node.successors) < node.length or in_arc(
            node.position, target, node.successors[-1].position
        )
        result = None if reached else (yield from self.find(target))
        if result is not None:
            node.fingers[node.finger] = result.successors[0]

    @property
    def _members(self) -> list[ChordNode]:
        """Its nodes that are members of the ring."""
        return [node for node in self.nodes.values() if node.known]

    def _distance(self, peer: Peer, position: int) -> tuple[int, str]:
        """The clockwise distance from just after a node to the position.

        The host's name breaks ties.
        """
        return (position - peer.position - 1) % (1 << self.bits), peer.host
