"""The columns of a trace: arrays with a mask for absent values. Strings are dictionary-encoded.

Columns are built from Arrow batches, one batch at a time, into arrays that are allocated once.
"""

import threading
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin
from tracekit.base.arrow_functions import call_function, cast, from_integers, match_regex
from tracekit.base.packed import Packed, in_runs, indices, read_only
from tracekit.base.threads import parallel_map, slices

PADDED = r"^[\s\xa0]|[\s\xa0]$"
"""Finds a space around a string."""


@dataclass(frozen=True, eq=False)
class Column:
    """A column with at most one value per row.

    Attributes
    ----------
    stored_values, stored_valid: `array` and `mask`, which may be packed (see `pack`).
    texts: the distinct strings that the codes refer to, as an Arrow array. None for numbers.

    The arrays are read-only, because results that were derived from them are cached. Reading a
    packed one takes O(n), unless the caller still holds it.
    """

    stored_values: NDArray[Any] | Packed
    stored_valid: Bool | Packed | None = None
    texts: pa.StringArray | None = None

    def __len__(self) -> int:
        return len(self.stored_values)

    @property
    def dtype(self) -> np.dtype[Any]:
        """The type of `array`."""
        return self.stored_values.dtype

    @property
    def filled(self) -> Bool:
        """Which rows have a value, shape (n,)."""
        stored = self.stored_valid
        return read_only(np.ones(len(self), np.bool_) if stored is None else stored)

    @property
    def mask(self) -> Bool | None:
        """`filled`, or None if every row is filled."""
        return None if self.stored_valid is None else read_only(self.stored_valid)

    @property
    def array(self) -> NDArray[Any]:
        """The values, shape (n,), of type int64, float64 or bool.

        It is int32 for the codes of strings, and for the entries of vector clocks that fit. A value
        is meaningless where `filled` is false; a code is -1 there.
        """
        return read_only(self.stored_values)

    def has(self, rows: Int64) -> Bool:
        """Returns which of the given rows have a value."""
        return np.ones(len(rows), np.bool_) if self.stored_valid is None else self.filled[rows]

    def gather(self, rows: Int64, kind: type[Any]) -> NDArray[Any]:
        """Returns the numbers in the given rows, with -1 where there is none.

        They must fit the type `kind`.
        """
        stored = self.stored_values
        values = stored.unwidened() if isinstance(stored, Packed) else stored
        if self.stored_valid is None:
            taken: NDArray[Any] = values.take(rows).astype(kind, copy=False)
            return taken
        # Usually few.
        numbers = np.full(len(rows), -1, kind)
        at = np.flatnonzero(self.filled.take(rows))
        numbers[at] = values.take(rows.take(at))
        return numbers

    def magnitude(self) -> float:
        """Returns an upper bound on the absolute values."""
        stored = self.stored_values
        cells = stored.cells if isinstance(stored, Packed) else stored
        return max(float(cells.max(initial=0)), -float(cells.min(initial=0)))

    def at(self, row: int) -> str | int | float | bool | None:
        """Returns a row's value, or None."""
        if self.stored_valid is not None and not self.stored_valid[row]:
            return None
        value = self.stored_values[row]
        if self.texts is not None:
            return str(self.texts[int(value)].as_py())
        return value.item()  # type: ignore[no-any-return]

    def differs(self, first: NDArray[Any], second: NDArray[Any]) -> Bool:
        """Returns which pairs of rows both have a value, and a different one. NaN equals itself."""
        values = self.array
        valid = self.mask
        here = values[first]
        there = values[second]
        differ: Bool = here != there
        if values.dtype.kind == "f":
            differ &= ~(np.isnan(here) & np.isnan(there))
        return differ if valid is None else differ & valid[first] & valid[second]

    def code(self, text: str) -> int:
        """Returns the code of a string, or -1 if no row has it."""
        assert self.texts is not None, "only text has codes"
        if len(self.texts) > 1000:  # in a log, every row may have a different string
            return int(self.texts.index(text).as_py())
        texts = self.texts.to_pylist()
        return texts.index(text) if text in texts else -1

    def among(self, texts: Iterable[str]) -> Bool:
        """Returns which rows have one of some strings."""
        if self.texts is None:
            return np.zeros(len(self), np.bool_)
        return self.filled & isin(self.array, [self.code(text) for text in texts])

    def compacted(self, few: int = 0) -> Column:
        """Drops the strings that no row uses, unless there are at most `few` strings."""
        if self.texts is None or len(self.texts) <= few:
            return self
        used, codes = factorize(concat(np.int32(-1), np.where(self.filled, self.array, -1)))
        return Column(
            (codes[1:] - 1).astype(np.int32), self.stored_valid, self.texts.take(used[1:])
        )

    def text(self, code: int) -> str:
        """Returns the string for a code."""
        assert self.texts is not None, "only text has codes"
        return str(self.texts[int(code)].as_py())

    def take(self, rows: NDArray[Any] | slice) -> Column:
        """Returns the given rows, in the given order.

        Codes keep their meaning. A slice is not copied.
        """
        valid = None if self.stored_valid is None else _take(self.filled, rows)
        return Column(_take(self.array, rows), valid, self.texts)

    def to_arrow(self) -> pa.Array:
        """Returns the column as an Arrow array. Strings are dictionary-encoded."""
        if self.texts is not None:
            codes = from_integers(self.array.astype(np.int32), self.mask)
            return pa.DictionaryArray.from_arrays(codes, self.texts)
        if self.dtype.kind == "i":
            return from_integers(self.array, self.mask)
        return pa.array(self.array, mask=None if self.mask is None else ~self.mask)


@dataclass(frozen=True, eq=False)
class ListColumn:
    """A column with a list per row. Row i holds ``items[bounds[i]:bounds[i + 1]]``.

    Attributes
    ----------
    stored_offsets, stored_valid: `bounds` and `mask`, which may be packed as in `Column`.
    items: the members of all lists, concatenated. If the members are structs, a column for each
        field.
    """

    stored_offsets: Int64 | Packed
    items: Column | Mapping[str, Column]
    stored_valid: Bool | Packed | None = None

    def __len__(self) -> int:
        return len(self.stored_offsets) - 1

    @property
    def filled(self) -> Bool:
        """Which rows have a list, even an empty one, shape (n,)."""
        stored = self.stored_valid
        return read_only(np.ones(len(self), np.bool_) if stored is None else stored)

    @property
    def mask(self) -> Bool | None:
        """`filled`, or None if every row is filled."""
        return None if self.stored_valid is None else read_only(self.stored_valid)

    @property
    def bounds(self) -> Int64:
        """Where each row starts in `items`, and where the last one ends: int64, shape (n + 1,)."""
        return read_only(self.stored_offsets)

    def at(self, row: int) -> list[Any] | None:
        """Returns a row's list, or None."""
        if self.stored_valid is not None and not self.stored_valid[row]:
            return None
        span = range(int(self.stored_offsets[row]), int(self.stored_offsets[row + 1]))
        if isinstance(self.items, Column):
            return [self.items.at(i) for i in span]
        return [{name: column.at(i) for name, column in self.items.items()} for i in span]

    def differs(self, first: NDArray[Any], second: NDArray[Any]) -> Bool:
        """Returns which pairs of rows both have a list, and a different one. O(members)."""
        offsets = self.bounds
        valid = self.mask
        sizes = offsets[first + 1] - offsets[first]
        differ: Bool = sizes != offsets[second + 1] - offsets[second]
        columns = [self.items] if isinstance(self.items, Column) else list(self.items.values())
        same = np.flatnonzero(~differ & (sizes > 0))
        for column in columns:  # Most lists differ in their first members.
            unlike = column.differs(offsets[first[same]], offsets[second[same]])
            differ[same[unlike]] = True
            same = same[~unlike]

        owner = np.repeat(same, sizes[same])
        place = np.arange(len(owner)) - np.repeat(np.cumsum(sizes[same]) - sizes[same], sizes[same])
        here = offsets[first[owner]] + place
        there = offsets[second[owner]] + place
        for column in columns:
            one_lacks = column.filled[here] != column.filled[there]
            differ[owner[one_lacks | column.differs(here, there)]] = True
        return differ if valid is None else differ & valid[first] & valid[second]

    def compacted(self, few: int = 0) -> ListColumn:
        """Does what `Column.compacted` does, for the members."""
        if isinstance(self.items, Column):
            return replace(self, items=self.items.compacted(few))
        return replace(self, items={name: one.compacted(few) for name, one in self.items.items()})

    def take(self, rows: NDArray[Any] | slice) -> ListColumn:
        """Returns the given rows, in the given order.

        The items of a slice are not copied.
        """
        starts = self.bounds
        members: Int64 | slice
        if isinstance(rows, slice):
            first, end, _ = rows.indices(len(self))
            offsets = starts[first : end + 1] - starts[first]
            members = slice(starts[first], starts[end])
        else:
            rows = np.flatnonzero(rows) if rows.dtype == np.bool_ else rows
            lengths = starts[rows + 1] - starts[rows]
            offsets = np.zeros(len(rows) + 1, np.int64)
            np.cumsum(lengths, out=offsets[1:])
            members = np.repeat(starts[rows] - offsets[:-1], lengths)
            members += np.arange(offsets[-1])

        items: Column | dict[str, Column]
        if isinstance(self.items, Column):
            items = self.items.take(members)
        else:
            items = {name: column.take(members) for name, column in self.items.items()}
        return ListColumn(offsets, items, None if self.stored_valid is None else self.filled[rows])

    def to_arrow(self) -> pa.Array:
        """Returns the column as an Arrow list array."""
        if isinstance(self.items, Column):
            items = self.items.to_arrow()
            items = items.dictionary_decode() if isinstance(items, pa.DictionaryArray) else items
            items = items.cast(pa.int64()) if pa.types.is_int32(items.type) else items
        else:
            members = {name: column.to_arrow() for name, column in self.items.items()}
            decoded = [
                m.dictionary_decode() if isinstance(m, pa.DictionaryArray) else m
                for m in members.values()
            ]
            items = pa.StructArray.from_arrays(decoded, names=list(members))
        mask = None if self.mask is None else pa.array(~self.mask)
        return pa.ListArray.from_arrays(pa.array(self.bounds.astype(np.int32)), items, mask=mask)


AnyColumn = Column | ListColumn


def pack(column: AnyColumn, narrow: bool) -> AnyColumn:
    """Returns an equal column that stores only the rows with a value, if they are few. O(n).

    narrow: otherwise store its integers or codes in the narrowest type.
    """
    valid = column.mask
    length = len(column)
    rows = None if valid is None else indices(valid)
    if rows is None:
        if isinstance(column, ListColumn) or not narrow:
            return column
        values = column.array
        cells = Packed(length, values.dtype, values, None)
        return Column(cells, valid, column.texts) if cells.cells.nbytes < values.nbytes else column
    present = Packed(length, np.dtype(np.bool_), np.broadcast_to(True, len(rows)), rows)
    if isinstance(column, ListColumn):
        return ListColumn(in_runs(column.bounds), column.items, present)
    fill = 0 if column.texts is None else -1
    return Column(
        Packed(length, column.dtype, column.array[rows], rows, fill), present, column.texts
    )


class ColumnReader:
    """Collects an Arrow column's batches into a `Column` or `ListColumn`, copying each batch once.

    Parameters
    ----------
    kind: the column's Arrow type.
    rows: the total number of rows in all batches.
    members: for lists, an upper bound on the total number of members. If None, they are collected
        in chunks.
    narrow: store integer members in 32 bits if they fit. Vector clocks take up most of a trace.
    """

    def __init__(
        self, kind: pa.DataType, rows: int, members: int | None = None, narrow: bool = False
    ) -> None:
        self.kind = kind
        self.rows = rows
        self.next = (0, 0)
        self.lock = threading.Lock()
        self.valid: Bool | None = None
        self.text = is_text(kind)
        self.lists: list[tuple[slice, slice, pa.Array | None]] = []
        """For each batch of lists: its rows, the room for its members, and the members unless they
        are in `values`."""
        self.dictionaries: list[tuple[slice, pa.StringArray]] = []
        self.encoded_here = True
        self.offsets: Int64 | None = None
        self.values: NDArray[Any] | None = None
        if is_list(kind):
            self.offsets = np.zeros(rows + 1, np.int64)
            if members is not None and pa.types.is_integer(kind.value_type):
                self.values = np.empty(members, np.int32 if narrow else np.int64)
        else:
            self.values = np.empty(rows, np.int32 if self.text else _number_type(kind))

    def add(self, batch: pa.Array) -> None:
        """Adds the next batch."""
        self.next = self.put(batch, *self.next)

    def put(self, batch: pa.Array, row: int, member: int) -> tuple[int, int]:
        """Stores a batch from a row on, and returns where the next one goes.

        Threads may put batches in any order.

        member: where the members of lists go. `finish` closes any gaps between batches.
        """
        rows = slice(row, row + len(batch))
        if self.text:
            self._put_texts(batch, rows)
            return rows.stop, member
        if batch.null_count:
            with self.lock:
                if self.valid is None:
                    self.valid = np.ones(self.rows, np.bool_)
            self.valid[rows] = _mask(batch)
        if self.offsets is not None:
            return rows.stop, self._put_lists(batch, rows, member)
        assert self.values is not None
        self.values[rows] = numbers_of(batch)
        return rows.stop, member

    def _put_texts(self, batch: pa.Array, rows: slice) -> None:
        """Stores codes into the batch's own dictionary, which usually equals the previous one."""
        assert self.values is not None
        if isinstance(batch, pa.DictionaryArray):
            encoded = batch
        else:
            encoded = call_function("dictionary_encode", [batch])
        self.values[rows] = _fill_nulls(encoded.indices, -1)
        texts = encoded.dictionary
        texts = cast(texts, pa.string())
        with self.lock:
            self.encoded_here &= encoded is not batch
            # Within a row group, Parquet's reader extends the dictionary, so the longer one serves
            # both batches.
            if self.dictionaries:
                above, shorter = self.dictionaries[-1]
                if above.stop == rows.start and texts.slice(0, len(shorter)).equals(shorter):
                    rows = slice(self.dictionaries.pop()[0].start, rows.stop)
            self.dictionaries.append((rows, texts))

    def _put_lists(self, batch: pa.Array, rows: slice, member: int) -> int:
        assert self.offsets is not None
        ends = self.offsets[1:][rows]
        np.cumsum(_fill_nulls(call_function("list_value_length", [batch]), 0), out=ends)
        ends += member
        flat = call_function("list_flatten", [batch])
        room = slice(member, member + len(flat))
        if self.values is not None and not flat.null_count:
            numbers = numbers_of(flat)
            if self.values.dtype == np.int64 or _fit_int32(numbers):
                if room.stop > len(self.values):
                    raise pa.ArrowInvalid("a column has more values than the file declares")
                self.values[room] = numbers
                flat = None
        self.lists.append((rows, room, flat))
        return int(room.stop)

    def finish(self) -> AnyColumn:
        """Returns the whole column."""
        if self.offsets is not None:
            return self._finish_lists(self.offsets)
        assert self.values is not None
        if not self.text:
            return Column(self.values, self.valid)
        dictionaries = [
            (rows.start, texts) for rows, texts in sorted(self.dictionaries, key=_first_row)
        ]
        texts = _merge_dictionaries(self.values, dictionaries)
        is_clean = (self.encoded_here or len(self.dictionaries) > 1) and not texts.null_count
        return _text_column(
            *((self.values, texts) if is_clean else _without_null_text(self.values, texts))
        )

    def _finish_lists(self, offsets: Int64) -> ListColumn:
        batches = sorted(self.lists, key=_first_row)
        chunks = [flat for _, _, flat in batches if flat is not None]
        values = self.values
        valid = None
        used = 0
        if values is not None and not all(_fit_int32(numbers_of(flat)) for flat in chunks):
            values = values.astype(np.int64, copy=False)
        if values is not None and any(flat.null_count for flat in chunks):
            valid = np.ones(len(values), np.bool_)
        for rows, room, flat in batches:
            target = slice(used, used + room.stop - room.start)
            used = target.stop
            if target != room:
                offsets[1:][rows] -= room.start - target.start
            if values is not None and (flat is not None or target != room):
                values[target] = values[room] if flat is None else numbers_of(flat)
            if valid is not None and flat is not None and flat.null_count:
                valid[target] = _mask(flat)

        if values is not None:
            return ListColumn(
                offsets, Column(values[:used], None if valid is None else valid[:used]), self.valid
            )
        members = pa.chunked_array(chunks, type=None if chunks else self.kind.value_type)
        return ListColumn(offsets, _members(members), self.valid)


def _first_row(batch: tuple[Any, ...]) -> int:
    return int(batch[0].start)


def _members(members: pa.ChunkedArray) -> Column | dict[str, Column]:
    if pa.types.is_struct(members.type):
        fields = [members.type.field(i).name for i in range(members.type.num_fields)]
        return {
            name: from_scalars(member)
            for name, member in zip(fields, members.flatten(), strict=True)
        }
    return from_scalars(members)


def _take(values: NDArray[Any], rows: NDArray[Any] | slice) -> NDArray[Any]:
    """Does what indexing does. `take` is faster where it applies."""
    if isinstance(rows, np.ndarray) and rows.dtype == np.intp:
        taken: NDArray[Any] = values.take(rows)
        return taken
    return values[rows]


def concatenate_alike(columns: Sequence[Column]) -> Column:
    """Concatenates columns of one type. O(n)."""
    values = np.concatenate([column.array for column in columns])
    is_full = all(column.stored_valid is None for column in columns)
    valid = None if is_full else np.concatenate([column.filled for column in columns])
    valid = None if valid is None or valid.all() else valid
    texts = columns[0].texts
    if texts is not None and not all(texts.equals(column.texts) for column in columns[1:]):
        starts = accumulate(map(len, columns), initial=0)
        texts = _merge_dictionaries(
            values, [(at, column.texts) for at, column in zip(starts, columns, strict=False)]
        )
    return Column(values, valid, texts)


def _merge_dictionaries(
    codes: NDArray[np.int32], dictionaries: list[tuple[int, pa.StringArray]]
) -> pa.Array:
    """Returns one dictionary, and rewrites the codes to refer to it.

    Each given dictionary applies from its row on.
    """
    if len(dictionaries) < 2:
        return dictionaries[0][1] if dictionaries else pa.array([], pa.string())
    pieces = pa.chunked_array(
        [
            pa.DictionaryArray.from_arrays(
                from_integers(np.arange(len(texts), dtype=np.int32)), texts
            )
            for _, texts in dictionaries
        ]
    )
    unified = pieces.unify_dictionaries().chunks
    ends = [start for start, _ in dictionaries[1:]] + [len(codes)]
    for (start, _), end, piece in zip(dictionaries, ends, unified, strict=True):
        codes[start:end] = concat(_fill_nulls(piece.indices, -1), np.int32(-1))[codes[start:end]]
    return unified[0].dictionary


def _without_null_text(
    codes: NDArray[np.int32], texts: pa.Array
) -> tuple[NDArray[np.int32], pa.Array]:
    """Encodes the strings again if the dictionary contains a null or a duplicate."""
    if texts.null_count or len(call_function("unique", [texts])) != len(texts):
        again = pa.DictionaryArray.from_arrays(pa.array(codes, mask=codes < 0), texts).cast(
            pa.string()
        )
        again = again.dictionary_encode()
        codes = _fill_nulls(again.indices, -1).astype(np.int32)
        texts = again.dictionary
    return codes, texts


def _text_column(codes: NDArray[np.int32], texts: pa.Array) -> Column:
    present = codes >= 0
    return Column(codes, None if present.all() else present, texts)


def _number_type(kind: pa.DataType) -> type[Any]:
    if pa.types.is_floating(kind):
        return np.float64
    if pa.types.is_boolean(kind):
        return np.bool_
    return np.int64


def numbers_of(array: pa.Array) -> NDArray[Any]:
    """Returns an Arrow array of numbers as a NumPy array. The values at nulls are meaningless."""
    if pa.types.is_timestamp(array.type) or pa.types.is_duration(array.type):
        array = array.cast(pa.int64())
    if pa.types.is_boolean(array.type):
        return _bits(array, 1)
    if pa.types.is_float16(array.type):
        array = array.cast(pa.float64())
    data = array.buffers()[1]
    if data is None:
        return np.zeros(len(array), np.int64)
    # Use the buffer directly, because Arrow's own conversion imports pandas (0.4 s) if it is
    # installed.
    kind = np.dtype(
        str(array.type) if not pa.types.is_floating(array.type) else f"f{array.type.bit_width // 8}"
    )
    return np.frombuffer(data, kind, count=array.offset + len(array))[array.offset :]


def _fit_int32(numbers: NDArray[Any]) -> bool:
    # One pass settles it unless a number is negative.
    if 0 <= np.bitwise_or.reduce(numbers) < 2**31:
        return True
    return bool(numbers.min() >= -(2**31) and numbers.max() < 2**31)


def _fill_nulls(array: pa.Array, value: int) -> NDArray[Any]:
    numbers = numbers_of(array)
    return np.where(_mask(array), numbers, value) if array.null_count else numbers


def _mask(array: pa.Array) -> Bool:
    """Returns which elements are not null. The array must have some nulls."""
    return _bits(array, 0)


def _bits(array: pa.Array, buffer: int) -> Bool:
    data = array.buffers()[buffer]
    if data is None:
        return np.zeros(len(array), np.bool_)
    first, skipped = divmod(array.offset, 8)
    bits = np.unpackbits(
        np.frombuffer(data, np.uint8)[first:], count=skipped + len(array), bitorder="little"
    )
    return bits[skipped:].view(np.bool_)


def matching(texts: pa.Array, pattern: str) -> Bool:
    """Returns which strings contain a match of an RE2 expression. O(characters)."""
    if not len(texts):  # Arrow compiles the expression in every call, which is most of a small one.
        return np.zeros(0, np.bool_)

    def search(part: slice) -> Bool:
        return numbers_of(match_regex(texts[part], pattern))

    return np.concatenate(parallel_map(search, slices(len(texts))))


def is_text(kind: pa.DataType) -> bool:
    """Whether an Arrow type holds strings, dictionary-encoded or plain."""
    kind = kind.value_type if pa.types.is_dictionary(kind) else kind
    return bool(
        pa.types.is_string(kind) or pa.types.is_large_string(kind) or pa.types.is_null(kind)
    )


def is_list(kind: pa.DataType) -> bool:
    """Whether an Arrow type holds lists. Maps do not count."""
    return bool(
        pa.types.is_list(kind) or pa.types.is_large_list(kind) or pa.types.is_fixed_size_list(kind)
    )


def from_arrow(array: pa.Array | pa.ChunkedArray, narrow: bool = False) -> AnyColumn:
    """Converts an Arrow array to a column.

    With `narrow`, the integers in lists are stored in 32 bits if they fit.

    Raises
    ------
    TypeError: if a trace cannot have this type, such as nested lists or binary. See `supported`.
    """
    if not supported(array.type):
        raise TypeError(f"no trace column has type {array.type}")
    chunks = array.chunks if isinstance(array, pa.ChunkedArray) else [array]
    members = sum(len(chunk.values) for chunk in chunks) if narrow and is_list(array.type) else None
    reader = ColumnReader(array.type, len(array), members, narrow)
    for chunk in chunks:
        reader.add(chunk)
    return reader.finish()


def from_scalars(array: pa.Array | pa.ChunkedArray) -> Column:
    """Does what `from_arrow` does for an array that has no lists."""
    column = from_arrow(array)
    assert isinstance(column, Column), "the caller rules out lists"
    return column


def supported(kind: pa.DataType) -> bool:
    """Whether a trace can have a column of this Arrow type."""
    types = pa.types
    if is_list(kind):
        inner = kind.value_type
        if types.is_struct(inner):
            return all(
                supported(inner.field(i).type) and not is_list(inner.field(i).type)
                for i in range(inner.num_fields)
            )
        return supported(inner) and not is_list(inner)
    return (
        is_text(kind)
        or types.is_integer(kind)
        or types.is_floating(kind)
        or types.is_boolean(kind)
        or types.is_timestamp(kind)
        or types.is_duration(kind)
    )


def from_values(values: Iterable[Any], kind: pa.DataType | None = None) -> AnyColumn:
    """Converts Python values to a column. None is absent."""
    return from_arrow(pa.array(values, type=kind))


def texts_of(column: Column) -> Iterator[str]:
    """Yields the distinct strings of a column, in the order of their codes."""
    assert column.texts is not None, "only text has texts"
    texts: list[str] = column.texts.to_pylist()
    return iter(texts)
