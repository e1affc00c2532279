"""Encodes the values of operations as small integers, and decodes them for step functions."""

import bisect
import itertools
import json
from collections.abc import Hashable, Sequence
from contextlib import suppress
from dataclasses import field, fields, is_dataclass, replace
from enum import Enum
from functools import cached_property
from typing import Any, NoReturn

import numpy as np
import pyarrow as pa
lazy import msgspec

from tracekit.base.arrays import Bool, Bytes, Int64, factorize, unique
from tracekit.base.arrow_functions import take
from tracekit.base.immutable import immutable
from tracekit.history.canonical import json_text
from tracekit.history.models.texts import Texts
from tracekit.history.operations import Operations
from tracekit.trace.columns import Column, matching

ABSENT = 0
"""The code of a missing value: nil, null, or an absent key."""
BLOCK = 1 << 18
"""Bytes that are scanned at once. Temporary arrays of this size stay in the processor's cache."""
SCALAR = r'^(null|0|-?[1-9][0-9]{0,18}|"[^"\\\x00-\x1f]*")$'
"""Matches the most common JSON values: null, integers, and strings without escapes."""


class Record(dict[str, Any]):
    """An immutable, hashable JSON object, which can be part of a state."""

    def __hash__(self) -> int:  # type: ignore[override]  # a dict has none, for it may change
        return hash(frozenset(self.items()))

    def _frozen(self, *arguments: Any, **named: Any) -> NoReturn:
        raise TypeError("values are immutable; build a new one, as in Record({**old, key: value})")

    __setitem__ = __delitem__ = update = pop = popitem = setdefault = clear = _frozen


def decoded(text: str) -> Hashable:
    """Parses JSON into a hashable value (see `frozen`).

    A string that is not JSON is returned as it is.
    """
    try:
        value = json.loads(text)
        is_flat = type(value) is list and "{" not in text and text.count("[") == 1
        return tuple(value) if is_flat else frozen(value)
    except ValueError, RecursionError:
        return text


def frozen(value: Any) -> Hashable:
    """Converts lists to tuples and objects to `Record`, recursively."""
    if isinstance(value, list | tuple):
        return tuple(frozen(member) for member in value)
    if isinstance(value, dict):
        return Record({name: frozen(member) for name, member in value.items()})
    return value  # type: ignore[no-any-return]


def compared_by_identity(state: Any) -> bool:
    """Whether a state has attributes but is compared by identity.

    A step could then change it unnoticed.
    """
    kind: Any = type(state)
    return (
        kind.__hash__ is object.__hash__
        and not isinstance(state, type)
        and bool(getattr(state, "__dict__", None))
    )


def shown(value: Any) -> str:
    """Formats a value for a sentence: ``nil``, ``3``, ``"x"`` or ``[1,2]``.

    A value that JSON would disguise, such as bytes, a set or a named tuple, is shown as in Python.
    """
    if value is None:
        return "nil"
    if type(value) is int:
        return written(value)
    with suppress(TypeError, ValueError, RecursionError):
        if _has_json_form(value):
            return msgspec.json.encode(value).decode()
    return written(value)


def _has_json_form(value: Any) -> bool:
    if value is None or isinstance(value, (str, int, float, Enum)):
        return True
    if type(value) is tuple or isinstance(value, list):
        return all(map(_has_json_form, value))
    if isinstance(value, dict):
        return all(type(key) is str and _has_json_form(member) for key, member in value.items())
    if is_dataclass(value) and not isinstance(value, type):
        return all(_has_json_form(getattr(value, one.name)) for one in fields(value))
    return False


def written(value: Any) -> str:
    """The `repr` of a value, unless it is a number too long for Python to print."""
    try:
        return repr(value)
    except ValueError:
        return f"a {type(value).__name__} with too many digits to show"


@immutable
class Values:
    """A dictionary of values with small integer codes. `ABSENT` is the missing value.

    Attributes
    ----------
    texts: the canonical JSON of each code, starting with ``null``. If the values are numbers, it
        has only that.
    numbers: if the values are numbers, code c stands for ``numbers[c - 1]``.
    demanded: if strings are appended to, the codes that some operation expects; None for any.
    other: if the values are numbers, the JSON of one extra value, which has the last code.
    unseen: once it is needed, the one code for all strings that are not a prefix of a demanded one.
    """

    texts: Texts
    numbers: Sequence[int] | Int64 | None = None
    demanded: Int64 | None = None
    other: str | None = None
    unseen: list[int] = field(default_factory=list)

    def __len__(self) -> int:
        if self.numbers is None:
            return len(self.texts)
        return len(self.numbers) + 1 + (self.other is not None)

    @cached_property
    def codes(self) -> dict[str, int]:
        """The inverse of `texts`; empty if the values are numbers."""
        if self.numbers is not None:
            return {}
        return dict(zip(self.texts, itertools.count())) | {"null": ABSENT}

    @cached_property
    def encoded(self) -> tuple[Bytes, Int64]:
        """The `texts` so far in UTF-8, and the offset of each one and of their end."""
        return self.texts.encode()

    def encode_some(self, codes: Int64) -> tuple[Bytes, Int64]:
        """Like `encoded`, for the JSON of some codes."""
        _, offsets, data = self._take(codes).buffers()
        bounds = np.frombuffer(offsets, np.int64, len(codes) + 1)
        return np.frombuffer(data or b"", np.uint8, bounds[-1]), bounds

    def _take(self, codes: Int64) -> pa.LargeBinaryArray:
        if self.numbers is not None:
            distinct, index = factorize(codes)
            texts = ["null" if code == ABSENT else self.text(code) for code in distinct.tolist()]
            return Values(Texts(texts))._take(index)
        data, offsets = self.encoded
        buffers = [None, pa.py_buffer(offsets), pa.py_buffer(data)]
        return take(pa.Array.from_buffers(pa.large_binary(), len(offsets) - 1, buffers), codes)

    def are_json(self, codes: Int64) -> Bool:
        """Which codes stand for valid JSON. A recorder may write any string as a value."""
        if self.numbers is not None or not len(codes):
            return np.ones(len(codes), np.bool_)
        is_json = matching(self._take(codes), SCALAR).copy()
        for at in np.flatnonzero(~is_json).tolist():
            # Only a string that cannot be parsed is decoded as itself.
            text = self.texts[codes[at]]
            is_json[at] = decoded(text) != text
        return is_json

    def text(self, code: int) -> str:
        """Formats a value for a sentence: ``3``, ``"x"`` or ``nil``."""
        if code == ABSENT:
            return "nil"
        if self.numbers is None or (self.other is not None and code == len(self) - 1):
            return self.other or self.texts[code]
        return str(self.numbers[code - 1])

    def value(self, code: int) -> Hashable:
        """The Python value of a code (see `decoded`); None for `ABSENT`."""
        if code == ABSENT:
            return None
        return decoded(self.texts[code]) if self.numbers is None else int(self.numbers[code - 1])

    def members(self, code: int) -> list[str]:
        """The canonical JSON of each member of a list, which must be valid JSON or `ABSENT`."""
        if code == ABSENT:
            return []
        text = self.texts[code]
        # The list is canonical, so its members are too. Commas separate them, unless a member can
        # contain one.
        if _is_list_of_words(text):
            return text[1:-1].split(",") if len(text) > 2 else []
        members: Any = self.value(code)
        return [json_text(member) for member in members]

    def code(self, text: str) -> int:
        """The code of a canonical JSON string, which is added if it is new."""
        code = self.codes.get(text)
        if code is None:
            code = self.codes[text] = len(self.texts)
            self.texts.append(text)
        return code

    def find(self, *texts: str) -> list[int]:
        """The codes of those canonical JSON strings that occur."""
        if self.numbers is None:
            return [code for text in texts for code in self.texts.positions(text)[:1]]
        wanted = [int(text) for text in texts if text.lstrip("-").isdecimal()]
        if isinstance(self.numbers, range):
            return [number + 1 for number in wanted if number in self.numbers]
        return [
            int(place) + 1
            for number in wanted
            for place in np.flatnonzero(np.asarray(self.numbers) == number)
        ]

    def as_texts(self) -> Values:
        """The same codes in a dictionary to which any value can be added."""
        if self.numbers is None:
            return self
        return Values(Texts(["null", *map(str, self.numbers)]))

    def with_text(self, text: str) -> tuple[Values, int]:
        """A dictionary that also has one more value, and the code of that value."""
        if text == "null":
            return self, ABSENT
        if self.numbers is None:
            return self, (self.find(text) or [self.code(text)])[0]
        number = int(text) if text.lstrip("-").isdecimal() else None
        place = np.flatnonzero(np.asarray(self.numbers) == number)
        return (self, int(place[0]) + 1) if len(place) else (replace(self, other=text), len(self))

    def size(self, code: int) -> int:
        """Estimates a value's memory, in elements of 32 bytes."""
        return len(self.text(code)) // 32

    def successors(self, state: int, argument: int) -> tuple[int, ...]:
        """The value after an append; none if the old value is not a string.

        A string that is not a prefix of any expected one never becomes one, so all such strings
        share a code. Otherwise n pairs of concurrent appends would give 2^n strings.
        """
        if state in self.unseen:
            return (state,)
        if state != ABSENT and not self.is_text(state):
            return ()
        old = "" if state == ABSENT else msgspec.json.decode(self.texts[state])
        new = msgspec.json.encode(old + msgspec.json.decode(self.texts[argument])).decode()
        if self.demanded is not None:
            expected = self._demanded_texts
            unclosed = new[:-1]
            place = bisect.bisect_left(expected, unclosed)
            if place == len(expected) or not expected[place].startswith(unclosed):
                return (self._unseen(),)
        return (self.code(new),)

    @cached_property
    def _demanded_texts(self) -> list[str]:
        assert self.demanded is not None, "the caller has checked"
        return sorted(self.texts[code] for code in unique(self.demanded).tolist())

    def _unseen(self) -> int:
        if not self.unseen:
            self.unseen.append(len(self.texts))
            # No value of a trace has this code.
            self.texts.append("a string that no read returned")
        return self.unseen[0]

    def refusal(self, state: int, argument: int) -> str:
        """Why nothing can be appended to a value."""
        return f"{self.text(state)} is not a string"

    def is_text(self, code: int) -> bool:
        """Whether the value is a string."""
        if self.numbers is not None or not self.texts[code].startswith('"'):
            return False
        try:
            return isinstance(msgspec.json.decode(self.texts[code]), str)
        except ValueError:  # This is not JSON, so it is treated as an opaque value.
            return False

    def are_strings(self, codes: Int64) -> Bool:
        """Like `is_text`, for many codes."""
        if self.numbers is not None or not len(codes):
            return np.zeros(len(codes), np.bool_)
        return self._strings[codes]

    @cached_property
    def _strings(self) -> Bool:
        """Which of the `texts` so far are strings.

        Only those with escapes or stray quotes are parsed.
        """
        data, offsets = self.encoded
        found_in_blocks = []
        for start in range(0, len(data), BLOCK):
            block = data[start : start + BLOCK]
            is_special = (block == ord('"')) | (block == ord("\\")) | (block < ord(" "))
            found_in_blocks.append(start + np.flatnonzero(is_special))
        special = np.concatenate(found_in_blocks)

        first_byte = data[np.minimum(offsets[:-1], len(data) - 1)]
        last_byte = data[offsets[1:] - 1]
        quoted: Bool = (first_byte == ord('"')) & (last_byte == ord('"'))

        # A plain string has exactly two special bytes: its quotes.
        special_count = np.diff(np.searchsorted(special, offsets))
        for code in np.flatnonzero(quoted & (special_count != 2)).tolist():
            quoted[code] = self.is_text(code)
        return quoted


def _is_list_of_words(text: str) -> bool:
    """Whether a JSON list has only integers, or only strings without commas or escapes."""
    inner = text[1:-1].encode(errors="surrogatepass")
    if not inner.translate(None, b"0123456789,-"):
        return True
    commas = inner.count(b",")
    parted = inner[:1] == inner[-1:] == b'"' and inner[1:-1].count(b'","') == commas
    return parted and inner.count(b'"') == 2 * (commas + 1) and b"\\" not in inner


def coded(operations: Operations) -> tuple[Int64, Int64, Values]:
    """The codes of the invoked and the returned values, and their dictionary. O(m)."""
    n = len(operations)
    invoked = operations.invoked
    returned = operations.returned
    if invoked is None or returned is None:
        return np.zeros(n, np.int64), np.zeros(n, np.int64), Values(Texts(["null"]))
    if invoked.texts is not None:
        texts = Texts(["null"], invoked.texts)
        # A recorder may write the string null, which means the same as no value.
        first, second = (
            (column.array.astype(np.int64) + 1) * column.filled for column in (invoked, returned)
        )
        for null in texts.positions("null")[1:2]:
            first[first == null] = ABSENT
            second[second == null] = ABSENT
        return first, second, Values(texts)
    return _coded_numbers(invoked, returned)


def _coded_numbers(invoked: Column, returned: Column) -> tuple[Int64, Int64, Values]:
    columns = (invoked, returned)
    # A product is several times faster than a search among the filled rows.
    numbers_or_zeros = [column.array * column.filled for column in columns]
    low = min(int(numbers.min(initial=0)) for numbers in numbers_or_zeros)
    high = max(int(numbers.max(initial=0)) for numbers in numbers_or_zeros)
    has_numbers = any(column.filled.any() for column in columns)
    if has_numbers and low >= 0 and high < 8 * len(invoked):
        # Small numbers serve as their own codes, because sorting a million of them costs more than
        # the whole check.
        first, second = numbers_or_zeros
        first += invoked.filled
        second += returned.filled
        return first, second, Values(Texts(["null"]), range(high + 1))
    present = np.concatenate([invoked.filled, returned.filled])
    numbers, number_index = factorize(np.concatenate([invoked.array, returned.array])[present])
    codes = np.zeros(len(present), np.int64)
    codes[present] = number_index + 1
    return codes[: len(invoked)], codes[len(invoked) :], Values(Texts(["null"]), numbers)
