"""Who voted for whom, what may be missing of that, and how the logs of candidates ended."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.rules.facts import Facts
from tracekit.trace.schema import Kind

if TYPE_CHECKING:
    from tracekit.checks.raft.state import Leaders, Raft

REQUEST, ANSWER = "raft.request_vote", "raft.request_vote_response"


@immutable
class Votes(Facts):
    """Who voted for whom, and where the recording first shows it.

    Attributes
    ----------
    cast: whether the vote was given there: the state before was recorded and did not have it.
    stated: whether the event itself says for whom the vote is, and in which term.
    """

    voter: Int64
    term: Int64
    candidate: Int64
    cast: Bool
    stated: Bool


@immutable
class Candidacy(Facts):
    """How a candidate's log ended in the term of its election; `asked`: as its request says."""

    candidate: Int64
    term: Int64
    last_term: Int64
    last_index: Int64
    asked: Bool


@immutable
class _Answer(Facts):
    """An answer that a candidate received, perhaps a vote: who sent it, or in which term, is not recorded."""

    process: Int64
    term: Int64


def recorded_votes(raft: Raft) -> Votes:
    """Each vote once, by voter and term, where the voter's state or its answer first shows it."""
    term = _term_of_vote(raft)
    new = (raft.vote != raft.before(raft.vote)) | (raft.term != raft.before(raft.term))
    at = np.flatnonzero((raft.vote >= 0) & (term >= 0) & new)
    stated = raft.present("raft.vote") & (raft.numbers("raft.term") >= 0)
    in_state = Votes(at, raft.process[at], term[at], raft.vote[at], _casts(raft, at), stated[at])
    return (in_state + answered_votes(raft, Kind.SEND)).by("at").first("voter", "term", "candidate")


def answered_votes(raft: Raft, kind: Kind) -> Votes:
    """Votes (not refusals) as messages say, where they are sent or received."""
    granted = raft.named(ANSWER) & raft.kind(kind) & (raft.numbers("raft.message_reject") == 0)
    term = raft.numbers("raft.message_term")
    at = np.flatnonzero(granted & (term >= 0) & (raft.peer >= 0))
    ends = raft.process[at], raft.peer[at]
    voter, candidate = ends if kind == Kind.SEND else ends[::-1]
    return Votes(at, voter, term[at], candidate, _casts(raft, at), at >= 0)


def _casts(raft: Raft, at: Int64) -> Bool:
    casts: Bool = ~raft.first[at] & ~raft.restart[at] & (raft.before(raft.term)[at] >= 0)
    return casts


def _term_of_vote(raft: Raft) -> Int64:
    """Where no term is recorded with a vote and the process had heard of a later one than it recorded, it is that of
    the request that it grants there; else not known."""
    asked = raft.named(REQUEST) & raft.kind(Kind.RECEIVE) & (raft.peer == raft.vote)
    of_request = np.where(asked, raft.numbers("raft.message_term"), -1)
    carried = (raft.numbers("raft.term") < 0) & (raft.heard > raft.term)
    return np.where(carried, np.where(of_request >= raft.term, of_request, -1), raft.term)


def may_have_voted(raft: Raft, won: Leaders) -> Bool:
    """(elections, names): who may have voted for the winner without a record of it. Nobody who records votes did where
    the winner records every answer since it stood; or where no answers are recorded, and his recording began before."""
    answer, records = raft.named(ANSWER), raft.assumed_whole.records(raft.present("raft.vote"))
    if answer.any():
        return ~records | ~_counted(raft, won)[:, None]
    known = np.flatnonzero(raft.term >= 0)[::-1]
    first_term = np.full(len(raft.names), np.iinfo(np.int64).max)
    first_term[raft.process[known]] = raft.term[known]
    return ~(records & raft.assumed_whole.records_receipts(REQUEST, ANSWER)) | (first_term >= won.term[:, None])


def _counted(raft: Raft, won: Leaders) -> Bool:
    """Whether all votes that the winner received are recorded: since it stood, and with sender and term."""
    term, reject = raft.numbers("raft.message_term"), raft.numbers("raft.message_reject")
    unclear = (reject != 1) & (np.minimum.reduce([reject, term, raft.peer]) < 0)
    at = np.flatnonzero(raft.named(ANSWER) & raft.kind(Kind.RECEIVE) & unclear)
    answers = _Answer(at, raft.process[at], term[at])
    lost = won.among(answers, "process", "term") | won.among(answers[answers.term < 0], "process")
    stood = raft.carry_forward(np.arange(len(term)), raft.term != raft.before(raft.term))[won.at]
    whole = ~raft.first[stood] | raft.named("raft.become_candidate")[stood]
    counted: Bool = whole & ~lost & raft.assumed_whole.records_receipts(ANSWER)[won.process]
    return counted


def candidacies(raft: Raft, votes: Votes) -> Candidacy:
    """How the log of each vote's candidate ended: as the request says on which the vote was given; else as any request
    of that term does, the most up-to-date one, so that nothing is claimed that a repeated candidacy explains; else as
    the log did when it stood."""
    logs, says = raft.logs, [raft.numbers(f"raft.message_{what}") for what in ("term", "log_term", "index")]
    asks = np.flatnonzero(raft.named(REQUEST) & (np.minimum.reduce(says) >= 0))
    candidate = np.where(raft.kind(Kind.SEND), raft.process, raft.peer)[asks]
    at = np.flatnonzero(raft.campaigns & (raft.term >= 0) & (raft.before(raft.term) != raft.term) & logs.ends_there)
    term, last_term, last_index = (what[asks] for what in says)
    unknown = np.full(1, -1)
    found = Candidacy(unknown, unknown, unknown, unknown, unknown, unknown > 0)
    found += Candidacy(at, raft.process[at], raft.term[at], logs.last_term[at], logs.last_index[at], at < 0)
    found += Candidacy(asks, candidate, term, last_term, last_index, asks >= 0)
    vote, of = votes.join(found, "candidate", "term")
    rank = found.asked[of] * (1 + (found.at[of] == votes.at[vote]))
    order, chosen = order_by(rank, found.last_term[of], found.last_index[of]), np.zeros(len(votes), np.int64)
    chosen[vote[order]] = of[order]  # the last one stays
    return found[chosen]
