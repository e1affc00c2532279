"""What each transaction wrote, which write each read saw, and the version order as far as known."""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, unique
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.checks.consistency.caveats import UNWRITTEN
from tracekit.checks.consistency.history import history_of
from tracekit.checks.isolation import registers
from tracekit.checks.isolation.counters import Counters
from tracekit.checks.isolation.dictionary import NIL
from tracekit.checks.isolation.initial import initial_state
from tracekit.checks.isolation.key_order import directly_before, key_order
from tracekit.checks.isolation.lists import Lists
from tracekit.checks.isolation.relations import (
    NONE,
    Anomalies,
    Edges,
    Kind,
    Reads,
    between,
    edges,
    final,
)
from tracekit.checks.isolation.rewriting import rewrite, without_unknown
from tracekit.checks.isolation.scans import Scans, returned_rows
from tracekit.checks.isolation.tables import paired
from tracekit.checks.isolation.transactions import F, MicroOps, Transactions
from tracekit.checks.rules.facts import expand_ranges
from tracekit.execution import Execution
from tracekit.history.operations import NEVER


class Versions:
    """The facts about a history that all levels share.

    Use it through `execution.derive`. O(n log n).

    A transaction without a response counts as committed, but nothing has to follow it. If nobody
    read from it, it can be ordered last, where it does no harm.

    Attributes
    ----------
    writes: the last change of each key by each transaction that did not fail, sorted by key and
        transaction.
    reads: the reads of registers and lists. Those of counters are in `counters`.
    ambiguous: whether any read may have seen several writes.
    order: what is known about the version order at every level.
    initial: the initial values of the registers.
    one_of, not_returned: see `Scans`.
    levels: the model's option that says who defines the weak levels.
    anomalies: what is wrong in every order, by name.
    assumes: the assumptions that verdicts rest on.
    observed: whether a committed transaction read anything, or the store's numbers order two
        writes.
    """

    def __init__(self, execution: Execution) -> None:
        txns = Transactions(execution)
        history = execution.derive(history_of)
        choice = history.choice
        settings = choice.settings if choice else {}
        self.txns = txns
        self.skew = history.skew
        self.levels = settings.get("levels", "")
        steps = self._simple_steps()
        self.assumes = [choice.text] if choice and choice.initial else []

        # Each type of object reveals its dependencies in its own way.
        on_list, on_counter = _by_type(txns, steps)
        has_only_registers = not on_list.any() and not on_counter.any()
        register_steps = steps if has_only_registers else steps[~on_list & ~on_counter]
        self.lists = Lists(txns, steps[on_list])
        self.counters = Counters(txns, steps[on_counter])
        of_registers = registers.infer(txns, register_steps, self.initial.values, self.one_of)
        of_lists = self.lists.infer()

        changes = steps[(steps.f != F.READ) & ~txns.failed.take(steps.txn)]
        self.writes = changes[final(changes)].by("key", "txn")
        reads = of_registers.reads + of_lists.reads
        self.committed = self._committed(reads)
        self.reads = reads[self.committed[reads.txn]]
        self.ambiguous = bool((self.reads.writer == NONE).any() or len(self.counters.reads))
        if self.ambiguous:
            self._skip_open_conditions(steps)

        self.order = of_lists.order + self._order_by_numbers()
        assumed_order, going_back = self._order_by_assumption(settings.get("keys"))
        self.order += assumed_order
        self.assumes += self.initial.assumes

        has_read = ((steps.f == F.READ) & txns.ok.take(steps.txn)).any()
        has_scan = txns.answered[txns.steps.txn[txns.steps.f == F.SCAN]].any()
        self.observed = bool(has_read or has_scan or len(self.order))
        self.anomalies = self._merge_anomalies(
            of_registers.anomalies, of_lists.anomalies, self.counters.anomalies, going_back
        )

    def _skip_open_conditions(self, steps: MicroOps) -> None:
        """Skips the open transactions whose writes depend on what they read."""
        txns = self.txns
        is_open = ~self.committed[steps.txn] & ~txns.failed[steps.txn]
        why = "with a cas or an insert and no response, where reads may have seen several writes"
        txns.skip(steps.txn[(steps.f == F.READ) & is_open], why, Why.AMBIGUOUS)

    def _merge_anomalies(self, *groups: dict[str, Anomalies]) -> dict[str, Anomalies]:
        """Collects the certain anomalies by name, at most one for each step."""
        merged: dict[str, Anomalies] = {}
        for group in groups:
            for name, anomalies in group.items():
                earlier = merged.get(name, anomalies[:0])
                merged[name] = (earlier + self._keep_certain(name, anomalies)).first("at")
        return merged

    def _simple_steps(self) -> MicroOps:
        """The reads, writes, appends and increments, sorted by key and `at`.

        It also infers the initial state, on which the expansion of scans depends.
        """
        txns = self.txns
        steps = rewrite(self.txns)
        returned = returned_rows(txns, steps)
        known = without_unknown(txns, steps + returned if len(returned) else steps)
        others = np.logical_or(*_by_type(txns, known))
        if others.any():
            known = known[~others]
        self.initial = initial_state(
            txns, known, elements=unique(steps.key[txns.steps.key[steps.at] != steps.key])
        )
        scans = Scans(txns, steps, returned, self.initial.values)
        self.one_of = scans.one_of
        self.not_returned = scans.not_returned
        return without_unknown(txns, scans.steps).by("key", "at")

    def _keep_certain(self, name: str, anomalies: Anomalies) -> Anomalies:
        """Keeps the anomalies of committed transactions that nothing unknown could explain."""
        txns = self.txns
        reader = self.txns.steps.txn[anomalies.at]
        anomalies = anomalies[self.committed[reader]]
        reader = reader[self.committed[reader]]
        if name == "garbage-read" and txns.any_initial:
            why = "that read elements which a list may have held initially; record them as appends"
            txns.skip(reader, why, Why.EVENTS_MISSING)
            return anomalies[:0]
        if name not in UNWRITTEN or txns.unreadable_from == NEVER:
            return anomalies
        excused = (txns.committed_by[reader] >= txns.unreadable_from) | (self.skew is None)
        txns.skip(
            reader[excused], "that read what only unknown steps can have written", Why.FIELD_MISSING
        )
        return anomalies[~excused]

    @cached_property
    def distinct(self) -> bool:
        """Whether every write has a new value.

        If so, more such writes could explain only `UNWRITTEN` reads.
        """
        writes = self.writes
        steps = self.txns.steps
        # In an open transaction, nil means that the value is unknown.
        writes = writes[self.txns.answered[writes.txn] | (writes.value != NIL)]
        again = len(writes.first("key", "value")) < len(writes)
        again |= bool((writes.value == self.initial.values[writes.key]).any())
        return not (
            again
            or self.ambiguous
            or self.initial.in_doubt
            or isin(steps.f, (F.SCAN, F.REMOVE, F.INCREMENT)).any()
        )

    def _committed(self, reads: Reads) -> Bool:
        """Shape (n + 1,): the transactions that count as committed.

        They say that they committed, or a committed transaction read from them.
        """
        committed = concat(self.txns.ok, True)
        committed[self.lists.order.txn] = True
        reads = reads[~committed[reads.writer]]
        writers = defaultdict(list)
        for reader, writer in zip(reads.txn.tolist(), reads.writer.tolist(), strict=True):
            writers[reader].append(writer)
        readers = unique(reads.txn[committed[reads.txn]]).tolist()
        while readers:
            for writer in writers.pop(readers.pop(), ()):
                committed[writer] = True
                readers.append(writer)
        return committed

    def _order_by_numbers(self) -> Edges:
        """The version order given by the store's version numbers."""
        if self.txns.version is None:
            return edges(Kind.WW, [], [])
        version = self.txns.version[self.writes.at]
        numbered = (version >= 0) & self.txns.ok[self.writes.txn]
        if numbered.any():
            self._assume_order("the store's version numbers")
        writes = self.writes[numbered]
        earlier, later = directly_before(writes.key, version[numbered], version[numbered])
        return between(Kind.WW, writes[earlier], writes[later])

    def _order_by_assumption(self, keys: str | None) -> tuple[Edges, dict[str, Anomalies]]:
        """The version order that follows from the user's assumption about single keys.

        It also returns the reads that break it.
        """
        if keys == "sequential":
            self._assume_order(
                "a client's reads and writes of one key take effect in program order "
                "(keys=sequential)"
            )
        elif keys == "linearizable" and self.skew is not None:
            self._assume_order(
                "reads and writes of one key take effect in real-time order (keys=linearizable)"
            )
        else:
            return edges(Kind.WW, [], []), {}
        order, going_back = key_order(
            self.txns, self.writes, self.reads, by_client=keys == "sequential"
        )
        return order, {"cyclic-versions": going_back}

    def _assume_order(self, source: str) -> None:
        self.assumes.append(Statement(Assumed.ORDER, f"order of versions: {source}"))

    def write_of(self, txn: Int64, key: Int64) -> Int64:
        """The row in `writes` for each transaction and key; `NONE` if there is no such write."""
        wanted = paired(key, txn, len(self.txns) + 1)
        row = np.searchsorted(self._write_codes[:-1], wanted)
        return np.where(self._write_codes[row] == wanted, row, NONE)

    @cached_property
    def _write_codes(self) -> Int64:
        """The key and transaction of each write, as one ascending number.

        A last number is appended that matches nothing.
        """
        return concat(paired(self.writes.key, self.writes.txn, len(self.txns) + 1), NEVER)

    def sources(self, read: Reads) -> MicroOps:
        """The other transactions' writes that would explain one read."""
        at = int(read.at[0])
        key = int(read.key[0])
        values = np.asarray(self.one_of.get((at, key), read.value))
        wanted = unique(paired(np.full(len(values), key), values, len(self.txns.values) + 1))

        codes, order = self._by_value
        begin = np.searchsorted(codes, wanted)
        end = np.searchsorted(codes, wanted, "right")
        _, matches = expand_ranges(begin, end)
        rows = order[matches]
        return self.writes[np.sort(rows[self.writes.txn[rows] != read.txn])]

    @cached_property
    def _by_value(self) -> tuple[Int64, Int64]:
        """The `pairs` of the writes in ascending order, and their rows."""
        codes = self.txns.pairs(self.writes)
        order = order_by(codes)
        return codes[order], order


def lost_updates(versions: Versions, reads: Reads) -> Anomalies:
    """The reads of transactions that overwrite a version that another also read and overwrote."""
    reads = reads[(reads.writer != NONE) & (versions.write_of(reads.txn, reads.key) != NONE)]
    reads = reads.first("key", "writer", "txn")
    return Anomalies(reads.at[1:], reads.at[:-1])[np.diff(reads.codes("key", "writer")) == 0]


def non_repeatable_reads(versions: Versions, reads: Reads) -> dict[str, Anomalies]:
    """The reads that saw a different version than their transaction's previous read of the key."""
    reads = reads[reads.writer != NONE]
    differs = (np.diff(reads.key) == 0) & (np.diff(reads.txn) == 0) & (np.diff(reads.writer) != 0)
    anomalies = Anomalies(reads.at[1:], reads.at[:-1])[differs].first("at")
    scans = (versions.txns.steps.f[[anomalies.at, anomalies.other]] == F.SCAN).any(axis=0)
    return {"non-repeatable-read": anomalies[~scans], "phantom-read": anomalies[scans]}


def _by_type(txns: Transactions, steps: MicroOps) -> tuple[Bool, Bool]:
    """Which steps are on lists, and which on counters.

    The type of an unchanged key is guessed from its values.
    """

    def keys_of(some: Int64) -> Bool:
        chosen = np.zeros(len(txns.keys) + 1, np.bool_)
        chosen[some] = True
        return chosen

    listed, counted = (keys_of(steps.key[steps.f == f]) for f in (F.APPEND, F.INCREMENT))
    if txns.values.are_integers and not listed.any() and not counted.any():
        return np.zeros(len(steps), np.bool_), np.zeros(len(steps), np.bool_)
    unchanged = ~keys_of(np.compress(steps.f != F.READ, steps.key))
    reads = steps[unchanged[steps.key]]
    collections = (
        listed.any() or (txns.steps.f == F.ADD).any() or txns.execution.model_name == "list-append"
    )
    listed |= keys_of(
        reads.key[txns.values.matching(r"^\[" if collections else r"^\[\]$", reads.value)]
    )
    if counted.any():
        counted |= unchanged & ~keys_of(reads.key[txns.values.matching(r"^[^0]|..", reads.value)])
    return listed[steps.key], (counted & ~listed)[steps.key]
