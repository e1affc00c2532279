"""Transactions as they were recorded: outcome, session, real time, and their micro-operations as columns."""

from __future__ import annotations

import json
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
from tracekit.consistency.history import history_of
from tracekit.execution import Execution
from tracekit.history.canonical import canonical, json_text
from tracekit.history.operations import BEGINNING, NEVER, Outcome, overlapping
from tracekit.rules.facts import Facts, expand_ranges
from tracekit.trace.columns import Column, ListColumn, numbers_of
from tracekit.trace.steps import parse_steps
from tracekit.trace.trace import Trace
from tracekit.vocabulary.history import MICRO_OPERATIONS, describe_step

NIL = -1
"""The code of no value, and of no key."""


class F(IntEnum):
    """What a micro-operation does; `MICRO_OPERATIONS` has the names under which each is recorded."""

    UNKNOWN = -1
    READ, WRITE, APPEND, INCREMENT, ADD, REMOVE, INSERT, DELETE, CAS, SCAN = range(10)


@immutable
class Steps(Facts):
    """Micro-operations. at: the number of the recorded one; it rises within a transaction. key, value: codes."""

    txn: Int64
    f: Int64
    key: Int64
    value: Int64


class Dictionary:
    """The texts that codes stand for: those that were recorded, and those that `code` adds."""

    def __init__(self, recorded: pa.Array) -> None:
        self.recorded = recorded
        self._added: list[str] = []

    def __len__(self) -> int:
        return len(self.recorded) + len(self._added)

    def text(self, code: int) -> str:
        """The text of a code; ``null`` of `NIL`."""
        if code >= len(self.recorded):
            return self._added[code - len(self.recorded)]
        return "null" if code == NIL else str(self.recorded[int(code)].as_py())

    def parsed(self, code: int) -> Any:
        """What the text says as JSON; a text that is none stands for itself."""
        try:
            return json.loads(self.text(code), parse_constant=str, parse_float=_finite)
        except (ValueError, RecursionError):
            return self.text(code)

    def code(self, text: str) -> int:
        """The code of a text, a new one if need be. The first call takes O(texts)."""
        if text not in self._codes:
            self._codes[text] = len(self)
            self._added.append(text)
        return self._codes[text]

    def matching(self, pattern: str) -> Bool:
        """By code: the recorded texts that match a regular expression."""
        found = numbers_of(pc.match_substring_regex(self.recorded, pattern))
        return np.append(found, np.zeros(len(self._added) + 1, np.bool_))

    @cached_property
    def _codes(self) -> dict[str, int]:
        return {text: code for code, text in enumerate(self.recorded.to_pylist())} | {"null": NIL}


def _finite(text: str) -> float:
    if not np.isfinite(number := float(text)):
        raise ValueError("JSON cannot hold it")
    return number


class Transactions:
    """Every operation of a history as a transaction; a plain read or write is one of a single step.

    Attributes
    ----------
    initial: the number of a transaction before all others, which wrote the initial state: one more than the last.
    row: shape (n,): the event that stands for each: its completion if that has the steps, else its invocation.
    ok, failed: shape (n,). One that is neither may have committed, at any time after it began.
    answered: shape (n,): whether it committed and what it read is recorded.
    start, end: shape (n,): see `tracekit.history.operations.Operations`.
    committed_by: shape (n,): when each had committed at the latest, by anybody's clock; else `NEVER`.
    began_with: the value of every register at first, if the caller says it. began_anyhow: ``initial=any``.
    nil_says_nothing: ``nil=any``: a read of nil is one whose answer is not known.
    steps: all that were recorded, each at its own number. version: of each, where the store numbers writes; else -1.
    unreadable: since when some transaction may have written anything; `NEVER` where none may.
    reasons: what was set aside, so that no level can be said to hold.
    """

    def __init__(self, execution: Execution) -> None:
        trace, operations = execution.trace, execution.operations
        self.execution, self.initial = execution, len(operations)
        self.reasons: list[Statement] = []
        self.ok, self.failed = operations.outcome == Outcome.OK, operations.outcome == Outcome.FAIL
        self.start, self.end = np.where(operations.doubtful, BEGINNING, operations.start), operations.end
        history = execution.derive(history_of)
        skew, choice = history.skew or 0, history.choice
        self.committed_by = np.where(self.ok, np.minimum(self.end, NEVER - skew) + skew, NEVER)
        offsets, items, present = _recorded(trace)
        listed = self._choose_rows(np.where(present, np.diff(offsets), -1))
        txn, members = expand_ranges(offsets[self.row], offsets[self.row + 1])
        self._read_steps(items, txn, members, np.flatnonzero(~listed))
        self._note_unreadable(listed)
        declared = choice.initial if choice else None
        self.any_initial, self.nil_says_nothing = declared == "any", bool(choice and choice.nil_any)
        self.began_with = (
            None if declared in (None, "any") else NIL if declared == "null" else self.values.code(str(declared))
        )

    def _choose_rows(self, sizes: Int64) -> Bool:
        """Returns which operations list steps. sizes: by row, how many; -1: it has no list."""
        operations = self.execution.operations
        asked, told = sizes[operations.row], np.where(operations.completion >= 0, sizes[operations.completion], -1)
        completed = (told >= 0) & (self.ok | (told >= asked))  # after an error, clients list only what they got done
        listed: Bool = completed | (asked >= 0)
        self.answered = self.ok & (completed | ~listed)
        self.row = np.where(completed | self.answered, operations.completion, operations.row)
        return listed

    def _read_steps(self, items: Mapping[str, Column], txn: Int64, members: Int64, plain: Int64) -> None:
        """First the listed steps, each with its transaction and its row in `items`; then the plain operations."""
        trace, operations = self.execution.trace, self.execution.operations
        self._name, self.names = _encoded((items.get("f"), members), (operations.f, plain))
        key, self.keys = _encoded((_unquoted(items.get("key")), members), (_unquoted(operations.key), plain))
        meanings = [
            MICRO_OPERATIONS.get(name.lower().lstrip(":"), "unknown") for name in self.names.recorded.to_pylist()
        ]
        f = np.array([*(F[meaning.upper()] for meaning in meanings), F.UNKNOWN])[self._name]
        if "value" not in items:  # it has another name; all reads and writes would be of nil
            f[: len(txn)] = F.UNKNOWN
        if not len(txn) and not len(self.keys):
            key[(f != F.UNKNOWN) & (f != F.SCAN)] = self.keys.code("the register")
        rows = np.append(operations.row[plain], self.row[plain])
        value, self.values = _encoded((items.get("value"), members), (trace.get("value"), rows), json=True)
        value, argument, answer = np.split(value, [len(txn), len(f)])
        by_answer = isin(f[len(txn) :], (F.READ, F.SCAN)) | ((f[len(txn) :] == F.WRITE) & (argument == NIL))
        refused = ~by_answer & (answer != argument) & self.values.matching("^false$")[answer]
        f[len(txn) :][refused] = F.UNKNOWN
        value = np.append(value, np.where(by_answer, answer, argument))
        self.steps = Steps(np.arange(len(f)), np.append(txn, plain), f, key, value)
        self.version = _numbers(trace.get("history.revision"), self.row)[self.steps.txn]
        if "version" in items and items["version"].present.any():
            self.version[: len(txn)] = _numbers(items["version"], members)

    def _note_unreadable(self, listed: Bool) -> None:
        """What was never answered and does not say what it writes matters only to reads that nothing else explains."""
        steps = self.steps
        unknown = (steps.f == F.UNKNOWN) | ((steps.key == NIL) & (steps.f != F.SCAN))
        blank = (~listed[steps.txn] & unknown & (steps.key == NIL)) | ((steps.f == F.WRITE) & (steps.value == NIL))
        blank &= ~self.answered[steps.txn]
        counts = ~self.failed[steps.txn]
        self.unreadable = int(self.start[steps.txn[(unknown | blank) & counts]].min(initial=NEVER))
        why = "with a step that is no known micro-operation [f key value]"
        self.set_aside(steps.txn[unknown & ~blank & counts], why)
        self.set_aside(np.flatnonzero(self.ok & ~self.answered), "without a record of what was read", Why.FIELD_MISSING)
        doubtful = self.execution.operations.doubtful
        self.set_aside(
            np.flatnonzero(doubtful), "whose invocation and completion do not fit together", Why.CONTRADICTORY
        )

    def pairs(self, steps: Steps) -> Int64:
        """One number for the key and the value of each step; valid until `values` grows."""
        return steps.key * (len(self.values) + 1) + steps.value

    def __len__(self) -> int:
        return self.initial

    def set_aside(self, txns: Int64, why: str, code: Why = Why.UNSUPPORTED) -> None:
        """Notes that some transactions are not judged in full."""
        if len(txns):
            row, trace = int(self.row[txns.min()]), self.execution.trace
            place = ", ".join(filter(None, [trace.event(row), trace.source(row)]))
            self.reasons.append(Statement(code, f"{count(len(unique(txns)), 'transaction')} {why} (first: {place})"))

    @cached_property
    def in_session(self) -> Bool:
        """Shape (n,): those that did not fail, of clients that run one transaction at a time."""
        operations = self.execution.operations
        tangled = operations.process[overlapping(self.execution.trace, operations)]
        return np.where(self.failed, False, ~isin(operations.process, tangled))

    @property
    def tangled(self) -> list[Statement]:
        """Why the order of some client's transactions is not known; empty where it is."""
        overlapped = np.flatnonzero(self.ok & ~self.in_session)
        if not len(overlapped):
            return []
        why = (
            f"the client of {self.event(overlapped[0])} ran several transactions at a time, so their order is not known"
        )
        return [Statement(Why.ORDER_UNKNOWN, why)]

    @cached_property
    def by_session(self) -> Int64:
        """All transactions, client after client, in program order."""
        operations = self.execution.operations
        return order_by(operations.process, self.execution.trace.seq[operations.row])

    def event(self, txn: int) -> str:
        """The public name of a transaction: ``c2:17``."""
        return self.execution.trace.event(int(self.row[txn]))

    def describe(self, at: int, *beside: int) -> str:
        """What a recorded step did: ``appended 3 to x``. beside: steps that it is compared with."""
        steps = self.steps
        texts = self.names.text(self._name[at]), self.keys.text(steps.key[at]), self.values.text(steps.value[at])
        others = [self.values.text(steps.value[other]) for other in beside if other != at]
        return describe_step(*texts, answered=bool(self.answered[steps.txn[at]]), beside=others)


def _recorded(trace: Trace) -> tuple[Int64, Mapping[str, Column], Bool]:
    """Offsets and fields of the steps, and the rows that have some: in `txn`, or as the value of an operation `txn`."""
    column, f, value = trace.columns.get("txn"), trace.get("f"), trace.get("value")
    if (column is None or not column.present.any()) and f and value and f.texts and value.texts:
        wanted = value.present & f.present & (f.values == f.code("txn"))
        column = parse_steps(value, wanted) if wanted.any() else None
    if isinstance(column, ListColumn):
        return column.offsets, column.items if isinstance(column.items, Mapping) else {}, column.present
    return np.zeros(len(trace) + 1, np.int64), {}, np.zeros(len(trace), np.bool_)


def _unquoted(keys: Column | None) -> Column | None:
    """Beside numbers or ranges, formats give keys that are text as JSON."""
    if keys is None or keys.texts is None or not pc.any(pc.starts_with(keys.texts, '"')).as_py():
        return keys
    known = Dictionary(keys.texts)
    texts = [known.parsed(code) if text.startswith('"') else text for code, text in enumerate(keys.texts.to_pylist())]
    return replace(keys, texts=pa.array([text.encode("utf-8", "backslashreplace") for text in texts], pa.string()))


def _quoted(values: pa.Array) -> pa.Array:
    """Tables have texts without quotes, but not inside a list: ``a`` is the element of ``["a"]``."""
    as_json = pc.match_substring_regex(values, r'^(["\[{]|(-?\d+(\.\d+)?(e[+-]?\d+)?|true|false|null)$)')
    if pc.all(as_json).as_py():
        return values
    bare = pc.invert(as_json)
    return pc.replace_with_mask(values, bare, pa.array([*map(json_text, values.filter(bare).to_pylist())]))


def _numbers(column: Column | None, rows: Int64) -> Int64:
    if column is None or column.texts is not None or column.values.dtype.kind != "i":
        return np.full(len(rows), -1)
    return np.where(column.present[rows], column.values[rows], -1).astype(np.int64)


def _encoded(*parts: tuple[Column | None, Int64], json: bool = False) -> tuple[Int64, Dictionary]:
    """Rows of several columns in one set of codes. json: whether texts are JSON, which has several for one value."""
    codes, texts = [], [pa.array(["null"], pa.string())]
    for column, rows in parts:
        if column is None or not len(rows):
            codes.append(np.zeros(len(rows), np.int64))
            continue
        encoded = (canonical(column) if json else column).take(rows).to_arrow().dictionary_encode()
        own = numbers_of(encoded.indices.fill_null(-1))
        codes.append(np.where(own < 0, 0, own + sum(map(len, texts))))
        texts.append(encoded.dictionary.cast(pa.string()))
    merged = (_quoted(pa.concat_arrays(texts)) if json else pa.concat_arrays(texts)).dictionary_encode()
    return numbers_of(merged.indices).astype(np.int64)[np.concatenate(codes)] - 1, Dictionary(merged.dictionary[1:])
