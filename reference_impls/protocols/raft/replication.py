"""Log replication (5.3) and commitment (5.3, 5.4.2)."""

from collections.abc import Sequence

from reference_impls.protocols.raft.log import Configuration, Entry
from reference_impls.protocols.raft.messages import AppendEntries, AppendEntriesResponse
from reference_impls.protocols.raft.server import HEARTBEAT, LEADER, Server
from reference_impls.runtime.effects import CancelTimer, Note, SetTimer
from reference_impls.workloads.kv_store import Command

MAX_ENTRIES = 100
"""The maximum number of entries in one AppendEntries."""


class Replication(Server):
    """The part of a server that replicates and commits log entries."""

    def _lead(self) -> None:
        """Figure 2, leaders: the actions upon election."""
        self.role = LEADER
        self.leader = self.name
        self._begin_to_lead()
        self._effects += CancelTimer("election"), SetTimer("heartbeat", HEARTBEAT)
        first = self._entries_from(self.log.last_index + 1)
        # Section 8: a no-op at the start of the term, so that the leader learns which entries are
        # committed
        self._append(Entry(self.term, None))
        self._record("raft.become_leader")
        # Send initial empty AppendEntries (heartbeat). The no-op follows the response.
        for other in self.others:
            self.waiting.add(other)
            self._send(other, first)
        self._advance_commit()

    def _append(self, entry: Entry) -> None:
        """A leader only ever appends to its log (5.3, Leader Append-Only)."""
        index = self.log.last_index + 1
        self._changed_from = self._changed_from or index
        self.log.entries.append(entry)
        self.match[self.name] = index
        if isinstance(entry.command, Configuration):
            self.configurations.append((index, entry.command))

    def _entries_from(self, index: int) -> AppendEntries:
        """The AppendEntries that carries the log from an index on."""
        entries = self.log.since(index, MAX_ENTRIES)
        return AppendEntries(
            self.term, index - 1, self.log.term_at(index - 1), entries, self.commit, self.round
        )

    def _append_entries(self, other: str) -> None:
        """Sends a follower its next entries, or the snapshot if they have been compacted (7)."""
        self.waiting.add(other)
        if self.next[other] > self.log.base:
            self._send(other, self._entries_from(self.next[other]))
        else:
            self._send_snapshot(other)

    def _replicate(self) -> None:
        """Figure 2, leaders: sends a follower the entries from its nextIndex on.

        It does so if last log index >= nextIndex.

        Each follower has at most one message in flight. The heartbeat replaces a lost one.
        """
        last = self.log.last_index
        for other in self.others:
            if other not in self.waiting and self.next[other] <= last:
                self._append_entries(other)

    def _on_append_entries(self, sender: str, message: AppendEntries) -> None:
        """Figure 2, AppendEntries, receiver implementation 1 to 5."""
        if message.term < self.term:  # 1
            self._record()
            self._send(sender, AppendEntriesResponse(self.term, False))
            return
        self._on_leader_contact(sender)
        previous = message.prev_log_index
        entries = message.entries
        log = self.log

        # 7: the snapshot's entries are committed, so they match the leader's
        if previous < log.base:
            entries = entries[log.base - previous :]
            previous = log.base
        elif previous > log.last_index or log.term_at(previous) != message.prev_log_term:  # 2
            self._record()
            self._send(
                sender,
                AppendEntriesResponse(
                    self.term, False, hint=self._hint(previous), round=message.round
                ),
            )
            return

        self._store(previous, entries)  # 3 and 4
        match = previous + len(entries)

        # 5; a stale message may know less than this server has committed
        if message.leader_commit > self.commit:
            self.commit = max(self.commit, min(message.leader_commit, match))
        self._record()
        self._send(sender, AppendEntriesResponse(self.term, True, match=match, round=message.round))
        self._apply()

    def _store(self, previous: int, entries: Sequence[Entry]) -> None:
        """Stores a leader's entries, by steps 3 and 4 of the receiver of AppendEntries (Figure 2).

        An existing entry that conflicts with a new one is deleted, and so are all that follow it.
        Then the entries that are not yet in the log are appended.
        """
        for index, entry in enumerate(entries, previous + 1):
            if index > self.log.last_index or self.log.term_at(index) != entry.term:
                self._splice(index, entries[index - 1 - previous :])
                return

    def _splice(self, index: int, entries: Sequence[Entry]) -> None:
        """Replaces the entries from an index on, and the configurations among them (6)."""
        self.log.replace(index, entries)
        self._changed_from = min(self._changed_from or index, index)
        while self.configurations[-1][0] >= index:
            self.configurations.pop()
        for position, entry in enumerate(entries, index):
            if isinstance(entry.command, Configuration):
                self.configurations.append((position, entry.command))

    def _hint(self, previous: int) -> int:
        """The index from which the leader should retry.

        It may skip the whole conflicting term (5.3).
        """
        if previous > self.log.last_index:
            return self.log.last_index + 1
        term = self.log.term_at(previous)
        while previous > self.log.base + 1 and self.log.term_at(previous - 1) == term:
            previous -= 1
        return previous

    def _on_append_entries_response(self, sender: str, message: AppendEntriesResponse) -> None:
        """Figure 2, leaders: on success, updates nextIndex and matchIndex.

        On an inconsistency, it goes back and tries again.
        """
        self._record()
        if self.role != LEADER or message.term < self.term or sender not in self.next:
            return
        self._on_round_acknowledged(sender, message.round)
        self.waiting.discard(sender)
        if message.success:
            self._on_acknowledged(sender, message.match)
        elif 0 < message.hint < self.next[sender]:
            # Without a hint, the follower refused the term of a message sent before this election.
            # A hint that does not lead back is a duplicate, and resending for each would multiply
            # the messages.
            self._back_up(sender, message.hint)
        self._replicate()

    def _back_up(self, other: str, index: int) -> None:
        """After a rejection, the leader decrements nextIndex and retries (5.3)."""
        self.next[other] = index
        self._append_entries(other)

    def _on_acknowledged(self, sender: str, match: int) -> None:
        """Notes that a follower's log matches the leader's up to an index."""
        # it cannot have more, unless committed entries were lost
        match = min(match, self.log.last_index)
        if match > self.match[sender]:
            self.match[sender] = match
            self._advance_commit()
        self.next[sender] = self.match[sender] + 1
        self._continue_change()

    def _advance_commit(self) -> None:
        """Figure 2, leaders: advances commitIndex to N.

        This requires N > commitIndex, a majority of matchIndex >= N, and log[N].term ==
        currentTerm.

        Terms never decrease along a log, so only the highest N of a majority needs checking. In
        joint consensus, an entry needs
        majorities of both configurations (6). The leader's own log counts if it is a voter.
        """
        index = min(self._stored_by_majority(group) for group in self._deciding_groups())
        if index > self.commit and self.may_commit(index):
            self.commit = index
            self._record("raft.commit")
            self._apply()
            self._continue_change()

    def _deciding_groups(self) -> Sequence[Sequence[str]]:
        """The groups in each of which a majority must store an entry. Learners are in none (6)."""
        return self.configuration.groups

    def _stored_by_majority(self, group: Sequence[str]) -> int:
        """The highest index up to which a majority of a group has stored the log."""
        copies = sorted([self.match.get(server, 0) for server in group], reverse=True)
        return copies[self.replicas_needed(len(group)) - 1]

    def replicas_needed(self, servers: int) -> int:
        """An entry is committed once it is stored on a majority of the servers (5.3)."""
        return servers // 2 + 1

    def may_commit(self, index: int) -> bool:
        """Only entries of the leader's own term are committed by counting replicas.

        See 5.4.2 and Figure 8.
        """
        return self.log.term_at(index) == self.term

    def _apply(self) -> None:
        """Figure 2, all servers: while commitIndex > lastApplied, apply the next entry.

        The leader responds (5.3).
        """
        if self.applied == self.commit:
            return
        while self.applied < self.commit:
            self.applied += 1
            entry = self.log.at(self.applied)
            self._effects.append(
                Note(
                    {
                        "raft.apply_index": self.applied,
                        "raft.apply_term": entry.term,
                        "raft.apply_digest": entry.digest,
                    },
                    "raft.apply",
                )
            )
            if isinstance(entry.command, Command):
                self._execute(entry.command)
        self._answer_reads()
        self._compact()

    def _execute(self, command: Command) -> None:
        result = self.store.apply(command)
        if self.role == LEADER and (command.client, command.number) in self.asked:
            self.asked.discard((command.client, command.number))
            self._answer(command, result.ok, result.value)
