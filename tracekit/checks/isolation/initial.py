"""What the store held before the recording, as the user declares it or the first reads show it."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement
from tracekit.checks.consistency.doubts import doubts_of
from tracekit.checks.consistency.history import history_of
from tracekit.checks.consistency.initial import assumed_empty, doubtful, inferred
from tracekit.checks.isolation.dictionary import NIL
from tracekit.checks.isolation.relations import at_or, lookup_values
from tracekit.checks.isolation.transactions import F, MicroOps, Transactions
from tracekit.history.models import Choice, parse_model
from tracekit.history.operations import BEGINNING, NEVER


@immutable
class Initial:
    """The initial values of the registers.

    Attributes
    ----------
    values: the value of each key.
    assumes: the assumptions that this adds to verdicts.
    in_doubt: whether the first values read could just as well come from unrecorded writes.
    """

    values: Int64
    assumes: tuple[Statement, ...] = ()
    in_doubt: bool = False


def initial_state(txns: Transactions, steps: MicroOps, elements: Int64) -> Initial:
    """Infers the initial values. O(n log n).

    It follows the rules of `tracekit.checks.consistency.initial`: only one value for all keys,
    which the run never writes, is inferred. Other values that were read first are a guess whose
    alternative is an empty store.

    steps: the steps on registers. elements: the keys among them that represent elements of sets.
    """
    values = np.full(
        len(txns.keys), NIL if txns.declared_initial is None else txns.declared_initial
    )
    values[elements] = NIL
    if txns.declared_initial is not None:
        return Initial(values)
    reads = steps[
        (steps.f == F.READ) & txns.ok[steps.txn] & (txns.any_initial | ~isin(steps.key, elements))
    ]
    writes = steps[steps.f == F.WRITE]
    first = _first_reads(txns, reads, writes)
    choice = _choice(txns)
    seen = unique(first.value)
    if (seen == NIL).all():
        return Initial(
            values,
            () if (txns.steps.f == F.APPEND).any() and not len(steps) else assumed_empty(choice),
        )
    # A scan may have seen that a key was absent.
    if len(seen) == 1 and not (txns.steps.f == F.SCAN).any():
        reads = reads[isin(reads.value, (NIL, seen[0])) & ~isin(reads.key, elements)]
        earliest = reads[order_by(txns.end[reads.txn])].first("key")
        values[earliest.key] = earliest.value
    values[first.key] = first.value
    value = txns.values.text(seen[0]) if len(seen) == 1 else None
    # An aborted read may be listed before its write, so failed writes count too, unless they write
    # the usual start, 0.
    counted = ~txns.failed[writes.txn]
    counted[~counted] = ~txns.values.matching("^0$", writes.value[~counted])
    written = bool(isin(seen[seen != NIL], writes.value[counted]).any())
    if txns.any_initial:
        assumption = Statement(Assumed.INITIAL_VALUE, "initial values: those that were read first")
    elif value is None or written or txns.execution.derive(doubts_of).missing:
        assumption = doubtful(choice, "the store", value, written)
    else:
        assumption = inferred(choice, value)
    return Initial(values, (assumption,), in_doubt=len(seen) > 1 or len(first) == 1)


def _choice(txns: Transactions) -> Choice:
    """The model whose option ``initial`` declares how the store began."""
    choice = txns.execution.derive(history_of).choice
    return choice if choice is not None and choice.model.empty else parse_model("rw-register")


def _first_reads(txns: Transactions, reads: MicroOps, writes: MicroOps) -> MicroOps:
    """For some keys, a read of the initial value.

    Prefers nil, then unwritten values, then those written later.
    """
    written = _first_written(txns, reads, writes)
    early = before_changes(txns, reads, writes)
    unwritten = written == NEVER
    premature = txns.committed_by[reads.txn] < written
    shows = early & unwritten
    if txns.any_initial:
        shows = unwritten | (early & premature)
    elif not (reads.value[early & premature] == NIL).any():
        # No key began empty. A single read of a later write is more likely an anomaly, unless its
        # value is 0.
        some = reads[early & premature]
        if len(unique(some.key)) > 1 or txns.values.matching("^0$", some.value).any():
            shows = early & premature
        if len(unique(reads.value[shows])) > 1:
            shows |= unwritten
    reads = reads[shows]
    return reads[order_by(~unwritten[shows], reads.value != NIL, txns.end[reads.txn])].first("key")


def _first_written(txns: Transactions, reads: MicroOps, writes: MicroOps) -> Int64:
    """For each read, the earliest start of a transaction that wrote its value to its key, or
    `NEVER`.

    A failed transaction counts only if it began before the read had ended.
    """
    began = txns.start
    # A guess does no harm here, so without invocations the completion times will do.
    if txns.any_initial:
        began = np.where(began == BEGINNING, np.minimum(txns.end, NEVER - 1), began)
        looked = reads.by("at").first("txn", "key")
        write, read = writes.join(looked, "txn", "key", "value")
        restored = write[looked.at[read] <= writes.at[write]]
        # Writing back what was read does not introduce the value.
        writes = writes[np.delete(np.arange(len(writes)), restored)]
    writes = writes[order_by(began[writes.txn])]

    def earliest(some: MicroOps) -> Int64:
        return at_or(began[some.txn], lookup_values(txns, some, reads)[0], NEVER)

    if not txns.failed.any():
        return earliest(writes)
    lasting, failed = (earliest(writes[txns.failed[writes.txn] == side]) for side in (False, True))
    return np.where(failed <= txns.committed_by[reads.txn], np.minimum(lasting, failed), lasting)


def before_changes(txns: Transactions, reads: MicroOps, changes: MicroOps) -> Bool:
    """Which reads began before any change of their key had committed."""
    changed = np.full(len(txns.keys), NEVER)
    np.minimum.at(changed, changes.key, txns.committed_by[changes.txn])
    return txns.start[reads.txn] <= changed[reads.key]
