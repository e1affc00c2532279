"""Offsets and ranges in the settings of numeric fields, such as ``index={a}+1..{b}``."""

import re
from collections.abc import Mapping

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.inputs.parse.numbers import without_separators
from tracekit.inputs.parse.values import Values, with_strings

THROUGH = ".."
RANGE_VERBS = ("apply", "entry", "propose")
"""The verbs whose `index` may be a range."""

# Nine operands of 18 digits cannot overflow.
_OPERAND = r"(?:\{[^{}]*[^{}.]\}|[0-9]{1,18})"
_SUM = rf"{_OPERAND}(?: *[-+] *{_OPERAND}){{0,8}}"
_RANGE = re.compile(rf"({_SUM}) *\.\. *({_SUM})")
_NUMBER = r"^[\[(<]?(?P<digits>-?\d{1,18})[\])>]?$"


def is_range(setting: str) -> bool:
    """Whether a setting has the form ``FIRST..LAST``."""
    return _RANGE.fullmatch(setting) is not None


def is_sum(setting: str) -> bool:
    """Whether a setting adds or subtracts."""
    return bool(re.fullmatch(_SUM, setting)) and not re.fullmatch(_OPERAND, setting)


def calculate(setting: str, known: Mapping[str, Values], size: int) -> Values:
    """Returns each row's sum or range as a string, unless some operand is not a whole number."""
    if ends := _RANGE.fullmatch(setting):
        first, last = (calculate(end, known, size).texts() for end in ends.groups())
        return Values.joined([first, THROUGH, last])

    total = np.zeros(size, np.int64)
    is_known = np.full(size, True)
    for sign, operand in re.findall(rf"([-+]?) *({_OPERAND})", setting):
        if operand.isdigit():
            total += int(sign + operand)
            continue
        numbers = _extract_numbers(known.get(operand[1:-1], Values.absent(size)), _NUMBER)
        total += -numbers.integers() if sign == "-" else numbers.integers()
        is_known &= numbers.present
    return Values.of_texts(pa.array(total, mask=~is_known).cast(pa.string()))


def split_ranges(ranges: Values) -> tuple[Values, Int64]:
    """Returns the last number and the size of each calculated range.

    The number is absent if the string is not a range. A range that runs backward has a negative
    size.
    """
    first = _extract_numbers(ranges, r"^(?P<digits>-?\d{1,18})\.\.-?\d+$")
    last = _extract_numbers(ranges, r"\.\.(?P<digits>-?\d{1,18})$").only(first.present)
    return last, last.integers() - first.integers() + 1


def _extract_numbers(values: Values, expression: str) -> Values:
    if not values.present.any():
        return Values.absent(len(values))
    groups = pc.extract_regex(without_separators(values.distinct), expression)
    digits = with_strings(values, groups.flatten()[0])
    return Values(digits.codes, digits.distinct.cast(pa.int64()))
