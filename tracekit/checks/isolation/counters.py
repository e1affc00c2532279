"""Finds what transactions do to counters, and what they see of them.

A read shows a sum but not which increments it includes, so only the search for an order can judge
it.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, order_by
from tracekit.base.statements import Why
from tracekit.checks.isolation.dictionary import NIL
from tracekit.checks.isolation.initial import before_changes
from tracekit.checks.isolation.relations import NONE, Anomalies, final, own_last, run_starts
from tracekit.checks.isolation.transactions import F, MicroOps, Transactions

MAX_AMOUNT = 2**40
"""Amounts must be smaller than this, so that no sum overflows."""


class Counters:
    """The steps on keys that are incremented.

    Their values are numbers instead of codes, and nil counts as 0.

    Attributes
    ----------
    changes: the net effect on each key of each transaction that did not fail: an increment or a
        write.
    reads: the value that each counter must have had before a transaction that read it.
    initial: the initial value of every counter.
    """

    def __init__(self, txns: Transactions, steps: MicroOps) -> None:
        # Replace the codes of the values by the numbers that they stand for.
        initial = NIL if txns.declared_initial is None else txns.declared_initial
        codes, code_index = factorize(concat(steps.value, np.int64(initial)))
        amounts = np.array([_amount(txns, code) for code in codes.tolist()])[code_index]
        self.initial = int(amounts[-1])
        amounts = amounts[:-1]
        amounts[(steps.f == F.INCREMENT) & (steps.value == NIL)] = 1

        is_unreadable = (amounts == MAX_AMOUNT) | (self.initial == MAX_AMOUNT)
        why = "with a counter value that is not an integer below 2^40"
        txns.skip(steps.txn[is_unreadable], why)
        is_usable = ~isin(steps.key, steps.key[is_unreadable]) & ~txns.failed[steps.txn]
        steps = replace(steps, value=amounts)[is_usable]

        # A transaction's changes of a key add up to one increment, or to one write if it has any.
        is_read = steps.f == F.READ
        own_write = own_last(steps, steps.f == F.WRITE)
        has_written = own_write != NONE
        own_sum = sums(np.where(is_read, 0, steps.value), np.maximum(own_write, run_starts(steps)))
        effects = replace(steps, value=own_sum, f=np.where(has_written, F.WRITE, F.INCREMENT))
        changes = effects[~is_read]
        self.changes = changes[final(changes)]

        # A read shows what others did, unless the reader has overwritten that.
        is_committed_read = is_read & txns.ok[steps.txn]
        self.reads = replace(steps, value=steps.value - own_sum)[is_committed_read & ~has_written]
        misses_own = is_committed_read & has_written & (steps.value != own_sum)
        self.anomalies = {"internal": Anomalies(steps.at, steps.at[own_write])[misses_own]}

        if txns.declared_initial is None and len(self.reads):
            preloaded = self._preloaded(txns)
            why = "with a read of a counter that may not have started at 0"
            step = "record its first value as a write, or use --model rw-register:initial=NUMBER"
            txns.skip(self.reads.txn[preloaded], why, Why.UNDECLARED, step)
            self.reads = self.reads[~preloaded]

    def _preloaded(self, txns: Transactions) -> Bool:
        """The reads of counters that nobody set, but that did not start at 0.

        Their first read cannot be reached from 0 by increments.
        """
        first = self.reads[order_by(txns.end[self.reads.txn])].first("key")
        read, change = first.join(self.changes, "key")
        changes = self.changes[change]
        reader = first.txn[read]
        begun = (txns.start[changes.txn] <= txns.committed_by[reader]) & (changes.txn != reader)
        low, high, sets = (
            np.bincount(read, begun * amount, len(first))
            for amount in (
                np.minimum(changes.value, 0),
                np.maximum(changes.value, 0),
                changes.f == F.WRITE,
            )
        )
        is_out_of_range = (first.value < low) | (first.value > high)
        unreachable = is_out_of_range & before_changes(txns, first, changes)
        return isin(self.reads.key, first.key[(sets == 0) & (unreachable | txns.any_initial)])


def sums(amounts: Int64, since: Int64) -> Int64:
    """For each position, the sum of the amounts from position `since` up to and including it."""
    total = np.cumsum(amounts)
    partial_sums: Int64 = total - (total - amounts)[since]
    return partial_sums


def _amount(txns: Transactions, code: int) -> int:
    number = 0 if code == NIL else txns.values.parsed(code)
    return number if type(number) is int and abs(number) < MAX_AMOUNT else MAX_AMOUNT
