"""The work of Paxos: a ballot is owed a chosen value, or a leader if it is for all instances."""

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin
from tracekit.base.words import count, listed
from tracekit.checks.rules.pieces import (
    are_followed,
    choose_owners,
    find_named,
    look_up,
    name_processes,
    read_keys,
)
from tracekit.checks.rules.work import OPEN, Wait, Work, chronology_of, has_verb, lacks_line
from tracekit.execution import Execution
from tracekit.trace.schema import Kind

INSTANCE = "paxos.instance"
CHOICES = ("paxos.learn", "paxos.chosen")
LEADS = ("paxos.lead", "paxos.heartbeat")


def find_work(execution: Execution) -> Iterator[Work]:
    """Yields all ballots as one line, since a proposer may drop an instance that nobody needs."""
    trace = execution.trace
    ballots = _find_ballots(execution)
    if not len(ballots):
        return
    has_leaders = not trace.names.isdisjoint(LEADS) or has_verb(trace, *LEADS)
    are_for_all = INSTANCE in trace and not trace.columns[INSTANCE].filled[ballots].any()
    if has_leaders or are_for_all:
        yield _find_elections(execution, ballots)
    else:
        yield _find_choices(execution, ballots)


def _find_ballots(execution: Execution) -> Int64:
    """Where each ballot is started, or else its first prepare request is sent."""
    trace = execution.trace
    starts = find_named(execution, "paxos.start_ballot")
    if len(starts):
        return starts
    prepares = find_named(execution, "paxos.prepare")
    sends: Int64 = prepares[trace.kind[prepares] == Kind.SEND]
    keys = [read_keys(trace, field, sends)[0] for field in (INSTANCE, "paxos.ballot")]
    firsts: Int64 = np.sort(np.unique(combine_codes(*keys), return_index=True)[1])
    return sends.take(firsts)


def _find_choices(execution: Execution, ballots: Int64) -> Work:
    trace = execution.trace
    order = execution.derive(chronology_of)
    choices = find_named(execution, *CHOICES)
    instance, chosen = read_keys(trace, INSTANCE, ballots, choices)
    closed = look_up(instance, chosen[::-1], choices[::-1])
    is_vague = (instance < 0) | (chosen < 0).any()
    unmatched = np.flatnonzero((closed == OPEN) & is_vague)
    closed[unmatched] = order.first_after(ballots[unmatched], choices)

    # If a later ballot succeeded, this one was given up or the line of its choice was lost.
    is_latest = order.are_after(ballots, order.last(ballots[closed != OPEN]))
    is_pursued = is_latest & ~_were_forgotten(execution, ballots)
    is_owed = (closed == OPEN) & isin(instance, instance[is_pursued])
    pieces = np.flatnonzero(is_owed | (closed != OPEN))

    def describe(piece: int) -> Wait:
        attempts = ballots[is_owed & (instance == instance[pieces[piece]])]
        name = trace.fields(int(attempts[0])).get(INSTANCE)
        where = "" if name is None else f" in instance {name}"
        return _describe(execution, f"No value was learned{where}", attempts)

    return Work(
        kind="ballot",
        piece="a ballot",
        opened=ballots[pieces],
        closed=closed[pieces],
        owner=choose_owners(trace, ballots[pieces], choices),
        describe=describe,
        undescribed=lacks_line(trace, choices, "a process learns a value", *CHOICES),
        ended_by=CHOICES,
    )


def _find_elections(execution: Execution, ballots: Int64) -> Work:
    trace = execution.trace
    signs = find_named(execution, *LEADS, *CHOICES, "paxos.accept")
    closed = execution.derive(chronology_of).first_after(ballots, signs)
    is_owed = (closed == OPEN) & ~_were_forgotten(execution, ballots)
    counts = is_owed | (closed != OPEN)
    leads = find_named(execution, *LEADS)

    def describe(piece: int) -> Wait:
        last_lead = leads[trace.kind[leads] != Kind.RECEIVE][-1:]
        stops = concat(ballots, np.flatnonzero(trace.is_kind(Kind.CRASH, Kind.RESTART)))
        leader = name_processes(trace, last_lead[~are_followed(execution, last_lead, stops)])
        return _describe(execution, "No proposer became leader", ballots[is_owed], *leader)

    undescribed = lacks_line(trace, leads, "a proposer becomes leader", *LEADS)
    return Work(
        kind="ballot",
        piece="a ballot",
        opened=ballots[counts],
        closed=closed[counts],
        owner=trace.process[ballots[counts]].astype(np.int64),
        describe=describe,
        undescribed=undescribed if is_owed.any() else "",
        ended_by=(*LEADS, *CHOICES, "paxos.accept"),
    )


def _were_forgotten(execution: Execution, ballots: Int64) -> Bool:
    """Which ballots are followed by a restart of their proposer, which does not resume them."""
    return are_followed(execution, ballots, np.flatnonzero(execution.trace.is_kind(Kind.RESTART)))


def _describe(execution: Execution, missing: str, attempts: Int64, leader: str = "") -> Wait:
    proposers = name_processes(execution.trace, attempts)
    sentence = f"{listed(proposers)} started {count(len(attempts), 'ballot')} without success."
    return Wait(
        missing, [(sentence, int(attempts[0]))], proposers, retries=attempts, done_by=leader
    )
