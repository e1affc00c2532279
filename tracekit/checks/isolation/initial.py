"""Infers what a transactional store held before the recording began.

A read of a value that nobody wrote is an anomaly if the store began empty. But many tests load
their data before they start recording. Assuming an empty store would raise false alarms on those,
while accepting every first read as the initial value would hide real bugs. So unless the user
declares the initial value, it is inferred from the reads::

    transactions, one after another   conclusion
    read x=100; read y=100            Both began as 100, since the run never writes that.
    read x=5; read y=7                They began as 5 and 7, but that is in doubt.
    write x=1; read x=100             x began empty. The read is too late to show otherwise.
    read y=nil; read x=1; write x=1   x began as 1, or its read saw a future write.

A read is evidence of the initial value if two things hold. It is *early*: it began before any write
of its key had committed, so the initial value could still be there. And no write explains it: its
value is either *unwritten* (never written to that key) or *premature* (written only by transactions
that began after the reader had committed). A premature value is weaker evidence, because it may be
just the anomaly that we are looking for.

This is a heuristic, so verdicts list the result as an assumption. It is trusted only if all the
evidence shows one value, the run never writes that value, and no events seem to be missing.
Otherwise `analysis.verdicts.weighing` runs the checks again with an empty store, and a verdict that
differs becomes UNKNOWN. With ``initial=any``, the user tells us to trust the first reads.

Read `initial_state` first, and then `_first_reads`. `tracekit.checks.consistency.initial` has the
same rules for operations outside transactions.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, min_by_group, order_by, unique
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
    """Returns the initial value of each key, as declared or inferred. O(n log n).

    steps: the transactions' reads and writes of registers.
    elements: the keys among them that represent elements of sets. Sets begin empty, except with
        ``initial=any``.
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

    # If all the evidence shows one value, the other keys were probably loaded with it too. Each
    # gets that value or nil, whichever was read from it first. This is not done if there are scans,
    # which may have seen that such a key was absent.
    if len(first_values) == 1 and not (txns.steps.f == F.SCAN).any():
        reads = reads[isin(reads.value, (NIL, first_values[0])) & ~isin(reads.key, elements)]
        earliest = reads[order_by(txns.end[reads.txn])].first("key")
        values[earliest.key] = earliest.value
    values[first_reads.key] = first_reads.value

    assumption = _describe_assumption(txns, first_values, writes)
    # Only the same value in several keys points to loaded data rather than unrecorded writes.
    in_doubt = len(first_values) > 1 or len(first_reads) == 1
    return Initial(values, (assumption,), in_doubt=in_doubt)


def _describe_assumption(txns: Transactions, first_values: Int64, writes: MicroOps) -> Statement:
    """Says that the values which were read first count as initial, and whether that is a guess."""
    if txns.any_initial:
        return Statement(Assumed.INITIAL_VALUE, "initial values: those that were read first")

    # If the run also writes a supposed initial value, the read may have seen that write instead.
    # Failed writes count too, since a read of an aborted write may be listed before the write.
    # Failed writes of 0 do not, because stores so often start with 0.
    is_relevant = ~txns.failed[writes.txn]
    is_relevant[~is_relevant] = ~txns.values.matching("^0$", writes.value[~is_relevant])
    is_written = bool(isin(first_values[first_values != NIL], writes.value[is_relevant]).any())

    common_value = txns.values.text(first_values[0]) if len(first_values) == 1 else None
    if common_value is None or is_written or txns.execution.derive(doubts_of).missing:
        return doubtful(_choice(txns), "the store", common_value, is_written)
    return inferred(_choice(txns), common_value)


def _choice(txns: Transactions) -> Choice:
    """The model whose option ``initial`` declares how the store began."""
    choice = txns.execution.derive(history_of).choice
    return choice if choice is not None and choice.model.empty else parse_model("rw-register")


def _first_reads(txns: Transactions, reads: MicroOps, writes: MicroOps) -> MicroOps:
    """Returns the read that best shows each key's initial value, for the keys that have one."""
    written_at = _first_written(txns, reads, writes)
    early = before_changes(txns, reads, writes)
    unwritten = written_at == NEVER
    precedes_write = txns.committed_by[reads.txn] < written_at  # Premature or unwritten.
    unexplained = early & precedes_write

    is_evidence = early & unwritten
    if txns.any_initial:
        is_evidence = unwritten | unexplained
    else:
        # The store may have been loaded, so premature values count too. But on a single key, such
        # a value is more likely an anomaly, unless it is 0.
        candidates = reads[unexplained]
        if len(unique(candidates.key)) > 1 or txns.values.matching("^0$", candidates.value).any():
            is_evidence = unexplained
        # With several values, the result is compared with an empty store anyway. So it is safe to
        # accept unwritten values from later reads too.
        if len(unique(reads.value[is_evidence])) > 1:
            is_evidence = is_evidence | unwritten

    # Prefer an unwritten value to a premature one, then nil, then the read that ended first.
    reads = reads[is_evidence]
    best_first = order_by(~unwritten[is_evidence], reads.value != NIL, txns.end[reads.txn])
    return reads[best_first].first("key")


def _first_written(txns: Transactions, reads: MicroOps, writes: MicroOps) -> Int64:
    """For each read, the earliest start of a transaction that wrote its key and value, or `NEVER`.

    A failed transaction counts only if it began before the read had ended.
    """
    began = txns.start
    if txns.any_initial:
        # Where a start is not recorded, use the end. That may make a value seem premature, which
        # does no harm when the user allows any initial value.
        began = np.where(began == BEGINNING, np.minimum(txns.end, NEVER - 1), began)

        # A transaction that writes back what it has read is not the source of that value.
        own_reads = reads.by("at").first("txn", "key")
        write, read = writes.join(own_reads, "txn", "key", "value")
        written_back = write[own_reads.at[read] <= writes.at[write]]
        writes = writes[np.delete(np.arange(len(writes)), written_back)]

    writes = writes[order_by(began[writes.txn])]

    def earliest(some: MicroOps) -> Int64:
        return at_or(began[some.txn], lookup_values(txns, some, reads)[0], NEVER)

    if not txns.failed.any():
        return earliest(writes)
    has_failed = txns.failed[writes.txn]
    first_not_failed = earliest(writes[~has_failed])
    first_failed = earliest(writes[has_failed])
    may_have_seen_failed = first_failed <= txns.committed_by[reads.txn]
    first_of_all = np.minimum(first_not_failed, first_failed)
    return np.where(may_have_seen_failed, first_of_all, first_not_failed)


def before_changes(txns: Transactions, reads: MicroOps, changes: MicroOps) -> Bool:
    """Which reads began before any change of their key had committed."""
    changed = min_by_group(changes.key, txns.committed_by[changes.txn], len(txns.keys), NEVER)
    return txns.start[reads.txn] <= changed[reads.key]
