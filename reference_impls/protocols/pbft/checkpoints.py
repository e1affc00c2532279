"""Garbage collection (4.3): checkpoints, their proofs, and the messages that they make obsolete."""

from reference_impls.protocols.multi_paxos.machine import Machine
from reference_impls.protocols.pbft.messages import Checkpoint, Stable, State
from reference_impls.protocols.pbft.replica import Replica
from reference_impls.runtime.effects import Note, Persist


class Checkpoints(Replica):
    """The part of a replica that takes checkpoints and makes them stable."""

    def _take_checkpoint(self) -> None:
        """Takes a checkpoint, and sends the digest of its state to all others (4.3)."""
        sequence = self.executed
        state = self.machine.digest
        self.states[sequence] = self.machine.contents()
        self._send_all(Checkpoint(sequence, state))
        self._collect(self.name, Checkpoint(sequence, state))

    def _on_checkpoint(self, sender: str, message: Checkpoint) -> None:
        if message.sequence > self.stable.sequence:
            self._collect(sender, message)

    def _collect(self, signer: str, message: Checkpoint) -> None:
        """Collects checkpoint messages. A quorum of them for one state proves it correct (4.3)."""
        sequence = message.sequence
        state = message.state
        self.checkpoints.setdefault((sequence, state), []).append(signer)
        signers = self._distinct(self.checkpoints[sequence, state])
        if len(signers) >= self._proof_needed():
            self._prove(Stable(sequence, state, signers))

    def _proof_needed(self) -> int:
        """How many replicas must have signed a proof (4.3)."""
        return self._quorum()

    def _prove(self, proof: Stable) -> None:
        """Makes a checkpoint stable (4.3).

        It discards all messages up to the checkpoint, and raises the water marks.
        """
        last = proof.sequence
        if last not in self.states:  # the replica is behind, and needs the state from another one
            self.ahead = max(self.ahead, last)
        if last not in self.states or last <= self.stable.sequence:
            return

        self.stable = proof
        self._effects.append(Persist({"stable": (proof, self.states[last])}))
        fields = {
            "pbft.sequence": last,
            "pbft.state": proof.state,
            "pbft.signers": list(proof.signers),
        }
        self._effects.append(Note(fields, "pbft.stable_checkpoint"))
        self.accepted = {n: proposal for n, proposal in self.accepted.items() if n > last}
        self.open = {n for n in self.open if n > last}
        self.prepared = {n: prepared for n, prepared in self.prepared.items() if n > last}
        self.prepares = {
            proposal: names for proposal, names in self.prepares.items() if proposal.sequence > last
        }
        self.commits = {
            proposal: names for proposal, names in self.commits.items() if proposal.sequence > last
        }
        self.checkpoints = {
            about: names for about, names in self.checkpoints.items() if about[0] > last
        }
        self.states = {n: state for n, state in self.states.items() if n >= last}
        known = (
            *self.prepares,
            *self.accepted.values(),
            *(prepared.proposal for prepared in self.prepared.values()),
        )
        used = {proposal.digest for proposal in known}
        self.requests = {
            d: request for d, request in self.requests.items() if d in used or d in self.waiting
        }

    def _on_state(self, sender: str, message: State) -> None:
        """Installs another replica's stable checkpoint, if its proof is valid (4.3, end of 4.4)."""
        proof = message.stable
        machine = Machine()
        machine.restore(message.contents)
        proven = (
            len(self._distinct(proof.signers)) >= self._proof_needed()
            and machine.digest == proof.state
        )
        if not proven or proof.sequence <= self.executed:
            return

        self.machine = machine
        self.executed = proof.sequence
        self.states[proof.sequence] = message.contents
        self._effects.append(
            Note({"smr.index": proof.sequence, "smr.state": proof.state}, "pbft.install_state")
        )
        self._prove(proof)
        sessions = machine.store.sessions
        for digest in [*self.waiting]:
            command = self.requests[digest].command
            if command.number <= sessions.get(command.client, (0, None))[0]:
                del self.waiting[digest]
