"""Shortens the numbers and ids in lines, so that lines of one shape become equal."""

from __future__ import annotations

from tracekit.base.arrays import Bytes, Int64
from tracekit.kernels.engine import kernel

from .characters import ZERO

OTHER, LETTER, DIGIT = range(3)
"""The classes of bytes. A run is a sequence of letters and digits."""
ANY_LETTER = ord("a")


@kernel
def shorten_runs(
    text: Bytes, offsets: Int64, classes: Bytes, longest: int, text_out: Bytes, offsets_out: Int64
) -> None:
    """Writes ``0`` for each run of digits, and ``a0`` for each run of both letters and digits.

    String i is ``text[offsets[i]:offsets[i + 1]]``. One of more than `longest` bytes is copied.
    """
    end = 0
    for row in range(len(offsets) - 1):
        start = offsets[row]
        stop = offsets[row + 1]
        is_copied = stop - start > longest
        run_start = end
        seen = OTHER
        for at in range(start, stop + 1):
            kind = OTHER if at == stop or is_copied else classes[text[at]]
            if kind == OTHER and seen & DIGIT:
                end = run_start
                if seen & LETTER:
                    text_out[end] = ANY_LETTER
                    end += 1
                text_out[end] = ZERO
                end += 1
            if at < stop:
                text_out[end] = text[at]
                end += 1
            seen |= kind
            if kind == OTHER:
                run_start = end
                seen = OTHER
        offsets_out[row + 1] = end
