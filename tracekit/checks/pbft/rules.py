"""The rules of PBFT, in the order of Castro & Liskov 1999 up to 4.3.

``docs/reference/checks/pbft.md`` explains them.
"""

from __future__ import annotations

from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import both, count, listed
from tracekit.checks.pbft.messages import VOTES, Messages, Pbft
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer, unless
from tracekit.checks.rules.facts import NOT_KNOWN, first_difference
from tracekit.checks.rules.rule import Finding, every, never, one, rule, together
from tracekit.results import Violation
from tracekit.trace.schema import Kind

pbft_rule = partial(rule, Pbft)
MATCH = ("view", "sequence", "digest")
UNRECORDED_RECEIPTS = Statement(
    Why.EVENTS_MISSING,
    "its process may have received messages that are not recorded (it records no pbft.init, "
    "or no such messages)",
)


# 2 and 3: what the system tolerates


@pbft_rule("pbft.resilience", "replica", measured=True, reads=())
def resilience(p: Pbft) -> Finding:
    """At most f of n replicas are faulty, and n is at least 3f + 1."""
    last = np.append(p.first[1:], True)[: len(p.rows)] & p.kind(Kind.CRASH)
    last &= isin(p.process, p.process[p.named("pbft.init", "pbft.prepare", "pbft.commit")])
    wrong = dict.fromkeys(p.byzantine, "Byzantine")
    for why, codes in (
        ("contradicted itself", p.contradictions.signer),
        ("crashed for good", p.process[last]),
    ):
        wrong |= {p.names[code]: why for code in unique(codes) if p.names[code] not in wrong}
    faults = ", ".join(f"{name} {why}" for name, why in wrong.items())
    verb = "is" if len(wrong) == 1 else "are"
    remark = (
        f"{len(wrong)} of {count(p.n, 'replica')} {verb} faulty{f' ({faults})' if wrong else ''}; "
        f"PBFT tolerates {p.f}"
    )
    what = "Byzantine" if "crashed for good" not in wrong.values() else f"faulty ({faults})"
    too_many = f"{len(wrong)} of {count(p.n, 'replica')} {verb} {what}, but PBFT tolerates {p.f}."
    broken = [Statement(Assumed.FAULTS, too_many)] if len(wrong) > p.f else []
    if p.n < 3 * p.f + 1:
        broken.append(
            Statement(
                Assumed.FAULTS,
                f"There are {p.n} replicas, but PBFT needs {3 * p.f + 1} to tolerate "
                f"{count(p.f, 'fault')}.",
            )
        )
    return Finding(
        0 if broken else p.n,
        remark=remark,
        facts={"replicas": p.n, "f": p.f, "faulty": sorted(wrong)},
        remarkable=False,
        rests_on=p.rests_on,
        broken_assumptions=tuple(broken),
    )


@pbft_rule(
    "pbft.agreement",
    "executed request",
    method="what honest replicas executed, by sequence number",
    reads=(),
)
def agreement(p: Pbft) -> Finding:
    """Honest replicas execute the same request at a sequence number."""
    groups = p.executed.per("process", "view", "sequence")
    several = groups.where(groups.differ("digest")).facts
    executed = p.in_file_order(p.executed[~p.executed.among(several, "sequence")])
    why = (
        "executed several requests at one sequence number in one view; "
        "for a batch, pbft.digest must be its digest"
    )

    def describe(alike: Messages) -> Violation:
        _, pair = first_difference(alike, "digest")
        names = [p.name(at) for at in pair.at]
        requests = [p.text_of(digest) for digest in pair.digest]
        return p.violation(
            "different-requests-executed",
            f"{both(names)} executed different requests at sequence number {pair.sequence[0]}: "
            f"{requests[0]} and {requests[1]}. All honest replicas must execute the same one.",
            [(at, p.text(at)) for at in pair.at],
            facts={"sequence": pair.sequence[0], "replicas": names, "requests": requests},
            rivals=pair.at,
        )

    return one(
        "digest",
        per=["sequence"],
        of=executed,
        among=(executed.process, "sequence number"),
        describe=describe,
        certain=np.full(len(executed), True),
        examined=len(executed),
        reasons=tuple(
            Statement(Why.AMBIGUOUS, f"{p.name(at)} {why} ({p.event(at)})") for at in several.at[:1]
        )
        or p.incomplete("pbft.execute"),
    )


# 4.1 The client


@pbft_rule(
    "pbft.validity",
    "executed request",
    method="what honest replicas executed, against what clients sent",
    reads=(),
)
def validity(p: Pbft) -> Finding:
    """Honest replicas execute only requests that a client has sent."""
    executed = p.executed.first("process", "sequence", "digest")
    client = p.client
    asked = p.messages("pbft.request")
    names_clients = p.in_run(lambda run: run.shows(run.named("pbft.execute") & (run.client >= 0)))
    # The null request has no client.
    executed = executed[(client[executed.at] >= 0) | ~names_clients[executed.process]]
    signed = np.where(client[asked.at] >= 0, client[asked.at], asked.signer)
    claimed = client[executed.at]
    known = np.full(len(executed), False)
    which, of = executed.join(asked, "digest")
    known[which[(claimed[which] == signed[of]) | (claimed[which] < 0)]] = True

    def describe(i: int) -> Violation:
        at = int(executed.at[i])
        request = p.text_of(executed.digest[i])
        proposed = p.proposals[p.proposals.digest == executed.digest[i]].at[:1]
        name = p.names[claimed[i]]
        return p.violation(
            "request-never-sent",
            f"{p.name(at)} executed {request} for {name}, which never sent this request. "
            "Replicas must execute only what clients have signed.",
            [(position, p.text(position)) for position in (*proposed, at)],
            facts={"replica": p.name(at), "client": name, "request": request},
        )

    why = Statement(
        Why.EVENTS_MISSING,
        "no client is recorded as sending the request, but some requests may be missing from the "
        "log",
    )
    answers = answer(known, known | _request_would_show(p, executed, claimed))
    return every(executed, answers, describe, why, reasons=p.incomplete("pbft.execute"))


def _request_would_show(p: Pbft, executed: Messages, client: Int64) -> Bool:
    """For which executed requests the client's message would have been recorded.

    The client must record what it sends. At least one proposer must exist, and all of them must log
    incoming requests.
    """
    proposers = p.proposals.first("signer", "digest")
    records_sends = p.records_in_run(lambda run: run.named("pbft.request") & run.kind(Kind.SEND))
    known: Bool = (client >= 0) & records_sends[client]
    known &= executed.among(proposers, "digest")
    # If the client's log may be cut, the primary's log must include the proposal.
    proposed = p.messages("pbft.pre_prepare")
    whole = p.among(p.gaps.declared_whole) & p.assumed_whole.processes
    known &= whole[client] | executed.among(proposed[proposed.process == proposed.signer], "digest")
    return known & ~executed.among(
        proposers[~p.records_receipts_of("pbft.request")[proposers.signer]], "digest"
    )


# 4.2 The three phases


@pbft_rule(
    "pbft.equivocation",
    "signed message",
    measured=True,
    method="messages by signer, phase, view and sequence number",
    reads=(),
)
def equivocation(p: Pbft) -> Finding:
    """An honest replica never signs two different messages for one phase, view and sequence
    number.
    """
    pairs = p.contradictions
    honest = p.honest[pairs.signer]
    mine = pairs[honest]

    def describe(i: int) -> Violation:
        pair = mine[[i]]
        name = p.names[mine.signer[i]]
        phase = str(p.value("name", pair.at[0])).partition(".")[2].replace("_", "-")
        requests = [p.text_of(digest) for digest in (pair.before[0], pair.digest[0])]
        return p.violation(
            "contradicted-itself",
            f"{name} signed two {phase} messages for sequence number {pair.sequence[0]} in view "
            f"{pair.view[0]}: one for {requests[0]}, one for {requests[1]}. It may sign only one.",
            [(at, p.text(at)) for at in (pair.first_at[0], pair.at[0])],
            facts={
                "replica": name,
                "view": pair.view[0],
                "sequence": pair.sequence[0],
                "requests": requests,
            },
        )

    equivocators = [p.names[code] for code in unique(pairs.signer[~honest])]
    remark = f"{listed(equivocators)} equivocated (declared Byzantine)"
    return never(
        mine,
        describe,
        examined=len(p.proposals) + len(p.prepares) + len(p.commits),
        certain=np.full(len(mine), True),
        reasons=p.incomplete(*VOTES),
        remark=remark if equivocators else "",
        facts={"byzantine": equivocators} if equivocators else {},
    )


@pbft_rule(
    "pbft.prepared-certificate",
    "commit",
    method="pre-prepares and prepares before each first commit message",
    reads=(),
)
def prepared_certificate(p: Pbft) -> Finding:
    """An honest replica sends a commit only with a pre-prepare and matching prepares of a
    quorum.
    """
    claims = p.commits[(p.commits.process == p.commits.signer) & p.honest[p.commits.signer]]
    claims = claims.first("process", *MATCH)
    proposed, primary = _had_pre_prepare(p, claims)
    prepared = _quorum_signed(p, claims, p.prepares, "pbft.prepare", 1, primary)

    def describe(i: int) -> Violation:
        claim = claims[[i]]
        name = p.name(claim.at[0])
        at = claim.at[0]
        if proposed[i] == NO:
            return p.violation(
                "commit-without-pre-prepare",
                f"{name} sent a commit for {p.request(claim)}, although the primary had not "
                "proposed it.",
                [(at, p.text(at))],
                facts={"replica": name},
            )
        own = p.proposals[p.proposals.among(claim, "process", *MATCH)].at[:1]
        signers, events = _witness(p, claim, p.prepares, int(primary[i]))
        return p.violation(
            "commit-without-quorum",
            f"{name} sent a commit for {p.request(claim)} "
            f"{_describe_signers(signers, 'prepare')}. It must have them from "
            f"{count(p.quorum - 1, 'different backup')}.",
            [(position, p.text(position)) for position in (*own, *events, at)],
            facts={"replica": name, "prepares": signers, "needed": p.quorum - 1},
        )

    answers = np.minimum(proposed, prepared)
    reasons = p.incomplete("pbft.commit")
    return every(
        claims, answers, describe, UNRECORDED_RECEIPTS, reasons=reasons, rests_on=p.rests_on
    )


def _had_pre_prepare(p: Pbft, claims: Messages) -> tuple[Answers, Int64]:
    """Whether each replica had a pre-prepare by then, and who the primary was (-1 if unknown).

    A missing pre-prepare counts only if the replica records those of others, another replica led
    the view, and either this is the first view or the replica records how it began.
    """
    proposals = p.proposals.first("process", *MATCH)
    claim, of = claims.join(proposals, "process", *MATCH)
    early = proposals.at[of] < claims.at[claim]
    leads = claims.among(p.proposals, "view", process="signer")
    primary = np.where(leads, claims.process, NOT_KNOWN)
    primary[claim[early]] = proposals.signer[of[early]]
    first = claims.view == min(
        run.view[run.view >= 0].min(initial=np.iinfo(np.int64).max) for run in (p, p.of_run)
    )
    begun = first | claims.among(p.messages("pbft.new_view"), "process", "view")
    recorded = (
        begun
        & ~leads
        & claims.among(p.proposals, "view")
        & p.records_receipts_of("pbft.pre_prepare")[claims.process]
    )
    answers = np.where(recorded, NO, MAYBE)
    answers[claim[early]] = YES
    return answers, primary


def _quorum_signed(
    p: Pbft,
    claims: Messages,
    votes: Messages,
    name: str,
    others: int = 0,
    excluded: Int64 | None = None,
) -> Answers:
    """Whether each claim's process held matching messages from a quorum of different replicas at
    that time.

    others: how many replicas count without a message.
    excluded: for each claim, the replica whose message does not count.
    """
    excluded = np.full(len(claims), NOT_KNOWN) if excluded is None else excluded
    votes = votes.first("process", "signer", *MATCH)
    claim, vote = claims.join(votes, "process", *MATCH)
    counted = (votes.at[vote] < claims.at[claim]) & (votes.signer[vote] != excluded[claim])
    claim = claim[counted]
    vote = vote[counted]
    signers = np.bincount(claim, minlength=len(claims))
    # Its own message may not be recorded.
    own = isin(np.arange(len(claims)), claim[votes.signer[vote] == claims.process[claim]]) | (
        excluded == claims.process
    )
    own |= p.records_in_run(lambda run: run.named(name) & ~run.kind(Kind.RECEIVE))[claims.process]
    # If no message ever matches, one digest may be of a batch and the other of a request.
    comparable = isin(claims.process, claims.process[claim])
    sure = (
        comparable
        & p.records_receipts_of(name)[claims.process]
        & (p.enough(signers + ~own, others) == NO)
    )
    return np.where(p.enough(signers, others) == YES, YES, np.where(sure, NO, MAYBE))


def _describe_signers(signers: list[str], what: str) -> str:
    return (
        f"with matching {what}s only from {listed(signers)}"
        if signers
        else f"without any matching {what}"
    )


def _witness(
    p: Pbft, claim: Messages, votes: Messages, excluded: int = NOT_KNOWN
) -> tuple[list[str], Int64]:
    """Who had signed a matching message, and where those messages are.

    Only one of the replica's own is shown.
    """
    mine = votes[
        votes.among(claim, "process", *MATCH)
        & (votes.at < claim.at[0])
        & (votes.signer != excluded)
    ]
    again = (mine.signer == claim.process[0]) & ~isin(mine.at, mine.first("signer").at)
    return [p.names[code] for code in dict.fromkeys(mine.signer.tolist())], mine.at[~again][:8]


@pbft_rule(
    "pbft.committed-certificate",
    "executed request",
    method="commits before each request executed",
    reads=(),
)
def committed_certificate(p: Pbft) -> Finding:
    """An honest replica executes a request only with matching commits of a quorum."""
    claims = p.executed.first("process", *MATCH)

    def describe(i: int) -> Violation:
        claim = claims[[i]]
        name = p.name(claim.at[0])
        signers, events = _witness(p, claim, p.commits)
        return p.violation(
            "executed-without-quorum",
            f"{name} executed {p.request(claim)} {_describe_signers(signers, 'commit')}. "
            f"It must have them from {count(p.quorum, 'different replica')}.",
            [(position, p.text(position)) for position in (*events, claim.at[0])],
            facts={"replica": name, "commits": signers, "needed": p.quorum},
        )

    # A replica that was away fetches requests from others, with a proof that is not a commit
    # message.
    fetched = ~claims.among(p.commits, "process", *MATCH)
    answers = unless(fetched, _quorum_signed(p, claims, p.commits, "pbft.commit"))
    why = Statement(
        Why.EVENTS_MISSING, f"it may have fetched the request from others, or {UNRECORDED_RECEIPTS}"
    )
    return every(
        claims, answers, describe, why, reasons=p.incomplete("pbft.execute"), rests_on=p.rests_on
    )


# 4.3 Garbage collection


@pbft_rule(
    "pbft.checkpoint",
    "checkpoint",
    method="digests by sequence number; signers of each stable checkpoint",
)
def checkpoint(p: Pbft) -> Finding:
    """Honest replicas agree on the state at a checkpoint, and it is stable once a quorum has signed
    it.
    """
    messages = p.messages("pbft.checkpoint")
    from_honest = p.in_file_order(messages[p.honest[messages.signer]])
    states_agree = one(
        "digest",
        per=["sequence"],
        of=from_honest,
        describe=partial(_describe_different_states, p),
        certain=np.full(len(from_honest), True),
    )

    # Where the recorded proof does not decide, the messages can show a quorum but not refute it.
    stable = _stable(p)
    by_proof = p.quorum_proof(stable.at)
    by_messages = _quorum_signed(p, stable, messages, "pbft.checkpoint")
    stable_by_quorum = every(
        stable,
        np.where(by_proof == MAYBE, np.maximum(by_messages, MAYBE), by_proof),
        lambda case: _describe_early_checkpoint(p, stable.at[case], stable.sequence[case]),
        Statement(Why.FIELD_MISSING, "the signers of its proof are not recorded (pbft.signers)"),
        certain=np.full(len(stable), True),
    )
    return together(p, "checkpoint", states_agree, stable_by_quorum, rests_on=p.rests_on)


def _describe_different_states(p: Pbft, checkpoints: Messages) -> Violation:
    _, pair = first_difference(checkpoints, "digest")
    sequence = pair.sequence[0]
    replicas = [p.names[signer] for signer in pair.signer]
    states = [p.text_of(digest) for digest in pair.digest]
    return p.violation(
        "checkpoints-differ",
        f"{both(replicas)} signed different states for checkpoint {sequence}: "
        f"{states[0]} and {states[1]}. Honest replicas must have the same state.",
        [(at, p.text(at)) for at in pair.at],
        facts={"sequence": sequence, "replicas": replicas, "states": states},
        rivals=pair.at,
    )


def _describe_early_checkpoint(p: Pbft, at: int, sequence: int) -> Violation:
    replica = p.name(at)
    signers = p.signers(at)
    return p.violation(
        "stable-without-quorum",
        f"{replica} treated checkpoint {sequence} as stable with checkpoint messages only from "
        f"{listed(signers)}. It must have them from {count(p.quorum, 'different replica')}.",
        [(at, p.text(at))],
        facts={"replica": replica, "signers": signers, "needed": p.quorum},
    )


def _stable(p: Pbft) -> Messages:
    """The events at which checkpoints become stable at honest replicas."""
    at = np.flatnonzero(p.named("pbft.stable_checkpoint") & (p.sequence >= 0) & p.honest[p.process])
    return Messages(
        at, p.process[at], p.process[at], np.zeros(len(at), np.int64), p.sequence[at], p.state[at]
    )
