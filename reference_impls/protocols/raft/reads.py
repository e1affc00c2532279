"""Reads that bypass the log: read index (8; thesis 6.4) and leases (thesis 6.4.1)."""

from reference_impls.protocols.raft.server import ELECTION_TIMEOUT, LEADER, Server
from reference_impls.workloads.kv_store import Command

DRIFT = 1.01
"""The clock assumption of leases: while one clock advances by t, no other one advances by more than
1.01 t."""
LEASE = int(ELECTION_TIMEOUT[0] / DRIFT)
"""No other leader can be elected for this long after a confirmed round of heartbeats started.

The servers that acknowledged it disregard vote requests for the minimum election timeout, on clocks
that may run fast.
"""


class Reads(Server):
    """The part of a server that decides when a leader may serve reads from its state machine."""

    def _begin_to_lead(self) -> None:
        super()._begin_to_lead()
        self.acknowledged = {}
        self.pending.clear()
        self.lease_void = False
        self.begun.clear()
        self.confirmed = self.round
        self.confirmed_at = self.now
        self.no_op = self.log.last_index + 1
        self._begin_round()

    # Rounds of heartbeats

    def _begin_round(self) -> int:
        """Starts a new round. Everything sent from now on belongs to it."""
        self.round += 1
        self.begun[self.round] = self.now
        return self.round

    def _on_round_acknowledged(self, sender: str, number: int) -> None:
        """Notes that a follower still followed this leader after a round had started."""
        if number > self.acknowledged.get(sender, 0):
            self.acknowledged[sender] = number
            if number > self.confirmed:
                self._confirm()

    def _confirm(self) -> None:
        """Confirms the latest round that a majority has acknowledged.

        In joint consensus, that takes a majority of each configuration.

        No newer leader existed when that round started (thesis 6.4).
        """
        self.acknowledged[self.name] = self.round
        number = min(self._majority_round(group) for group in self.configuration.groups)
        if number <= self.confirmed:
            return
        self.confirmed_at = self.begun[number]
        for earlier in range(self.confirmed + 1, number + 1):
            del self.begun[earlier]
        self.confirmed = number
        self._answer_reads()

    def _majority_round(self, group: tuple[str, ...]) -> int:
        answers = sorted([self.acknowledged.get(server, 0) for server in group], reverse=True)
        return answers[len(group) // 2]

    def _lost_majority(self) -> bool:
        """Thesis 6.2: whether no majority has responded for an election timeout.

        If so, the leader must step down.
        """
        return self.now - self.confirmed_at > ELECTION_TIMEOUT[1]

    # Reads

    def _on_read(self, command: Command) -> None:
        """Queues a read, following thesis 6.4.

        1. Wait for this term's no-op to commit.
        2. Use the commit index as the read index.
        3. Confirm leadership with a round of heartbeats.
        4. Wait until the read index is applied.
        5. Respond.
        """
        index = max(self.commit, self.no_op)
        if self.reads == "lease" and self._lease_holds():
            self.pending.append((command, index, self.confirmed))
        else:
            self.pending.append((command, index, self._begin_round()))
            for other in self.others:
                # a follower that needs a snapshot gets it with the next heartbeat
                if self.next[other] > self.log.base:
                    self._append_entries(other)
            self._confirm()
        self._answer_reads()

    def _lease_holds(self) -> bool:
        """Thesis 6.4.1: whether a confirmed round started less than a lease ago."""
        return not self.lease_void and self.now < self.confirmed_at + LEASE

    def _answer_reads(self) -> None:
        """Serves the reads whose round is confirmed and whose index is applied."""
        while self.pending and self.role == LEADER:
            command, index, round_number = self.pending[0]
            if round_number > self.confirmed or index > self.applied:
                break
            self.pending.popleft()
            self._answer(command, True, self.store.values.get(command.key))
