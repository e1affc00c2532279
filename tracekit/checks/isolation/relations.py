"""The relations that are inferred from micro-operations.

A step is identified by its index in `Transactions.steps`.
"""

from dataclasses import field
from enum import IntEnum
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, concat, factorize, starts_run
from tracekit.base.immutable import immutable
from tracekit.checks.isolation.tables import Ints, Relation
from tracekit.checks.isolation.transactions import MicroOps, Transactions
from tracekit.checks.rules.facts import Facts

NONE = -1
"""No step. As the writer of a read, it means that there are several candidates."""


@immutable
class Reads(Relation):
    """Reads of other transactions' writes.

    writer: the transaction that wrote the value, the initial transaction, or `NONE`. source: its
        step.
    """

    txn: Ints
    key: Ints
    value: Ints
    writer: Ints
    source: Ints

    @classmethod
    def of(cls, steps: MicroOps, writer: Ints, source: Ints) -> Reads:
        """Combines read steps with the writes that they saw."""
        return cls(steps.at, steps.txn, steps.key, steps.value, writer, source)


class Kind(IntEnum):
    """The kinds of dependency between transactions (Adya 1999, 3.1)."""

    WW, WR, RW, SESSION, REALTIME = range(5)


@immutable
class Edges(Relation):
    """Dependencies: `tail` precedes `head` because of their steps `at` and `to`.

    via: a third step that proves it: a read for a write-write edge, and the write that was read for
        a read-write edge.
    """

    to: Ints
    via: Ints
    tail: Ints
    head: Ints
    kind: Ints


def edges(
    kind: Kind, tail: Any, head: Any, at: Any = NONE, to: Any = NONE, via: Any = NONE
) -> Edges:
    """Edges of one kind, from arrays or scalars.

    There can be millions, so scalars are not repeated in memory.
    """
    columns: list[Ints] = [
        *(np.asarray(column, np.int32) for column in (at, to, via, tail, head)),
        np.asarray(kind, np.int8),
    ]
    size = np.broadcast(*columns).size
    filled: Any = [
        column if column.shape == (size,) else np.broadcast_to(column, size) for column in columns
    ]
    return Edges(*filled)


def between(
    kind: Kind, first: MicroOps | Reads, second: MicroOps | Reads, via: Any = NONE
) -> Edges:
    """An edge between the transactions of each pair of steps."""
    return edges(kind, first.txn, second.txn, first.at, second.at, via)


@immutable
class Anomalies(Facts):
    """Steps that are wrong in every order of the transactions.

    other: a step that proves it, or `NONE`.
    """

    other: Ints


@immutable
class Inferred:
    """What the steps on one type of object reveal.

    That is reads-from, the version `order`, and `anomalies` by name.
    """

    reads: Reads
    order: Edges = field(default_factory=lambda: edges(Kind.WW, [], []))
    anomalies: dict[str, Anomalies] = field(default_factory=dict)


def begins_run(steps: MicroOps | Reads) -> Bool:
    """For steps sorted by key and `at`, which are the first of their transaction and key."""
    return starts_run(steps.key, steps.txn)


def run_starts(steps: MicroOps | Reads) -> Ints:
    """The index of the first step with the same transaction and key as each step.

    The steps must be sorted by key and `at`.
    """
    starts: Ints = np.maximum.accumulate(np.arange(len(steps), dtype=np.int32) * begins_run(steps))
    return starts


def own_last(steps: MicroOps, chosen: Bool) -> Ints:
    """For each step, the last chosen step of its transaction and key at or before it, or `NONE`."""
    last = np.maximum.accumulate(np.arange(1, len(steps) + 1, dtype=np.int32) * chosen) - 1
    return np.where(last >= run_starts(steps), last, NONE)


def final(steps: MicroOps | Reads) -> Bool:
    """Which steps are the last of their transaction and key."""
    return np.roll(begins_run(steps), -1)


def lookup(table: Ints, wanted: Ints) -> tuple[Ints, Ints]:
    """The first index of each wanted number in a table, or `NONE`, and how often it occurs.

    O(n log n).
    """
    if not len(table) or not len(wanted):
        return np.full(len(wanted), NONE, np.int32), np.zeros(len(wanted), np.int32)
    distinct, codes = factorize(concat(table, wanted))
    table, wanted = np.split(codes, [len(table)])
    first = np.full(len(distinct), NONE, np.int32)
    first[table[::-1]] = np.arange(len(table), dtype=np.int32)[::-1]
    return first[wanted], np.bincount(table, minlength=len(distinct))[wanted]


def lookup_values(txns: Transactions, writes: MicroOps, reads: MicroOps) -> tuple[Ints, Ints]:
    """Like `lookup`, for the key and value of each read among the writes."""
    if len(writes):
        write = np.full(len(txns.values) + 1, NONE, np.int32)
        write[writes.value] = np.arange(len(writes), dtype=np.int32)
        # No value was written twice, to any key.
        if np.count_nonzero(write != NONE) == len(writes):
            write = write[reads.value]
            fits = (write != NONE) & (writes.key[write] == reads.key)
            return np.where(fits, write, NONE), fits.astype(np.int32)
    return lookup(txns.pairs(writes), txns.pairs(reads))


def at_or(column: Ints, rows: Ints, otherwise: int = NONE) -> Ints:
    """The column's values at some rows, with `otherwise` for the row `NONE`.

    It must fit the column's type.
    """
    return np.concatenate([column, np.full(1, otherwise, column.dtype)])[rows]
