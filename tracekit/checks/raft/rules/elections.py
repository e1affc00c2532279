"""Sections 5.1 and 5.2: terms and leader election."""

from __future__ import annotations

from functools import partial

import numpy as np

from tracekit.base.arrays import isin, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.raft.hearsay import known_leaders
from tracekit.checks.raft.observed import OBSERVED
from tracekit.checks.raft.rules.common import ROLE, TERM, VOTE, raft_rule
from tracekit.checks.raft.shown_votes import VOTES_ARRIVED, records_vote_messages, voted_by_states
from tracekit.checks.raft.state import Leaders
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import Votes, may_have_voted, votes_in_responses, without_aliases
from tracekit.checks.rules.answers import NO, YES, Answers, unless
from tracekit.checks.rules.rule import Finding, every, one
from tracekit.results import Violation
from tracekit.trace.schema import Kind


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
        describe=lambda at: _describe_lower_term(raft, at, previous_term[at], term[at]),
        certain=lambda: decreases,
        locate=np.array,
    )


def _describe_lower_term(raft: Raft, at: int, old: int, new: int) -> Violation:
    server = raft.name(at)
    restarted = bool(raft.restart[at])
    when = " at its restart" if restarted else ""
    begin = raft.begin[at]
    stated_at = begin + np.flatnonzero(raft.present(TERM)[begin:at])[-1]
    label = f"restarts in term {new}" if restarted else f"in term {new}"
    return raft.violation(
        "term-decreased",
        f"{server} went back from term {old} to term {new}{when}. "
        "A term must never decrease, even across a restart.",
        [(stated_at, f"in term {old}"), (at, label)],
        facts={"process": server, "from": old, "to": new, "restart": restarted},
    )


@raft_rule("raft.election-safety", "election", TERM, ROLE, method="leaders by term", reads=())
def election_safety(raft: Raft) -> Finding:
    """5.2: at most one leader can be elected in a given term."""
    leaders = known_leaders(raft)
    return one(
        "process",
        per=["group", "term"],
        of=leaders,
        describe=partial(_describe_two_leaders, raft),
        examined=len(leaders),
        certain=leaders.stated,
        undecided=raft.leads_unknown_term,
        why=Statement(Why.FIELD_MISSING, "the term that it leads is not recorded (raft.term)"),
    )


def _describe_two_leaders(raft: Raft, leaders: Leaders) -> Violation:
    names = [raft.names[leader] for leader in leaders.process]
    term = leaders.term[0]
    if len(raft.time_rank):  # The last one to be elected broke the rule.
        leaders = leaders[order_by(raft.time_rank[leaders.at])]

    events = []
    for at, leader in zip(leaders.at, leaders.process, strict=True):
        if leader == raft.process[at]:
            events.append((at, f"leads term {term}"))
        else:
            events.append((at, f"knows {raft.names[leader]} as leader of term {term}"))
    both_or_all = "both" if len(names) == 2 else "all"
    return raft.violation(
        "two-leaders-in-term",
        f"{listed(names)} {both_or_all} led term {term}. A term has at most one leader.",
        events,
        facts={"term": term, "leaders": names},
        rivals=leaders.at,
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
        describe=partial(_describe_two_votes, raft, own_votes, received_votes),
        certain=votes.stated,
        undecided=unclear_candidacies,
        why=why,
    )


def _describe_two_votes(
    raft: Raft, own_votes: Votes, received_votes: Votes, votes: Votes
) -> Violation:
    """Describes the `votes` of one server in one term."""
    votes = votes.by("at")
    term = votes.term[0]
    voter = raft.names[votes.voter[0]]
    candidates = [raft.names[candidate] for candidate in votes.candidate]

    events = []
    for at, candidate in zip(votes.at, candidates, strict=True):
        if at in own_votes.at:
            events.append((at, f"campaigns in term {term}, and so votes for itself"))
        elif at in received_votes.at:
            events.append((at, f"receives the vote of {voter} in term {term}"))
        else:
            events.append((at, f"votes for {candidate} in term {term}"))
    summary = (
        f"{voter} voted for {listed(candidates)} in term {term}. "
        "A server may vote only once per term."
    )

    first, second = votes.at[:2]
    restarts = first + 1 + np.flatnonzero(raft.restart[first + 1 : second + 1])
    restarts = restarts[raft.process[restarts] == votes.voter[0]]
    restarted = len(restarts) > 0
    if restarted:
        restart = restarts[0]
        summary += f" It restarted in between ({raft.event(restart)}) and forgot its vote."
        if restart != second:
            events.insert(1, (restart, raft.text(restart)))

    facts = {"process": voter, "term": term, "candidates": candidates, "restarted": restarted}
    return raft.violation("two-votes-in-term", summary, events, facts=facts)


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

    # Shape (winners, names): who had voted for each winner.
    by_messages = records_vote_messages(raft) and raft.may_follow_messages
    if by_messages:
        votes = raft.votes + votes_in_responses(raft, Kind.RECEIVE)
        voted = raft.past_votes.who_did(winners, votes, "voter", "term", process="candidate")
        voted = unless(may_have_voted(raft, winners), voted)
    else:
        voted = voted_by_states(raft, winners, raft.votes + raft.received_votes)

    # A candidate with no recorded vote in its term voted for itself.
    has_no_vote = ~winners.among(raft.votes, "term", process="voter")
    voted[np.flatnonzero(has_no_vote), winners.process[has_no_vote]] = YES

    def describe(case: int) -> Violation:
        return _describe_too_few_votes(raft, winners[[case]], voted[case])

    if by_messages:
        why = Statement(Why.EVENTS_MISSING, "the votes are not recorded")
        method = "votes before each election"
        return raft.by_quorum(winners, voted, raft.past_votes, describe, why, method=method)

    if raft.voters.reason and sections.any(winners.at):
        return Finding(0, reasons=(raft.voters.reason,))
    answers = raft.unless_deferred(winners.at, raft.voters.quorum(winners.at, voted))
    why = Statement(
        Why.EVENTS_MISSING, "the votes are missing, follow the election, or name no known server"
    )
    has_all_votes = raft.gaps.declared_complete and "raft.vote" in raft.trace.whole
    if raft.logging.omits_events and not has_all_votes and (answers == NO).any():
        answers = unless(True, answers)
        sentence = "the leader has too few votes, unless some are in lines that are not described"
        why = Statement(Why.EVENTS_MISSING, sentence, excusable=False)
    rests_on = (*raft.voters.rests_on, VOTES_ARRIVED)
    method = "votes that the servers' states show"
    return every(winners, answers, describe, why, rests_on=rests_on, method=method)


def _describe_too_few_votes(raft: Raft, winner: Leaders, voted: Answers) -> Violation:
    at = winner.at[0]
    term = winner.term[0]
    leader = raft.name(at)
    configuration = raft.voters.at(at)
    voters = [member for member in configuration.members if voted[member] == YES]
    names = [raft.names[voter] for voter in voters]

    votes = raft.votes
    for_winner = (votes.term == term) & (votes.candidate == winner.process[0])
    shown = for_winner & isin(votes.voter, voters) & (votes.at != at)
    events = [(vote, f"votes for {leader} in term {term}") for vote in votes.at[shown]]
    tally = f"{count(len(names), 'vote')} of {len(configuration.members)}"
    events.append((at, f"leads term {term} with {tally}"))

    how = f"with votes only from {listed(names)}" if names else "without any votes"
    one_short = len(names) + 1 == configuration.needed
    summary = (
        f"{leader} became leader of term {term} {how}; it needs {configuration.needs(raft.names)}."
    )
    if raft.flags(OBSERVED)[at] and not raft.first[at] and raft.leads[at - 1]:
        summary += f" It left term {raft.term[at - 1]} without stepping down."
    return raft.violation(
        "leader-without-quorum",
        summary,
        events,
        facts={"term": term, "leader": leader, "votes": names, "needed": configuration.needed},
        missing=f"another server votes for {leader} in term {term}" if one_short else "",
    )
