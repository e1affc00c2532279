"""Registers.

A read saw a write of its value, but the version order is not recorded and must be searched for.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from itertools import chain
from typing import TypeVar

import numpy as np

from tracekit.base.arrays import Int64, isin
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
from tracekit.checks.isolation.transactions import F, MicroOps, Transactions

Readers = TypeVar("Readers", MicroOps, Reads)


def infer(
    txns: Transactions, steps: MicroOps, initial: Int64, one_of: Mapping[tuple[int, int], list[int]]
) -> Inferred:
    """Infers which write each read saw. O(n log n).

    initial: the initial value of each key. one_of: see `Scans`.
    """
    written = steps.f == F.WRITE
    write_rows = np.flatnonzero(written)
    read_rows = np.flatnonzero(~written)
    writes = steps[write_rows]
    reads = steps[read_rows]
    own = own_last(steps, written)[read_rows]
    lasts = final(writes) & ~txns.failed[writes.txn]
    lasting = writes[lasts]
    n = len(reads)
    which, wanted = alternatives(reads, one_of)
    agrees = np.zeros(n, np.bool_)
    agrees[which[wanted.value == steps.value[own][which]]] = True
    # A transaction's own later write cannot be the source, even if it has the right value.
    first, sources = lookup_values(txns, lasting, wanted)
    run = run_starts(steps)
    mine = np.full(len(steps), NONE, np.int32)
    mine[run[write_rows[lasts]]] = np.arange(len(lasting), dtype=np.int32)
    mine = mine[run[read_rows]][which]
    sources -= (mine != NONE) & (at_or(lasting.value, mine) == wanted.value)
    again = np.flatnonzero((first == mine) & (sources > 0))
    if len(again):
        first[again] = len(lasting) - 1 - lookup_values(txns, lasting[::-1], wanted[again])[0]
    source = np.full(n, NONE, np.int32)
    explained = np.flatnonzero(sources)
    source[which[explained]] = first[explained]
    possible = np.bincount(which, sources + (wanted.value == initial[wanted.key]), n)
    source[possible > 1] = NONE
    writer = np.where(possible > 1, NONE, at_or(lasting.txn, source, txns.initial))
    external = own == NONE
    unexplained = ((own == NONE) | ~agrees) & (possible == 0)
    anomalies = _unexplained(txns, wanted[unexplained[which]], writes)
    forgets = np.flatnonzero(~external & ~agrees)
    anomalies["internal"] = Anomalies(reads.at[forgets], steps.at[own[forgets]])
    resolved = Reads.of(reads, writer, at_or(lasting.at, source))
    return Inferred(resolved[external & ~unexplained], anomalies=anomalies)


def alternatives(
    reads: Readers, one_of: Mapping[tuple[int, int], list[int]]
) -> tuple[Int64, Readers]:
    """Every pair of a read and a value that would explain it: the read's index, and the read with
    that value.
    """
    if not one_of:
        return np.arange(len(reads)), reads
    scanning = np.flatnonzero(isin(reads.at, [at for at, _ in one_of]))
    names = zip(reads.at[scanning].tolist(), reads.key[scanning].tolist(), strict=True)
    more = [one_of.get(name, ())[1:] for name in names]
    which = np.append(np.arange(len(reads)), scanning.repeat(np.fromiter(map(len, more), np.int64)))
    return which, replace(
        reads[which], value=np.append(reads.value, np.fromiter(chain.from_iterable(more), np.int32))
    )


def _unexplained(txns: Transactions, reads: MicroOps, writes: MicroOps) -> dict[str, Anomalies]:
    """Classifies the reads of values that no other transaction committed, by who did write them."""
    if not len(reads):
        return {}
    write = lookup_values(txns, writes, reads)[0]
    own = np.flatnonzero(
        (at_or(writes.txn, write) == reads.txn) & (at_or(writes.at, write) >= reads.at)
    )
    # Prefer another transaction's write, if there is one.
    write[own] = len(writes) - 1 - lookup_values(txns, writes[::-1], reads[own])[0]
    anomalies = Anomalies(reads.at, at_or(writes.at, write))
    writer = at_or(writes.txn, write)
    others = (write != NONE) & (writer != reads.txn)
    return {
        "thin-air-read": anomalies[~reads.among(reads[write != NONE], "at", "key")],
        "G1a": anomalies[others & txns.failed[writer]],
        "G1b": anomalies[others & ~txns.failed[writer]],
        "future-read": anomalies[
            (writer == reads.txn)
            & (anomalies.other >= anomalies.at)
            & ~reads.among(reads[others], "at", "key")
        ],
    }
