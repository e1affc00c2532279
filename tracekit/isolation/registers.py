"""Registers. A read saw a write of its value, but the version order is not recorded and must be searched for."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from itertools import chain

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.isolation.relations import NONE, Anomalies, Inferred, Reads, at_or, final, lookup, own_last
from tracekit.isolation.transactions import F, MicroOps, Transactions


def infer(txns: Transactions, steps: MicroOps, initial: Int64, one_of: Mapping[tuple[int, int], list[int]]) -> Inferred:
    """Infers which write each read saw. O(n log n).

    initial: the initial value of each key. one_of: see `Scans`.
    """
    written = steps.f == F.WRITE
    writes, reads, own = steps[written], steps[~written], own_last(steps, written)[~written]
    lasting = writes[final(writes) & ~txns.failed[writes.txn]]
    which, value = _alternatives(reads, one_of)
    wanted, n = replace(reads[which], value=value), len(reads)
    agrees = np.bincount(which[value == steps.value[own[which]]], minlength=n) > 0
    # A transaction's own later write cannot be the source, even if it has the right value.
    names, wanted_names = txns.pairs(lasting), txns.pairs(wanted)
    first, sources = lookup(names, wanted_names)
    mine = lookup(lasting.key * len(txns) + lasting.txn, wanted.key * len(txns) + wanted.txn)[0]
    sources -= (mine != NONE) & (at_or(lasting.value, mine) == value)
    again = np.flatnonzero((first == mine) & (sources > 0))
    first[again] = len(names) - 1 - lookup(names[::-1], wanted_names[again])[0]
    source = np.full(n, NONE)
    source[which[sources > 0]] = first[sources > 0]
    possible = np.bincount(which, sources + (value == initial[wanted.key]), n)
    source[possible > 1] = NONE
    writer = np.where(possible > 1, NONE, at_or(lasting.txn, source, txns.initial))
    external, unexplained = own == NONE, ((own == NONE) | ~agrees) & (possible == 0)
    anomalies = _unexplained(txns, wanted[unexplained[which]], writes)
    anomalies["internal"] = Anomalies(reads.at, steps.at[own])[~external & ~agrees]
    resolved = Reads.of(reads, writer, at_or(lasting.at, source))
    return Inferred(resolved[external & ~unexplained], anomalies=anomalies)


def _alternatives(reads: MicroOps, one_of: Mapping[tuple[int, int], list[int]]) -> tuple[Int64, Int64]:
    """Every pair of a read and a value that would explain it."""
    names = zip(reads.at.tolist(), reads.key.tolist(), strict=True) if one_of else ()
    more = [one_of.get(name, ())[1:] for name in names]
    which = np.arange(len(more)).repeat([*map(len, more)])
    value = np.fromiter(chain.from_iterable(more), np.int64)
    return np.append(np.arange(len(reads)), which), np.append(reads.value, value)


def _unexplained(txns: Transactions, reads: MicroOps, writes: MicroOps) -> dict[str, Anomalies]:
    """Classifies the reads of values that no other transaction committed, by who did write them."""
    if not len(reads):
        return {}
    write = lookup(txns.pairs(writes), txns.pairs(reads))[0]
    own = np.flatnonzero((at_or(writes.txn, write) == reads.txn) & (at_or(writes.at, write) >= reads.at))
    # Prefer another transaction's write, if there is one.
    write[own] = len(writes) - 1 - lookup(txns.pairs(writes)[::-1], txns.pairs(reads[own]))[0]
    anomalies = Anomalies(reads.at, at_or(writes.at, write))
    writer = at_or(writes.txn, write)
    others = (write != NONE) & (writer != reads.txn)
    return {
        "thin-air-read": anomalies[~reads.among(reads[write != NONE], "at", "key")],
        "G1a": anomalies[others & txns.failed[writer]],
        "G1b": anomalies[others & ~txns.failed[writer]],
        "future-read": anomalies[
            (writer == reads.txn) & (anomalies.other >= anomalies.at) & ~reads.among(reads[others], "at", "key")
        ],
    }
