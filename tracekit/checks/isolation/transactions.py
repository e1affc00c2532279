"""The recorded transactions as columns: their outcomes, sessions, times and micro-operations."""

from collections.abc import Mapping
from dataclasses import replace
from enum import IntEnum
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.consistency.history import history_of
from tracekit.checks.isolation.dictionary import NIL, Dictionary, encode
from tracekit.checks.isolation.tables import Ints, Relation, paired
from tracekit.checks.rules.facts import expand_ranges
from tracekit.execution import Execution
from tracekit.history.empty_columns import is_empty
from tracekit.history.models.responses import ACKNOWLEDGEMENTS, UNMAP_RESULTS, are_exceptions
from tracekit.history.operations import BEGINNING, NEVER, Outcome, overlapping
from tracekit.trace.building.steps import recorded_steps
from tracekit.trace.columns import Column, numbers_of
from tracekit.trace.trace import Trace
from tracekit.vocabulary.history import describe_step, meaning_of


class F(IntEnum):
    """What a micro-operation does.

    `MICRO_OPERATIONS` lists the names under which each is recorded.
    """

    UNKNOWN = -1
    READ, WRITE, APPEND, INCREMENT, ADD, REMOVE, INSERT, DELETE, CAS, SCAN = range(10)


@immutable
class MicroOps(Relation):
    """Micro-operations, whose keys and values are codes.

    `at` is the index of the recorded step, and rises within a transaction.
    """

    txn: Ints
    f: Ints
    key: Ints
    value: Ints


class Transactions:
    """Every operation of a history as a transaction.

    A plain read or write is a transaction with one step.

    Attributes
    ----------
    initial: the number of an imaginary transaction that wrote the initial state. It is one more
        than the last.
    row: shape (n,): the event that represents each: its completion if that lists the steps, else
        its invocation.
    ok, failed: shape (n,). A transaction that is neither may have committed at any time after it
        began.
    answered: shape (n,): whether it committed and its reads are recorded.
    start, end: shape (n,): see `tracekit.history.operations.Operations`.
    committed_by: shape (n,): the time by which each had committed on every client's clock, or
        `NEVER`.
    declared_initial: the initial value of every register, if the user declares one.
    any_initial: whether the user declares ``initial=any``.
    nil_is_unknown: whether the user declares ``nil=any``, so that a read of nil has an unknown
        result.
    steps: all recorded steps, each at its own index.
    version: the version of each step if the store numbers its writes, else -1. None if it numbers
        none.
    unreadable_from: the time from which some transaction may have written anything, or `NEVER`.
    reasons: what was skipped. If there is any reason, no level can be said to hold.
    """

    def __init__(self, execution: Execution) -> None:
        operations = execution.operations
        self.execution = execution
        self.initial = len(operations)
        self.reasons: list[Statement] = []
        self.ok = operations.outcome == Outcome.OK
        self.failed = operations.outcome == Outcome.FAIL

        history = execution.derive(history_of)
        self._read_times(history.skew or 0)

        offsets, items, present = _recorded(execution.trace)
        step_counts = np.where(present, np.diff(offsets).astype(np.int32), -1)
        lists_steps = self._choose_rows(step_counts)
        self._read_steps(items, offsets, np.flatnonzero(~lists_steps))
        self._note_unreadable(lists_steps)
        self._note_mismatches(offsets, items, present)

        choice = history.choice
        declared = choice.initial if choice else None
        self.any_initial = declared == "any"
        self.nil_is_unknown = bool(choice and choice.nil_any)
        if declared in (None, "any"):
            self.declared_initial = None
        elif declared == "null":
            self.declared_initial = NIL
        else:
            self.declared_initial = self.values.code(str(declared))

    def _read_times(self, skew: int) -> None:
        """Sets `start`, `end` and `committed_by`."""
        operations = self.execution.operations
        self.start = operations.start
        if operations.doubtful.any():
            self.start = np.where(operations.doubtful, BEGINNING, operations.start)

        self.end = operations.end
        self.committed_by = self.end
        if skew or not self.ok.all():
            latest_end = np.minimum(self.end, NEVER - skew) + skew
            self.committed_by = np.where(self.ok, latest_end, NEVER)

    def _choose_rows(self, sizes: Ints) -> Bool:
        """Sets `row` and `answered`, and returns which operations list steps.

        sizes: each row's steps, or -1.
        """
        operations = self.execution.operations
        asked = sizes[operations.row]
        reported = np.where(operations.completion >= 0, sizes[operations.completion], -1)
        # After an error, clients list only the steps that they finished.
        completed = (reported >= 0) & (self.ok | (reported >= asked))
        listed: Bool = completed | (asked >= 0)
        self.answered = self.ok & (completed | ~listed)
        row = np.where(completed | self.answered, operations.completion, operations.row)
        self.row = row.astype(np.int32)
        return listed

    def _read_steps(self, items: Mapping[str, Column], offsets: Int64, plain: Int64) -> None:
        """Sets `steps` to the listed steps, followed by one step for each plain operation.

        offsets: where each row's steps begin in `items`.
        plain: the operations that list no steps.
        """
        operations = self.execution.operations
        txn, members = _members(offsets, self.row)
        listed_count = len(txn)
        self._listed_steps = listed_count

        f = self._read_functions(items, members, plain)
        if _lacks_values(items, f[:listed_count]):
            # Otherwise every read and write would appear to be of the same value.
            f[:listed_count] = F.UNKNOWN

        key, self.keys = encode(
            (_unquote(items.get("key")), members), (_unquote(operations.key), plain)
        )
        if not listed_count and not len(self.keys):
            key[(f != F.UNKNOWN) & (f != F.SCAN)] = self.keys.code("the register")

        plain_rows = concat(operations.row[plain], self.row[plain])
        codes, self.values = encode(
            (items.get("value"), members),
            (self.execution.trace.get("value"), plain_rows),
            json=True,
        )
        listed_values, argument, response = np.split(codes, [listed_count, len(f)])
        plain_values = self._choose_values(plain, f[listed_count:], argument, response)

        columns: Any = (
            np.arange(len(f), dtype=np.int32),
            np.concatenate([txn, plain], dtype=np.int32),
            f,
            key,
            concat(listed_values, plain_values),
        )
        self.steps = MicroOps(*columns)
        self.version = self._read_versions(items, members)

    def _read_functions(self, items: Mapping[str, Column], members: Ints, plain: Int64) -> Ints:
        """Sets `names`, and returns the `F` of each step."""
        operations = self.execution.operations
        self._name, self.names = encode((items.get("f"), members), (operations.f, plain))
        if len(self.names) < 128:
            self._name = self._name.astype(np.int8)
        meanings = np.array([*map(_meaning, self.names.recorded.to_pylist()), F.UNKNOWN], np.int8)
        return meanings[self._name]

    def _choose_values(self, plain: Int64, f: Ints, argument: Ints, response: Ints) -> Ints:
        """Returns the value of each plain operation: its argument, or else its response.

        A change whose response is false becomes `F.UNKNOWN` in `f`.
        """
        echoes = response == argument
        by_response = isin(f, (F.READ, F.SCAN)) | ((f == F.WRITE) & (argument == NIL))
        is_refused = ~by_response & ~echoes & self.values.matching("^false$", response)
        f[is_refused] = F.UNKNOWN

        stores = self.ok[plain] & isin(f, (F.WRITE, F.APPEND)) & ~by_response
        if stores.any():
            is_acknowledgment = pc.is_in(self.values.recorded, pa.array(ACKNOWLEDGEMENTS))
            acknowledges = concat(numbers_of(is_acknowledgment), True)[response]
            names_other_value = stores & ~echoes & ~acknowledges
            if are_exceptions(names_other_value, stores & echoes):
                why = "whose response names a different value than was written"
                self.skip(plain[names_other_value], why, Why.CONTRADICTORY, UNMAP_RESULTS)
        return np.where(by_response, response, argument)

    def _read_versions(self, items: Mapping[str, Column], members: Ints) -> Int64 | None:
        """Returns each step's own version number, or else the revision of its transaction."""
        trace = self.execution.trace
        are_steps_numbered = "version" in items and items["version"].filled.any()
        if not are_steps_numbered and "history.revision" not in trace:
            return None
        version = _numbers(trace.get("history.revision"), self.row)[self.steps.txn]
        if are_steps_numbered:
            version[: len(members)] = _numbers(items["version"], members)
        return version

    def _note_unreadable(self, listed: Bool) -> None:
        """Notes the steps that cannot be read.

        An open transaction that does not say what it writes matters only to reads that nothing else
        explains.
        """
        steps = self.steps
        unknown = (steps.f == F.UNKNOWN) | ((steps.key == NIL) & (steps.f != F.SCAN))
        writes_nothing = (steps.f == F.WRITE) & (steps.value == NIL)
        odd = unknown | writes_nothing
        steps = steps[odd]
        unknown = unknown[odd]
        writes_nothing = writes_nothing[odd]

        # A step is blank if only the missing response would have said what it does.
        is_placeholder = ~listed[steps.txn] & unknown & (steps.key == NIL)
        blank = (is_placeholder | writes_nothing) & ~self.answered[steps.txn]
        counts = ~self.failed[steps.txn]
        unreadable = steps.txn[(unknown | blank) & counts]
        self.unreadable_from = int(self.start[unreadable].min(initial=NEVER))
        why = "with a step that is not a known micro-operation [f key value]"
        self.skip(steps.txn[unknown & ~blank & counts], why)
        self.skip(
            np.flatnonzero(self.ok & ~self.answered),
            "without a record of what was read",
            Why.FIELD_MISSING,
        )
        doubtful = self.execution.operations.doubtful
        self.skip(
            np.flatnonzero(doubtful),
            "whose invocation and response do not match",
            Why.CONTRADICTORY,
        )

    def _note_mismatches(self, offsets: Int64, items: Mapping[str, Column], present: Bool) -> None:
        """Notes the committed transactions whose response lists other steps than their invocation.

        A response may list more steps, because an interactive transaction does not know them all in
        advance. O(steps).
        """
        invoke = self.execution.operations.invoke
        txns = np.flatnonzero(self.ok & (invoke >= 0) & present[invoke] & present[self.row])
        if not len(txns):
            return
        asked = invoke[txns]
        reported = self.row[txns]
        surplus = np.diff(offsets)[reported] - np.diff(offsets)[asked]

        # Steps are compared one by one if both lists are equally long.
        compared_end = np.where(surplus == 0, offsets[asked + 1], offsets[asked])
        owner, asked_step = expand_ranges(offsets[asked], compared_end)
        position = asked_step - offsets[asked][owner]
        reported_step = offsets[reported][owner] + position
        first_step = np.searchsorted(self.steps.txn[: self._listed_steps], txns.astype(np.int32))
        f = self.steps.f[first_step[owner] + position]

        differs = np.zeros(len(owner), np.bool_)
        for name in ("f", "key", "value"):
            column = items.get(name)
            if column is None:
                continue
            is_suspect = column.array[asked_step] != column.array[reported_step]
            is_suspect &= column.filled[asked_step]
            if name == "value":
                # Only reads and increments learn their value from the response.
                is_suspect &= ~isin(f, (F.READ, F.SCAN, F.INCREMENT))
            rows = np.flatnonzero(is_suspect)
            differs[rows] |= self._differ(name, column, asked_step[rows], reported_step[rows])

        why = "whose response lists different steps than the invocation"
        self.skip(concat(txns[owner[differs]], txns[surplus < 0]), why, Why.CONTRADICTORY)

    @staticmethod
    def _differ(name: str, column: Column, first: Int64, second: Int64) -> Bool:
        """Whether a field of some steps still differs from that of others, ignoring spelling."""
        codes, texts = encode(
            (_unquote(column) if name == "key" else column, concat(first, second)),
            json=name == "value",
        )
        if name == "f":
            codes = np.array([_meaning(texts.text(code)) for code in (*range(len(texts)), NIL)])[
                codes
            ]
        differs: Bool = (codes[: len(first)] != codes[len(first) :]) & (codes[: len(first)] != NIL)
        return differs

    def pairs(self, steps: MicroOps) -> Int64:
        """One number for each step's key and value. It is valid until `values` grows."""
        return paired(steps.key, steps.value, len(self.values) + 1)

    def __len__(self) -> int:
        return self.initial

    def skip(self, txns: Int64, why: str, code: Why = Why.UNSUPPORTED, step: str = "") -> None:
        """Records the reason why some transactions are not fully judged."""
        if len(txns):
            row = int(self.row[txns.min()])
            trace = self.execution.trace
            place = ", ".join(filter(None, [trace.event(row), trace.source(row)]))
            what = f"{count(len(unique(txns)), 'transaction')} {why}"
            plain = f"{what} (first: {place})"
            sentence = f"{what}; {step} (first: {place})" if step else plain
            self.reasons.append(Statement(code, sentence, plain=plain, step=step))

    @cached_property
    def in_session(self) -> Bool:
        """Shape (n,): the transactions that did not fail and whose clients run one at a time."""
        operations = self.execution.operations
        concurrent = operations.process[overlapping(self.execution.trace, operations)]
        return np.where(self.failed, False, ~isin(operations.process, concurrent))

    @property
    def why_no_session_order(self) -> list[Statement]:
        """The reason if some client's transactions have no known order."""
        overlapped = np.flatnonzero(self.ok & ~self.in_session)
        if not len(overlapped):
            return []
        why = (
            f"the client of {self.event(overlapped[0])} ran several transactions at once, "
            "so their order is not known"
        )
        return [Statement(Why.ORDER_UNKNOWN, why, step="give each thread of a client its own name")]

    @cached_property
    def by_session(self) -> Ints:
        """All transactions, sorted by client and then by program order."""
        operations = self.execution.operations
        return order_by(operations.process, self.execution.trace.seq[operations.row]).astype(
            np.int32
        )

    def event(self, txn: int) -> str:
        """The name of a transaction, such as ``c2:17``."""
        return self.execution.trace.event(int(self.row[txn]))

    def describe(self, at: int, *beside: int) -> str:
        """Describes a recorded step, such as ``appended 3 to x``.

        beside: the steps that it is compared with.
        """
        steps = self.steps
        texts = (
            self.names.text(self._name[at]),
            self.keys.text(steps.key[at]),
            self.values.text(steps.value[at]),
        )
        others = [self.values.text(steps.value[other]) for other in beside if other != at]
        return describe_step(*texts, answered=bool(self.answered[steps.txn[at]]), beside=others)


def _meaning(name: str) -> F:
    return F[(meaning_of(name) or "unknown").upper()]


def _lacks_values(items: Mapping[str, Column], f: Ints) -> bool:
    """Whether the field with the steps' values has another name, or was lost."""
    if "value" not in items:
        return True
    has_writes = bool(isin(f, (F.WRITE, F.APPEND)).any())
    return has_writes and any(is_empty(items["value"], blank) for blank in ("", '""'))


def _recorded(trace: Trace) -> tuple[Int64, Mapping[str, Column], Bool]:
    """The offsets and fields of the steps, and which rows have any."""
    column = recorded_steps(trace.columns)
    if column is not None:
        return (
            column.bounds,
            column.items if isinstance(column.items, Mapping) else {},
            column.filled,
        )
    return np.zeros(len(trace) + 1, np.int64), {}, np.zeros(len(trace), np.bool_)


def _members(offsets: Int64, rows: Ints) -> tuple[Ints, Ints]:
    """For each step of some rows, the index of its row among them and its own index."""
    begin = offsets[rows]
    sizes = offsets[rows + 1] - begin
    owner = np.arange(len(rows), dtype=np.int32).repeat(sizes)
    members = (begin + sizes - np.cumsum(sizes))[owner]
    members += np.arange(len(members), dtype=np.int32)
    return owner, members


def _unquote(keys: Column | None) -> Column | None:
    """Unquotes string keys, which formats write as JSON if other keys are numbers or ranges."""
    if keys is None or keys.texts is None or not pc.any(pc.starts_with(keys.texts, '"')).as_py():
        return keys
    known = Dictionary(keys.texts)
    texts = [
        known.parsed(code) if text.startswith('"') else text
        for code, text in enumerate(keys.texts.to_pylist())
    ]
    return replace(
        keys,
        texts=pa.array([text.encode("utf-8", "backslashreplace") for text in texts], pa.string()),
    )


def _numbers(column: Column | None, rows: Ints) -> Int64:
    if column is None or column.texts is not None or column.array.dtype.kind != "i":
        return np.full(len(rows), -1)
    return np.where(column.filled[rows], column.array[rows], -1).astype(np.int64)
