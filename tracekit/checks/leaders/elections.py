"""The elections that produced no leader, and what the recording shows about why."""

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, max_by_group
from tracekit.base.immutable import immutable
from tracekit.checks.leaders.reigns import Reigns, next_stop
from tracekit.checks.leaders.roles import Roles
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.raft.votes import recorded_votes
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.timeline import Timeline
from tracekit.checks.rules.work import MIN_RETRIES
from tracekit.trace.schema import Kind

REASONS = ("stale log", "split vote", "unreachable peers", "candidate crashed", "outbid", None)
"""If the candidates of one election lost for different reasons, the first of these stands for
it."""
REASON_CODES = ("stale-log", "split-vote", "unreachable-peers", "candidate-crashed", "outbid", None)
"""The same reasons for programs. They appear in the JSON result and never change."""
STALE_LOG, SPLIT_VOTE, UNREACHABLE, CRASHED, OUTBID, NOT_RECORDED = range(6)
REQUESTS = ("raft.request_vote", "raft.pre_vote", "paxos.prepare")
RESPONSES = (
    "raft.request_vote_response",
    "raft.pre_vote_response",
    "paxos.promise",
    "paxos.refusal",
)


@immutable
class Candidacies(Facts):
    """Attempts to become the leader that failed. `at` is the event that began each.

    Attributes
    ----------
    until: the event at which the candidate gave up.
    election: equal for the candidates of one term, and for the repeated pre-votes of one process.
    reason: an index into `REASONS`.
    """

    candidate: Int64
    term: Int64
    until: Int64
    election: Int64
    reason: Int64


@immutable
class _Contacts(Facts):
    """Messages between a candidate and a peer. `candidacy` is a row of `Candidacies`."""

    candidacy: Int64
    peer: Int64


@immutable
class _Asked(Facts):
    """Vote requests at the voter, or where they were sent."""

    candidate: Int64
    voter: Int64
    term: Int64
    is_pre_vote: Bool


@immutable
class _Terms(Facts):
    """Terms that occur in a section."""

    section: Int64
    term: Int64


def terms_at(view: Timeline, at: Int64, term: Int64) -> _Terms:
    """Returns some terms, each with the section of an event."""
    return _Terms(at, view.sections.of(at), term)


def highest_term_at(view: Timeline, at: Int64) -> Int64:
    """Returns the term or the ballot that each event shows its process to know of, or -1."""
    names = ("raft.term", "paxos.promised", "paxos.message_promised")
    highest: Int64 = np.maximum.reduce([view.numbers(name)[at] for name in names])
    return highest


def failed_candidacies(roles: Roles, reigns: Reigns) -> Candidacies:
    """The candidacies for terms that no known process led, and the repeated pre-votes. O(n)."""
    view = roles.view
    at = np.flatnonzero(roles.stands)
    stop = next_stop(roles.campaigns & ~roles.stands & ~view.first, at)
    until = np.minimum(stop, len(view.rows) - 1)
    ended = (stop < len(view.rows)) & ~view.first[until]
    repeated = roles.stands[until] & (roles.tentative[until] == roles.tentative[at])
    term = roles.term[at]
    tentative = roles.tentative[at]
    led_terms = terms_at(view, reigns.at, reigns.term)
    was_led = (term >= 0) & terms_at(view, at, term).among(led_terms, "section", "term")
    lost = ended & np.where(tentative, repeated, ~roles.leads[until] & ~was_led)
    at = at[lost]
    until = until[lost]
    term = term[lost]
    tentative = tentative[lost]
    alone = np.where(tentative | (term < 0), view.process[at], -1)

    # Candidacies without a term cannot be matched with each other.
    election = combine_codes(view.sections.of(at), term, alone, np.where(term < 0, at, -1))
    failed = Candidacies(
        at, view.process[at], term, until, election, np.full(len(at), NOT_RECORDED)
    )
    if len(failed):
        failed.reason[:] = _reasons(roles, failed)
    return failed


def _reasons(roles: Roles, failed: Candidacies) -> Int64:
    view = roles.view
    section = view.sections.of(failed.at)
    asked = _contacts(view, failed, REQUESTS, Kind.SEND)
    answered = _contacts(view, failed, RESPONSES, Kind.RECEIVE)
    if isinstance(view, ServerStates):
        refusal = _refusals(view, failed, asked)
    else:
        refusal = np.full(len(asked), NOT_RECORDED)

    def peers(chosen: Bool) -> Int64:
        return np.bincount(asked.candidacy[chosen], minlength=len(failed))

    silent = ~asked.among(answered, "candidacy", "peer") & (refusal == NOT_RECORDED)
    records_responses = view.sections.having(view.named(*RESPONSES) & view.kind(Kind.RECEIVE))[
        section
    ]

    # The candidate has its own vote. A peer counts as unreachable only if the candidate waited for
    # it in vain.
    voters = 1 + peers(asked.peer >= 0)
    unreachable = records_responses & roles.stands[failed.until] & (2 * peers(silent) >= voters)
    unreachable |= records_responses & (2 * peers(_never_answer(failed, asked, silent)) >= voters)
    split = peers(refusal == SPLIT_VOTE) > 0
    records_requests = view.sections.having(asked.at)[section]
    if isinstance(view, ServerStates) and not records_requests.all():
        votes = recorded_votes(view).first("candidate", "term")
        by_term = terms_at(view, votes.at, votes.term).per("section", "term")
        contested = by_term.where(np.diff(by_term.bounds) > 1).facts
        was_contested = terms_at(view, failed.at, failed.term).among(contested, "section", "term")
        split = np.where(records_requests, split, was_contested & ~roles.tentative[failed.at])

    crashed = view.kind(Kind.CRASH)[failed.until]
    outbid = (
        ~(roles.stands | view.kind(Kind.RESTART))[failed.until]
        & (failed.term >= 0)
        & (highest_term_at(view, failed.until) > failed.term)
    )
    return np.select(
        [unreachable, peers(refusal == STALE_LOG) > 0, split, crashed, outbid],
        [UNREACHABLE, STALE_LOG, SPLIT_VOTE, CRASHED, OUTBID],
        NOT_RECORDED,
    )


def _never_answer(failed: Candidacies, asked: _Contacts, silent: Bool) -> Bool:
    """The requests to peers that answer in none of a candidate's many remaining attempts."""
    pair = factorize(combine_codes(failed.candidate[asked.candidacy], asked.peer))[1]
    last_answered = max_by_group(pair[~silent], asked.candidacy[~silent], len(asked), -1)
    in_vain = asked.candidacy > last_answered[pair]
    is_often: Bool = np.bincount(pair[in_vain], minlength=len(asked))[pair] >= MIN_RETRIES
    return in_vain & is_often


def _contacts(view: Timeline, failed: Candidacies, names: tuple[str, ...], kind: Kind) -> _Contacts:
    """The first of these messages between each candidate and each peer during the candidacy."""
    at = np.flatnonzero(view.named(*names) & view.kind(kind))
    candidacy = np.searchsorted(failed.at, at, side="right") - 1
    during = (candidacy >= 0) & (at <= failed.until[candidacy])
    at = at[during]
    candidacy = candidacy[during]
    contacts = _Contacts(
        at, candidacy, view.texts("peer", lambda name: view.codes.get(name, -1), at)
    )
    return contacts[(contacts.peer >= 0) & (contacts.peer != view.process[at])].first(
        "candidacy", "peer"
    )


def _refusals(raft: ServerStates, failed: Candidacies, asked: _Contacts) -> Int64:
    """For each request, why the voter's recorded state did not let it vote.

    The reason is `STALE_LOG`, `SPLIT_VOTE` or neither.
    """
    term = raft.numbers("raft.message_term")
    is_pre_vote = raft.named("raft.pre_vote")
    at = np.flatnonzero(raft.named(*REQUESTS) & raft.kind(Kind.RECEIVE) & (term >= 0))
    candidate = raft.texts("peer", lambda name: raft.codes.get(name, -1), at)
    received = _Asked(at, candidate, raft.process[at], term[at], is_pre_vote[at])
    received = received.first("candidate", "voter", "term", "is_pre_vote")
    sent = _Asked(
        asked.at,
        failed.candidate[asked.candidacy],
        asked.peer,
        term[asked.at],
        is_pre_vote[asked.at],
    )
    request, receipt = sent.join(received, "candidate", "voter", "term", "is_pre_vote")
    at = received.at[receipt]
    candidate = received.candidate[receipt]

    def latest(column: str) -> Int64:
        values = raft.numbers(column)
        return raft.carry_forward(values, values >= 0)[at]

    # Logs are compared by the term of their last entry, and then by its index.
    own_term = latest("raft.last_term")
    own_index = latest("raft.last_index")
    their_term = raft.numbers("raft.message_log_term")[at]
    their_index = raft.numbers("raft.message_index")[at]
    behind = (their_term < own_term) | ((their_term == own_term) & (their_index < own_index))

    in_same_term = raft.term[at] == term[at]
    refused = (raft.vote[at] != candidate) | ~in_same_term
    stale = refused & behind & (their_term >= 0) & (their_index >= 0)
    taken = refused & ~is_pre_vote[at] & in_same_term & (raft.vote[at] >= 0)
    reasons = np.full(len(asked), NOT_RECORDED)
    reasons[request] = np.select([stale, taken], [STALE_LOG, SPLIT_VOTE], NOT_RECORDED)
    return reasons
