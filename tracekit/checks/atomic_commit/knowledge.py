"""What processes had done and known when a decision was made.

The answer is NO only if the recording would show it.

A recorder may leave out a whole sort of event at a process. One recorded event of a sort therefore
shows that its process records that sort, while having none shows nothing.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, mask_of, unique
from tracekit.checks.atomic_commit.transactions import (
    DECISION,
    VOTE,
    YES_VOTE,
    Act,
    Acts,
    Members,
    Parties,
    Transactions,
)
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer
from tracekit.checks.rules.facts import NOT_KNOWN
from tracekit.trace.schema import Kind


def did_before(
    transactions: Transactions, decisions: Acts, members: Members, act: Act, value: int
) -> Answers:
    """Whether each participant acted before the decision, in a way that the decider could know."""
    done = transactions.done[act]
    alike = done[done.value == value]
    answers = transactions.past.did(members, alike, "txn", "process")
    unseen = np.flatnonzero(answers == NO)
    if len(unseen):  # Usually few. They need more evidence.
        members, made = members[unseen], decisions[members.decision[unseen]]
        reports = transactions.reports(act, members.txn)
        heard = (
            transactions.past.did(members, reports[reports.value == value], "txn", "process") == YES
        )
        late = (members.process == made.process) | would_know(transactions, made, act)
        late &= transactions.assumed_whole.intact[members.process]
        if transactions.by_column:  # A message about another transaction may have followed the act.
            case, of = members.join(alike, "txn", "process")
            late[case[~_surely_after(transactions, alike.at[of], members.at[case])]] = False
        recorded = members.among(done, "txn", "process")
        # A participant's log may be cut. Then only the log of the original decider shows that
        # nothing came from it.
        whole = transactions.among(transactions.gaps.declared_whole)
        first_decisions = decisions[~repeats(transactions, decisions)]
        shown = whole[members.process] | members.among(first_decisions, "txn")
        # So does its own log, if that has both its vote and its decision.
        has_voted = members.among(transactions.done[VOTE], "txn", "process")
        shown |= (members.process == made.process) & has_voted
        never = shown & would_record(transactions, members, act, before=members.at)
        answers[unseen] = answer(heard, heard | np.where(recorded, late, never))
    return answers


def had_yes_vote(transactions: Transactions, decisions: Acts, members: Members) -> Answers:
    """Whether the decider had each participant's yes vote, either its own or a received one."""
    made = decisions[members.decision]
    reports = transactions.reports(VOTE, decisions.txn)
    votes = reports[reports.value == YES_VOTE]
    case, vote = members.join(votes, "txn", "process")
    reached_decider = votes.listener[vote] == made.process[case]
    in_time = votes.at[vote] <= made.at[case]
    received = mask_of(case[reached_decider & in_time], len(members))
    own = members.process == made.process
    records = _shows_receipts(transactions, "commit.vote")[made.process]
    # The sender is not recorded.
    records &= ~made.among(reports[reports.process < 0], "txn", process="listener")
    answers = np.where(received, YES, NO)
    open_ = np.flatnonzero(own | ~(received | records))
    could = did_before(transactions, decisions, members[open_], VOTE, YES_VOTE)
    answers[open_] = np.where(own[open_], could, np.minimum(could, MAYBE))
    return answers


def failed_before(transactions: Transactions, members: Members, up: Bool) -> Answers:
    """Whether each participant failed between its yes vote and the decision.

    up: whether the absence of a recorded failure proves that there was none, as far as its log
        goes.
    """
    # Without a yes vote, from its first event.
    since = np.searchsorted(transactions.process, members.process)
    votes = transactions.done[VOTE]
    votes = votes[votes.value == YES_VOTE].first("txn", "process")
    case, vote = members.join(votes, "txn", "process")
    since[case] = votes.at[vote]
    crashes = np.flatnonzero(transactions.crashes)
    crash = concat(crashes, NOT_KNOWN)[np.searchsorted(crashes, since)]
    failed = (crash >= 0) & (transactions.process[crash] == members.process)
    failed[failed] = ~_surely_after(transactions, crash[failed], members.at[failed])
    is_known = up & transactions.assumed_whole.reaches(members.process, members.at)
    answers = np.where(failed, YES, answer(False, is_known))
    # A message about another transaction may show that the crash came later.
    if transactions.by_column:
        at = np.flatnonzero(failed)
        answers[at[~_surely_after(transactions, members.at[at], crash[at])]] = MAYBE
    return answers


def _surely_after(transactions: Transactions, later: Int64, earlier: Int64) -> Bool:
    """Whether messages or a shared clock show that each event comes after its counterpart."""
    known: Bool = transactions.past.precedes(earlier, later) & (earlier != later)
    clock = transactions.trace.get("true_time_ns")
    if clock is not None and clock.texts is None:
        first = transactions.rows[earlier]
        second = transactions.rows[later]
        known |= (
            clock.filled[first] & clock.filled[second] & (clock.array[second] > clock.array[first])
        )
    return known


def repeats(transactions: Transactions, decisions: Acts) -> Bool:
    """Which decisions may only repeat one that the process had received.

    Repeating one needs no other knowledge.
    """
    reports = transactions.reports(DECISION, decisions.txn)
    decision, report = decisions.join(reports, "txn", process="listener")
    same = (reports.value[report] == decisions.value[decision]) | (
        reports.value[report] == NOT_KNOWN
    )
    return mask_of(decision[same & (reports.at[report] <= decisions.at[decision])], len(decisions))


# Where the absence of an event is evidence


def would_know(transactions: Transactions, decisions: Acts, act: Act) -> Bool:
    """Whether each decider would have recorded how it learned what the others did.

    It must not be repeating another's decision. It must coordinate the transaction or have received
    such a message about it, and it must record the receipt of every message that reports the act.
    """
    if not transactions.past.by_messages:
        return np.full(len(decisions), True)
    first, *others = act.messages
    records = _shows_receipts(transactions, first)
    for name in others:
        records &= _records_receipts(transactions, name)
    collects = transactions.coordinator[decisions.txn] == decisions.process
    collects |= decisions.among(transactions.reports(act, decisions.txn), "txn", process="listener")
    knows: Bool = records[decisions.process] & collects & ~repeats(transactions, decisions)
    return knows & transactions.past.is_whole(decisions.at)


def would_record(
    transactions: Transactions,
    parties: Parties,
    act: Act,
    acts: Acts | None = None,
    *,
    before: Int64 | None = None,
) -> Bool:
    """Whether each process would have recorded this act for its transaction.

    The act may be at any time, or `before` an event.

    That takes three things. It records the act, in the same role, at every sort of event
    (`Act.events`) at which any process in that role does (among `acts`, by default all). It records
    the receipt of every message that prompts the act. And no message shows that it acted anyway.
    """
    acts = transactions.done[act] if acts is None else acts
    records = _records_in_role(transactions, act, acts)[
        _role(transactions, parties), parties.process
    ]
    if transactions.by_column:
        records &= ~_omits_in_run(transactions, act)[_role(transactions, parties), parties.process]
    for name in act.events:
        records &= _records_receipts(transactions, name)[parties.process]
    reports = parties.among(transactions.reports(act, parties.txn), "txn", "process")
    policy = transactions.assumed_whole
    if before is None:
        goes_on = policy.processes[parties.process]
    else:
        goes_on = policy.reaches(parties.process, before)
    return records & policy.intact[parties.process] & goes_on & ~reports


def _shows_receipts(transactions: Transactions, name: str) -> Bool:
    return transactions.records_in_run(lambda run: run.named(name) & run.kind(Kind.RECEIVE))


def _records_receipts(transactions: Transactions, name: str) -> Bool:
    """Like `AssumedWhole.records_receipts`, but messages in other parts of the run count too."""
    records = transactions.assumed_whole.records_receipts(name)
    if not transactions.by_column:
        return records

    def addressed(run: Transactions) -> Bool:
        receivers = run.peer[run.named(name) & run.kind(Kind.SEND)]
        anyone = (receivers < 0).any() or (
            not len(receivers) and (run.named(name) & run.kind(Kind.RECEIVE)).any()
        )
        return isin(np.arange(len(run.names)), receivers) | bool(anyone)

    shown = transactions.logs_sort(lambda run: run.named(name) & run.kind(Kind.RECEIVE))
    return (transactions.assumed_whole.intact & shown) | (records & ~transactions.in_run(addressed))


UNKNOWN, COORDINATES, PARTICIPATES = range(3)
"""The roles of a process in a transaction."""


def _role(transactions: Transactions, parties: Parties) -> Int64:
    coordinator = transactions.coordinator[parties.txn]
    return np.where(
        coordinator < 0,
        UNKNOWN,
        np.where(coordinator == parties.process, COORDINATES, PARTICIPATES),
    )


def _omits_in_run(transactions: Transactions, act: Act) -> Bool:
    """Shape (roles, names): which processes omit an act that other parts show for the role.

    They lack it at a sort of event at which those parts have it.
    """
    run = transactions.of_run
    recorded = len(transactions.trace.processes)
    acts = run.done[act]
    role = _role(run, acts)
    sort = run.texts("name", at=acts.at) * len(Kind) + run.trace.kind[run.rows[acts.at]]
    usual = run.named(*act.events)[acts.at]
    # A sample often lacks who coordinates.
    unclear = (role == UNKNOWN) & ~isin(sort, sort[role != UNKNOWN])
    omits = np.zeros((3, len(transactions.names)), np.bool_)
    for p in range(3):
        for one in unique(sort[usual & ((role == p) | unclear | (p == UNKNOWN))]):
            omits[p, :recorded] |= ~isin(np.arange(recorded), acts.process[sort == one])
    return omits & ~transactions.among(transactions.gaps.declared_all)


def _records_in_role(transactions: Transactions, act: Act, acts: Acts) -> Bool:
    """Shape (roles, names): which processes record the act wherever others in the role do.

    They must record it at every sort of event at which the others do.
    """
    name = transactions.texts("name", at=acts.at)
    kind = transactions.trace.kind[transactions.rows[acts.at]]
    sort = factorize(name * len(Kind) + kind)[1]
    shown = np.zeros((len(transactions.names), int(sort.max(initial=-1)) + 1), np.bool_)
    shown[acts.process, sort] = True
    role = _role(transactions, acts)
    usual = transactions.named(*act.events)[acts.at]
    records = []
    for mine in ((role == p) | (role == UNKNOWN) | (p == UNKNOWN) for p in range(3)):
        everywhere = shown[:, unique(sort[mine & usual])].all(axis=1)
        recorders = everywhere & isin(np.arange(len(shown)), acts.process[mine])
        records.append(transactions.or_declared(recorders))
    return np.stack(records)
