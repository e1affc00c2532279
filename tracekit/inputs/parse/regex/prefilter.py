"""Spares RE2 the strings that lack a word which every match has.

RE2 takes a step for each byte, while a kernel looks for a word at dozens of positions at once.
"""

from collections.abc import Callable, Collection

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Bytes
from tracekit.base.arrow_functions import take
from tracekit.inputs.parse.regex.captures import by_slices, bytes_of
from tracekit.inputs.parse.regex.expressions import Expression
from tracekit.kernels.engine import kernels
from tracekit.kernels.text.characters import LOWERCASE

PREFILTER_FROM = 1 << 24
"""With fewer bytes, too little is saved to pay for compiling the kernel."""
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
    table = np.array([_as_row(start.encode()) for start in starts], np.uint8)
    run = kernels("text.captures", texts.nbytes)

    def search_slice(some: pa.Array) -> Bool:
        is_found = _may_have_words(run.mark_words, table, some)
        rows = np.flatnonzero(is_found)
        if 2 * len(rows) > len(some):  # Searching all strings is cheaper than copying most.
            return search(some)
        is_found[rows] = search(take(some, rows))
        return is_found

    return np.concatenate(by_slices(search_slice, texts))


def _as_row(word: bytes) -> list[list[int]]:
    """Returns a word as `mark_words` takes it. Any byte fits after the end of a short one."""
    padding = [0xFF] * (WIDTH - len(word))
    return [[LOWERCASE] * len(word) + padding, [byte | LOWERCASE for byte in word] + padding]


def _may_have_words(mark_words: Callable[..., None], table: Bytes, texts: pa.Array) -> Bool:
    """Returns all strings that have one of the words, and a few others."""
    text, offsets = bytes_of(texts)
    stop = max(int(offsets[-1]) - (WIDTH - 1), 0)
    may_have: Bool = offsets[1:] > stop  # The last bytes are too few to be compared.
    for start in range(offsets[0], stop, BLOCK):
        marks = np.zeros(min(BLOCK, stop - start), np.bool_)
        mark_words(text[start:], table, marks)
        positions = start + np.flatnonzero(marks)
        may_have[np.searchsorted(offsets, positions, "right") - 1] = True
    return may_have
