"""The rules of atomic commitment. ``docs/reference/checks/atomic-commit.md`` explains them.

They follow Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems",
1987: what every protocol guarantees (7.3), how long participants are blocked (7.4), and what
three-phase commit adds (7.5).
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial, wraps
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, starts_run, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, duration, listed
from tracekit.checks.atomic_commit.knowledge import (
    did_before,
    failed_before,
    had_yes_vote,
    repeats,
    would_record,
)
from tracekit.checks.atomic_commit.rounds import guess_one_transaction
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
from tracekit.checks.rules.gaps import unless_idle
from tracekit.checks.rules.rule import MAX_NAMED, Finding, compared, every, one, rule
from tracekit.execution import Execution
from tracekit.order.precedence.real_time import physical_clock
from tracekit.results import Violation
from tracekit.trace.schema import Kind

Rule = Callable[[Transactions], Finding]


def commit_rule(name: str, unit: str, **more: Any) -> Callable[[Rule], object]:
    """Registers a rule whose verdict rests on how the events are divided into transactions."""

    def register(function: Rule) -> object:
        @wraps(function)
        def judge(transactions: Transactions) -> Finding:
            finding = function(transactions)
            if guess := guess_one_transaction(transactions):
                return replace(finding, rests_on=(guess, *finding.rests_on))
            return finding

        return rule(Transactions, name, unit, domain="commit", **more)(judge)

    return register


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
    acts = transactions.done[act]
    words = {code: word for word, code in act.values.items()}

    def describe(own: Acts) -> Violation:
        first_value = own.value[0]
        first = own.at[0]
        second = own.at[np.argmax(own.value != first_value)]
        process = transactions.name(first)
        name = transactions.txn_name(own.txn[0])
        summary = (
            f"{process} {verb} {words[first_value]} on {name} and later {words[1 - first_value]}. "
            f"{rule}"
        )
        facts = {"transaction": name, "process": process}

        crash = first + np.flatnonzero(transactions.crashes[first:second])[:1]
        if len(crash):
            failed_at = transactions.event(crash[0])
            summary += f" It failed in between ({failed_at}) and may have lost its state."
            facts["failed at"] = failed_at
        events = transactions.texts_of(first, *crash, second)
        return transactions.violation(anomaly, summary, events, facts=facts)

    return one(
        "value",
        per=["txn", "process"],
        of=acts,
        describe=describe,
        certain=np.full(len(acts), True),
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
    if transactions.logging.omits_arrivals:  # No verb says when a vote arrived.
        has_yes_vote = voters.among(votes[votes.value == YES_VOTE], "txn", "process")
        is_unordered = (voted_yes == MAYBE) & has_yes_vote
        if is_unordered.any():
            voted_yes = np.where(is_unordered, YES, voted_yes)
            assumption = "yes votes arrived before the decisions to commit (assumed)"
            rests_on += (Statement(Assumed.ORDER, assumption),)
    all_voted_yes = _all(commits, voters, voted_yes)
    lacks_own_vote = _lack_own_vote(transactions, commits)
    all_voted_yes[lacks_own_vote & (all_voted_yes == YES)] = MAYBE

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
        if lacks_own_vote[commit]:
            return Statement(
                Why.AMBIGUOUS,
                f"{transactions.name(commits.at[commit])} committed without having voted, which only a "
                "coordinator may do",
            ).with_step("describe its decision as `prepared; committed`", in_brackets=True)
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


def _lack_own_vote(transactions: Transactions, commits: Acts) -> Bool:
    """Returns the commits of processes that seem to be participants, but have not voted.

    No verb names the participants. If each transaction has one such process, it is the coordinator.
    """
    if not transactions.logging.has_templates:
        return np.zeros(len(commits), np.bool_)
    has_no_vote = ~commits.among(transactions.done[VOTE], "txn", "process")
    if (np.bincount(commits.txn, has_no_vote)[commits.txn] == 1).all():
        return np.zeros(len(commits), np.bool_)
    is_voter = transactions.in_run(lambda run: run.shows(run.present("commit.vote")))
    series = np.array([re.sub(r"\d+", "0", name) for name in transactions.names])
    return has_no_vote & np.isin(series, series[is_voter])[commits.process]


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
    """Whether all participants of each decision answer YES; MAYBE if they are not recorded."""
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
    worst = order[starts_run(decisions.txn[order])]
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
    unrefused = decisions[~decisions.among(votes[votes.value == NO_VOTE], "txn")]
    commits = unrefused[unrefused.value == COMMIT]
    all_aborts = unrefused[unrefused.value == ABORT]

    # Judge the process that decided to abort, and not those that only repeat its decision.
    aborts = all_aborts[~repeats(transactions, all_aborts)]
    without_decider = all_aborts[~all_aborts.among(aborts, "txn")]
    voters = transactions.members(aborts)

    # A missing vote excuses the abort. A process that had all the votes may have heard of an abort
    # by one that did not, so take the minimum over the transaction.
    had_vote = had_yes_vote(transactions, aborts, voters)
    by_transaction = np.full(len(transactions.coordinator), YES)
    np.minimum.at(by_transaction, aborts.txn, _all(aborts, voters, had_vote))
    had_all_votes = by_transaction[aborts.txn]

    # So does a failure.
    failed = failed_before(transactions, voters, transactions.assumed_whole.intact[voters.process])
    no_failure = _all(aborts, voters, YES - failed)
    no_failure[transactions.lost_message(aborts)] = NO

    is_excused = YES - np.minimum(had_all_votes, no_failure)
    answers = np.concatenate(
        [is_excused, np.full(len(without_decider), MAYBE), np.full(len(commits), YES)]
    )

    def why(case: int) -> Statement:
        if case >= len(aborts):
            return Statement(
                Why.EVENTS_MISSING, "the process that made this decision is not recorded"
            )
        is_unclear = (voters.decision == case) & ((had_vote == MAYBE) | (failed == MAYBE))
        return _why_unclear(transactions, voters[is_unclear], VOTE)

    before_all_votes = had_all_votes == NO
    after_failure = ~before_all_votes & (no_failure == NO)
    no_other_failures = Statement(Assumed.FAULTS, "failures: only those that are recorded")
    return _each_transaction(
        transactions,
        aborts + without_decider + commits,
        answers,
        lambda case: _describe_needless_abort(transactions, aborts.at[case], aborts.txn[case]),
        why,
        reasons=(*transactions.doubts(VOTE, DECISION), *_split_messages(transactions)),
        rests_on=(no_other_failures,) if (answers == NO).any() else (),
        facts={
            "aborted before all votes had come": len(unique(aborts.txn[before_all_votes])),
            "aborted after a failure": len(unique(aborts.txn[after_failure])),
        },
    )


def _describe_needless_abort(transactions: Transactions, at: int, txn: int) -> Violation:
    process = transactions.name(at)
    name = transactions.txn_name(txn)
    all_votes = transactions.done[VOTE]
    votes = all_votes[all_votes.txn == txn].first("process")[:MAX_NAMED]
    voters = transactions.who(votes)
    return transactions.violation(
        "aborted-without-reason",
        f"{process} aborted {name}, although it knew that {listed(voters)} had voted yes, "
        "and nothing had failed.",
        transactions.texts_of(*votes.at, at),
        facts={"transaction": name, "process": process, "participants": voters},
    )


def _split_messages(transactions: Transactions) -> tuple[Statement, ...]:
    """A reason if the send of a received message may be in another part.

    There it would count as a lost message, and excuse an abort.
    """
    lost = transactions.gaps.lost_send if transactions.by_column else None
    return (Statement(Why.OTHER_PART, f"{lost} with the same transaction"),) if lost else ()


@commit_rule("atomic-commit.termination", "yes vote", method="a decision for each yes vote")
def termination(transactions: Transactions) -> Finding:
    """AC5: if all failures are repaired and no new ones occur, all processes reach a decision."""
    decisions = transactions.done[DECISION]
    votes = transactions.done[VOTE]
    yes_votes = transactions.yes_votes
    undecided = yes_votes[~yes_votes.among(decisions, "txn", "process")]

    # A process is stuck only if the run is over and it would have recorded its decision.
    unsettled = _why_unsettled(transactions)
    stuck = undecided[:0]
    rests_on: tuple[Statement, ...] = ()
    if len(undecided) and not unsettled:
        follows_yes_vote = decisions.among(yes_votes, "txn", "process")
        comparable = decisions[follows_yes_vote & ~isin(decisions.at, votes.at)]
        stuck = undecided[would_record(transactions, undecided, DECISION, comparable)]
        idle = "the system was idle at the end (declared)"
        rests_on = (Statement(Assumed.COVERAGE, f"quiescence: {idle}", plain=idle, routine=True),)

    reasons = transactions.doubts(VOTE, DECISION)
    if len(undecided) > len(stuck):
        first = transactions.event(undecided.at[0])
        what = f"no decision has followed {count(len(undecided), 'yes vote')} (first: {first})"
        why = unsettled or Statement(Why.EVENTS_MISSING, "not all decisions are recorded there")
        reasons += (why.reworded(f"{what}, but {why}"),)
    return Finding(
        examined=len(yes_votes),
        broken=stuck.per("txn"),
        describe=partial(_describe_stuck, transactions),
        reasons=reasons,
        facts={"undecided": len(undecided)},
        rests_on=rests_on,
    )


def _describe_stuck(transactions: Transactions, votes: Acts) -> Violation:
    """Describes the yes votes in one transaction that no decision followed."""
    txn = votes.txn[0]
    name = transactions.txn_name(txn)
    voters = transactions.who(votes)[:MAX_NAMED]
    of_first_voter = (transactions.txn == txn) & (transactions.process == votes.process[0])
    last_event = np.flatnonzero(of_first_voter)[-1]

    decisions = transactions.done[DECISION]
    other_decision = decisions.at[decisions.txn == txn][:1]
    if len(other_decision):
        others = f"{transactions.name(other_decision[0])} did decide."
    else:
        others = "No other process recorded a decision either."
    return transactions.violation(
        "never-decided",
        f"{listed(voters)} voted yes on {name} and never decided, although all failures were "
        f"repaired and the run was quiescent. {others}",
        transactions.texts_of(votes.at[0], *other_decision, last_event),
        facts={"transaction": name, "undecided": voters},
    )


def _why_unsettled(transactions: Transactions) -> Statement | None:
    """Why an undecided process may still decide.

    The result is None if the run is over and all failures are repaired.
    """
    if not transactions.trace.run.quiescent:
        return unless_idle("it may have ended too early")
    last = np.flatnonzero(concat(transactions.first[1:], True)[: len(transactions.rows)])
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
    yes_votes = transactions.yes_votes

    # A participant is uncertain until its pre-commit or decision, and blocked once it has to ask.
    outcomes = transactions.done[PRE_COMMIT] + transactions.done[DECISION]
    ended_at = transactions.next_of(yes_votes, outcomes)
    requests = transactions.parties(transactions.named("commit.terminate"))
    blocked_at = transactions.next_of(yes_votes, requests)
    blocked_at[(ended_at >= 0) & (blocked_at > ended_at)] = -1
    facts: dict[str, Any] = {
        "uncertain": len(yes_votes),
        "blocked": int((blocked_at >= 0).sum()),
        "never ended": int((ended_at < 0).sum()),
    }

    method = "from yes vote to pre-commit or decision"
    if clock := physical_clock(transactions.trace):
        method += f", by {clock}"
        facts |= _measure_waits(transactions, clock, yes_votes, blocked_at, ended_at)
    return Finding(
        len(yes_votes),
        reasons=transactions.doubts(VOTE),
        facts=facts if len(yes_votes) else {},
        remark=_remark(facts) if len(yes_votes) else "",
        remarkable=bool(facts["blocked"] or facts["never ended"]),
        method=method,
    )


def _measure_waits(
    transactions: Transactions, clock: str, votes: Acts, blocked_at: Int64, ended_at: Int64
) -> dict[str, Any]:
    """The facts about how long participants were uncertain and blocked after these votes."""
    uncertain_ns = _durations(transactions, clock, votes.at, ended_at)
    blocked_ns = _durations(transactions, clock, blocked_at, ended_at)

    def totals(durations: Int64) -> dict[str, int]:
        longest = int(durations.max(initial=0))
        return {"longest": longest, "all": sum(durations[durations > 0].tolist())}

    def describe(vote: int) -> dict[str, Any]:
        at = votes.at[vote]
        held = transactions.value("commit.held", at) if "commit.held" in transactions.trace else []
        return {
            "process": transactions.name(at),
            "transaction": transactions.txn_name(votes.txn[vote]),
            "from": transactions.event(at),
            "to": transactions.event(ended_at[vote]) if ended_at[vote] >= 0 else None,
            "uncertain_ns": int(uncertain_ns[vote]),
            "blocked_ns": max(int(blocked_ns[vote]), 0),
            "held": held or [],
        }

    longest = order_by(-blocked_ns, -uncertain_ns)[:MAX_LISTED]
    return {
        "uncertain_ns": totals(uncertain_ns),
        "blocked_ns": totals(blocked_ns),
        "longest": [describe(vote) for vote in longest[uncertain_ns[longest] >= 0]],
    }


def _durations(transactions: Transactions, clock: str, start: Int64, end: Int64) -> Int64:
    """The ns from `start` to `end`, or -1 if unknown. An end of -1 is the process's last event."""
    times = transactions.trace.get(clock)
    if times is None:
        return np.full(len(start), -1)
    last = transactions.execution.program_order.starts[transactions.process[start] + 1] - 1
    first = transactions.rows[start]
    second = transactions.rows[np.where(end >= 0, end, last)]
    lasted = times.array[second].astype(np.int64) - times.array[first].astype(np.int64)
    return np.where(
        (start >= 0) & times.filled[first] & times.filled[second] & (lasted >= 0), lasted, -1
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
    trace = execution.trace
    if not trace.names.isdisjoint(("commit.pre_commit", "commit.pre_commit_ack")):
        return True
    committable = trace.get("commit.committable")
    if committable is None:
        return False
    may_be_true = committable.array.astype(np.bool_) | (committable.texts is not None)
    return bool((committable.filled & may_be_true).any())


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

    # A participant that had failed need not be committable.
    unready = np.flatnonzero(ready != YES)
    laggards = members[unready]
    is_decider = laggards.process == transactions.process[laggards.at]
    reports = transactions.reports(PRE_COMMIT, laggards.txn)
    has_reported = laggards.among(reports, "txn", "process")
    records_crashes = transactions.assumed_whole.records(transactions.crashes)[laggards.process]
    failed = failed_before(transactions, laggards, is_decider | has_reported | records_crashes)
    ready[unready] = np.maximum(ready[unready], failed)

    def describe(commit: int) -> Violation:
        lacking = members[(members.decision == commit) & (ready == NO)]
        return _describe_early_commit(transactions, commits[[commit]], lacking)

    def why(commit: int) -> Statement:
        unclear = members[(members.decision == commit) & (ready == MAYBE)]
        return _why_unclear(transactions, unclear, PRE_COMMIT)

    return _each_transaction(
        transactions,
        commits,
        _all(commits, members, ready),
        describe,
        why,
        reasons=transactions.doubts(DECISION, PRE_COMMIT),
        rests_on=transactions.past.rests_on,
        method="pre-commits of all operational participants",
        facts={"failed participants excused": int((failed == YES).sum())},
    )


def _describe_early_commit(transactions: Transactions, commit: Acts, lacking: Members) -> Violation:
    at = commit.at[0]
    process = transactions.name(at)
    name = transactions.txn_name(commit.txn[0])
    participants = transactions.who(lacking)[:MAX_NAMED]
    evidence: list[int] = []
    for act in (VOTE, PRE_COMMIT):
        acts = transactions.done[act].first("txn", "process")
        evidence.extend(acts.at[acts.among(lacking, "txn", "process")][:MAX_NAMED])
    return transactions.violation(
        "committed-before-pre-commit",
        f"{process} committed {name} {_describe_uncertainty(process, participants)}. "
        f"If {process} fails now, nobody can tell what it decided.",
        transactions.texts_of(*evidence, at),
        facts={"transaction": name, "process": process, "not committable": participants},
    )


def _describe_uncertainty(process: str, names: Sequence[str]) -> str:
    """Says what was wrong at the commit.

    Either the process was uncertain, or it did not know that others were committable.
    """
    faults = ["while it was still uncertain"] if process in names else []
    others = [name for name in names if name != process]
    if others:
        were = "was" if len(others) == 1 else "were"
        faults.append(
            f"without knowing that {listed(others)}, which had not failed, {were} committable"
        )
    return " and ".join(faults)
