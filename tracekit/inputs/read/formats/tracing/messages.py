"""Reads many protobuf or JSON messages of one type, field by field, without an object for each."""

import binascii
from collections.abc import Mapping
from contextlib import suppress
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, concat, isin
from tracekit.inputs.open.text import valid_utf8
from tracekit.inputs.open.wrappers.otlp_values import hexadecimal
from tracekit.inputs.read.formats.tracing.json_records import loads
from tracekit.kernels.engine import kernels
from tracekit.kernels.json.fields import KEY, OWNER, START, STOP, name_hash
from tracekit.trace.columns import numbers_of


class Field(NamedTuple):
    """A field's name in JSON and its number in protobuf.

    For an enumeration, `values` has the numbers by name.
    """

    name: str
    number: int
    values: Mapping[str, int] = {}


class ProtobufMessages:
    """Messages that the protobuf library has validated.

    A column has a row per message, null if it is absent.
    """

    def __init__(self, data: bytes, starts: Int64, stops: Int64) -> None:
        self.data = data
        self.starts = starts
        self.stops = stops
        table = np.empty((4, int((stops - starts).sum()) // 2), np.int64)
        self.table = table[
            :, : kernels("json.fields", work=len(data)).protobuf_fields(data, starts, stops, table)
        ]

    def __len__(self) -> int:
        return len(self.starts)

    def _find(self, field: Field) -> tuple[Int64, Int64, Int64]:
        rows = np.flatnonzero(self.table[KEY] == field.number)
        return self.table[OWNER][rows], self.table[START][rows], self.table[STOP][rows]

    def children(self, field: Field) -> tuple[Int64, ProtobufMessages]:
        """Returns the messages in a single or repeated field, and the index of each one's owner."""
        owners, starts, stops = self._find(field)
        return owners, ProtobufMessages(self.data, starts, stops)

    def texts(self, field: Field) -> pa.Array:
        """Returns a string field."""
        owners, starts, stops = self._find(field)
        return spread(_slices(self.data, starts, stops), owners, len(self))

    def integers(self, field: Field) -> pa.Array:
        """Returns an integer field."""
        owners, values, _ = self._find(field)
        return spread(pa.array(values), owners, len(self))

    def ids(self, field: Field) -> pa.Array:
        """Returns a bytes field in hexadecimal."""
        owners, starts, stops = self._find(field)
        digits = binascii.hexlify(_slices(self.data, starts, stops).buffers()[2])
        sizes = 2 * (stops - starts)
        ends = np.cumsum(sizes)
        return spread(_slices(digits, ends - sizes, ends), owners, len(self))


class JsonMessages:
    """The same interface for JSON objects.

    They are the given `rows` of a table of all fields in the text.
    """

    def __init__(self, data: bytes, table: Int64, rows: Int64) -> None:
        self.data = data
        self.table = table
        self.bytes = np.frombuffer(data, np.uint8)
        self.starts = table[START][rows]
        self.stops = table[STOP][rows]
        self.place = np.full(table.shape[1] + 1, -1, np.int32)
        self.place[rows] = np.arange(len(rows))

    @classmethod
    def parse(cls, text: bytes) -> JsonMessages | None:
        """Returns the elements of an array, or None if its structure is broken. O(bytes)."""
        text = valid_utf8(text)
        # Allocating for the worst case is free, because pages that are never written are never
        # mapped.
        table = np.empty((4, len(text)), np.int64)
        field_count = kernels("json.fields", work=len(text)).json_fields(
            text, table, np.empty(len(text), np.int64)
        )
        if field_count < 0:
            return None
        return cls(text, table[:, :field_count], np.flatnonzero(table[OWNER, :field_count] < 0)[1:])

    def __len__(self) -> int:
        return len(self.starts)

    def _find(self, field: Field, first: bytes) -> tuple[Int64, Int64]:
        """Returns the owners and rows of the field's values that start in a given way.

        They must start with one of the characters in `first`.
        """
        rows = np.flatnonzero(self.table[KEY] == name_hash(field.name.encode(), 0, len(field.name)))
        owners = self.place[self.table[OWNER][rows]]
        wanted = isin(np.arange(256), list(first))
        fits = (owners >= 0) & wanted[self.bytes[self.table[START][rows]]]
        return owners[fits].astype(np.int64), rows[fits]

    def children(self, field: Field) -> tuple[Int64, JsonMessages]:
        """Returns the objects in a field or in its array, and the index of each one's owner."""
        owners, rows = self._find(field, b"{")
        return owners, JsonMessages(self.data, self.table, rows)

    def texts(self, field: Field) -> pa.Array:
        """Returns strings, and numbers as they are written."""
        owners, rows = self._find(field, b'"-0123456789')
        quoted = self.bytes[self.table[START][rows]] == ord('"')
        texts = _slices(
            self.data, self.table[START][rows] + quoted, self.table[STOP][rows] - quoted
        )
        if b"\\" in texts.buffers()[2].to_pybytes():
            escaped = pc.match_substring(texts, "\\")
            plain = [
                loads(f'"{text}"'.encode()) or text for text in texts.filter(escaped).to_pylist()
            ]
            texts = pc.replace_with_mask(texts, escaped, pa.array(plain, pa.string()))
        return spread(texts, owners, len(self))

    def integers(self, field: Field) -> pa.Array:
        """Returns numbers, which may be quoted or given by name. Anything else is null."""
        texts = self.texts(field)
        if not field.values:
            with suppress(pa.ArrowInvalid):
                return texts.cast(pa.int64())
        coded = texts.dictionary_encode()
        numbers = [field.values.get(text, _integer(text)) for text in coded.dictionary.to_pylist()]
        return pa.array(numbers, pa.int64()).take(coded.indices)

    def ids(self, field: Field) -> pa.Array:
        """Returns ids in hexadecimal.

        Ids have 8 or 16 bytes, so those in base64 can be recognized by their padding.
        """
        texts = self.texts(field)
        if not numbers_of(pc.ends_with(texts, "=").fill_null(False)).any():
            return texts
        return pa.array([text and hexadecimal(text) for text in texts.to_pylist()], pa.string())


Messages = ProtobufMessages | JsonMessages


def spread(values: pa.Array, owners: Int64, size: int) -> pa.Array:
    """Returns the last value of each of `size` owners, or null if it has none."""
    if np.array_equal(owners, np.arange(size)):
        return values
    return pc.scatter(values, owners, max_index=size - 1)


def _slices(data: bytes, starts: Int64, stops: Int64) -> pa.Array:
    """Returns ascending ranges of the data as strings.

    They and the gaps between them form one array.
    """
    offsets = concat(np.stack([starts, stops], axis=1), len(data)).astype(np.int32)
    every = pa.StringArray.from_buffers(len(offsets) - 1, pa.py_buffer(offsets), pa.py_buffer(data))
    return every.take(np.arange(0, len(every), 2))


def _integer(text: str) -> int | None:
    number = loads(text.encode())
    if type(number) in (int, float) and number % 1 == 0 and -(2**63) <= number < 2**63:
        return int(number)
    return None
