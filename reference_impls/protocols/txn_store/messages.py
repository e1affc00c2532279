"""A coordinator's calls to the oracle and the shards. Each may be lost, delayed or duplicated."""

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
        """All keys in the span, whether or not they have a value."""
        return range(self.low, self.high + 1)


def overlap(reads: Iterable[Span], writes: Rows) -> bool:
    """Whether any written key is in a span that is read."""
    return any(key in span.keys for span in reads for key, _ in writes)


@dataclass(frozen=True, slots=True)
class Begin(Named):
    """Asks the oracle for the transaction's start timestamp."""

    EVENT = "txn-store.begin"
    txn: str


@dataclass(frozen=True, slots=True)
class Read(Named):
    """Asks a shard for its rows in the span."""

    EVENT = "txn-store.read"
    txn: str
    start: int
    span: Span


@dataclass(frozen=True, slots=True)
class Prepare(Named):
    """Asks a shard to lock these keys and stage their values."""

    EVENT = "txn-store.prepare"
    txn: str
    start: int
    writes: Rows


@dataclass(frozen=True, slots=True)
class Certify(Named):
    """Asks the oracle for the commit timestamp, once all shards are prepared."""

    EVENT = "txn-store.certify"
    txn: str
    start: int
    reads: tuple[Span, ...]
    writes: Rows


@dataclass(frozen=True, slots=True)
class Finish(Named):
    """Tells a shard that the transaction committed at this timestamp, or aborted if it is None."""

    EVENT = "txn-store.finish"
    txn: str
    commit: int | None


Call = Begin | Read | Prepare | Certify | Finish


@dataclass(frozen=True, slots=True)
class Answer(Named):
    """The call succeeded."""

    EVENT = "txn-store.answer"
    call: Call
    result: Any = None


@dataclass(frozen=True, slots=True)
class Refusal(Named):
    """The call conflicts with another transaction, so its own must abort."""

    EVENT = "txn-store.refusal"
    call: Call
