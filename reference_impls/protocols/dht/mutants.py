"""Mutants of the table, each with one rule broken."""

from collections.abc import Hashable

from reference_impls.protocols.dht.chord import ChordNode
from reference_impls.protocols.dht.host import DhtHost
from reference_impls.protocols.dht.lookup import PAUSE
from reference_impls.protocols.dht.messages import Dropped, Find, Notify, Route
from reference_impls.protocols.dht.procedures import Procedure, Tell, Wait
from reference_impls.protocols.dht.ring import Peer, between, position_of
from reference_impls.runtime.plan import Bug, by_name
from tracekit.protocols import Mutant


class OriginalNode(ChordNode):
    """Joins and repairs as in the papers before Zave's.

    A joining node knows only its successor until it stabilizes. It adopts its successor's
    predecessor, and any node that notifies it, without checking that they are alive.
    """

    def __init__(
        self,
        peer: Peer,
        predecessor: Peer,
        successors: tuple[Peer, ...],
        length: int,
        known: bool = False,
    ) -> None:
        super().__init__(peer, predecessor, successors, length if known else 1, known)
        self.length = length

    def stabilize(self) -> Procedure[None]:
        yield Wait(PAUSE)  # it starts some time after the join
        while (links := (yield self._ask(self.successors[0]))) is None:
            if self.successors == (self.peer,):
                return  # Its host has left, and asking it again would take no time, for ever.
            self.successors = self.successors[1:] or (self.peer,)
        successor = self.successors[0]
        self._adopt(successor, links)
        if between(self.position, links.predecessor.position, successor.position):
            self.successors = (links.predecessor, *self.successors)[: self.length]
        self.sure = True
        yield Tell(self.successors[0].host, Notify(self.successors[0].position, self.peer, True))


class OriginalChord(DhtHost):
    """A ring of `OriginalNode`."""

    make_node = OriginalNode


class ModuloHashing(DhtHost):
    """Assigns key h to host h mod n, among the n hosts that it knows."""

    known: tuple[str, ...] = ()

    def place(self, key: str) -> int:
        nodes = [peer for node in self.nodes.values() for peer in (node.peer, *node.successors)]
        hosts = {peer.host: peer.position for peer in sorted(nodes, reverse=True)} or {self.name: 0}
        return hosts[sorted(hosts)[position_of(key, self.bits) % len(hosts)]]

    def rebalance(self, leaving: bool = False) -> Procedure[None]:
        """When n changes, nearly all keys move to another host."""
        keys = dict(self.table.values)
        self.table.remove(keys)
        for key, value in keys.items():
            self.table.add(self.place(key), key, value)
        self.placed.clear()
        yield from super().rebalance(leaving)


class StaleReplicas(DhtHost):
    """Never rechecks whether an arc still has the same hosts."""

    def is_placed(self, step: Route) -> bool:
        return step.successors[0].position in self.placed

    def on_notice(self, message: Notify | Dropped) -> None:
        if isinstance(message, Notify):
            super().on_notice(message)


class NoHandover(DhtHost):
    """Leaves without handing over its keys."""

    def leave(self) -> Procedure[None]:
        self.depart()
        self.drop(list(self.table.values))
        yield from ()


class SameHost(DhtHost):
    """Counts replicas by node, although several nodes may be on one host."""

    def replica(self, node: Peer) -> Hashable:
        return node.position


class FingerAnswers(DhtHost):
    """Treats the first node that it knows after a position as the successor."""

    def route(self, question: Find) -> Route | None:
        step = super().route(question)
        if step is None or step.successors:
            return step
        known = {
            peer
            for node in self.nodes.values()
            for peer in (*node.successors, *node.fingers.values())
        }
        following = sorted(
            known, key=lambda peer: (peer.position - question.position) % (1 << self.bits)
        )
        return Route(step.node, tuple(following)) if following else step


BUGS = by_name(
    Bug(
        Mutant(
            "original-chord",
            "a joining node copies its predecessor's successor list, "
            "and only live nodes replace others (Zave 2017)",
            "dht.ring",
        ),
        OriginalChord,
        ("crash",),
    ),
    Bug(
        Mutant(
            "hash-modulo-n",
            "when a node joins or leaves, only the keys in its arcs move (Karger et al. 1997; "
            "Stoica et al. 2003, IV-B)",
            "dht.movement",
        ),
        ModuloHashing,
        ("crash",),
    ),
    Bug(
        Mutant(
            "finger-answers",
            "a lookup is resolved by the key's predecessor, and fingers only route to it (Stoica "
            "et al. 2003, IV-D)",
            "dht.lookup",
        ),
        FingerAnswers,
    ),
    Bug(
        Mutant(
            "stale-replicas",
            "a key's replicas are on its current successors (Stoica et al. 2003, IV-E)",
            "dht.replication",
        ),
        StaleReplicas,
        ("crash",),
    ),
    Bug(
        Mutant(
            "no-handover",
            "a node that leaves gives its keys to its successor first (Stoica et al. 2003, IV-E)",
            "dht.durability",
        ),
        NoHandover,
        (),
        settings={"replicas": "1"},
    ),
    Bug(
        Mutant(
            "copies-on-one-host",
            "replicas are on different hosts, not just on different virtual nodes (DeCandia et "
            "al. 2007, 4.3)",
            "dht.replication",
        ),
        SameHost,
        ("duplication",),
    ),
)
"""The bugs, by mutant name."""
