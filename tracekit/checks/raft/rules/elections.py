"""Sections 5.1 and 5.2: terms and leader election."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import isin, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.raft.hearsay import known_leaders
from tracekit.checks.raft.rules.common import (
    ROLE,
    TERM,
    VOTE,
    raft_rule,
)
from tracekit.checks.raft.shown_votes import VOTES_ARRIVED, records_vote_messages, voted_by_states
from tracekit.checks.raft.state import Leaders
from tracekit.checks.raft.view import Raft
from tracekit.checks.raft.votes import Votes, may_have_voted, votes_in_responses
from tracekit.checks.rules.answers import YES, unless
from tracekit.checks.rules.rule import Finding, every, one
from tracekit.results import Violation
from tracekit.trace.schema import Kind


@raft_rule("raft.term-monotonic", "term", TERM, method="recorded terms in program order", reads=())
def term_monotonic(raft: Raft) -> Finding:
    """Figure 2: currentTerm increases monotonically."""
    term = raft.numbers(TERM)
    old = raft.before(raft.carry_forward(term, term >= 0))
    fell = np.flatnonzero((term >= 0) & (term < old)).tolist()

    def describe(at: int) -> Violation:
        name = raft.name(at)
        again = bool(raft.restart[at])
        return raft.violation(
            "term-decreased",
            f"{name} went back from term {old[at]} to term "
            f"{term[at]}{' at its restart' if again else ''}. "
            "A term must never decrease, even across a restart.",
            [
                (at - 1, f"in term {old[at]}"),
                (at, f"{'restarts ' if again else ''}in term {term[at]}"),
            ],
            facts={"process": name, "from": old[at], "to": term[at], "restart": again},
        )

    stated = np.flatnonzero(term >= 0)
    terms = raft.sections.count_distinct(term[stated], stated)
    compared = raft.sections.having((term >= 0) & (old >= 0))
    return Finding(int(terms[compared].sum()), fell, describe, lambda: fell, locate=np.array)


@raft_rule("raft.election-safety", "election", TERM, ROLE, method="leaders by term", reads=())
def election_safety(raft: Raft) -> Finding:
    """5.2: at most one leader can be elected in a given term."""

    def led(at: int, leader: int, term: int) -> str:
        is_own = leader == raft.process[at]
        return (
            f"leads term {term}"
            if is_own
            else f"knows {raft.names[leader]} as leader of term {term}"
        )

    def describe(leaders: Leaders) -> Violation:
        names = [raft.names[leader] for leader in leaders.process]
        term = leaders.term[0]
        if len(raft.time_rank):  # The last one to be elected broke the rule.
            leaders = leaders[order_by(raft.time_rank[leaders.at])]
        return raft.violation(
            "two-leaders-in-term",
            f"{listed(names)} {'both' if len(names) == 2 else 'all'} led term {term}. "
            "A term has at most one leader.",
            [
                (at, led(at, leader, term))
                for at, leader in zip(leaders.at, leaders.process, strict=True)
            ],
            facts={"term": term, "leaders": names},
            rivals=leaders.at,
        )

    known = known_leaders(raft)
    return one(
        "process",
        per=["group", "term"],
        of=known,
        describe=describe,
        examined=len(known),
        certain=known.stated,
        undecided=raft.leads_unknown_term,
        why=Statement(Why.FIELD_MISSING, "the term that it leads is not recorded (raft.term)"),
    )


@raft_rule("raft.one-vote-per-term", "vote", VOTE, method="votes by voter and term", reads=())
def one_vote_per_term(raft: Raft) -> Finding:
    """5.2: each server votes for at most one candidate in a given term.

    A candidate votes for itself.
    """
    own, unclear = raft.own_votes
    received = raft.received_votes
    votes = raft.votes + own + received

    def voted(at: int, voter: str, candidate: str, term: int) -> str:
        if at in own.at:
            return f"campaigns in term {term}, and so votes for itself"
        return (
            f"receives the vote of {voter} in term {term}"
            if at in received.at
            else f"votes for {candidate} in term {term}"
        )

    def describe(votes: Votes) -> Violation:
        votes = votes.by("at")
        first, second = votes.at[:2]
        term = votes.term[0]
        name = raft.names[votes.voter[0]]
        candidates = [raft.names[c] for c in votes.candidate]
        restarts = first + 1 + np.flatnonzero(raft.restart[first + 1 : second + 1])
        restarts = restarts[raft.process[restarts] == votes.voter[0]]
        forgot = (
            f" It restarted in between ({raft.event(restarts[0])}) and forgot its vote."
            if len(restarts)
            else ""
        )
        events = [
            (at, voted(at, name, c, term)) for at, c in zip(votes.at, candidates, strict=True)
        ]
        events[1:1] = [(at, raft.text(at)) for at in restarts[:1] if at != second]
        return raft.violation(
            "two-votes-in-term",
            f"{name} voted for {listed(candidates)} in term {term}. "
            f"A server may vote only once per term.{forgot}",
            events,
            facts={
                "process": name,
                "term": term,
                "candidates": candidates,
                "restarted": len(restarts) > 0,
            },
        )

    why = (
        "it is a candidate in a term in which it votes for another server, "
        "but it may only be asking for pre-votes"
    )
    return one(
        "candidate",
        per=["term", "voter"],
        of=votes,
        describe=describe,
        certain=votes.stated,
        undecided=unclear,
        why=Statement(
            Why.AMBIGUOUS, f"{why}, or be about to enter the next term (raft.role, raft.term)"
        ),
    )


@raft_rule("raft.leader-quorum", "election", ROLE, VOTE, reads=())
def leader_quorum(raft: Raft) -> Finding:
    """5.2: a candidate wins an election if it receives votes from a majority of the servers for the
    same term.
    """
    won = raft.leaders[raft.leaders.won].by("term")
    if raft.sections.agree(raft.sections.having(raft.leaders.at) & ~raft.sections.having(won.at)):
        return Finding(
            0,
            reasons=(
                Statement(
                    Why.EVENTS_MISSING, "every leader was already leading when its log began"
                ),
            ),
        )
    by_messages = records_vote_messages(raft)
    if by_messages:
        votes = raft.votes + votes_in_responses(raft, Kind.RECEIVE)
        voted = raft.past_votes.who_did(won, votes, "voter", "term", process="candidate")
        voted = unless(may_have_voted(raft, won), voted)
    else:
        voted = voted_by_states(raft, won, raft.votes)
    alone = ~won.among(raft.votes, "term", process="voter")  # A candidate votes for itself.
    voted[np.flatnonzero(alone), won.process[alone]] = YES

    def describe(case: int) -> Violation:
        at = won.at[case]
        term = won.term[case]
        group = raft.voters.at(won.at[case])
        voters = [v for v in group.members if voted[case, v] == YES]
        name = raft.name(at)
        names = [raft.names[v] for v in voters]
        elected = f"with votes only from {listed(names)}" if names else "without any votes"
        given = (raft.votes.term == term) & (raft.votes.candidate == won.process[case])
        given &= isin(raft.votes.voter, voters) & (raft.votes.at != at)
        return raft.violation(
            "leader-without-quorum",
            f"{name} became leader of term {term} {elected}; it needs {group.needs(raft.names)}.",
            [
                *((vote, f"votes for {name} in term {term}") for vote in raft.votes.at[given]),
                (at, f"leads term {term} with {count(len(names), 'vote')} of {len(group.members)}"),
            ],
            facts={"term": term, "leader": name, "votes": names, "needed": group.needed},
            missing=f"another server votes for {name} in term {term}"
            if len(names) + 1 == group.needed
            else "",
        )

    if by_messages:
        why = Statement(Why.EVENTS_MISSING, "the votes are not recorded")
        return raft.by_quorum(
            won, voted, raft.past_votes, describe, why, method="votes before each election"
        )
    if raft.voters.reason and raft.sections.any(won.at):
        return Finding(0, reasons=(raft.voters.reason,))
    answers = raft.unless_deferred(won.at, raft.voters.quorum(won.at, voted))
    why = Statement(
        Why.EVENTS_MISSING, "the votes are missing, follow the election, or name no known server"
    )
    rests_on = (*raft.voters.rests_on, VOTES_ARRIVED)
    return every(
        won, answers, describe, why, rests_on=rests_on, method="votes that the servers' states show"
    )
