"""Codes for the names, keys and values of steps."""

import json
import re
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, factorize, mask_of
from tracekit.checks.isolation.tables import Ints
from tracekit.history.canonical import canonical, json_text
from tracekit.trace.columns import Column, numbers_of

NIL = -1
"""The code for a missing value or key."""

SEARCHES = 8
"""This many strings are searched for one by one, before all are put into a table."""
CONVERSIONS_PER_LOOKUP = 20
"""Fetching one string from Arrow costs as much as converting this many at once."""


class Dictionary:
    """Maps codes to strings: first those that were recorded, then those that `code` adds.

    recorded: strings, or integers, which are spelled out only when needed.
    """

    def __init__(self, recorded: pa.Array) -> None:
        self._recorded = recorded
        self._added: list[str] = []
        self._codes = {"null": NIL}
        self._searches = 0
        self._lookups = 0

    def __len__(self) -> int:
        return len(self._recorded) + len(self._added)

    @property
    def are_integers(self) -> bool:
        """Whether all that was recorded is known to be integers."""
        return bool(self._recorded.type == pa.int64())

    @cached_property
    def recorded(self) -> pa.Array:
        """The recorded strings."""
        return self._recorded.cast(pa.string())

    def text(self, code: int) -> str:
        """The string for a code; ``null`` for `NIL`."""
        if code >= len(self._recorded):
            return self._added[code - len(self._recorded)]
        self._lookups += 1
        if code != NIL and self._lookups * CONVERSIONS_PER_LOOKUP > len(self._recorded):
            return self._texts[code]
        return "null" if code == NIL else str(self._recorded[int(code)].as_py())

    @cached_property
    def _texts(self) -> list[str]:
        texts: list[str] = self.recorded.to_pylist()
        return texts

    def parsed(self, code: int) -> Any:
        """The string parsed as JSON, or the string itself if it is not JSON."""
        try:
            return _DECODER.decode(self.text(code))
        except ValueError, RecursionError:
            return self.text(code)

    def code(self, text: str) -> int:
        """The code of a string, which is added if it is new.

        The first few calls take O(strings).
        """
        if text not in self._codes and self._searches <= SEARCHES:
            self._searches += 1
            if self._searches > SEARCHES:
                self._codes = dict(zip(self._texts, range(len(self)), strict=False)) | self._codes
            elif (code := self._search(text)) >= 0:
                self._codes[text] = code
        if text not in self._codes:
            self._codes[text] = len(self)
            self._added.append(text)
        return self._codes[text]

    def _search(self, text: str) -> int:
        if self.are_integers and re.fullmatch(r"0|-?[1-9][0-9]{0,17}", text):
            return int(self._recorded.index(int(text)).as_py())
        return int(
            pc.index(self.recorded.view(pa.binary()), text.encode("utf-8", "surrogatepass")).as_py()
        )

    def matching(self, pattern: str, codes: Ints) -> Bool:
        """Which codes stand for a recorded string that matches a regular expression."""
        matches = mask_of(codes, len(self) + 1)
        matches[len(self._recorded) :] = False
        asked = np.flatnonzero(matches)
        if len(asked):
            if len(asked) == len(self._recorded):
                texts = self._recorded
            else:
                texts = self._recorded.take(asked)
            matches[asked] = numbers_of(pc.match_substring_regex(texts.cast(pa.string()), pattern))
        return matches[codes]


def _finite(text: str) -> float:
    number = float(text)
    if not np.isfinite(number):
        raise ValueError("JSON cannot hold it")
    return number


_DECODER = json.JSONDecoder(parse_constant=str, parse_float=_finite)


def encode(*parts: tuple[Column | None, Ints], json: bool = False) -> tuple[Ints, Dictionary]:
    """Encodes rows of several columns with one dictionary.

    json: whether to canonicalize the strings as JSON.
    """
    sizes = [len(rows) for _, rows in parts]
    columns = [
        column.take(rows) if column is not None and len(rows) else None for column, rows in parts
    ]
    given = [column for column in columns if column is not None]
    are_integers = all(column.texts is None and column.array.dtype == np.int64 for column in given)
    if json and given and are_integers:
        return _encode_integers(columns, sizes)
    return _encode_strings(columns, sizes, json)


def _encode_integers(columns: list[Column | None], sizes: list[int]) -> tuple[Ints, Dictionary]:
    values = [_present_values(column) for column in columns if column is not None]
    numbers, present_codes = factorize(np.concatenate(values))
    del values
    present = [
        np.zeros(size, np.bool_) if column is None else column.filled
        for column, size in zip(columns, sizes, strict=True)
    ]
    codes = np.full(sum(sizes), NIL, np.int32)
    codes[np.concatenate(present)] = present_codes
    return codes, Dictionary(pa.array(numbers))


def _encode_strings(
    columns: list[Column | None], sizes: list[int], json: bool
) -> tuple[Ints, Dictionary]:
    # Put the columns' own dictionaries end to end, after null.
    texts = [pa.array(["null"], pa.string())]
    indexes = []
    for column, size in zip(columns, sizes, strict=True):
        if column is None:
            indexes.append(np.zeros(size, np.int32))
            continue
        encoded = (canonical(column) if json else column).to_arrow().dictionary_encode()
        own_index = numbers_of(encoded.indices.fill_null(-1))
        indexes.append(np.where(own_index < 0, 0, own_index + sum(map(len, texts))))
        texts.append(encoded.dictionary.cast(pa.string()))

    # Merge equal strings. Null stays first, so that it gets the code NIL.
    all_texts = pa.concat_arrays(texts)
    if json:
        all_texts = _quote(all_texts)
    merged = all_texts.dictionary_encode()
    code_of_index = numbers_of(merged.indices) - 1
    return code_of_index[np.concatenate(indexes)], Dictionary(merged.dictionary[1:])


def _present_values(column: Column) -> Ints:
    return column.array if column.filled.all() else column.array[column.filled]


def _quote(values: pa.Array) -> pa.Array:
    """Quotes bare strings, so that the value ``a`` in a table equals the element of ``["a"]``."""
    as_json = pc.match_substring_regex(
        values, r'^(["\[{]|(-?\d+(\.\d+)?(e[+-]?\d+)?|true|false|null)$)'
    )
    if pc.all(as_json).as_py():
        return values
    bare = pc.invert(as_json)
    return pc.replace_with_mask(
        values, bare, pa.array([*map(json_text, values.filter(bare).to_pylist())])
    )
