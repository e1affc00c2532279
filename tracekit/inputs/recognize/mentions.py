"""Recognizes a write in free text.

Examples are ``applied key=cart:1 value=208`` and the command ``write k2 16``.
"""

import re
from collections.abc import Sequence

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.english.labels import KEY_LABELS, PLAIN_VALUE_LABELS, VALUE_LABELS
from tracekit.trace.columns import Column, matching, numbers_of

MAX_SIGHTINGS = 1000
"""Only this many records of one call are looked at."""
MAX_LENGTH = 200
"""Longer keys and values are not searched for, since logs cut them off."""
BETWEEN = r"""\\?["']?\s*[=: ]\s*\\?["']?"""
"""Matches what separates a label from its value in logfmt, JSON and prose."""
_START = r"(?:(?<![\w.:-])|(?<=key:))"
_END = r"(?![\w-]|[.:/]\w)"
_REPLACED = r"""(?!["']?\s*[-=]>)"""
"""``207 -> 208`` is not a write of 207."""
KEY = "\x01"
VALUE = "\x02"
"""These replace a key and its value, so that lines about different writes are read only once."""
NO_KEY = -1
SEVERAL_KEYS = -2
VALUE_LABEL = rf"(?:^|[^\w.-])(?i:{PLAIN_VALUE_LABELS}){BETWEEN}"
_TEXT = r"""[^\s,;"'\\(){}\[\]=]*[^\s,;"'\\(){}\[\]=.:]"""
_VALUE_END = r"""[.:]?(?:[\s,;"'\\)}\]]|$)"""
_PLACES = (
    (rf"""(?:{VALUE_LABEL}|{KEY}:? ){_TEXT}["']? ?[-=]> ?["']?""", _VALUE_END),
    (rf"""(?:^|[^\w.-])(?i:new){BETWEEN}""", _VALUE_END),
    (VALUE_LABEL, _VALUE_END),
    (rf"""{KEY}["']?\s*(?::=|[-=]>|[=,]|: | to |\s)\s*["']?""", _VALUE_END),
    (r"""(?:^|[\s"'])""", rf"""["']? (?:to|into) (?:key[ =])?["']?{KEY}"""),
    (rf"\bk{BETWEEN}{KEY}\W+v{BETWEEN}", _VALUE_END),
)
"""What precedes and follows a written value. The first pair that a line has counts."""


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


def find_values(lines: pa.Array, keys: Sequence[str]) -> tuple[Int64, pa.Array, pa.Array]:
    """For each line: its key, the value or "", and its text with `KEY` and `VALUE` put in."""
    key, lines = _find_keys(pc.replace_substring_regex(lines, f"[{KEY}{VALUE}]", " "), keys)
    value = pa.repeat("", len(lines))
    for before, after in _PLACES:
        is_open = (key >= 0) & ~matching(value, ".")
        some = lines.filter(is_open)
        marked = pc.replace_substring_regex(some, f"({before}){_TEXT}({after})", rf"\1{VALUE}\2")
        value = pc.replace_with_mask(value, is_open, extract(some, before, _TEXT, after))
        lines = pc.replace_with_mask(lines, is_open, marked)
    return key, value, lines


def _find_keys(lines: pa.Array, keys: Sequence[str]) -> tuple[Int64, pa.Array]:
    # A number could be anything, so it needs a label.
    numbers = [key for key in keys if key.lstrip("-").isdecimal()]
    words = [key for key in keys if not key.lstrip("-").isdecimal()]
    end = r"[.:/]?(?:[^\w.:/-]|$)"
    key = np.full(len(lines), NO_KEY, np.int64)
    for start, some in (
        (r"^|[^\w.:-]|key:", words),
        (rf"\b(?i:{KEY_LABELS}){BETWEEN}", numbers),
    ):
        if not some:
            continue
        names = "|".join(map(re.escape, sorted(some, key=len, reverse=True)))
        pattern = f"({start})(?:{names})({end})"
        code = find_in(extract(lines, start, names, end), pa.array(keys))
        lines = pc.replace_substring_regex(lines, f"^(.*?){pattern}", rf"\1\2{KEY}\3")
        has_another = matching(lines, pattern) | ((code >= 0) & (key != NO_KEY))
        key = np.where(code >= 0, code, key)
        key[has_another] = SEVERAL_KEYS
    return key, lines


def extract(lines: pa.Array, before: str, wanted: str, after: str = "") -> pa.Array:
    """The first match of an RE2 expression between two others in each line, or an empty string."""
    return (
        pc.extract_regex(lines, f"(?:{before})(?P<text>{wanted})(?:{after})")
        .flatten()[0]
        .fill_null("")
    )


def as_texts(column: Column | None, size: int) -> pa.Array:
    """Returns a column as strings, which are empty where it has no value."""
    if column is None:
        return pa.repeat("", size)
    return column.to_arrow().cast(pa.string()).fill_null("")


def find_in(texts: pa.Array, known: pa.Array) -> Int64:
    """Returns the position of each string among the known ones, or -1."""
    return numbers_of(pc.index_in(texts, value_set=known).fill_null(-1)).astype(np.int64)
