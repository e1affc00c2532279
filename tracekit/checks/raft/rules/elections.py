"""Checks that a term has at most one leader (sections 5.1 and 5.2 of the Raft paper).

A server never returns to an earlier term (`term_monotonic`), and votes once in each
(`one_vote_per_term`). A leader needs a majority (`leader_quorum`), and any two majorities share a
server. So no term has two leaders (`election_safety`). In a cluster of three::

    n2 votes for n1 in term 4, and n1 leads it
    n2 restarts, and votes for n3 in term 4     breaks one_vote_per_term
    n3 leads term 4                             breaks election_safety
"""

from functools import partial

import numpy as np

from tracekit.base.statements import Statement, Why
from tracekit.checks.raft.hearsay import known_leaders
from tracekit.checks.raft.rules import evidence, violations
from tracekit.checks.raft.rules.common import ROLE, TERM, VOTE, raft_rule
from tracekit.checks.raft.shown_votes import VOTES_ARRIVED, records_vote_messages
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import without_aliases
from tracekit.checks.rules.rule import Finding, every, one
from tracekit.results import Violation


@raft_rule("raft.term-monotonic", "term", TERM, method="recorded terms in program order", reads=())
def term_monotonic(raft: Raft) -> Finding:
    """Figure 2: currentTerm increases monotonically."""
    term = raft.numbers(TERM)
    has_term = term >= 0
    previous_term = raft.before(raft.carry_forward(term, has_term))
    decreases = np.flatnonzero(has_term & (term < previous_term)).tolist()

    stated = np.flatnonzero(has_term)
    terms_per_group = raft.sections.count_distinct(term[stated], stated)
    is_compared = raft.sections.having(has_term & (previous_term >= 0))
    return Finding(
        examined=int(terms_per_group[is_compared].sum()),
        broken=decreases,
        describe=lambda at: violations.describe_lower_term(raft, at, previous_term[at], term[at]),
        certain=lambda: decreases,
        locate=np.array,
    )


@raft_rule("raft.election-safety", "election", TERM, ROLE, method="leaders by term", reads=())
def election_safety(raft: Raft) -> Finding:
    """5.2: at most one leader can be elected in a given term."""
    leaders = known_leaders(raft)
    return one(
        "process",
        per=["group", "term"],
        of=leaders,
        describe=partial(violations.describe_two_leaders, raft),
        examined=len(leaders),
        certain=leaders.stated,
        undecided=raft.leads_unknown_term,
        why=Statement(Why.FIELD_MISSING, "the term that it leads is not recorded (raft.term)"),
    )


@raft_rule("raft.one-vote-per-term", "vote", VOTE, method="votes by voter and term", reads=())
def one_vote_per_term(raft: Raft) -> Finding:
    """5.2: each server votes for at most one candidate in a given term.

    A candidate votes for itself.
    """
    own_votes, unclear_candidacies = raft.own_votes
    received_votes = raft.received_votes
    votes = without_aliases(raft, raft.votes, received_votes) + own_votes + received_votes
    why = Statement(
        Why.AMBIGUOUS,
        "it is a candidate in a term in which it votes for another server, "
        "but it may only be asking for pre-votes, have stopped before it saved its own vote, "
        "or be about to enter the next term (raft.role, raft.term)",
    )
    return one(
        "candidate",
        per=["term", "voter"],
        of=votes,
        describe=partial(violations.describe_two_votes, raft, own_votes, received_votes),
        certain=votes.stated,
        undecided=unclear_candidacies,
        why=why,
    )


@raft_rule("raft.leader-quorum", "election", ROLE, VOTE, reads=())
def leader_quorum(raft: Raft) -> Finding:
    """5.2: a candidate wins an election if it receives votes from a majority of the servers for the
    same term.
    """
    sections = raft.sections
    winners = raft.leaders[raft.leaders.won].by("term")
    if sections.agree(sections.having(raft.leaders.at) & ~sections.having(winners.at)):
        why = Statement(Why.EVENTS_MISSING, "every leader was already leading when its log began")
        return Finding(0, reasons=(why,))

    by_messages = records_vote_messages(raft) and raft.may_follow_messages
    voted = evidence.who_voted(raft, winners, by_messages=by_messages)

    def describe(case: int) -> Violation:
        return violations.describe_too_few_votes(raft, winners[[case]], voted[case])

    if by_messages:
        why = Statement(Why.EVENTS_MISSING, "the votes are not recorded")
        method = "votes before each election"
        return raft.by_quorum(winners, voted, raft.past_votes, describe, why, method=method)

    if raft.voters.reason and sections.any(winners.at):
        return Finding(0, reasons=(raft.voters.reason,))
    has_quorum = raft.voters.quorum(winners.at, voted)
    answers, why = evidence.allow_for_unseen_votes(raft, winners, has_quorum)
    rests_on = (*raft.voters.rests_on, VOTES_ARRIVED)
    method = "votes that the servers' states show"
    return every(winners, answers, describe, why, rests_on=rests_on, method=method)
