"""Log compaction (7) and the installation of snapshots (Figure 13)."""

from reference_impls.protocols.raft.log import Snapshot
from reference_impls.protocols.raft.messages import InstallSnapshot, InstallSnapshotResponse
from reference_impls.protocols.raft.server import LEADER, Server
from reference_impls.workloads.kv_store import KvStore


class Snapshots(Server):
    """The part of a server that takes, sends and installs snapshots."""

    def _compact(self) -> None:
        """7: each server independently snapshots its committed entries.

        It then discards the log up to there.
        """
        if not self.compaction or self.applied - self.log.base < self.compaction:
            return
        index = self.applied
        configuration = next(known for known in reversed(self.configurations) if known[0] <= index)
        values, sessions = self.store.state()
        self._keep(
            Snapshot(
                index, self.log.term_at(index), configuration, values, sessions, self.store.digest
            )
        )
        self._record("raft.take_snapshot")

    def _keep(self, snapshot: Snapshot) -> None:
        """Replaces the log and the configurations with the snapshot, up to its last entry."""
        self.snapshot = self._taken = snapshot
        if not self.log.compact(snapshot.last_index, snapshot.last_term):
            self._changed_from = snapshot.last_index + 1
        later = [
            known
            for known in self.configurations
            if snapshot.last_index < known[0] <= self.log.last_index
        ]
        self.configurations = [snapshot.configuration, *later]

    def _send_snapshot(self, other: str) -> None:
        assert self.snapshot is not None, "only a snapshot takes entries out of the log"
        self._send(other, InstallSnapshot(self.term, self.snapshot, self.round))

    def _on_install_snapshot(self, sender: str, message: InstallSnapshot) -> None:
        """Figure 13, receiver implementation. The snapshot arrives in one piece (2 to 4)."""
        if message.term < self.term:  # 1
            self._record()
            self._send(sender, InstallSnapshotResponse(self.term, 0))
            return
        self._on_leader_contact(sender)
        snapshot = message.snapshot
        if self._is_newer(snapshot):
            self._install(snapshot)
        self._record()
        self._send(sender, InstallSnapshotResponse(self.term, snapshot.last_index, message.round))

    def _is_newer(self, snapshot: Snapshot) -> bool:
        """Whether the snapshot goes beyond this server's commit index.

        A stale one contains nothing new.
        """
        return snapshot.last_index > self.commit

    def _install(self, snapshot: Snapshot) -> None:
        """Steps 5 to 8: saves the snapshot, and retains or discards the log after it.

        It then loads the snapshot's state and configuration.
        """
        self._keep(snapshot)
        self._load(snapshot)

    def _load(self, snapshot: Snapshot) -> None:
        """Loads the snapshot into the state machine."""
        self.commit = self.applied = snapshot.last_index
        self.store = KvStore()
        self.store.load(snapshot.values, snapshot.sessions)

    def _on_install_snapshot_response(self, sender: str, message: InstallSnapshotResponse) -> None:
        self._record()
        if self.role != LEADER or message.term < self.term or sender not in self.next:
            return
        self._on_round_acknowledged(sender, message.round)
        self.waiting.discard(sender)
        if message.match:
            self._on_acknowledged(sender, message.match)
        self._replicate()
