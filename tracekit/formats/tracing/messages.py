"""Many messages of one type, in protobuf or as JSON, read a field at a time. No message becomes a Python object."""

from __future__ import annotations

import base64
import binascii
from collections.abc import Mapping
from contextlib import suppress
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin
from tracekit.formats.text import as_utf8
from tracekit.formats.tracing.json_records import loads
from tracekit.kernels.engine import kernels
from tracekit.kernels.fields import KEY, OWNER, START, STOP, name_hash
from tracekit.trace.columns import numbers_of


class Field(NamedTuple):
    """Its name in JSON and its number in protobuf; of an enumeration, the names of the values."""

    name: str
    number: int
    values: Mapping[str, int] = {}


class ProtobufMessages:
    """Messages that protobuf's library has checked. Columns have a row for each, null where the field is absent."""

    def __init__(self, data: bytes, starts: Int64, stops: Int64) -> None:
        self.data, self.starts, self.stops = data, starts, stops
        table = np.empty((4, int((stops - starts).sum()) // 2), np.int64)
        self.table = table[:, : kernels("fields", work=len(data)).protobuf_fields(data, starts, stops, table)]

    def __len__(self) -> int:
        return len(self.starts)

    def _find(self, field: Field) -> tuple[Int64, Int64, Int64]:
        rows = np.flatnonzero(self.table[KEY] == field.number)
        return self.table[OWNER][rows], self.table[START][rows], self.table[STOP][rows]

    def children(self, field: Field) -> tuple[Int64, ProtobufMessages]:
        """Which message owns each one in a single or repeated field, and these."""
        owners, starts, stops = self._find(field)
        return owners, ProtobufMessages(self.data, starts, stops)

    def texts(self, field: Field) -> pa.Array:
        """A field of text."""
        owners, starts, stops = self._find(field)
        return spread(_slices(self.data, starts, stops), owners, len(self))

    def integers(self, field: Field) -> pa.Array:
        """A field of numbers."""
        owners, values, _ = self._find(field)
        return spread(pa.array(values), owners, len(self))

    def ids(self, field: Field) -> pa.Array:
        """A field of bytes, in hexadecimal."""
        owners, starts, stops = self._find(field)
        digits, sizes = binascii.hexlify(_slices(self.data, starts, stops).buffers()[2]), 2 * (stops - starts)
        ends = np.cumsum(sizes)
        return spread(_slices(digits, ends - sizes, ends), owners, len(self))


class JsonMessages:
    """As `ProtobufMessages`, for JSON objects: some values (`rows`) in the table of all fields of a text."""

    def __init__(self, data: bytes, table: Int64, rows: Int64) -> None:
        self.data, self.table, self.bytes = data, table, np.frombuffer(data, np.uint8)
        self.starts, self.stops = table[START][rows], table[STOP][rows]
        self.place = np.full(table.shape[1] + 1, -1, np.int32)
        self.place[rows] = np.arange(len(rows))

    @classmethod
    def parse(cls, text: bytes) -> JsonMessages | None:
        """The elements of an array; None where its structure is broken. O(bytes)."""
        text = as_utf8(text)
        # Room for the worst case costs nothing: memory that is never written is never mapped.
        table = np.empty((4, len(text)), np.int64)
        found = kernels("fields", work=len(text)).json_fields(text, table, np.empty(len(text), np.int64))
        return None if found < 0 else cls(text, table[:, :found], np.flatnonzero(table[OWNER, :found] < 0)[1:])

    def __len__(self) -> int:
        return len(self.starts)

    def _find(self, field: Field, first: bytes) -> tuple[Int64, Int64]:
        """Owners and rows of the field's values that begin with one of some characters."""
        rows = np.flatnonzero(self.table[KEY] == name_hash(field.name.encode(), 0, len(field.name)))
        owners, wanted = self.place[self.table[OWNER][rows]], isin(np.arange(256), list(first))
        fits = (owners >= 0) & wanted[self.bytes[self.table[START][rows]]]
        return owners[fits].astype(np.int64), rows[fits]

    def children(self, field: Field) -> tuple[Int64, JsonMessages]:
        """Which object owns each one in a field, or in its array, and these."""
        owners, rows = self._find(field, b"{")
        return owners, JsonMessages(self.data, self.table, rows)

    def texts(self, field: Field) -> pa.Array:
        """Strings, and numbers as they are written."""
        owners, rows = self._find(field, b'"-0123456789')
        quoted = self.bytes[self.table[START][rows]] == ord('"')
        texts = _slices(self.data, self.table[START][rows] + quoted, self.table[STOP][rows] - quoted)
        if b"\\" in texts.buffers()[2].to_pybytes():
            escaped = pc.match_substring(texts, "\\")
            plain = [loads(f'"{text}"'.encode()) or text for text in texts.filter(escaped).to_pylist()]
            texts = pc.replace_with_mask(texts, escaped, pa.array(plain, pa.string()))
        return spread(texts, owners, len(self))

    def integers(self, field: Field) -> pa.Array:
        """Numbers, also in quotes or by their names; null for anything else."""
        texts = self.texts(field)
        if not field.values:
            with suppress(pa.ArrowInvalid):
                return texts.cast(pa.int64())
        coded = texts.dictionary_encode()
        numbers = [field.values.get(text, _integer(text)) for text in coded.dictionary.to_pylist()]
        return pa.array(numbers, pa.int64()).take(coded.indices)

    def ids(self, field: Field) -> pa.Array:
        """Ids in hexadecimal. Those in base64 have 8 or 16 bytes, so they end in padding."""
        texts = self.texts(field)
        if not numbers_of(pc.ends_with(texts, "=").fill_null(False)).any():
            return texts
        return pa.array([text and _hexadecimal(text) for text in texts.to_pylist()], pa.string())


Messages = ProtobufMessages | JsonMessages


def spread(values: pa.Array, owners: Int64, size: int) -> pa.Array:
    """A row for each of `size` owners, with its last value; null where it has none."""
    place = np.full(size, -1)
    place[owners] = np.arange(len(owners))
    return values if len(owners) == size and (place >= 0).all() else values.take(pa.array(place, mask=place < 0))


def _slices(data: bytes, starts: Int64, stops: Int64) -> pa.Array:
    """Ascending stretches of the data: they and the gaps between them are the strings of one array."""
    offsets = np.append(np.stack([starts, stops], axis=1), len(data)).astype(np.int32)
    every = pa.StringArray.from_buffers(len(offsets) - 1, pa.py_buffer(offsets), pa.py_buffer(data))
    return every.take(np.arange(0, len(every), 2))


def _integer(text: str) -> int | None:
    number = loads(text.encode())
    return int(number) if type(number) in (int, float) and number % 1 == 0 and -(2**63) <= number < 2**63 else None


def _hexadecimal(text: str) -> str:
    try:
        return base64.b64decode(text, validate=True).hex() if text.endswith("=") else text
    except ValueError:
        return text
