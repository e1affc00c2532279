"""A dictionary-encoded column of a log.

Conversions run once per distinct value instead of once per row.
"""

import json
from collections.abc import Callable, Collection, Sequence
from functools import cached_property
from itertools import compress
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.base import exact_json
from tracekit.base.arrays import Bool, Int64, concat
from tracekit.base.exact_json import EXACT, UNUSUAL_NUMBER, whole
from tracekit.base.immutable import immutable
from tracekit.base.nesting import MAX_DEPTH, parse_json, too_deep
from tracekit.history.canonical import json_text
from tracekit.trace.columns import PADDED, Column, from_scalars, matching, numbers_of

Codes = NDArray[np.int32]

SAMPLE = 200
LONG = 1 << 16
_FLOAT = r"[0-9][.eE]|NaN|Infinity"


@immutable
class Values:
    """A column with at most one value per row.

    Attributes
    ----------
    codes: shape (n,): an index into `distinct`, or -1 if the row has no value.
    distinct: an Arrow array if the values are all strings, all integers, or all numbers that fit a
        float64. Otherwise a list. It never contains None. The lists and maps that a mapping reads
        as such may be an Arrow array too.
    unique: whether `distinct` is known to have no duplicates.
    """

    codes: Codes
    distinct: Any
    unique: bool = False

    @classmethod
    def absent(cls, rows: int) -> Values:
        """Returns a column without values."""
        return cls(np.full(rows, -1, np.int32), pa.array([], pa.string()))

    @classmethod
    def of_texts(cls, texts: pa.Array | pa.ChunkedArray) -> Values:
        """Builds a column from strings. Equal strings get one code, and nulls are absent."""
        # Chunks are combined first, so that they share one dictionary.
        column = from_scalars(
            texts if pa.types.is_dictionary(texts.type) else _combine_chunks(texts)
        )
        return cls(column.array, column.texts, unique=True)

    @classmethod
    def of_column(cls, column: Column | None, rows: int) -> Values:
        """Builds a column of strings from one of a trace, which may be missing."""
        if column is None:
            return cls.absent(rows)
        if column.texts is None:
            return cls.of_texts(column.to_arrow().cast(pa.string()))
        codes = np.where(column.filled, column.array, -1).astype(np.int32)
        return cls(codes, column.texts, unique=True)

    @classmethod
    def of_bulk(cls, texts: pa.Array | pa.ChunkedArray) -> Values:
        """Like `of_texts`, for a column whose codes are never compared, such as times or messages.

        If its strings are mostly distinct, equal ones may get different codes.
        """
        texts = _combine_chunks(texts)
        if not _mostly_distinct(texts):
            return cls.of_texts(texts)
        return cls(_count_present(texts), texts.drop_null().cast(pa.string()))

    @classmethod
    def of_numbers(cls, numbers: pa.Array, *, bulk: bool) -> Values:
        """Builds a column of numbers.

        bulk: equal ones get different codes, which saves comparing them.
        """
        if not bulk:
            encoded = numbers.dictionary_encode()
            return cls(numbers_of(encoded.indices.fill_null(-1)), encoded.dictionary)
        return cls(_count_present(numbers), numbers.drop_null())

    @classmethod
    def of_lists(cls, lists: pa.Array) -> Values:
        """Builds a column of Arrow's lists or maps. Equal ones get different codes."""
        return cls(_count_present(lists), lists.drop_null())

    @classmethod
    def of_json(
        cls, texts: pa.Array | pa.ChunkedArray, bulk: bool = False, *, exact: bool = False
    ) -> Values:
        """Builds a column by parsing JSON.

        Nulls and ``null`` are absent. bulk: see `of_bulk`. exact: see `parse`.
        """
        numbers = _numbers(_combine_chunks(texts)) if _varies(texts) else None
        if numbers is not None and (numbers.type == pa.int64() or not exact):
            return cls.of_numbers(numbers, bulk=True)
        strings = cls.of_bulk(texts) if bulk else cls.of_texts(texts)
        strings = strings.only(~strings.among(("null",)))
        if exact and matching(strings.distinct, UNUSUAL_NUMBER).any():
            return strings.map(lambda text: text if too_deep(text) else exact_json.loads(text))
        parsed = _parse_all(strings.distinct)
        if isinstance(parsed, list):
            return cls.of(strings.codes, parsed)
        return cls(strings.codes, parsed, unique=strings.unique and pa.types.is_string(parsed.type))

    @classmethod
    def of(cls, codes: Codes, items: list[Any]) -> Values:
        """Builds a column from Python values. None is absent."""
        if None in items:
            is_present = [item is not None for item in items]
            new_codes = np.where(is_present, np.cumsum(is_present, dtype=np.int32) - 1, -1)
            codes = concat(new_codes, np.int32(-1)).astype(np.int32)[codes]
            items = [item for item in items if item is not None]
        kinds = set(map(type, items))
        if kinds <= {str}:
            return cls(codes, pa.array(items, pa.string()))
        return cls(
            codes, pa.array(items, pa.int64()) if kinds == {int} and are_int64(items) else items
        )

    @classmethod
    def constant(cls, item: Any, rows: int) -> Values:
        """Returns a column with the same value in every row."""
        return cls.of(np.zeros(rows, np.int32), [item])

    @classmethod
    def joined(cls, parts: Sequence[str | pa.Array]) -> Values:
        """Concatenates strings row by row. The result is absent if any part is."""
        return cls.of_texts(pc.binary_join_element_wise(*parts, ""))

    @classmethod
    def listed(cls, members: Sequence[Values]) -> Values:
        """Collects the members' values into one list per row.

        The result is absent if all members are.
        """
        combinations, codes = np.unique(
            np.stack([member.codes for member in members]), axis=1, return_inverse=True
        )
        lists = []
        for combination in combinations.T.tolist():
            items = [
                None if code < 0 else member.items[code]
                for member, code in zip(members, combination, strict=True)
            ]
            is_absent = set(map(type, items)) == {type(None)}
            lists.append(None if is_absent else items)
        return cls.of(codes.reshape(-1).astype(np.int32), lists)

    def __len__(self) -> int:
        return len(self.codes)

    @cached_property
    def items(self) -> list[Any]:
        """The distinct values as Python objects. Whole numbers are integers."""
        if isinstance(self.distinct, list):
            return self.distinct
        array = spell_instants(self.distinct) if self.are_instants else self.distinct
        items: list[Any] = array.to_pylist()
        if pa.types.is_map(array.type):
            return list(map(dict, items))
        return list(map(whole, items)) if pa.types.is_floating(self.distinct.type) else items

    @cached_property
    def labels(self) -> list[str]:
        """The distinct values as strings."""
        return self.items if self.is_text else list(map(label, self.items))

    @property
    def is_text(self) -> bool:
        """Whether all values are strings."""
        return not isinstance(self.distinct, list) and bool(pa.types.is_string(self.distinct.type))

    @property
    def are_instants(self) -> bool:
        """Whether the values are a table's timestamps.

        They stand for their spelling in ISO 8601.
        """
        return isinstance(self.distinct, pa.TimestampArray)

    def integers(self) -> Int64:
        """Returns each row's integer, or 0 if it is absent. The array may be shared."""
        distinct = numbers_of(self.distinct) if len(self.distinct) else np.zeros(0, np.int64)
        is_in_row_order = (
            0 < len(self) == len(distinct)
            and self.codes[0] == 0
            and (self.codes[1:] > self.codes[:-1]).all()
        )
        return distinct if is_in_row_order else concat(distinct, 0)[self.codes]

    @property
    def present(self) -> Bool:
        """Which rows have a value, shape (n,)."""
        return self.codes >= 0

    def texts(self) -> pa.Array:
        """Returns each row's value as a string, or null."""
        distinct = self.distinct if self.is_text else pa.array(self.labels, pa.string())
        return distinct.take(pa.array(self.codes, mask=~self.present))

    def map(self, change: Callable[[Any], Any]) -> Values:
        """Applies a function to each distinct value. A result of None makes the value absent."""
        return Values.of(self.codes, list(map(change, self.items)))

    def only(self, rows: Bool) -> Values:
        """Keeps the values of the given rows, and makes the others absent.

        It drops the distinct values that become unused.
        """
        if rows.all():
            return self
        return Values(np.where(rows, self.codes, -1), self.distinct, self.unique).without_unused()

    def without_unused(self) -> Values:
        """Drops the distinct values that no row has."""
        codes = self.codes
        used = np.zeros(len(self.distinct) + 1, np.bool_)
        for seen in (codes[:SAMPLE], codes):
            used[seen] = True
            if used[:-1].all():
                return self
        used = used[:-1]
        table = concat(np.cumsum(used) - 1, -1).astype(np.int32)
        kept = isinstance(self.distinct, list)
        some = list(compress(self.distinct, used)) if kept else self.distinct.filter(pa.array(used))
        return Values(table[codes], some, self.unique)

    def take(self, rows: NDArray[Any]) -> Values:
        """Returns the given rows, in the given order."""
        return Values(self.codes[rows], self.distinct, self.unique)

    def spread(self, rows: Bool) -> Values:
        """Undoes a selection: puts the values into the given rows of a longer column."""
        codes = np.full(len(rows), -1, np.int32)
        codes[rows] = self.codes
        return Values(codes, self.distinct, self.unique)

    def among(self, wanted: Collection[str]) -> Bool:
        """Returns which rows have one of the given strings as their value."""
        if self.is_text:
            is_wanted = numbers_of(
                pc.is_in(self.distinct, value_set=pa.array(list(wanted), pa.string()))
            )
        else:
            is_wanted = np.array([text in wanted for text in self.labels], np.bool_)
        if is_wanted.all():
            return self.present
        if np.count_nonzero(is_wanted) > 4:
            return concat(is_wanted, False)[self.codes]
        rows = np.zeros(len(self), np.bool_)
        # Comparing is ten times as fast as looking up.
        for code in np.flatnonzero(is_wanted).tolist():
            rows |= self.codes == code
        return rows

    def matching(self, wanted: Collection[str]) -> Bool:
        """Does what `among` does, but ``*`` matches any value."""
        return self.present if "*" in wanted else self.among(wanted)

    def or_else(self, other: Values) -> Values:
        """Fills the absent values from another column."""
        missing = ~self.present & other.present
        if not missing.any():
            return self
        if not self.present.any():
            return other
        codes = np.where(missing, other.codes + len(self.distinct), self.codes).astype(np.int32)
        kinds = [None if isinstance(v.distinct, list) else v.distinct.type for v in (self, other)]
        if kinds[0] == kinds[1] and kinds[0] in (pa.string(), pa.int64()):
            return Values(codes, pa.concat_arrays([self.distinct, other.distinct]))
        return Values.of(codes, [*self.items, *other.items])


def spell_instants(instants: pa.Array) -> pa.Array:
    """Writes timestamps in ISO 8601, with all their digits."""
    texts = pc.replace_substring(
        instants.cast(pa.timestamp(instants.type.unit)).cast(pa.string()), " ", "T"
    )
    return pc.binary_join_element_wise(texts, "Z" if instants.type.tz else "", "")


def label(value: Any) -> str:
    """Returns a string unchanged, and any other value as JSON."""
    if isinstance(value, str):
        return value
    if type(value) is int:
        return str(value)
    return json_text(value)


def are_int64(numbers: Collection[int]) -> bool:
    """Whether all the numbers fit in an int64."""
    return not numbers or (min(numbers) >= -(2**63) and max(numbers) < 2**63)


def parse(text: str, *, exact: bool = False) -> Any:
    """Parses JSON with integers of any size.

    Raises ValueError if it is invalid or nested too deeply.

    exact: other numbers keep their spelling. Otherwise 1.0 is 1.
    """
    if too_deep(text):
        raise ValueError(f"nested deeper than {MAX_DEPTH}")
    return exact_json.loads(text) if exact else _DECODER.decode(text)


def _parse_float(text: str) -> int | float | str:
    """Keeps the digits of a huge number, such as a time in ns that ends in ``.0``."""
    number = float(text)
    return whole(number) if abs(number) < EXACT else exact_json.parse_fraction(text)


_DECODER = json.JSONDecoder(parse_float=_parse_float, parse_constant=str)


def _varies(cells: pa.Array | pa.ChunkedArray) -> bool:
    """Whether most of the first cells differ."""
    return len(set(cells[:SAMPLE].to_pylist())) > SAMPLE // 2


def _count_present(cells: pa.Array) -> Codes:
    """Numbers the cells that are not null. The others get -1."""
    if not cells.null_count:
        return np.arange(len(cells), dtype=np.int32)
    present = numbers_of(cells.is_valid())
    codes = np.cumsum(present, dtype=np.int32)
    codes *= present
    codes -= 1
    return codes


def _mostly_distinct(texts: pa.Array) -> bool:
    """Whether a long column has so many distinct strings that a dictionary would not pay."""
    if (
        len(texts) < LONG
        or texts.type not in (pa.string(), pa.large_string())
        or texts.nbytes >= 2**31
    ):
        return False
    sample = texts[len(texts) // 2 :][: LONG // 2]
    return bool(2 * pc.count_distinct(sample).as_py() > len(sample))


def _combine_chunks(texts: pa.Array | pa.ChunkedArray) -> pa.Array:
    if isinstance(texts, pa.Array):
        return texts
    return (texts if texts.nbytes < 2**31 else texts.cast(pa.large_string())).combine_chunks()


def _numbers(texts: pa.Array) -> pa.Array | None:
    """Converts strings to numbers, or returns None unless one type holds all of them exactly."""
    start = [text for text in texts[:SAMPLE].to_pylist() if text is not None]
    if not all(text[0] in "-0123456789" for text in start):
        return None  # a cast that fails takes as long as one that succeeds
    has_point = any("." in text for text in start)
    for kind in (pa.float64(),) if has_point else (pa.int64(), pa.float64()):
        try:
            numbers = texts.cast(kind)
        except pa.ArrowInvalid:
            continue
        if kind == pa.int64() or bool((np.abs(numbers_of(numbers.fill_null(0))) < EXACT).all()):
            return numbers
    return None


def _parse_all(distinct: pa.StringArray) -> Any:
    """Parses JSON strings.

    Returns an Arrow array if one type holds all values, which avoids an object per value.
    """
    if not len(distinct):
        return distinct
    if distinct[0].as_py()[0] == '"':
        escaped = b"\\" in distinct.buffers()[2].to_pybytes()  # a false positive only costs time
        if not escaped and pc.all(pc.starts_with(distinct, '"')).as_py():
            return pc.binary_slice(distinct.cast(pa.binary()), 1, -1).cast(pa.string())
    elif (numbers := _numbers(distinct)) is not None:
        return numbers
    texts = distinct.to_pylist()
    try:
        joined = f"[{','.join(texts)}]"
        plain = not pc.any(pc.match_substring_regex(distinct, _FLOAT)).as_py()
        return parse_json(joined.encode()) if plain else _DECODER.decode(joined)
    except ValueError, RecursionError:
        return [text if too_deep(text) else parse(text) for text in texts]


def trim_names(values: Values) -> Values:
    """Removes the spaces around strings."""
    if not values.is_text or not matching(values.distinct, PADDED).any():
        return values
    return with_strings(values, pc.utf8_trim_whitespace(values.distinct))


def with_strings(values: Values, distinct: pa.Array) -> Values:
    """Replaces a column's distinct values. Equal strings get one code, and nulls become absent."""
    encoded = Values.of_texts(distinct)
    return Values(concat(encoded.codes, np.int32(-1))[values.codes], encoded.distinct, unique=True)
