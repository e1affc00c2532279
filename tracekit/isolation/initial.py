"""What the store held before the recording: as the caller says, or as the first reads show it."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.isolation.relations import at_or, lookup
from tracekit.isolation.transactions import NIL, F, Steps, Transactions

ADVICE = "--model rw-register:initial=VALUE or initial=any says how the store began"


@immutable
class Initial:
    """The values of registers at first.

    Attributes
    ----------
    values: by key. assumes: what verdicts rest on.
    known: whether the caller or any read says how the store began; else it is taken to be empty.
    in_doubt: what was read first may as well be a write that is not recorded.
    """

    values: Int64
    assumes: tuple[Statement, ...] = ()
    known: bool = True
    in_doubt: bool = False


def initial_state(txns: Transactions, steps: Steps, elements: Int64) -> Initial:
    """Values that were read before anybody wrote them are no violation, but only one for all keys is credible.

    steps: those on registers. elements: the keys among them that are elements of sets. O(n log n).
    """
    values = np.full(len(txns.keys), NIL if txns.began_with is None else txns.began_with)
    values[elements] = NIL
    if txns.began_with is not None:
        return Initial(values)
    reads = steps[(steps.f == F.READ) & txns.ok[steps.txn] & (txns.any_initial | ~isin(steps.key, elements))]
    reads = reads[order_by(txns.end[reads.txn])]
    first = _first_reads(txns, reads, steps[steps.f == F.WRITE])
    seen = unique(first.value)
    if (seen == NIL).all():
        return Initial(values, known=len(seen) > 0)
    if len(seen) > 1 and not txns.any_initial:
        why = f"with a read of a value that nobody had written; {ADVICE}"
        txns.set_aside(first.txn[first.value != NIL], why, Why.UNDECLARED)
    if len(seen) == 1 and not (txns.steps.f == F.SCAN).any():  # a scan may have seen that a key was absent
        earliest = reads[isin(reads.value, (NIL, seen[0])) & ~isin(reads.key, elements)].first("key")
        values[earliest.key] = earliest.value
    values[first.key] = first.value
    what = f"value: {txns.values.text(seen[0])}, which was" if len(seen) == 1 else "values: those that were"
    assumption = Statement(Assumed.INITIAL_VALUE, f"initial {what} read first (assumed)")
    return Initial(values, (assumption,), in_doubt=len(seen) > 1 or len(first) == 1)


def _first_reads(txns: Transactions, reads: Steps, writes: Steps) -> Steps:
    """For some keys a read of the initial value: of nil, else of what nobody wrote, else of what was written later."""
    written, early = _first_written(txns, reads, writes), before_changes(txns, reads, writes)
    unwritten, premature = written == NEVER, txns.committed_by[reads.txn] < written
    shows = early & unwritten
    if txns.any_initial:
        shows = unwritten | (early & premature)
    elif not (reads.value[early & premature] == NIL).any():
        # No key began empty. Still, a single read of a later write is rather an anomaly; but stores do begin with 0.
        some = reads[early & premature]
        if len(unique(some.key)) > 1 or txns.values.matching("^0$")[some.value].any():
            shows = early & premature
        if len(unique(reads.value[shows])) > 1:
            shows |= unwritten
    return reads[shows][order_by(~unwritten[shows], reads.value[shows] != NIL)].first("key")


def _first_written(txns: Transactions, reads: Steps, writes: Steps) -> Int64:
    """For each read: when the first transaction began that wrote its value to its key; `NEVER` if none did."""
    began = txns.start
    if txns.any_initial:  # a guess does no harm: without invocations, the order of the answers will do
        began = np.where(began == BEGINNING, np.minimum(txns.end, NEVER - 1), began)
        looked = reads.by("at").first("txn", "key")
        write, read = writes.join(looked, "txn", "key", "value")
        restored = write[looked.at[read] <= writes.at[write]]
        writes = writes[np.delete(np.arange(len(writes)), restored)]  # who wrote what it had read did not bring it in
    writes = writes[order_by(began[writes.txn])]
    return at_or(began[writes.txn], lookup(txns.pairs(writes), txns.pairs(reads))[0], NEVER)


def before_changes(txns: Transactions, reads: Steps, changes: Steps) -> Bool:
    """Which reads began before any change of their key had committed."""
    changed = np.full(len(txns.keys), NEVER)
    np.minimum.at(changed, changes.key, txns.committed_by[changes.txn])
    return txns.start[reads.txn] <= changed[reads.key]
