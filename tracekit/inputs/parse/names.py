"""Finds the names in log messages, so that messages which differ only in them are judged once.

    sent mail to alice in # ms          sent mail to zzzzz in # ms
    sent mail to robert in # ms         sent mail to zzzzz in # ms
    sent mail to leader in # ms         sent mail to leader in # ms

A name has no digit to give it away. It is a word that means nothing to tracekit, in a position
where otherwise equal messages have many such words. Whatever tracekit makes of a message's words
is then the same for any name, and for the stand-in.
"""

import re
from collections.abc import Collection, Iterator
from functools import cache
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize
from tracekit.english.lists import WORDS
from tracekit.inputs.parse.regex.captures import bytes_of
from tracekit.inputs.parse.regex.expressions import NOT_IN_RE2
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching, numbers_of

MANY_NAMES = 8
"""This many different words in one position are names."""
MIN_MESSAGES = 100
"""Fewer messages are judged in less time than it takes to find their names."""
STAND_INS = ["zzzzz", "Zzzzz", "zzzzes", "Zzzzes"]
"""They keep what is read from a word's form: whether it is a title, and whether it is a plural."""
NAME = r"^[A-Za-z][a-z]{4,}$"
"""Shorter words, and those in other forms, may be read differently from the stand-in."""
STEM = 4
"""A word that starts with as many letters of a known one may be another form of it."""
_HAS_STEM = rf"[a-z]{{{STEM}}}(?![?*])"
"""Matches an expression whose matches all begin with the same stem."""
_IS_IN_WORD = np.array([byte >= 128 or bool(re.match(r"\w", chr(byte))) for byte in range(256)])


def without_names(messages: pa.Array, keep: Collection[str] = ()) -> Values:
    """Returns distinct messages with a stand-in for each name. O(bytes).

    keep: further words that mean something, in lower case.
    """
    if len(messages) < MIN_MESSAGES:
        return Values.of_texts(messages)
    pieces, first_pieces = _split(messages)
    words = Values.of_texts(pieces)
    is_unknown = find_unknown(words.distinct, keep)[words.codes]
    form = matching(words.distinct, "^[A-Z]") + 2 * matching(words.distinct, "[^siu]s$")
    spellings = pa.concat_arrays([words.distinct, pa.array(STAND_INS)])
    stand_ins = len(words.distinct) + form[words.codes]

    def replace(chosen: Bool) -> Values:
        new_pieces = spellings.take(np.where(chosen, stand_ins, words.codes))
        lists = pa.LargeListArray.from_arrays(first_pieces, new_pieces)
        return Values.of_texts(pc.binary_join(lists, ""))

    # Count the different words in each position of the messages that are otherwise equal.
    unknown = np.flatnonzero(is_unknown)
    message = np.searchsorted(first_pieces, unknown, "right") - 1
    frame = replace(is_unknown).codes[message]
    slots, slot = factorize(combine_codes(frame, unknown - first_pieces[message]))
    _, one_of_each = np.unique(combine_codes(slot, words.codes[unknown]), return_index=True)
    variety = np.bincount(slot[one_of_each], minlength=len(slots))

    is_name = np.zeros(len(pieces), np.bool_)
    is_name[unknown] = variety[slot] >= MANY_NAMES
    return replace(is_name)


def _split(messages: pa.Array) -> tuple[pa.Array, Int64]:
    """Cuts messages into words and what is between them.

    Returns all the pieces, and the number of each message's first piece, followed by their total.
    """
    text, offsets = bytes_of(messages)
    is_cut = np.diff(_IS_IN_WORD[text], prepend=False, append=False)
    is_cut[offsets] = True
    cuts = offsets[0] + np.flatnonzero(is_cut[offsets[0] : offsets[-1] + 1])
    pieces = pa.LargeStringArray.from_buffers(len(cuts) - 1, pa.py_buffer(cuts), pa.py_buffer(text))
    return pieces, np.searchsorted(cuts, offsets)


def find_unknown(words: pa.Array, keep: Collection[str] = ()) -> Bool:
    """Returns which words could be names, because tracekit has no meaning for them."""
    stems, pattern = _known_words()
    lower = pc.ascii_lower(words)
    is_known = _are_among(pc.utf8_slice_codeunits(lower, 0, STEM), stems) | matching(lower, pattern)
    is_unknown: Bool = matching(words, NAME) & ~is_known & ~_are_among(lower, keep)
    return is_unknown


def _are_among(words: pa.Array, others: Collection[str]) -> Bool:
    return numbers_of(pc.is_in(words, value_set=pa.array(list(others), words.type)))


@cache
def _known_words() -> tuple[set[str], str]:
    """Returns the stems in ``words.toml``, and an expression for its words that start otherwise."""
    entries = set(_entries(WORDS))
    stems = {run[:STEM] for entry in entries for run in re.findall(f"[a-z]{{{STEM},}}", entry)}
    patterns = (entry for entry in entries if not entry.isalpha() and not NOT_IN_RE2.search(entry))
    others = sorted(entry for entry in patterns if not re.match(_HAS_STEM, entry))
    return stems, f"^(?:{'|'.join(others)})$"


def _entries(part: Any) -> Iterator[str]:
    if isinstance(part, str):
        yield from part.split()
    elif isinstance(part, dict | list):
        for inner in part.values() if isinstance(part, dict) else part:
            yield from _entries(inner)
