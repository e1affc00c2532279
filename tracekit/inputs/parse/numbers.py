"""Parses numbers that count or measure something, however a program or a spreadsheet wrote them.

``1250``, ``"1250"``, ``1250.0``, ``1.25E+03``, ``1,250`` and ``1 250`` are all the same number.
Recorded values are not parsed here, because their spelling matters (`tracekit.base.exact_json`).
"""

import math
import re
from collections.abc import Iterable, Sequence
from decimal import Decimal
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.base import exact_json
from tracekit.base.exact_json import EXACT, Numeral
from tracekit.trace.columns import matching

UNSIGNED = r"(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]{1,3})?"
"""Matches a number without its sign, once its separators are removed."""
MAX_LENGTH = 400
UNIT_NAME = (
    r"(?i:[(\[]?(?:in )?(?:[nuµm]?s(?:ecs?)?|(?:nano|micro|milli)?seconds|utc|iso ?8601)[)\]]?)"
)
"""Matches what a row of units says above a column of times."""
FORMULA_ERROR = r"^(?:#[A-Z/0]+[!?]|#{3,}|Err:\d+)$"
"""Matches what a spreadsheet saves in place of a number that it could not compute, such as
``#DIV/0!``."""


class Notation(NamedTuple):
    """The thousands separator, and whether a comma starts the fraction.

    The separator is given only if there is one apart from `_GAPS`.
    """

    separator: str
    has_decimal_comma: bool


DECIMAL_POINT = Notation(",", has_decimal_comma=False)
DECIMAL_COMMA = Notation(".", has_decimal_comma=True)
EITHER_MARK = Notation("", has_decimal_comma=True)
"""Between semicolons, a spreadsheet writes ``1,500`` for 1.5, and a program writes ``1.500``."""

_GAPS = " '_\xa0\u2009\u202f\u2019"
"""The thousands separators that are never a decimal mark."""
_UNIT = r" ?[a-zµμ]*$"
_FIRST_GROUP = r"^[-+]?[1-9]\d{0,2}"
_FRACTION_AFTER_COMMA = (
    rf"^[-+]?(?:(?:0|\d[\d{_GAPS}]{{3,}}),\d+|\d+,(?:\d\d?|\d{{4,}}|\d+[eE][-+]?\d+)){_UNIT}"
)
AMBIGUOUS = rf"{_FIRST_GROUP},\d{{3}}{_UNIT}"
"""Matches ``1,500``, which is either 1500 or 1.5."""
_NUMBER = re.compile(rf"[-+]?{UNSIGNED}")


def may_have_separators(texts: pa.Array, usual: Notation | None = None) -> bool:
    """Whether the notation matters for some numbers.

    usual: as for `notation_of`.
    """
    text = np.frombuffer(texts.buffers()[2] or b"", np.uint8)
    if not len(text) or (text.min() > ord(".") and text.max() <= ord("9")):
        return False
    after_point = r"\d{3}\b" if usual else r"\d{3}[.,]\d"
    return bool(matching(texts.drop_null(), rf"^[-+]?\d+(?:[,{_GAPS}]\d|\.{after_point})").any())


def notation_of(texts: pa.Array, usual: Notation | None = None) -> Notation | None:
    """Returns the notation that some numbers show, or None.

    usual: what the table's delimiter suggests.
    """
    texts = texts.drop_null()

    def has(expression: str) -> bool:
        return bool(matching(texts, expression).any())

    def has_only_thousands_after(mark: str) -> bool:
        """A fraction has three digits in every row, or else it has no final zero."""
        is_marked = matching(texts, rf"^[-+]?\d+[{mark}]\d+{_UNIT}")
        is_grouped = matching(texts, rf"{_FIRST_GROUP}[{mark}]\d{{3}}{_UNIT}")
        digits = "2" if usual else "0,2"  # It takes more to overrule the delimiter.
        is_mixed = has(rf"^[1-9]\d{{{digits}}}{_UNIT}") and has(
            rf"{_FIRST_GROUP}[{mark}]\d\d0{_UNIT}"
        )
        return is_mixed and bool(is_grouped[is_marked].all())

    if has(rf"{_FIRST_GROUP}(?:\.\d{{3}})+(?:\.\d{{3}}|,\d+){_UNIT}") or (
        usual and has_only_thousands_after(".")
    ):
        return DECIMAL_COMMA
    if has(_FRACTION_AFTER_COMMA):
        return EITHER_MARK
    commas_group_digits = has(rf"{_FIRST_GROUP}(?:,\d{{2,3}})+(?:,\d{{3}}|\.\d+){_UNIT}")
    if commas_group_digits or has_only_thousands_after(","):
        return DECIMAL_POINT
    return usual or (DECIMAL_POINT if has(rf"^[-+]?\d+\.\d+{_UNIT}") else None)


def in_plain_notation(texts: pa.Array, notation: Notation) -> pa.Array:
    """Rewrites numbers with a decimal point and without thousands separators.

    Other strings stay as they are.
    """
    is_grouped = pc.match_substring_regex(texts, _grouped(notation))
    texts = pc.if_else(
        is_grouped, pc.replace_substring_regex(texts, f"[{notation.separator}{_GAPS}]", ""), texts
    )
    if not notation.has_decimal_comma:
        return texts
    return pc.replace_substring_regex(
        texts, rf"^([-+]?\d+),(\d+(?:[eE][-+]?\d+)?{_UNIT})", r"\1.\2"
    )


def without_separators(texts: pa.Array, usual: Notation | None = None) -> pa.Array:
    """Does the same in the notation that the numbers show. If they show none, ``1,500`` is 1500."""
    if not may_have_separators(texts, usual):
        return texts
    return in_plain_notation(texts, notation_of(texts, usual) or DECIMAL_POINT)


def _grouped(notation: Notation) -> str:
    """Returns an expression for numbers with thousands separators.

    In India, only the last group has three digits.
    """
    separator = f"[{notation.separator}{_GAPS}]"
    mark = "[.,]".replace(notation.separator, "")
    return rf"{_FIRST_GROUP}(?:{separator}\d\d)*(?:{separator}\d{{3}})+(?:{mark}\d+)?{_UNIT}"


def are_rounded_together(distinct: pa.Array, rows: int) -> bool:
    """Whether long numbers were saved as a spreadsheet shows them, and some became equal."""
    return len(distinct) < rows and bool(shortened_example(distinct))


def shortened_example(values: pa.Array | list[Any]) -> str:
    """Returns the first value if all are strings such as ``1.7727E+12``, or else an empty string."""
    if not isinstance(values, pa.StringArray | pa.LargeStringArray) or not len(values):
        return ""
    shortened = r"^\d(?:\.\d{1,6})?[eE]\+(?:09|1\d)$"
    are_shortened = all(matching(some, shortened).all() for some in (values[:1], values))
    return str(values[0]) if are_shortened else ""


def parse_decimal(value: Any) -> Decimal | None:
    """Returns the exact number in a JSON value or a cell, or None. A comma separates thousands."""
    if type(value) is int:
        return Decimal(value)
    if not isinstance(value, str | float):
        return None
    text = value.text if isinstance(value, Numeral) else str(value).strip()
    if len(text) > MAX_LENGTH:
        return None
    if not _NUMBER.fullmatch(text) and re.match(_grouped(DECIMAL_POINT), text):
        text = re.sub(f"[,{_GAPS}]", "", text)
    return Decimal(text) if _NUMBER.fullmatch(text) else None


def parse_integer(value: Any, *, may_be_rounded: bool = False) -> int | None:
    """Returns the integer in a JSON value or a cell, or None if there is none that fits 64 bits.

    may_be_rounded: accept a huge number with an exponent, which has lost its last digits. Two ids
        would become one.
    """
    # 010 may be octal or hexadecimal.
    if isinstance(value, str) and re.match(r"\s*[-+]?0\d", value):
        return None
    number = value if type(value) is int else parse_decimal(value)
    if number is None or not -(2**63) <= number < 2**63 or number != int(number):
        return None
    lacks_digits = (
        isinstance(number, Decimal) and abs(number) >= EXACT and int(number.as_tuple().exponent) > 0
    )
    return None if lacks_digits and not may_be_rounded else int(number)


def as_ballot(value: Any) -> int | str:
    """Returns a JSON value as an integer, or else as written, like ``1.10`` or ``[1,8]``."""
    number = parse_integer(value)
    if number is not None:
        return number
    return value if isinstance(value, str) else exact_json.dumps(value)


def parse_float(value: Any) -> float | None:
    """Returns the nearest float to the number in a JSON value or a cell, or None."""
    if isinstance(value, float):
        return float(value)
    if isinstance(value, str) and re.fullmatch(r"(?i)[-+]?(?:nan|inf|infinity)", value):
        return float(value)
    number = parse_decimal(value)
    return float(number) if number is not None and math.isfinite(float(number)) else None


def parse_number(value: Any) -> int | float | None:
    """Returns what `parse_integer` does, or a float if the number has a fraction."""
    number = parse_decimal(value)
    if number is None or number == number.to_integral_value():
        return parse_integer(value)
    return float(number) if abs(number) < EXACT else None


def add_exactly(numbers: Iterable[float]) -> int | float:
    """Adds numbers as they are written, so that 0.1 and 0.2 make 0.3."""
    total = sum(Decimal(str(number)) for number in numbers)
    return int(total) if total == int(total) else float(total)


def number_array(numbers: Sequence[float | None]) -> pa.Array:
    """Returns integers if all the numbers are, and floats otherwise."""
    if float not in set(map(type, numbers)):
        return pa.array(numbers, pa.int64())
    return pa.array([None if number is None else float(number) for number in numbers], pa.float64())


def parse_integers(texts: pa.Array) -> pa.Array | None:
    """Does what `parse_integer` does for a column of strings.

    Returns None if some need that function.
    """
    if pc.any(pc.match_substring(texts, ".")).as_py():
        texts = pc.replace_substring_regex(texts, r"\.0*$", "")
    if not pc.all(pc.match_substring_regex(texts, r"^-?(?:0|[1-9][0-9]*)$"), min_count=0).as_py():
        return None
    try:
        return texts.cast(pa.int64())
    except pa.ArrowInvalid:
        return None
