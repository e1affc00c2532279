"""Writes lists of integers as text."""

from typing import Any

from tracekit.base.arrays import Bytes, Int64
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import COMMA, ZERO

Array = Any


@kernel
def write_lists(
    items: Array, begins: Int64, lengths: Int64, text_out: Bytes, ends_out: Int64
) -> None:
    """Writes each list's integers, which must not be negative, with commas between them.

    begins, lengths: shape (n,): where each list is in `items`. ends_out: shape (n,): where its text
        ends.
    """
    end = 0
    for row in range(len(begins)):
        for k in range(lengths[row]):
            if k:
                text_out[end] = COMMA
                end += 1
            number = int(items[begins[row] + k])
            digits = 1
            rest = number
            while rest >= 10:
                rest //= 10
                digits += 1
            for back in range(digits):
                text_out[end + digits - 1 - back] = ZERO + number % 10
                number //= 10
            end += digits
        ends_out[row] = end
