"""Spares RE2 the strings that lack a word which every match has.

RE2 takes a step for each byte, while NumPy looks for a word at dozens of positions at once.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Bytes, Int64
from tracekit.base.arrow_functions import take
from tracekit.inputs.parse.regex.captures import by_slices, bytes_of
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.kernels.characters import LOWERCASE

PREFILTER_FROM = 1 << 20
"""With fewer bytes, there is little to save."""
MAX_WORDS = 12
"""With more words, RE2 is no slower."""
WIDTH = 4
"""Only this many bytes of a word are compared."""
BLOCK = 1 << 18
"""This many bytes are searched at once, so that they stay in the processor's cache."""
_OTHER_CASES = {"k": "\N{KELVIN SIGN}", "s": "\N{LATIN SMALL LETTER LONG S}"}
"""The characters beyond ASCII that RE2 takes for an ASCII letter in another case."""


def have_words(words: Collection[str], texts: pa.Array) -> Bool:
    """Returns which strings contain any of some runs of letters, in any letter case."""
    return search_with_words(Expression(f"(?i){'|'.join(words)}", ()).found_in, words, texts)


def search_with_words(
    search: Callable[[pa.Array], Bool], words: Collection[str], texts: pa.Array
) -> Bool:
    """Returns ``search(texts)``, faster if few of the strings have any of the words.

    words: each string that the search finds has one of them, in any letter case.
    """
    starts = {word[:WIDTH].lower() for word in words}
    are_usable = all(word and word.isascii() for word in words) and 0 < len(starts) <= MAX_WORDS
    if not are_usable or texts.nbytes < PREFILTER_FROM:
        return search(texts)
    starts |= {other for letter, other in _OTHER_CASES.items() if letter in "".join(starts)}
    folded = [bytes(byte | LOWERCASE for byte in start.encode()) for start in starts]

    def search_slice(some: pa.Array) -> Bool:
        is_found = _may_have_words(folded, some)
        rows = np.flatnonzero(is_found)
        if 2 * len(rows) > len(some):  # Searching all strings is cheaper than copying most.
            return search(some)
        is_found[rows] = search(take(some, rows))
        return is_found

    return np.concatenate(by_slices(search_slice, texts))


def _may_have_words(words: Collection[bytes], texts: pa.Array) -> Bool:
    """Returns all strings that have one of the words, and a few others.

    words: of at most `WIDTH` bytes, each with the bit `LOWERCASE`.
    """
    text, offsets = bytes_of(texts)
    stop = max(int(offsets[-1]) - (WIDTH - 1), 0)
    may_have: Bool = offsets[1:] > stop  # The last bytes are too few to be compared.
    for start in range(offsets[0], stop, BLOCK):
        block = text[start : min(start + BLOCK, stop) + WIDTH - 1] | np.uint8(LOWERCASE)
        for word in words:
            positions = start + _find(word, block)
            may_have[np.searchsorted(offsets, positions, "right") - 1] = True
    return may_have


def _find(word: bytes, block: Bytes) -> Int64:
    """Returns where a word starts, except in the last bytes of the block."""
    size = len(block) - (WIDTH - 1)
    is_start = block[:size] == word[0]
    for offset, byte in enumerate(word[1:], 1):
        is_start &= block[offset : offset + size] == byte
    return np.flatnonzero(is_start)
