"""Which value the acceptors leave to a proposal: P2c of Lamport 2001, 2.2.

Acceptances may be missing from a recording, and proposals with them. One could leave a proposal its value only if it
had that value itself, under a ballot in between. So a proposal certainly breaks the rule where every quorum includes an
acceptor that accepted another value, and no ballot that may carry this one lies between these acceptances. Under a
later ballot, the same rule would have been broken before.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.paxos.steps import Acceptors, Steps
from tracekit.rules.answers import MAYBE, NO, YES, Answers


@immutable
class Choices:
    """Proposals, and what acceptors had accepted under lower ballots.

    Attributes
    ----------
    answers: whether some quorum leaves each proposal its value.
    votes: acceptances by instance and ballot.
    binding: shape (proposals, acceptors): numbers of those votes that leave a proposal another value; -1: none.
    """

    answers: Answers
    votes: Steps
    binding: Int64


def choices(proposals: Steps, votes: Steps, group: Acceptors, absent: int) -> Choices:
    """Judges distinct proposals, by instance, ballot and value. O(proposals x acceptors), and sorting the votes.

    votes: distinct ones of the group's members, by instance, ballot, process and value.
    absent: of how many acceptors nothing is recorded.
    """
    ballots = votes.per("instance", "ballot")
    votes, lower = ballots.facts, ballots.facts[ballots.bounds[:-1]]
    last = np.full((len(ballots) + 1, len(group.members)), -1)  # of each acceptor up to each ballot; behind them, none
    last[ballots.of, np.searchsorted(group.members, votes.process)] = np.arange(len(votes))
    last[:-1] = np.maximum.accumulate(last[:-1], axis=0)
    alike = votes.per("instance", "ballot", "process")
    first, values = np.append(alike.bounds[alike.of], -1), np.append(votes.value, -1)

    def held(rows: Int64, cases: Steps) -> tuple[Int64, Int64, Int64]:
        """The last votes for each case's instance up to some ballot, and their ballots and values.

        Who accepted several values under one ballot is bound by one that is not the case's.
        """
        found = np.where(last[rows] >= np.searchsorted(votes.instance, cases.instance)[:, None], last[rows], -1)
        found = np.where(values[found] == cases.value[:, None], first[found], found)
        return found, np.append(votes.ballot, -1)[found], values[found]

    since = _known_since(proposals, lower)
    closed = (held(np.arange(len(lower)), lower)[1] >= since[:-1, None]).sum(axis=1) >= group.blocking
    keys = (lower + proposals).codes("instance", "ballot")
    below = np.searchsorted(keys[: len(lower)], keys[len(lower) :]) - 1
    value = proposals.value[:, None]

    found, ballot, other = held(below, proposals)
    highest = np.where(other == value, ballot, -1).max(axis=1, initial=-1)[:, None]
    bound = (found >= 0) & (other != value) & (ballot >= highest)
    left = bound.sum(axis=1) + absent < group.blocking

    whole = np.append(np.maximum.accumulate(np.where(closed, np.arange(len(lower)), -1)), -1)[below]
    found, ballot, other = held(whole, proposals)
    again = np.maximum(since[whole], _before_with_same_value(proposals))[:, None]
    bound = (other >= 0) & (other != value) & (ballot >= again)
    broken = bound.sum(axis=1) >= group.blocking
    return Choices(np.where(broken, NO, np.where(left, YES, MAYBE)), votes, np.where(bound, found, -1))


def _known_since(proposals: Steps, ballots: Steps) -> Int64:
    """From which ballot on, up to each of some, it is known of every number which value it carries."""
    known = proposals.first("instance", "ballot")
    new = np.append(True, (np.diff(known.instance) != 0) | (np.diff(known.ballot) != 1))[: len(known)]
    start = known.ballot[np.maximum.accumulate(np.where(new, np.arange(len(known)), 0))]
    since = np.full(len(ballots) + 1, np.iinfo(np.int64).max)
    which, of = ballots.join(known, "instance", "ballot")
    since[which] = start[of]
    return since


def _before_with_same_value(proposals: Steps) -> Int64:
    """The highest lower ballot of a proposal of the same value; -1: none."""
    order = order_by(proposals.instance, proposals.value, proposals.ballot)
    same = (np.diff(proposals.instance[order]) == 0) & (np.diff(proposals.value[order]) == 0)
    before = np.full(len(proposals), -1)
    before[order[1:][same]] = proposals.ballot[order[:-1][same]]
    return before
