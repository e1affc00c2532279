"""Splits names into words, and tells whether one is probably a misspelling of another."""

import re
from collections.abc import Collection, Sequence
from functools import lru_cache

ENDINGS = ("s", "d", "ed", "es", "ing")
MIN_LETTERS = 5
"""Among names that are shorter, one changed letter usually makes another word."""


def near_miss(name: str, known: Collection[str]) -> str | None:
    """The known name that this one probably means.

    None if it is known itself, or is like none of them.
    """
    if name in known:
        return None
    letters = _letters(name)
    index = _ends(tuple(known))
    known = [other for other, first, last in index if letters[:1] == first or letters[-1:] == last]
    same = (other for other in known if are_spelled_alike(name, other))
    close = (other for other in known if len(other) >= MIN_LETTERS and is_near_miss(name, other))
    return next(same, None) or next(close, None)


@lru_cache(maxsize=16)
def _ends(names: tuple[str, ...]) -> list[tuple[str, str, str]]:
    """Each name with its first and last letter.

    A slip leaves one of them, which saves time in a wide table.
    """
    return [(name, _letters(name)[:1], _letters(name)[-1:]) for name in names]


def are_spelled_alike(one: str, other: str) -> bool:
    """Whether two words differ at most in case and punctuation. A minus sign is not punctuation."""
    return _letters(one) == _letters(other) != "" and one.startswith("-") == other.startswith("-")


def is_near_miss(wanted: str, found: str) -> bool:
    """Whether two words differ only in case, punctuation, an ending, or one letter.

    200 and 201 are unrelated.
    """
    short, long = sorted((_letters(wanted), _letters(found)), key=len)
    if short == long:
        return are_spelled_alike(wanted, found)
    if len(short) < 3:
        return False
    has_ending = long.startswith(short) and long.removeprefix(short) in ENDINGS
    are_similar = has_ending or _are_one_slip_apart(short, long)
    return are_similar and re.findall(r"\d+", short) == re.findall(r"\d+", long)


def _are_one_slip_apart(short: str, long: str) -> bool:
    """Whether two letters are swapped, or one is added or replaced in a word of more than three."""
    # Compare what is left from the first difference on.
    same = 0
    while same < min(len(short), len(long)) and short[same] == long[same]:
        same += 1
    one = short[same:]
    other = long[same:]
    is_swapped = one[:2] == other[:2][::-1] and one[2:] == other[2:]
    is_added = other[1:] == one
    is_replaced = other[1:] == one[1:]
    return is_swapped or (len(long) > 3 and (is_added or is_replaced))


def common_prefix(texts: Collection[str]) -> str:
    """Returns the longest start that all strings share."""
    # No two differ earlier than the first and the last in sorted order.
    first = min(texts, default="")
    return first[: count_shared(first, max(texts, default=""))]


def count_shared(one: Sequence[object], other: Sequence[object]) -> int:
    """Returns how many leading items two sequences share."""
    length = min(len(one), len(other))
    return next((at for at in range(length) if one[at] != other[at]), length)


def letters_of(name: str) -> str:
    """Returns a name without what people and spreadsheets change.

    For example, ``Start Ms`` then equals ``start_ms``.
    """
    return re.sub(r"[\W_]+", "", name).casefold()


@lru_cache(maxsize=1024)
def _letters(word: str) -> str:
    return letters_of(re.sub(r"\.0+$", "", word))


def split_words(text: str) -> list[str]:
    """Splits ``lockAcquired`` or ``LOCK_ACQUIRED`` into lock, acquired."""
    return [word.lower() for word in re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+", text)]
