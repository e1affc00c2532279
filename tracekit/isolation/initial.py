"""What the store held before the recording, as the user declares it or the first reads show it."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.history.operations import BEGINNING, NEVER
from tracekit.isolation.relations import at_or, lookup
from tracekit.isolation.transactions import NIL, F, MicroOps, Transactions

ADVICE = "--model rw-register:initial=VALUE or initial=any says how the store began"


@immutable
class Initial:
    """The initial values of the registers.

    Attributes
    ----------
    values: the value of each key.
    assumes: the assumptions that this adds to verdicts.
    known: whether the user or any read says how the store began. If not, it is assumed empty.
    in_doubt: whether the first values read could just as well come from unrecorded writes.
    """

    values: Int64
    assumes: tuple[Statement, ...] = ()
    known: bool = True
    in_doubt: bool = False


def initial_state(txns: Transactions, steps: MicroOps, elements: Int64) -> Initial:
    """Infers the initial values. O(n log n).

    Reading a value before anybody wrote it is not a violation, but only one such value for all keys is credible.

    steps: the steps on registers. elements: the keys among them that represent elements of sets.
    """
    values = np.full(len(txns.keys), NIL if txns.declared_initial is None else txns.declared_initial)
    values[elements] = NIL
    if txns.declared_initial is not None:
        return Initial(values)
    reads = steps[(steps.f == F.READ) & txns.ok[steps.txn] & (txns.any_initial | ~isin(steps.key, elements))]
    reads = reads[order_by(txns.end[reads.txn])]
    first = _first_reads(txns, reads, steps[steps.f == F.WRITE])
    seen = unique(first.value)
    if (seen == NIL).all():
        return Initial(values, known=len(seen) > 0)
    if len(seen) > 1 and not txns.any_initial:
        why = f"with a read of a value that nobody had written; {ADVICE}"
        txns.skip(first.txn[first.value != NIL], why, Why.UNDECLARED)
    if len(seen) == 1 and not (txns.steps.f == F.SCAN).any():  # A scan may have seen that a key was absent.
        earliest = reads[isin(reads.value, (NIL, seen[0])) & ~isin(reads.key, elements)].first("key")
        values[earliest.key] = earliest.value
    values[first.key] = first.value
    what = f"value: {txns.values.text(seen[0])}, which was" if len(seen) == 1 else "values: those that were"
    assumption = Statement(Assumed.INITIAL_VALUE, f"initial {what} read first (assumed)")
    return Initial(values, (assumption,), in_doubt=len(seen) > 1 or len(first) == 1)


def _first_reads(txns: Transactions, reads: MicroOps, writes: MicroOps) -> MicroOps:
    """For some keys, a read of the initial value. Prefers nil, then unwritten values, then those written later."""
    written, early = _first_written(txns, reads, writes), before_changes(txns, reads, writes)
    unwritten, premature = written == NEVER, txns.committed_by[reads.txn] < written
    shows = early & unwritten
    if txns.any_initial:
        shows = unwritten | (early & premature)
    elif not (reads.value[early & premature] == NIL).any():
        # No key began empty. A single read of a later write is more likely an anomaly, unless its value is 0.
        some = reads[early & premature]
        if len(unique(some.key)) > 1 or txns.values.matching("^0$")[some.value].any():
            shows = early & premature
        if len(unique(reads.value[shows])) > 1:
            shows |= unwritten
    return reads[shows][order_by(~unwritten[shows], reads.value[shows] != NIL)].first("key")


def _first_written(txns: Transactions, reads: MicroOps, writes: MicroOps) -> Int64:
    """For each read, the earliest start of a transaction that wrote its value to its key, or `NEVER`."""
    began = txns.start
    if txns.any_initial:  # A guess does no harm here, so without invocations the completion times will do.
        began = np.where(began == BEGINNING, np.minimum(txns.end, NEVER - 1), began)
        looked = reads.by("at").first("txn", "key")
        write, read = writes.join(looked, "txn", "key", "value")
        restored = write[looked.at[read] <= writes.at[write]]
        # Writing back what was read does not introduce the value.
        writes = writes[np.delete(np.arange(len(writes)), restored)]
    writes = writes[order_by(began[writes.txn])]
    return at_or(began[writes.txn], lookup(txns.pairs(writes), txns.pairs(reads))[0], NEVER)


def before_changes(txns: Transactions, reads: MicroOps, changes: MicroOps) -> Bool:
    """Which reads began before any change of their key had committed."""
    changed = np.full(len(txns.keys), NEVER)
    np.minimum.at(changed, changes.key, txns.committed_by[changes.txn])
    return txns.start[reads.txn] <= changed[reads.key]
