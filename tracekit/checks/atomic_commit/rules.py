"""The rules of atomic commitment. ``docs/reference/checks/atomic-commit.md`` explains them.

They follow Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems",
1987: what every protocol guarantees (7.3), how long participants are blocked (7.4), and what
three-phase commit adds (7.5).
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, duration, listed
from tracekit.checks.atomic_commit.knowledge import (
    did_before,
    failed_before,
    had_yes_vote,
    repeats,
    would_record,
)
from tracekit.checks.atomic_commit.transactions import (
    ABORT,
    COMMIT,
    DECISION,
    NO_VOTE,
    PRE_COMMIT,
    VOTE,
    YES_VOTE,
    Act,
    Acts,
    Members,
    Transactions,
)
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.rule import MAX_NAMED, Finding, compared, every, one, rule
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind

commit_rule = partial(rule, Transactions, domain="commit")

# 7.3: each process has one of two votes, yes or no, and can reach one of two decisions, commit or
# abort


@commit_rule(
    "atomic-commit.one-vote",
    "vote",
    method="votes by transaction and process",
    reads=("commit.vote",),
)
def one_vote(transactions: Transactions) -> Finding:
    """Each process has exactly one vote."""
    return _never_changed(
        transactions, VOTE, "vote-changed", "voted", "A process may vote only once."
    )


@commit_rule(
    "atomic-commit.agreement",
    "decided transaction",
    method="decisions by transaction",
    reads=("commit.decision",),
)
def agreement(transactions: Transactions) -> Finding:
    """AC1: all processes that reach a decision reach the same one."""
    decided = transactions.done[DECISION].per("txn")
    # Reversing one's own decision is another rule.
    by_several = decided.where(decided.differ("process")).facts
    finding = one(
        "value",
        per=["txn"],
        of=by_several,
        describe=partial(_describe_disagreement, transactions),
        certain=np.full(len(by_several), True),
        examined=len(decided),
        reasons=transactions.doubts(DECISION),
    )
    return compared(finding, decided, decided.facts.process, "transaction")


def _describe_disagreement(transactions: Transactions, decisions: Acts) -> Violation:
    decisions = transactions.in_causal_order(decisions)
    txn = decisions.txn[0]
    process = decisions.process
    value = decisions.value
    first_conflict = next(
        [first, second]
        for second in range(len(decisions))
        for first in range(second)
        if process[first] != process[second] and value[first] != value[second]
    )
    rivals = decisions.at[first_conflict]

    name = transactions.txn_name(txn)
    committed = transactions.who(decisions[value == COMMIT])[:MAX_NAMED]
    aborted = transactions.who(decisions[value == ABORT])[:MAX_NAMED]
    return transactions.violation(
        "different-decisions",
        f"{listed(committed)} committed {name}, and {listed(aborted)} aborted it. "
        "All participants must reach the same decision.",
        transactions.texts_of(*transactions.began(txn), *rivals),
        facts={"transaction": name, "committed": committed, "aborted": aborted},
        rivals=rivals,
    )


@commit_rule(
    "atomic-commit.irrevocable",
    "decision",
    method="decisions by transaction and process",
    reads=("commit.decision",),
)
def irrevocable(transactions: Transactions) -> Finding:
    """AC2: a process cannot reverse its decision after it has reached one."""
    return _never_changed(
        transactions, DECISION, "decision-reversed", "decided", "A decision is final."
    )


def _never_changed(
    transactions: Transactions, act: Act, anomaly: str, verb: str, rule: str
) -> Finding:
    """The rule that no process performs this act with two different values in one transaction."""
    done = transactions.done[act]
    words = {code: report for report, code in act.values.items()}

    def describe(own: Acts) -> Violation:
        first = own.at[0]
        second = own.at[np.argmax(own.value != own.value[0])]
        process = transactions.name(first)
        name = transactions.txn_name(own.txn[0])
        crash = first + np.flatnonzero(transactions.crashes[first:second])[:1]
        failed = "".join(transactions.event(at) for at in crash)
        forgot = f" It failed in between ({failed}) and lost its state." if failed else ""
        return transactions.violation(
            anomaly,
            f"{process} {verb} {words[own.value[0]]} on {name} and later "
            f"{words[1 - own.value[0]]}. {rule}{forgot}",
            transactions.texts_of(first, *crash, second),
            facts={"transaction": name, "process": process}
            | ({"failed at": failed} if failed else {}),
        )

    return one(
        "value",
        per=["txn", "process"],
        of=done,
        describe=describe,
        certain=np.full(len(done), True),
        reasons=transactions.doubts(act),
    )


@commit_rule("atomic-commit.validity", "committed transaction")
def validity(transactions: Transactions) -> Finding:
    """AC3: the commit decision can only be reached if all processes voted yes."""
    decisions = transactions.done[DECISION]
    votes = transactions.done[VOTE]
    commits = decisions[decisions.value == COMMIT].first("txn", "process")

    # Every participant's yes vote must come before the commit.
    voters = transactions.members(commits)
    voted_yes = did_before(transactions, commits, voters, VOTE, YES_VOTE)
    rests_on = transactions.past.rests_on
    if transactions.trace.run.is_described:  # No verb says when a vote arrived.
        has_yes_vote = voters.among(votes[votes.value == YES_VOTE], "txn", "process")
        is_unordered = (voted_yes == MAYBE) & has_yes_vote
        if is_unordered.any():
            voted_yes = np.where(is_unordered, YES, voted_yes)
            assumption = "yes votes arrived before the decisions to commit (assumed)"
            rests_on += (Statement(Assumed.ORDER, assumption),)
    all_voted_yes = _all(commits, voters, voted_yes)

    # A no vote rules out the commit, whenever it was cast.
    no_votes = votes[votes.value == NO_VOTE]
    no_votes += _reported_refusals(transactions, commits, all_voted_yes)
    is_refused = commits.among(no_votes, "txn")

    def describe(commit: int) -> Violation:
        if is_refused[commit]:
            return _describe_commit_despite_no(transactions, commits[[commit]], no_votes)
        lacking = voters[(voters.decision == commit) & (voted_yes == NO)]
        return _describe_commit_without_yes(transactions, commits[[commit]], lacking)

    def why(commit: int) -> Statement:
        unclear = voters[(voters.decision == commit) & (voted_yes == MAYBE)]
        return _why_unclear(transactions, unclear, VOTE)

    return _each_transaction(
        transactions,
        commits,
        np.where(is_refused, NO, all_voted_yes),
        describe,
        why,
        certain=is_refused,
        reasons=transactions.doubts(DECISION, VOTE),
        rests_on=rests_on,
        method="votes of all participants",
    )


def _describe_commit_despite_no(
    transactions: Transactions, commit: Acts, no_votes: Acts
) -> Violation:
    votes = no_votes[no_votes.txn == commit.txn[0]].first("process")
    voters = transactions.who(votes)[:MAX_NAMED]
    objection = f"although {listed(voters)} voted no"
    return _invalid_commit(transactions, "committed-despite-no", commit, objection, voters, votes)


def _describe_commit_without_yes(
    transactions: Transactions, commit: Acts, lacking: Members
) -> Violation:
    all_votes = transactions.done[VOTE]
    votes = all_votes[all_votes.among(lacking, "txn", "process")]
    voters = transactions.who(lacking)[:MAX_NAMED]
    if lacking.among(votes, "process").all():
        anomaly = "committed-before-vote"
        objection = f"without knowing the yes vote of {listed(voters)}"
    else:
        anomaly = "committed-without-vote"
        objection = f"without a yes vote of {listed(voters)}"
    return _invalid_commit(transactions, anomaly, commit, objection, voters, votes)


def _invalid_commit(
    transactions: Transactions,
    anomaly: str,
    commit: Acts,
    objection: str,
    voters: Sequence[str],
    votes: Acts,
) -> Violation:
    at = commit.at[0]
    txn = commit.txn[0]
    process = transactions.name(at)
    name = transactions.txn_name(txn)
    return transactions.violation(
        anomaly,
        f"{process} committed {name} {objection}. "
        "A transaction may commit only if all participants have voted yes.",
        transactions.texts_of(*transactions.began(txn), *votes.at[:MAX_NAMED], at),
        facts={"transaction": name, "process": process, "participants at fault": voters},
    )


def _reported_refusals(transactions: Transactions, commits: Acts, all_voted_yes: Answers) -> Acts:
    """The no votes that only messages show, from processes that record no vote."""
    reports = transactions.reports(VOTE, commits.txn[all_voted_yes != YES])
    has_own_record = reports.among(transactions.done[VOTE], "txn", "process")
    return reports[(reports.value == NO_VOTE) & ~has_own_record]


def _all(decisions: Acts, members: Members, answers: Answers) -> Answers:
    """For each decision, whether all participants answer YES; MAYBE if its participants are not
    recorded.
    """
    worst = np.where(isin(np.arange(len(decisions)), members.decision), YES, MAYBE)
    np.minimum.at(worst, members.decision, answers)
    return worst


def _each_transaction(
    transactions: Transactions,
    decisions: Acts,
    answers: Answers,
    describe: Callable[[int], Violation],
    why: Callable[[int], Statement],
    certain: Bool | None = None,
    **more: Any,
) -> Finding:
    """Judges each transaction by its worst decision, and describes the first of those.

    `describe` and `why` take the row number of a decision. For the other parameters, see `every`.
    """
    lamport = transactions.execution.happens_before.lamport(transactions.rows[decisions.at])
    order = order_by(decisions.txn, answers, lamport)
    worst = order[np.flatnonzero(np.diff(decisions.txn[order], prepend=-1))]
    unclear = worst[answers[worst] == MAYBE]
    return every(
        decisions[worst],
        answers[worst],
        lambda case: describe(worst[case]),
        why(unclear[0]) if len(unclear) else None,
        certain=None if certain is None else certain[worst],
        **more,
    )


def _why_unclear(transactions: Transactions, members: Members, act: Act) -> Statement:
    """What is missing to tell whether these participants had acted before a decision."""
    if not len(members):
        return Statement(
            Why.FIELD_MISSING, "its participants are not recorded (commit.participants)"
        )
    name = transactions.names[members.process[0]]
    decider = transactions.name(members.at[0])
    if not transactions.assumed_whole.processes[members.process[0]]:
        return Statement(Why.EVENTS_MISSING, f"{name} is not recorded from start to end")
    if members[:1].among(transactions.done[act], "txn", "process")[0]:
        message = next(iter(act.messages))
        return Statement(
            Why.EVENTS_MISSING,
            f"whether {decider} knew the {act.noun} of {name} is not recorded (receipts of "
            f"{message})",
        )
    return Statement(Why.EVENTS_MISSING, f"the {act.noun} of {name} may be missing from the log")


@commit_rule(
    "atomic-commit.commit-when-possible",
    "decided transaction",
    method="votes received before aborts",
    reads=("commit.*", "message"),
)
def commit_when_possible(transactions: Transactions) -> Finding:
    """AC4: if there are no failures and all processes voted yes, the decision is commit."""
    decisions = transactions.done[DECISION]
    votes = transactions.done[VOTE]
    decisions = decisions[~decisions.among(votes[votes.value == NO_VOTE], "txn")]
    commits, aborts = (decisions[decisions.value == value] for value in (COMMIT, ABORT))
    made = aborts[~repeats(transactions, aborts)]
    passed_on = aborts[~aborts.among(made, "txn")]  # The original decider does not record it.
    voters = transactions.members(made)
    had_vote = had_yes_vote(transactions, made, voters)
    failed = failed_before(transactions, voters, transactions.assumed_whole.intact[voters.process])
    knew = _all(made, voters, had_vote)
    no_failure = _all(made, voters, YES - failed)
    no_failure[transactions.lost_message(made)] = NO
    # A process that had all the votes may have heard of an abort by one that did not.
    all_knew = np.full(len(transactions.coordinator), YES)
    np.minimum.at(all_knew, made.txn, knew)
    all_knew = all_knew[made.txn]
    decisions = made + passed_on + commits
    answers = np.concatenate(
        [
            YES - np.minimum(all_knew, no_failure),
            np.full(len(passed_on), MAYBE),
            np.full(len(commits), YES),
        ]
    )

    def describe(decision: int) -> Violation:
        at = decisions.at[decision]
        txn = decisions.txn[decision]
        process = transactions.name(at)
        name = transactions.txn_name(txn)
        cast = votes[votes.txn == txn].first("process")[:MAX_NAMED]
        names = transactions.who(cast)
        return transactions.violation(
            "aborted-without-reason",
            f"{process} aborted {name}, although it knew that {listed(names)} had voted yes, "
            "and nothing had failed.",
            transactions.texts_of(*cast.at, at),
            facts={"transaction": name, "process": process, "participants": names},
        )

    def why(decision: int) -> Statement:
        if decision >= len(made):
            return Statement(
                Why.EVENTS_MISSING, "the process that made this decision is not recorded"
            )
        open_ = (voters.decision == decision) & ((had_vote == MAYBE) | (failed == MAYBE))
        return _why_unclear(transactions, voters[open_], VOTE)

    return _each_transaction(
        transactions,
        decisions,
        answers,
        describe,
        why,
        reasons=(*transactions.doubts(VOTE, DECISION), *_split_messages(transactions)),
        rests_on=(Statement(Assumed.FAULTS, "failures: only those that are recorded"),)
        if (answers == NO).any()
        else (),
        facts={
            "aborted before all votes had come": len(unique(made.txn[all_knew == NO])),
            "aborted after a failure": len(unique(made.txn[(all_knew != NO) & (no_failure == NO)])),
        },
    )


def _split_messages(transactions: Transactions) -> tuple[Statement, ...]:
    """A reason if the send of a received message may be in another part, where it excuses an abort
    as a lost one.
    """
    lost = transactions.gaps.lost_send if transactions.by_column else None
    return (Statement(Why.OTHER_PART, f"{lost} with the same transaction"),) if lost else ()


@commit_rule("atomic-commit.termination", "yes vote", method="a decision for each yes vote")
def termination(transactions: Transactions) -> Finding:
    """AC5: if all failures are repaired and no new ones occur, all processes reach a decision."""
    decisions = transactions.done[DECISION]
    votes = transactions.done[VOTE]
    voted = votes[votes.value == YES_VOTE].first("txn", "process")
    waiting = voted[~voted.among(decisions, "txn", "process")]
    excuse = _why_unsettled(transactions)
    sure = waiting[:0]
    if len(waiting) and not excuse:
        own = decisions[decisions.among(voted, "txn", "process") & ~isin(decisions.at, votes.at)]
        sure = waiting[would_record(transactions, waiting, DECISION, own)]

    def describe(late: Acts) -> Violation:
        names = transactions.who(late)[:MAX_NAMED]
        name = transactions.txn_name(late.txn[0])
        in_transaction = transactions.txn == late.txn[0]
        last = np.flatnonzero(in_transaction & (transactions.process == late.process[0]))[-1]
        others = decisions.at[decisions.txn == late.txn[0]][:1]
        return transactions.violation(
            "never-decided",
            f"{listed(names)} voted yes on {name} and never decided, although all failures were "
            "repaired and the run was quiescent. "
            f"{transactions.name(others[0]) if len(others) else 'No other process'} "
            f"{'did decide' if len(others) else 'recorded a decision either'}.",
            transactions.texts_of(late.at[0], *others, last),
            facts={"transaction": name, "undecided": names},
        )

    reasons = transactions.doubts(VOTE, DECISION)
    if len(waiting) > len(sure):
        what = (
            f"no decision has followed {count(len(waiting), 'yes vote')} (first: "
            f"{transactions.event(waiting.at[0])})"
        )
        why = excuse or Statement(Why.EVENTS_MISSING, "not all decisions are recorded there")
        reasons += (why.reworded(f"{what}, but {why}"),)
    return Finding(
        len(voted),
        sure.per("txn"),
        describe,
        reasons=reasons,
        facts={"undecided": len(waiting)},
        rests_on=(
            Statement(Assumed.COVERAGE, "quiescence: the system was idle at the end (declared)"),
        )
        if len(waiting) and not excuse
        else (),
    )


def _why_unsettled(transactions: Transactions) -> Statement | None:
    """Why an undecided process may still decide; None if the run is over and all failures are
    repaired.
    """
    if not transactions.trace.run.quiescent:
        return Statement(
            Why.NOT_SETTLED, "the run is not marked quiescent, so it may have ended too early"
        )
    last = np.flatnonzero(np.append(transactions.first[1:], True)[: len(transactions.rows)])
    crashed = transactions.kind(Kind.CRASH) | transactions.named("commit.crash")
    down = [transactions.name(at) for at in last[crashed[last]]]
    if down:
        return Statement(
            Why.NOT_SETTLED,
            f"{listed(down[:3])} {'was' if len(down) == 1 else 'were'} down at the end",
        )
    return transactions.unhealed


# 7.4: a process is uncertain from its yes vote until it knows the decision, and may be blocked for
# as long

MAX_LISTED = 10
"""The most uncertain participants that are listed individually."""


@commit_rule("atomic-commit.blocking", "yes vote", measured=True)
def blocking(transactions: Transactions) -> Finding:
    """How long participants were uncertain and blocked, and what they held (measured, never a
    failure).
    """
    votes = transactions.done[VOTE]
    voted = votes[votes.value == YES_VOTE].first("txn", "process")
    end = transactions.next_of(voted, transactions.done[PRE_COMMIT] + transactions.done[DECISION])
    asked = transactions.next_of(
        voted, transactions.parties(transactions.named("commit.terminate"))
    )
    asked[(end >= 0) & (asked > end)] = -1
    facts: dict[str, Any] = {
        "uncertain": len(voted),
        "blocked": int((asked >= 0).sum()),
        "never ended": int((end < 0).sum()),
    }
    clock = next(
        (name for name in ("true_time_ns", "time_ns") if transactions.present(name).any()), ""
    )
    if clock:
        uncertain, blocked = (
            _durations(transactions, clock, start, end) for start in (voted.at, asked)
        )
        for name, lasted in (("uncertain_ns", uncertain), ("blocked_ns", blocked)):
            facts[name] = {
                "longest": int(lasted.max(initial=0)),
                "all": sum(lasted[lasted > 0].tolist()),
            }
        longest = order_by(-blocked, -uncertain)[:MAX_LISTED]
        facts["longest"] = [
            {
                "process": transactions.name(voted.at[i]),
                "transaction": transactions.txn_name(voted.txn[i]),
                "from": transactions.event(voted.at[i]),
                "to": transactions.event(end[i]) if end[i] >= 0 else None,
                "uncertain_ns": int(uncertain[i]),
                "blocked_ns": max(int(blocked[i]), 0),
                "held": transactions.value("commit.held", voted.at[i]) or []
                if "commit.held" in transactions.trace
                else [],
            }
            for i in longest[uncertain[longest] >= 0]
        ]
    return Finding(
        len(voted),
        reasons=transactions.doubts(VOTE),
        facts=facts if len(voted) else {},
        remark=_remark(facts) if len(voted) else "",
        remarkable=bool(facts["blocked"] or facts["never ended"]),
        method=f"from yes vote to pre-commit or decision{f', by {clock}' if clock else ''}",
    )


def _durations(transactions: Transactions, clock: str, start: Int64, end: Int64) -> Int64:
    """The ns from `start` to `end`, where an end of -1 is the process's last event; -1 if
    unknown.
    """
    times = transactions.trace.get(clock)
    if times is None:
        return np.full(len(start), -1)
    last = transactions.execution.program_order.starts[transactions.process[start] + 1] - 1
    first = transactions.rows[start]
    second = transactions.rows[np.where(end >= 0, end, last)]
    lasted = times.values[second].astype(np.int64) - times.values[first].astype(np.int64)
    return np.where(
        (start >= 0) & times.present[first] & times.present[second] & (lasted >= 0), lasted, -1
    )


def _remark(facts: dict[str, Any]) -> str:
    words = (
        f"{count(facts['uncertain'], 'yes vote')}, {facts['blocked']:,} followed by a request for "
        "the decision"
    )
    longest = facts.get("longest") or []
    if facts["blocked"] and longest:
        first = longest[0]
        words += (
            f"; {first['process']} was blocked longest, for {duration(first['blocked_ns'])} on "
            f"{first['transaction']}"
        )
        words += f", holding {', '.join(map(str, first['held'][:4]))}" if first["held"] else ""
    elif longest:
        words += (
            "; participants were uncertain for at most "
            f"{duration(facts['uncertain_ns']['longest'])}"
        )
    return words + (f"; {facts['never ended']:,} never decided" if facts["never ended"] else "")


# 7.5: three-phase commit does not block, since no process commits while an operational one is
# uncertain


def _three_phases(execution: Execution) -> bool:
    """Whether any process was committable, or any pre-commit was sent."""
    state = execution.trace.get("commit.committable")
    ever = state is not None and bool(
        (state.present & (state.values.astype(np.bool_) | (state.texts is not None))).any()
    )
    return ever or not execution.trace.names.isdisjoint(
        ("commit.pre_commit", "commit.pre_commit_ack")
    )


@commit_rule(
    "atomic-commit.pre-commit",
    "committed transaction",
    applies=_three_phases,
    reads=("commit.decision",),
)
def pre_commit(transactions: Transactions) -> Finding:
    """No process commits before every operational participant is committable."""
    decisions = transactions.done[DECISION]
    commits = decisions[decisions.value == COMMIT].first("txn", "process")
    members = transactions.members(commits)
    ready = did_before(transactions, commits, members, PRE_COMMIT, 1)
    unready = np.flatnonzero(ready != YES)
    others = members[unready]
    up = others.process == transactions.process[others.at]
    up |= others.among(transactions.reports(PRE_COMMIT, others.txn), "txn", "process")
    up |= transactions.assumed_whole.records(transactions.crashes)[others.process]
    failed = failed_before(transactions, others, up)
    ready[unready] = np.maximum(ready[unready], failed)

    def describe(decision: int) -> Violation:
        at = commits.at[decision]
        lacking = members[(members.decision == decision) & (ready == NO)]
        process = transactions.name(at)
        name = transactions.txn_name(commits.txn[decision])
        names = transactions.who(lacking)[:MAX_NAMED]
        known = [transactions.done[act].first("txn", "process") for act in (VOTE, PRE_COMMIT)]
        shown = [
            other
            for acts in known
            for other in acts.at[acts.among(lacking, "txn", "process")][:MAX_NAMED]
        ]
        return transactions.violation(
            "committed-before-pre-commit",
            f"{process} committed {name} {_describe_uncertainty(process, names)}. "
            f"If {process} fails now, nobody can tell what it decided.",
            transactions.texts_of(*shown, at),
            facts={"transaction": name, "process": process, "not committable": names},
        )

    return _each_transaction(
        transactions,
        commits,
        _all(commits, members, ready),
        describe,
        lambda commit: _why_unclear(
            transactions, members[(members.decision == commit) & (ready == MAYBE)], PRE_COMMIT
        ),
        reasons=transactions.doubts(DECISION, PRE_COMMIT),
        rests_on=transactions.past.rests_on,
        method="pre-commits of all operational participants",
        facts={"failed participants excused": int((failed == YES).sum())},
    )


def _describe_uncertainty(process: str, names: Sequence[str]) -> str:
    """Says what was wrong at the commit: the process was uncertain, or did not know that others
    were committable.
    """
    faults = ["while it was still uncertain"] if process in names else []
    others = [name for name in names if name != process]
    if others:
        were = "was" if len(others) == 1 else "were"
        faults.append(
            f"without knowing that {listed(others)}, which had not failed, {were} committable"
        )
    return " and ".join(faults)
