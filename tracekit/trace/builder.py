"""Builds a Trace from single events or whole columns.

It is meant for recorders and for readers of small formats.
"""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.errors import TracekitError
from tracekit.trace.building.assemble import assemble
from tracekit.trace.building.steps import micro_operation
from tracekit.trace.columns import AnyColumn, from_arrow, supported
from tracekit.trace.run import Run
from tracekit.trace.schema import FIELD, Type
from tracekit.trace.trace import SetAsides, Trace
lazy from tracekit.trace.building.cell_types import CONVERSION_ERRORS

ARROW_TYPES: dict[Type, pa.DataType | None] = {
    Type.TEXT: pa.string(),
    Type.INT: pa.int64(),
    Type.FLOAT: pa.float64(),
    Type.NUMBER: None,
    Type.BOOL: pa.bool_(),
    Type.TEXT_OR_INT: None,
    Type.VECTOR: pa.list_(pa.int64()),
    Type.TEXTS: pa.list_(pa.string()),
    Type.TRANSACTION: None,
}
"""The Arrow type for each type of the schema. None means that it is inferred from the values."""


class TraceBuilder:
    """Collects events. Columns stay sparse until `build`."""

    def __init__(self, processes: Sequence[str] = (), run: Run | None = None) -> None:
        self.processes = tuple(processes)
        self.run = run or Run()
        self.count = 0
        self._columns: dict[str, tuple[list[int], list[Any]]] = {}

    def __len__(self) -> int:
        return self.count

    def add(self, fields: Mapping[str, Any]) -> int:
        """Appends one event and returns its row.

        `process` and `kind` are required, and None means absent.
        """
        row = self.count
        columns = self._columns
        for name, value in fields.items():
            if value is None:
                continue
            column = columns.get(name)
            if column is None:
                column = columns[name] = ([], [])
            column[0].append(row)
            column[1].append(value)
        self.count = row + 1
        return row

    def build(
        self,
        *,
        at: str = "recorder",
        path: str | None = None,
        set_aside: SetAsides | None = None,
        complete: bool = True,
        inferred: tuple[str, ...] = (),
        columns: Mapping[str, AnyColumn] | None = None,
    ) -> Trace:
        """Returns the trace of all events added so far.

        `columns` adds whole columns, with a value for each event.

        Raises TracekitError like `assemble`, and TK104 for a value that no column can hold or whose
        type differs from that of earlier values.
        """
        columns = {
            **(columns or {}),
            **{
                name: self._column(name, rows, values, at)
                for name, (rows, values) in self._columns.items()
            },
        }
        if not self.count:
            columns = {"process": _no_text(), "kind": _no_text()}
        return assemble(
            columns,
            at=at,
            processes=self.processes,
            run=self.run,
            path=path,
            set_aside=set_aside,
            complete=complete,
            inferred=inferred,
        )

    def _column(self, name: str, rows: list[int], values: list[Any], at: str) -> AnyColumn:
        try:
            array = _array(name, values)
        except CONVERSION_ERRORS:
            raise self._column_error(name, rows, values, at) from None
        if len(rows) == self.count:
            return from_arrow(array)
        return from_arrow(pc.scatter(array, np.array(rows, np.int64), max_index=self.count - 1))

    def _column_error(
        self, name: str, rows: list[int], values: list[Any], at: str
    ) -> TracekitError:
        """Returns the error for the first value that a column cannot hold, found by bisection.

        O(n log n).
        """
        good = 0
        bad = len(values)
        while bad - good > 1:
            middle = (good + bad) // 2
            try:
                _array(name, values[:middle])
                good = middle
            except CONVERSION_ERRORS:
                bad = middle

        value = values[good]
        first = values[0]
        found = f"{_quote(value)} ({type(value).__name__})"
        if good and type(value) is not type(first):
            found += f", after {_quote(first)} ({type(first).__name__}) at event {rows[0]}"
        types = (
            "the same type in every event: int64, float64, bool, string, or a list of one of these"
        )
        return TracekitError(
            "TK104",
            f"column {name} cannot hold this value",
            at=f"{at}, event {rows[good]}",
            found=found,
            want=str(FIELD[name].type) if name in FIELD else types,
            help=(
                "if a column has numbers of 2^63 or more, or values that are neither numbers nor "
                "strings, record all of its values as strings; see tracekit explain trace-format"
            ),
        )


def _array(name: str, values: list[Any]) -> pa.Array:
    if name == "txn":
        values = [[micro_operation(step) for step in steps] for steps in values]
    array = pa.array(values, type=ARROW_TYPES[FIELD[name].type] if name in FIELD else None)
    if not (supported(array.type) or pa.types.is_null(array.type)):
        raise TypeError(f"no trace column has type {array.type}")
    return array


def _quote(value: Any) -> str:
    text = ascii(value)
    return text if len(text) <= 80 else f"{text[:80]}..."


def _no_text() -> AnyColumn:
    return from_arrow(pa.array([], pa.string()))
