"""Which values the acceptors allow a proposal to have: P2c of Lamport 2001, 2.2.

A recording may lack acceptances and their proposals. A missing one can justify a proposal only if
it had the same value, under a ballot in between. So a proposal certainly breaks the rule if every
quorum includes an acceptor that accepted another value, and no ballot that may carry the proposal's
value lies among those acceptances. If the value had appeared under a later ballot, that earlier
proposal would have broken the same rule.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Int64, order_by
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
    proposals: PaxosSteps, votes: PaxosSteps, group: Acceptors, absent: int
) -> Choices:
    """Judges proposals that are distinct in instance, ballot and value.

    O(proposals x acceptors), plus sorting.

    votes: the acceptances of the group's members, distinct in instance, ballot, process and value.
    absent: how many acceptors have no recorded events.
    """
    ballots = votes.per("instance", "ballot")
    votes = ballots.facts
    lower = ballots.facts[ballots.bounds[:-1]]
    # Each acceptor's last vote up to each ballot.
    last = np.full((len(ballots) + 1, len(group.members)), -1)
    last[ballots.of, np.searchsorted(group.members, votes.process)] = np.arange(len(votes))
    last[:-1] = np.maximum.accumulate(last[:-1], axis=0)
    alike = votes.per("instance", "ballot", "process")
    first = np.append(alike.bounds[alike.of], -1)
    values = np.append(votes.value, -1)

    def last_votes(rows: Int64, cases: PaxosSteps) -> tuple[Int64, Int64, Int64]:
        """Each acceptor's last vote in each case's instance up to the ballot in `rows`, with its
        ballot and value.

        An acceptor that accepted several values under one ballot is bound by one that differs from
        the case's.
        """
        vote = np.where(
            last[rows] >= np.searchsorted(votes.instance, cases.instance)[:, None], last[rows], -1
        )
        vote = np.where(values[vote] == cases.value[:, None], first[vote], vote)
        return vote, np.append(votes.ballot, -1)[vote], values[vote]

    since = _known_since(proposals, lower)
    closed = (last_votes(np.arange(len(lower)), lower)[1] >= since[:-1, None]).sum(
        axis=1
    ) >= group.blocking
    keys = (lower + proposals).codes("instance", "ballot")
    below = np.searchsorted(keys[: len(lower)], keys[len(lower) :]) - 1
    value = proposals.value[:, None]

    vote, ballot, other = last_votes(below, proposals)
    highest = np.where(other == value, ballot, -1).max(axis=1, initial=-1)[:, None]
    bound = (vote >= 0) & (other != value) & (ballot >= highest)
    allowed = bound.sum(axis=1) + absent < group.blocking

    whole = np.append(np.maximum.accumulate(np.where(closed, np.arange(len(lower)), -1)), -1)[below]
    vote, ballot, other = last_votes(whole, proposals)
    again = np.maximum(since[whole], _before_with_same_value(proposals))[:, None]
    bound = (other >= 0) & (other != value) & (ballot >= again)
    broken = bound.sum(axis=1) >= group.blocking
    return Choices(
        np.where(broken, NO, np.where(allowed, YES, MAYBE)), votes, np.where(bound, vote, -1)
    )


def _known_since(proposals: PaxosSteps, ballots: PaxosSteps) -> Int64:
    """For each ballot, the start of the unbroken run of ballots up to it whose values are all
    known.
    """
    known = proposals.first("instance", "ballot")
    new = np.append(True, (np.diff(known.instance) != 0) | (np.diff(known.ballot) != 1))[
        : len(known)
    ]
    start = known.ballot[np.maximum.accumulate(np.where(new, np.arange(len(known)), 0))]
    since = np.full(len(ballots) + 1, np.iinfo(np.int64).max)
    which, of = ballots.join(known, "instance", "ballot")
    since[which] = start[of]
    return since


def _before_with_same_value(proposals: PaxosSteps) -> Int64:
    """For each proposal, the highest lower ballot that proposed the same value; -1 if none."""
    order = order_by(proposals.instance, proposals.value, proposals.ballot)
    same = (np.diff(proposals.instance[order]) == 0) & (np.diff(proposals.value[order]) == 0)
    before = np.full(len(proposals), -1)
    before[order[1:][same]] = proposals.ballot[order[:-1][same]]
    return before
