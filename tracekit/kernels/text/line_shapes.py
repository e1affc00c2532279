"""Shortens the numbers and ids in lines, so that lines of one shape become equal."""

from tracekit.base.arrays import Bytes, Int64
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import SPACE, ZERO

OTHER, LETTER, DIGIT = range(3)
"""The classes of bytes. A run is a sequence of letters and digits."""
HEX_LETTER = 4
"""Only `hash_words` tells these from other letters."""
ANY_LETTER = ord("a")
FACTOR = 251
HASH_BITS = (1 << 55) - 1
"""A hash times `FACTOR` still fits a signed integer."""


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


@kernel
def hash_words(text: Bytes, offsets: Int64, classes: Bytes, hashes: Int64) -> None:
    """Hashes the words of each string: its runs without a digit that are no hexadecimal ids."""
    for row in range(len(hashes)):
        at = offsets[row]
        stop = offsets[row + 1]
        of_words = 0
        is_in_word = False
        while at < stop:
            run_start = at
            with_run = of_words
            seen = OTHER
            while at < stop and classes[text[at]] != OTHER:
                with_run = (with_run * FACTOR + text[at]) & HASH_BITS
                seen |= classes[text[at]]
                at += 1
            length = at - run_start
            is_id = seen == HEX_LETTER and (length == 4 or length > 5)
            is_word = length > 0 and seen & DIGIT == 0 and not is_id
            if is_word:
                of_words = with_run
                is_in_word = True
            is_foreign = at < stop and text[at] >= 128  # It may be a letter of another alphabet.
            if is_in_word and not (is_foreign and (is_word or length == 0)):
                of_words = (of_words * FACTOR + SPACE) & HASH_BITS
            if is_foreign:
                of_words = (of_words * FACTOR + text[at]) & HASH_BITS
            is_in_word = is_foreign
            at += 1
        hashes[row] = of_words
