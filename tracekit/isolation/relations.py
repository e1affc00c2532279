"""What is inferred from micro-operations, as relations. A step goes by its number in `Transactions.steps`."""

from __future__ import annotations

from dataclasses import field
from enum import IntEnum
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.isolation.transactions import Steps
from tracekit.rules.facts import Facts

NONE = -1
"""No step; as a read's writer: it is open which of several it was."""


@immutable
class Reads(Facts):
    """Reads of what others wrote. writer: that transaction, the initial one, or `NONE`; source: its step."""

    txn: Int64
    key: Int64
    value: Int64
    writer: Int64
    source: Int64

    @classmethod
    def of(cls, steps: Steps, writer: Int64, source: Int64) -> Reads:
        """The steps with what they saw."""
        return cls(steps.at, steps.txn, steps.key, steps.value, writer, source)


class Kind(IntEnum):
    """Why one transaction comes before another (Adya 1999, 3.1)."""

    WW, WR, RW, SESSION, REALTIME = range(5)


@immutable
class Edges(Facts):
    """Dependencies: `tail` comes before `head`, because of their steps `at` and `to`.

    via: a third step that shows it. Of a write-write edge: a read; of a read-write edge: the write that was read.
    """

    to: Int64
    via: Int64
    tail: Int64
    head: Int64
    kind: Int64


def edges(kind: Kind, tail: Any, head: Any, at: Any = NONE, to: Any = NONE, via: Any = NONE) -> Edges:
    """Edges of one kind, from arrays or single numbers. There are millions, so their columns have 32 bits."""
    columns = at, to, via, tail, head, int(kind)
    size = np.broadcast(*columns).size
    filled: Any = [np.full(size, column, np.int32) for column in columns]
    return Edges(*filled)


def between(kind: Kind, first: Steps | Reads, second: Steps | Reads, via: Any = NONE) -> Edges:
    """Edges between the transactions of steps, pair by pair."""
    return edges(kind, first.txn, second.txn, first.at, second.at, via)


@immutable
class Anomalies(Facts):
    """Steps that are wrong whatever the order of transactions; other: a step that shows it, or `NONE`."""

    other: Int64


@immutable
class Inferred:
    """What the steps on one type of object show. order: of versions; anomalies: by name."""

    reads: Reads
    order: Edges = field(default_factory=lambda: edges(Kind.WW, [], []))
    anomalies: dict[str, Anomalies] = field(default_factory=dict)


def turns(steps: Steps) -> Int64:
    """For steps sorted by key and `at`: where those of the same transaction and key begin."""
    begins = np.ones(len(steps), np.bool_)
    begins[1:] = (steps.key[1:] != steps.key[:-1]) | (steps.txn[1:] != steps.txn[:-1])
    return np.maximum.accumulate(np.where(begins, np.arange(len(steps)), 0))


def own_last(steps: Steps, chosen: Bool) -> Int64:
    """For each step the last chosen one of its transaction and key up to it; `NONE` where there is none."""
    last = np.maximum.accumulate(np.where(chosen, np.arange(len(steps)), NONE))
    return np.where(last >= turns(steps), last, NONE)


def final(steps: Steps) -> Bool:
    """Which steps are the last of their transaction and key."""
    last: Bool = np.diff(turns(steps), append=-1) != 0
    return last


def lookup(table: Int64, wanted: Int64) -> tuple[Int64, Int64]:
    """Where each wanted number first stands in a table, or `NONE`; and how often it does. O(n log n)."""
    order = order_by(table)
    turn, (low, high) = np.argsort(wanted), np.empty((2, len(wanted)), np.int64)  # sorted searches stay in the cache
    low[turn], high[turn] = (np.searchsorted(table[order], wanted[turn], side) for side in ("left", "right"))
    return np.where(low < high, np.append(order, NONE)[low], NONE), high - low


def at_or(column: Int64, rows: Int64, otherwise: int = NONE) -> Int64:
    """The column at some rows, and another number at `NONE`."""
    return np.append(column, otherwise)[rows]
