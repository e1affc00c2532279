"""Mutants of Raft, each with one rule broken. These bugs have occurred in real implementations.

Some bugs show only in rare situations. Their runs get faults that create those situations, unless
`--faults` says otherwise. The bug itself is never forced.
"""

from collections.abc import Sequence
from typing import Any

from reference_impls.protocols.raft.administrator import readers_and_writers
from reference_impls.protocols.raft.log import Configuration, Entry, Snapshot
from reference_impls.protocols.raft.messages import PreVote, RequestVote
from reference_impls.protocols.raft.node import RaftNode
from reference_impls.runtime.faults import Ambush
from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.plan import Bug, by_name
from reference_impls.workloads.kv_store import Command
from tracekit.protocols import Mutant


class CommitOlderTerm(RaftNode):
    """Commits whatever a majority stores, even an entry of an older term."""

    def may_commit(self, index: int) -> bool:
        return True


class VoteTwice(RaftNode):
    """Votes for every candidate, even if it has already voted in this term."""

    def may_vote_for(self, candidate: str) -> bool:
        return True


class ForgetVote(RaftNode):
    """Persists its term, but not its vote."""

    def persistent_state(self) -> dict[str, Any]:
        return {"term": self.term}


class VoteWithoutLogCheck(RaftNode):
    """Votes without comparing logs."""

    def is_up_to_date(self, message: RequestVote | PreVote) -> bool:
        return True


class CommitWithoutQuorum(RaftNode):
    """Commits what half of the servers store, which is one replica too few."""

    def replicas_needed(self, servers: int) -> int:
        return max(1, servers // 2)


class StaleReads(RaftNode):
    """Serves reads from its own state, whether or not it is leader."""

    def _on_request(self, client: str, command: Command) -> None:
        if command.f == "read":
            self._answer(command, True, self.store.values.get(command.key))
        else:
            super()._on_request(client, command)


class TruncateCommitted(RaftNode):
    """Truncates its log after the entries of every AppendEntries.

    It does so even for a stale one without a conflict.
    """

    def _store(self, previous: int, entries: Sequence[Entry]) -> None:
        super()._store(previous, entries)
        end = previous + len(entries)
        if self.log.last_index > end:
            self._splice(end + 1, ())


class DropUncommitted(RaftNode):
    """Drops its uncommitted entries on every new term, although nothing conflicts with them."""

    def _become_follower(self, term: int) -> None:
        new = term > self.term
        super()._become_follower(term)
        if new and self.log.last_index > self.commit:
            self._splice(self.commit + 1, ())


class OneMajority(RaftNode):
    """In joint consensus, commits by a majority of the new configuration and ignores the old."""

    def _deciding_groups(self) -> Sequence[Sequence[str]]:
        return self.configuration.groups[:1]


class ChangeInAnyTerm(RaftNode):
    """Changes a single server before an entry of its own term is committed."""

    def _own_term_committed(self) -> bool:
        return True


class LateConfiguration(RaftNode):
    """Keeps using the old configuration until the new one in its log is committed."""

    def _effective(self) -> tuple[int, Configuration]:
        return next(
            pair for pair in reversed(self.configurations) if pair[0] <= max(self.commit, self.used)
        )


class CountLearners(RaftNode):
    """Counts the replicas on learners as if they were voters."""

    def _deciding_groups(self) -> Sequence[Sequence[str]]:
        return [(*group, *self.configuration.learners) for group in self.configuration.groups]

    def replicas_needed(self, servers: int) -> int:
        return (servers - len(self.configuration.learners)) // 2 + 1


class ReadWithoutQuorum(RaftNode):
    """Never confirms that it is still leader.

    It serves reads at its commit index and never steps down.
    """

    def _lost_majority(self) -> bool:
        return False

    def _on_read(self, command: Command) -> None:
        self.pending.append((command, max(self.commit, self.no_op), self.confirmed))
        self._answer_reads()


class OldSnapshot(RaftNode):
    """Installs every snapshot, even one that is older than its own state."""

    def _is_newer(self, snapshot: Snapshot) -> bool:
        return True

    def _install(self, snapshot: Snapshot) -> None:
        self._splice(max(self.log.base, snapshot.last_index) + 1, ())
        super()._install(snapshot)


class NeverBackUp(RaftNode):
    """Sends the same entries again after a rejection, instead of earlier ones."""

    def _back_up(self, other: str, index: int) -> None:
        self.waiting.add(other)  # until the next heartbeat


class StopApplying(RaftNode):
    """Pauses its state machine to install a snapshot, and never resumes it."""

    is_paused = False

    def _install(self, snapshot: Snapshot) -> None:
        self.is_paused = True
        super()._install(snapshot)

    def _apply(self) -> None:
        if not self.is_paused:
            super()._apply()


ELECTIONS = Ambush("raft.become_leader", chance=0.9, down_ns=300 * MILLISECOND, times=20)
"""New leaders crash, which causes many elections."""
FREQUENT_ELECTIONS = Ambush("raft.become_leader", chance=0.5, down_ns=150 * MILLISECOND, times=40)
"""Half of the new leaders crash, so that many requests reach a leader that is still new."""
VOTERS = Ambush("raft.request_vote", chance=0.5, down_ns=MILLISECOND, times=40)
"""Servers crash right after they have voted, and are back within the same election."""
SHORT_REIGNS = Ambush("raft.commit", chance=0.2, down_ns=600 * MILLISECOND, times=2)
"""Two leaders crash in turn, so that the third one finds a follower that is behind."""
ISOLATED_LEADERS = Ambush(
    "raft.commit", chance=0.03, down_ns=600 * MILLISECOND, times=6, fault="partition"
)
"""Leaders are occasionally partitioned from the others, and still get requests."""

BUGS = by_name(
    Bug(
        Mutant(
            "commit-older-term",
            "a leader counts replicas only to commit entries of its own term (5.4.2, Figure 8)",
            "raft.commit-current-term",
        ),
        CommitOlderTerm,
        ("crash", "partition"),
    ),
    Bug(
        Mutant(
            "vote-twice", "a server votes at most once in a term (5.2)", "raft.one-vote-per-term"
        ),
        VoteTwice,
        ("loss", "reordering"),
        (ELECTIONS,),
    ),
    Bug(
        Mutant(
            "forget-vote",
            "votedFor is on stable storage before the server responds (Figure 2)",
            "raft.one-vote-per-term",
        ),
        ForgetVote,
        ("loss", "reordering"),
        (ELECTIONS, VOTERS),
    ),
    Bug(
        Mutant(
            "vote-without-log-check",
            "a server votes only for a candidate whose log is at least as up to date as its own "
            "(5.4.1)",
            "raft.vote-up-to-date",
        ),
        VoteWithoutLogCheck,
        ("crash", "partition"),
    ),
    Bug(
        Mutant(
            "commit-without-quorum",
            "an entry is committed once a majority of the servers store it (5.3)",
            "raft.commit-quorum",
        ),
        CommitWithoutQuorum,
        ("loss", "crash"),
    ),
    Bug(
        Mutant(
            "stale-reads",
            "a read reflects every write completed before it (8)",
            "consistency.linearizable",
        ),
        StaleReads,
        ("partition", "loss"),
    ),
    Bug(
        Mutant(
            "truncate-committed",
            "AppendEntries removes entries only where one conflicts (Figure 2, receiver 3)",
            "raft.commit-stability",
        ),
        TruncateCommitted,
        ("reordering", "duplication"),
    ),
    Bug(
        Mutant(
            "drop-uncommitted",
            "entries are removed only because of a conflict, never because of a new term (Figure "
            "2, receiver 3)",
            "raft.truncate-on-conflict",
        ),
        DropUncommitted,
        ("crash", "partition"),
    ),
    Bug(
        Mutant(
            "joint-one-majority",
            "in joint consensus, agreement needs majorities of both configurations (6)",
            "raft.commit-quorum",
        ),
        OneMajority,
        ("loss", "partition"),
    ),
    Bug(
        Mutant(
            "change-in-any-term",
            "a leader changes a single server only after it has committed an entry of its own "
            "term (Ongaro 2015)",
            "raft.configuration-change",
        ),
        ChangeInAnyTerm,
        ("slow", "loss"),
        (FREQUENT_ELECTIONS,),
        settings={"membership": "single"},
    ),
    Bug(
        Mutant(
            "late-configuration",
            "a server uses the latest configuration in its log, whether it is committed or not (6)",
            "raft.configuration-in-use",
        ),
        LateConfiguration,
    ),
    Bug(
        Mutant(
            "count-learners",
            "learners are not counted toward majorities (thesis 4.2.1)",
            "raft.commit-quorum",
        ),
        CountLearners,
        ("partition", "loss"),
    ),
    Bug(
        Mutant(
            "read-index-without-quorum",
            "a leader serves a read only after a majority acknowledges a round of heartbeats "
            "(thesis 6.4)",
            "consistency.linearizable",
        ),
        ReadWithoutQuorum,
        (),
        (ISOLATED_LEADERS,),
        workload=readers_and_writers,
    ),
    Bug(
        Mutant(
            "old-snapshot",
            "a server does not install a snapshot that it has already caught up with (7)",
            "raft.snapshot-safety",
        ),
        OldSnapshot,
        ("duplication", "reordering", "partition", "crash"),
        settings={"compaction": "10"},
    ),
    Bug(
        Mutant(
            "never-back-up",
            "after a rejection, a leader decrements nextIndex and retries (5.3)",
            "progress",
        ),
        NeverBackUp,
        (),
        (SHORT_REIGNS,),
        settings={"membership": "none", "compaction": "never"},
    ),
    Bug(
        Mutant(
            "stop-applying",
            "a server applies each entry that it knows to be committed (5.3)",
            "progress",
        ),
        StopApplying,
        (),
        (ISOLATED_LEADERS,),
        settings={"membership": "none", "compaction": "10"},
    ),
)
"""The bugs, by mutant name."""
