"""Keeps the default of one transaction from deciding a log that has several rounds without ids.

    a votes yes, a commits, a votes no, a aborts

As one transaction, this changes a vote and reverses a decision. As two, it is correct. The rounds
cannot be told apart by counting, because a process may miss one, so the user has to mark them.
"""

import numpy as np

from tracekit.base.arrays import Int64, concat, min_by_group, unique
from tracekit.base.statements import Assumed
from tracekit.checks.atomic_commit.transactions import DECISION, VOTE, Acts, Transactions
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess

ONE_TRANSACTION = Guess(
    Assumed.READER,
    "there is one transaction",
    "no `txn` is given; a line that starts each one can count them: => header txn={#}",
    "add --line '* => txn=1'",
)
MARK_ROUNDS = "log each transaction's id, and mark it as {txn}"


def guess_one_transaction(transactions: Transactions) -> Guess | None:
    """Returns that guess if it is needed. It has an alternative if the events suggest rounds."""
    if not transactions.trace.run.marks.has_no_txn:
        return None
    votes = transactions.done[VOTE]
    decisions = transactions.done[DECISION]
    evidence = _find_sign_of_rounds(transactions, votes, decisions)
    if not evidence:
        return ONE_TRANSACTION

    # If nobody changes a vote or a decision, the rounds are alike, unless somebody misses one.
    counts = concat(_count_by_process(votes), _count_by_process(decisions))
    reverses = (VIOLATION,) if len(unique(counts)) == 1 else (PASS, VIOLATION)
    other = Alternative("there are several", evidence, MARK_ROUNDS, reverses=reverses)
    return ONE_TRANSACTION.with_alternatives([other])


def _find_sign_of_rounds(transactions: Transactions, votes: Acts, decisions: Acts) -> str:
    """Says what suggests several rounds, or returns an empty string."""
    has_voted = votes.at > _find_first_by_process(transactions, votes)[votes.process]
    has_decided = votes.at > _find_first_by_process(transactions, decisions)[votes.process]
    # A first vote is no such sign, since a process may abort before it is asked.
    again = votes.at[has_voted & has_decided]
    if len(again):
        at = again[np.argmin(transactions.rows[again])]
        place = transactions.trace.place(int(transactions.rows[at]))
        return f"{transactions.name(at)} votes again after deciding ({place})"

    # A voter may log only some of its votes, or none of its decisions. Mere retries change nothing.
    if _all_repeat(votes) and _some_change(votes):
        return "every voter votes more than once"
    if _all_repeat(decisions) and (_some_change(decisions) or has_decided.any()):
        return "every process that decides does so more than once"
    return ""


def _find_first_by_process(transactions: Transactions, acts: Acts) -> Int64:
    """Returns the position of each process's first act, or one beyond all events."""
    return min_by_group(acts.process, acts.at, len(transactions.names), len(transactions.rows))


def _all_repeat(acts: Acts) -> bool:
    return bool(len(acts) and (_count_by_process(acts) > 1).all())


def _some_change(acts: Acts) -> bool:
    return bool(acts.per("process").differ("value").any())


def _count_by_process(acts: Acts) -> Int64:
    """Returns the number of acts of each process that has any."""
    counts = np.bincount(acts.process)
    return counts[counts > 0]
