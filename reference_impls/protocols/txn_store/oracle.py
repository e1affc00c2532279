"""The source of timestamps, and the test that makes snapshot isolation serializable."""

from itertools import takewhile
from typing import NamedTuple

from reference_impls.protocols.txn_store.disk import Disk
from reference_impls.protocols.txn_store.messages import Answer, Begin, Certify, Refusal, overlap


class Oracle:
    """Responds to every call with a timestamp that is greater than all earlier ones."""

    def __init__(self, disk: Disk) -> None:
        self.disk = disk

    def serve(self, call: Begin | Certify) -> Answer | Refusal:
        """A repeated call gets another timestamp; the coordinator may use either."""
        return Answer(call, self._tick())

    def _tick(self) -> int:
        now: int = self.disk.table("clock").get("now", 0) + 1
        self.disk.put("clock", "now", now)
        return now


class Certified(NamedTuple):
    """A transaction that may commit.

    missed: whether it missed a write that was certified before it.
    """

    call: Certify
    commit: int
    missed: bool


class Certifier(Oracle):
    """Refuses any commit that would complete a dangerous structure.

    Under snapshot isolation, every cycle contains three transactions: the first misses a write of
    the second (the pivot),
    and the pivot misses a write of the third, which commits before both (Fekete et al. 2005,
    Theorem 2.1).
    """

    def serve(self, call: Begin | Certify) -> Answer | Refusal:
        """Certifies a transaction. A repeated call gets the same timestamp."""
        if isinstance(call, Begin):
            return super().serve(call)
        certified: dict[str, Certified] = self.disk.table("certified")
        if call.txn not in certified:
            concurrent = list(
                takewhile(lambda other: other.commit > call.start, reversed(certified.values()))
            )
            missed = [other for other in concurrent if overlap(call.reads, other.call.writes)]
            missed_by = [other for other in concurrent if overlap(other.call.reads, call.writes)]
            if self._is_pivot(missed, missed_by) or any(other.missed for other in missed):
                return Refusal(call)
            self.disk.put("certified", call.txn, Certified(call, self._tick(), bool(missed)))
        return Answer(call, certified[call.txn].commit)

    def _is_pivot(self, missed: list[Certified], missed_by: list[Certified]) -> bool:
        return bool(missed and missed_by)
