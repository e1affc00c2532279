"""JSON values that stay in their text, so a whole column converts without an object for each."""

from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray
lazy import msgspec

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int8, Int64, inverse_permutation
from tracekit.base.exact_json import UNUSUAL_NUMBER
from tracekit.history.canonical import json_text
from tracekit.inputs.parse.json.columns import Source, narrow
from tracekit.kernels.edn.forms import VALID_JSON
from tracekit.kernels.edn.values import OTHER
from tracekit.kernels.engine import kernels
from tracekit.kernels.json.json_values import ABSENT, NULL, REFUSED, STRING
from tracekit.trace.columns import matching, numbers_of

BULK_FROM = 1 << 20
"""Shorter files are parsed value by value, which is faster than loading the kernels."""
MAX_CELLS = 1 << 23
"""Objects are not split in bulk if their number times that of their different keys exceeds this."""


class JsonText:
    """A text with JSON in it.

    work: as for `kernels`.
    """

    def __init__(self, data: Any, work: int) -> None:
        self.data = data
        self.work = work
        self.kernel = kernels("json.json_values", work)
        self.source = Source(data, VALID_JSON, work, str)

    def objects(self, spans: Int64) -> Members | None:
        """Splits the objects in some byte ranges.

        Returns None if they have too many keys, or spell one in two ways.
        """
        rows = len(spans)
        room = 8
        known = -1
        while known < 0:
            room *= 2
            if room * rows > MAX_CELLS:
                return None
            keys = np.zeros((room + 1, 5), np.int64)
            good = np.empty(rows, np.bool_)
            kind = np.zeros((room, rows), np.int8)
            cells = np.empty((room, rows, 3), np.int64)
            known = self.kernel.members(
                self.data, self.source.words, spans, self.source.stack, keys, good, kind, cells
            )

        if not good.all():
            kind[:known, ~good] = ABSENT
        names = {
            msgspec.json.decode(self.data[start:end]): key
            for key, (start, end) in enumerate(keys[:known, :2].tolist())
        }
        return Members(self, names, good, kind[:known], cells) if len(names) == known else None

    def values(self, spans: Int64, listed: bool) -> tuple[Int64, Int8, Int64]:
        """Returns what the kernel `elements` finds."""
        room = len(spans) + (int((spans[:, 1] - spans[:, 0]).sum()) // 2 if listed else 0)
        counts = np.empty(len(spans), np.int64)
        kind = np.empty(room, np.int8)
        cells = np.empty((room, 3), np.int64)
        total = self.kernel.elements(
            self.data, spans, self.source.stack, int(listed), counts, kind, cells
        )
        return counts, kind[:total], cells[:total]


class Members(NamedTuple):
    """Objects that are split by key. names: the keys' numbers, in order of appearance.

    The rest is the kernel's.
    """

    text: JsonText
    names: dict[str, int]
    good: Bool
    kind: Int8
    cells: Int64

    def has(self, name: str) -> Bool:
        """Returns which objects have a key, even if its value is null."""
        if name not in self.names:
            return np.zeros(len(self.good), np.bool_)
        is_present: Bool = self.kind[self.names[name]] != ABSENT
        return is_present

    def column(self, name: str, rows: Int64 | None = None) -> Cells:
        """Returns the values of one key, in some rows or in all."""
        if name not in self.names:
            return Cells.of(
                self.text,
                np.zeros(len(self.good if rows is None else rows), np.int8),
                self.cells[0],
            )
        return Cells.of(self.text, self.kind[self.names[name]], self.cells[self.names[name]], rows)


class Cells(NamedTuple):
    """A column of valid JSON values.

    Attributes
    ----------
    present: which rows have a value other than null. The other arrays have an entry for each of
        those.
    kind, cells: as in kernels/json/json_values.py.
    """

    text: JsonText
    present: Bool
    kind: Int8
    cells: Int64

    @classmethod
    def of(cls, text: JsonText, kind: Int8, cells: Int64, rows: Int64 | None = None) -> Cells:
        """Takes some rows, or all, from the output of a kernel."""
        present = (kind if rows is None else kind[rows]) > NULL
        if rows is None and present.all():
            return cls(text, present, kind, cells[: len(kind)])
        rows = np.flatnonzero(present) if rows is None else rows[present]
        return cls(text, present, kind[rows], cells.take(rows, axis=0))

    @classmethod
    def in_strings(cls, strings: pa.StringArray, work: int) -> Cells | None:
        """Reads a value from each string that is not null.

        Returns None unless the kernel accepts them all.
        """
        _, offsets, data = strings.buffers()
        bounds = np.frombuffer(offsets, np.int32)[strings.offset :][: len(strings) + 1].astype(
            np.int64
        )
        text = JsonText(data.to_pybytes() if data else b"", work)
        _, kind, cells = text.values(np.stack([bounds[:-1], bounds[1:]], axis=1), listed=False)
        kind[numbers_of(strings.is_null())] = ABSENT
        return None if (kind == REFUSED).any() else cls.of(text, kind, cells)

    @property
    def kinds(self) -> set[int]:
        """The types of the values."""
        if len(self.kind) and (self.kind == self.kind[0]).all():
            return {int(self.kind[0])}
        return set(np.flatnonzero(np.bincount(self.kind)).tolist())

    @property
    def spans(self) -> Int64:
        """A copy of the values' byte ranges."""
        spans = np.empty((len(self.cells), 2), np.int64)
        # several times as fast as copying both at once
        spans[:, 0] = self.cells[:, 0]
        spans[:, 1] = self.cells[:, 1]
        return spans

    def spread(self, values: NDArray[Any]) -> NDArray[Any]:
        """Turns a number for each value into one for each row, which is 0 if it has no value."""
        if len(values) == len(self.present):
            return values
        spread = np.zeros(len(self.present), values.dtype)
        spread[self.present] = values
        return spread

    def array(self, values: NDArray[Any]) -> pa.Array:
        """Does the same with nulls."""
        return pa.array(
            self.spread(values), mask=None if len(values) == len(self.present) else ~self.present
        )

    def coded(
        self, texts: pa.Array, change: Callable[[pa.Array], pa.Array] | None = None
    ) -> pa.DictionaryArray:
        """Given a string for each value, returns one or null for each row.

        change: applied to the distinct strings.
        """
        encoded = texts.dictionary_encode()
        distinct = (change(encoded.dictionary) if change else encoded.dictionary).cast(pa.string())
        return pa.DictionaryArray.from_arrays(
            self.array(narrow(numbers_of(encoded.indices))), distinct, safe=False
        )

    def integers(self) -> NDArray[Any]:
        """Returns the numbers of integers or booleans, in as few bytes as possible."""
        return narrow(np.ascontiguousarray(self.cells[:, 2]))

    def floats(self) -> NDArray[np.float64]:
        """Converts numbers of any type."""
        return numbers_of(self.text.source.gather(self.spans).cast(pa.float64()))

    def strings(self) -> pa.DictionaryArray:
        """Converts strings, and spells any integers among them."""
        spans = self.spans
        is_string = self.kind == STRING
        spans[:, 0] += is_string
        spans[:, 1] -= is_string
        return self.coded(self.text.source.gather(spans), unescape)

    def texts(self) -> pa.StringArray:
        """Returns each row's JSON as it is written, or null."""
        texts = self.text.source.gather(self.spans).cast(pa.string())
        if len(texts) == len(self.present):
            return texts
        return texts.take(self.array(np.arange(len(texts))))

    def canonical(self, *, exact: bool = False) -> pa.DictionaryArray:
        """Converts values of any type to canonical JSON.

        exact: numbers keep their spelling.
        """
        spans = self.spans
        kind, texts = self.text.source._replace(exact=exact).canonical(spans)
        if len(texts) < len(kind):
            encoded = self.text.source.gather(spans[kind == OTHER]).dictionary_encode()
            write = exact_json.dumps if exact else json_text
            others = pa.array(map(write, _parse_all(encoded.dictionary)), pa.large_string())
            order = inverse_permutation(np.argsort(kind, kind="stable"))
            texts = pa.concat_arrays([texts, others.take(encoded.indices)]).take(order)
        return self.coded(texts)

    def elements(self) -> tuple[Int64, Cells]:
        """Splits lists. Returns how many elements each row has, and all the elements."""
        counts, kind, cells = self.text.values(self.spans, listed=True)
        return self.spread(counts), Cells.of(self.text, kind, cells)

    def of_kind(self, kind: int) -> Cells:
        """Keeps the values of one type."""
        is_kept = self.kind == kind
        return Cells(self.text, self.spread(is_kept), self.kind[is_kept], self.cells[is_kept])

    def at(self, rows: Int64, exists: Bool) -> Cells:
        """Returns the values in some rows, but none where `exists` is false.

        Those rows are not looked at.
        """
        present = exists.copy()
        present[exists] = self.present[rows[exists]]
        places = (np.cumsum(self.present) - 1)[rows[present]]
        return Cells(self.text, present, self.kind[places], self.cells.take(places, axis=0))

    def parsed(self) -> list[Any]:
        """Returns each row's value as a Python object, or None."""
        take = partial(next, iter(_parse_all(self.text.source.gather(self.spans))))
        return [take() if is_present else None for is_present in self.present.tolist()]


def _parse_all(texts: pa.Array) -> list[Any]:
    loads = exact_json.loads if matching(texts, UNUSUAL_NUMBER).any() else msgspec.json.decode
    values: list[Any] = loads(b"[%b]" % b",".join(texts.cast(pa.large_binary()).to_pylist()))
    return values


def unescape(texts: pa.Array) -> pa.Array:
    """Decodes the insides of strings. Two that differ may give the same."""
    data = texts.buffers()[2]
    if not data or b"\\" not in data.to_pybytes():
        return texts
    return pa.array(
        msgspec.json.decode(b'["%b"]' % b'","'.join(texts.cast(pa.large_binary()).to_pylist())),
        pa.string(),
    )
