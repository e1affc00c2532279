"""Packs the events of a run for the page.

This covers process, kind, time, messages, operations and all recorded fields.

An event's number is its position in one total order that respects causality (`axis.in_order`).
Recorded fields are packed process by process, because consecutive events of a process are similar
and compress well.
"""

from collections.abc import Iterable
from typing import Any

import numpy as np

from tracekit.base.arrays import Rows, difference, order_by, unique
from tracekit.execution import Execution
from tracekit.order.happens_before import Edges
from tracekit.report.html.axis import Numbering
from tracekit.report.html.lists import lists_as_json
from tracekit.report.html.packing import LEVEL_FOR_LISTS, floats, numbers, size, texts
from tracekit.report.html.part import Part
from tracekit.report.times import Times
from tracekit.trace.columns import AnyColumn, Column, ListColumn
from tracekit.trace.schema import Kind
from tracekit.trace.trace import without_columns
from tracekit.vocabulary import describe

MAX_DESCRIBED = 6_000
"""Maximum events that come with a description. The page describes the others itself, from their
names."""
DESCRIBED_AROUND = 150
"""How many events on either side of a finding's event get a description."""
MAX_LISTS = 40_000
"""A list column is omitted if more events than this have it, because each list is packed as a
string."""
CLOCK_RANGE = 1_000_000
"""A column with a larger range may be a clock, so its difference from the event's time is tried
too."""
ESSENTIAL_FIELDS = ("name", "f", "key", "value", "message", "peer")
"""Columns that the diagram needs. They are packed before the others."""


class Columns:
    """The events of one run.

    Parameters
    ----------
    part: the events to include, or None for all.
    checked: how many rows the checks saw. Later rows are single lines of other logs, so their
        messages are never lost.

    Attributes
    ----------
    rows: the trace row of each event number.
    number: the event number of each row, or -1 outside the part.
    by_process: the same rows in program order.
    """

    def __init__(
        self, execution: Execution, part: Part | None = None, checked: int | None = None
    ) -> None:
        self.checked = len(execution.trace) if checked is None else checked
        self.execution = execution
        self.trace = execution.trace
        self.part = part
        self.times = execution.derive(Times)
        self.whole = execution.derive(Numbering)
        self.rows = self.whole.rows if part is None else part.rows
        self.number = np.full(len(self.trace), -1)
        self.number[self.rows] = np.arange(len(self.rows))
        program = execution.program_order.rows
        self.by_process = program[self.number[program] >= 0]

    def of(self, event: str) -> int | None:
        """The number of the event with this public name, or None if it is not on the page."""
        row = self.whole.row_of(event)
        return None if row is None or self.number[row] < 0 else int(self.number[row])

    def pack(self, named: Iterable[int], room: int) -> dict[str, Any]:
        """Packs everything that the page needs about the events.

        Parameters
        ----------
        named: the numbers of the events that findings name. The events around them get a
            description.
        room: the approximate size limit in characters. Fields that do not fit are omitted, least
            useful first, and listed.
        """
        trace = self.trace
        rows = self.rows
        program = self.execution.program_order
        packed: dict[str, Any] = {
            "count": len(rows),
            "process": numbers(trace.process[rows]),
            "kind": numbers(trace.kind[rows]),
            "time": numbers(
                self.times.since(rows) if self.times.name else self.whole.position[rows]
            ),
            "untimed": numbers(np.flatnonzero(~self.times.present[rows])),
            **self._messages(),
            **self._operations(),
        }
        if self.part or not program.counted:
            packed["seq"] = numbers(trace.run_seq[self.by_process])
        if self.part:
            packed["place"] = numbers(self.whole.position[rows])
            packed["rank"] = numbers(program.index[self.by_process])
            packed["stretches"] = numbers(self.number[self.part.stretches.ravel()])

        packed["words"] = self._descriptions(named)
        left = room - sum(map(size, packed.values()))
        packed["fields"], packed["omitted"] = self._fields(left)
        return packed

    def _messages(self) -> dict[str, Any]:
        """The known and the guessed messages, and the events that lack their other end."""
        order = self.execution.happens_before
        messages = self.execution.messages
        received, distance = self._arrows(order.edges())
        guessed, guessed_distance = self._arrows(order.guesses)
        marks = {
            "lost": difference(messages.undelivered, order.guesses.sources),
            "unsent": difference(messages.orphans, order.guesses.targets),
            "ambiguous": messages.ambiguous,
        }
        return {
            "received": received,
            "distance": distance,
            "guessed": guessed,
            "guessed_distance": guessed_distance,
            "unordered": self._among(order.unordered),
            "lacks_links": len(order.unlinked) > 0,
            **{mark: self._among(rows[rows < self.checked]) for mark, rows in marks.items()},
        }

    def _arrows(self, edges: Edges) -> tuple[dict[str, Any], dict[str, Any]]:
        """Some messages in arrival order: each receive's number, and its distance from the send."""
        sent = self.number[edges.sources]
        received = self.number[edges.targets]

        # A cycle of messages also has backward edges.
        forward = np.flatnonzero((sent >= 0) & (sent < received))
        forward = forward[order_by(received[forward])]
        return numbers(received[forward]), numbers((received - sent)[forward])

    def _among(self, rows: Rows) -> dict[str, Any]:
        """The sorted event numbers of those rows that are on the page."""
        selected = np.sort(self.number[rows])
        return numbers(selected[selected >= 0])

    def _operations(self) -> dict[str, Any]:
        """The operations in order of invocation, each with the distance to its completion.

        The distance is 0 if there is no completion.
        """
        if not bool(self.trace.is_kind(Kind.INVOKE).any()):
            return {"invoked": numbers(self.rows[:0]), "lasts": numbers(self.rows[:0])}
        operations = self.execution.operations
        begun = (operations.invoke >= 0) & (self.number[operations.invoke] >= 0)
        begun &= (operations.completion < 0) | (self.number[operations.completion] >= 0)
        invoke = operations.invoke[begun]
        completion = operations.completion[begun]
        lasts = np.where(completion >= 0, self.number[completion] - self.number[invoke], 0)
        order = order_by(self.number[invoke])
        return {
            "invoked": numbers(self.number[invoke][order]),
            "lasts": numbers(np.maximum(lasts, 0)[order]),
        }

    def _descriptions(self, named: Iterable[int]) -> dict[str, Any]:
        """The descriptions of the events."""
        n = len(self.rows)
        if n <= MAX_DESCRIBED:
            chosen = np.arange(n)
        else:
            around = [
                np.arange(max(0, at - DESCRIBED_AROUND), min(n, at + DESCRIBED_AROUND))
                for at in named
            ]
            chosen = unique(
                np.concatenate(
                    [np.empty(0, np.int64), *around[: MAX_DESCRIBED // DESCRIBED_AROUND]]
                )
            )

        # No description uses the vector clock, which may have thousands of components.
        trace = without_columns(self.trace, ["vclock"])
        code_of: dict[str, int] = {}
        codes = np.empty(len(chosen), np.int64)
        for k, row in enumerate(self.rows[chosen].tolist()):
            text = describe(trace.fields(row), Kind(trace.kind[row]).label)
            codes[k] = code_of.setdefault(text, len(code_of))
        return {"at": numbers(chosen), **texts(list(code_of), codes)}

    def _fields(self, room: int) -> tuple[list[dict[str, Any]], list[str]]:
        """The packed columns, and the names of those that did not fit."""
        columns = self.trace.columns
        order = sorted(
            columns,
            key=lambda name: (isinstance(columns[name], ListColumn), name not in ESSENTIAL_FIELDS),
        )
        packed: list[dict[str, Any]] = []
        omitted: list[str] = []
        masks: dict[bytes, int] = {}
        for name in order:
            present = columns[name].filled[self.by_process]
            if not present.any():
                continue
            column = self._field(columns[name], np.flatnonzero(present)) if room > 0 else None
            if column is None or size(column) > room:
                omitted.append(name)
                continue
            # A protocol's events mostly record the same fields.
            mask = np.packbits(present).tobytes()
            shared = masks.get(mask)
            column |= {"name": name}
            if shared is not None:
                column["with"] = shared
            elif not present.all():
                masks[mask] = len(packed)
                column["places"] = numbers(np.flatnonzero(present))
            room -= size(column) + (size(column["places"]) if "places" in column else 0)
            packed.append(column)
        return packed, omitted

    def _field(self, column: AnyColumn, positions: Rows) -> dict[str, Any] | None:
        """Packs one column at these positions in program order.

        Returns None if it has too many lists.
        """
        rows = self.by_process[positions]
        if isinstance(column, ListColumn):
            return pack_cells(column, rows)
        packed = _scalars(column, rows)
        if (
            column.array.dtype != np.int64
            or self.times.unit != "ns"
            or packed.get("top", 0) < CLOCK_RANGE
        ):
            return packed
        # The column may be another clock.
        since = numbers(column.array[rows] - self.times.since(rows))
        return {**since, "moving": True} if size(since) < size(packed) else packed


def pack_cells(column: AnyColumn, rows: Rows) -> dict[str, Any] | None:
    """Packs the values in some rows, which must all have one. Returns None for too many lists."""
    if isinstance(column, Column):
        return _scalars(column, rows)
    if len(rows) > MAX_LISTS:
        return None
    listed = lists_as_json(column, rows)
    distinct = list(dict.fromkeys(listed))
    codes = {text: code for code, text in enumerate(distinct)}
    coded = np.array([codes[text] for text in listed], np.int64)
    return {**texts(distinct, coded, LEVEL_FOR_LISTS), "list": True}


def _scalars(column: Column, rows: Rows) -> dict[str, Any]:
    values = column.array[rows]
    if column.texts is not None:
        return texts(_LazyStrings(column), values)
    if values.dtype == np.float64:
        return floats(values)
    return {
        **numbers(values.astype(np.int64)),
        **({"flag": True} if values.dtype == np.bool_ else {}),
    }


class _LazyStrings(list[str]):
    """A column's strings, read on demand because usually few of them are needed."""

    def __init__(self, column: Column) -> None:
        super().__init__()
        self.column = column

    def __getitem__(self, code: Any) -> Any:
        return self.column.text(code)
