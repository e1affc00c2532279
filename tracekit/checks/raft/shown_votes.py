"""Votes in a run that records no vote messages, so that only the servers' states show them.

Other messages say nothing about when a vote reached its candidate. So a vote counts towards a
quorum unless the recording puts it after the election.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.raft.observed import (
    OBSERVED,
    is_seen_through_election,
    may_have_died_unobserved,
)
from tracekit.checks.raft.state import Leaders, ServerStates
from tracekit.checks.raft.votes import REQUEST, RESPONSE, Votes, ends_unable_to_vote, may_have_voted
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.trace.schema import Kind

VOTES_ARRIVED = Statement(
    Assumed.ORDER,
    "a vote that a server's state shows counts as received (no vote messages are recorded)",
)


def records_vote_messages(raft: ServerStates) -> bool:
    """Whether the run records a response to a vote request, or the receipt of such a request."""

    def are_vote_messages(view: ServerStates) -> Bool:
        return view.named(RESPONSE) | (view.named(REQUEST) & view.kind(Kind.RECEIVE))

    if raft.sample is not None and are_vote_messages(raft.sample).any():
        return True
    return raft.sections.any(are_vote_messages(raft))


def voted_by_states(raft: ServerStates, won: Leaders, votes: Votes) -> Answers:
    """Shape (elections, names): whether each server had voted for the winner."""
    is_unrecorded = may_have_voted(raft, won) | ~_is_seen_long_enough(raft, won)
    if OBSERVED in raft.trace:
        is_unrecorded &= ~is_seen_through_election(raft, won.at)
        is_unrecorded |= may_have_died_unobserved(raft, won.at)
    if raft.logging.logs_alike:
        is_unrecorded &= ~_have_no_vote_left(raft, won, votes)
    voted = np.where(is_unrecorded | _voted_for_alias(raft, won, votes), MAYBE, NO)
    election, vote = won.join(votes, "term", process="candidate")
    shown = _is_in_time(raft, votes.at[vote], won.at[election])
    if raft.logging.prints_apart:  # A voter may print its line after it has responded.
        shown = np.maximum(shown, MAYBE)
    # It voted for itself when it began to campaign.
    shown[votes.voter[vote] == won.process[election]] = YES
    np.maximum.at(voted, (election, votes.voter[vote]), shown)
    return voted


def _have_no_vote_left(raft: ServerStates, won: Leaders, votes: Votes) -> Bool:
    """Shape (elections, names): who has a recorded vote in that term, or records all its votes."""
    is_complete = raft.gaps.declared_complete and not raft.trace.has_other_parts
    have_none = np.full((len(won), len(raft.names)), is_complete)
    election, vote = won.join(votes, "term")
    have_none[election, votes.voter[vote]] = True
    return have_none


def _voted_for_alias(raft: ServerStates, won: Leaders, votes: Votes) -> Bool:
    """Shape (elections, names): who voted in that term for a possible alias of the winner.

    An example of an alias is the winner's id.
    """
    has_log = raft.shows(raft.first)
    for_strangers = votes[~has_log[votes.candidate]]
    is_called_by_name = won.among(votes[votes.voter != votes.candidate], process="candidate")
    by_group = replace(for_strangers, voter=raft.section_of_name[for_strangers.voter])
    election, vote = won.join(by_group, "term", group="voter")
    voted = np.zeros((len(won), len(raft.names)), np.bool_)
    voted[election, for_strangers.voter[vote]] = True
    voted[is_called_by_name] = False
    return voted


def _is_seen_long_enough(raft: ServerStates, won: Leaders) -> Bool:
    """Shape (elections, names): whose log goes on long enough to show its vote.

    The vote, if it came in time, would not lie beyond the last line that is here.

    Logs that nothing orders may cover different periods, and a part of a run ends where it was cut.
    """
    is_ordered = raft.one_recorder or raft.sections.any(raft.execution.messages.send_of >= 0)
    if is_ordered and not raft.trace.has_other_parts:
        return np.ones((len(won), len(raft.names)), np.bool_)
    goes_past = raft.assumed_whole.goes_past(np.arange(len(raft.names)), won.at[:, None])
    return goes_past | ends_unable_to_vote(raft, won)


def _is_in_time(raft: ServerStates, vote: Int64, election: Int64) -> Answers:
    """Whether each vote was cast before its election, given the event that first shows it."""
    is_late = _follows(raft, vote, election)
    # Unless the line is the vote itself, that was cast at some time since the last line that showed
    # the server's vote.
    last_shown = raft.carry_forward(np.arange(len(raft.rows)), raft.present("raft.vote"))
    previous = raft.before(last_shown)[vote]
    was_late_before = (previous >= 0) & _follows(raft, previous, election)
    is_surely_late = is_late & (_is_cast_there(raft, vote, election) | was_late_before)
    if not len(raft.time_rank):
        is_late |= _has_later_timestamp(raft, vote, election)
    return np.where(is_surely_late, NO, np.where(is_late, MAYBE, YES))


def _is_cast_there(raft: ServerStates, vote: Int64, election: Int64) -> Bool:
    """Whether each vote is logged as it is cast, and not by a later report of the server's state.

    States may be polled if the election has no event of its own, or if the voter ever repeats an
    unchanged state. A part of a run may lack those repeats.
    """
    if raft.trace.has_other_parts:
        return np.zeros(len(vote), np.bool_)
    shows_vote = raft.kind(Kind.INTERNAL) & raft.present("raft.vote")
    is_unchanged = (raft.vote == raft.before(raft.vote)) & (raft.term == raft.before(raft.term))
    is_polled = raft.shows((shows_vote & is_unchanged) | raft.flags(OBSERVED))
    is_cast: Bool = (
        shows_vote[vote]
        & ~is_polled[raft.process[vote]]
        & raft.named("raft.become_leader")[election]
    )
    return is_cast


def _follows(raft: ServerStates, later: Int64, earlier: Int64) -> Bool:
    """Whether each event is known to follow its counterpart, by messages or by one clock."""
    follows: Bool = raft.execution.happens_before.surely_precedes(
        raft.rows[earlier], raft.rows[later]
    )
    if len(raft.time_rank):
        follows |= raft.time_rank[earlier] < raft.time_rank[later]
    return follows


def _has_later_timestamp(raft: ServerStates, later: Int64, earlier: Int64) -> Bool:
    """The servers' clocks may differ, so this prevents a pass but proves no violation."""
    time = raft.trace.get("time_ns")
    if time is None or time.texts is not None:
        return np.zeros(len(later), np.bool_)
    first = raft.rows[earlier]
    second = raft.rows[later]
    is_later: Bool = time.has(first) & time.has(second) & (time.array[second] > time.array[first])
    is_later &= raft.process[later] != raft.process[earlier]
    return is_later
