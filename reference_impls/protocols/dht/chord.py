"""A node's ring neighbors, and how it maintains them (Zave 2017; Stoica et al. 2003, IV-E)."""

from itertools import takewhile

from reference_impls.protocols.dht.messages import AskLinks, Links, Notify
from reference_impls.protocols.dht.procedures import Ask, Procedure, Tell
from reference_impls.protocols.dht.ring import Peer, between


class ChordNode:
    """One node.

    Parameters
    ----------
    length: the length of its successor list.

    Attributes
    ----------
    known: whether it is a member of the ring, because a member has it as its successor.
    sure: whether its first successor is the next node, as far as it can tell. False while it looks
        for a new one.
    fingers: the nodes at a half of the circle, a quarter, an eighth and so on, by exponent (Stoica
        et al. 2003, IV-D).
    """

    def __init__(
        self,
        peer: Peer,
        predecessor: Peer,
        successors: tuple[Peer, ...],
        length: int,
        known: bool = False,
    ) -> None:
        self.peer = peer
        self.position = peer.position
        self.predecessor = predecessor
        self.successors = successors[:length]
        self.length = length
        self.known = self.sure = known
        self.fingers: dict[int, Peer] = {}
        self.finger = 0

    @property
    def links(self) -> Links:
        """Its neighbors."""
        return Links(self.predecessor, self.successors, self.successor)

    @property
    def successor(self) -> Peer | None:
        """The next node, or None while it is looking for one."""
        return self.successors[0] if self.sure else None

    def stabilize(self) -> Procedure[None]:
        """Adopts the next live node as its successor, copies its successor list, and notifies it.

        These are Zave's steps "stabilize from successor" and "stabilize from predecessor", repeated
        while they find a closer
        node.
        """
        while (links := (yield self._ask(self.successors[0]))) is None:
            self.sure = False
            self.successors = self.successors[1:] or (self.peer,)
        successor = self.successors[0]
        answer = links
        while between(self.position, links.predecessor.position, successor.position):
            answer = yield self._ask(links.predecessor)
            if answer is None:
                # only a live node may replace a live one (Zave 2012 shows what happens otherwise)
                break
            successor = links.predecessor
            links = answer
        self._adopt(successor, links)
        self.sure |= answer is not None
        yield Tell(successor.host, Notify(successor.position, self.peer, self.known))

    def rectify(self, candidate: Peer, known: bool) -> Procedure[None]:
        """Adopts a notifying node as its predecessor.

        It does so only if the current one is farther away or has failed.
        """
        before = self.predecessor
        if candidate != before and not between(before.position, candidate.position, self.position):
            alive = yield self._ask(before)
            if alive is not None or self.predecessor != before:
                return
        self.predecessor = candidate
        self.known |= known

    def _adopt(self, successor: Peer, links: Links) -> None:
        """Takes over a successor and its list.

        On a small ring, the list ends before it wraps around to this node.
        """
        following = takewhile(lambda peer: peer != self.peer, links.successors)
        self.successors = (
            (successor, *following)[: self.length] if successor != self.peer else (self.peer,)
        )

    @staticmethod
    def _ask(peer: Peer) -> Ask:
        return Ask(peer.host, AskLinks(peer.position))
