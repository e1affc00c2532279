"""The rules of PBFT, in the order of Castro & Liskov 1999 up to 4.3.

``docs/reference/checks/pbft.md`` explains them.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import both, count, listed
from tracekit.checks.pbft import tallies
from tracekit.checks.pbft.messages import MATCH, VOTES, Contradictions, Messages, Pbft
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer, unless
from tracekit.checks.rules.facts import NOT_KNOWN, first_difference
from tracekit.checks.rules.rule import Finding, compared, every, never, one, rule, together
from tracekit.results import Violation
from tracekit.trace.schema import Kind

pbft_rule = partial(rule, Pbft)
CRASHED = "crashed for good"
UNRECORDED_RECEIPTS = Statement(
    Why.EVENTS_MISSING,
    "its process may have received messages that are not recorded (it records no pbft.init, "
    "or no such messages)",
)


# 2 and 3: what the system tolerates


@pbft_rule("pbft.resilience", "replica", measured=True, reads=())
def resilience(p: Pbft) -> Finding:
    """At most f of n replicas are faulty, and n is at least 3f + 1."""
    faults = _faulty_replicas(p)
    # Without a declared number, only the replicas that vote are counted, which may be too few.
    if p.n < max(len(faults), 1):
        return Finding(0)
    verb = "is" if len(faults) == 1 else "are"
    how_many = f"{len(faults)} of {count(p.n, 'replica')} {verb}"
    faulty = "faulty"
    if faults:
        details = ", ".join(f"{replica} {fault}" for replica, fault in faults.items())
        faulty = f"faulty ({details})"

    broken = []
    if faults and len(faults) > p.f:
        what = faulty if CRASHED in faults.values() else "Byzantine"
        broken.append(f"{how_many} {what}, but PBFT tolerates {p.f}.")
    needed = 3 * p.f + 1
    if p.n < needed:
        broken.append(
            f"There are {p.n} replicas, but PBFT needs {needed} to tolerate {count(p.f, 'fault')}."
        )
    return Finding(
        0 if broken else p.n,
        remark=f"{how_many} {faulty}; PBFT tolerates {p.f}",
        facts={"replicas": p.n, "f": p.f, "faulty": sorted(faults)},
        remarkable=False,
        rests_on=p.rests_on,
        broken_assumptions=tuple(Statement(Assumed.FAULTS, sentence) for sentence in broken),
    )


def _faulty_replicas(p: Pbft) -> dict[str, str]:
    """The name of each faulty replica, with its fault in words."""
    is_last_event = concat(p.first[1:], True)[: len(p.rows)]
    of_replica = isin(p.process, p.process[p.named("pbft.init", "pbft.prepare", "pbft.commit")])
    crashed = p.process[is_last_event & p.kind(Kind.CRASH) & of_replica]

    faults = dict.fromkeys(p.byzantine, "Byzantine")
    for replica in unique(p.contradictions.signer):
        faults.setdefault(p.names[replica], "contradicted itself")
    for replica in unique(crashed):
        faults.setdefault(p.names[replica], CRASHED)
    return faults


@pbft_rule(
    "pbft.agreement",
    "executed request",
    method="what honest replicas executed, by sequence number",
    reads=(),
)
def agreement(p: Pbft) -> Finding:
    """Honest replicas execute the same request at a sequence number."""
    executed = p.executed
    reasons = p.incomplete("pbft.execute")
    if p.logging.is_free_form and reasons:
        lines = p.lines("pbft.execute")
        lines = lines[p.honest[lines.process]]
        if (lines.digest < 0).all():
            return Finding(0, reasons=_doubt_unnamed_requests(p, lines))
        if (lines.sequence < 0).all() and (lines.digest >= 0).all():
            return _agreement_by_turn(p, lines)
        executed = lines[(lines.sequence >= 0) & (lines.digest >= 0)]
        if len(executed) == len(lines):
            reasons = ()

    # Several requests at one replica may be a batch, so their sequence number cannot be compared.
    slots = executed.per("process", "view", "sequence")
    batched = slots.where(slots.differ("digest")).facts
    executed = p.in_file_order(executed[~executed.among(batched, "sequence")])

    if len(batched):
        at = batched.at[0]
        sentence = (
            f"{p.name(at)} executed several requests at one sequence number in one view; "
            f"for a batch, pbft.digest must be its digest ({p.event(at)})"
        )
        reasons = (Statement(Why.AMBIGUOUS, sentence),)
    return one(
        "digest",
        per=["sequence"],
        of=executed,
        among=(executed.process, "sequence number"),
        describe=partial(_describe_different_requests, p),
        certain=np.full(len(executed), True),
        examined=len(executed),
        reasons=reasons,
    )


def _doubt_unnamed_requests(p: Pbft, executed: Messages) -> tuple[Statement, ...]:
    """A reason unless quorums of commits can stand in for the digests that executions lack."""
    votes = p.lines("pbft.prepare") + p.lines("pbft.commit")
    held = p.lines("pbft.pre_prepare") + votes[votes.signer == votes.process]
    # Of f + 1 commits, one is from an honest replica.
    groups = p.lines("pbft.commit").first("process", "signer", *MATCH).per("process", *MATCH)
    held += groups.where(np.diff(groups.bounds) > p.f).facts
    held = held[held.among(executed, "process", "sequence")]
    has_rivals = held.per("sequence").differ("digest").any()
    commits = p.receipts("pbft.commit")
    can_count = (p.sequence[commits] >= 0).all() and (executed.sequence >= 0).all()
    if commits.any() and can_count and not has_rivals:
        return ()
    sentence = "no line says which request a replica executes (mark it or its hash as {digest})"
    return (Statement(Why.FIELD_MISSING, sentence),)


def _agreement_by_turn(p: Pbft, executed: Messages) -> Finding:
    """Compares each replica's k-th request. A difference may stem from a gap or a restart."""
    turns = p.by_turn(executed).per("sequence")
    differing = turns.where(turns.differ("digest"))
    if not len(differing):
        return compared(Finding(len(executed)), turns, executed.process, "request")
    _, pair = first_difference(differing[0], "digest")
    first, second = (
        f"{p.name(at)} executed {p.text_of(p.digest[at])} ({p.place(at)})" for at in pair.at
    )
    sentence = f"{first} where {second}, but the lines have no {{sequence}}."
    return Finding(0, reasons=(Statement(Why.AMBIGUOUS, sentence).with_step(p.how_to_number),))


def _describe_different_requests(p: Pbft, executed: Messages) -> Violation:
    _, pair = first_difference(executed, "digest")
    sequence = pair.sequence[0]
    replicas = [p.name(at) for at in pair.at]
    requests = [p.text_of(digest) for digest in pair.digest]
    return p.violation(
        "different-requests-executed",
        f"{both(replicas)} executed different requests at sequence number {sequence}: "
        f"{requests[0]} and {requests[1]}. All honest replicas must execute the same one.",
        [(at, p.text(at)) for at in pair.at],
        facts={"sequence": sequence, "replicas": replicas, "requests": requests},
        rivals=pair.at,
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
    client_at = p.client
    executed = p.executed.first("process", "sequence", "digest")
    # The null request has no client.
    names_clients = p.logs_sort(lambda run: run.named("pbft.execute") & (run.client >= 0))
    executed = executed[(client_at[executed.at] >= 0) | ~names_clients[executed.process]]
    client = client_at[executed.at]

    # Some request must have the same digest, and come from the same client if that is named.
    requests = p.messages("pbft.request")
    sender = np.where(client_at[requests.at] >= 0, client_at[requests.at], requests.signer)
    case, request = executed.join(requests, "digest")
    from_client = (client[case] == sender[request]) | (client[case] < 0)
    was_sent = np.full(len(executed), False)
    was_sent[case[from_client]] = True

    def describe(row: int) -> Violation:
        return _describe_forged_request(p, executed[[row]], p.names[client[row]])

    why = Statement(
        Why.EVENTS_MISSING,
        "no client is recorded as sending the request, but some requests may be missing from the "
        "log",
    )
    answers = answer(was_sent, known=was_sent | _request_would_show(p, executed, client))
    return every(executed, answers, describe, why, reasons=p.incomplete("pbft.execute"))


def _describe_forged_request(p: Pbft, executed: Messages, client: str) -> Violation:
    at = int(executed.at[0])
    digest = executed.digest[0]
    replica = p.name(at)
    request = p.text_of(digest)
    proposal = p.proposals.at[p.proposals.digest == digest][:1]
    return p.violation(
        "request-never-sent",
        f"{replica} executed {request} for {client}, which never sent this request. "
        "Replicas must execute only what clients have signed.",
        [(event, p.text(event)) for event in (*proposal, at)],
        facts={"replica": replica, "client": client, "request": request},
    )


def _request_would_show(p: Pbft, executed: Messages, client: Int64) -> Bool:
    """For which executed requests the client's message would have been recorded."""
    # The client must record what it sends.
    records_sends = p.records_in_run(lambda run: run.named("pbft.request") & run.kind(Kind.SEND))
    client_records: Bool = (client >= 0) & records_sends[client]

    # At least one proposer must exist, and all of them must log incoming requests.
    proposers = p.proposals.first("signer", "digest")
    silent_proposers = proposers[~p.records_receipts_of("pbft.request")[proposers.signer]]
    proposers_record = executed.among(proposers, "digest")
    proposers_record &= ~executed.among(silent_proposers, "digest")

    # If the client's log may be cut, the primary's log must include the proposal.
    has_whole_log = p.among(p.gaps.declared_whole) & p.assumed_whole.processes
    pre_prepares = p.messages("pbft.pre_prepare")
    at_primary = pre_prepares[pre_prepares.process == pre_prepares.signer]
    is_covered: Bool = has_whole_log[client] | executed.among(at_primary, "digest")
    return client_records & proposers_record & is_covered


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
    by_honest = p.honest[p.contradictions.signer]
    cases = p.contradictions[by_honest]
    byzantine = [p.names[signer] for signer in unique(p.contradictions.signer[~by_honest])]
    return never(
        cases,
        lambda case: _describe_contradiction(p, cases[[case]]),
        examined=len(p.proposals) + len(p.prepares) + len(p.commits),
        certain=np.full(len(cases), True),
        reasons=p.incomplete(*VOTES),
        remark=f"{listed(byzantine)} equivocated (declared Byzantine)" if byzantine else "",
        facts={"byzantine": byzantine} if byzantine else {},
    )


def _describe_contradiction(p: Pbft, pair: Contradictions) -> Violation:
    replica = p.names[pair.signer[0]]
    view = pair.view[0]
    sequence = pair.sequence[0]
    phase = str(p.value("name", pair.at[0])).partition(".")[2].replace("_", "-")
    requests = [p.text_of(pair.before[0]), p.text_of(pair.digest[0])]
    return p.violation(
        "contradicted-itself",
        f"{replica} signed two {phase} messages for sequence number {sequence} in view {view}: "
        f"one for {requests[0]}, one for {requests[1]}. It may sign only one.",
        [(at, p.text(at)) for at in (pair.first_at[0], pair.at[0])],
        facts={"replica": replica, "view": view, "sequence": sequence, "requests": requests},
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
    if p.logging.omits_arrivals:
        return _judge_described_commits(p)
    is_own = p.commits.process == p.commits.signer
    commits = p.commits[is_own & p.honest[p.commits.signer]].first("process", *MATCH)
    had_pre_prepare, primary = _had_pre_prepare(p, commits)
    had_prepares = _had_prepares(p, commits, primary)

    def describe(case: int) -> Violation:
        if had_pre_prepare[case] == NO:
            return _describe_unproposed_commit(p, commits[[case]])
        witness = _witness(p, commits[[case]], p.prepares, excluded=int(primary[case]))
        return _describe_early_commit(p, commits[[case]], *witness)

    answers = np.minimum(had_pre_prepare, had_prepares)
    reasons = p.incomplete("pbft.commit")
    return every(
        commits, answers, describe, UNRECORDED_RECEIPTS, reasons=reasons, rests_on=p.rests_on
    )


def _judge_described_commits(p: Pbft) -> Finding:
    commits = tallies.first_steps(p, "pbft.commit")
    tally = tallies.tally_prepares(p, commits)
    had_pre_prepare = tallies.judge_pre_prepares(p, commits)

    def describe(case: int) -> Violation:
        if had_pre_prepare[case] <= tally.answers[case]:
            return _describe_unproposed_commit(p, commits[[case]])
        return _describe_early_commit(p, commits[[case]], *tally.witness(p, case))

    answers = np.minimum(had_pre_prepare, tally.answers)
    return tallies.judge_tally(p, replace(tally, answers=answers), describe)


def _describe_unproposed_commit(p: Pbft, commit: Messages) -> Violation:
    at = commit.at[0]
    replica = p.name(at)
    return p.violation(
        "commit-without-pre-prepare",
        f"{replica} sent a commit for {p.request(commit)}, "
        "although the primary had not proposed it.",
        [(at, p.text(at))],
        facts={"replica": replica},
    )


def _describe_early_commit(
    p: Pbft, commit: Messages, signers: list[str], prepares: Int64
) -> Violation:
    at = commit.at[0]
    replica = p.name(at)
    needed = p.quorum - 1
    pre_prepare = p.proposals.at[p.proposals.among(commit, "process", *MATCH)][:1]
    return p.violation(
        "commit-without-quorum",
        f"{replica} sent a commit for {p.request(commit)} {_describe_signers(signers, 'prepare')}. "
        f"It must have them from {count(needed, 'different backup')}.",
        [(event, p.text(event)) for event in (*pre_prepare, *prepares, at)],
        facts={"replica": replica, "prepares": signers, "needed": needed},
    )


def _had_pre_prepare(p: Pbft, commits: Messages) -> tuple[Answers, Int64]:
    """Whether each replica had a pre-prepare by then, and who the primary was (-1 if unknown)."""
    proposals = p.proposals.first("process", *MATCH)
    commit, proposal = commits.join(proposals, "process", *MATCH)
    in_time = proposals.at[proposal] < commits.at[commit]
    is_primary = commits.among(p.proposals, "view", process="signer")
    primary = np.where(is_primary, commits.process, NOT_KNOWN)
    primary[commit[in_time]] = proposals.signer[proposal[in_time]]

    # A missing pre-prepare counts only if the replica records those of others, another replica led
    # the view, and either this is the first view or the replica records how it began.
    records_pre_prepares = p.records_receipts_of("pbft.pre_prepare")[commits.process]
    led_by_another = ~is_primary & commits.among(p.proposals, "view")
    no_view = np.iinfo(np.int64).max
    first_view = min(run.view[run.view >= 0].min(initial=no_view) for run in (p, p.of_run))
    has_new_view = commits.among(p.messages("pbft.new_view"), "process", "view")
    saw_view_begin = (commits.view == first_view) | has_new_view

    answers = np.where(records_pre_prepares & led_by_another & saw_view_begin, NO, MAYBE)
    answers[commit[in_time]] = YES
    return answers, primary


def _had_prepares(p: Pbft, claims: Messages, primary: Int64) -> Answers:
    """Whether each replica had enough prepares by then."""
    unsent = _before_last_crash(p, claims, lambda then: _had_pre_prepare(p, then)[0])
    # The primary counts toward the quorum through its pre-prepare, and not through a prepare.
    return _quorum_signed(p, claims, p.prepares, "pbft.prepare", unsent, others=1, excluded=primary)


def _was_prepared(p: Pbft, claims: Messages) -> Answers:
    """Whether each replica was entitled to commit by then."""
    had_pre_prepare, primary = _had_pre_prepare(p, claims)
    return np.minimum(had_pre_prepare, _had_prepares(p, claims, primary))


def _before_last_crash(p: Pbft, claims: Messages, ask: Callable[[Messages], Answers]) -> Answers:
    """Asks about each claim as of its replica's latest crash. Without a crash, the answer is NO."""
    is_stop = p.kind(Kind.CRASH, Kind.RESTART)
    crashed_at = p.carry_forward(np.arange(len(is_stop)), is_stop)[claims.at]
    has_crashed = crashed_at >= 0
    answers = np.full(len(claims), NO)
    if has_crashed.any():
        answers[has_crashed] = ask(replace(claims, at=crashed_at)[has_crashed])
    return answers


def _quorum_signed(
    p: Pbft,
    claims: Messages,
    votes: Messages,
    name: str,
    unsent: Answers,
    others: int = 0,
    excluded: Int64 | None = None,
) -> Answers:
    """Whether each claim's process then held matching messages from a quorum of distinct replicas.

    votes, name: the messages that count, and the name of their events.
    unsent: whether the replica was entitled to its own message when it last crashed. It logs that
        message before it sends it, so it may count one that nobody has seen.
    others: how many replicas count without a message.
    excluded: for each claim, the replica whose message does not count.
    """
    if excluded is None:
        excluded = np.full(len(claims), NOT_KNOWN)
    votes = votes.first("process", "signer", *MATCH)
    claim, vote = claims.join(votes, "process", *MATCH)
    is_counted = (votes.at[vote] < claims.at[claim]) & (votes.signer[vote] != excluded[claim])
    claim = claim[is_counted]
    vote = vote[is_counted]
    signers = np.bincount(claim, minlength=len(claims))

    # A replica's own message may not be recorded, so it may have had one more.
    is_own = votes.signer[vote] == claims.process[claim]
    counts_own = isin(np.arange(len(claims)), claim[is_own])
    records_own = p.records_in_run(lambda run: run.named(name) & ~run.kind(Kind.RECEIVE))
    lacks_own = ~counts_own & (excluded != claims.process)
    had_own = np.maximum(unsent, np.where(records_own[claims.process], NO, MAYBE))
    signers += lacks_own & (had_own == YES)
    may_lack_own = lacks_own & (had_own == MAYBE)
    too_few = p.enough(signers + may_lack_own, others) == NO

    # If no message ever matches, one digest may be of a batch and the other of a request.
    is_comparable = isin(claims.process, claims.process[claim])
    records_receipts = p.records_receipts_of(name)[claims.process]
    answers = np.where(too_few & is_comparable & records_receipts, NO, MAYBE)
    answers[p.enough(signers, others) == YES] = YES
    return answers


def _describe_signers(signers: list[str], what: str) -> str:
    if not signers:
        return f"without any matching {what}"
    return f"with matching {what}s only from {listed(signers)}"


def _witness(
    p: Pbft, claim: Messages, votes: Messages, excluded: int = NOT_KNOWN
) -> tuple[list[str], Int64]:
    """Who had signed a matching message, and where those messages are.

    Only one of the replica's own is shown.
    """
    matches = votes.among(claim, "process", *MATCH)
    counted = votes[matches & (votes.at < claim.at[0]) & (votes.signer != excluded)]
    signers = [p.names[signer] for signer in dict.fromkeys(counted.signer.tolist())]
    is_first_of_signer = isin(counted.at, counted.first("signer").at)
    is_shown = (counted.signer != claim.process[0]) | is_first_of_signer
    return signers, counted.at[is_shown][:8]


@pbft_rule(
    "pbft.committed-certificate",
    "executed request",
    method="commits before each request executed",
    reads=(),
)
def committed_certificate(p: Pbft) -> Finding:
    """An honest replica executes a request only with matching commits of a quorum."""
    if p.logging.omits_arrivals:
        tally = tallies.tally_commits(p)
        return tallies.judge_tally(
            p,
            tally,
            lambda case: _describe_early_execution(p, tally.steps[[case]], *tally.witness(p, case)),
        )
    executed = p.executed.first("process", *MATCH)
    unsent = _before_last_crash(p, executed, partial(_was_prepared, p))
    had_commits = _quorum_signed(p, executed, p.commits, "pbft.commit", unsent)

    # A replica that was away fetches requests from others, with a proof that is not a commit
    # message.
    may_have_fetched = ~executed.among(p.commits, "process", *MATCH)
    why = Statement(
        Why.EVENTS_MISSING, f"it may have fetched the request from others, or {UNRECORDED_RECEIPTS}"
    )
    return every(
        executed,
        unless(may_have_fetched, had_commits),
        lambda case: _describe_early_execution(
            p, executed[[case]], *_witness(p, executed[[case]], p.commits)
        ),
        why,
        reasons=p.incomplete("pbft.execute"),
        rests_on=p.rests_on,
    )


def _describe_early_execution(
    p: Pbft, executed: Messages, signers: list[str], commits: Int64
) -> Violation:
    at = executed.at[0]
    replica = p.name(at)
    return p.violation(
        "executed-without-quorum",
        f"{replica} executed {p.request(executed)} {_describe_signers(signers, 'commit')}. "
        f"It must have them from {count(p.quorum, 'different replica')}.",
        [(event, p.text(event)) for event in (*commits, at)],
        facts={"replica": replica, "commits": signers, "needed": p.quorum},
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
    by_messages = _quorum_signed(p, stable, messages, "pbft.checkpoint", np.full(len(stable), NO))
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
