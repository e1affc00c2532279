"""Every event of a run, packed for the page: who, what and when, messages, operations, and all that was recorded.

The page counts events in one order of all, causes first (`axis.in_order`): an event's number is its place there. What
is recorded of events is packed process after process, since neighbours at a process resemble each other.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any

import numpy as np

from tracekit.base.arrays import Rows, order_by
from tracekit.execution import Execution
from tracekit.report.html.axis import Numbering
from tracekit.report.html.packing import floats, numbers, plain, size, texts
from tracekit.report.html.part import Part
from tracekit.report.times import Times
from tracekit.trace.columns import AnyColumn, Column, ListColumn
from tracekit.trace.schema import Kind
from tracekit.vocabulary import describe

WORDED = 6_000
"""Events that are told in words; the page makes words of its own for the others, from their names."""
AROUND = 150
"""Events told in words on either side of one that a finding names."""
MOST_LISTS = 40_000
"""Events of which lists are carried: they are texts, one by one."""
FAST = 1_000_000
"""Columns of larger numbers may be clocks, which move with time: then only how far they are from it is packed."""
FIRST = ("name", "f", "key", "value", "message", "peer")
"""Columns that the picture itself needs; they are packed before others."""


class Columns:
    """The events of one run.

    Parameters
    ----------
    part: which of them, if not all.

    Attributes
    ----------
    rows: the trace's row of each number; number: the number of each row, -1 outside of the part.
    by_process: the same rows in program order.
    """

    def __init__(self, execution: Execution, part: Part | None = None) -> None:
        self.execution, self.trace, self.part = execution, execution.trace, part
        self.times, self.whole = execution.derive(Times), execution.derive(Numbering)
        self.rows = self.whole.rows if part is None else part.rows
        self.number = np.full(len(self.trace), -1)
        self.number[self.rows] = np.arange(len(self.rows))
        program = execution.program_order.rows
        self.by_process = program[self.number[program] >= 0]

    def of(self, event: str) -> int | None:
        """The number of an event by its public name; None where the page has none of that name."""
        row = self.whole.row_of(event)
        return None if row is None or self.number[row] < 0 else int(self.number[row])

    def packed(self, named: Iterable[int], room: int) -> dict[str, Any]:
        """All that the page needs.

        Parameters
        ----------
        named: numbers of events that findings name: those around them are told in words.
        room: how many characters it may take, about; what does not fit is left out, smallest use first, and named.
        """
        trace, rows, program = self.trace, self.rows, self.execution.program_order
        packed: dict[str, Any] = {
            "count": len(rows),
            "process": numbers(trace.process[rows]),
            "kind": numbers(trace.kind[rows]),
            "time": numbers(self.times.since(rows) if self.times.name else self.whole.place[rows]),
            "untimed": numbers(np.flatnonzero(~self.times.present[rows])),
            **self._messages(),
            **self._operations(),
        }
        if self.part or not program.counted:
            packed["seq"] = numbers(trace.seq[self.by_process])
        if self.part:
            packed["place"] = numbers(self.whole.place[rows])
            packed["rank"] = numbers(program.index[self.by_process])
            packed["stretches"] = numbers(self.number[self.part.stretches.ravel()])
        packed["words"] = self._words(named)
        left = room - sum(map(size, packed.values()))
        packed["fields"], packed["omitted"] = self._fields(left)
        return packed

    def _messages(self) -> dict[str, Any]:
        """Messages as they arrive: the number of the receive, and how many events before it was the send."""
        edges = self.execution.happens_before.edges()
        messages = self.execution.messages
        sent, received = self.number[edges.sources], self.number[edges.targets]
        forward = np.flatnonzero((sent >= 0) & (sent < received))  # a cycle of messages has others
        forward = forward[order_by(received[forward])]
        marks = {"lost": messages.undelivered, "unsent": messages.orphans, "ambiguous": messages.ambiguous}
        return {
            "received": numbers(received[forward]),
            "distance": numbers((received - sent)[forward]),
            "unordered": self._among(self.execution.happens_before.unordered),
            **{mark: self._among(rows) for mark, rows in marks.items()},
        }

    def _among(self, rows: Rows) -> dict[str, Any]:
        """The numbers of those rows that the page has, ascending."""
        found = np.sort(self.number[rows])
        return numbers(found[found >= 0])

    def _operations(self) -> dict[str, Any]:
        """Operations as they are invoked, and how many events later each is completed; 0: never."""
        if not bool(self.trace.is_kind(Kind.INVOKE).any()):
            return {"invoked": numbers(self.rows[:0]), "lasts": numbers(self.rows[:0])}
        operations = self.execution.operations
        begun = (operations.invoke >= 0) & (self.number[operations.invoke] >= 0)
        begun &= (operations.completion < 0) | (self.number[operations.completion] >= 0)
        invoke, completion = operations.invoke[begun], operations.completion[begun]
        lasts = np.where(completion >= 0, self.number[completion] - self.number[invoke], 0)
        order = order_by(self.number[invoke])
        return {"invoked": numbers(self.number[invoke][order]), "lasts": numbers(np.maximum(lasts, 0)[order])}

    def _words(self, named: Iterable[int]) -> dict[str, Any]:
        """What events did, in words."""
        n = len(self.rows)
        if n <= WORDED:
            chosen = np.arange(n)
        else:
            around = [np.arange(max(0, at - AROUND), min(n, at + AROUND)) for at in named]
            chosen = np.unique(np.concatenate([np.empty(0, np.int64), *around[: WORDED // AROUND]]))
        found: dict[str, int] = {}
        codes = np.empty(len(chosen), np.int64)
        for k, row in enumerate(self.rows[chosen].tolist()):
            text = describe(self.trace.fields(row), Kind(self.trace.kind[row]).label)
            codes[k] = found.setdefault(text, len(found))
        return {"at": numbers(chosen), **texts(list(found), codes)}

    def _fields(self, room: int) -> tuple[list[dict[str, Any]], list[str]]:
        """Columns as they were recorded, and the names of those that did not fit."""
        columns = self.trace.columns
        order = sorted(columns, key=lambda name: (isinstance(columns[name], ListColumn), name not in FIRST))
        found: list[dict[str, Any]] = []
        omitted: list[str] = []
        masks: dict[bytes, int] = {}
        for name in order:
            present = columns[name].present[self.by_process]
            if not present.any():
                continue
            column = self._field(columns[name], np.flatnonzero(present)) if room > 0 else None
            if column is None or size(column) > room:
                omitted.append(name)
                continue
            mask = np.packbits(present).tobytes()  # the events of a protocol record the same fields, mostly
            shared = masks.get(mask)
            column |= {"name": name}
            if shared is not None:
                column["with"] = shared
            elif not present.all():
                masks[mask] = len(found)
                column["places"] = numbers(np.flatnonzero(present))
            room -= size(column) + (size(column["places"]) if "places" in column else 0)
            found.append(column)
        return found, omitted

    def _field(self, column: AnyColumn, places: Rows) -> dict[str, Any] | None:
        """The values of one column at some places in program order; None where they are too many to be texts."""
        rows = self.by_process[places]
        if isinstance(column, ListColumn):
            if len(rows) > MOST_LISTS:
                return None
            listed = [
                json.dumps(plain(column.at(row)), ensure_ascii=False, separators=(",", ":")) for row in rows.tolist()
            ]
            distinct = list(dict.fromkeys(listed))
            codes = {text: code for code, text in enumerate(distinct)}
            return {**texts(distinct, np.array([codes[text] for text in listed], np.int64)), "list": True}
        found = _scalars(column, rows)
        if column.values.dtype != np.int64 or self.times.unit != "ns" or found.get("top", 0) < FAST:
            return found
        since = numbers(column.values[rows] - self.times.since(rows))  # another clock of the run
        return {**since, "moving": True} if size(since) < size(found) else found


def _scalars(column: Column, rows: Rows) -> dict[str, Any]:
    values = column.values[rows]
    if column.texts is not None:
        return texts(_Texts(column), values)
    if values.dtype == np.float64:
        return floats(values)
    return {**numbers(values.astype(np.int64)), **({"flag": True} if values.dtype == np.bool_ else {})}


class _Texts(list[str]):
    """A column's texts, read one by one: mostly few of them are used."""

    def __init__(self, column: Column) -> None:
        super().__init__()
        self.column = column

    def __getitem__(self, code: Any) -> Any:
        return self.column.text(code)
