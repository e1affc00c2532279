"""The spans of a trace as a table again, one row each: to merge files, to export them, or for a mapping to read."""

from __future__ import annotations

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.formats.tracing.attributes import PREFIX
from tracekit.order.spans import SpanKind, span_rows
from tracekit.trace.columns import numbers_of
from tracekit.trace.schema import FIELD
from tracekit.trace.trace import Trace
from tracekit.vocabulary.span import VOCABULARY

FIELDS = tuple(field.name for field in VOCABULARY.fields)
AT_END = ("span.status", "span.error", "span.duration_ns")


def cells(trace: Trace, name: str, rows: Int64, kind: pa.DataType | None = None) -> pa.Array:
    """A column at some rows, perhaps cast to a type; null for row -1, and where the trace has no such column."""
    column = trace.get(name)
    if column is None:
        return pa.nulls(len(rows), kind or pa.string())
    absent = rows < 0 if column.valid is None else (rows < 0) | ~column.valid[rows]
    values = pa.array(column.values[rows], mask=absent)
    values = values if column.texts is None else column.texts.take(values)
    return values if kind is None else values.cast(kind)


class SpanTable:
    """Each column is made when it is asked for.

    Attributes
    ----------
    starts, ends: int64, shape (n,): the rows of each span's events; ends: -1 where none is recorded.
    """

    def __init__(self, trace: Trace) -> None:
        self.trace = trace
        self.starts, self.ends = span_rows(trace)

    def __len__(self) -> int:
        return len(self.starts)

    def text(self, name: str) -> pa.Array:
        """A field of the vocabulary, or another column of the trace, as text."""
        return cells(self.trace, name, self.ends if name in AT_END else self.starts, pa.string())

    def times(self) -> tuple[pa.Array, pa.Array]:
        """Starts and ends in ns."""
        start, end = (cells(self.trace, "time_ns", rows, pa.int64()) for rows in (self.starts, self.ends))
        return start, end

    def lines(self) -> Int64:
        """Where each stands in its file; -1 in a file without lines."""
        return numbers_of(cells(self.trace, "line", self.starts, pa.int64()).fill_null(-1))

    def kinds(self) -> Int64:
        """`SpanKind` of each."""
        place = pc.index_in(self.text("span.kind"), pa.array([kind.name.lower() for kind in SpanKind]))
        return numbers_of(place.fill_null(0)).astype(np.int64) + 1

    def failed(self) -> Int64:
        """1 yes, 0 no, -1 not recorded."""
        place = pc.index_in(self.text("span.status"), pa.array(["ok", "error"]))
        return numbers_of(place.fill_null(-1)).astype(np.int64)

    def links(self) -> list[tuple[int, str, str]]:
        """Each link as its span's number, and the trace id and span id that it names."""
        texts = self.text("span.links")
        owners = np.flatnonzero(numbers_of(texts.is_valid())).tolist()
        return [
            (owner, trace, span)
            for owner, links in zip(owners, texts.drop_null().to_pylist(), strict=True)
            for trace, _, span in (link.rpartition("-") for link in links.split())
        ]

    def attributes(self) -> dict[str, pa.Array]:
        """By the names that they were recorded with."""
        names = [name for name in self.trace.columns if name not in FIELD and name not in FIELDS]
        return {name.removeprefix(PREFIX): cells(self.trace, name, self.starts) for name in names}
