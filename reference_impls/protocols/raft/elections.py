"""Leader election (5.2, 5.4.1).

It includes pre-vote (thesis 9.6) and protection against disruption (6; thesis 4.2.3).
"""

from reference_impls.protocols.raft.messages import (
    PreVote,
    PreVoteResponse,
    RequestVote,
    RequestVoteResponse,
    TimeoutNow,
)
from reference_impls.protocols.raft.server import (
    CANDIDATE,
    ELECTION_TIMEOUT,
    FOLLOWER,
    LEADER,
    PRE_CANDIDATE,
    Server,
)
from reference_impls.runtime.effects import CancelTimer, SetTimer


class Elections(Server):
    """The part of a server that elects leaders."""

    def _await_leader(self) -> None:
        """Restarts the election timeout. It is random, so that split votes are rare (5.2)."""
        self._effects.append(SetTimer("election", self.random.randint(*ELECTION_TIMEOUT)))

    def _on_leader_contact(self, leader: str) -> None:
        """Follows this term's leader (5.2).

        It then disregards vote requests for the minimum election timeout (6).
        """
        self.role = FOLLOWER
        self.leader = leader
        self._await_leader()
        self._disregard_votes()

    def _disregard_votes(self) -> None:
        self.quiet = True
        self._effects.append(SetTimer("quiet", ELECTION_TIMEOUT[0]))

    def _disregards(self, message: RequestVote | PreVote) -> bool:
        """Whether to disregard a vote request because a leader is believed to exist (6).

        An election that the leader itself asked for is exempt (thesis 4.2.3).
        """
        transfer = isinstance(message, RequestVote) and message.transfer
        return (self.quiet or self.role == LEADER) and not transfer

    def _become_follower(self, term: int) -> None:
        """Figure 2: set currentTerm = T, convert to follower.

        It sends nothing, and the caller records the change.
        """
        if self.role == LEADER:
            self._effects.append(CancelTimer("heartbeat"))
            self._await_leader()
        if term > self.term:
            self.term = term
            self.vote = ""
        self.role = FOLLOWER
        self.leader = ""

    def _election_timed_out(self) -> None:
        """Starts an election because no leader was heard from (5.2).

        A non-voter does not campaign, unless its configuration is not known to be committed. That
        configuration may be in no
        other log, and the servers that it removes may be needed to commit it (thesis 4.2.2).
        """
        if self.name in self.configuration.electors or self.used > self.commit:
            self._become_pre_candidate()
        else:
            self._await_leader()

    def _become_pre_candidate(self) -> None:
        """Thesis 9.6: first asks whether a majority would vote for it, and changes no term."""
        self.role = PRE_CANDIDATE
        self.leader = ""
        self.votes = {self.name}
        self._await_leader()
        self._record("raft.become_pre_candidate")
        for other in self.configuration.electors:
            if other != self.name:
                self._send(other, PreVote(self.term + 1, self.log.last_index, self.log.last_term))
        self._count_votes()

    def _become_candidate(self, transfer: bool = False) -> None:
        """Figure 2, candidates: starts an election.

        It increments currentTerm, votes for itself, resets the timer, and asks all others.
        """
        self.role = CANDIDATE
        self.leader = ""
        self.term += 1
        self.vote = self.name
        self.votes = {self.name}
        self._await_leader()
        self._record("raft.become_candidate")
        for other in self.configuration.electors:
            if other != self.name:
                self._send(
                    other, RequestVote(self.term, self.log.last_index, self.log.last_term, transfer)
                )
        self._count_votes()

    def _on_pre_vote(self, sender: str, message: PreVote) -> None:
        """Thesis 9.6: grants a pre-vote to an up-to-date log if no leader is believed to exist.

        No state changes.
        """
        granted = (
            message.term > self.term
            and self.is_up_to_date(message)
            and not self._disregards(message)
        )
        self._record()
        self._send(sender, PreVoteResponse(message.term if granted else self.term, granted))

    def _on_pre_vote_response(self, sender: str, message: PreVoteResponse) -> None:
        self._record()
        if self.role == PRE_CANDIDATE and message.term == self.term + 1 and message.granted:
            self.votes.add(sender)
            self._count_votes()

    def _on_request_vote(self, sender: str, message: RequestVote) -> None:
        """Figure 2, RequestVote, receiver.

        Step 1 is to refuse an old term. Step 2 is to vote once per term, for an up-to-date log.
        """
        granted = (
            message.term == self.term and self.may_vote_for(sender) and self.is_up_to_date(message)
        )
        if granted:
            self.vote = sender
            self._await_leader()
        self._record()
        self._send(sender, RequestVoteResponse(self.term, granted))

    def may_vote_for(self, candidate: str) -> bool:
        """Each server votes for at most one candidate in a term, first come, first served (5.2)."""
        return self.vote in ("", candidate)

    def is_up_to_date(self, message: RequestVote | PreVote) -> bool:
        """Whether the candidate's log is at least as up to date (5.4.1).

        Logs are compared by the last entry's term, and then by length.
        """
        return (message.last_log_term, message.last_log_index) >= (
            self.log.last_term,
            self.log.last_index,
        )

    def _on_request_vote_response(self, sender: str, message: RequestVoteResponse) -> None:
        self._record()
        if self.role == CANDIDATE and message.term == self.term and message.granted:
            self.votes.add(sender)
            self._count_votes()

    def _count_votes(self) -> None:
        """Votes from a majority make a leader (5.2). Joint consensus needs both majorities (6)."""
        if not self.configuration.agree(self.votes):
            return
        if self.role == PRE_CANDIDATE:
            self._become_candidate()
        else:
            self._lead()

    def _on_timeout_now(self, sender: str, message: TimeoutNow) -> None:
        """Thesis 3.10: starts an election at once, since the leader is transferring leadership."""
        self._record()
        if (
            message.term == self.term
            and self.role == FOLLOWER
            and self.name in self.configuration.electors
        ):
            self._become_candidate(transfer=True)
