"""Mutants of the quorum register, each with one rule broken."""

from collections.abc import Sequence
from random import Random

from reference_impls.protocols.abd.messages import Versioned
from reference_impls.protocols.abd.node import AbdNode, PendingOperation
from reference_impls.runtime.plan import Bug
from reference_impls.workloads.kv import Mix, Quota
from reference_impls.workloads.kv_workload import KvClients
from reference_impls.workloads.store_messages import Request
from tracekit.protocols import Mutant


class NoWriteBack(AbdNode):
    """Returns what it has read without writing it back, although no other server may store it."""

    def _after_query(self, current: PendingOperation, newest: Versioned) -> None:
        self._complete(current, newest)


class SloppyQuorum(AbdNode):
    """Waits for one server fewer than a majority, in both rounds."""

    def __init__(self, name: str, members: Sequence[str], random: Random) -> None:
        super().__init__(name, members, random)
        self.quorum = max(1, self.quorum - 1)


def _mostly_reads(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    """Uses one register, since only an immediate read can miss a value that few servers store."""
    return ("read", "k1", None) if random.random() < 0.7 else ("write", "k1", quota.new)


BUGS = (
    Bug(
        Mutant(
            "no-write-back",
            "a reader writes back the value that it returns (ABD, section 3)",
            "consistency.linearizable",
        ),
        NoWriteBack,
        ("send-omission", "reordering", "loss"),
        workload=KvClients(Request, Mix(_mostly_reads), "any", final_reads=True),
    ),
    Bug(
        Mutant(
            "sloppy-quorum",
            "both rounds wait for a majority (ABD, section 3)",
            "consistency.linearizable",
        ),
        SloppyQuorum,
        ("partition", "loss"),
    ),
)
