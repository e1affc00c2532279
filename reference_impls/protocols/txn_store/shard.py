"""A node's share of the keys: their versions, and the locks of unfinished transactions."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from math import inf
from typing import NamedTuple

from reference_impls.protocols.txn_store.disk import Disk
from reference_impls.protocols.txn_store.messages import (
    Answer,
    Finish,
    Prepare,
    Read,
    Refusal,
    Rows,
    Span,
    overlap,
)

Outcome = Answer | Refusal | None
"""None means that the call must wait until another transaction finishes."""


class Locks(NamedTuple):
    """What a transaction holds: shared locks on spans, and exclusive ones on its prepared rows."""

    start: int
    reads: tuple[Span, ...] = ()
    writes: Rows = ()


class Shard(ABC):
    """The common part of both kinds of shard. Locks are persisted, so a crash releases none.

    Attributes
    ----------
    versions: for each key, its commit timestamps and values, oldest first.
    """

    def __init__(self, disk: Disk) -> None:
        self.disk = disk
        self.locks: Mapping[str, Locks] = disk.table("locks")
        self.versions: Mapping[int, tuple[tuple[int, int], ...]] = disk.table("versions")

    def serve(self, call: Read | Prepare | Finish) -> Outcome:
        """Executes a call, if it can."""
        if isinstance(call, Finish):
            return self._finish(call)
        # a late duplicate would take locks that nobody releases
        if call.txn in self.disk.table("finished"):
            return Refusal(call)
        return self._read(call) if isinstance(call, Read) else self._prepare(call)

    @abstractmethod
    def _read(self, call: Read) -> Outcome: ...

    @abstractmethod
    def _prepare(self, call: Prepare) -> Outcome: ...

    def _finish(self, call: Finish) -> Answer:
        if call.commit is not None and call.txn in self.locks:
            for key, value in self.locks[call.txn].writes:
                self.disk.put("versions", key, (*self.versions.get(key, ()), (call.commit, value)))
        self.disk.put("locks", call.txn, None)
        self.disk.put("finished", call.txn, True)
        return Answer(call)

    def _rows(self, span: Span, at: float = inf) -> Rows:
        newest = {
            key: value
            for key in span.keys
            for commit, value in self.versions.get(key, ())
            if commit <= at
        }
        return tuple(newest.items())

    def _conflicts(self, call: Read | Prepare) -> list[Locks]:
        """The conflicting locks of other transactions."""
        others = [locks for txn, locks in self.locks.items() if txn != call.txn]
        if isinstance(call, Read):
            return [other for other in others if overlap([call.span], other.writes)]
        keys = [Span(key, key) for key, _ in call.writes]
        return [
            other
            for other in others
            if overlap(keys, other.writes) or overlap(other.reads, call.writes)
        ]

    def _lock(self, call: Read | Prepare, reads: tuple[Span, ...] = (), writes: Rows = ()) -> None:
        held = self.locks.get(call.txn, Locks(call.start))
        self.disk.put(
            "locks", call.txn, Locks(call.start, held.reads + reads, held.writes or writes)
        )


class LockingShard(Shard):
    """Strict two-phase locking: reads see the newest version, and all locks are held to the end."""

    def _read(self, call: Read) -> Outcome:
        if holders := self._conflicts(call):
            return self._wait_or_die(call, holders)
        self._lock(call, reads=self._protected(call.span))
        return Answer(call, self._rows(call.span))

    def _prepare(self, call: Prepare) -> Outcome:
        if holders := self._conflicts(call):
            return self._wait_or_die(call, holders)
        self._lock(call, writes=call.writes)
        return Answer(call)

    def _protected(self, span: Span) -> tuple[Span, ...]:
        """The range that a read locks. It includes keys without a row, to prevent inserts."""
        return (span,)

    def _wait_or_die(self, call: Read | Prepare, holders: list[Locks]) -> Outcome:
        """Only older transactions wait for younger ones, so there is no deadlock."""
        return None if all(call.start < holder.start for holder in holders) else Refusal(call)


class SnapshotShard(Shard):
    """Snapshot isolation: reads see what was committed at the start, and take no locks."""

    def _read(self, call: Read) -> Outcome:
        # A prepared write may have committed before the snapshot, with its Finish message still in
        # flight.
        return None if self._conflicts(call) else Answer(call, self._rows(call.span, call.start))

    def _prepare(self, call: Prepare) -> Outcome:
        if self._conflicts(call) or self._overwritten(call):
            return Refusal(call)
        self._lock(call, writes=call.writes)
        return Answer(call)

    def _overwritten(self, call: Prepare) -> bool:
        """Whether a key was committed after the snapshot. The first committer wins."""
        return any(
            commit > call.start
            for key, _ in call.writes
            for commit, _ in self.versions.get(key, ())[-1:]
        )
