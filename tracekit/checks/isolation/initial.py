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
    declared = txns.declared_initial
    values = np.full(len(txns.keys), NIL if declared is None else declared)
    values[elements] = NIL
    if declared is not None:
        return Initial(values)

    may_be_preloaded = txns.any_initial | ~isin(steps.key, elements)
    reads = steps[(steps.f == F.READ) & txns.ok[steps.txn] & may_be_preloaded]
    writes = steps[steps.f == F.WRITE]
    first_reads = _first_reads(txns, reads, writes)
    first_values = unique(first_reads.value)
    if (first_values == NIL).all():
        has_only_lists = (txns.steps.f == F.APPEND).any() and not len(steps)
        return Initial(values, () if has_only_lists else assumed_empty(_choice(txns)))

    # Other keys may start with the same value, unless a scan may have seen that they were absent.
    if len(first_values) == 1 and not (txns.steps.f == F.SCAN).any():
        reads = reads[isin(reads.value, (NIL, first_values[0])) & ~isin(reads.key, elements)]
        earliest = reads[order_by(txns.end[reads.txn])].first("key")
        values[earliest.key] = earliest.value
    values[first_reads.key] = first_reads.value

    assumption = _describe_assumption(txns, first_values, writes)
    in_doubt = len(first_values) > 1 or len(first_reads) == 1
    return Initial(values, (assumption,), in_doubt=in_doubt)


def _describe_assumption(txns: Transactions, first_values: Int64, writes: MicroOps) -> Statement:
    """Says that the values which were read first count as initial, and whether that is a guess."""
    if txns.any_initial:
        return Statement(Assumed.INITIAL_VALUE, "initial values: those that were read first")

    # An aborted read may be listed before its write, so failed writes count too, unless they write
    # the usual start, 0.
    counts = ~txns.failed[writes.txn]
    counts[~counts] = ~txns.values.matching("^0$", writes.value[~counts])
    is_written = bool(isin(first_values[first_values != NIL], writes.value[counts]).any())

    common_value = txns.values.text(first_values[0]) if len(first_values) == 1 else None
    if common_value is None or is_written or txns.execution.derive(doubts_of).missing:
        return doubtful(_choice(txns), "the store", common_value, is_written)
    return inferred(_choice(txns), common_value)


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
    """For each read, the earliest start of a transaction that wrote its key and value, or `NEVER`.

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
