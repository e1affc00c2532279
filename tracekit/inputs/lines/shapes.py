"""Finds the shape of each line: its words, without punctuation, dates, numbers and ids.

Expressions define a shape, but take 100 ns a byte. So in a long log, a kernel first finds the lines
with the same words, and only one of each goes through the expressions.
"""

import string

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.inputs.parse.times.stamps import MONTHS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.leftovers import mask
from tracekit.kernels.engine import kernels
from tracekit.kernels.text.line_shapes import DIGIT, HEX_LETTER, LETTER

SHAPE_LENGTH = 240
KERNEL_FROM = 1 << 21
"""With fewer bytes, the kernel saves less than it takes to load it."""
_WORDS_OF_DATES = (
    rf"\b(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? (?:# )?)?(?:{'|'.join(MONTHS)})[ /-]#"
    r"|# (?:UTC|[AP]M)\b|^\[? ?# [mu]?s\b|#µs"
)
"""Matches what is left of a time once its numbers are masked."""
_HEX_ID = r"(?: ?\b(?:[a-f]{4}|[a-f]{6,})\b ?)+"
"""One UUID in twenty has a group without a digit."""


def find_shapes(lines: pa.Array) -> Values:
    """Returns the shape of each line. O(bytes)."""
    if lines.nbytes < KERNEL_FROM:
        return _spell_shapes(lines)
    codes = Values.of_numbers(pa.array(_hash_words(lines)), bulk=False).codes
    examples = np.zeros(codes.max() + 1, np.int64)
    examples[codes] = np.arange(len(lines))
    return _spell_shapes(lines.take(examples)).take(codes)


def _spell_shapes(lines: pa.Array) -> Values:
    masked = mask(lines)
    words = pc.replace_substring_regex(masked.distinct, _WORDS_OF_DATES, " ")
    # Compiling the class of all letters takes longer than reading a small log.
    is_ascii = pc.all(pc.string_is_ascii(words)).as_py()
    words = pc.replace_substring_regex(words, "[^A-Za-z]+" if is_ascii else r"\PL+", " ")
    words = pc.utf8_trim_whitespace(pc.replace_substring_regex(words, _HEX_ID, " "))
    return Values.of_texts(pc.utf8_slice_codeunits(words, 0, SHAPE_LENGTH)).take(masked.codes)


def _hash_words(lines: pa.Array) -> Int64:
    classes = np.zeros(256, np.uint8)
    classes[list(string.ascii_letters.encode())] = LETTER
    classes[list(b"abcdef")] = HEX_LETTER
    classes[list(string.digits.encode())] = DIGIT
    hashes = np.empty(len(lines), np.int64)
    kernels("text.line_shapes", lines.nbytes).hash_words(*bytes_of(lines), classes, hashes)
    return hashes
