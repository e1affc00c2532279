"""What processes had done and what they knew when somebody decided: NO only where the recording would show it.

A recorder leaves out sorts of events, process by process. So one recorded event of a sort shows that its process
records that sort, and none shows nothing.
"""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, unique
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
from tracekit.rules.answers import MAYBE, NO, YES, Answers, answer
from tracekit.rules.facts import NOT_KNOWN
from tracekit.trace.schema import Kind


def did_before(transactions: Transactions, decisions: Acts, members: Members, act: Act, value: int) -> Answers:
    """Whether each participant had done something before the decision, so that who decided could know."""
    done = transactions.done[act]
    answers = transactions.past.did(members, done[done.value == value], "txn", "process")
    unseen = np.flatnonzero(answers == NO)
    if len(unseen):  # few, as a rule: they need more evidence
        members, made = members[unseen], decisions[members.decision[unseen]]
        told = transactions.told(act, members.txn)
        heard = transactions.past.did(members, told[told.value == value], "txn", "process") == YES
        late = (members.process == made.process) | would_know(transactions, made, act)
        late &= transactions.assumed_whole.processes[members.process]
        recorded = members.among(done, "txn", "process")
        # A participant's log may be cut; then only that of who made the decision shows that nothing came from it
        whole = transactions.among(transactions.gaps.declared_whole)
        shown = whole[members.process] | members.among(decisions[~repeats(transactions, decisions)], "txn")
        # Or its own, if that has both its vote and its decision
        shown |= (members.process == made.process) & members.among(transactions.done[VOTE], "txn", "process")
        never = shown & would_record(transactions, members, act)
        answers[unseen] = answer(heard, heard | np.where(recorded, late, never))
    return answers


def had_yes_vote(transactions: Transactions, decisions: Acts, members: Members) -> Answers:
    """Whether who decided had the yes vote of each participant: its own, or one that it had received."""
    made, told = decisions[members.decision], transactions.told(VOTE, decisions.txn)
    votes = told[told.value == YES_VOTE]
    case, vote = members.join(votes, "txn", "process")
    received = np.zeros(len(members), np.bool_)
    received[case[(votes.listener[vote] == made.process[case]) & (votes.at[vote] <= made.at[case])]] = True
    own = members.process == made.process
    records = transactions.assumed_whole.records(transactions.named("commit.vote") & transactions.kind(Kind.RECEIVE))[
        made.process
    ]
    records &= ~made.among(told[told.process < 0], "txn", process="listener")  # from whom is not recorded
    answers = np.where(received, YES, NO)
    open_ = np.flatnonzero(own | ~(received | records))
    could = did_before(transactions, decisions, members[open_], VOTE, YES_VOTE)
    answers[open_] = np.where(own[open_], could, np.minimum(could, MAYBE))
    return answers


def failed_before(transactions: Transactions, members: Members, up: Bool) -> Answers:
    """Whether each participant had failed since its yes vote and before the decision.

    up: where it records no failure then, whether that shows that there was none.
    """
    since = np.searchsorted(transactions.process, members.process)  # without a yes vote: from its first event on
    votes = transactions.done[VOTE]
    votes = votes[votes.value == YES_VOTE].first("txn", "process")
    case, vote = members.join(votes, "txn", "process")
    since[case] = votes.at[vote]
    crashes = np.flatnonzero(transactions.crashes)
    crash = np.append(crashes, NOT_KNOWN)[np.searchsorted(crashes, since)]
    failed = (crash >= 0) & (transactions.process[crash] == members.process)
    failed[failed] = ~_surely_after(transactions, crash[failed], members.at[failed])
    return np.where(failed, YES, answer(False, up))


def _surely_after(transactions: Transactions, later: Int64, earlier: Int64) -> Bool:
    """Whether events are known to come after others: by messages, or by a clock that all share."""
    known: Bool = transactions.past.precedes(earlier, later) & (earlier != later)
    clock = transactions.trace.get("true_time_ns")
    if clock is not None and clock.texts is None:
        first, second = transactions.rows[earlier], transactions.rows[later]
        known |= clock.present[first] & clock.present[second] & (clock.values[second] > clock.values[first])
    return known


def repeats(transactions: Transactions, decisions: Acts) -> Bool:
    """Which decisions others had told their processes, or may have: who repeats one need know nothing else."""
    told = transactions.told(DECISION, decisions.txn)
    decision, word = decisions.join(told, "txn", process="listener")
    same = (told.value[word] == decisions.value[decision]) | (told.value[word] == NOT_KNOWN)
    found = np.zeros(len(decisions), np.bool_)
    found[decision[same & (told.at[word] <= decisions.at[decision])]] = True
    return found


# Whose silence means something


def would_know(transactions: Transactions, decisions: Acts, act: Act) -> Bool:
    """Whether who decided would have recorded how it came to know what others did.

    It does not repeat another one's decision; it coordinates the transaction, or received some such message about it;
    and it records the receipt of all messages that tell of this.
    """
    if not transactions.past.by_messages:
        return np.full(len(decisions), True)
    first, *others = act.messages
    records = transactions.assumed_whole.records(transactions.named(first) & transactions.kind(Kind.RECEIVE))
    for name in others:
        records &= transactions.assumed_whole.records_receipts(name)
    collects = transactions.coordinator[decisions.txn] == decisions.process
    collects |= decisions.among(transactions.told(act, decisions.txn), "txn", process="listener")
    knows: Bool = records[decisions.process] & collects & ~repeats(transactions, decisions)
    return knows & transactions.past.whole


def would_record(transactions: Transactions, parties: Parties, act: Act, acts: Acts | None = None) -> Bool:
    """Whether each process would have recorded that it did something about a transaction.

    It records this with the same part in another transaction, at every sort of event (`Act.events`) at which anybody
    with this part does (`acts`; None: all); it records the receipt of all messages that make it do so; and no message
    shows that it did it all the same.
    """
    acts = transactions.done[act] if acts is None else acts
    records = _records_in_part(transactions, act, acts)[_part(transactions, parties), parties.process]
    for name in act.events:
        records &= transactions.assumed_whole.records_receipts(name)[parties.process]
    told = parties.among(transactions.told(act, parties.txn), "txn", "process")
    return records & transactions.assumed_whole.processes[parties.process] & ~told


UNKNOWN, COORDINATES, PARTICIPATES = range(3)
"""Parts of a process in a transaction."""


def _part(transactions: Transactions, parties: Parties) -> Int64:
    coordinator = transactions.coordinator[parties.txn]
    return np.where(coordinator < 0, UNKNOWN, np.where(coordinator == parties.process, COORDINATES, PARTICIPATES))


def _records_in_part(transactions: Transactions, act: Act, acts: Acts) -> Bool:
    """Shape (parts, names): which processes record such acts wherever anybody does that has this part."""
    name, kind = transactions.texts("name", at=acts.at), transactions.trace.kind[transactions.rows[acts.at]]
    sort = factorize(name * len(Kind) + kind)[1]
    shown = np.zeros((len(transactions.names), int(sort.max(initial=-1)) + 1), np.bool_)
    shown[acts.process, sort] = True
    part, usual = _part(transactions, acts), transactions.named(*act.events)[acts.at]
    records = []
    for mine in ((part == p) | (part == UNKNOWN) | (p == UNKNOWN) for p in range(3)):
        everywhere = shown[:, unique(sort[mine & usual])].all(axis=1)
        records.append(everywhere & isin(np.arange(len(shown)), acts.process[mine]))
    return np.stack(records)
