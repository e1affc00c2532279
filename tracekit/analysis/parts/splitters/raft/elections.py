"""Hands on the leaders of the last few terms, and what each server did in its own last few."""

import numpy as np

from tracekit.analysis.parts.splitter import first_of_each, last_of_each
from tracekit.analysis.parts.splitters.raft import forgotten
from tracekit.analysis.parts.splitters.raft.handover import Handover, rank_from_top
from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.checks.raft.hearsay import known_leaders
from tracekit.checks.raft.state import CANDIDATE, Leaders
from tracekit.checks.raft.votes import REQUEST, RESPONSE, votes_in_responses
from tracekit.trace.schema import Kind

# How many terms are kept: at least a few, and one for every so many events of the horizon.
MIN_TERMS = 4
EVENTS_PER_TERM = 500


def hand_on_elections(handover: Handover) -> None:
    """Chooses the events for the rules about terms and votes."""
    raft = handover.raft
    for field in ("term", "role", "vote", "leader"):
        handover.keep(handover.latest(raft.present(f"raft.{field}")))
    has_term = raft.term >= 0
    handover.keep(
        handover.peaks(raft.term),
        handover.peaks(raft.highest_seen),
        has_term & handover.changes(has_term),
    )
    _hand_on_leaders(handover)
    _hand_on_votes(handover)
    _hand_on_campaigns(handover)


def _terms(handover: Handover) -> int:
    return max(MIN_TERMS, handover.window.horizon // EVENTS_PER_TERM)


def _floors(handover: Handover, who: Int64, term: Int64, at: Int64) -> Int64:
    """Shape (names,): the term below which earlier windows may have dropped such facts.

    There is one term for each process.
    """
    who = who[~handover.new[at]]
    term = term[~handover.new[at]]
    floors = np.full(len(handover.raft.names), -1)
    lowest = rank_from_top(term, who) == _terms(handover) - 1
    floors[who[lowest]] = term[lowest]
    return floors


def leaders_known_from(handover: Handover, leaders: Leaders) -> int:
    """The term from which on the window has all these leaders."""
    return int(
        _floors(handover, np.zeros_like(leaders.at), leaders.term, leaders.at).max(initial=-1)
    )


def _hand_on_leaders(handover: Handover) -> None:
    raft = handover.raft
    known = known_leaders(handover.raft)
    handover.doubt_forgotten(
        forgotten.LEADER, known.at[known.term < leaders_known_from(handover, known)]
    )
    for leaders in (known, raft.leaders):
        at = leaders.at[rank_from_top(leaders.term) < _terms(handover)]
        handover.keep(at, (at - 1)[~raft.first[at]])
    if "raft.leader" in raft.trace:
        # A name counts where it is new, so it must neither seem new where it was not, nor seem old
        # where it was new.
        stated = raft.present("raft.leader")
        leader = raft.texts("raft.leader")
        renames = stated & handover.changes(raft.carry_forward(leader, stated))
        handover.keep(
            last_of_each(renames, leader), last_of_each(raft.present("raft.vote"), raft.vote)
        )
        handover.keep_context(renames)
        at = np.flatnonzero(renames & handover.kept & ~raft.first)
        handover.keep(handover.latest(renames, at - 1))
        handover.blank["raft.leader"] = ~renames & ~raft.named("raft.learn_leader")


def _hand_on_votes(handover: Handover) -> None:
    """Each server has its own last terms, since one that is cut off may run through any number."""
    raft = handover.raft
    votes = raft.votes + raft.received_votes
    changes = handover.changes(raft.term) | handover.changes(raft.role)
    changes |= handover.changes(raft.vote)
    changes &= raft.term >= 0
    states = np.flatnonzero(first_of_each(changes, raft.process, raft.term, raft.role, raft.vote))
    at = concat(votes.at, states)
    who = concat(votes.voter, raft.process[states])
    term = concat(votes.term, raft.term[states])
    handover.keep(at[rank_from_top(term, who) < _terms(handover)])
    is_vote = concat(votes.at >= 0, raft.campaigns[states])
    handover.doubt_forgotten(
        forgotten.VOTE, at[is_vote & (term < _floors(handover, who, term, at)[who])]
    )

    # A response that names no receiver turns out to be a vote only when it arrives.
    unaddressed = votes.at[~handover.new[votes.at] & ~raft.present("peer")[votes.at]]
    unaddressed = unaddressed[raft.named(RESPONSE)[unaddressed] & raft.kind(Kind.SEND)[unaddressed]]
    if len(unaddressed):
        handover.doubt(forgotten.RESPONSE, np.flatnonzero(isin(handover.send_of, unaddressed)))
    for unclear in raft.own_votes[1][~handover.new[raft.own_votes[1]]].tolist():
        same = (votes.voter == raft.process[unclear]) & (votes.term == raft.term[unclear])
        handover.doubt(forgotten.VOTE, votes.at[same])


def _hand_on_campaigns(handover: Handover) -> None:
    """Keeps the votes that may still elect someone, and the requests that may still get one."""
    raft = handover.raft
    term = handover.raft.numbers("raft.message_term")
    reached = handover.highest(raft.term)
    won = raft.leaders[raft.leaders.won]
    votes = raft.votes + votes_in_responses(raft, Kind.RECEIVE).first("voter", "term", "candidate")
    is_open = (votes.term >= reached[votes.candidate]) & (reached[votes.candidate] >= 0)
    handover.keep_with_future(votes.at[is_open])
    handover.doubt_forgotten(
        forgotten.ELECTION,
        won.at[won.term < handover.highest(raft.term, ~handover.new)[won.process]],
    )
    current: Bool = (
        raft.named(RESPONSE)
        & raft.kind(Kind.RECEIVE)
        & ((term < 0) | (term >= reached[raft.process]))
    )
    handover.keep(
        last_of_each(current, raft.process, raft.peer, term, raft.numbers("raft.message_reject"))
    )
    asks = np.flatnonzero(
        last_of_each(raft.named(REQUEST), raft.process, raft.peer, term, raft.kind(Kind.SEND))
    )
    handover.keep(asks[rank_from_top(term[asks], raft.process[asks]) < MIN_TERMS])
    handover.keep(handover.latest((raft.role == CANDIDATE) & handover.changes(raft.role)))
