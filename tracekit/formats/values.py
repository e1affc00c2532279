"""A log's column by its distinct values: whatever is worked out of a value is worked out once for each."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable, Collection, Sequence
from functools import cached_property
from itertools import compress
from typing import Any

import numpy as np
import orjson
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base.arrays import Bool
from tracekit.base.immutable import immutable
from tracekit.formats.edn import MAX_DEPTH
from tracekit.history.canonical import json_text
from tracekit.trace.columns import Column, from_arrow, numbers_of

Codes = NDArray[np.int32]

EXACT = 2**53
"""Below it, a float64 holds every integer."""
SAMPLE = 200
_NOT_FOR_ORJSON = re.compile(r"[0-9]{20}|[0-9][.eE]|NaN|Infinity")
_BRACKETS = re.compile(r'[\[\]{}]|"(?:[^"\\]|\\.)*"')


@immutable
class Values:
    """One value a row.

    Attributes
    ----------
    codes: shape (n,): index into `distinct`; -1 where the row has no value.
    distinct: an Arrow array where all are texts, all integers, or all numbers that a float64 holds; else a list. None
        is not among them.
    unique: whether it is known that no two of them are equal.
    """

    codes: Codes
    distinct: Any
    unique: bool = False

    @classmethod
    def absent(cls, rows: int) -> Values:
        """A column without any value."""
        return cls(np.full(rows, -1, np.int32), pa.array([], pa.string()))

    @classmethod
    def of_texts(cls, texts: pa.Array | pa.ChunkedArray) -> Values:
        """Plain texts, null where absent."""
        column = _encoded(texts)
        return cls(column.values, column.texts, unique=True)

    @classmethod
    def of_json(cls, texts: pa.Array | pa.ChunkedArray) -> Values:
        """Values as JSON texts; null and ``null`` are absent."""
        if len(set(texts[:SAMPLE].to_pylist())) > SAMPLE // 2:
            numbers = _numbers(_in_one_piece(texts))  # of a clock, say: no two alike
            if numbers is not None:
                present = numbers_of(numbers.is_valid())
                return cls(np.where(present, np.arange(len(numbers)), -1).astype(np.int32), numbers.fill_null(0))
        column = _encoded(texts)
        codes, distinct = column.values, column.texts
        assert distinct is not None, "as encoded"
        null = pc.index(distinct, "null").as_py()
        if null >= 0:
            codes = np.where(codes == null, -1, codes - (codes > null)).astype(np.int32)
            distinct = pa.concat_arrays([distinct[:null], distinct[null + 1 :]])
        parsed = _parsed(distinct)
        if isinstance(parsed, list):
            return cls.of(codes, parsed)
        return cls(codes, parsed, unique=pa.types.is_string(parsed.type))

    @classmethod
    def of(cls, codes: Codes, items: list[Any]) -> Values:
        """Any values, None where absent."""
        if None in items:
            table = np.cumsum([item is not None for item in items], dtype=np.int32) - 1
            codes = np.append(np.where([item is None for item in items], -1, table), -1).astype(np.int32)[codes]
            items = [item for item in items if item is not None]
        kinds = set(map(type, items))
        if kinds <= {str}:
            return cls(codes, pa.array(items, pa.string()))
        return cls(codes, pa.array(items, pa.int64()) if kinds == {int} and are_int64(items) else items)

    @classmethod
    def constant(cls, item: Any, rows: int) -> Values:
        """The same value in every row."""
        return cls.of(np.zeros(rows, np.int32), [item])

    @classmethod
    def joined(cls, parts: Sequence[str | pa.Array]) -> Values:
        """Texts put together, row by row; none where one is absent."""
        return cls.of_texts(pc.binary_join_element_wise(*parts, ""))

    @classmethod
    def listed(cls, members: Sequence[Values]) -> Values:
        """A list a row, of the members' values; none where all are absent."""
        found, codes = np.unique(np.stack([member.codes for member in members]), axis=1, return_inverse=True)
        lists = [
            [None if code < 0 else member.items[code] for member, code in zip(members, combination, strict=True)]
            for combination in found.T.tolist()
        ]
        return cls.of(
            codes.reshape(-1).astype(np.int32),
            [None if set(map(type, items)) == {type(None)} else items for items in lists],
        )

    def __len__(self) -> int:
        return len(self.codes)

    @cached_property
    def items(self) -> list[Any]:
        """The distinct values; numbers without a fraction are integers."""
        if isinstance(self.distinct, list):
            return self.distinct
        found: list[Any] = self.distinct.to_pylist()
        return list(map(whole, found)) if pa.types.is_floating(self.distinct.type) else found

    @cached_property
    def labels(self) -> list[str]:
        """The distinct values as texts."""
        return self.items if self.is_text else list(map(label, self.items))

    @property
    def is_text(self) -> bool:
        """Whether all values are texts."""
        return not isinstance(self.distinct, list) and bool(pa.types.is_string(self.distinct.type))

    @property
    def present(self) -> Bool:
        """Shape (n,): which rows have a value."""
        return self.codes >= 0

    def texts(self) -> pa.Array:
        """The value of each row as text, null where it has none."""
        distinct = self.distinct if self.is_text else pa.array(self.labels, pa.string())
        return distinct.take(pa.array(self.codes, mask=~self.present))

    def map(self, change: Callable[[Any], Any]) -> Values:
        """Each value changed; where it becomes None, rows lose it."""
        return Values.of(self.codes, list(map(change, self.items)))

    def only(self, rows: Bool) -> Values:
        """The values of some rows; the others have none, and what only they had is forgotten."""
        if rows.all():
            return self
        codes = np.where(rows, self.codes, -1)
        used = np.bincount(codes[codes >= 0], minlength=len(self.distinct)) > 0
        table = np.append(np.cumsum(used) - 1, -1).astype(np.int32)
        kept = isinstance(self.distinct, list)
        some = list(compress(self.distinct, used)) if kept else self.distinct.filter(pa.array(used))
        return Values(table[codes], some, self.unique)

    def take(self, rows: NDArray[Any]) -> Values:
        """The values of some rows, in the order asked for."""
        return Values(self.codes[rows], self.distinct, self.unique)

    def among(self, wanted: Collection[str]) -> Bool:
        """Shape (n,): whether the row's value is one of some texts."""
        if self.is_text:
            found = numbers_of(pc.is_in(self.distinct, value_set=pa.array(list(wanted), pa.string())))
        else:
            found = np.array([text in wanted for text in self.labels], np.bool_)
        return np.append(found, False)[self.codes]

    def matching(self, wanted: Collection[str]) -> Bool:
        """As `among`; ``*`` stands for any value."""
        return self.present if "*" in wanted else self.among(wanted)

    def or_else(self, other: Values) -> Values:
        """The rows' values; where a row has none, the other's."""
        missing = ~self.present & other.present
        if not missing.any():
            return self
        if not self.present.any():
            return other
        codes = np.where(missing, other.codes + len(self.items), self.codes).astype(np.int32)
        return Values.of(codes, [*self.items, *other.items])


def label(value: Any) -> str:
    """A value as text: text as it is, all else as JSON."""
    return value if isinstance(value, str) else str(value) if type(value) is int else json_text(value)


def whole(number: float) -> int | float:
    """1 and 1.0 are one number."""
    return int(number) if number.is_integer() and abs(number) < EXACT else number


def are_int64(numbers: Collection[int]) -> bool:
    """Whether a column of int64 holds them."""
    return not numbers or (min(numbers) >= -(2**63) and max(numbers) < 2**63)


def parse(text: str) -> Any:
    """A value from JSON, its integers of any size exact; ValueError where it is none, or is nested too deep."""
    if too_deep(text):
        raise ValueError(f"nested deeper than {MAX_DEPTH}")
    return json.loads(text, parse_float=_fraction, parse_constant=str)


def number_or_text(text: str) -> Any:
    """The number that a text is, if it is written plainly; ``007`` and ``1e5`` may be names."""
    return parse(text) if re.fullmatch(r"-?(0|[1-9][0-9]{0,999})(\.[0-9]+)?", text) else text


def too_deep(text: str) -> bool:
    """Whether JSON is nested deeper than `MAX_DEPTH`: whoever walks it would exhaust the stack."""
    if text.count("[") + text.count("{") <= MAX_DEPTH:
        return False
    depth = deepest = 0
    for bracket in _BRACKETS.findall(text):
        depth += 1 if bracket in "[{" else -1 if bracket in "]}" else 0
        deepest = max(deepest, depth)
    return deepest > MAX_DEPTH


def integers(texts: pa.Array) -> pa.Array | None:
    """The integers that texts are, where all of them are some that 64 bits surely hold."""
    if not pc.all(pc.match_substring_regex(texts, r"^(0|-?[1-9][0-9]{0,17})$"), min_count=0).as_py():
        return None
    return texts.cast(pa.int64())


def _fraction(text: str) -> int | float | str:
    number = float(text)
    return whole(number) if math.isfinite(number) else text


def _encoded(texts: pa.Array | pa.ChunkedArray) -> Column:
    """As codes into distinct texts; in one piece, or each piece would be encoded for itself."""
    column = from_arrow(_in_one_piece(texts))
    assert isinstance(column, Column) and column.texts is not None, "texts are text"
    return column


def _in_one_piece(texts: pa.Array | pa.ChunkedArray) -> pa.Array:
    if isinstance(texts, pa.Array):
        return texts
    return (texts if texts.nbytes < 2**31 else texts.cast(pa.large_string())).combine_chunks()


def _numbers(texts: pa.Array) -> pa.Array | None:
    """The numbers that texts are, where one type holds them all exactly."""
    start = [text for text in texts[:SAMPLE].to_pylist() if text is not None]
    if not all(text[0] in "-0123456789" for text in start):
        return None  # to try and fail takes as long as to succeed
    for kind in (pa.float64(),) if any("." in text for text in start) else (pa.int64(), pa.float64()):
        try:
            numbers = texts.cast(kind)
        except pa.ArrowInvalid:
            continue
        if kind == pa.int64() or bool((np.abs(numbers_of(numbers.fill_null(0))) < EXACT).all()):
            return numbers
    return None


def _parsed(distinct: pa.StringArray) -> Any:
    """JSON texts as their values: an Arrow array where one type holds all, which costs no object a value."""
    if not len(distinct):
        return distinct
    if distinct[0].as_py()[0] == '"':
        escaped = b"\\" in distinct.buffers()[2].to_pybytes()  # perhaps only beside the array, which costs time alone
        if not escaped and pc.all(pc.starts_with(distinct, '"')).as_py():
            return pc.binary_slice(distinct.cast(pa.binary()), 1, -1).cast(pa.string())
    elif (numbers := _numbers(distinct)) is not None:
        return numbers
    texts = distinct.to_pylist()
    try:
        joined = f"[{','.join(texts)}]"
        plain = not pc.any(pc.match_substring_regex(distinct, _NOT_FOR_ORJSON.pattern)).as_py()
        return orjson.loads(joined) if plain else json.loads(joined, parse_float=_fraction, parse_constant=str)
    except (ValueError, RecursionError):
        return [text if too_deep(text) else parse(text) for text in texts]
