"""Explains the reads of a transaction by the commit order of an isolation level that holds."""

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Int64, order_by
from tracekit.base.words import count
from tracekit.checks.consistency.history import history_of
from tracekit.checks.isolation.levels import LEVELS
from tracekit.checks.isolation.relations import NONE
from tracekit.checks.isolation.transactions import F
from tracekit.checks.isolation.verdicts import MAX_CERTIFIED
from tracekit.checks.isolation.versions import Versions
from tracekit.execution import Execution
from tracekit.explain.why.explanation import Phrases, Timing, sentence
from tracekit.results import CheckResult, WitnessEvent

MAX_READS = 4
"""How many reads of one transaction are explained."""


class CommitOrder:
    """The certificate of one isolation level.

    Attributes
    ----------
    position: shape (transactions,): each one's position in the commit order, or -1.
    sees: for each position, how many transactions it sees. It is None at the weak levels, which
        have no snapshots.
    """

    def __init__(self, execution: Execution, result: CheckResult) -> None:
        self.versions = execution.derive(Versions)
        self.level = LEVELS[result.check.partition(".")[2]]
        self.txns = self.versions.txns
        self.phrases = Phrases(execution.derive(history_of), transactions=True)
        certificate = result.certificate or {}
        events = certificate.get("commit_order", ())
        named = {self.txns.event(txn): txn for txn in range(len(self.txns))} if events else {}
        self.order = np.array([named[event] for event in events], np.int64)
        self.position = np.full(len(self.txns), -1)
        self.position[self.order] = np.arange(len(self.order))
        self.sees = (
            certificate.get("snapshots", range(len(events)))
            if self.level.strong and events
            else None
        )
        self.reads = self.versions.reads.by("txn", "at")

    def explain(self, txn: int) -> tuple[tuple[str, ...], tuple[WitnessEvent, ...]]:
        """The sentences about a transaction, and the part of the order that they mention."""
        if self.txns.failed[txn]:
            return ("The transaction aborted, so the level does not constrain its reads.",), ()
        if len(self.order) and self.position[txn] < 0:
            why = self.phrases.unanswered(txn)
            return (
                (
                    f"The transaction {why}, so it need not commit. "
                    "There is an order that explains every read without it."
                ),
            ), ()

        mentioned: dict[int, dict[int, None]] = {txn: {}}
        sentences = [*self._where(txn)]
        bounds = np.array([txn, txn + 1], self.reads.txn.dtype)
        low, high = np.searchsorted(self.reads.txn, bounds).tolist()
        for row in range(low, min(high, low + MAX_READS)):
            sentences += self._about_read(txn, row, mentioned)

        if high - low > MAX_READS:
            sentences.append("Its other reads are not shown.")
        ordered = sorted(
            (one for one in mentioned if self.position[one] >= 0), key=self.position.__getitem__
        )
        steps = tuple(
            self.phrases.step(one, ", ".join(map(self.txns.describe, mentioned[one])))
            for one in ordered
        )
        return tuple(dict.fromkeys(sentences)), steps if len(steps) > 1 else ()

    def _where(self, txn: int) -> Iterator[str]:
        if not len(self.order):
            yield f"The commit order is kept only for histories of up to {MAX_CERTIFIED:,} transactions."
            return
        position = int(self.position[txn])
        if self.phrases.is_open(txn):
            yield f"The transaction {self.phrases.unanswered(txn)}, so it may have committed."
        kind = "serial order" if self.level.strong and not self.level.snapshots else "commit order"
        if position:
            after = f", right after {self.phrases.name(int(self.order[position - 1]))}"
        else:
            after = ""

        yield f"In one {kind} that this level allows, it is number {position + 1:,} of {len(self.order):,}{after}."
        if (
            self.level.snapshots
            and self.sees is not None
            and (unseen := position - self.sees[position])
        ):
            last = count(unseen, "transaction") if unseen > 1 else "transaction"
            yield f"Its snapshot leaves out the {last} just before it."

    def _writes_of(self, key: int) -> Int64:
        """The rows in `Versions.writes` of the transactions that change a key.

        Only transactions that are in the order count, and the rows follow that order.
        """
        writes = self.versions.writes
        rows = np.arange(*np.searchsorted(writes.key, np.array([key, key + 1], writes.key.dtype)))
        rows = rows[self.position[writes.txn[rows]] >= 0]
        ordered: Int64 = rows[order_by(self.position[writes.txn[rows]])]
        return ordered

    def _about_read(
        self, txn: int, row: int, mentioned: dict[int, dict[int, None]]
    ) -> Iterator[str]:
        at, key, writer, source = (
            int(self.reads.columns[name][row]) for name in ("at", "key", "writer", "source")
        )
        writes = self.versions.writes
        rows = self._writes_of(key)
        rows = rows[writes.txn[rows] != txn]
        is_plain = self.txns.steps.key[at] == key and self.txns.steps.f[at] != F.SCAN
        if writer == NONE and self.sees is not None and is_plain:
            seen = rows[self.position[writes.txn[rows]] < self.sees[self.position[txn]]]
            writer = int(writes.txn[seen[-1]]) if len(seen) else self.txns.initial
            source = int(writes.at[seen[-1]]) if len(seen) else NONE

        read = f"It {self.txns.describe(at)}"
        mentioned[txn][at] = None
        if writer == NONE or (writer == self.txns.initial and not is_plain):
            return
        if writer == self.txns.initial:
            yield f"{read}, and sees no other transaction's change to that key."
        else:
            did = f", which {self.txns.describe(source)}" if source != NONE else ""
            mentioned.setdefault(writer, {}).update({source: None} if did else {})
            yield f"{read}, and sees {self.phrases.name(writer)}{did}."
            if self.phrases.is_open(writer):
                yield f"That transaction {self.phrases.unanswered(writer)}, so it may have committed."
        if is_plain and (missed := self._missed(txn, writer, rows)) is not None:
            other = int(writes.txn[missed])
            step = int(writes.at[missed])
            mentioned.setdefault(other, {})[step] = None
            timing = self.phrases.compare(other, txn, "this one")
            fact = f"{self.phrases.name(other)} {self.txns.describe(step)} and {timing}"
            yield sentence(f"{fact}, but {self._why_unseen(txn, other)}")

    def _missed(self, txn: int, writer: int, rows: Int64) -> int | None:
        """The key's next change after the one read, unless it started after the reader ended."""
        writer_of = self.versions.writes.txn
        if writer == self.txns.initial:
            later = rows
        else:
            later = rows[self.position[writer_of[rows]] > self.position[writer]]
        if not len(later) or self.phrases.timing(int(writer_of[later[0]]), txn) not in (
            Timing.BEFORE,
            Timing.OVERLAPS,
        ):
            return None
        return int(later[0])

    def _why_unseen(self, txn: int, other: int) -> str:
        if self.sees is not None and self.position[other] > self.position[txn]:
            return "it comes later in this order"
        if self.sees is not None and self.position[other] >= self.sees[self.position[txn]]:
            return "it is not in the snapshot"
        return "this level does not require the read to see it"
