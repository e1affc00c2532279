"""Predicts how a template's words look after damage, or in an encoding that was not known."""

import re
from collections.abc import Sequence

from tracekit.inputs.open.undecoded import UNPRINTABLE

BYTE = rf"(?-i:[{UNPRINTABLE}\xa0-\xff])"
"""Matches any character that an undecoded byte may have become."""
TELLING_BYTE = r"(?-i:[\x80-\x9f\xc0-\xd6\xd8-\xff\x{fffd}])"
"""Matches those of them that do not decorate ordinary logs, as ``···`` and ``»`` do."""


def as_misread(words: Sequence[str]) -> str:
    """Returns an RE2 expression for a series of lowercase words with undecoded bytes in them."""
    spellings = (re.sub(r"[a-z]+|[^a-z]+", _spell, word) for word in words)
    return f"(?i:(?:^|[^a-z]){'.*'.join(spellings)}(?:[^a-z]|$))"


def _spell(match: re.Match[str]) -> str:
    letters = match[0]
    if letters.isascii():
        # Some letter must be left, or any run of such bytes would match.
        first = letters[0]
        rest = letters[1:]
        damaged_rest = "".join(f"{BYTE}*(?:{letter}|{BYTE})" for letter in rest)
        return f"(?:{first}{damaged_rest}|{BYTE}{rest})"
    # Some bytes of other letters may happen to be ASCII, or valid UTF-8.
    if len(letters) == 1:
        return rf"\S*{BYTE}\S*"
    return rf"\S*(?:{TELLING_BYTE}\S?{BYTE}|{BYTE}\S?{TELLING_BYTE})\S*"
