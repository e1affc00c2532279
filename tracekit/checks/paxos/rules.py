"""The rules of Paxos, in the order of Lamport, "Paxos Made Simple", 2001.

``docs/reference/checks/paxos.md`` explains them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, difference, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import listed
from tracekit.checks.paxos.choice import judge_proposals
from tracekit.checks.paxos.steps import ALL, MISSING, Paxos, PaxosSteps
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer, quorum, unless
from tracekit.checks.rules.facts import NOT_KNOWN, first_difference
from tracekit.checks.rules.rule import Finding, every, one, rule
from tracekit.results import Violation
from tracekit.trace.schema import Kind

paxos_rule = partial(rule, Paxos)
CASES_PER_BLOCK = 50_000
"""How many cases are examined at once. This bounds memory."""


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
        return Finding(
            0,
            reasons=reasons
            or (Statement(Why.EVENTS_MISSING, "no submitted value is recorded (paxos.submit)"),),
        )
    known = used.among(submitted, "instance", "value") | used.among(
        submitted[submitted.instance == ALL], "value"
    )
    answers = answer(known)
    unsubmitted = np.flatnonzero(answers == NO)
    answers[unsubmitted[~_never_submitted(paxos, used[unsubmitted])]] = MAYBE

    def describe(case: int) -> Violation:
        value = used[[case]]
        at = value.at[0]
        name = paxos.value_name(value.value[0])
        learners = paxos.learned[paxos.learned.among(value, "instance", "value")].by("at").at[:1]
        if at in learners:
            what = (
                f"learned that {abbreviate(name)} is chosen{paxos.where(value)}, "
                "a value that nobody had submitted."
            )
        else:
            what = (
                f"used the value {abbreviate(name)}{paxos.where(value)}, which nobody had "
                "submitted."
            )
            what += "".join(
                f" {paxos.name(one)} learned that it is chosen ({paxos.event(one)})."
                for one in learners
            )
        return paxos.violation(
            "value-never-put-forward",
            f"{paxos.name(at)} {what}",
            [(at, paxos.text(at))],
            facts={**paxos.about(value), "value": name, "learned": len(learners) > 0},
        )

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
    records = paxos.in_run(lambda run: run.shows(run.named("paxos.submit")))
    records &= ~paxos.shows(paxos.named("paxos.submit") & (paxos.proposed < 0))
    # The submission comes before every use of the value, so logs that continue past any one of them
    # would show it.
    uses = used + proposed[proposed.among(used, "instance", "value")]
    recorded = paxos.records_until(uses.at, records)[:, paxos.in_run(_proposers)]
    covered = uses[np.all(recorded, axis=1)]
    sure: Bool = used.among(covered, "instance", "value") & used.among(
        proposed, "instance", "value"
    )
    # A value that was learned but cannot have been chosen was never proposed.
    learned = ~used.among(paxos.requests + paxos.acceptances, "instance", "value")
    sure[learned] = _majority_accepted(paxos, used[learned]) == NO
    return sure


def _proposers(paxos: Paxos) -> Bool:
    answered = (
        paxos.named("paxos.promise", "paxos.accepted") & paxos.kind(Kind.SEND) & (paxos.peer >= 0)
    )
    return paxos.any_of(paxos.begun.process, paxos.requests.process, paxos.peer[answered])


@paxos_rule(
    "paxos.agreement", "instance", selects=("paxos.accept", "paxos.accepted", "paxos.learn")
)
def agreement(paxos: Paxos) -> Finding:
    """In one instance, no two different values are chosen or learned."""
    group = paxos.acceptors
    votes = paxos.acceptances
    learned = paxos.learned
    instances = (learned + votes if group.declared else learned).first("instance")
    votes = votes[paxos.disputed[votes.instance]]
    learned = paxos.in_file_order(learned[paxos.disputed[learned.instance]])
    votes = votes[(votes.value >= 0) & isin(votes.process, group.members)]
    ballots = votes.first("instance", "ballot", "value", "process").per(
        "instance", "ballot", "value"
    )
    counted = group.declared and not group.reason
    chosen = ballots.where((np.diff(ballots.bounds) >= group.majority) & counted)

    def describe(alike: PaxosSteps) -> Violation:
        _, pair = first_difference(alike, "value")
        events = []
        how = []
        deciding = []
        names = [paxos.value_name(value) for value in pair.value]
        for at, ballot, value, name in zip(pair.at, pair.ballot, pair.value, names, strict=True):
            if at in learned.at:
                events.append((at, f"learns that {name} is chosen"))
                how.append(f"{paxos.name(at)} learned {abbreviate(name)}")
                deciding.append(at)
                continue
            mine = chosen.facts
            mine = mine[
                (mine.instance == pair.instance[0])
                & (mine.ballot == ballot)
                & (mine.value == value)
            ]
            # The acceptors only follow the proposal, so it is the proposal that conflicts with the
            # other value.
            requests = paxos.own(paxos.requests)
            proposal = requests[requests.among(mine, "instance", "ballot", "value")].at[:1]
            events += [(a, f"proposes {name}, ballot {ballot}") for a in proposal]
            events += [(a, f"accepts {name}, ballot {ballot}") for a in mine.at[: group.majority]]
            deciding.append(proposal[0] if len(proposal) else events[-1][0])
            voters = [paxos.names[p] for p in mine.process[: group.majority]]
            how.append(f"{abbreviate(name)} was accepted by {listed(voters)}, a majority")
        return paxos.violation(
            "two-values-chosen",
            f"Two values were chosen{paxos.where(pair)}: {how[0]}, and {how[1]}. "
            "Only one may ever be chosen.",
            paxos.order_witness(events),
            facts={**paxos.about(pair), "values": names},
            rivals=deciding,
        )

    decided = learned + chosen.facts
    return one(
        "value",
        per=["instance"],
        of=decided,
        describe=describe,
        certain=np.full(len(decided), True),
        examined=len(instances),
        reasons=paxos.incomplete("paxos.learn", "paxos.accepted") + paxos.missing_values,
        method="values learned" + " and values accepted by a majority, by instance" * counted,
    )


# 2.2 Choosing a value


@immutable
class _Act(PaxosSteps):
    """A promise or an acceptance.

    after: the last position after which it certainly happened.
    accepts: whether it is an acceptance.
    """

    after: Int64
    accepts: Bool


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
    acts = _acts(paxos)
    reasons = paxos.incomplete("paxos.promise", "paxos.accepted")
    promising = np.flatnonzero(paxos.in_run(lambda run: run.any_of(run.own(run.promises).process)))
    if len(acts) and not len(promising):
        return Finding(
            0,
            reasons=reasons
            or (
                Statement(
                    Why.EVENTS_MISSING, "no promise is recorded (paxos.promised, paxos.promise)"
                ),
            ),
        )
    unbound = paxos.listed_names(difference(acts.process, promising))
    if unbound:
        reasons += (
            Statement(
                Why.EVENTS_MISSING,
                f"no promise of {unbound} is recorded, so it is not known whether it broke one",
            ),
        )
    highest = _highest_promise(promises, acts, acts.after)
    first = acts[acts.ballot < highest].by("at").first("process", "instance").by("at")
    vague = acts[(acts.after < acts.at - 1) & (acts.ballot >= highest)]
    vague = vague[vague.ballot < _highest_promise(promises, vague, vague.at - 1)]

    def describe(act: _Act) -> Violation:
        at = act.at[0]
        ballot = act.ballot[0]
        kept = highest[(acts.at == at) & (acts.accepts == act.accepts)].max()
        binding = promises[
            (promises.process == act.process)
            & (promises.ballot == kept)
            & (promises.at <= act.after)
        ]
        binding = binding[
            (binding.instance == act.instance) | (binding.instance == ALL) | (act.instance == ALL)
        ]
        source = binding.at[0]
        name = paxos.name(at)
        restarts = source + 1 + np.flatnonzero(paxos.kind(Kind.RESTART)[source + 1 : at + 1])[:1]
        forgot = f" It restarted in between ({paxos.event(restarts[0])})." if len(restarts) else ""
        accepts = bool(act.accepts[0])
        what = (
            f"accepted the proposal of ballot {ballot}"
            if accepts
            else f"promised the lower ballot {ballot}"
        )
        events = [(source, f"promises ballot {kept}{paxos.where(act)}")]
        events += [(r, paxos.text(r)) for r in restarts if r != at]
        return paxos.violation(
            "promise-broken" if accepts else "promise-lowered",
            f"{name} had promised ballot {kept}{paxos.where(act)}, and then {what}. "
            f"A promise rules out all lower ballots.{forgot}",
            [*events, (at, f"accepts ballot {ballot}" if accepts else f"has promised {ballot}")],
            facts={
                **paxos.about(act),
                "acceptor": name,
                "promised": kept,
                "ballot": ballot,
                "restarted": len(restarts) > 0,
            },
        )

    cases = list(range(len(first)))
    why = Statement(
        Why.ORDER_UNKNOWN, "it is not recorded whether it was accepted before the promise"
    )
    return Finding(
        len(acts) - len(vague),
        cases,
        lambda case: describe(first[[case]]),
        lambda: cases,
        vague.at,
        why,
        reasons=reasons,
        locate=first.at.take,
    )


def _acts(paxos: Paxos) -> _Act:
    """The acceptances, then the promises, that the acceptor's own log places in time."""
    states = paxos.own(paxos.accepted_states)
    announced = paxos.own(paxos.accepted_messages)
    # Some events are acceptances themselves. Otherwise one lies between a state and an earlier,
    # different one.
    # A response, even to oneself, arrives some time after the step.
    late = paxos.kind(Kind.RECEIVE)
    accepts = paxos.named("paxos.accepted") & ~late
    accepts |= paxos.named("paxos.accept") & (paxos.ballot == paxos.accepted_ballot)
    accepted = (states + announced).by("at").first("process", "instance", "ballot")
    accepted = accepted[accepts[accepted.at]]
    states = states.per("process", "instance").facts
    same = np.append(False, np.diff(states.codes("process", "instance")) == 0)[: len(states)]
    before = np.where(same, np.roll(states.at, 1), NOT_KNOWN)
    changed = (~same | (states.ballot != np.roll(states.ballot, 1))) & ~isin(states.at, accepted.at)
    promises = paxos.own(paxos.promises).by("at")
    state = paxos.promised
    first = promises.first("process", "instance", "ballot")
    promises = (
        promises[state[promises.at] == promises.ballot]
        + first[(state[first.at] < 0) & ~late[first.at]]
    )
    steps = accepted + states[changed] + promises
    after = np.concatenate([accepted.at - 1, before[changed], promises.at - 1])
    return _Act(
        **steps.columns, after=after, accepts=np.arange(len(steps)) < len(steps) - len(promises)
    )


def _highest_promise(promises: PaxosSteps, acts: _Act, until: Int64) -> Int64:
    """The highest ballot that each act's acceptor had promised by `until`, for its instance or all;
    -1 if none.
    """
    both = promises + PaxosSteps(
        acts.at, acts.process, acts.instance, np.full(len(acts), NOT_KNOWN), acts.value
    )
    when = np.append(2 * promises.at, 2 * until + 1)

    def highest(steps: PaxosSteps) -> Int64:
        order = order_by(steps.codes("process", "instance"), when)
        key = steps.codes("process", "instance", "ballot")[order]
        ballot = np.empty(len(steps), np.int64)
        top = np.maximum.accumulate(
            np.where(key == np.maximum.accumulate(key), np.arange(len(key)), 0)
        )
        ballot[order] = steps.ballot[order[top]]
        return ballot[len(promises) :]

    if (both.instance != ALL).all():
        return highest(both)
    anywhere = replace(both, instance=np.zeros_like(both.at))
    general = both.instance == ALL
    for_all = highest(replace(anywhere, ballot=np.where(general, both.ballot, NOT_KNOWN)))
    return np.where(acts.instance == ALL, highest(anywhere), np.maximum(highest(both), for_all))


@paxos_rule(
    "paxos.value-choice",
    "proposal",
    method="each proposal against the values accepted in lower ballots",
)
def value_choice(paxos: Paxos) -> Finding:
    """For every proposal there is a majority of acceptors whose highest lower-numbered acceptance
    has its value.
    """
    group = paxos.acceptors
    votes = paxos.acceptances
    proposals = paxos.proposals
    votes = votes[isin(votes.process, group.members)]
    reasons = (
        paxos.incomplete("paxos.accept", "paxos.accepted")
        + paxos.missing_values
        + ((group.reason,) if group.reason else ())
    )
    if (
        len(proposals)
        and not len(votes)
        and not (paxos.by_column and len(paxos.of_run.acceptances))
    ):
        return Finding(
            0,
            reasons=reasons
            or (
                Statement(
                    Why.EVENTS_MISSING,
                    "no acceptance is recorded, so no proposal is known to be constrained",
                ),
            ),
        )
    # Nothing can be wrong where all agree.
    disputed = np.flatnonzero(paxos.disputed[proposals.instance])
    votes = votes[paxos.disputed[votes.instance]].first("instance", "ballot", "process", "value")
    absent = group.unnamed + int((group.members >= len(paxos.trace.processes)).sum())
    choices = judge_proposals(proposals[disputed], votes, group, absent)
    answers = np.full(len(proposals), YES)
    answers[disputed] = (
        choices.answers
        if group.declared and not group.reason
        else np.maximum(choices.answers, MAYBE)
    )

    def describe(case: int) -> Violation:
        proposal = proposals[[case]]
        bound = choices.binding[np.searchsorted(disputed, case)]
        at = proposal.at[0]
        ballot = proposal.ballot[0]
        name = paxos.value_name(proposal.value[0])
        who = paxos.name(at) if proposal.process[0] < 0 else paxos.names[proposal.process[0]]
        mine = choices.votes[np.sort(bound)[::-1][: group.blocking]].by("process")
        accepted = [
            {
                "acceptor": paxos.names[process],
                "ballot": int(number),
                "value": paxos.value_name(value),
            }
            for process, number, value in zip(mine.process, mine.ballot, mine.value, strict=True)
        ]
        # The rule is about lower ballots, not earlier ones.
        later = paxos.happened(np.full(len(mine), at), mine.at)
        held = [
            f"{listed([paxos.names[process] for process in alike.process])} "
            f"{'' if later.any() else 'had '}accepted "
            f"{abbreviate(paxos.value_name(alike.value[0]))} (ballot {alike.ballot[0]})"
            for alike in mine.per("ballot", "value")
        ]
        events = [
            (a, f"accepts {e['value']}, ballot {e['ballot']}")
            for a, e in zip(mine.at, accepted, strict=True)
        ]
        return paxos.violation(
            "value-not-left-by-a-quorum",
            f"{who} used {abbreviate(name)} for ballot {ballot}{paxos.where(proposal)}, "
            f"though {listed(held)}. Every majority of the {group.count} acceptors includes "
            f"{'it' if len(mine) == 1 else 'one of these'}.",
            paxos.order_witness([*events, (at, f"proposal of ballot {ballot} with {name}")]),
            facts={**paxos.about(proposal), "ballot": ballot, "value": name, "accepted": accepted},
        )

    why = Statement(
        Why.EVENTS_MISSING, "the accepted values of too many acceptors are not recorded"
    )
    if not group.declared:
        why = Statement(
            Why.UNDECLARED, "the number of acceptors is not recorded (paxos.acceptors, or n)"
        )
    certain = np.full(len(proposals), True)
    return every(
        proposals, answers, describe, why, certain=certain, reasons=reasons, rests_on=group.rests_on
    )


@paxos_rule("paxos.quorum", "quorum", method="promises and acceptances before each event")
def quorums(paxos: Paxos) -> Finding:
    """Accept requests follow a majority of promises, and learning follows a majority of
    acceptances.
    """
    group = paxos.acceptors
    requests = paxos.own(paxos.requests).first("process", "instance", "ballot").by("at")
    learned = paxos.own(paxos.learned).first("process", "instance", "value").by("at")
    if group.reason:
        return Finding(0, reasons=(group.reason,))
    answers = np.append(_majority_promised(paxos, requests), _majority_accepted(paxos, learned))
    cases = requests + learned

    def describe(case: int) -> Violation:
        if case < len(requests):
            return _describe_request(paxos, requests[[case]])
        return _describe_learned(paxos, cases[[case]])

    why = Statement(
        Why.EVENTS_MISSING, "the promises or acceptances up to that point are not recorded"
    )
    reasons = paxos.incomplete("paxos.accept", "paxos.learn")
    return every(cases, answers, describe, why, reasons=reasons, rests_on=group.rests_on)


def _majority_promised(paxos: Paxos, requests: PaxosSteps) -> Answers:
    """Whether each proposer knew that a majority had promised."""
    heard = paxos.named("paxos.promise") & paxos.kind(Kind.RECEIVE)
    lost = (paxos.actor < 0) | (paxos.instance == MISSING) | (paxos.ballot < 0)
    begun = paxos.own(paxos.begun)
    since = requests.among(begun, "process", "instance", "ballot") | paxos.starts[requests.process]
    since |= requests.among(begun[begun.instance == ALL], "process", "ballot")
    listens = paxos.in_run(
        lambda run: run.shows(run.named("paxos.promise") & run.kind(Kind.RECEIVE))
    )
    records_responses = (listens & ~paxos.shows(heard & lost))[requests.process] & since
    records = partial(
        paxos.records_requested_steps, paxos.promises, "paxos.prepare", "paxos.promise", paxos.begun
    )
    return _by_quorum(
        paxos, requests, paxos.promises, ("instance", "ballot"), records, records_responses
    )


def _majority_accepted(paxos: Paxos, learned: PaxosSteps) -> Answers:
    """Whether a majority had accepted each learned value under one ballot, which may be
    unrecorded.
    """
    votes = paxos.acceptances
    on = ("instance", "ballot", "value")
    records = partial(
        paxos.records_requested_steps, votes, "paxos.accept", "paxos.accepted", paxos.requests
    )
    which, of = learned.join(paxos.proposals, "instance", "value")
    answers = np.full(len(learned), NO)
    cases = replace(learned[which], ballot=paxos.proposals.ballot[of])
    np.maximum.at(
        answers, which, _by_quorum(paxos, cases, votes, on, records, np.full(len(cases), False))
    )
    rest = np.flatnonzero(answers == NO)
    unseen = replace(learned[rest], ballot=np.full(len(rest), NOT_KNOWN))
    answers[rest] = _by_quorum(paxos, unseen, votes, on, records, np.full(len(rest), False))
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

    records: returns, with shape (names,), the acceptors that record the steps that others request.
    records_responses: the cases whose process records every response, so that it knew of no other
        steps.
    """
    group = paxos.acceptors
    answers = np.full(len(cases), YES)
    heard = np.zeros((len(cases), len(paxos.names)), np.bool_)
    own = paxos.own(steps).first("process", *on)
    for start in range(0, len(cases), CASES_PER_BLOCK):
        case, step = _pairs(cases[start : start + CASES_PER_BLOCK], own, *on)
        known = paxos.known.precedes(own.at[step], cases.at[start + case])
        heard[start + case[known], own.process[step[known]]] = True
    left = np.flatnonzero(heard[:, group.members].sum(axis=1) < group.majority)
    if len(left):
        votes = _votes(paxos, cases[left], steps, on, records(), records_responses[left])
        answers[left] = quorum(votes, group.majority)
    return answers if group.declared else np.maximum(answers, MAYBE)


def _votes(
    paxos: Paxos,
    cases: PaxosSteps,
    steps: PaxosSteps,
    on: tuple[str, ...],
    records: Bool,
    records_responses: Bool,
) -> Answers:
    """Shape (cases, acceptors + 1): who had taken the step; see `_by_quorum`."""
    group = paxos.acceptors
    number = np.arange(len(cases))
    case, step = _pairs(cases, steps, *on)
    who = steps.process[step]
    at = steps.at[step]
    votes = np.where(paxos.records_until(cases.at, records), NO, MAYBE)
    for value, holds in (
        (MAYBE, ~paxos.happened(cases.at[case], at)),
        (YES, paxos.happened(at, cases.at[case])),
    ):
        votes[case[holds], who[holds]] = value
    heard = np.zeros(votes.shape, np.bool_)
    known = paxos.known.precedes(at, cases.at[case])
    heard[case[known], who[known]] = True
    votes[records_responses[:, None] & ~heard] = NO
    if paxos.by_column:  # A message about another instance may have followed the step.
        unheard = records_responses[case] & ~paxos.happened(cases.at[case], at) & ~heard[case, who]
        votes[case[unheard], who[unheard]] = MAYBE
    # A proposer's step for its own ballot need not be recorded, and the proposer may be an unnamed
    # acceptor.
    proposers = paxos.begun + paxos.requests[paxos.requests.process >= 0]
    case, of = _pairs(cases, proposers, "instance", "ballot")
    # It would know of another's.
    unheard = ~records_responses[case] | (proposers.process[of] == cases.process[case])
    case = case[unheard]
    of = of[unheard]
    votes[case, proposers.process[of]] = np.maximum(votes[case, proposers.process[of]], MAYBE)
    named = isin(number, case[isin(proposers.process[of], group.members)])
    nameless = (cases.ballot >= 0) & ~named & ((group.unnamed > 0) | ~isin(number, case))
    unnamed = np.repeat(np.where(records_responses, NO, MAYBE)[:, None], group.unnamed, axis=1)
    return np.hstack([votes[:, group.members], unnamed, np.where(nameless, MAYBE, NO)[:, None]])


def _pairs(cases: PaxosSteps, steps: PaxosSteps, *on: str) -> tuple[Int64, Int64]:
    """Like `Facts.join`, but a step for all instances matches every instance."""
    case, step = cases.join(steps, *on)
    for_all = np.flatnonzero(steps.instance == ALL)
    others, of = cases.join(steps[for_all], "ballot")
    return np.append(case, others), np.append(step, for_all[of])


def _describe_request(paxos: Paxos, request: PaxosSteps) -> Violation:
    group = paxos.acceptors
    ballot = request.ballot[0]
    name = paxos.name(request.at[0])
    mine = paxos.promises[
        (paxos.promises.ballot == ballot)
        & isin(paxos.promises.instance, [request.instance[0], ALL])
    ]
    mine = mine[
        isin(mine.process, group.members) & paxos.known.includes(mine.at, request.at[0])
    ].first("process")
    promised = [paxos.names[process] for process in mine.process]
    return paxos.violation(
        "proposed-without-quorum",
        f"{name} sent an accept request for ballot {ballot}{paxos.where(request)} when "
        f"{_only(promised)} had promised it; it needs {group.majority} of {group.count}.",
        [
            *((at, f"promises ballot {ballot}") for at in mine.at),
            (request.at[0], paxos.text(request.at[0])),
        ],
        facts={
            **paxos.about(request),
            "ballot": ballot,
            "promised": promised,
            "needed": group.majority,
        },
    )


def _describe_learned(paxos: Paxos, learned: PaxosSteps) -> Violation:
    group = paxos.acceptors
    votes = paxos.acceptances
    at = learned.at[0]
    votes = votes[votes.among(learned, "instance", "value") & isin(votes.process, group.members)]
    votes = votes[paxos.happened(votes.at, np.full(len(votes), at))].first("ballot", "process")
    ballots = votes.per("ballot")
    best = ballots[int(np.argmax(np.diff(ballots.bounds)))] if len(ballots) else votes
    name = paxos.value_name(learned.value[0])
    accepted = [paxos.names[process] for process in best.process]
    under = f" under ballot {best.ballot[0]}" if len(best) else ""
    return paxos.violation(
        "learned-without-quorum",
        f"{paxos.name(at)} learned that {abbreviate(name)} is chosen{paxos.where(learned)} when "
        f"{_only(accepted)} had accepted it{under}; it needs {group.majority} of {group.count}.",
        [*((a, f"accepts {name}") for a in best.at), (at, f"learns that {name} is chosen")],
        facts={
            **paxos.about(learned),
            "value": name,
            "accepted": accepted,
            "needed": group.majority,
        },
    )


def _only(names: list[str]) -> str:
    return f"only {listed(names)}" if names else "nobody"


def abbreviate(name: str, limit: int = 60) -> str:
    """Shortens a long value for use in a sentence."""
    return name if len(name) <= limit else f"{name[:limit]}..."


# 2.5 The implementation


@paxos_rule("paxos.unique-ballot", "ballot", method="ballots by instance")
def unique_ballot(paxos: Paxos) -> Finding:
    """In one instance, a ballot belongs to one proposer, is started once, and has one value."""
    steps = paxos.begun + paxos.requests
    # Its own event, not a receiver's.
    proposers = (paxos.own(steps) + steps).first("instance", "ballot", "process")
    proposers = proposers[proposers.process >= 0]
    for_all = proposers[proposers.instance == ALL]
    for_one = proposers[proposers.instance != ALL]
    # A proposer in one instance may have started that ballot for all.
    which, of = for_one.join(for_all, "ballot")
    proposers += replace(for_all[of], instance=for_one.instance[which])
    values = paxos.proposals
    nobody = np.full(len(values), NOT_KNOWN)
    nothing = np.full(len(proposers), NOT_KNOWN)
    used = replace(proposers, value=nothing) + replace(values, process=nobody)
    ballots = used.per("instance", "ballot")
    begun = paxos.own(paxos.begun)
    starts = begun[paxos.named("paxos.start_ballot")[begun.at]].per("instance", "ballot")
    twice = starts.where(np.diff(starts.bounds) > 1).facts
    again = ballots.facts[ballots.bounds[:-1]].among(twice, "instance", "ballot")
    broken = ballots.where(ballots.differ("value", "process") | again)

    def describe(ballot: PaxosSteps) -> Violation:
        number = ballot.ballot[0]
        where = paxos.where(ballot)
        restarts = np.empty(0, np.int64)
        facts = {**paxos.about(ballot), "ballot": number}
        one_ballot = ballot.per("ballot")
        if one_ballot.differ("value")[0]:
            anomaly = "ballot-with-two-values"
            pair = first_difference(ballot, "value")[1]
            names = [paxos.value_name(value) for value in pair.value]
            summary = (
                f"Ballot {number}{where} carries two values, {abbreviate(names[0])} and "
                f"{abbreviate(names[1])}."
            )
            facts |= {"values": names}
        elif one_ballot.differ("process")[0]:
            anomaly = "ballot-of-two-proposers"
            pair = first_difference(ballot, "process")[1]
            names = [paxos.names[process] for process in pair.process]
            summary = (
                f"{listed(names)} both use ballot {number}{where}. "
                "Proposers must use disjoint sets of ballot numbers."
            )
            facts |= {"proposers": names}
        else:
            anomaly = "ballot-begun-twice"
            pair = twice[twice.among(ballot, "instance", "ballot")][:2]
            restarts = (
                pair.at[0] + np.flatnonzero(paxos.kind(Kind.RESTART)[pair.at[0] : pair.at[1]])[:1]
            )
            forgot = (
                f" It restarted in between ({paxos.event(restarts[0])})." if len(restarts) else ""
            )
            name = paxos.name(pair.at[0])
            summary = (
                f"{name} began ballot {number}{where} twice. A proposer must never reuse a ballot "
                f"number.{forgot}"
            )
            facts |= {"proposers": [name]}
        events = [(at, paxos.text(at)) for at in (pair.at[0], *restarts, pair.at[1])]
        return paxos.violation(
            anomaly, summary, paxos.order_witness(events), facts=facts, rivals=pair.at
        )

    reasons = paxos.incomplete(
        "paxos.start_ballot", "paxos.prepare", "paxos.accept", "paxos.accepted"
    )
    return Finding(len(ballots), broken, describe, lambda: broken, reasons=reasons)
