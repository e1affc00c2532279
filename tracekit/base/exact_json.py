"""Parses and writes JSON without changing how its numbers are spelled.

A float cannot tell the release ``1.10`` from ``1.1``, or two balances that differ in their
twentieth digit. So readers keep the spelling of a recorded value, and `tracekit.history.numerals`
decides later which spellings are one value.
"""

import json
import math
from collections.abc import Callable
from typing import Any, Self

EXACT = 2**53
"""Below this, a float with an integer value represents exactly one integer."""

NUMBER = r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?"
"""Matches a number as JSON writes it."""

UNUSUAL_NUMBER = (
    r"(?:^|[\[,:\s])-?"
    r"(?:\d+\.\d*0|0\.0000\d+|\d[\d.]*[eE][-+]?\d+|"
    + "|".join(rf"\d{{{whole}}}\.\d{{{16 - whole},}}" for whole in range(1, 15))
    + r"|\d{15,}\.\d+)\s*(?:$|[,\]}])"
)
"""Finds the fractions in JSON that a float may respell: with a final zero, an exponent, or more
than 15 digits."""


class Numeral(float):
    """A float that remembers how it was written."""

    __slots__ = ("text",)
    text: str

    def __new__(cls, text: str) -> Self:
        numeral = super().__new__(cls, text)
        numeral.text = text
        return numeral

    def __reduce__(self) -> tuple[Any, ...]:
        return Numeral, (self.text,)


def parse_fraction(text: str) -> float | str:
    """Returns a plain float if that loses nothing, or else a `Numeral`.

    A number beyond all floats is a string.
    """
    number = float(text)
    if not math.isfinite(number):
        return text
    is_plain = repr(number) == text and "e" not in text and not number.is_integer()
    return number if is_plain else Numeral(text)


def whole(number: float) -> int | float:
    """Converts a whole float to an integer. Any other number becomes a plain float."""
    return int(number) if number.is_integer() and abs(number) < EXACT else float(number)


def replace_floats(value: Any, change: Callable[[float], Any]) -> Any:
    """Applies a function to every float in a parsed value."""
    if isinstance(value, dict):
        return {key: replace_floats(member, change) for key, member in value.items()}
    if isinstance(value, list | tuple):
        return [replace_floats(member, change) for member in value]
    return change(value) if isinstance(value, float) else value


def loads(text: str | bytes) -> Any:
    """Parses JSON. NaN and Infinity become strings. Raises ValueError or RecursionError."""
    return _DECODER.decode(text if isinstance(text, str) else text.decode())


def dumps(value: Any, *, sort_keys: bool = True) -> str:
    """Writes JSON without spaces.

    Each `Numeral` keeps its spelling, and other whole floats become integers.
    """
    if type(value) is int:
        return str(value)
    if isinstance(value, float) and math.isfinite(value):
        return value.text if isinstance(value, Numeral) else repr(whole(value))
    text = _ENCODERS[sort_keys].encode(value)
    has_no_floats = "." not in text and "e+" not in text and "e-" not in text
    if has_no_floats or isinstance(value, str):
        return text
    if isinstance(value, dict):
        keys = sorted(value) if sort_keys else value
        return (
            "{"
            + ",".join(
                f"{dumps(str(key))}:{dumps(value[key], sort_keys=sort_keys)}" for key in keys
            )
            + "}"
        )
    return "[" + ",".join(dumps(member, sort_keys=sort_keys) for member in value) + "]"


_DECODER = json.JSONDecoder(parse_float=parse_fraction, parse_constant=str)
_ENCODERS = {
    sort_keys: json.JSONEncoder(sort_keys=sort_keys, separators=(",", ":"), ensure_ascii=False)
    for sort_keys in (False, True)
}
