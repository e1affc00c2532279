"""Turns a trace's spans back into a table with one row each.

The table is for merging, exporting, or reading with a mapping.
"""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.inputs.read.formats.tracing.attributes import PREFIX
from tracekit.order.spans import SpanKind, span_rows
from tracekit.trace.columns import numbers_of
from tracekit.trace.schema import FIELD
from tracekit.trace.trace import Trace
from tracekit.vocabulary.span import VOCABULARY

FIELDS = tuple(field.name for field in VOCABULARY.fields)
AT_END = ("span.status", "span.error", "span.duration_ns")


def cells(trace: Trace, name: str, rows: Int64, kind: pa.DataType | None = None) -> pa.Array:
    """Returns a column's values at some rows, optionally cast.

    Row -1 and a missing column give null.
    """
    column = trace.get(name)
    if column is None:
        return pa.nulls(len(rows), kind or pa.string())
    absent = rows < 0 if column.mask is None else (rows < 0) | ~column.mask[rows]
    values = pa.array(column.array[rows], mask=absent)
    values = values if column.texts is None else column.texts.take(values)
    return values if kind is None else values.cast(kind)


class SpanTable:
    """The spans of a trace. Each column is built on demand.

    Attributes
    ----------
    starts, ends: int64, shape (n,): the rows of each span's events. An end that is not recorded is
        -1.
    """

    def __init__(self, trace: Trace) -> None:
        self.trace = trace
        self.starts, self.ends = span_rows(trace)

    def __len__(self) -> int:
        return len(self.starts)

    def text(self, name: str) -> pa.Array:
        """Returns a field of the vocabulary, or another column of the trace, as strings."""
        return cells(self.trace, name, self.ends if name in AT_END else self.starts, pa.string())

    def times(self) -> tuple[pa.Array, pa.Array]:
        """Returns the starts and ends in ns."""
        start, end = (
            cells(self.trace, "time_ns", rows, pa.int64()) for rows in (self.starts, self.ends)
        )
        return start, end

    def lines(self) -> Int64:
        """Returns each span's line, or -1 if the file has no lines."""
        return numbers_of(cells(self.trace, "line", self.starts, pa.int64()).fill_null(-1))

    def kinds(self) -> Int64:
        """Returns each span's `SpanKind`."""
        place = pc.index_in(
            self.text("span.kind"), pa.array([kind.name.lower() for kind in SpanKind])
        )
        return numbers_of(place.fill_null(0)).astype(np.int64) + 1

    def failed(self) -> Int64:
        """Returns 1 for a failed span, 0 for a successful one, and -1 if it has no status."""
        place = pc.index_in(self.text("span.status"), pa.array(["ok", "error"]))
        return numbers_of(place.fill_null(-1)).astype(np.int64)

    def links(self) -> list[tuple[int, str, str]]:
        """Returns each link as its span's index, and the trace id and span id that it points to."""
        texts = self.text("span.links")
        owners = np.flatnonzero(numbers_of(texts.is_valid())).tolist()
        return [
            (owner, trace, span)
            for owner, links in zip(owners, texts.drop_null().to_pylist(), strict=True)
            for trace, _, span in (link.rpartition("-") for link in links.split())
        ]

    def attributes(self) -> dict[str, pa.Array]:
        """Returns the attributes under the names with which they were recorded."""
        names = [name for name in self.trace.columns if name not in FIELD and name not in FIELDS]
        return {name.removeprefix(PREFIX): cells(self.trace, name, self.starts) for name in names}
