"""A server's state (Figure 2), and how it is persisted and recorded.

This module also has the interfaces between the server's concerns.
"""

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Sequence
from random import Random
from typing import Any

from reference_impls.protocols.raft.log import Configuration, Entry, Log, Snapshot
from reference_impls.protocols.raft.messages import ClientResponse
from reference_impls.runtime.effects import Effect, Message, Note, Persist, Reply, Send
from reference_impls.workloads.kv_store import Command, KvStore

MILLISECOND = 1_000_000
ELECTION_TIMEOUT = (150 * MILLISECOND, 300 * MILLISECOND)
"""The range from which each election timeout is drawn (5.2). These are the paper's numbers
(9.3)."""
HEARTBEAT = 50 * MILLISECOND
"""The heartbeat interval, well below the election timeout (5.2, 5.6)."""

FOLLOWER = "follower"
PRE_CANDIDATE = "pre-candidate"
CANDIDATE = "candidate"
LEADER = "leader"
LEARNER = "learner"


class Server(ABC):
    """A server's state and its recording.

    A handler first changes the state, then calls `_record` to persist and record the change, and
    only then sends what depends on it. It therefore never promises what a crash could undo, and
    never records a partial state.

    Parameters
    ----------
    members: the voters of the initial configuration.
    reads: how reads are served: ``index``, ``lease`` or ``log``.
    single: whether members change one at a time instead of by joint consensus.
    effective: when a configuration is used: ``append`` or ``apply``.
    compaction: the minimum number of entries applied between two snapshots, or 0 for no snapshots.
    """

    def __init__(
        self,
        name: str,
        members: Sequence[str],
        random: Random,
        reads: str = "index",
        single: bool = False,
        effective: str = "append",
        compaction: int = 0,
    ) -> None:
        self.name = name
        self.random = random
        self.reads = reads
        self.single = single
        self.effective = effective
        self.compaction = compaction
        self.now = 0

        # Persistent state on all servers (Figure 2; 7)
        self.term = 0
        self.vote = ""
        self.log = Log()
        self.snapshot: Snapshot | None = None

        # Volatile state on all servers
        self.commit = 0
        self.applied = 0
        self.role = FOLLOWER
        self.leader = ""
        self.quiet = False
        self.store = KvStore()

        # The configurations in the log, each with its index. The first is the snapshot's or the
        # initial one. `configuration` is the one in use.
        self.configurations: list[tuple[int, Configuration]] = [(0, Configuration(tuple(members)))]
        self.used = 0
        self.configuration = self.configurations[0][1]
        self.others = [member for member in members if member != name]

        # Volatile state on candidates and leaders
        self.votes: set[str] = set()
        self.next: dict[str, int] = {}
        self.match: dict[str, int] = {}
        self.waiting: set[str] = set()
        self.asked: set[tuple[str, int]] = set()

        # Membership changes and transfers: the requested voters and learners, and the requested
        # leader
        self.goal: tuple[tuple[str, ...], tuple[str, ...]] | None = None
        self.transfer = ""
        self.handed_over = False

        # Heartbeat rounds: the latest one, when each started, the latest that each follower and a
        #     majority have acknowledged, and the reads that wait for one
        self.round = 0
        self.begun: dict[int, int] = {}
        self.acknowledged: dict[str, int] = {}
        self.confirmed = 0
        self.no_op = 0
        self.confirmed_at = 0
        self.lease_void = False
        self.pending: deque[tuple[Command, int, int]] = deque()

        # What was last recorded, and what the current step has yet to record and do
        self._recorded: tuple[str, int, str] = ("", -1, "")
        self._recorded_commit = -1
        self._recorded_configuration: Configuration | None = None
        self._changed_from = 0
        self._taken: Snapshot | None = None
        self._effects: list[Effect] = []

    # The interfaces between the concerns

    @abstractmethod
    def _await_leader(self) -> None:
        """Restarts the election timeout."""

    @abstractmethod
    def _on_leader_contact(self, leader: str) -> None:
        """Handles a message from the legitimate leader of the current term."""

    @abstractmethod
    def _become_follower(self, term: int) -> None:
        """Converts to follower in a term. The caller records the change."""

    @abstractmethod
    def _become_candidate(self, transfer: bool = False) -> None:
        """Starts an election."""

    @abstractmethod
    def _lead(self) -> None:
        """Starts replicating after winning an election."""

    def _begin_to_lead(self) -> None:
        """Figure 2: reinitializes the leader's volatile state after an election.

        Each concern adds its own.
        """
        self.next = dict.fromkeys(self.others, self.log.last_index + 1)
        self.match = dict.fromkeys(self.others, 0)
        self.waiting = set()
        self.asked = set()

    @abstractmethod
    def _append(self, entry: Entry) -> None:
        """Appends to the leader's log."""

    @abstractmethod
    def _append_entries(self, other: str) -> None:
        """Sends a server the entries, or the snapshot, that it needs next."""

    @abstractmethod
    def _replicate(self) -> None:
        """Sends every server what it lacks."""

    @abstractmethod
    def _on_acknowledged(self, sender: str, match: int) -> None:
        """Notes that a follower's log matches the leader's up to an index."""

    @abstractmethod
    def _advance_commit(self) -> None:
        """Advances the leader's commit index as far as is safe."""

    @abstractmethod
    def _apply(self) -> None:
        """Applies what is committed."""

    @abstractmethod
    def _send_snapshot(self, other: str) -> None:
        """Sends the latest snapshot."""

    @abstractmethod
    def _compact(self) -> None:
        """Takes a snapshot if the log has grown enough."""

    @abstractmethod
    def _use_configuration(self) -> None:
        """Updates the configuration in use after the log or the commit index has changed."""

    @abstractmethod
    def _continue_change(self) -> None:
        """Takes the leader's next step of a membership change or a transfer, if it may."""

    @abstractmethod
    def _begin_round(self) -> int:
        """Starts a round of heartbeats, and returns its number."""

    @abstractmethod
    def _on_round_acknowledged(self, sender: str, number: int) -> None:
        """Notes that a follower has acknowledged a round of heartbeats."""

    @abstractmethod
    def _lost_majority(self) -> bool:
        """Whether a leader has lost its majority."""

    @abstractmethod
    def _answer_reads(self) -> None:
        """Serves the reads that are ready."""

    # Sending

    def _send(self, to: str, message: Message) -> None:
        self._effects.append(Send(to, message))

    def _reply(self, to: str, message: Message) -> None:
        self._effects.append(Reply(to, message))

    # Recording

    def _record(self, name: str = "") -> None:
        """Persists changes to the persistent state, and records all changes since the last call.

        Role, term and vote are recorded together, because any one of them alone would be a partial
        state.
        """
        if self._changed_from or self.commit != self._recorded_commit:
            self._use_configuration()
        fields: dict[str, Any] = {}
        state = (self._shown_role, self.term, self.vote)
        cells: dict[str, Any] = {}
        if state != self._recorded:
            self._recorded = state
            fields["raft.role"], fields["raft.term"], fields["raft.vote"] = state
            cells = self.persistent_state()
        if self.commit != self._recorded_commit:
            self._recorded_commit = fields["raft.commit"] = self.commit
        if self.configuration is not self._recorded_configuration:
            fields |= self._configuration_fields()
            if self.effective == "apply":
                cells["used"] = self.used
        if self._taken or self._changed_from:
            self._record_log(fields, cells)
        elif cells:
            self._effects.append(Persist(cells))
        if fields or name:
            self._effects.append(Note(fields, name))

    @property
    def _shown_role(self) -> str:
        learns = self.role == FOLLOWER and self.name in self.configuration.learners
        return LEARNER if learns and self.name not in self.configuration.electors else self.role

    def persistent_state(self) -> dict[str, Any]:
        """Figure 2: currentTerm and votedFor are on stable storage before any response."""
        return {"term": self.term, "vote": self.vote}

    def _configuration_fields(self) -> dict[str, Any]:
        self._recorded_configuration = self.configuration
        return {
            "raft.voters": self.configuration.voters,
            "raft.voters_outgoing": self.configuration.outgoing,
        }

    def _record_log(self, fields: dict[str, Any], cells: dict[str, Any]) -> None:
        """Persists a snapshot and the log after it atomically."""
        snapshot = self._taken
        changed = self._changed_from
        if snapshot:
            fields["raft.snapshot_index"] = snapshot.last_index
            fields["raft.snapshot_term"] = snapshot.last_term
            fields["raft.snapshot_digest"] = snapshot.digest
        if changed:
            entries = self.log.since(changed)
            fields["raft.log_from"] = changed
            fields["raft.entry_terms"] = [entry.term for entry in entries]
            fields["raft.entry_digests"] = [entry.digest for entry in entries]
            fields["raft.last_index"] = self.log.last_index
            fields["raft.last_term"] = self.log.last_term
            if self.configurations[-1][0] >= changed:
                fields["raft.entry_configurations"] = [
                    entry.command.recorded if isinstance(entry.command, Configuration) else ""
                    for entry in entries
                ]
        if snapshot:
            self._effects.append(
                Persist({**cells, "snapshot": snapshot}, 1, self.log.since(self.log.base + 1))
            )
        else:
            self._effects.append(Persist(cells, changed - self.log.base, self.log.since(changed)))
        self._taken = None
        self._changed_from = 0

    def _answer(self, command: Command, ok: bool, value: str | None) -> None:
        self._reply(command.client, ClientResponse(command.number, "ok" if ok else "fail", value))
