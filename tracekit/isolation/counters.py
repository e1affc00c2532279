"""Counters: a read shows a sum, and not of which increments. Only the search for an order can tell."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin, order_by
from tracekit.base.statements import Why
from tracekit.isolation.initial import before_changes
from tracekit.isolation.relations import NONE, Anomalies, final, own_last, turns
from tracekit.isolation.transactions import NIL, F, Steps, Transactions

LARGEST = 2**40
"""Of amounts, so that no sum overflows."""


class Counters:
    """The steps on keys that are incremented; their values are numbers, not codes. Nil counts as 0.

    Attributes
    ----------
    changes: what each transaction that did not fail does to a key: it increments it by an amount, or writes one.
    reads: what counters must have been before the transactions that read them.
    initial: what every counter is at first.
    """

    def __init__(self, txns: Transactions, steps: Steps) -> None:
        initial = NIL if txns.began_with is None else txns.began_with
        codes, of = factorize(np.append(steps.value, initial))
        numbers = np.array([_amount(txns, code) for code in codes.tolist()])[of]
        self.initial, numbers = int(numbers[-1]), numbers[:-1]
        numbers[(steps.f == F.INCREMENT) & (steps.value == NIL)] = 1
        wrong = (numbers == LARGEST) | (self.initial == LARGEST)
        txns.set_aside(steps.txn[wrong], "with a value of a counter that is no whole number below 2^40")
        steps = replace(steps, value=numbers)[~isin(steps.key, steps.key[wrong]) & ~txns.failed[steps.txn]]
        read, written = steps.f == F.READ, own_last(steps, steps.f == F.WRITE)
        own = sums(np.where(read, 0, steps.value), np.maximum(written, turns(steps)))
        changes = replace(steps, value=own, f=np.where(written == NONE, F.INCREMENT, F.WRITE))[~read]
        self.changes = changes[final(changes)]
        read &= txns.ok[steps.txn]
        self.reads = replace(steps, value=steps.value - own)[read & (written == NONE)]
        forgets = read & (written != NONE) & (steps.value != own)
        self.anomalies = {"internal": Anomalies(steps.at, steps.at[written])[forgets]}
        if txns.began_with is None and len(self.reads):
            preloaded = self._preloaded(txns)
            why = "with a read of a counter that may not have begun at 0; record its first value as a write, or say"
            txns.set_aside(self.reads.txn[preloaded], f"{why} --model rw-register:initial=NUMBER", Why.UNDECLARED)
            self.reads = self.reads[~preloaded]

    def _preloaded(self, txns: Transactions) -> Bool:
        """Reads of counters that nobody had set, and whose first read no increments from 0 explain."""
        first = self.reads[order_by(txns.end[self.reads.txn])].first("key")
        read, change = first.join(self.changes, "key")
        changes, reader = self.changes[change], first.txn[read]
        begun = (txns.start[changes.txn] <= txns.committed_by[reader]) & (changes.txn != reader)
        low, high, sets = (
            np.bincount(read, begun * amount, len(first))
            for amount in (np.minimum(changes.value, 0), np.maximum(changes.value, 0), changes.f == F.WRITE)
        )
        strange = ((first.value < low) | (first.value > high)) & before_changes(txns, first, changes)
        return isin(self.reads.key, first.key[(sets == 0) & (strange | txns.any_initial)])


def sums(amounts: Int64, since: Int64) -> Int64:
    """For each place the sum of the amounts from an earlier place to it, both included."""
    total = np.cumsum(amounts)
    found: Int64 = total - (total - amounts)[since]
    return found


def _amount(txns: Transactions, code: int) -> int:
    number = 0 if code == NIL else txns.values.parsed(code)
    return number if type(number) is int and abs(number) < LARGEST else LARGEST
