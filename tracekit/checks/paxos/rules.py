"""The rules of Paxos, in the order of Lamport, "Paxos Made Simple", 2001.

``docs/reference/checks/paxos.md`` explains them.
"""

from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, concat, difference, isin
from tracekit.base.statements import Key, Statement, Why
from tracekit.checks.paxos.choice import judge_proposals
from tracekit.checks.paxos.promises import acceptor_steps, highest_promise
from tracekit.checks.paxos.quorums import majority_accepted, majority_promised
from tracekit.checks.paxos.shortfalls import doubt_quorums
from tracekit.checks.paxos.steps import ALL, NAME_ACCEPTORS, Paxos, PaxosSteps
from tracekit.checks.paxos.violations import (
    describe_broken_promise,
    describe_early_learning,
    describe_early_request,
    describe_reused_ballot,
    describe_two_values_chosen,
    describe_unsubmitted_value,
    describe_wrong_value,
)
from tracekit.checks.rules.answers import MAYBE, NO, YES, answer
from tracekit.checks.rules.facts import NOT_KNOWN
from tracekit.checks.rules.rule import Finding, every, one, rule
from tracekit.results import Violation
from tracekit.trace.schema import Kind

paxos_rule = partial(rule, Paxos)


def _nothing_to_compare(reasons: tuple[Statement, ...], missing: str) -> Finding:
    """The finding of a rule whose events are `missing`, unless `reasons` already explain that."""
    return Finding(0, reasons=reasons or (Statement(Why.EVENTS_MISSING, missing),))


# 2.1 The problem


@paxos_rule(
    "paxos.validity",
    "value",
    method="values by instance, against those submitted",
    reads=("paxos.value", "paxos.accepted_value", "paxos.instance"),
)
def validity(paxos: Paxos) -> Finding:
    """Every value that is proposed, accepted or learned was submitted for its instance."""
    submitted = paxos.submitted
    used = paxos.values_used
    reasons = paxos.incomplete("paxos.submit", "paxos.accept", "paxos.accepted", "paxos.learn")
    if len(used) and not len(submitted) and not len(paxos.of_run.submitted):
        return _nothing_to_compare(reasons, "no submitted value is recorded (paxos.submit)")

    for_this_instance = used.among(submitted, "instance", "value")
    for_any_instance = used.among(submitted[submitted.instance == ALL], "value")
    answers = answer(for_this_instance | for_any_instance)

    unmatched = np.flatnonzero(answers == NO)
    may_be_unrecorded = ~_never_submitted(paxos, used[unmatched])
    answers[unmatched[may_be_unrecorded]] = MAYBE

    def describe(case: int) -> Violation:
        return describe_unsubmitted_value(paxos, used[[case]])

    why = Statement(
        Why.EVENTS_MISSING,
        "not every process that may propose records the submitted values (paxos.submit)",
    )
    return every(used, answers, describe, why, reasons=reasons)


def _never_submitted(paxos: Paxos, used: PaxosSteps) -> Bool:
    """Which of these values, for which no paxos.submit is recorded, were certainly never submitted.

    A proposer either had the value submitted to it, or passes on one that was submitted to an
    earlier proposer.
    """
    proposed = paxos.requests[paxos.requests.process >= 0]
    records_submissions = paxos.logs_sort(lambda run: run.named("paxos.submit"))
    records_submissions &= ~paxos.shows(paxos.named("paxos.submit") & (paxos.proposed < 0))

    # The submission comes before every use of the value, so logs that continue past any one of them
    # would show it.
    uses = used + proposed[proposed.among(used, "instance", "value")]
    would_show = paxos.records_until(uses.at, records_submissions)[:, paxos.in_run(_proposers)]
    covered = uses[np.all(would_show, axis=1)]
    is_certain = used.among(covered, "instance", "value")
    is_certain &= used.among(proposed, "instance", "value")

    # A value that was learned but cannot have been chosen was never proposed.
    only_learned = ~used.among(paxos.requests + paxos.acceptances, "instance", "value")
    is_certain[only_learned] = majority_accepted(paxos, used[only_learned]) == NO
    return is_certain


def _proposers(paxos: Paxos) -> Bool:
    """Shape (names,): the processes that start a ballot, send a request or are sent a response."""
    responds = paxos.named("paxos.promise", "paxos.accepted") & paxos.kind(Kind.SEND)
    addressees = paxos.peer[responds & (paxos.peer >= 0)]
    return paxos.any_of(paxos.ballot_starts.process, paxos.requests.process, addressees)


@paxos_rule(
    "paxos.agreement", "instance", selects=("paxos.accept", "paxos.accepted", "paxos.learn")
)
def agreement(paxos: Paxos) -> Finding:
    """In one instance, no two different values are chosen or learned."""
    acceptors = paxos.acceptors
    votes = paxos.acceptances
    learned = paxos.learned
    instances = (learned + votes if acceptors.declared else learned).first("instance")

    # Only an instance with several values can break the rule.
    votes = votes[paxos.disputed[votes.instance]]
    learned = paxos.in_file_order(learned[paxos.disputed[learned.instance]])

    # A value is chosen once a majority has accepted it in one ballot.
    votes = votes[(votes.value >= 0) & isin(votes.process, acceptors.members)]
    votes = votes.first("instance", "ballot", "value", "process")
    ballots = votes.per("instance", "ballot", "value")
    knows_majority = acceptors.declared and not acceptors.reason
    has_majority = np.diff(ballots.bounds) >= acceptors.majority
    chosen = ballots.where(has_majority & knows_majority).facts

    method = "values learned"
    if knows_majority:
        method += " and values accepted by a majority, by instance"
    reasons = paxos.incomplete("paxos.learn", "paxos.accepted")
    # If no printed acceptance has a value, the learned values decide.
    if not paxos.logging.is_free_form or (paxos.accepted_messages.value >= 0).any():
        reasons += paxos.missing_values
    decisions = learned + chosen
    return one(
        "value",
        per=["instance"],
        of=decisions,
        describe=partial(describe_two_values_chosen, paxos, learned, chosen),
        certain=np.full(len(decisions), True),
        examined=len(instances),
        reasons=reasons,
        method=method,
    )


# 2.2 Choosing a value


@paxos_rule(
    "paxos.promise-monotonic",
    "acceptor step",
    method="each step against the highest promise before it",
    reads=("paxos.ballot", "paxos.accepted_ballot", "paxos.instance"),
)
def promise_monotonic(paxos: Paxos) -> Finding:
    """An acceptor's promise never decreases, even across a restart, and it accepts nothing below
    it.
    """
    promises = paxos.own(paxos.promises).by("at")
    steps = acceptor_steps(paxos)
    reasons = paxos.incomplete("paxos.promise", "paxos.accepted")

    promisers = np.flatnonzero(paxos.in_run(lambda run: run.any_of(run.own(run.promises).process)))
    if len(steps) and not len(promisers):
        missing = "no promise is recorded (paxos.promised, paxos.promise)"
        return _nothing_to_compare(reasons, missing)
    if silent := paxos.listed_names(difference(steps.process, promisers)):
        missing = f"no promise of {silent} is recorded, so it is not known whether it broke one"
        reasons += (Statement(Why.EVENTS_MISSING, missing),)

    # Report the first step below a promise for each acceptor and instance.
    promised = highest_promise(promises, steps, steps.after)
    is_lower = steps.ballot < promised
    is_unordered = paxos.ballots.are_unordered(steps.ballot, promised)
    if paxos.ballots.doubt and (is_lower & is_unordered).any():
        reasons += (paxos.ballots.doubt,)
    too_low = steps[is_lower & ~is_unordered].by("at")
    broken = too_low.first("process", "instance").by("at")

    # A step that only a later state shows may have come before or after a promise in between.
    imprecise = steps[(steps.after < steps.at - 1) & (steps.ballot >= promised)]
    promised_at_most = highest_promise(promises, imprecise, imprecise.at - 1)
    undecided = imprecise[imprecise.ballot < promised_at_most]

    def describe(case: int) -> Violation:
        step = broken[[case]]
        is_step = (steps.at == step.at[0]) & (steps.accepts == step.accepts)
        return describe_broken_promise(paxos, promises, step, promised[is_step].max())

    cases = list(range(len(broken)))
    why = Statement(
        Why.ORDER_UNKNOWN,
        "it is not recorded whether it was accepted before the promise",
        key=Key.NEEDS_MESSAGES,
    )
    return Finding(
        examined=len(steps) - len(undecided),
        broken=cases,
        describe=describe,
        certain=lambda: cases,
        undecided=undecided.at,
        why=why,
        reasons=reasons,
        locate=broken.at.take,
    )


@paxos_rule(
    "paxos.value-choice",
    "proposal",
    method="each proposal against the values accepted in lower ballots",
)
def value_choice(paxos: Paxos) -> Finding:
    """For every proposal there is a majority of acceptors whose highest lower-numbered acceptance
    has its value.
    """
    acceptors = paxos.acceptors
    proposals = paxos.proposals
    votes = paxos.acceptances[isin(paxos.acceptances.process, acceptors.members)]

    reasons = paxos.incomplete("paxos.accept", "paxos.accepted") + paxos.missing_values
    if acceptors.reason:
        reasons += (acceptors.reason,)
    if len(proposals) and not len(votes):
        votes_in_other_parts = paxos.by_column and len(paxos.of_run.acceptances)
        if not votes_in_other_parts:
            missing = "no acceptance is recorded, so no proposal is known to be constrained"
            return _nothing_to_compare(reasons, missing)

    # Only an instance with several values can break the rule.
    disputed = np.flatnonzero(paxos.disputed[proposals.instance])
    votes = votes[paxos.disputed[votes.instance]].first("instance", "ballot", "process", "value")
    named_without_events = int((acceptors.members >= len(paxos.trace.processes)).sum())
    absent = acceptors.unnamed + named_without_events
    choices = judge_proposals(proposals[disputed], votes, acceptors, absent)

    answers = np.full(len(proposals), YES)
    if acceptors.declared and not acceptors.reason and not paxos.ballots.doubt:
        answers[disputed] = choices.answers
    else:
        answers[disputed] = np.maximum(choices.answers, MAYBE)

    def describe(case: int) -> Violation:
        binding = choices.binding[np.searchsorted(disputed, case)]
        highest = np.sort(binding)[::-1][: acceptors.blocking]
        return describe_wrong_value(paxos, proposals[[case]], choices.votes[highest].by("process"))

    if acceptors.declared:
        why = Statement(
            Why.EVENTS_MISSING, "the accepted values of too many acceptors are not recorded"
        )
    else:
        why = Statement(
            Why.UNDECLARED, "the number of acceptors is not recorded (paxos.acceptors, or n)"
        )
    suspects = disputed[(choices.answers != YES) & (answers[disputed] == MAYBE)]
    if paxos.logging.omits_events and not paxos.missing_values:
        reasons += tuple(_doubt_choice(paxos, proposals[[case]]) for case in suspects[:1])
    why = paxos.ballots.doubt or why
    return every(
        proposals,
        answers,
        describe,
        why,
        certain=np.full(len(proposals), True),
        reasons=reasons,
        rests_on=acceptors.rests_on,
    )


def _doubt_choice(paxos: Paxos, proposal: PaxosSteps) -> Statement:
    """The reason that keeps a run from passing if no quorum in its logs allows a proposal."""
    ballot = paxos.ballots.show(proposal.ballot[0])
    value = paxos.value_name(proposal.value[0])
    place = paxos.trace.place(int(paxos.rows[proposal.at[0]]))
    sentence = (
        f"ballot {ballot}{paxos.where(proposal)} has the value {value} ({place}), "
        "though a lower ballot may have chosen another"
    )
    if not paxos.acceptors.declared:
        sentence += f". To decide that, {NAME_ACCEPTORS}"
    return Statement(Why.EVENTS_MISSING, sentence, excusable=False)


@paxos_rule("paxos.quorum", "quorum", method="promises and acceptances before each event")
def quorums(paxos: Paxos) -> Finding:
    """Accept requests follow a majority of promises, and learning follows a majority of
    acceptances.
    """
    acceptors = paxos.acceptors
    requests = paxos.own(paxos.requests).first("process", "instance", "ballot").by("at")
    learned = paxos.own(paxos.learned).first("process", "instance", "value").by("at")
    if acceptors.reason:
        return Finding(0, reasons=(acceptors.reason,))

    answers = concat(majority_promised(paxos, requests), majority_accepted(paxos, learned))
    cases = requests + learned

    def describe(case: int) -> Violation:
        if case < len(requests):
            return describe_early_request(paxos, cases[[case]])
        return describe_early_learning(paxos, cases[[case]])

    why = Statement(
        Why.EVENTS_MISSING, "the promises or acceptances up to that point are not recorded"
    )
    reasons = paxos.incomplete("paxos.accept", "paxos.learn")
    shortfalls = doubt_quorums(paxos, learned) if paxos.logging.omits_events else Finding(0)
    reasons += shortfalls.reasons
    return every(
        cases,
        answers,
        describe,
        why,
        reasons=reasons,
        rests_on=acceptors.rests_on,
        remark=shortfalls.remark,
    )


# 2.5 The implementation


@paxos_rule("paxos.unique-ballot", "ballot", method="ballots by instance")
def unique_ballot(paxos: Paxos) -> Finding:
    """In one instance, a ballot belongs to one proposer, is started once, and has one value."""
    # Each use of a ballot states either its proposer or its value.
    proposers = _ballot_proposers(paxos)
    proposers = replace(proposers, value=np.full(len(proposers), NOT_KNOWN))
    values = replace(paxos.proposals, process=np.full(len(paxos.proposals), NOT_KNOWN))
    ballots = (proposers + values).per("instance", "ballot")

    begun = paxos.own(paxos.ballot_starts)
    starts = begun[paxos.named("paxos.start_ballot")[begun.at]].per("instance", "ballot")
    repeated_starts = starts.where(np.diff(starts.bounds) > 1).facts
    first_uses = ballots.facts[ballots.bounds[:-1]]
    started_twice = first_uses.among(repeated_starts, "instance", "ballot")

    broken = ballots.where(ballots.differ("value", "process") | started_twice)
    describe = partial(describe_reused_ballot, paxos, repeated_starts)
    reasons = paxos.incomplete(
        "paxos.start_ballot", "paxos.prepare", "paxos.accept", "paxos.accepted"
    )
    return Finding(len(ballots), broken, describe, certain=lambda: broken, reasons=reasons)


def _ballot_proposers(paxos: Paxos) -> PaxosSteps:
    """The processes that use each ballot in each instance."""
    begun = paxos.ballot_starts
    if paxos.logging.is_free_form:
        # Simple programs let proposers race for a number. That is safe if it is promised only once.
        promises = paxos.own(paxos.promises)
        is_made = paxos.named("paxos.promise") & ~paxos.kind(Kind.RECEIVE)
        alike = promises[is_made[promises.at]].per("process", "instance", "ballot")
        repeated = alike.where(np.diff(alike.bounds) > 1).facts
        is_contested = begun.among(repeated, "instance", "ballot")
        is_request = paxos.named("paxos.prepare")[begun.at]
        begun = begun[~is_request | is_contested]
    steps = begun + paxos.requests
    # Prefer the proposer's own event to a receiver's.
    proposers = (paxos.own(steps) + steps).first("instance", "ballot", "process")
    proposers = proposers[proposers.process >= 0]

    # A ballot that is started for all instances is also in use in each single one.
    for_all = proposers[proposers.instance == ALL]
    for_one = proposers[proposers.instance != ALL]
    single, general = for_one.join(for_all, "ballot")
    return proposers + replace(for_all[general], instance=for_one.instance[single])
