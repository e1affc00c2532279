"""Collects the evidence about Raft elections: who voted for whom, and which votes may be missing.

A server may vote once per term, a leader needs the votes of a majority, and a voter must refuse a
candidate whose log is behind its own. To check that, we need the votes. But a vote may show in the
voter's state, in its response, in both, or nowhere::

    n1: campaigns in term 2, and later leads it   voted for itself, though no line says so
    n2: records vote=n1, and sends n1 a grant     one vote, shown twice
    n3: never records any vote                    may have voted for n1

The rules need opposite kinds of caution. To accuse a server of voting twice, both votes must be
certain. So `recorded_votes` and `unrecorded_own_votes` give a lower bound, and leave out a vote
whose term is unclear. To accuse a leader of lacking a majority, every possible vote must be
counted. So `may_have_voted` gives an upper bound, and rules a server out only if its vote would
have left a record. Either way, a gap in the recording weakens the accusation.

For the third rule, `candidacies` finds how the candidate's log ended. Where several requests could
be meant, it takes the one most favorable to the voter.

A *position* (`at`) is the index of an event, and -1 means unknown. `Votes` and the other `Facts`
are tables: ``+`` concatenates them, ``a.among(b, *columns)`` marks the rows of `a` that have a
match in `b`, and ``first(*columns)`` keeps one row per key. A run is *described* if it is read with
line templates, so that whole sorts of lines may be missing. Read `recorded_votes` first.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.raft.logs import Logs
from tracekit.checks.raft.state import CANDIDATE, Leaders, ServerStates
from tracekit.checks.rules.facts import Facts
from tracekit.trace.schema import Kind
from tracekit.vocabulary.raft import BY_POSITION

REQUEST = "raft.request_vote"
RESPONSE = "raft.request_vote_response"


@immutable
class Votes(Facts):
    """Who voted for whom, at the event that first shows it.

    Attributes
    ----------
    cast: whether the vote was cast at this event, because the recorded state before it did not have
        the vote.
    stated: whether the event itself names the candidate and the term.
    """

    voter: Int64
    term: Int64
    candidate: Int64
    cast: Bool
    stated: Bool


@immutable
class Candidacy(Facts):
    """How a candidate's log ended in the term of its election.

    `asked` is true if a request says so.
    """

    candidate: Int64
    term: Int64
    last_term: Int64
    last_index: Int64
    asked: Bool


@immutable
class _UnclearResponse(Facts):
    """A response to a candidate that may be a vote, but lacks its sender, term or outcome."""

    process: Int64
    term: Int64


def recorded_votes(raft: ServerStates) -> Votes:
    """Each vote once, at the event where the voter's state or its response first shows it."""
    term = _term_of_vote(raft)
    new = (raft.vote != raft.before(raft.vote)) | (raft.term != raft.before(raft.term))
    at = np.flatnonzero((raft.vote >= 0) & (term >= 0) & new)
    stated = raft.present("raft.vote") & (raft.numbers("raft.term") >= 0)
    in_state = Votes(at, raft.process[at], term[at], raft.vote[at], _casts(raft, at), stated[at])
    return (
        (in_state + votes_in_responses(raft, Kind.SEND))
        .by("at")
        .first("voter", "term", "candidate")
    )


def unrecorded_own_votes(raft: ServerStates, votes: Votes) -> tuple[Votes, Int64]:
    """The votes that candidates cast for themselves without a record.

    Only the terms in which they also vote for another candidate count.

    Some logs call a pre-candidate a candidate, or name the term that a new candidate is leaving. So
    its own vote is certain only if it entered the term as a candidate or went on to lead it. Also
    returns where it is not certain.
    """
    at = np.flatnonzero(raft.campaigns & (raft.term >= 0))
    if raft.logging.omits_events:  # Each candidacy has its line, but stepping down need not.
        at = at[raft.states_role[at]]
    process = raft.process[at]
    entered = (raft.before(raft.term) != raft.term)[at] & ~raft.restart[at]
    entered &= raft.states_role[at]  # Otherwise it may have stepped down when it entered the term.
    stated = raft.present("raft.term")[at]
    own = Votes(at, process, raft.term[at], process, np.zeros(len(at), np.bool_), stated)
    if raft.logging.prints_apart:
        entered &= ~_may_be_unsaved(raft, at) | own.among(votes, "term", "candidate")
    conflicts = own.among(votes, "voter", "term") & ~own.among(votes, "voter", "term", "candidate")
    certain = own[conflicts & (entered | raft.leads[at])].first("voter", "term")
    unclear = own[conflicts & ~own.among(certain, "voter", "term")].first("voter", "term")
    return certain, unclear.at


def _may_be_unsaved(raft: ServerStates, at: Int64) -> Bool:
    """Whether a candidate may have stopped before it saved the vote for itself.

    That is so if it stops right after the event, and is not seen to restart in that term.
    """
    following = np.minimum(at + 1, len(raft.rows) - 1)
    stops = (raft.crash | raft.restart)[following] & ~raft.first[following]
    restart = raft.next_event(raft.restart, at)
    kept_term = (restart >= 0) & (raft.numbers("raft.term")[restart] == raft.term[at])
    may_be_unsaved: Bool = stops & ~kept_term
    return may_be_unsaved


def votes_in_responses(raft: ServerStates, kind: Kind) -> Votes:
    """The granted votes in responses, at their sends or at their receives."""
    granted = raft.named(RESPONSE) & raft.kind(kind) & (raft.numbers("raft.message_reject") == 0)
    term = raft.numbers("raft.message_term")
    at = np.flatnonzero(granted & (term >= 0) & (raft.peer >= 0))
    ends = raft.process[at], raft.peer[at]
    voter, candidate = ends if kind == Kind.SEND else ends[::-1]
    return Votes(at, voter, term[at], candidate, _casts(raft, at), at >= 0)


def without_aliases(raft: ServerStates, votes: Votes, received: Votes) -> Votes:
    """Drops the votes that may be in `received` too, under another name for the candidate.

    Some voters name a candidate only by its position in a list of peers. If that is a voter's only
    vote in a term, and a candidate records a vote from it, the two may be the same vote.
    """
    is_position = np.array([BY_POSITION in name for name in raft.names], np.bool_)
    first = votes[is_position[votes.candidate]].first("voter", "term")
    repeated = first[first.among(received, "voter", "term")]
    others = votes[~votes.among(repeated, "voter", "term", "candidate")]
    # A voter that records two votes has broken the rule by any name.
    return others + repeated[repeated.among(others, "voter", "term")]


def _casts(raft: ServerStates, at: Int64) -> Bool:
    """Whether a vote that first shows at each event was cast there.

    At a server's first recorded state or at a restart, the vote may be an older one.
    """
    had_state = (raft.before(raft.term)[at] >= 0) | raft.logging.is_free_form
    casts: Bool = ~raft.first[at] & ~raft.restart[at] & had_state
    return casts


def _term_of_vote(raft: ServerStates) -> Int64:
    """The term of the vote at each position.

    If the vote has no term of its own and the process has heard of a later term than it recorded,
    this is the term of the request that it grants, or unknown if there is none.
    """
    asked = raft.named(REQUEST) & raft.kind(Kind.RECEIVE) & (raft.peer == raft.vote)
    of_request = np.where(asked, raft.numbers("raft.message_term"), -1)
    term_may_be_outdated = (raft.numbers("raft.term") < 0) & (raft.highest_seen > raft.term)
    return np.where(
        term_may_be_outdated, np.where(of_request >= raft.term, of_request, -1), raft.term
    )


def may_have_voted(raft: ServerStates, won: Leaders) -> Bool:
    """Shape (elections, names): who may have voted for the winner without a record of it.

    A process that records its votes is ruled out if the winner records every response since it
    became a candidate. If no responses are recorded at all, it is ruled out if its log begins in an
    earlier term and reaches the election.
    """
    responses = raft.named(RESPONSE)
    records_votes = raft.records_in_run(lambda view: view.present("raft.vote"))
    may_vote_after_end = ~_log_reaches_election(raft, won)
    if raft.sections.any(responses):
        shows_receipts = raft.shows_in_run(
            lambda view: view.named(RESPONSE) & view.kind(Kind.RECEIVE)
        )
        unseen = may_vote_after_end & ~shows_receipts[won.process][:, None]
        return ~records_votes | unseen | ~_all_votes_recorded(raft, won)[:, None]

    # Without responses, only the voters' own records can rule a vote out. The positions are
    # reversed so that each server's earliest term is assigned last.
    known = np.flatnonzero(raft.term >= 0)[::-1]
    first_term = np.full(len(raft.names), np.iinfo(np.int64).max)
    first_term[raft.process[known]] = raft.term[known]
    would_record = records_votes & raft.assumed_whole.records_receipts(REQUEST, RESPONSE)
    begins_too_late = first_term >= won.term[:, None]
    return ~would_record | begins_too_late | may_vote_after_end | _may_repeat_its_vote(raft, won)


def _log_reaches_election(raft: ServerStates, won: Leaders) -> Bool:
    """Shape (elections, names): who cannot have voted for the winner after its log's last line."""
    policy = raft.assumed_whole
    everyone = np.arange(len(raft.names))
    return policy.reaches(everyone, won.at[:, None]) | ends_unable_to_vote(raft, won)


def ends_unable_to_vote(raft: ServerStates, won: Leaders) -> Bool:
    """Shape (elections, names): who could no longer vote for the winner when its log ends.

    Its log ends in a later term, or with a vote for another candidate in this one.
    """
    last = raft.assumed_whole.last
    term = np.where(last >= 0, raft.term[last], -1)
    for_another = (raft.vote[last] >= 0) & (raft.vote[last] != won.process[:, None])
    unable: Bool = (term > won.term[:, None]) | ((term == won.term[:, None]) & for_another)
    return unable


def _may_repeat_its_vote(raft: ServerStates, won: Leaders) -> Bool:
    """Shape (elections, names): who may have repeated its vote for the winner.

    Such a server entered the winner's term without a vote, and had last voted for the winner.

    Some logs show a vote only where it differs from the one before.
    """
    last = raft.carry_forward(raft.vote, raft.present("raft.vote"))
    at = np.flatnonzero((raft.vote == -1) & (last >= 0) & (raft.term >= 0))
    quiet = Votes(at, raft.process[at], raft.term[at], last[at], at < 0, at < 0)
    election, vote = won.join(quiet, "term", process="candidate")
    repeats = np.zeros((len(won), len(raft.names)), np.bool_)
    repeats[election, quiet.voter[vote]] = True
    return repeats


def _all_votes_recorded(raft: ServerStates, won: Leaders) -> Bool:
    """Whether every vote that the winner received is recorded with its sender and term.

    Only the votes since it became a candidate count.
    """
    term = raft.numbers("raft.message_term")
    reject = raft.numbers("raft.message_reject")
    unclear = (reject != 1) & (np.minimum.reduce([reject, term, raft.peer]) < 0)
    at = np.flatnonzero(raft.named(RESPONSE) & raft.kind(Kind.RECEIVE) & unclear)
    responses = _UnclearResponse(at, raft.process[at], term[at])
    has_unclear_response = won.among(responses, "process", "term")
    has_unclear_response |= won.among(responses[responses.term < 0], "process")
    enters_term = raft.term != raft.before(raft.term)
    term_began = raft.carry_forward(np.arange(len(term)), enters_term)[won.at]
    covers_campaign = ~raft.first[term_began] | raft.named("raft.become_candidate")[term_began]
    counted: Bool = (
        covers_campaign
        & ~has_unclear_response
        & raft.assumed_whole.records_receipts(RESPONSE)[won.process]
    )
    return counted


def requested_votes(raft: ServerStates) -> Candidacy:
    """The vote requests that say how their candidate's log ends, as sent and as received."""
    at = np.flatnonzero(raft.named(REQUEST))
    is_sent = raft.kind(Kind.SEND)[at]
    candidate = np.where(is_sent, raft.process[at], raft.peer[at])
    term, last_term, last_index = (
        raft.numbers(f"raft.message_{what}")[at] for what in ("term", "log_term", "index")
    )
    if raft.logging.is_free_form:
        term = np.where((term < 0) & is_sent & (raft.role[at] == CANDIDATE), raft.term[at], term)
    requests = Candidacy(at, candidate, term, last_term, last_index, at >= 0)
    return requests[np.minimum.reduce([term, last_term, last_index]) >= 0]


def candidacies(logs: Logs, votes: Votes) -> Candidacy:
    """How the log of each vote's candidate ended.

    The best source is the request that the vote answers. Next is the most up-to-date request of
    that term, so that a repeated candidacy causes no false alarm. Last is the candidate's log when
    it began to campaign.
    """
    raft = logs.raft
    at = np.flatnonzero(
        raft.campaigns & (raft.term >= 0) & (raft.before(raft.term) != raft.term) & logs.ends_there
    )
    # Row 0 is all unknown, and is chosen for the votes that have no other source.
    unknown = np.full(1, -1)
    sources = Candidacy(unknown, unknown, unknown, unknown, unknown, unknown > 0)
    sources += Candidacy(
        at, raft.process[at], raft.term[at], logs.last_term[at], logs.last_index[at], at < 0
    )
    sources += requested_votes(raft)
    vote, source_row = votes.join(sources, "candidate", "term")

    # The rank is 2 for the request that the vote answers, 1 for another request, and 0 for the log.
    rank = sources.asked[source_row] * (1 + (sources.at[source_row] == votes.at[vote]))
    order = order_by(rank, sources.last_term[source_row], sources.last_index[source_row])
    chosen = np.zeros(len(votes), np.int64)
    chosen[vote[order]] = source_row[order]  # The last assignment wins.
    return sources[chosen]
