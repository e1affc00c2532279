"""Works out which write each read saw, and in what order the writes of a key took effect.

Isolation levels are defined by these two relations, but a history records only values. So they have
to be inferred, and the values do not always decide them::

    T1   write x=1, append 7 to z
    T2   write x=2, append 8 to z
    T3   write x=2
    T4   read x=1                   It saw T1, since nobody else wrote 1.
    T5   read x=2                   It saw T2 or T3, so its writer is `NONE`.
    T6   read z=[7, 8]              It saw T2, and shows that T1 wrote z before T2 did.

Each write makes a *version* of its key. A list reveals its *version order*. That of a register such
as x stays open, unless the store numbers its versions or the user says how keys behave.

`Versions` holds only what is true however the open questions are answered, given what it `assumes`.
So a cycle among these facts is a real violation, and all levels can share them. The checks of the
levels deal with the rest. Some reads are wrong under any answer, such as one of a value that nobody
wrote. Those are the `anomalies`.
"""

from collections import defaultdict
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, mask_of, order_by, unique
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
    txns: the transactions, and their steps as they were recorded.
    committed: shape (n + 1,): which transactions count as committed. The last is the initial one.
    writes: the last change of each key by each transaction that did not fail, sorted by key and
        transaction.
    reads: the reads of registers and lists. Those of counters are in `counters`.
    ambiguous: whether any read may have seen several writes.
    order: what is known about the version order at every level.
    initial: the initial values of the registers.
    one_of, not_returned: see `Scans`.
    is_ordered_by_time: whether the model's `keys` option takes the order of writes from real time.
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
        self.is_ordered_by_time = settings.get("keys") == "linearizable"
        self.levels = settings.get("levels", "")
        steps = self._simplify_steps()
        self.assumes = [choice.text] if choice and choice.initial else []

        # Each type of object reveals its dependencies in its own way.
        on_list, on_counter = _find_types(txns, steps)
        has_only_registers = not on_list.any() and not on_counter.any()
        register_steps = steps if has_only_registers else steps[~on_list & ~on_counter]
        self.lists = Lists(txns, steps[on_list])
        self.counters = Counters(txns, steps[on_counter])
        of_registers = registers.infer(txns, register_steps, self.initial.values, self.one_of)
        of_lists = self.lists.infer()

        # Others may see only a transaction's last change to each key, and only if it did not fail.
        changes = steps[(steps.f != F.READ) & ~txns.failed.take(steps.txn)]
        self.writes = changes[final(changes)].by("key", "txn")
        reads = of_registers.reads + of_lists.reads
        self.committed = self._find_committed(reads)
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

    def _simplify_steps(self) -> MicroOps:
        """Returns all steps as reads, writes, appends and increments, sorted by key and `at`.

        A scan becomes reads of single keys. That depends on the initial state, so this also sets
        `initial`, `one_of` and `not_returned`.
        """
        txns = self.txns
        steps = rewrite(txns)
        returned = returned_rows(txns, steps)

        register_steps = without_unknown(txns, steps + returned if len(returned) else steps)
        on_list, on_counter = _find_types(txns, register_steps)
        if on_list.any() or on_counter.any():
            register_steps = register_steps[~on_list & ~on_counter]
        # Rewriting gives each element of a set its own key.
        is_element = txns.steps.key[steps.at] != steps.key
        self.initial = initial_state(txns, register_steps, elements=unique(steps.key[is_element]))

        scans = Scans(txns, steps, returned, self.initial.values)
        self.one_of = scans.one_of
        self.not_returned = scans.not_returned
        return without_unknown(txns, scans.steps).by("key", "at")

    def _keep_certain(self, name: str, anomalies: Anomalies) -> Anomalies:
        """Keeps the anomalies of committed transactions that nothing unknown could explain."""
        txns = self.txns
        reader = txns.steps.txn[anomalies.at]
        is_committed = self.committed[reader]
        anomalies = anomalies[is_committed]
        reader = reader[is_committed]
        if name == "garbage-read" and txns.any_initial:
            why = "that read elements which a list may have held initially"
            txns.skip(reader, why, Why.EVENTS_MISSING, "record them as appends")
            return anomalies[:0]
        if name not in UNWRITTEN or txns.unreadable_from == NEVER:
            return anomalies

        # A step that could not be read may have written the value, unless it came after the reader.
        excused = (txns.committed_by[reader] >= txns.unreadable_from) | (self.skew is None)
        txns.skip(
            reader[excused], "that read what only unknown steps can have written", Why.FIELD_MISSING
        )
        return anomalies[~excused]

    @cached_property
    def distinct(self) -> bool:
        """Whether every write has a new value, so that each read names its writer.

        If so, more such writes could explain only `UNWRITTEN` reads.
        """
        if self.ambiguous or self.initial.in_doubt:
            return False
        if isin(self.txns.steps.f, (F.SCAN, F.REMOVE, F.INCREMENT)).any():
            return False
        # In an open transaction, nil means that the value is unknown.
        writes = self.writes[self.txns.answered[self.writes.txn] | (self.writes.value != NIL)]
        repeats_a_write = len(writes.first("key", "value")) < len(writes)
        repeats_initial = (writes.value == self.initial.values[writes.key]).any()
        return not (repeats_a_write or repeats_initial)

    def _find_committed(self, reads: Reads) -> Bool:
        """Returns `committed`: those that say so, and those that a committed one read from."""
        committed = concat(self.txns.ok, True)
        committed[self.lists.order.txn] = True

        # Follow the reads back from committed readers to writers that are still in doubt.
        reads = reads[~committed[reads.writer]]
        writers_of = defaultdict(list)
        for reader, writer in zip(reads.txn.tolist(), reads.writer.tolist(), strict=True):
            writers_of[reader].append(writer)
        to_visit = unique(reads.txn[committed[reads.txn]]).tolist()
        while to_visit:
            reader = to_visit.pop()
            for writer in writers_of.pop(reader, ()):
                committed[writer] = True
                to_visit.append(writer)
        return committed

    def _order_by_numbers(self) -> Edges:
        """Returns the version order given by the store's version numbers."""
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
        """Returns the version order that follows from the user's assumption about single keys.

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
        """Returns the row in `writes` for each transaction and key, or else `NONE`."""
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
        """Returns the other transactions' writes that would explain one read."""
        at = int(read.at[0])
        key = int(read.key[0])
        values = np.asarray(self.one_of.get((at, key), read.value))
        keys = np.full(len(values), key)
        wanted = unique(paired(keys, values, len(self.txns.values) + 1))

        codes, row_of_code = self._by_value
        begin = np.searchsorted(codes, wanted)
        end = np.searchsorted(codes, wanted, "right")
        _, matches = expand_ranges(begin, end)
        rows = row_of_code[matches]
        is_by_other = self.writes.txn[rows] != read.txn
        return self.writes[np.sort(rows[is_by_other])]

    @cached_property
    def _by_value(self) -> tuple[Int64, Int64]:
        """The key and value of each write as one number, in ascending order, and their rows."""
        codes = self.txns.pairs(self.writes)
        order = order_by(codes)
        return codes[order], order


def lost_updates(versions: Versions, reads: Reads) -> Anomalies:
    """Returns the pairs of reads whose transactions both saw one version, and both overwrote it."""
    overwrites = versions.write_of(reads.txn, reads.key) != NONE
    reads = reads[(reads.writer != NONE) & overwrites].first("key", "writer", "txn")
    saw_same_version = np.diff(reads.codes("key", "writer")) == 0
    return _pair_with_previous(reads)[saw_same_version]


def non_repeatable_reads(versions: Versions, reads: Reads) -> dict[str, Anomalies]:
    """Returns the reads that saw another version than their transaction's last read of the key."""
    reads = reads[reads.writer != NONE]
    is_repeated = (np.diff(reads.key) == 0) & (np.diff(reads.txn) == 0)
    saw_other_version = np.diff(reads.writer) != 0
    anomalies = _pair_with_previous(reads)[is_repeated & saw_other_version].first("at")

    f = versions.txns.steps.f
    has_scan = (f[anomalies.at] == F.SCAN) | (f[anomalies.other] == F.SCAN)
    return {"non-repeatable-read": anomalies[~has_scan], "phantom-read": anomalies[has_scan]}


def _pair_with_previous(reads: Reads) -> Anomalies:
    """Returns each read but the first, with the one before it."""
    return Anomalies(reads.at[1:], reads.at[:-1])


def _find_types(txns: Transactions, steps: MicroOps) -> tuple[Bool, Bool]:
    """Returns which steps are on lists, and which on counters. The rest are on registers.

    A key is a list if it is appended to, and a counter if it is incremented. The type of a key that
    never changes is guessed from the values that are read.
    """

    def as_mask(keys: Int64) -> Bool:
        return mask_of(keys, len(txns.keys) + 1)

    is_list = as_mask(steps.key[steps.f == F.APPEND])
    is_counter = as_mask(steps.key[steps.f == F.INCREMENT])
    if txns.values.are_integers and not is_list.any() and not is_counter.any():
        return np.zeros(len(steps), np.bool_), np.zeros(len(steps), np.bool_)

    is_unchanged = ~as_mask(np.compress(steps.f != F.READ, steps.key))
    reads = steps[is_unchanged[steps.key]]
    has_collections = (
        is_list.any() or (txns.steps.f == F.ADD).any() or txns.execution.model_name == "list-append"
    )
    # Without collections, only an empty list is taken for one. Others may be a register's value.
    list_pattern = r"^\[" if has_collections else r"^\[\]$"
    is_list |= as_mask(reads.key[txns.values.matching(list_pattern, reads.value)])
    if is_counter.any():
        is_nonzero = txns.values.matching(r"^[^0]|..", reads.value)
        is_counter |= is_unchanged & ~as_mask(reads.key[is_nonzero])
    return is_list[steps.key], (is_counter & ~is_list)[steps.key]
