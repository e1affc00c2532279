"""Whether a majority of the acceptors had promised a ballot, or accepted a value, in time."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, max_by_group
from tracekit.checks.paxos.steps import ALL, MISSING, Paxos, PaxosSteps
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, quorum, unless
from tracekit.checks.rules.facts import NOT_KNOWN
from tracekit.trace.schema import Kind

CASES_PER_BLOCK = 50_000
"""How many cases are examined at once. This bounds memory."""


def majority_promised(paxos: Paxos, requests: PaxosSteps) -> Answers:
    """Whether the sender of each accept request knew that a majority had promised."""
    begun = paxos.own(paxos.ballot_starts)
    covers_ballot = requests.among(begun, "process", "instance", "ballot")
    covers_ballot |= paxos.records_start[requests.process]
    covers_ballot |= requests.among(begun[begun.instance == ALL], "process", "ballot")

    is_incomplete = (paxos.actor < 0) | (paxos.instance == MISSING) | (paxos.ballot < 0)
    records_promises = paxos.in_run(lambda run: run.shows(_receives_promise(run)))
    has_incomplete_promise = paxos.shows(_receives_promise(paxos) & is_incomplete)
    records_fully = records_promises & ~has_incomplete_promise
    records_responses = records_fully[requests.process] & covers_ballot

    records = partial(
        paxos.records_requested_steps,
        paxos.promises,
        "paxos.prepare",
        "paxos.promise",
        paxos.ballot_starts,
    )
    on = ("instance", "ballot")
    return _by_quorum(paxos, requests, paxos.promises, on, records, records_responses)


def _receives_promise(paxos: Paxos) -> Bool:
    return paxos.named("paxos.promise") & paxos.kind(Kind.RECEIVE)


def majority_accepted(paxos: Paxos, learned: PaxosSteps) -> Answers:
    """Whether a majority had accepted each learned value under one ballot."""
    votes = paxos.acceptances
    records = partial(
        paxos.records_requested_steps, votes, "paxos.accept", "paxos.accepted", paxos.requests
    )

    def had_quorum(cases: PaxosSteps) -> Answers:
        on = ("instance", "ballot", "value")
        return _by_quorum(paxos, cases, votes, on, records, np.full(len(cases), False))

    # Any ballot that proposed the value may be the one that chose it.
    case, proposal = learned.join(paxos.proposals, "instance", "value")
    under_each_ballot = replace(learned[case], ballot=paxos.proposals.ballot[proposal])
    answers = max_by_group(case, had_quorum(under_each_ballot), len(learned), NO)

    # So may a ballot that is not recorded.
    remaining = np.flatnonzero(answers == NO)
    unknown_ballot = np.full(len(remaining), NOT_KNOWN)
    answers[remaining] = had_quorum(replace(learned[remaining], ballot=unknown_ballot))
    return unless(bool(paxos.missing_values or paxos.of_run.missing_values), answers)


def _by_quorum(
    paxos: Paxos,
    cases: PaxosSteps,
    steps: PaxosSteps,
    on: tuple[str, ...],
    records: Callable[[], Bool],
    records_responses: Bool,
) -> Answers:
    """Whether a majority of acceptors had taken a step for the ballot before each case.

    on: the columns in which a step must match its case.
    records: returns, with shape (names,), the acceptors that record the steps that others request.
    records_responses: the cases whose process records every response, so that it knew of no other
        steps.
    """
    acceptors = paxos.acceptors

    # A case passes at once if its process had heard from a majority.
    heard_from = np.zeros((len(cases), len(paxos.names)), np.bool_)
    own_steps = paxos.own(steps).first("process", *on)
    for start in range(0, len(cases), CASES_PER_BLOCK):
        case, step = pair_up(cases[start : start + CASES_PER_BLOCK], own_steps, *on)
        known = paxos.past.precedes(own_steps.at[step], cases.at[start + case])
        heard_from[start + case[known], own_steps.process[step[known]]] = True

    # For the others, it matters what the recording may lack.
    answers = np.full(len(cases), YES)
    short = np.flatnonzero(heard_from[:, acceptors.members].sum(axis=1) < acceptors.majority)
    if len(short):
        votes = _votes(paxos, cases[short], steps, on, records(), records_responses[short])
        answers[short] = quorum(votes, acceptors.majority)
    return answers if acceptors.declared else np.maximum(answers, MAYBE)


def _votes(
    paxos: Paxos,
    cases: PaxosSteps,
    steps: PaxosSteps,
    on: tuple[str, ...],
    records: Bool,
    records_responses: Bool,
) -> Answers:
    """Shape (cases, acceptors + 1): who had taken the step; see `_by_quorum`.

    The last column is for a proposer that may be an acceptor without a name.
    """
    acceptors = paxos.acceptors
    votes = _recorded_votes(paxos, cases, steps, on, records, records_responses)

    # A proposer's step for its own ballot need not be recorded. But a process that records every
    # response would know of another proposer's.
    proposers = paxos.ballot_starts + paxos.requests[paxos.requests.process >= 0]
    case, row = pair_up(cases, proposers, "instance", "ballot")
    proposer = proposers.process[row]
    may_be_unrecorded = ~records_responses[case] | (proposer == cases.process[case])
    case = case[may_be_unrecorded]
    proposer = proposer[may_be_unrecorded]
    votes[case, proposer] = np.maximum(votes[case, proposer], MAYBE)

    all_cases = np.arange(len(cases))
    proposer_is_member = isin(all_cases, case[isin(proposer, acceptors.members)])
    may_be_unnamed = (acceptors.unnamed > 0) | ~isin(all_cases, case)
    proposer_may_count = (cases.ballot >= 0) & ~proposer_is_member & may_be_unnamed
    proposer_vote = np.where(proposer_may_count, MAYBE, NO)

    unnamed_vote = np.where(records_responses, NO, MAYBE)
    unnamed_votes = np.repeat(unnamed_vote[:, None], acceptors.unnamed, axis=1)
    return np.hstack([votes[:, acceptors.members], unnamed_votes, proposer_vote[:, None]])


def _recorded_votes(
    paxos: Paxos,
    cases: PaxosSteps,
    steps: PaxosSteps,
    on: tuple[str, ...],
    records: Bool,
    records_responses: Bool,
) -> Answers:
    """Shape (cases, names): what the recorded steps say about who had taken the step."""
    case, step = pair_up(cases, steps, *on)
    acceptor = steps.process[step]
    step_at = steps.at[step]

    votes = np.where(paxos.records_until(cases.at, records), NO, MAYBE)
    may_be_earlier = ~paxos.is_no_later(cases.at[case], step_at)
    votes[case[may_be_earlier], acceptor[may_be_earlier]] = MAYBE
    is_earlier = paxos.is_no_later(step_at, cases.at[case])
    votes[case[is_earlier], acceptor[is_earlier]] = YES

    # A process that records every response can count only those that it heard from.
    heard_from = np.zeros(votes.shape, np.bool_)
    known = paxos.past.precedes(step_at, cases.at[case])
    heard_from[case[known], acceptor[known]] = True
    votes[records_responses[:, None] & ~heard_from] = NO
    if paxos.by_column:  # A message about another instance may have followed the step.
        unheard = records_responses[case] & may_be_earlier & ~heard_from[case, acceptor]
        votes[case[unheard], acceptor[unheard]] = MAYBE
    return votes


def pair_up(cases: PaxosSteps, steps: PaxosSteps, *on: str) -> tuple[Int64, Int64]:
    """Like `Facts.join`, but a step for all instances matches every instance."""
    case, step = cases.join(steps, *on)
    for_all = np.flatnonzero(steps.instance == ALL)
    more_cases, more_steps = cases.join(steps[for_all], "ballot")
    return concat(case, more_cases), concat(step, for_all[more_steps])
