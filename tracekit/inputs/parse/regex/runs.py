"""Groups strings that differ only in their numbers and ids.

Replacing those with RE2 takes ten times as long, so it is then done only once for each group.
"""

import string

import numpy as np
import pyarrow as pa

from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.inputs.parse.values import Values
from tracekit.kernels.engine import kernels
from tracekit.kernels.text.line_shapes import DIGIT, LETTER

ANY_LENGTH = 1 << 62
KERNEL_FROM = 1 << 22
"""With fewer bytes, the kernel saves less than it takes to load it."""


def with_zeros(texts: pa.Array) -> pa.Array:
    """Replaces every digit by 0."""
    texts = pa.concat_arrays([texts.cast(pa.large_string()).fill_null("")])
    _, offsets, data = texts.buffers()
    zeros = (data.to_pybytes() if data else b"").translate(bytes.maketrans(b"123456789", b"0" * 9))
    return pa.LargeStringArray.from_buffers(len(texts), offsets, pa.py_buffer(zeros))


def group_alike(
    texts: pa.Array, letters: str = string.ascii_letters, longest: int = ANY_LENGTH
) -> Values:
    """Returns a string for each that differs from it only in the runs that have a digit. O(bytes).

    A run consists of digits and `letters`, which must include ``a``. It still has a digit, and has
    a letter only if it had one. A string of more than `longest` bytes keeps its length.
    """
    if texts.nbytes < KERNEL_FROM:
        return Values.of_texts(with_zeros(texts))
    classes = np.zeros(256, np.uint8)
    classes[list(letters.encode())] = LETTER
    classes[list(string.digits.encode())] = DIGIT

    text, offsets = bytes_of(texts.fill_null(""))
    short_text = np.empty(offsets[-1] - offsets[0], np.uint8)
    short_offsets = np.zeros(len(offsets), np.int64)
    run = kernels("text.line_shapes", len(short_text))
    run.shorten_runs(text, offsets, classes, longest, short_text, short_offsets)
    buffers = (pa.py_buffer(short_offsets), pa.py_buffer(short_text))
    return Values.of_texts(pa.LargeStringArray.from_buffers(len(texts), *buffers))
