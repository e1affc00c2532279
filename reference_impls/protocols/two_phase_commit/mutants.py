"""Mutants of two-phase commit, each with one rule broken."""

from reference_impls.protocols.commit_site import ABORT, COMMIT
from reference_impls.protocols.two_phase_commit.node import Transaction, TwoPhaseCommitNode
from reference_impls.runtime.faults import Ambush
from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.plan import Bug, by_name
from tracekit.protocols import Mutant


class CommitOnTimeout(TwoPhaseCommitNode):
    """Treats silence as a yes, and commits with the votes that have arrived."""

    def _on_votes_timeout(self, t: Transaction) -> None:
        self._decide(t, COMMIT, "nobody has voted no")


class ChangeVote(TwoPhaseCommitNode):
    """Votes afresh each time it is asked.

    The second time, it conflicts with the transaction's own locks.
    """

    def _vote_again(self, t: Transaction) -> None:
        if t.decision:
            super()._vote_again(t)
        else:
            self._vote(t, self.locks.conflict(t.keys))


class ForgetDecision(TwoPhaseCommitNode):
    """Announces its decision without ever logging it."""

    def _log_decision(self, t: Transaction) -> None:
        pass


class ForgetVote(TwoPhaseCommitNode):
    """Votes yes without logging it, so after a crash it believes that it has not voted."""

    def _log_vote(self, t: Transaction) -> None:
        pass


class HeuristicAbort(TwoPhaseCommitNode):
    """An uncertain participant that has waited too long aborts, to free its locks."""

    def _terminate(self, t: Transaction, name: str) -> None:
        if t.asked:
            self._adopt(t, ABORT, "commit.decide", reason="it has waited too long")
        else:
            super()._terminate(t, name)


class WaitForCoordinator(TwoPhaseCommitNode):
    """An uncertain participant waits for the decision and asks nobody."""

    def _terminate(self, t: Transaction, name: str) -> None:
        pass


class AbortAfterRetry(TwoPhaseCommitNode):
    """Aborts if it had to ask for votes again, although all of them eventually arrived."""

    def _all_voted_yes(self, t: Transaction) -> None:
        self._decide(t, COMMIT if t.asked == 1 else ABORT)


class WaitForVotes(TwoPhaseCommitNode):
    """The coordinator waits forever for a vote that was lost."""

    def _on_votes_timeout(self, t: Transaction) -> None:
        pass


DECISIONS = Ambush("commit.decide", chance=0.3, down_ns=150 * MILLISECOND, times=10)
"""Coordinators crash right after deciding."""
VOTES = Ambush("commit.vote_request", chance=0.1, down_ns=150 * MILLISECOND, times=20)
"""Participants crash right after voting."""

BUGS = by_name(
    Bug(
        Mutant(
            "commit-on-timeout",
            "commit is decided only if all have voted yes (AC3), and the coordinator aborts if a "
            "vote is missing (7.4)",
            "atomic-commit.validity",
        ),
        CommitOnTimeout,
        ("crash", "loss"),
    ),
    Bug(
        Mutant("change-vote", "a process votes only once (7.3)", "atomic-commit.one-vote"),
        ChangeVote,
        ("duplication", "loss"),
    ),
    Bug(
        Mutant(
            "forget-decision",
            "the commit record is in the log before the first COMMIT is sent (7.4), "
            "so that no decision is reversed (AC2)",
            "atomic-commit.irrevocable",
        ),
        ForgetDecision,
        ("loss",),
        (DECISIONS,),
    ),
    Bug(
        Mutant(
            "forget-vote",
            "the yes record is in the log before the vote is sent (7.4), "
            "so that the process eventually decides (AC5)",
            "atomic-commit.termination",
        ),
        ForgetVote,
        ("loss",),
        (VOTES,),
    ),
    Bug(
        Mutant(
            "heuristic-abort",
            "an uncertain process may not decide by itself (7.4), so that all reach the same "
            "decision (AC1)",
            "atomic-commit.agreement",
        ),
        HeuristicAbort,
        ("partition", "crash"),
    ),
    Bug(
        Mutant(
            "wait-for-coordinator",
            "an uncertain process asks the others when it times out (7.4), "
            "so that all eventually decide (AC5)",
            "atomic-commit.termination",
        ),
        WaitForCoordinator,
        ("loss", "partition"),
    ),
    Bug(
        Mutant(
            "faint-heart",
            "the decision is commit if all have voted yes and nothing fails (AC4)",
            "atomic-commit.commit-when-possible",
        ),
        AbortAfterRetry,
        ("reordering",),
    ),
    Bug(
        Mutant(
            "wait-for-votes",
            "a coordinator that times out while it waits for votes decides abort (7.4)",
            "progress",
        ),
        WaitForVotes,
        ("loss",),
    ),
)
"""The bugs, by mutant name."""
