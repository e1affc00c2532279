"""The normal case: a client's request (4.1), and the three phases that order it (4.2)."""

from collections.abc import Iterable

from reference_impls.protocols.multi_paxos.machine import NO_OP, digest_of
from reference_impls.protocols.pbft.checkpoints import Checkpoints
from reference_impls.protocols.pbft.messages import (
    Commit,
    Prepare,
    Prepared,
    PrePrepare,
    Proposal,
    Reply,
    Request,
)
from reference_impls.protocols.pbft.replica import CHECKPOINT
from reference_impls.runtime import effects
from reference_impls.runtime.effects import Note, Persist
from reference_impls.workloads.kv_store import Command, Result


class Ordering(Checkpoints):
    """The part of a replica that orders and executes requests."""

    # The request (4.1)

    def _on_request(self, sender: str, message: Request) -> None:
        """Resends the reply to an executed request.

        The primary orders a new one, and a backup relays it (4.1).
        """
        command = message.command
        if not self._is_signed(message):
            return
        number, result = self.machine.store.sessions.get(command.client, (0, None))
        if command.number <= number:
            if command.number == number and result is not None:
                self._reply(command, result)
            return
        if (
            sender == command.client
            and self.active
            and not self._leads()
            and command.digest not in self.waiting
        ):
            self._send(self._primary(self.view), message)
        self._await(command.digest, message)

    def _is_signed(self, request: Request) -> bool:
        """Whether the client itself signed the request (4.1)."""
        return request.signer == request.command.client

    def _await(self, digest: str, request: Request) -> None:
        """Starts waiting for the request to be executed, unless it already has been (4.4)."""
        self.requests[digest] = request
        if (
            request.command.number
            > self.machine.store.sessions.get(request.command.client, (0, None))[0]
        ):
            self.waiting.setdefault(digest)

    def _reply(self, command: Command, result: Result) -> None:
        reply = Reply(self.view, command.number, "ok" if result.ok else "fail", result.value)
        self._effects.append(effects.Reply(command.client, reply))

    # Pre-prepare (4.2)

    def _propose(self) -> None:
        """The primary assigns each waiting request the next sequence number (4.2).

        It stops at the high water mark.
        """
        ordered = {proposal.digest for proposal in self.accepted.values()}
        for digest in [digest for digest in self.waiting if digest not in ordered]:
            settled = max(self.stable.sequence, self.executed, self._view_base())
            sequence = max(self.accepted, default=settled) + 1
            if not self._is_open(sequence):
                return
            proposal = Proposal(self.view, sequence, digest)
            self._accept(proposal)
            self._send_all(PrePrepare(proposal, self.requests[digest]))

    def _view_base(self) -> int:
        """min-s: earlier views have used all sequence numbers up to this one (4.4).

        The replica's own stable checkpoint may be older, for example after a restart.
        """
        return self.new_view.stable.sequence if self.new_view else 0

    def _on_pre_prepare(self, sender: str, message: PrePrepare) -> None:
        """A backup accepts the proposal of its view's primary, and broadcasts a prepare (4.2)."""
        proposal = message.proposal
        request = message.request
        if not (
            self.active
            and proposal.view == self.view
            and sender == self._primary(self.view) != self.name
        ):
            return
        if (
            self._is_free(proposal)
            and self._is_signed(request)
            and self._is_digest(proposal.digest, request)
        ):
            self._await(proposal.digest, request)
            self._accept(proposal)
            self._prepare(proposal)

    def _is_free(self, proposal: Proposal) -> bool:
        """Whether no pre-prepare for this view and sequence number was accepted before (4.2)."""
        sequence = proposal.sequence
        is_used = sequence in self.accepted or sequence <= self._view_base()
        return self._is_open(sequence) and not is_used

    def _is_digest(self, digest: str, request: Request) -> bool:
        """Whether d is the digest for m (4.2)."""
        return digest == request.command.digest

    def _accept(self, proposal: Proposal) -> None:
        """Adds a proposal to the log, and persists it before anything is sent."""
        self._add_to_log(proposal)
        self._effects.append(Persist(self._cells_of([proposal])))

    def _add_to_log(self, proposal: Proposal) -> None:
        self.accepted[proposal.sequence] = proposal
        self.open.add(proposal.sequence)

    def _cells_of(self, proposals: Iterable[Proposal]) -> dict[str, object]:
        """Returns what stable storage keeps of accepted proposals: each one with its request."""
        return {
            f"accepted {proposal.sequence}": (proposal, self.requests.get(proposal.digest))
            for proposal in proposals
        }

    # Prepare (4.2)

    def _prepare(self, proposal: Proposal) -> None:
        self.prepares.setdefault(proposal, []).append(self.name)
        self._send_all(Prepare(proposal))

    def _on_prepare(self, sender: str, message: Prepare) -> None:
        """Counts the prepares of backups. The primary's pre-prepare serves as its prepare (4.2)."""
        proposal = message.proposal
        if (
            proposal.view >= self.view
            and self._is_open(proposal.sequence)
            and sender != self._primary(proposal.view)
        ):
            self.prepares.setdefault(proposal, []).append(sender)

    def _commit_prepared(self) -> None:
        """Sends a commit for each request for which prepared(m, v, n, i) holds (4.2).

        It holds if the request, a pre-prepare, and 2f matching prepares are in the log.
        """
        for sequence in sorted(self.open):
            proposal = self.accepted[sequence]
            backups = self._distinct(self.prepares.get(proposal, ()))
            if len(backups) >= self._quorum() - 1 and self._has(proposal.digest):
                self.open.discard(sequence)
                self.prepared[sequence] = prepared = Prepared(proposal, backups)
                self._effects.append(Persist({f"prepared {sequence}": prepared}))
                self.commits.setdefault(proposal, []).append(self.name)
                self._send_all(Commit(proposal))

    def _has(self, digest: str) -> bool:
        """Whether it has the request itself. It always has the null request (4.4)."""
        return digest == NO_OP or digest in self.requests

    # Commit (4.2)

    def _on_commit(self, sender: str, message: Commit) -> None:
        proposal = message.proposal
        if proposal.view >= self.view and self._is_open(proposal.sequence):
            self.commits.setdefault(proposal, []).append(sender)

    def _is_committed(self, proposal: Proposal) -> bool:
        """The predicate committed-local(m, v, n, i) (4.2).

        It holds if the request is prepared, and 2f + 1 replicas have sent matching commits.
        """
        prepared = self.prepared.get(proposal.sequence)
        if prepared is None or prepared.proposal != proposal or not self._has(proposal.digest):
            return False
        return len(self._distinct(self.commits.get(proposal, ()))) >= self._commits_needed()

    def _commits_needed(self) -> int:
        """2f + 1 (4.2)."""
        return self._quorum()

    def _execute(self) -> None:
        """Committed requests are executed in the order of their sequence numbers (4.2)."""
        while True:
            following = self.accepted.get(self.executed + 1)
            if following is None or not self._is_committed(following):
                break
            self.executed += 1
            request = self.requests.get(following.digest)
            self._apply(following, request.command if request else None)
            self.waiting.pop(following.digest, None)
            if self.executed % CHECKPOINT == 0:
                self._take_checkpoint()

    def _apply(self, proposal: Proposal, command: Command | None) -> None:
        """Executes a request at most once, and replies to the client (4.2).

        The null request does nothing.
        """
        executed, result = self.machine.apply(command)
        digest = digest_of(command)
        fields = {
            "pbft.view": proposal.view,
            "pbft.sequence": proposal.sequence,
            "pbft.digest": digest,
        }
        fields |= {
            "smr.index": proposal.sequence,
            "smr.command": digest,
            "smr.state": self.machine.digest,
        }
        if command is not None:
            fields |= {
                "pbft.client": command.client,
                "smr.request": f"{command.client} #{command.number}",
            }
            fields["smr.executed"] = executed
        self._effects.append(Note(fields, "pbft.execute"))
        if command is not None and result is not None and executed:
            self._reply(command, result)
