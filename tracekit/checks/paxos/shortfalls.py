"""Finds the quorums that a described log evidently lacks, although it cannot prove that.

Printed lines seldom say who the acceptors are, or which responses a process had. So most quorums
stay undecided, which blocks no pass. But if a value is learned when one of five acceptors has
printed that it accepts it, the run must not pass.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, concat, isin, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.paxos.quorums import pair_up
from tracekit.checks.paxos.steps import NAME_ACCEPTORS, Paxos, PaxosSteps
from tracekit.checks.rules.rule import Finding

SILENT_VOTE = "a quorum is one short unless its proposer voted without printing it"


def doubt_quorums(paxos: Paxos, learned: PaxosSteps) -> Finding:
    """Doubts the first proposal and the first learned value that too few lines support.

    A quorum that lacks only its proposer's own vote gets a remark instead.
    """
    needed = _needed(paxos)
    reasons = []
    if paxos.acceptors.count == 1 and not paxos.acceptors.declared:
        sentence = f"the logs show a single acceptor. To confirm or correct that, {NAME_ACCEPTORS}"
        reasons.append(Statement(Why.UNDECLARED, sentence, excusable=False))

    # A ballot without any promise may be one that needs none, such as a fixed leader's first.
    proposals = (paxos.own(paxos.requests) + paxos.accepted_messages).first(
        "process", "instance", "ballot"
    )
    case, step = pair_up(proposals, paxos.promises, "instance", "ballot")
    promisers = _count_voters(paxos, proposals, case, paxos.promises[step])
    has_promise = isin(np.arange(len(proposals)), case)
    is_short = has_promise & (promisers < needed)
    for row in np.flatnonzero(is_short)[:1]:
        did = f"used ballot {paxos.ballots.show(proposals.ballot[row])}"
        reasons.append(_describe(paxos, proposals[[row]], did, promisers[row], "promised"))

    votes = paxos.accepted_messages + paxos.accepted_states
    if not len(votes) and not len(paxos.of_run.accepted_messages):
        learned = learned[:0]
    case, step = learned.join(votes, "instance")
    may_match = (votes.value[step] < 0) | (votes.value[step] == learned.value[case])
    voters = _count_voters(paxos, learned, case[may_match], votes[step[may_match]])
    for row in np.flatnonzero(voters < needed)[:1]:
        did = f"learned {paxos.value_name(learned.value[row])}"
        reasons.append(_describe(paxos, learned[[row]], did, voters[row], "accepted"))

    lacks_vote = (concat(promisers[has_promise], voters) < paxos.acceptors.majority).any()
    remark = SILENT_VOTE if lacks_vote and not reasons else ""
    return Finding(0, reasons=tuple(reasons), remark=remark)


def _count_voters(paxos: Paxos, cases: PaxosSteps, case: Int64, votes: PaxosSteps) -> Int64:
    """For each case, the most acceptors that may have voted in one ballot before it.

    case: the row in `cases` that each vote is for.
    """
    at = cases.at[case]
    is_late = paxos.is_no_later(at, votes.at)
    if paxos.present("time_ns").all():
        time = paxos.numbers("time_ns")
        is_late = time[votes.at] > time[at] + (paxos.execution.options.skew_ns or 0)
    in_time = replace(votes, at=case)[~is_late]
    ballots = in_time.first("at", "ballot", "process").per("at", "ballot")
    voters = np.zeros(len(cases), np.int64)
    np.maximum.at(voters, ballots.facts.at[ballots.bounds[:-1]], np.diff(ballots.bounds))
    return voters


def _needed(paxos: Paxos) -> int:
    """How many votes of a quorum have a line. A proposer may count its own without printing it."""
    acceptors = paxos.acceptors
    proposed = paxos.ballot_starts + paxos.requests
    # A program that prints a proposer's own vote in one phase is expected to do so in both.
    all_votes = paxos.promises + paxos.accepted_messages + paxos.accepted_states
    is_for_own_ballot = all_votes.among(proposed, "process", "ballot")
    if is_for_own_ballot.any() or (paxos.peer == paxos.process)[all_votes.at].any():
        return acceptors.majority
    ballots = all_votes.first("instance", "ballot", "process").per("instance", "ballot")
    have_all_voted = np.diff(ballots.bounds).max(initial=0) >= acceptors.count
    proposers = unique(proposed.process[proposed.process >= 0])
    are_outsiders = len(proposers) > 0 and not isin(proposers, acceptors.members).any()
    if not (have_all_voted or are_outsiders):
        return acceptors.majority - 1

    # Proposers that are acceptors too would vote for each other's ballots.
    if acceptors.declared or (are_outsiders and len(proposers) > 1):
        return acceptors.majority
    return (acceptors.count + 1) // 2  # The proposer may be one more acceptor.


def _describe(paxos: Paxos, case: PaxosSteps, did: str, voters: int, voted: str) -> Statement:
    at = case.at[0]
    place = paxos.trace.place(int(paxos.rows[at]))
    sentence = (
        f"{paxos.name(at)} {did}{paxos.where(case)} ({place}) when the logs show that "
        f"{voters} of {count(paxos.acceptors.count, 'acceptor')} had {voted} it. "
        "Either its quorum was too small, or such lines are missing or late"
    )
    steps = [] if paxos.acceptors.declared else [NAME_ACCEPTORS]
    if not paxos.gaps.declared_complete:
        steps.append("add --complete")
    if steps and len(paxos.time_rank):
        sentence += f". If they are not, {' and '.join(steps)}"
    return Statement(Why.EVENTS_MISSING, sentence, excusable=False)
