"""Byzantine strategies that are specific to PBFT. Their docstrings are shown to users."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from reference_impls.protocols.multi_paxos.machine import NO_OP
from reference_impls.protocols.pbft.messages import (
    Checkpoint,
    Commit,
    Prepare,
    PrePrepare,
    Reply,
    Request,
)
from reference_impls.runtime import byzantine, effects
from reference_impls.runtime.byzantine import Strategy
from reference_impls.runtime.effects import Effect, Send


class Primary(Strategy):
    """The base class of strategies that alter the primary's proposals.

    proposed: its requests by sequence number.
    """

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.proposed: dict[int, Request] = {}

    def instead(self, sent: Send | effects.Reply) -> Sequence[Effect]:
        message = sent.message
        if not isinstance(message, PrePrepare):
            return [sent]
        self.proposed[message.proposal.sequence] = message.request
        return [Send(sent.to, self.propose(sent.to, message))]

    def propose(self, to: str, message: PrePrepare) -> PrePrepare:
        """The pre-prepare that it sends to one backup."""
        return message

    def before(self, message: PrePrepare) -> Request:
        """The previous request, which is also validly signed.

        For the first request, that request itself.
        """
        return self.proposed.get(message.proposal.sequence - 1, message.request)

    def is_odd(self, name: str) -> bool:
        """Selects half of the nodes."""
        return self.members.index(name) % 2 == 1


class Equivocate(Primary):
    """Assigns each sequence number to two requests when it is the primary, and votes for both with
    its accomplices.
    """

    def instead(self, sent: Send | effects.Reply) -> Sequence[Effect]:
        if isinstance(sent.message, (Prepare, Commit)):
            return []  # it votes as soon as it sees a request
        if not isinstance(sent.message, PrePrepare):
            return [sent]
        self.proposed[sent.message.proposal.sequence] = sent.message.request
        request = self.before(sent.message)
        other = PrePrepare(sent.message.proposal._replace(digest=request.command.digest), request)
        # Half of the backups get one request first, and half get the other.
        both = [other, sent.message] if self.is_odd(sent.to) else [sent.message, other]
        messages = [
            m for message in dict.fromkeys(both) for m in (message, Commit(message.proposal))
        ]
        return [Send(sent.to, message) for message in messages]

    def hear(self, sender: str, message: Any) -> Sequence[Effect]:
        if not isinstance(message, PrePrepare):
            return []
        honest = [name for name in self.members if name != self.name and name not in self.partners]
        return [Send(name, vote(message.proposal)) for vote in (Prepare, Commit) for name in honest]


class ConflictingVotes(Strategy):
    """Sends votes for the null request to half of the other replicas, and wrong responses to
    clients.
    """

    def instead(self, sent: Send | effects.Reply) -> Sequence[Effect]:
        message = sent.message
        if isinstance(message, Reply):
            return [effects.Reply(sent.to, replace(message, value="-1"))]
        if isinstance(message, (Prepare, Commit)) and self.members.index(sent.to) % 2:
            return [
                Send(sent.to, replace(message, proposal=message.proposal._replace(digest=NO_OP)))
            ]
        return [sent]


class WrongDigest(Primary):
    """Sends false checkpoints and, as the primary, sends half of the backups a request that does
    not fit its digest.
    """

    def instead(self, sent: Send | effects.Reply) -> Sequence[Effect]:
        if isinstance(sent.message, Checkpoint):
            return [Send(sent.to, replace(sent.message, state="wrong"))]
        return super().instead(sent)

    def propose(self, to: str, message: PrePrepare) -> PrePrepare:
        return PrePrepare(message.proposal, self.before(message)) if self.is_odd(to) else message


class Forge(Primary):
    """Alters clients' requests when it is the primary, but cannot forge their signatures."""

    def propose(self, to: str, message: PrePrepare) -> PrePrepare:
        command = message.request.command._replace(key="k0")
        return PrePrepare(
            message.proposal._replace(digest=command.digest), Request(command, self.name)
        )


STRATEGIES: Mapping[str, type[Strategy]] = {
    **byzantine.STRATEGIES,
    "equivocate": Equivocate,
    "conflicting-votes": ConflictingVotes,
    "wrong-digest": WrongDigest,
    "forge": Forge,
}
"""The strategies, by their value of the `byzantine` setting."""
