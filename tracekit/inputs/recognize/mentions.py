"""Recognizes a write in free text.

Examples are ``applied key=cart:1 value=208`` and the command ``write k2 16``.
"""

from __future__ import annotations

import re

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64
from tracekit.trace.columns import matching

MAX_SIGHTINGS = 1000
"""Only this many records of one call are looked at."""
MAX_LENGTH = 200
"""Longer keys and values are not searched for, since logs cut them off."""
KEY_LABELS = "key|k|object|register|path"
VALUE_LABELS = "value|val|v|new|new_?value|payload|data|element|item"
BETWEEN = r"""\\?["']?\s*[=: ]\s*\\?["']?"""
"""Matches what separates a label from its value in logfmt, JSON and prose."""
_START = r"(?:(?<![\w.:-])|(?<=key:))"
_END = r"(?![\w-]|[.:/]\w)"
_REPLACED = r"""(?!["']?\s*[-=]>)"""
"""``207 -> 208`` is not a write of 207."""


def labelled(labels: str, value: str = r"[\w.:/#@-]*\w") -> re.Pattern[str]:
    """Finds a value after one of some labels. Group 1 is the value."""
    return re.compile(rf"(?<![\w.-])(?i:{labels}){BETWEEN}({value}){_END}")


def token(text: str) -> str:
    """An RE2 expression for a string that is not part of a longer word."""
    return rf"(?:^|\W){re.escape(text)}(?:\W|$)"


def containing(texts: pa.Array, *words: str) -> Int64:
    """The positions of the first strings that have all the words."""
    rows = np.arange(len(texts))
    for word in words:
        rows = rows[matching(texts.take(rows), token(word))] if len(rows) else rows
    return rows[:MAX_SIGHTINGS]


def is_searchable(text: str | None) -> bool:
    """Whether a key or a value can be looked for."""
    return text is not None and 0 < len(text) <= MAX_LENGTH and text.isprintable()


def names_key(text: str, key: str) -> bool:
    """Whether a text names a key. A number could be anything, so it needs a label."""
    if key.lstrip("-").isdecimal():
        return labelled(KEY_LABELS, re.escape(key)).search(text) is not None
    return re.search(f"{_START}{re.escape(key)}{_END}", text) is not None


def names_write(text: str, key: str | None, value: str) -> bool:
    """Whether a string names a key with a value that has a label or is next to the key."""
    written = f"{re.escape(value)}{_END}{_REPLACED}"
    has_label = labelled(VALUE_LABELS, written).search(text) is not None
    if key is None or not names_key(text, key):
        return key is None and has_label
    name = f"{_START}{re.escape(key)}"
    after = rf"""{name}["']?(?:\s*(?::=|[=,]|: |[-=]>| to |\s)|:? ?\S+ [-=]>| \[[^,\]]*,)\s*["']?{written}"""
    before = rf"""(?<![\w.:=-]){written}["']? (?:to|into) (?:key[ =])?["']?{name}{_END}"""
    return has_label or re.search(f"{after}|{before}", text) is not None
