"""The messages of Raft (Figures 2 and 13), its clients (8) and its administrator.

Each comes with the fields of its row.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from reference_impls.protocols.raft.log import Entry, Snapshot
from reference_impls.workloads.kv_store import Command


class RequestVote(NamedTuple):
    """Invoked by candidates to gather votes (5.2). The candidate is the sender.

    Attributes
    ----------
    transfer: the leader itself asked for this election, so voters must not disregard it (thesis
        4.2.3).
    """

    term: int
    last_log_index: int
    last_log_term: int
    transfer: bool = False

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.request_vote"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {
            "raft.message_term": self.term,
            "raft.message_index": self.last_log_index,
            "raft.message_log_term": self.last_log_term,
        }


class RequestVoteResponse(NamedTuple):
    """The response to a vote request."""

    term: int
    granted: bool

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.request_vote_response"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"raft.message_term": self.term, "raft.message_reject": not self.granted}


class PreVote(NamedTuple):
    """Asks whether a vote request would be granted (thesis 9.6).

    `term` is the term that it would have.
    """

    term: int
    last_log_index: int
    last_log_term: int

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.pre_vote"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {
            "raft.message_term": self.term,
            "raft.message_index": self.last_log_index,
            "raft.message_log_term": self.last_log_term,
        }


class PreVoteResponse(NamedTuple):
    """The response to a pre-vote.

    `term` is the request's if it is granted, and otherwise the responder's.
    """

    term: int
    granted: bool

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.pre_vote_response"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"raft.message_term": self.term, "raft.message_reject": not self.granted}


class AppendEntries(NamedTuple):
    """Invoked by the leader to replicate entries (5.3), and as a heartbeat (5.2).

    The leader is the sender.

    Attributes
    ----------
    round: the leader's latest round of heartbeats, which the response echoes (thesis 6.4).
    """

    term: int
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    leader_commit: int
    round: int = 0

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.append_entries"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {
            "raft.message_term": self.term,
            "raft.message_index": self.prev_log_index,
            "raft.message_log_term": self.prev_log_term,
            "raft.message_entries": len(self.entries),
            "raft.message_commit": self.leader_commit,
        }


class AppendEntriesResponse(NamedTuple):
    """The response to AppendEntries.

    Attributes
    ----------
    match: on success, the index up to which the follower's log is known to match the leader's.
    hint: on failure, the index from which the leader should retry: the first of the conflicting
        term, or the end of a log that is too short (the optimization at the end of 5.3).
    round: the round of the request, or 0 if its term was refused.
    """

    term: int
    success: bool
    match: int = 0
    hint: int = 0
    round: int = 0

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.append_entries_response"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        fields: dict[str, Any] = {
            "raft.message_term": self.term,
            "raft.message_reject": not self.success,
        }
        if self.success:
            fields["raft.message_index"] = self.match
        return fields


class InstallSnapshot(NamedTuple):
    """Invoked by the leader for a follower whose next entry it has compacted (7, Figure 13)."""

    term: int
    snapshot: Snapshot
    round: int = 0

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.install_snapshot"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {
            "raft.message_term": self.term,
            "raft.message_index": self.snapshot.last_index,
            "raft.message_log_term": self.snapshot.last_term,
        }


class InstallSnapshotResponse(NamedTuple):
    """The response to InstallSnapshot.

    `match` is as in AppendEntriesResponse, or 0 if the term was refused.
    """

    term: int
    match: int
    round: int = 0

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.install_snapshot_response"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"raft.message_term": self.term, "raft.message_index": self.match}


class TimeoutNow(NamedTuple):
    """The leader asks a server to start an election at once (thesis 3.10)."""

    term: int

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.timeout_now"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {"raft.message_term": self.term}


class ClientRequest(NamedTuple):
    """A client asks for a command to be executed."""

    command: Command

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.client_request"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {}


class ClientResponse(NamedTuple):
    """The response to a client.

    Attributes
    ----------
    number: the request's serial number.
    status: ok, fail (a cas that did not match), or redirect.
    value: what a read returned as canonical JSON, or None for nothing.
    leader: the server to ask after a redirect. It is empty if no leader is known.
    """

    number: int
    status: str
    value: str | None = None
    leader: str = ""

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.client_response"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {}


class AdminRequest(NamedTuple):
    """An administrator requests a membership change or a leadership transfer.

    Attributes
    ----------
    number: its serial number.
    voters, learners: the requested members. Without voters, the membership stays the same.
    leader: the requested leader, or empty to keep the current one.
    """

    number: int
    voters: tuple[str, ...] = ()
    learners: tuple[str, ...] = ()
    leader: str = ""

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.admin_request"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {}


class AdminResponse(NamedTuple):
    """The response to an administrator, as in ClientResponse.

    The requested change may complete later.
    """

    number: int
    status: str
    leader: str = ""

    @property
    def event(self) -> str:
        """The name of its rows."""
        return "raft.admin_response"

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {}
