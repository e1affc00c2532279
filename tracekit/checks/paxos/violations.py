"""The wording and the witness of each violation of Paxos."""

import numpy as np

from tracekit.base.arrays import Int64, isin
from tracekit.base.words import listed
from tracekit.checks.paxos.promises import AcceptorSteps
from tracekit.checks.paxos.steps import ALL, Paxos, PaxosSteps
from tracekit.checks.rules.facts import first_difference
from tracekit.results import Violation
from tracekit.trace.schema import Kind


def describe_unsubmitted_value(paxos: Paxos, use: PaxosSteps) -> Violation:
    """Describes the use of a value that nobody submitted."""
    at = use.at[0]
    value = paxos.value_name(use.value[0])
    learned = paxos.learned[paxos.learned.among(use, "instance", "value")]
    first_learned = learned.by("at").at[:1]
    where = paxos.where(use)
    # The value may have been submitted for another instance.
    unsubmitted = "nobody had submitted for that instance" if where else "nobody had submitted"

    if at in first_learned:
        did = f"learned that {_abbreviate(value)} is chosen{where}, a value that {unsubmitted}."
    else:
        did = f"used the value {_abbreviate(value)}{where}, which {unsubmitted}."
        for event in first_learned:
            did += f" {paxos.name(event)} learned that it is chosen ({paxos.event(event)})."
    return paxos.violation(
        "value-never-put-forward",
        f"{paxos.name(at)} {did}",
        [(at, paxos.text(at))],
        facts={**paxos.about(use), "value": value, "learned": len(first_learned) > 0},
    )


def describe_two_values_chosen(
    paxos: Paxos, learned: PaxosSteps, chosen: PaxosSteps, decisions: PaxosSteps
) -> Violation:
    """Describes an instance whose `decisions` have different values.

    Each decision is one of the `learned` values, or one of the acceptances in `chosen`.
    """
    majority = paxos.acceptors.majority
    _, pair = first_difference(decisions, "value")
    values = [paxos.value_name(code) for code in pair.value]
    events = []
    clauses = []
    rivals = []
    for at, ballot, code, value in zip(pair.at, pair.ballot, pair.value, values, strict=True):
        if at in learned.at:
            events.append((at, f"learns that {value} is chosen"))
            clauses.append(f"{paxos.name(at)} learned {_abbreviate(value)}")
            rivals.append(at)
            continue

        in_ballot = (chosen.instance == pair.instance[0]) & (chosen.ballot == ballot)
        votes = chosen[in_ballot & (chosen.value == code)]
        requests = paxos.own(paxos.requests)
        proposal = requests[requests.among(votes, "instance", "ballot", "value")].at[:1]
        shown = paxos.ballots.show(ballot)
        events += [(event, f"proposes {value}, ballot {shown}") for event in proposal]
        events += [(event, f"accepts {value}, ballot {shown}") for event in votes.at[:majority]]
        voters = _names(paxos, votes.process[:majority])
        clauses.append(f"{_abbreviate(value)} was accepted by {listed(voters)}, a majority")
        # The acceptors only follow the proposal, so it is the proposal that conflicts with the
        # other value.
        rivals.append(proposal[0] if len(proposal) else events[-1][0])

    return paxos.violation(
        "two-values-chosen",
        f"Two values were chosen{paxos.where(pair)}: {clauses[0]}, and {clauses[1]}. "
        "Only one may ever be chosen.",
        paxos.order_witness(events),
        facts={**paxos.about(pair), "values": values},
        rivals=rivals,
    )


def describe_broken_promise(
    paxos: Paxos, promises: PaxosSteps, step: AcceptorSteps, highest: int
) -> Violation:
    """Describes a step for a ballot below `highest`, which one of `promises` rules out."""
    at = step.at[0]
    ballot = paxos.ballots.show(step.ballot[0])
    promised = paxos.ballots.show(highest)
    acceptor = paxos.name(at)
    where = paxos.where(step)

    earlier = promises[(promises.process == step.process) & (promises.at <= step.after)]
    applies = (
        (earlier.instance == step.instance) | (earlier.instance == ALL) | (step.instance == ALL)
    )
    promised_at = earlier.at[applies & (earlier.ballot == highest)][0]
    restarts = _first_restart(paxos, promised_at + 1, at + 1)

    if step.accepts[0]:
        anomaly = "promise-broken"
        did = f"accepted the proposal of ballot {ballot}"
        label = f"accepts ballot {ballot}"
    else:
        anomaly = "promise-lowered"
        did = f"promised the lower ballot {ballot}"
        label = f"has promised {ballot}"
    events = [(promised_at, f"promises ballot {promised}{where}")]
    events += [(restart, paxos.text(restart)) for restart in restarts if restart != at]
    events.append((at, label))
    return paxos.violation(
        anomaly,
        f"{acceptor} had promised ballot {promised}{where}, and then {did}. "
        f"A promise rules out all lower ballots.{_restart_note(paxos, restarts)}",
        events,
        facts={
            **paxos.about(step),
            "acceptor": acceptor,
            "promised": promised,
            "ballot": ballot,
            "restarted": len(restarts) > 0,
        },
    )


def describe_wrong_value(paxos: Paxos, proposal: PaxosSteps, votes: PaxosSteps) -> Violation:
    """Describes a proposal that ignores `votes`, at least one of which is in every majority."""
    at = proposal.at[0]
    ballot = paxos.ballots.show(proposal.ballot[0])
    value = paxos.value_name(proposal.value[0])
    proposer = paxos.name(at) if proposal.process[0] < 0 else paxos.names[proposal.process[0]]

    accepted = []
    events = []
    for row in range(len(votes)):
        acceptor = paxos.names[votes.process[row]]
        lower_ballot = paxos.ballots.show(votes.ballot[row])
        other_value = paxos.value_name(votes.value[row])
        accepted.append({"acceptor": acceptor, "ballot": lower_ballot, "value": other_value})
        events.append((votes.at[row], f"accepts {other_value}, ballot {lower_ballot}"))
    events.append((at, f"proposal of ballot {ballot} with {value}"))

    # The rule is about lower ballots, not earlier ones.
    came_later = paxos.is_no_later(np.full(len(votes), at), votes.at)
    verb = "accepted" if came_later.any() else "had accepted"
    clauses = []
    for alike in votes.per("ballot", "value"):
        voters = listed(_names(paxos, alike.process))
        other_value = _abbreviate(paxos.value_name(alike.value[0]))
        lower_ballot = paxos.ballots.show(alike.ballot[0])
        clauses.append(f"{voters} {verb} {other_value} (ballot {lower_ballot})")
    one_of_them = "it" if len(votes) == 1 else "one of these"

    return paxos.violation(
        "value-not-left-by-a-quorum",
        f"{proposer} used {_abbreviate(value)} for ballot {ballot}{paxos.where(proposal)}, "
        f"though {listed(clauses)}. "
        f"Every majority of the {paxos.acceptors.count} acceptors includes {one_of_them}.",
        paxos.order_witness(events),
        facts={**paxos.about(proposal), "ballot": ballot, "value": value, "accepted": accepted},
    )


def describe_early_request(paxos: Paxos, request: PaxosSteps) -> Violation:
    """Describes an accept request that was sent before a majority had promised."""
    acceptors = paxos.acceptors
    at = request.at[0]
    ballot = paxos.ballots.show(request.ballot[0])

    promises = paxos.promises
    for_instance = isin(promises.instance, [request.instance[0], ALL])
    promises = promises[for_instance & (promises.ballot == request.ballot[0])]
    in_time = paxos.past.includes(promises.at, at)
    if not paxos.kind(Kind.RECEIVE).any():
        in_time = paxos.is_no_later(promises.at, np.full(len(promises), at))
    counted = isin(promises.process, acceptors.members) & in_time
    promises = promises[counted].first("process")
    promisers = _names(paxos, promises.process)

    events = [(event, f"promises ballot {ballot}") for event in promises.at]
    events.append((at, paxos.text(at)))
    return paxos.violation(
        "proposed-without-quorum",
        f"{paxos.name(at)} sent an accept request for ballot {ballot}{paxos.where(request)} when "
        f"{_only(promisers)} had promised it; it needs {acceptors.majority} of {acceptors.count}.",
        events,
        facts={
            **paxos.about(request),
            "ballot": ballot,
            "promised": promisers,
            "needed": acceptors.majority,
        },
    )


def describe_early_learning(paxos: Paxos, learned: PaxosSteps) -> Violation:
    """Describes a value that was learned before a majority had accepted it."""
    acceptors = paxos.acceptors
    at = learned.at[0]
    value = paxos.value_name(learned.value[0])

    votes = paxos.acceptances
    for_value = votes.among(learned, "instance", "value")
    votes = votes[for_value & isin(votes.process, acceptors.members)]
    votes = votes[paxos.is_no_later(votes.at, np.full(len(votes), at))].first("ballot", "process")
    ballots = votes.per("ballot")
    under_ballot = ""
    if len(ballots):  # Show the ballot that came closest to a majority.
        votes = ballots[int(np.argmax(np.diff(ballots.bounds)))]
        under_ballot = f" under ballot {paxos.ballots.show(votes.ballot[0])}"
    voters = _names(paxos, votes.process)

    events = [(event, f"accepts {value}") for event in votes.at]
    events.append((at, f"learns that {value} is chosen"))
    return paxos.violation(
        "learned-without-quorum",
        f"{paxos.name(at)} learned that {_abbreviate(value)} is chosen{paxos.where(learned)} when "
        f"{_only(voters)} had accepted it{under_ballot}; "
        f"it needs {acceptors.majority} of {acceptors.count}.",
        events,
        facts={
            **paxos.about(learned),
            "value": value,
            "accepted": voters,
            "needed": acceptors.majority,
        },
    )


def describe_reused_ballot(
    paxos: Paxos, repeated_starts: PaxosSteps, uses: PaxosSteps
) -> Violation:
    """Describes the `uses` of a ballot that has two values, two proposers or two starts."""
    ballot = paxos.ballots.show(uses.ballot[0])
    where = paxos.where(uses)
    facts: dict[str, object] = {**paxos.about(uses), "ballot": ballot}
    restarts = np.empty(0, np.int64)

    as_group = uses.per("ballot")
    if as_group.differ("value")[0]:
        anomaly = "ballot-with-two-values"
        _, pair = first_difference(uses, "value")
        values = [paxos.value_name(code) for code in pair.value]
        first, second = map(_abbreviate, values)
        summary = f"Ballot {ballot}{where} carries two values, {first} and {second}."
        facts["values"] = values
    elif as_group.differ("process")[0]:
        anomaly = "ballot-of-two-proposers"
        _, pair = first_difference(uses, "process")
        proposers = _names(paxos, pair.process)
        summary = (
            f"{listed(proposers)} both use ballot {ballot}{where}. "
            "Proposers must use disjoint sets of ballot numbers."
        )
        facts["proposers"] = proposers
    else:
        anomaly = "ballot-begun-twice"
        pair = repeated_starts[repeated_starts.among(uses, "instance", "ballot")][:2]
        restarts = _first_restart(paxos, pair.at[0], pair.at[1])
        proposer = paxos.name(pair.at[0])
        summary = (
            f"{proposer} began ballot {ballot}{where} twice. "
            f"A proposer must never reuse a ballot number.{_restart_note(paxos, restarts)}"
        )
        facts["proposers"] = [proposer]

    events = [(at, paxos.text(at)) for at in (pair.at[0], *restarts, pair.at[1])]
    witness = paxos.order_witness(events)
    return paxos.violation(anomaly, summary, witness, facts=facts, rivals=pair.at)


def _first_restart(paxos: Paxos, start: int, stop: int) -> Int64:
    """The position of the first restart in [start, stop); empty if there is none."""
    return start + np.flatnonzero(paxos.kind(Kind.RESTART)[start:stop])[:1]


def _restart_note(paxos: Paxos, restarts: Int64) -> str:
    return f" It restarted in between ({paxos.event(restarts[0])})." if len(restarts) else ""


def _names(paxos: Paxos, processes: Int64) -> list[str]:
    return [paxos.names[process] for process in processes]


def _only(names: list[str]) -> str:
    return f"only {listed(names)}" if names else "nobody"


def _abbreviate(value: str, limit: int = 60) -> str:
    """Shortens a long value for use in a sentence."""
    return value if len(value) <= limit else f"{value[:limit]}..."
