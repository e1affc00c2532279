"""A replica's state, and the definitions of primary and quorum."""

from collections.abc import Iterable, Sequence
from random import Random

from reference_impls.protocols.multi_paxos.machine import Contents, Machine
from reference_impls.protocols.pbft.messages import (
    NewView,
    Prepared,
    Proposal,
    Request,
    Stable,
    ViewChange,
)
from reference_impls.runtime.effects import Effect, Message, Send

CHECKPOINT = 10
"""A replica takes a checkpoint after this many requests (4.3)."""
WINDOW = 2 * CHECKPOINT
"""The distance from the low water mark, which is the stable checkpoint, to the high one (4.2,
4.3)."""


class Replica:
    """The state of a replica: the service state, the message log and the view (4.2).

    Attributes
    ----------
    view, active: the replica's view. If it is not active, this is the view that it wants to enter
        (4.4).
    new_view: the message with which it entered the view. It is None in the first view and during a
        view change.
    accepted: the pre-prepares of this view, by sequence number.
    prepares, commits: the senders of each, in order of arrival and including the replica itself.
    open: the sequence numbers that are accepted in this view but not yet prepared.
    prepared: the last proposal prepared here for each sequence number, in any view.
    checkpoints: the senders of checkpoint messages, by sequence number and digest.
    stable: the last proven checkpoint.
    states: the replica's own checkpoints, from the stable one on.
    ahead: the highest proven checkpoint that the replica cannot reach by itself.
    view_changes: the view change messages, by view and sender.
    requests, waiting: the requests by digest, and the digests of the unexecuted ones, oldest first.
    """

    def __init__(self, name: str, members: Sequence[str], random: Random) -> None:
        self.name = name
        self.members = members
        self.others = [member for member in members if member != name]
        self.f = (len(members) - 1) // 3
        self.random = random
        self.view = 0
        self.active = True
        self.new_view: NewView | None = None
        self.accepted: dict[int, Proposal] = {}
        self.open: set[int] = set()
        self.prepares: dict[Proposal, list[str]] = {}
        self.commits: dict[Proposal, list[str]] = {}
        self.prepared: dict[int, Prepared] = {}
        self.checkpoints: dict[tuple[int, str], list[str]] = {}
        self.view_changes: dict[int, dict[str, ViewChange]] = {}
        self.requests: dict[str, Request] = {}
        self.waiting: dict[str, None] = {}
        self.machine = Machine()
        self.executed = 0
        self.stable = Stable(0, self.machine.digest, ())
        self.states: dict[int, Contents] = {0: self.machine.contents()}
        self.ahead = 0
        self._effects: list[Effect] = []

    def _primary(self, view: int) -> str:
        """p = v mod |R| (4)."""
        return self.members[view % len(self.members)]

    def _leads(self) -> bool:
        return self.active and self._primary(self.view) == self.name

    def _quorum(self) -> int:
        """2f + 1 of 3f + 1.

        Any two quorums share f + 1 replicas, and so a correct one (4.2, 4.5.1).
        """
        return (len(self.members) + self.f) // 2 + 1

    def _distinct(self, signers: Iterable[str]) -> tuple[str, ...]:
        """The distinct signers. Duplicate messages count once (4.2)."""
        return tuple(dict.fromkeys(signers))

    def _is_open(self, sequence: int) -> bool:
        """Whether a sequence number is between the water marks (4.2)."""
        return self.stable.sequence < sequence <= self.stable.sequence + WINDOW

    def _send(self, to: str, message: Message) -> None:
        self._effects.append(Send(to, message))

    def _send_all(self, message: Message) -> None:
        self._effects += [Send(other, message) for other in self.others]
