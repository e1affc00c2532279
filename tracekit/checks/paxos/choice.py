"""Which values the acceptors allow a proposal to have: P2c of Lamport 2001, 2.2.

A recording may lack acceptances and their proposals. A missing one can justify a proposal only if
it had the same value, under a ballot in between. So a proposal certainly breaks the rule if every
quorum includes an acceptor that accepted another value, and no ballot that may carry the proposal's
value lies among those acceptances. If the value had appeared under a later ballot, that earlier
proposal would have broken the same rule.
"""

import numpy as np

from tracekit.base.arrays import Int64, concat, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.paxos.steps import Acceptors, PaxosSteps
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers


@immutable
class Choices:
    """Proposals, judged by what the acceptors had accepted under lower ballots.

    Attributes
    ----------
    answers: whether some quorum allows each proposal's value.
    votes: the acceptances, sorted by instance and ballot.
    binding: shape (proposals, acceptors): the row in `votes` that binds a proposal to another
        value; -1 if none.
    """

    answers: Answers
    votes: PaxosSteps
    binding: Int64


def judge_proposals(
    proposals: PaxosSteps, votes: PaxosSteps, acceptors: Acceptors, absent: int
) -> Choices:
    """Judges proposals that are distinct in instance, ballot and value.

    O(proposals x acceptors), plus sorting.

    votes: the acceptances of the named acceptors, distinct in instance, ballot, process and value.
    absent: how many acceptors have no recorded events.
    """
    history = _VotingHistory(votes, acceptors)
    ballots = history.ballots
    value = proposals.value[:, None]

    # A ballot is closed if every quorum has a vote in the run of known ballots that leads up to it.
    known_since = _known_since(proposals, ballots)
    all_ballots = np.arange(len(ballots))
    _, voted_in, _ = history.last_votes(all_ballots, ballots)
    is_closed = (voted_in >= known_since[:-1, None]).sum(axis=1) >= acceptors.blocking

    # A proposal is allowed if some quorum has no other value above its last vote for this one.
    keys = (ballots + proposals).codes("instance", "ballot")
    next_lower = np.searchsorted(keys[: len(ballots)], keys[len(ballots) :]) - 1
    vote, voted_in, voted_for = history.last_votes(next_lower, proposals)
    last_for_value = np.where(voted_for == value, voted_in, -1).max(axis=1, initial=-1)
    may_object = (vote >= 0) & (voted_for != value) & (voted_in >= last_for_value[:, None])
    allowed = may_object.sum(axis=1) + absent < acceptors.blocking

    # It is forbidden if every quorum has another value above all ballots that may carry this one.
    last_closed = np.maximum.accumulate(np.where(is_closed, all_ballots, -1))
    closed_below = concat(last_closed, -1)[next_lower]
    vote, voted_in, voted_for = history.last_votes(closed_below, proposals)
    binding_from = np.maximum(known_since[closed_below], _before_with_same_value(proposals))
    objects = (voted_for >= 0) & (voted_for != value) & (voted_in >= binding_from[:, None])
    forbidden = objects.sum(axis=1) >= acceptors.blocking

    answers = np.where(allowed, YES, MAYBE)
    answers[forbidden] = NO
    return Choices(answers, history.votes, np.where(objects, vote, -1))


class _VotingHistory:
    """What each acceptor had accepted up to each ballot.

    Attributes
    ----------
    votes: the acceptances, sorted by instance and ballot.
    ballots: the first of the votes in each ballot.
    """

    def __init__(self, votes: PaxosSteps, acceptors: Acceptors) -> None:
        by_ballot = votes.per("instance", "ballot")
        votes = by_ballot.facts
        self.votes = votes
        self.ballots = votes[by_ballot.bounds[:-1]]

        # Each array has an extra entry at its end, so that row -1 gives -1.
        last_vote = np.full((len(by_ballot) + 1, len(acceptors.members)), -1)
        acceptor = np.searchsorted(acceptors.members, votes.process)
        last_vote[by_ballot.of, acceptor] = np.arange(len(votes))
        last_vote[:-1] = np.maximum.accumulate(last_vote[:-1], axis=0)
        self._last_vote = last_vote
        by_acceptor = votes.per("instance", "ballot", "process")
        self._first_in_ballot = concat(by_acceptor.bounds[by_acceptor.of], -1)
        self._ballot = concat(votes.ballot, -1)
        self._value = concat(votes.value, -1)

    def last_votes(self, up_to: Int64, cases: PaxosSteps) -> tuple[Int64, Int64, Int64]:
        """Each acceptor's last vote in each case's instance, up to a row of `ballots`.

        Returns its row in `votes`, its ballot and its value, each with shape (cases, acceptors).
        """
        vote = self._last_vote[up_to]
        instance_start = np.searchsorted(self.votes.instance, cases.instance)
        vote = np.where(vote >= instance_start[:, None], vote, -1)
        # An acceptor that accepted several values under one ballot is bound by one that differs
        # from the case's.
        agrees = self._value[vote] == cases.value[:, None]
        vote = np.where(agrees, self._first_in_ballot[vote], vote)
        return vote, self._ballot[vote], self._value[vote]


def _known_since(proposals: PaxosSteps, ballots: PaxosSteps) -> Int64:
    """For each ballot, the start of the unbroken run of ballots with known values up to it."""
    known = proposals.first("instance", "ballot")
    follows_gap = (np.diff(known.instance) != 0) | (np.diff(known.ballot) != 1)
    starts_run = concat(True, follows_gap)[: len(known)]
    run_start = np.maximum.accumulate(np.where(starts_run, np.arange(len(known)), 0))

    since = np.full(len(ballots) + 1, np.iinfo(np.int64).max)
    ballot, proposal = ballots.join(known, "instance", "ballot")
    since[ballot] = known.ballot[run_start[proposal]]
    return since


def _before_with_same_value(proposals: PaxosSteps) -> Int64:
    """For each proposal, the highest lower ballot that proposed the same value; -1 if none."""
    order = order_by(proposals.instance, proposals.value, proposals.ballot)
    same = (np.diff(proposals.instance[order]) == 0) & (np.diff(proposals.value[order]) == 0)
    before = np.full(len(proposals), -1)
    before[order[1:][same]] = proposals.ballot[order[:-1][same]]
    return before
