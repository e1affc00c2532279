"""Versions: what each transaction wrote, which of that each read saw, and what is known of the order of writes."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.consistency.history import history_of
from tracekit.execution import Execution
from tracekit.history.operations import NEVER
from tracekit.isolation import registers
from tracekit.isolation.counters import Counters
from tracekit.isolation.initial import initial_state
from tracekit.isolation.lists import Lists
from tracekit.isolation.relations import NONE, Anomalies, Edges, Kind, Reads, between, edges, final, lookup
from tracekit.isolation.rewriting import rewritten, without_unknown
from tracekit.isolation.scans import Scans, rows_found
from tracekit.isolation.transactions import NIL, F, Steps, Transactions
from tracekit.rules.facts import expand_ranges

UNWRITTEN = ("thin-air-read", "garbage-read")
"""Anomalies that say: nobody wrote this."""


class Versions:
    """What all levels know of a history; ask through `execution.derive`. O(n log n).

    A transaction without an answer counts as committed, with nothing that must come after it: if nobody read from it,
    it can be put last, where it harms no one.

    Attributes
    ----------
    writes: each transaction's last change of each key, by key and transaction; not of those that failed.
    reads: of registers and lists. counters: the others. vague: whether any read may have seen several writes.
    order: what is known of the order of versions, at any level.
    initial: the registers at first. one_of, passed: see `Scans`.
    anomalies: what is wrong in any order, by name. assumes: what verdicts rest on.
    """

    def __init__(self, execution: Execution) -> None:
        self.txns = txns = Transactions(execution)
        history = execution.derive(history_of)
        self.skew, choice = history.skew, history.choice
        steps = self._simple_steps()
        self.assumes = [*([choice.text] if choice and choice.initial else []), *self.initial.assumes]
        listed, counted = _by_type(txns, steps)
        plain = steps[~listed & ~counted] if listed.any() or counted.any() else steps
        self.lists, self.counters = Lists(txns, steps[listed]), Counters(txns, steps[counted])
        of_registers, of_lists = registers.infer(txns, plain, self.initial.values, self.one_of), self.lists.infer()
        changes = steps[(steps.f != F.READ) & ~txns.failed[steps.txn]]
        self.writes = changes[final(changes)].by("key", "txn")
        reads = of_registers.reads + of_lists.reads
        self.committed = self._committed(reads)
        self.reads = reads[self.committed[reads.txn]]
        self.vague = bool((self.reads.writer == NONE).any() or len(self.counters.reads))
        if self.vague:
            guarded = steps.txn[(steps.f == F.READ) & ~self.committed[steps.txn] & ~txns.failed[steps.txn]]
            why = "with a cas or an insert and no answer, where reads may have seen several writes"
            txns.set_aside(guarded, why, Why.AMBIGUOUS)
        self.order = of_lists.order + self._numbered() + self._assumed(choice.settings if choice else {})
        self.anomalies: dict[str, Anomalies] = {}
        for part in (of_registers.anomalies, of_lists.anomalies, self.counters.anomalies):
            for name, found in part.items():
                self.anomalies[name] = (self.anomalies.get(name, found[:0]) + self._certain(name, found)).first("at")

    def _simple_steps(self) -> Steps:
        """Reads, writes, appends and increments, by key and `at`. What a scan reads depends on the initial state."""
        txns, steps = self.txns, rewritten(self.txns)
        found = rows_found(txns, steps)
        known = without_unknown(txns, steps + found if len(found) else steps)
        if (others := np.logical_or(*_by_type(txns, known))).any():
            known = known[~others]
        self.initial = initial_state(txns, known, elements=unique(steps.key[txns.steps.key[steps.at] != steps.key]))
        scans = Scans(txns, steps, found, self.initial.values)
        self.one_of, self.passed = scans.one_of, scans.passed
        return without_unknown(txns, scans.steps).by("key", "at")

    def _certain(self, name: str, found: Anomalies) -> Anomalies:
        """The anomalies of committed transactions that nothing unknown may explain."""
        txns, reader = self.txns, self.txns.steps.txn[found.at]
        found, reader = found[self.committed[reader]], reader[self.committed[reader]]
        if name == "garbage-read" and txns.any_initial:
            why = "that read elements which a list may have had at first; record them as appends"
            txns.set_aside(reader, why, Why.EVENTS_MISSING)
            return found[:0]
        if name not in UNWRITTEN or txns.unreadable == NEVER:
            return found
        excused = (txns.committed_by[reader] >= txns.unreadable) | (self.skew is None)
        txns.set_aside(reader[excused], "that read what only unknown steps can have written", Why.FIELD_MISSING)
        return found[~excused]

    @cached_property
    def distinct(self) -> bool:
        """Whether every write has a new value. Then more such writes could explain nothing but `UNWRITTEN` reads."""
        writes, steps = self.writes, self.txns.steps
        writes = writes[self.txns.answered[writes.txn] | (writes.value != NIL)]  # else nil stands for what is not known
        again = len(writes.first("key", "value")) < len(writes)
        again |= bool((writes.value == self.initial.values[writes.key]).any())
        return not (
            again or self.vague or self.initial.in_doubt or isin(steps.f, (F.SCAN, F.REMOVE, F.INCREMENT)).any()
        )

    def _committed(self, reads: Reads) -> Bool:
        """Shape (n + 1,): transactions that certainly committed, since they say so or one that did read from them."""
        committed = np.append(self.txns.ok, True)
        committed[self.lists.order.txn] = True
        while len(reads := reads[~committed[reads.writer]]) and committed[reads.txn].any():
            committed[reads.writer[committed[reads.txn]]] = True
        return committed

    def _numbered(self) -> Edges:
        """The order of versions by the numbers that the store gave them."""
        version = self.txns.version[self.writes.at]
        numbered = (version >= 0) & self.txns.ok[self.writes.txn]
        if numbered.any():
            self._assume_order("the numbers that the store gave them")
        return _in_turn(self.writes[numbered], self.writes.key[numbered], version[numbered], version[numbered])

    def _assumed(self, settings: Mapping[str, str]) -> Edges:
        """The order of versions by what the caller assumes of every single key."""
        txns, writes = self.txns, self.writes
        if settings.get("keys") == "sequential":
            self._assume_order("a client's writes to one key take effect in turn (keys=sequential)")
            writes = writes[(txns.in_session & txns.ok)[writes.txn]]
            turn, client = np.argsort(txns.by_session)[writes.txn], txns.execution.operations.process[writes.txn]
            return _in_turn(writes, writes.key * len(txns.execution.trace.processes) + client, turn, turn)
        if settings.get("keys") == "linearizable" and self.skew is not None:
            self._assume_order("writes to one key take effect in real time (keys=linearizable)")
            return _in_turn(writes, writes.key, txns.start[writes.txn], txns.committed_by[writes.txn])
        return edges(Kind.WW, [], [])

    def _assume_order(self, source: str) -> None:
        self.assumes.append(Statement(Assumed.ORDER, f"order of versions: {source}"))

    def write_of(self, txn: Int64, key: Int64) -> Int64:
        """Rows of `writes`; `NONE` where the transaction does not write the key."""
        width = len(self.txns) + 1
        return lookup(self.writes.key * width + self.writes.txn, key * width + txn)[0]

    def sources(self, read: Reads) -> tuple[Steps, bool]:
        """The writes of others that would explain one read, and whether the initial value would."""
        at, key = int(read.at[0]), int(read.key[0])
        values = self.one_of.get((at, key), read.value)
        writes = self.writes[slice(*np.searchsorted(self.writes.key, [key, key + 1]))]
        return writes[isin(writes.value, values) & (writes.txn != read.txn)], self.initial.values[key] in values


def lost_updates(versions: Versions, reads: Reads) -> Anomalies:
    """Reads of transactions that overwrite a version which another one also read and overwrote."""
    reads = reads[(reads.writer != NONE) & (versions.write_of(reads.txn, reads.key) != NONE)]
    reads = reads.first("key", "writer", "txn")
    return Anomalies(reads.at[1:], reads.at[:-1])[np.diff(reads.codes("key", "writer")) == 0]


def unrepeated(versions: Versions, reads: Reads) -> dict[str, Anomalies]:
    """Reads that saw another version than the read before them in their transaction."""
    reads = reads[reads.writer != NONE]
    differs = (np.diff(reads.key) == 0) & (np.diff(reads.txn) == 0) & (np.diff(reads.writer) != 0)
    found = Anomalies(reads.at[1:], reads.at[:-1])[differs].first("at")
    scans = (versions.txns.steps.f[[found.at, found.other]] == F.SCAN).any(axis=0)
    return {"non-repeatable-read": found[~scans], "phantom-read": found[scans]}


def _by_type(txns: Transactions, steps: Steps) -> tuple[Bool, Bool]:
    """Which steps are on lists, and which on counters. A key that nobody changes is of the sort that it looks like."""
    listed, counted = (isin(steps.key, steps.key[steps.f == f]) for f in (F.APPEND, F.INCREMENT))
    unchanged = ~isin(steps.key, steps.key[steps.f != F.READ])
    collections = listed.any() or (txns.steps.f == F.ADD).any() or txns.execution.model_name == "list-append"
    looks_listed = txns.values.matching(r"^\[" if collections else r"^\[\]$")[steps.value]
    listed |= unchanged & isin(steps.key, steps.key[looks_listed])
    if counted.any():
        counted |= unchanged & ~isin(steps.key, steps.key[txns.values.matching(r"^[^0]|..")[steps.value]])
    return listed, counted & ~listed


def _in_turn(writes: Steps, group: Int64, start: Int64, end: Int64) -> Edges:
    """Edges to each write from its frontier: those of its group that ended before it began, with none in between."""
    moments = unique(np.append(start, end))
    base = np.searchsorted(unique(group), group) * len(moments)
    start, end = base + np.searchsorted(moments, start), base + np.searchsorted(moments, end)
    by_end = order_by(end)
    high = np.searchsorted(end[by_end], start)
    latest = np.append(0, np.maximum.accumulate(start[by_end]))[high]
    later, earlier = expand_ranges(np.searchsorted(end[by_end], np.maximum(latest, base)), high)
    return between(Kind.WW, writes[by_end[earlier]], writes[later])
