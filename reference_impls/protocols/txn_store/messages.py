"""What a coordinator asks of the oracle and of the shards. Each call may be lost, late or repeated."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

from reference_impls.workloads.store_messages import Named

Rows = tuple[tuple[int, int], ...]
"""Keys with their values."""


class Span(NamedTuple):
    """The keys from `low` to `high`, both included."""

    low: int
    high: int

    @property
    def keys(self) -> range:
        """All of them, whether they have a value or not."""
        return range(self.low, self.high + 1)


def overlap(reads: Iterable[Span], writes: Rows) -> bool:
    """Whether something is written that is read."""
    return any(key in span.keys for span in reads for key, _ in writes)


@dataclass(frozen=True, slots=True)
class Begin(Named):
    """To the oracle. Answer: the timestamp at which the transaction starts."""

    EVENT = "txn-store.begin"
    txn: str


@dataclass(frozen=True, slots=True)
class Read(Named):
    """To a shard. Answer: its rows in the span."""

    EVENT = "txn-store.read"
    txn: str
    start: int
    span: Span


@dataclass(frozen=True, slots=True)
class Prepare(Named):
    """To a shard: lock these keys, and keep the values ready."""

    EVENT = "txn-store.prepare"
    txn: str
    start: int
    writes: Rows


@dataclass(frozen=True, slots=True)
class Certify(Named):
    """To the oracle, when all shards are prepared. Answer: the timestamp at which the transaction commits."""

    EVENT = "txn-store.certify"
    txn: str
    start: int
    reads: tuple[Span, ...]
    writes: Rows


@dataclass(frozen=True, slots=True)
class Finish(Named):
    """To a shard: the transaction committed at this timestamp; None: it aborted."""

    EVENT = "txn-store.finish"
    txn: str
    commit: int | None


Call = Begin | Read | Prepare | Certify | Finish


@dataclass(frozen=True, slots=True)
class Answer(Named):
    """The call was carried out."""

    EVENT = "txn-store.answer"
    call: Call
    result: Any = None


@dataclass(frozen=True, slots=True)
class Refusal(Named):
    """The call conflicts with another transaction: abort."""

    EVENT = "txn-store.refusal"
    call: Call
