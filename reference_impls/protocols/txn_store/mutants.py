"""Mutants of the transactional store, each with one rule broken."""

from functools import partial

from reference_impls.protocols.txn_store.coordinator import Coordinator, Procedure
from reference_impls.protocols.txn_store.messages import Answer, Prepare, Read, Span
from reference_impls.protocols.txn_store.node import StoreNode
from reference_impls.protocols.txn_store.oracle import Certified, Certifier
from reference_impls.protocols.txn_store.shard import LockingShard, Outcome, SnapshotShard
from reference_impls.runtime.plan import Bug, by_name
from tracekit.protocols import Mutant


class LostUpdate(SnapshotShard):
    """Lets a transaction overwrite what was committed after its snapshot."""

    def _overwritten(self, call: Prepare) -> bool:
        return False


class WriteSkew(Certifier):
    """Lets the pivot commit."""

    def _is_pivot(self, missed: list[Certified], missed_by: list[Certified]) -> bool:
        return False


class ReadUncommitted(LockingShard):
    """Treats a prepared write as committed, although another shard may refuse its transaction."""

    def _read(self, call: Read) -> Outcome:
        prepared = [
            row
            for other in self._conflicts(call)
            for row in other.writes
            if row[0] in call.span.keys
        ]
        self._lock(call, reads=(call.span,))
        return Answer(call, (*self._rows(call.span), *prepared))


class FracturedRead(SnapshotShard):
    """Reads past a prepared write, which another shard may have committed already."""

    def _read(self, call: Read) -> Outcome:
        return Answer(call, self._rows(call.span, call.start))


class StaleSnapshot(Coordinator):
    """Starts at the previous transaction's commit timestamp, if it has one.

    This saves a call to the oracle.
    """

    def _begin(self, txn: str) -> Procedure:
        before = next(
            (decision for other, decision in reversed(self.decisions.items()) if other != txn), None
        )
        return before.commit if before and before.commit else (yield from super()._begin(txn))


class Phantom(LockingShard):
    """A scan locks the rows that it finds, but not the gaps between them."""

    def _protected(self, span: Span) -> tuple[Span, ...]:
        if span.low == span.high:
            return (span,)
        return tuple(Span(key, key) for key, _ in self._rows(span))


def _bug(
    name: str, variant: type, control: str, level: str, breaks: str, faults: tuple[str, ...] = ()
) -> Bug:
    mutant = Mutant(name, breaks, f"isolation.{level}")
    return Bug(mutant, partial(StoreNode, variant=variant), faults, settings={"control": control})


BUGS = by_name(
    _bug(
        "lost-update",
        LostUpdate,
        "si",
        "snapshot",
        "of two concurrent writers of a key, only the first commits (Berenson et al. 1995, 4.2)",
    ),
    _bug(
        "write-skew",
        WriteSkew,
        "ssi",
        "serializable",
        "a transaction with read-write conflicts in both directions aborts (Cahill et al. 2008, 3)",
    ),
    _bug(
        "read-uncommitted",
        ReadUncommitted,
        "2pl",
        "read-committed",
        "a read waits for the exclusive lock of a writer (Eswaran et al. 1976, 2)",
    ),
    _bug(
        "fractured-read",
        FracturedRead,
        "si",
        "read-atomic",
        "a read from a snapshot waits for prepared writes (Peng & Dabek 2010, 2.2)",
        ("loss", "reordering"),
    ),
    _bug(
        "stale-snapshot",
        StaleSnapshot,
        "si",
        "strong-snapshot",
        "a transaction starts at a fresh timestamp from the oracle (Peng & Dabek 2010, 2.3)",
    ),
    _bug(
        "phantom",
        Phantom,
        "2pl",
        "serializable",
        "a scan also locks the rows that do not exist (Eswaran et al. 1976, 3)",
    ),
)
