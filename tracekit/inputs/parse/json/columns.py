"""Builds columns of canonical JSON from byte ranges of a text in EDN or JSON, part by part."""

import json
from collections.abc import Callable, Sequence
from functools import cached_property, partial
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bytes, Int8, Int64, concat, factorize
from tracekit.base.arrow_functions import cast, dictionary_encode, from_integers
from tracekit.base.threads import parallel_map
from tracekit.base.words import as_int
from tracekit.history.canonical import BYTES_PER_STEP as BYTES_PER_STEP
from tracekit.history.canonical import rewrite_in_bulk, write_canonical
from tracekit.inputs.parse.columns import coded
from tracekit.kernels.edn.forms import JSON, MAX_DEPTH
from tracekit.kernels.edn.scalars import NO_VALUE, NOT_READ
from tracekit.kernels.edn.values import INTEGER, NULL, OTHER, TEXT
from tracekit.kernels.engine import kernels
from tracekit.trace.columns import Column, numbers_of

Bad = Callable[[int, str], object]
"""A callback for a row whose value cannot be read, with the reason."""

ROWS = 1 << 16
"""Values that are converted at once."""
LONG_MAP = 100
"""From this many bytes on, it pays to convert equal maps only once."""
FEW_BYTES = 256
REPETITIVE = 4
"""Values that recur this often on average, and have only `FEW_BYTES` together, are a small job however
long the file is. So a history of keywords and integers need not compile its largest kernel."""
NO_TEXTS = pa.nulls(0, pa.large_string())


class Source(NamedTuple):
    """A text that is being scanned, together with the means to parse it.

    Attributes
    ----------
    json: the syntax, as in kernels/edn/forms.py.
    work: the size of the whole task, which decides whether the kernels are compiled.
    parse: the complete parser, for unusual values. It returns canonical JSON, or None for null, and
        raises ValueError.
    exact: whether numbers keep their spelling.
    """

    data: bytes | bytearray
    json: int
    work: int
    parse: Callable[..., str | None]
    exact: bool = False

    @property
    def verbatim(self) -> Source:
        """The same text for reading recorded values. `parse` must have the keyword `exact`."""
        return self._replace(parse=partial(self.parse, exact=True), exact=True)

    @property
    def stack(self) -> Int64:
        """New scratch space for a kernel, which threads must not share."""
        return np.empty(MAX_DEPTH, np.int64)

    @property
    def words(self) -> Int64:
        """The eight bytes from each offset on, so that a kernel can compare them at once."""
        return _as_words(self.data)

    def text(self, start: int, end: int) -> str:
        """Decodes a range of bytes."""
        return self.data[start:end].decode("utf-8", "replace")

    def gather(self, spans: Int64) -> pa.LargeStringArray:
        """Copies the given ranges into an array of strings. O(bytes)."""
        size = int((spans[:, 1] - spans[:, 0]).sum())
        out = np.empty(size + 8, np.uint8)
        ends = np.zeros(len(spans) + 1, np.int64)
        run = kernels("edn.values", self.work)
        run.gather(self.data, self.words, spans, out, _as_words(out), ends[1:])
        buffers = pa.py_buffer(ends), pa.py_buffer(out[:size])
        return pa.LargeStringArray.from_buffers(len(spans), *buffers)

    def canonical(self, spans: Int64) -> tuple[Int8, pa.LargeStringArray]:
        """Returns each value's kind, and the JSON of those that are TEXT.

        See the kernel. O(bytes).
        """
        return write_canonical(self.work, self.data, self.json, spans, self.exact)


def _as_words(data: bytes | bytearray | Bytes) -> Int64:
    return np.ndarray(max(len(data) - 7, 0), np.int64, data, strides=(1,))


class Part(NamedTuple):
    """Consecutive rows of a `JsonColumn`.

    Attributes
    ----------
    kind: NULL, INTEGER, TEXT or OTHER.
    number: the integer, or the index into `texts` or `others`, in as few bytes as possible.
    bad: the rows whose value cannot be read, with the reason. They are NULL.
    """

    kind: Int8
    number: NDArray[Any]
    texts: pa.Array = NO_TEXTS
    others: Sequence[str] = ()
    bad: Sequence[tuple[int, str]] = ()

    @classmethod
    def absent(cls, rows: int) -> Part:
        """Returns rows without a value. They take no memory."""
        zeros = np.broadcast_to(np.int8(0), rows)
        return cls(zeros, zeros)

    @classmethod
    def of_atoms(
        cls, source: Source, spans: Int64, numbers: Int64, is_remark: bool = False
    ) -> Part:
        """Like `of`, given what a scanner has read: natural numbers, NO_VALUE or NOT_READ."""
        least = numbers.min(initial=0)
        if least == NOT_READ:
            return cls.of(source, np.ascontiguousarray(spans), is_remark)
        if least != NO_VALUE:
            return cls(np.broadcast_to(np.int8(INTEGER), len(numbers)), narrow(numbers))
        has_value = numbers != NO_VALUE
        if not has_value.any():
            return cls.absent(len(numbers))
        return cls(has_value * np.int8(INTEGER), narrow(np.maximum(numbers, 0)))

    @classmethod
    def of(cls, source: Source, spans: Int64, is_remark: bool = False) -> Part:
        """Reads the values in the given ranges, of which negative ones are absent. O(bytes).

        is_remark: whether to keep an unreadable value as a string.
        """
        kind, number, texts = _convert(source, spans)

        others: list[str] = []
        bad: list[tuple[int, str]] = []
        parsed: dict[str, tuple[int, int]] = {}
        unusual = np.flatnonzero(kind == OTHER)

        # The kernel writes objects only once their syntax has been checked.
        if source.json == JSON and len(unusual):
            is_written, written = rewrite_in_bulk(source.data, spans[unusual], source.exact)
            number[unusual[is_written]] = np.arange(len(written))
            others = written.to_pylist()
            unusual = unusual[~is_written]

        for row in unusual.tolist():
            text = source.text(*spans[row].tolist())
            try:
                if text not in parsed:
                    parsed[text] = _parse(source, text, others)
                kind[row], number[row] = parsed[text]
            except ValueError as error:
                if is_remark:
                    kind[row], number[row] = parsed[text] = OTHER, len(others)
                    others.append(json.dumps(text, ensure_ascii=False))
                else:
                    kind[row] = NULL
                    bad.append((row, str(error)))
        return cls(kind, narrow(number), texts, others, bad)


def _convert(source: Source, spans: Int64) -> tuple[Int8, Int64, pa.Array]:
    """Returns each value's kind and number, and the distinct strings that those of TEXT index."""
    which = np.empty(len(spans), np.int64)
    number = np.empty(len(spans), np.int64)
    rest = np.empty((len(spans), 2), np.int64)
    count = kernels("edn.values", source.work).sift(
        source.data, source.words, spans, which, number, rest
    )
    if not count:
        return which.astype(np.int8), number, NO_TEXTS

    rest = rest[:count]
    is_repetitive = len(spans) > REPETITIVE * count
    if is_repetitive and (rest[:, 1] - rest[:, 0]).sum() <= FEW_BYTES:
        source = source._replace(work=FEW_BYTES)
    kinds, codes, distinct = _convert_rest(source, rest)
    if len(distinct) > 1:
        number += concat([0, 0], codes).take(which)
    return concat(np.array([NULL, INTEGER], np.int8), kinds).take(which), number, distinct


def _convert_rest(source: Source, spans: Int64) -> tuple[Int8, Int64, pa.Array]:
    """Does what `_convert` does, for values that are not integers."""
    repeats, originals = _find_repeated_maps(source, spans)
    if len(repeats):
        spans = spans.copy()
        spans[repeats] = -1

    kind, texts = source.canonical(spans)
    number = np.zeros(len(spans), np.int64)
    distinct = NO_TEXTS
    if len(texts):
        encoded = dictionary_encode(texts)
        rows = kind == TEXT if len(texts) < len(kind) else slice(None)
        number[rows] = numbers_of(encoded.indices)
        distinct = encoded.dictionary

    kind[repeats] = kind[originals]
    number[repeats] = number[originals]
    return kind, number, distinct


def _find_repeated_maps(source: Source, spans: Int64) -> tuple[Int64, Int64]:
    """Returns the rows whose long map repeats an earlier one, and those earlier rows.

    Every response repeats a document, and hashing it is much faster than sorting its members.
    """
    rows = np.flatnonzero(spans[:, 1] - spans[:, 0] >= LONG_MAP)
    starts = spans[rows, 0]
    rows = rows[(starts >= 0) & (np.frombuffer(source.data, np.uint8)[starts] == ord("{"))]
    if not len(rows):
        return rows, rows
    codes = numbers_of(dictionary_encode(source.gather(spans[rows])).indices)
    _, first = np.unique(codes, return_index=True)
    originals = rows[first[codes]]
    is_repeat = originals != rows
    return rows[is_repeat], originals[is_repeat]


def _parse(source: Source, text: str, others: list[str]) -> tuple[int, int]:
    """Returns the kind and the number of a value that the kernel did not read."""
    value = source.parse(text)
    if value is None:
        return NULL, 0
    number = as_int(value)
    if number is not None:
        return INTEGER, number
    others.append(value)
    return OTHER, len(others) - 1


def narrow(numbers: NDArray[Any]) -> NDArray[Any]:
    """Returns a copy of integers in the smallest signed type that holds them."""
    largest = max(int(numbers.max(initial=0)), -int(numbers.min(initial=0)) - 1)
    return numbers.astype(np.min_scalar_type(-largest - 1))


def row_ranges(rows: int) -> list[slice]:
    """Divides rows into ranges that are converted side by side."""
    return [slice(start, start + ROWS) for start in range(0, max(rows, 1), ROWS)]


class JsonColumn:
    """A column whose values are absent, integers, or canonical JSON."""

    def __init__(self, parts: Sequence[Part]) -> None:
        self.parts = parts

    @classmethod
    def of(cls, source: Source, spans: Int64, bad: Bad) -> JsonColumn:
        """Reads the values in the given ranges.

        A negative range is absent, and an unreadable one goes to `bad`.
        """
        parts = parallel_map(lambda rows: Part.of(source, spans[rows]), row_ranges(len(spans)))
        return cls(parts).report(bad)

    def report(self, bad: Bad) -> JsonColumn:
        """Passes the rows that cannot be read to `bad`, and returns the column."""
        start = 0
        for part in self.parts:
            for row, reason in part.bad:
                bad(start + row, reason)
            start += len(part.kind)
        return self

    @cached_property
    def kind(self) -> Int8:
        """Each row's NULL, INTEGER, TEXT or OTHER."""
        return np.concatenate([part.kind for part in self.parts])

    @property
    def is_number(self) -> bool:
        """Whether all values are integers."""
        return not any(len(part.texts) or part.others for part in self.parts)

    def column(self) -> Column:
        """Returns integers if all values are integers, and canonical JSON otherwise. O(n log n)."""
        if not self.is_number:
            return self._as_texts()
        return Column(
            np.concatenate([part.number for part in self.parts], dtype=np.int64), self._valid()
        )

    def _valid(self) -> NDArray[np.bool_] | None:
        return None if self.kind.all() else self.kind != NULL

    def _as_texts(self) -> Column:
        """Returns all values as JSON.

        The dictionary has what the kernel wrote, then integers, then the others.
        """
        parts = self.parts
        owned = [part.number[part.kind == INTEGER] for part in parts]
        numbers, places = factorize(np.concatenate(owned))
        spelled = cast(from_integers(numbers), pa.large_string())
        others = pa.array([text for part in parts for text in part.others], pa.large_string())
        encoded = dictionary_encode(
            pa.concat_arrays([*(part.texts for part in parts), spelled, others])
        )
        table = numbers_of(encoded.indices)
        codes = np.empty(len(self.kind), np.int32)
        texts, integers, rest = np.split(
            table, [len(table) - len(others) - len(numbers), len(table) - len(others)]
        )
        unfilled = codes
        for part, own in zip(parts, owned, strict=True):
            out, unfilled = np.split(unfilled, [len(part.kind)])
            out[:] = np.take(texts, part.number, mode="clip") if len(texts) else -1
            out[part.kind == NULL] = -1
            out[part.kind == INTEGER] = integers[places[: len(own)]]
            out[part.kind == OTHER] = rest[part.number[part.kind == OTHER]]
            texts = texts[len(part.texts) :]
            places = places[len(own) :]
            rest = rest[len(part.others) :]
        return Column(codes, self._valid(), cast(encoded.dictionary, pa.string()))

    def names(self) -> Column:
        """Returns the values with the quotes removed from strings. Other values stay JSON."""
        return _unquoted(self._as_texts())

    def key(self) -> Column:
        """Returns the values as keys: integers or plain strings if all are, and otherwise JSON."""
        column = self.column()
        if column.texts is None or not all(
            text.startswith('"') for text in column.texts.to_pylist()
        ):
            return column
        return _unquoted(column)


def _unquoted(column: Column) -> Column:
    assert column.texts is not None, "JSON is text"
    names = column.texts.to_pylist()
    for code, text in enumerate(names):
        if text[0] == '"':
            names[code] = json.loads(text) if "\\" in text else text[1:-1]
    if len(set(names)) < len(names):
        return coded(names, column.array)
    return Column(column.array, column.mask, pa.array(names, pa.string()))
