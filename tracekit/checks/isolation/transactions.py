"""The recorded transactions as columns: their outcomes, sessions, times and micro-operations."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from enum import IntEnum
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.consistency.history import history_of
from tracekit.checks.isolation.dictionary import NIL, Dictionary, encode
from tracekit.checks.isolation.tables import Ints, Table, paired
from tracekit.checks.rules.facts import expand_ranges
from tracekit.execution import Execution
from tracekit.history.empty_columns import is_empty
from tracekit.history.models.responses import ACKNOWLEDGEMENTS, are_exceptions
from tracekit.history.operations import BEGINNING, NEVER, Outcome, overlapping
from tracekit.trace.columns import Column, numbers_of
from tracekit.trace.steps import recorded_steps
from tracekit.trace.trace import Trace
from tracekit.vocabulary.history import describe_step, meaning_of


class F(IntEnum):
    """What a micro-operation does.

    `MICRO_OPERATIONS` lists the names under which each is recorded.
    """

    UNKNOWN = -1
    READ, WRITE, APPEND, INCREMENT, ADD, REMOVE, INSERT, DELETE, CAS, SCAN = range(10)


@immutable
class MicroOps(Table):
    """Micro-operations. `at` is the index of the recorded step and rises within a transaction. Keys
    and values are codes.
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
        trace = execution.trace
        operations = execution.operations
        self.execution = execution
        self.initial = len(operations)
        self.reasons: list[Statement] = []
        self.ok = operations.outcome == Outcome.OK
        self.failed = operations.outcome == Outcome.FAIL
        self.start = operations.start
        self.end = operations.end
        if operations.doubtful.any():
            self.start = np.where(operations.doubtful, BEGINNING, operations.start)
        history = execution.derive(history_of)
        skew = history.skew or 0
        choice = history.choice
        self.committed_by = self.end
        if skew or not self.ok.all():
            self.committed_by = np.where(self.ok, np.minimum(self.end, NEVER - skew) + skew, NEVER)
        offsets, items, present = _recorded(trace)
        listed = self._choose_rows(np.where(present, np.diff(offsets).astype(np.int32), -1))
        self._read_steps(items, offsets, np.flatnonzero(~listed))
        self._note_unreadable(listed)
        self._note_mismatches(offsets, items, present)
        declared = choice.initial if choice else None
        self.any_initial = declared == "any"
        self.nil_is_unknown = bool(choice and choice.nil_any)
        if declared in (None, "any"):
            self.declared_initial = None
        elif declared == "null":
            self.declared_initial = NIL
        else:
            self.declared_initial = self.values.code(str(declared))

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
        self.row = np.where(
            completed | self.answered, operations.completion, operations.row
        ).astype(np.int32)
        return listed

    def _read_steps(self, items: Mapping[str, Column], offsets: Int64, plain: Int64) -> None:
        """Reads the listed steps, and then the plain operations.

        offsets: where each row's steps begin in `items`.
        """
        txn, members = _members(offsets, self.row)
        trace = self.execution.trace
        operations = self.execution.operations
        self._name, self.names = encode((items.get("f"), members), (operations.f, plain))
        self._name = self._name.astype(np.int8) if len(self.names) < 128 else self._name
        key, self.keys = encode(
            (_unquote(items.get("key")), members), (_unquote(operations.key), plain)
        )
        f = np.array([*map(_meaning, self.names.recorded.to_pylist()), F.UNKNOWN], np.int8)[
            self._name
        ]
        self._listed_steps = len(txn)
        writes = bool(isin(f[: len(txn)], (F.WRITE, F.APPEND)).any())
        if "value" not in items or (
            writes and any(is_empty(items["value"], blank) for blank in ("", '""'))
        ):
            # The field has another name or was lost, so every read and write would appear to be of
            # the same value.
            f[: len(txn)] = F.UNKNOWN
        if not len(txn) and not len(self.keys):
            key[(f != F.UNKNOWN) & (f != F.SCAN)] = self.keys.code("the register")
        rows = np.append(operations.row[plain], self.row[plain])
        value, self.values = encode(
            (items.get("value"), members), (trace.get("value"), rows), json=True
        )
        value, argument, answer = np.split(value, [len(txn), len(f)])
        by_answer = isin(f[len(txn) :], (F.READ, F.SCAN)) | (
            (f[len(txn) :] == F.WRITE) & (argument == NIL)
        )
        refused = ~by_answer & (answer != argument) & self.values.matching("^false$", answer)
        f[len(txn) :][refused] = F.UNKNOWN
        stores = self.ok[plain] & isin(f[len(txn) :], (F.WRITE, F.APPEND)) & ~by_answer
        if stores.any():
            acknowledges = np.append(
                numbers_of(pc.is_in(self.values.recorded, pa.array(ACKNOWLEDGEMENTS))), True
            )
            another = stores & (answer != argument) & ~acknowledges[answer]
            if are_exceptions(another, stores & (answer == argument)):
                self.skip(
                    plain[another],
                    "whose response names a different value than was written",
                    Why.CONTRADICTORY,
                )
        value = np.append(value, np.where(by_answer, answer, argument))
        columns: Any = (
            np.arange(len(f), dtype=np.int32),
            np.concatenate([txn, plain], dtype=np.int32),
            f,
            key,
            value,
        )
        self.steps = MicroOps(*columns)
        self.version: Int64 | None = None
        numbered = "version" in items and items["version"].present.any()
        if numbered or "history.revision" in trace:
            self.version = _numbers(trace.get("history.revision"), self.row)[self.steps.txn]
            if numbered:
                self.version[: len(txn)] = _numbers(items["version"], members)

    def _note_unreadable(self, listed: Bool) -> None:
        """Notes the steps that cannot be read.

        An open transaction that does not say what it writes matters only to reads that nothing else
        explains.
        """
        steps = self.steps
        unknown = (steps.f == F.UNKNOWN) | ((steps.key == NIL) & (steps.f != F.SCAN))
        odd = unknown | ((steps.f == F.WRITE) & (steps.value == NIL))
        steps = steps[odd]
        unknown = unknown[odd]
        blank = (~listed[steps.txn] & unknown & (steps.key == NIL)) | (
            (steps.f == F.WRITE) & (steps.value == NIL)
        )
        blank &= ~self.answered[steps.txn]
        counts = ~self.failed[steps.txn]
        self.unreadable_from = int(
            self.start[steps.txn[(unknown | blank) & counts]].min(initial=NEVER)
        )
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

        O(steps).

        A response may list more steps, because an interactive transaction does not know them all in
        advance.
        """
        operations = self.execution.operations
        both = np.flatnonzero(
            self.ok & (operations.invoke >= 0) & present[operations.invoke] & present[self.row]
        )
        if not len(both):
            return
        asked = operations.invoke[both]
        reported = self.row[both]
        surplus = np.diff(offsets)[reported] - np.diff(offsets)[asked]
        of, step = expand_ranges(
            offsets[asked], np.where(surplus == 0, offsets[asked + 1], offsets[asked])
        )
        shift = (offsets[reported] - offsets[asked])[of]
        f = self.steps.f[
            np.searchsorted(self.steps.txn[: self._listed_steps], both.astype(np.int32))[of]
            + step
            - offsets[asked][of]
        ]
        differs = np.zeros(len(step), np.bool_)
        for name in ("f", "key", "value"):
            column = items.get(name)
            if column is not None:
                compared = column.present[step] & (
                    column.values[step] != column.values[step + shift]
                )
                # Only reads and increments learn their value from the response.
                if name == "value":
                    compared &= ~isin(f, (F.READ, F.SCAN, F.INCREMENT))
                places = np.flatnonzero(compared)
                differs[places] |= self._differ(name, column, step[places], (step + shift)[places])
        why = "whose response lists different steps than the invocation"
        self.skip(np.append(both[of[differs]], both[surplus < 0]), why, Why.CONTRADICTORY)

    @staticmethod
    def _differ(name: str, column: Column, first: Int64, second: Int64) -> Bool:
        """Whether a field of some steps still differs from that of others once its spelling is
        ignored.
        """
        codes, texts = encode(
            (_unquote(column) if name == "key" else column, np.append(first, second)),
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

    def skip(self, txns: Int64, why: str, code: Why = Why.UNSUPPORTED) -> None:
        """Records the reason why some transactions are not fully judged."""
        if len(txns):
            row = int(self.row[txns.min()])
            trace = self.execution.trace
            place = ", ".join(filter(None, [trace.event(row), trace.source(row)]))
            self.reasons.append(
                Statement(code, f"{count(len(unique(txns)), 'transaction')} {why} (first: {place})")
            )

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
        return [Statement(Why.ORDER_UNKNOWN, why)]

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


def _recorded(trace: Trace) -> tuple[Int64, Mapping[str, Column], Bool]:
    """The offsets and fields of the steps, and which rows have any."""
    column = recorded_steps(trace.columns)
    if column is not None:
        return (
            column.offsets,
            column.items if isinstance(column.items, Mapping) else {},
            column.present,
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
    if column is None or column.texts is not None or column.values.dtype.kind != "i":
        return np.full(len(rows), -1)
    return np.where(column.present[rows], column.values[rows], -1).astype(np.int64)
