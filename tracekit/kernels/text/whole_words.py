"""Finds any number of known words in lines, in one pass.

A word may have punctuation inside, as ``ord-17`` has, so lines cannot simply be split. Instead, a
hash grows from each place where a word may start, and is looked up wherever it may end.
"""

from tracekit.base.arrays import Bytes, Int64
from tracekit.kernels.engine import kernel
from tracekit.kernels.text.characters import DASH, DOT, ZERO

IN_WORD = 1
IN_KNOWN = 2
STARTS_KNOWN = 4
"""The flags of a byte: it is a letter, a digit or ``_``; a known word has it, or starts with it."""
FACTOR = 1_000_003
HASH_BITS = (1 << 40) - 1


@kernel
def fill_slots(words: Bytes, bounds: Int64, slots: Int64) -> None:
    """Enters each word's number into a hash table, whose size is a power of 2. Free slots are -1."""
    for word in range(len(bounds) - 1):
        code = 0
        for at in range(bounds[word], bounds[word + 1]):
            code = ((code + words[at]) * FACTOR) & HASH_BITS
        slot = (code ^ code >> 17) & (len(slots) - 1)
        while slots[slot] >= 0:
            slot = (slot + 1) & (len(slots) - 1)
        slots[slot] = word


@kernel
def look_up(
    text: Bytes, start: int, end: int, code: int, words: Bytes, bounds: Int64, slots: Int64
) -> int:
    """Returns the number of the word ``text[start:end]``, whose hash is `code`, or -1."""
    slot = (code ^ code >> 17) & (len(slots) - 1)
    while slots[slot] >= 0:
        word = int(slots[slot])
        if bounds[word + 1] - bounds[word] == end - start:
            at = start
            while at < end and text[at] == words[bounds[word] + at - start]:
                at += 1
            if at == end:
                return word
        slot = (slot + 1) & (len(slots) - 1)
    return -1


@kernel
def ends_word(text: Bytes, end: int, stop: int, flags: Bytes) -> bool:
    """Whether a word may end here. ``ord-1`` is a word of ``ord-1.pdf``, but not of ``ord-1.5``."""
    if end == stop:
        return True
    if text[end] in (DASH, DOT) and end + 1 < stop:
        return not ZERO <= text[end + 1] <= ZERO + 9
    return not flags[text[end]] & IN_WORD


@kernel
def find_words(
    text: Bytes,
    offsets: Int64,
    words: Bytes,
    bounds: Int64,
    slots: Int64,
    flags: Bytes,
    has_length: Bytes,
    hits_out: Int64,
) -> int:
    """Lists the line, the word and the offset of each occurrence. The longest word wins.

    Returns their number, even if `hits_out` has no room for all.
    """
    hits = 0
    for row in range(len(offsets) - 1):
        start = offsets[row]
        stop = offsets[row + 1]
        while start < stop:
            longest = -1
            if flags[text[start]] & STARTS_KNOWN:
                code = 0
                end = start
                limit = min(stop, start + len(has_length) - 1)
                while end < limit and flags[text[end]] & IN_KNOWN:
                    code = ((code + text[end]) * FACTOR) & HASH_BITS
                    end += 1
                    if has_length[end - start] and ends_word(text, end, stop, flags):
                        word = look_up(text, start, end, code, words, bounds, slots)
                        longest = word if word >= 0 else longest
            if longest >= 0:
                if hits < len(hits_out):
                    hits_out[hits, 0] = row
                    hits_out[hits, 1] = longest
                    hits_out[hits, 2] = start
                hits += 1
                start += bounds[longest + 1] - bounds[longest]
            while start < stop and flags[text[start]] & IN_WORD:
                start += 1
            start += 1
    return hits
