"""Replica placement.

Each host makes sure that its keys are on all the hosts where they belong, and only there.

A key's replicas are at the nodes that follow it (Stoica et al. 2003, IV-E: "failure and
replication"), on different hosts (DeCandia et al. 2007, 4.3).
"""

from collections.abc import Callable, Hashable, Sequence
from random import Random
from typing import Any

from reference_impls.protocols.dht.lookup import Lookups
from reference_impls.protocols.dht.messages import Asked, AskLinks, Compare, Dropped, Keep, Route
from reference_impls.protocols.dht.procedures import Ask, Procedure, Tell
from reference_impls.protocols.dht.ring import KeyTable, Peer, in_arc, position_of
from reference_impls.runtime.effects import Note

Replies = dict[Hashable, tuple[Peer, Any]]
"""The response of each host, with the node through which it was asked."""


class Copies(Lookups):
    """A host that holds keys.

    Parameters
    ----------
    copies: how many hosts hold each key.

    Attributes
    ----------
    table: the keys that it holds, with their values.
    incarnation: how many times the host has started.
    placed: for each arc, by its owner's position: where it starts, and the nodes whose hosts have
        all its keys.
    """

    def __init__(
        self, name: str, others: Sequence[str], bits: int, timeout: int, random: Random, copies: int
    ) -> None:
        super().__init__(name, others, bits, timeout, random)
        self.copies = copies
        self.table = KeyTable()
        self.placed: dict[int, tuple[int, tuple[Peer, ...]]] = {}
        self.incarnation = self.calls = 0

    def place(self, key: str) -> int:
        """The position that determines a key's hosts."""
        return position_of(key, self.bits)

    def replica(self, node: Peer) -> Hashable:
        """What counts as one replica.

        It is the host, because the nodes of one host fail together.
        """
        return node.host

    def rebalance(self, leaving: bool = False) -> Procedure[None]:
        """Places all the keys that it holds, arc by arc.

        If it is `leaving`, this host does not count as a replica, and the procedure returns only
        when everything is done.
        Otherwise arcs are placed concurrently, so that lost replicas are replaced quickly.
        """
        position = self.table.first(0)
        while position is not None:
            step = yield from self.find(position)
            if step is None:
                return
            if leaving:
                yield from self._place_arc(position, leaving)
            elif not self.is_placed(step):
                self.run(self._place_arc(position))
            owner = step.successors[0].position
            position = self.table.first(owner + 1) if owner >= position else None

    def is_placed(self, step: Route) -> bool:
        """Whether an arc still has the same holders as when it was last fully replicated."""
        holders: dict[Hashable, Peer] = {}
        for peer in step.successors:
            holders.setdefault(self.replica(peer), peer)
        arrangement = step.node.position, tuple(holders.values())[: self.copies]
        return self.placed.get(step.successors[0].position) == arrangement

    def _place_arc(self, position: int, leaving: bool = False) -> Procedure[None]:
        """Copies an arc's keys to those of its hosts that lack them.

        It drops the keys if this host is not one of them.
        """
        call = self.begin("rebalance", position)
        step = yield from self.find(position)
        if step is None:
            return
        owner = step.successors[0].position
        keys = self.table.within(step.node.position, owner)
        replies, complete = yield from self.ask_hosts(
            step, lambda node: Compare(node, tuple(keys)), leaving=leaving
        )
        for node, reply in replies.values():
            items = tuple(
                (key, self.table.values[key]) for key in reply.content if key in self.table.values
            )
            if items:
                complete &= (yield Ask(node.host, Keep(node.position, call, items))) is not None

        if not complete:
            return
        holders = tuple(node for node, _ in replies.values())
        if any(node.host == self.name for node in holders):
            self.placed[owner] = step.node.position, holders
        elif not leaving:
            self.drop(keys)
            for node in holders:
                yield Tell(node.host, Dropped())

    def ask_hosts(
        self,
        step: Route,
        question: Callable[[int], Asked],
        enough: Callable[[Replies], bool] | None = None,
        leaving: bool = False,
    ) -> Procedure[tuple[Replies, bool]]:
        """Asks the hosts that should hold a position's keys, by following successor links from it.

        `enough` says when to stop, by default when all have responded. Returns the replies and
        whether it got that far, since
        a node may have failed or be looking for its successor.
        """
        first = node = step.successors[0]
        replies: Replies = {}
        while True:
            new = self.replica(node) not in replies and not (leaving and node.host == self.name)
            reply = yield Ask(
                node.host, question(node.position) if new else AskLinks(node.position)
            )
            if reply is None:
                return replies, False
            if new:
                replies[self.replica(node)] = node, reply
            if reply.successor is None:
                return replies, False
            wrapped = in_arc(node.position, first.position, reply.successor.position)
            if wrapped or (enough(replies) if enough else len(replies) == self.copies):
                return replies, True
            node = reply.successor

    def store(self, call: str, items: Sequence[tuple[str, str]]) -> None:
        """Stores these keys."""
        for key, value in items:
            if key not in self.table.values:
                self.table.add(self.place(key), key, value)
                self.note("store", key=key, position=position_of(key, self.bits), call=call)

    def drop(self, keys: Sequence[str]) -> None:
        """Drops these keys."""
        self.table.remove(keys)
        for key in keys:
            self.note("drop", key=key)

    # Recording

    def begin(self, name: str, position: int) -> str:
        """Records the start of a lookup or a rebalancing.

        It returns a name for it that is unique in the run.
        """
        self.calls += 1
        if self.incarnation == 1:
            call = f"{self.name}#{self.calls}"
        else:
            call = f"{self.name}.{self.incarnation}#{self.calls}"
        self.note(name, call=call, position=position)
        return call

    def note(self, name: str, **fields: Any) -> None:
        """Records a ``dht.*`` event."""
        self.effects.append(
            Note({f"dht.{field}": value for field, value in fields.items()}, f"dht.{name}")
        )
