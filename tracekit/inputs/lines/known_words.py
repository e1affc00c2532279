"""Finds many known words in many lines, as ``grep -w -f`` does."""

import string
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64
from tracekit.inputs.parse.regex.captures import by_slices, bytes_of
from tracekit.kernels.engine import kernels
from tracekit.kernels.text.whole_words import IN_KNOWN, IN_WORD, STARTS_KNOWN


class Occurrences(NamedTuple):
    """The line and the word of each occurrence, and where in the lines' buffer it starts."""

    rows: Int64
    words: Int64
    starts: Int64


def find_known_words(lines: pa.Array, words: pa.Array) -> Occurrences:
    """Finds distinct words, none of which is empty. O(bytes), for words of a bounded length."""
    if not len(words):
        return Occurrences(*np.empty((3, 0), np.int64))
    run = kernels("text.whole_words", lines.nbytes)
    letters, bounds = bytes_of(words)
    slots = np.full(2 << len(words).bit_length(), -1)
    run.fill_slots(letters, bounds, slots)

    flags = np.zeros(256, np.uint8)
    flags[list(f"{string.ascii_letters}{string.digits}_".encode())] = IN_WORD
    flags[letters[bounds[0] : bounds[-1]]] |= IN_KNOWN
    flags[letters[bounds[:-1]]] |= STARTS_KNOWN
    has_length = (np.bincount(np.diff(bounds)) > 0).astype(np.uint8)

    def search(part: pa.Array) -> Int64:
        total = 2 * len(part)
        while True:
            hits = np.empty((total, 3), np.int64)
            total = run.find_words(*bytes_of(part), letters, bounds, slots, flags, has_length, hits)
            if total <= len(hits):
                hits[:total, 0] += part.offset - lines.offset
                return hits[:total]

    return Occurrences(*np.concatenate(by_slices(search, lines)).T)


def mask_words(lines: pa.Array, words: pa.Array) -> pa.Array:
    """Replaces the first byte of some ASCII words by a digit, so that shapes leave them out."""
    starts = find_known_words(lines, words).starts
    if not len(starts):
        return lines
    text, offsets = bytes_of(lines)
    masked = text.copy()
    masked[starts] = ord("0")
    return pa.LargeStringArray.from_buffers(len(lines), pa.py_buffer(offsets), pa.py_buffer(masked))
