"""Registers.

A read saw a write of its value, but the version order is not recorded and must be searched for.
"""

from collections.abc import Mapping
from dataclasses import replace
from itertools import chain

import numpy as np

from tracekit.base.arrays import Int64, concat, isin
from tracekit.checks.isolation.relations import (
    NONE,
    Anomalies,
    Inferred,
    Reads,
    at_or,
    final,
    lookup_values,
    own_last,
    run_starts,
)
from tracekit.checks.isolation.tables import Ints
from tracekit.checks.isolation.transactions import F, MicroOps, Transactions


def infer(
    txns: Transactions, steps: MicroOps, initial: Int64, one_of: Mapping[tuple[int, int], list[int]]
) -> Inferred:
    """Infers which write each read saw. O(n log n).

    A read after a write of its own transaction must return that write. Any other read needs a
    source: another transaction's write of its value, or the initial state. If several fit, the
    writer stays `NONE`, and the search for a commit order tries them all.

    steps: the reads and writes, sorted by key and `at`.
    initial: the initial value of each key.
    one_of: see `Scans`.
    """
    is_write = steps.f == F.WRITE
    write_rows = np.flatnonzero(is_write)
    read_rows = np.flatnonzero(~is_write)
    writes = steps[write_rows]
    reads = steps[read_rows]

    # Others can see only a transaction's last write to each key, and only if it did not fail.
    is_visible = final(writes) & ~txns.failed[writes.txn]
    visible_writes = writes[is_visible]
    own_visible_write = _index_own_writes(steps, write_rows[is_visible], read_rows)

    # Most reads want one value. A read from a scan may be explained by any of several.
    read_of, wanted = alternatives(reads, one_of)
    match, match_count = _match_writes_of_others(
        txns, visible_writes, wanted, own_visible_write[read_of]
    )
    matches_initial = wanted.value == initial[wanted.key]
    source_count = np.bincount(read_of, match_count + matches_initial, len(reads))
    is_ambiguous = source_count > 1

    source = np.full(len(reads), NONE, np.int32)
    matched = np.flatnonzero(match_count)
    source[read_of[matched]] = match[matched]
    source[is_ambiguous] = NONE
    writer = np.where(is_ambiguous, NONE, at_or(visible_writes.txn, source, txns.initial))
    resolved = Reads.of(reads, writer, at_or(visible_writes.at, source))

    own_earlier_write = own_last(steps, is_write)[read_rows]
    is_external = own_earlier_write == NONE
    sees_own_write = np.zeros(len(reads), np.bool_)
    sees_own_write[read_of[wanted.value == steps.value[own_earlier_write][read_of]]] = True

    is_unexplained = (is_external | ~sees_own_write) & (source_count == 0)
    anomalies = _classify_unexplained(txns, wanted[is_unexplained[read_of]], writes)
    missed = np.flatnonzero(~is_external & ~sees_own_write)
    anomalies["internal"] = Anomalies(reads.at[missed], steps.at[own_earlier_write[missed]])
    return Inferred(resolved[is_external & ~is_unexplained], anomalies=anomalies)


def _index_own_writes(steps: MicroOps, write_rows: Int64, read_rows: Int64) -> Ints:
    """Returns which of these writes has the transaction and key of each read, or `NONE`."""
    run = run_starts(steps)
    write_of_run = np.full(len(steps), NONE, np.int32)
    write_of_run[run[write_rows]] = np.arange(len(write_rows), dtype=np.int32)
    return write_of_run[run[read_rows]]


def _match_writes_of_others(
    txns: Transactions, writes: MicroOps, reads: MicroOps, own_write: Ints
) -> tuple[Ints, Ints]:
    """Returns a write of each read's value by another transaction, and how many there are.

    own_write: the reader's own write of the key. It is no source, even if it has the right value.
    """
    match, match_count = lookup_values(txns, writes, reads)
    own_write_matches = (own_write != NONE) & (at_or(writes.value, own_write) == reads.value)
    match_count -= own_write_matches

    matched_own = np.flatnonzero((match == own_write) & (match_count > 0))
    if len(matched_own):
        match[matched_own] = _lookup_last(txns, writes, reads[matched_own])
    return match, match_count


def _lookup_last(txns: Transactions, writes: MicroOps, reads: MicroOps) -> Ints:
    """Returns the last write of each read's key and value. There must be one."""
    from_end, _ = lookup_values(txns, writes[::-1], reads)
    return len(writes) - 1 - from_end


def alternatives[Readers: (MicroOps, Reads)](
    reads: Readers, one_of: Mapping[tuple[int, int], list[int]]
) -> tuple[Int64, Readers]:
    """Repeats each read once for every value that would explain it.

    Returns the index of the original read, and the read with that value.
    """
    if not one_of:
        return np.arange(len(reads)), reads

    scanning = np.flatnonzero(isin(reads.at, [at for at, _ in one_of]))
    names = zip(reads.at[scanning].tolist(), reads.key[scanning].tolist(), strict=True)
    # The read itself already has the first value.
    further = [one_of.get(name, ())[1:] for name in names]
    repeats = np.fromiter(map(len, further), np.int64)
    further_values = np.fromiter(chain.from_iterable(further), np.int32)

    read_of = concat(np.arange(len(reads)), scanning.repeat(repeats))
    return read_of, replace(reads[read_of], value=concat(reads.value, further_values))


def _classify_unexplained(
    txns: Transactions, reads: MicroOps, writes: MicroOps
) -> dict[str, Anomalies]:
    """Classifies the reads of values that no other transaction committed, by who did write them."""
    if not len(reads):
        return {}

    # Prefer another transaction's write to a later one of the reader, if there is one.
    write, _ = lookup_values(txns, writes, reads)
    is_own = at_or(writes.txn, write) == reads.txn
    own_later = np.flatnonzero(is_own & (at_or(writes.at, write) >= reads.at))
    write[own_later] = _lookup_last(txns, writes, reads[own_later])

    anomalies = Anomalies(reads.at, at_or(writes.at, write))
    writer = at_or(writes.txn, write)
    by_other = (write != NONE) & (writer != reads.txn)
    by_reader_later = (writer == reads.txn) & (anomalies.other >= anomalies.at)

    # A read that wants one of several values is excused if any of them was written.
    any_written = reads.among(reads[write != NONE], "at", "key")
    any_by_other = reads.among(reads[by_other], "at", "key")
    return {
        "thin-air-read": anomalies[~any_written],
        "G1a": anomalies[by_other & txns.failed[writer]],
        "G1b": anomalies[by_other & ~txns.failed[writer]],
        "future-read": anomalies[by_reader_later & ~any_by_other],
    }
