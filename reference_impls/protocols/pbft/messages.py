"""The messages of PBFT.

They are those of a client's request (4.1), the three phases (4.2), checkpoints (4.3) and view
changes (4.4).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from reference_impls.protocols.multi_paxos.machine import Contents
from reference_impls.workloads.kv_store import Command
from reference_impls.workloads.store_messages import Named


class Proposal(NamedTuple):
    """A view, a sequence number and a request digest.

    These are the v, n and d on which the messages of the three phases match.
    """

    view: int
    sequence: int
    digest: str


class Prepared(NamedTuple):
    """P_m: a pre-prepare, with the backups that signed matching prepares (4.4)."""

    proposal: Proposal
    backups: tuple[str, ...]


class Stable(NamedTuple):
    """A stable checkpoint (4.3).

    It has the state digest after a request, and the signers of its checkpoint messages.
    """

    sequence: int
    state: str
    signers: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Request(Named):
    """<REQUEST, o, t, c>: the command has the operation, its number for t, and the client (4.1)."""

    EVENT = "pbft.request"
    command: Command
    signer: str

    def fields(self) -> Mapping[str, Any]:
        return {"pbft.digest": self.command.digest, "pbft.client": self.signer}


@dataclass(frozen=True, slots=True)
class Reply(Named):
    """<REPLY, v, t, c, i, r>, in the terms of the store's clients (4.1).

    `number` is t, and the status and the value are r.
    """

    EVENT = "pbft.reply"
    view: int
    number: int
    status: str
    value: str | None

    def fields(self) -> Mapping[str, Any]:
        return {"pbft.view": self.view}


@dataclass(frozen=True, slots=True)
class _Phase(Named):
    """A message of one of the three phases."""

    proposal: Proposal

    def fields(self) -> Mapping[str, Any]:
        view, sequence, digest = self.proposal
        return {"pbft.view": view, "pbft.sequence": sequence, "pbft.digest": digest}


@dataclass(frozen=True, slots=True)
class PrePrepare(_Phase):
    """<<PRE-PREPARE, v, n, d>, m>: the primary gives the request m the sequence number n (4.2)."""

    EVENT = "pbft.pre_prepare"
    request: Request


@dataclass(frozen=True, slots=True)
class Prepare(_Phase):
    """<PREPARE, v, n, d, i>: a backup accepts the pre-prepare (4.2)."""

    EVENT = "pbft.prepare"


@dataclass(frozen=True, slots=True)
class Commit(_Phase):
    """<COMMIT, v, n, D(m), i>: the request is prepared at the replica (4.2)."""

    EVENT = "pbft.commit"


@dataclass(frozen=True, slots=True)
class Checkpoint(Named):
    """<CHECKPOINT, n, d, i>: the digest of the state after request n (4.3)."""

    EVENT = "pbft.checkpoint"
    sequence: int
    state: str

    def fields(self) -> Mapping[str, Any]:
        return {"pbft.sequence": self.sequence, "pbft.state": self.state}


@dataclass(frozen=True, slots=True)
class ViewChange(Named):
    """<VIEW-CHANGE, v + 1, n, C, P, i> (4.4).

    It has the stable checkpoint n with its proof C, and the prepared set P.
    """

    EVENT = "pbft.view_change"
    view: int
    stable: Stable
    prepared: tuple[Prepared, ...]

    def fields(self) -> Mapping[str, Any]:
        return {
            "pbft.view": self.view,
            "pbft.stable": self.stable.sequence,
            **prepared_fields(self.prepared),
        }


@dataclass(frozen=True, slots=True)
class NewView(Named):
    """<NEW-VIEW, v + 1, V, O> (4.4).

    V is keyed by signer, and O assigns each open sequence number a request.
    """

    EVENT = "pbft.new_view"
    view: int
    view_changes: tuple[tuple[str, ViewChange], ...]
    proposals: tuple[Proposal, ...]

    @property
    def stable(self) -> Stable:
        """The checkpoint from which the view starts."""
        return latest_stable(change for _, change in self.view_changes)

    def fields(self) -> Mapping[str, Any]:
        changes = [change for _, change in self.view_changes]
        return {
            "pbft.view": self.view,
            "pbft.signers": [signer for signer, _ in self.view_changes],
            "pbft.stable": self.stable.sequence,
            **prepared_fields([one for change in changes for one in change.prepared]),
            "pbft.new_sequences": [proposal.sequence for proposal in self.proposals],
            "pbft.new_digests": [proposal.digest for proposal in self.proposals],
        }


@dataclass(frozen=True, slots=True)
class Status(Named):
    """The status of a replica that makes no progress (thesis, 5.2).

    Attributes
    ----------
    active: whether it has entered the view.
    missing: the digests for which it lacks the request.
    """

    EVENT = "pbft.status"
    view: int
    active: bool
    executed: int
    missing: tuple[str, ...]

    def fields(self) -> Mapping[str, Any]:
        return {"pbft.view": self.view, "pbft.sequence": self.executed}


@dataclass(frozen=True, slots=True)
class State(Named):
    """A stable checkpoint with the state itself, for a replica behind it (4.3, end of 4.4)."""

    EVENT = "pbft.send_state"
    stable: Stable
    contents: Contents

    def fields(self) -> Mapping[str, Any]:
        return {"pbft.sequence": self.stable.sequence, "pbft.state": self.stable.state}


def prepared_fields(prepared: tuple[Prepared, ...] | list[Prepared]) -> dict[str, Any]:
    """The fields that record the prepared set in a view change."""
    proposals = [one.proposal for one in prepared]
    return {
        "pbft.prepared_views": [proposal.view for proposal in proposals],
        "pbft.prepared_sequences": [proposal.sequence for proposal in proposals],
        "pbft.prepared_digests": [proposal.digest for proposal in proposals],
    }


def latest_stable(messages: Iterable[ViewChange]) -> Stable:
    """min-s: the latest stable checkpoint in V, with its proof (4.4)."""
    return max((message.stable for message in messages), key=lambda stable: stable.sequence)
