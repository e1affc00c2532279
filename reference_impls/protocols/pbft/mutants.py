"""Mutants of PBFT, each with one rule broken.

Faults and Byzantine replicas expose a bug, but never force it.
"""

from collections.abc import Iterable

from reference_impls.protocols.multi_paxos.machine import NO_OP
from reference_impls.protocols.pbft.messages import NewView, Proposal, Request, ViewChange
from reference_impls.protocols.pbft.node import PbftNode
from reference_impls.runtime.effects import Persist
from reference_impls.runtime.faults import Ambush
from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.plan import Bug, by_name
from tracekit.protocols import Mutant


class SmallQuorum(PbftNode):
    """Uses quorums that are one replica too small."""

    def _quorum(self) -> int:
        return super()._quorum() - 1


class CountTwice(PbftNode):
    """Counts messages instead of distinct senders."""

    def _distinct(self, signers: Iterable[str]) -> tuple[str, ...]:
        return tuple(signers)


class TrustDigest(PbftNode):
    """Trusts the primary that the digest matches the request."""

    def _is_digest(self, digest: str, request: Request) -> bool:
        return True


class TrustPrimary(PbftNode):
    """Trusts the primary that the client requested the operation."""

    def _is_signed(self, request: Request) -> bool:
        return True


class AcceptSecond(PbftNode):
    """Accepts a second pre-prepare for the same sequence number."""

    def _is_free(self, proposal: Proposal) -> bool:
        return self._is_open(proposal.sequence) and self.accepted.get(proposal.sequence) != proposal


class ExecuteEarly(PbftNode):
    """Executes a request when it is prepared at two replicas."""

    def _commits_needed(self) -> int:
        return 2


class DropPrepared(PbftNode):
    """Starts a new view without the requests that were prepared in earlier ones."""

    def _carried_over(self, view: int, messages: Iterable[ViewChange]) -> tuple[Proposal, ...]:
        return tuple(
            proposal._replace(digest=NO_OP) for proposal in super()._carried_over(view, messages)
        )


class StableAlone(PbftNode):
    """Considers its own checkpoint stable without a proof."""

    def _proof_needed(self) -> int:
        return 1


class AnnounceEarly(PbftNode):
    """Sends a new view before it persists the view's proposals."""

    def _announce(self, message: NewView) -> None:
        self._send_all(message)
        self._effects.append(Persist({"view": (message.view, message)}))
        self._enter(message)
        for proposal in message.proposals:
            self._effects.append(Persist(self._cells_of([proposal])))


PRIMARIES = Ambush(
    "pbft.prepare", chance=0.02, down_ns=400 * MILLISECOND, times=6, fault="partition"
)
"""Replicas are partitioned while requests are being prepared."""

BUGS = by_name(
    Bug(
        Mutant(
            "small-quorum",
            "a request is prepared with a pre-prepare and 2f matching prepares (4.2)",
            "pbft.prepared-certificate",
        ),
        SmallQuorum,
    ),
    Bug(
        Mutant(
            "count-twice",
            "the messages of a certificate are from different replicas (4.2)",
            "pbft.prepared-certificate",
        ),
        CountTwice,
        ("duplication", "loss"),
    ),
    Bug(
        Mutant(
            "execute-early",
            "a request is executed only after commits from 2f + 1 replicas (4.2)",
            "pbft.committed-certificate",
        ),
        ExecuteEarly,
    ),
    Bug(
        Mutant(
            "trust-digest",
            "a backup accepts a pre-prepare only if its digest matches the request (4.2)",
            "pbft.agreement",
        ),
        TrustDigest,
        (),
        settings={"byzantine": "wrong-digest"},
    ),
    Bug(
        Mutant(
            "trust-primary",
            "a backup accepts a pre-prepare only if the client has signed the request (4.2)",
            "pbft.validity",
        ),
        TrustPrimary,
        (),
        settings={"byzantine": "forge"},
    ),
    Bug(
        Mutant(
            "accept-second",
            "a backup accepts one pre-prepare for a view and a sequence number (4.2)",
            "pbft.equivocation",
        ),
        AcceptSecond,
        ("loss",),
        settings={"byzantine": "equivocate"},
    ),
    Bug(
        Mutant(
            "drop-prepared",
            "a new view carries over what was prepared before (4.4)",
            "pbft.view-change",
        ),
        DropPrepared,
        ("loss",),
        (PRIMARIES,),
    ),
    Bug(
        Mutant(
            "stable-alone",
            "a checkpoint is stable only after checkpoint messages from 2f + 1 replicas (4.3)",
            "pbft.checkpoint",
        ),
        StableAlone,
    ),
    Bug(
        Mutant(
            "announce-early",
            "a new primary assigns each sequence number once, even if it restarts (4.2, 4.4)",
            "pbft.equivocation",
        ),
        AnnounceEarly,
        ("mid-step-crash",),
        (PRIMARIES,),
    ),
)
"""The bugs, by mutant name."""
