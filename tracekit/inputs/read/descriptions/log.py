"""The lines of one log, and the operations on their rows that all later steps share."""

from collections.abc import Sequence
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, combine_codes, order_by, ordinals
from tracekit.base.immutable import immutable
from tracekit.base.words import clean, shorten
from tracekit.english.headers import shorten_line
from tracekit.errors import TracekitError
from tracekit.inputs.parse.values import Values, with_strings
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.records.finding import read_json_records
from tracekit.inputs.read.tables.header import Header
from tracekit.inputs.read.tables.records import SAMPLE, RecordTable, describe_filled
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.provenance.accounts import Shape


@immutable
class DescribedLog:
    """The lines of a file that are not blank. A row is a position among them.

    Attributes
    ----------
    name: what messages call the file.
    numbers: the line number of each row.
    writers: the process of each row unless it names another: the file, or a container in it.
    source: the text of each row, or a table that writes its rows as JSON if they are needed.
    records: the cells of the rows, if they are a table or a template may select by them.
    header: the row that looks like a table's header, even if none of its columns is used.
    """

    name: str
    numbers: Int64
    source: pa.Array | LogTable
    writers: Values
    scope: ChunkScope
    records: RecordTable | None = None
    header: Header | None = None

    def __len__(self) -> int:
        return len(self.numbers)

    @property
    def has_lines(self) -> bool:
        """Whether the rows were written as text."""
        return not isinstance(self.source, LogTable)

    @cached_property
    def texts(self) -> pa.Array:
        """The text of each row."""
        return self.source.texts if isinstance(self.source, LogTable) else self.source

    def texts_at(self, rows: Int64) -> pa.Array:
        """Returns the texts of some rows."""
        if len(rows) == len(self) and (np.diff(rows) > 0).all():
            return self.texts
        if isinstance(self.source, LogTable) and "texts" not in vars(self):
            return self.source.texts_at(rows)
        return self.texts.take(rows)

    def place(self, row: int) -> str:
        """Returns ``file:line``."""
        return f"{self.name}:{self.numbers[row]}"

    def text(self, row: int) -> str:
        """Returns a line, shortened for a message."""
        return shorten(self._start_of(row), 200)

    def shape(self, row: int, count: int, likeness: float = 0.0) -> Shape:
        """Returns the shape of `count` unmatched lines, given the first."""
        quote = shorten_line(self._start_of(row), 200)
        return Shape(self.text(row), self.place(row), count, likeness=likeness, quote=quote)

    def _start_of(self, row: int) -> str:
        return " ".join(self.texts_at(np.array([row]))[0].as_py()[:1000].split())

    def misfit(self, row: int, summary: str, at: str, help: str) -> TracekitError:
        """Returns error TK213 for a line that contradicts its meaning."""
        found = clean(f"{self.place(row)}  {self.text(row)}")
        return TracekitError("TK213", clean(summary), at=at, found=found, help=help)

    def lacking(self, rows: Int64, summary: str, at: str, help: str) -> TracekitError:
        """Returns error TK213 for rows that lack a field. Of records, it lists the filled columns."""
        if self.records is not None:
            filled = self.records.list_filled(rows)
        else:
            first = self.texts_at(rows[:SAMPLE])
            filled = read_json_records(first, ()).list_filled(np.arange(len(first)))
        if filled:
            help = f"{help}\n{describe_filled(filled)}"
        return self.misfit(rows[0], summary, at, help)

    def carry_down(self, values: Values) -> Values:
        """Fills each row without a value from the nearest row above it that has the same writer."""
        origins = latest(values.present, self.writers.codes)
        has_origin = origins >= 0
        if self.scope.is_chunked and has_origin.any():
            origin_lines = np.where(has_origin, self.numbers[origins], self.numbers)
            self.scope.needs.append((self.numbers, origin_lines))
            with_value = self.numbers[values.present & (self.numbers < self.scope.own.stop)]
            self.scope.keep += with_value[-1:].tolist()
        return values.take(origins).only(has_origin)


def latest(chosen: Bool, groups: NDArray[Any]) -> Int64:
    """Returns for each row the last chosen row of its group so far, or -1."""
    order = order_by(groups)
    last = np.maximum.accumulate(np.where(chosen[order], np.arange(len(order)), -1))
    is_same_group = (last >= 0) & (groups[order[last]] == groups[order])
    origins = np.empty(len(order), np.int64)
    origins[order] = np.where(is_same_group, order[last], -1)
    return origins


def count_within(*keys: NDArray[Any]) -> Int64:
    """Numbers the rows that agree in all keys, from 1."""
    return ordinals(combine_codes(*keys)) + 1


def scatter(parts: Sequence[tuple[Int64, Values]], size: int) -> Values:
    """Builds a column from parts that each fill some of its rows.

    Equal strings may get different codes.
    """
    parts = [(rows, values) for rows, values in parts if len(values.distinct)]
    codes = np.full(size, -1, np.int32)
    offset = 0
    for rows, values in parts:
        codes[rows] = np.where(values.present, values.codes + offset, -1)
        offset += len(values.distinct)
    types = {getattr(values.distinct, "type", None) for _, values in parts}
    if len(types) == 1 and None not in types:
        return Values(codes, pa.concat_arrays([values.distinct for _, values in parts]))
    return Values.of(codes, [item for _, values in parts for item in values.items])


def deduplicate(values: Values) -> Values:
    """Gives equal strings the same code."""
    return values if values.unique or not values.is_text else with_strings(values, values.distinct)
