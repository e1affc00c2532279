"""A node as a pure state machine: proposer, acceptor and learner.

Numbers in comments are sections of the paper.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Any

from reference_impls.protocols.paxos.messages import (
    Accept,
    Accepted,
    Answer,
    Chosen,
    Prepare,
    Promise,
    Proposal,
    Refusal,
    Submit,
)
from reference_impls.runtime.effects import (
    CancelTimer,
    Effect,
    Note,
    Persist,
    Reply,
    Send,
    SetTimer,
)
from reference_impls.runtime.process import Stable

MILLISECOND = 1_000_000
BALLOT_TIMEOUT = (60 * MILLISECOND, 120 * MILLISECOND)
"""How long a proposer waits for responses before it tries a higher ballot."""
BACK_OFF = (5 * MILLISECOND, 40 * MILLISECOND)
"""How long it waits after a refusal. It is random, so that two proposers do not livelock (2.4)."""

STABLE = ("tried", "promised", "accepted")
"""The state on stable storage, with one cell per instance (2.5)."""


@dataclass
class Attempt:
    """A proposer's state for one instance, until it learns the chosen value.

    Attributes
    ----------
    own_value: the value that it proposes if it is free to choose.
    clients: the clients that wait for the outcome.
    ballot: the current ballot.
    promises: in phase 1, the acceptors that have promised, each with what it had accepted.
    proposal: the proposal of phase 2, or None during phase 1.
    acceptors: in phase 2, the acceptors that have accepted it.
    """

    own_value: str
    clients: list[str] = field(default_factory=list)
    ballot: int = 0
    promises: dict[str, Proposal | None] = field(default_factory=dict)
    proposal: Proposal | None = None
    acceptors: set[str] = field(default_factory=set)


class PaxosNode:
    """One node.

    A handler first persists what it is about to promise, then records it, and only then sends it.
    """

    def __init__(self, name: str, members: Sequence[str], random: Random) -> None:
        self.name = name
        self.members = members
        self.others = [member for member in members if member != name]
        self.rank = members.index(name)
        self.random = random
        # Stable: the proposer's highest ballot, and what the acceptor has promised and accepted
        # (2.5)
        self.tried: dict[int, int] = {}
        self.promised: dict[int, int] = {}
        self.accepted: dict[int, Proposal] = {}
        # Volatile: the proposer's attempts, the highest ballot that it has seen, and the learned
        # values
        self.attempts: dict[int, Attempt] = {}
        self.highest_seen: dict[int, int] = {}
        self.learned: dict[int, str] = {}
        self._effects: list[Effect] = []

    # Inputs

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """A node remembers what is in stable storage, and nothing else (2.5)."""
        known: dict[str, dict[int, Any]] = {what: {} for what in STABLE}
        for cell, value in stable.cells.items():
            what, _, instance = cell.partition(" ")
            if what in known:
                known[what][int(instance)] = value
        self.tried, self.promised, self.accepted = (known[what] for what in STABLE)
        fields = {"paxos.acceptors": list(self.members)}
        first = "started" not in stable.cells
        return [
            Note(fields, "paxos.init" if first else "paxos.restart"),
            Persist({"started": True}),
        ]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a client's value, or a message from another node."""
        self._effects = []
        getattr(self, _HANDLERS[type(message)])(sender, message)
        return self._effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Starts the next ballot, because the previous one has failed."""
        self._effects = []
        self._start_ballot(int(name))
        return self._effects

    # Proposer (2.2)

    def _on_submit(self, client: str, message: Submit) -> None:
        """Handles a client's value. If the chosen value is already known, responds with that."""
        instance = message.instance
        if instance in self.learned:
            self._effects.append(Reply(client, Answer(instance, self.learned[instance])))
            return
        in_progress = instance in self.attempts
        attempt = self.attempts.setdefault(instance, Attempt(message.value))
        if client not in attempt.clients:
            attempt.clients.append(client)
        if not in_progress:
            self._start_ballot(instance)

    def _start_ballot(self, instance: int) -> None:
        """Phase 1(a): selects a proposal number and sends a prepare request.

        The request goes to the acceptors, itself included.
        """
        attempt = self.attempts[instance]
        attempt.ballot = ballot = self._next_ballot(instance)
        attempt.promises = {}
        attempt.proposal = None
        attempt.acceptors = set()
        self.tried[instance] = self.promised[instance] = ballot
        attempt.promises[self.name] = self.accepted.get(instance)
        self._persist(instance, "tried", "promised")
        fields = {"paxos.instance": instance, "paxos.ballot": ballot, "paxos.promised": ballot}
        self._effects.append(Note(fields, "paxos.start_ballot"))
        self._effects += [Send(other, Prepare(instance, ballot)) for other in self.others]
        self._effects.append(SetTimer(str(instance), self.random.randint(*BALLOT_TIMEOUT)))
        self._count_promises(instance)

    def _next_ballot(self, instance: int) -> int:
        """Proposers use disjoint sets of numbers (2.5).

        Each number exceeds any that the proposer has tried.
        """
        n = len(self.members)
        highest = max(
            self.tried.get(instance, 0),
            self.promised.get(instance, 0),
            self.highest_seen.get(instance, 0),
        )
        return (highest // n + 1) * n + self.rank

    def _on_promise(self, sender: str, message: Promise) -> None:
        attempt = self.attempts.get(message.instance)
        if attempt is not None and attempt.ballot == message.ballot and attempt.proposal is None:
            attempt.promises[sender] = message.last
            self._count_promises(message.instance)

    def _count_promises(self, instance: int) -> None:
        """Phase 2(a): proposes a value once a majority has promised.

        Its own acceptor accepts immediately.

        If its own acceptor has since promised a higher ballot, the proposer abandons this one
        (2.2).
        """
        attempt = self.attempts[instance]
        if len(attempt.promises) < self._quorum() or self.promised[instance] > attempt.ballot:
            return
        attempt.proposal = Proposal(attempt.ballot, self._choose(attempt))
        self._accept(instance, attempt.proposal)
        fields = {
            "paxos.instance": instance,
            "paxos.ballot": attempt.ballot,
            "paxos.value": attempt.proposal.value,
        }
        self._effects.append(Note({**fields, **self._acceptance(instance)}, "paxos.accepted"))
        attempt.acceptors.add(self.name)
        self._effects += [Send(other, Accept(instance, attempt.proposal)) for other in self.others]
        self._count_acceptances(instance)

    def _choose(self, attempt: Attempt) -> str:
        """P2c: the value of the highest-numbered proposal among the responses (2.2).

        If they report none, any value will do.
        """
        reported = [last for last in attempt.promises.values() if last is not None]
        return max(reported).value if reported else attempt.own_value

    def _quorum(self) -> int:
        """The size of a majority of the acceptors. Any two majorities intersect (2.2)."""
        return len(self.members) // 2 + 1

    def _on_refusal(self, sender: str, message: Refusal) -> None:
        """Backs off, because another proposer has started a higher ballot (2.2)."""
        instance = message.instance
        self.highest_seen[instance] = max(self.highest_seen.get(instance, 0), message.promised)
        attempt = self.attempts.get(instance)
        if attempt is not None and attempt.ballot == message.ballot:
            self._effects.append(SetTimer(str(instance), self.random.randint(*BACK_OFF)))

    # Acceptor (2.2)

    def _on_prepare(self, sender: str, message: Prepare) -> None:
        """Phase 1(b): a number above that of every prepare request answered gets a promise."""
        instance = message.instance
        ballot = message.ballot
        promised = self.promised.get(instance, 0)
        if self._may_promise(ballot, promised):
            self.promised[instance] = ballot
            self._persist(instance, "promised")
            self._effects.append(Note({"paxos.promised": ballot}))
            self._effects.append(
                Send(sender, Promise(instance, ballot, self.accepted.get(instance)))
            )
        elif ballot < promised:
            self._effects.append(Send(sender, Refusal(instance, ballot, promised)))

    def _on_accept(self, sender: str, message: Accept) -> None:
        """Phase 2(b), P1a: accepts unless it answered a prepare request with a greater number."""
        instance = message.instance
        proposal = message.proposal
        promised = self.promised.get(instance, 0)
        if not self._may_accept(proposal.ballot, promised):
            self._effects.append(Send(sender, Refusal(instance, proposal.ballot, promised)))
            return
        self._accept(instance, proposal)
        self._effects.append(Note(self._acceptance(instance)))
        self._effects.append(Send(sender, Accepted(instance, proposal)))

    def _may_promise(self, ballot: int, promised: int) -> bool:
        """Whether the number is greater than that of any prepare request answered before (2.2)."""
        return ballot > promised

    def _may_accept(self, ballot: int, promised: int) -> bool:
        """P1a: whether no prepare request with a greater number was answered (2.2)."""
        return ballot >= promised

    def _accept(self, instance: int, proposal: Proposal) -> None:
        """Accepts a proposal.

        This also promises its ballot, so the promised number never decreases.
        """
        self.promised[instance] = proposal.ballot
        self.accepted[instance] = proposal
        self._persist(instance, "promised", "accepted")

    def _acceptance(self, instance: int) -> dict[str, Any]:
        ballot, value = self.accepted[instance]
        return {
            "paxos.promised": ballot,
            "paxos.accepted_ballot": ballot,
            "paxos.accepted_value": value,
        }

    # Learner (2.3)

    def _on_accepted(self, sender: str, message: Accepted) -> None:
        attempt = self.attempts.get(message.instance)
        if attempt is not None and attempt.proposal == message.proposal:
            attempt.acceptors.add(sender)
            self._count_acceptances(message.instance)

    def _count_acceptances(self, instance: int) -> None:
        """A proposal that a majority has accepted is chosen.

        Learns it and tells the others (2.3).
        """
        attempt = self.attempts[instance]
        if attempt.proposal is None or len(attempt.acceptors) < self._replicas_needed():
            return
        value = attempt.proposal.value
        self._learn(instance, value)
        self._effects += [Send(other, Chosen(instance, value)) for other in self.others]

    def _replicas_needed(self) -> int:
        """How many acceptors it takes to choose a value (2.2)."""
        return self._quorum()

    def _on_chosen(self, sender: str, message: Chosen) -> None:
        if message.instance not in self.learned:
            self._learn(message.instance, message.value)

    def _learn(self, instance: int, value: str) -> None:
        """Learns the chosen value, ends the proposer's attempt, and responds to its clients."""
        self.learned[instance] = value
        self._effects.append(
            Note({"paxos.instance": instance, "paxos.value": value}, "paxos.learn")
        )
        attempt = self.attempts.pop(instance, None)
        if attempt is not None:
            self._effects.append(CancelTimer(str(instance)))
            self._effects += [Reply(client, Answer(instance, value)) for client in attempt.clients]

    def _persist(self, instance: int, *what: str) -> None:
        """Writes what changed to stable storage, before the response to it is sent (2.5)."""
        self._effects.append(
            Persist({f"{name} {instance}": getattr(self, name)[instance] for name in what})
        )


_HANDLERS: dict[type, str] = {
    Submit: "_on_submit",
    Prepare: "_on_prepare",
    Promise: "_on_promise",
    Accept: "_on_accept",
    Accepted: "_on_accepted",
    Refusal: "_on_refusal",
    Chosen: "_on_chosen",
}
