"""Parses the lists and maps that a table without such types holds as text.

Each tool prints them in its own way::

    JSON     [1, 2]    ["a", "b c"]   {"n1": 3}
    Python   [1, 2]    ['a', 'b c']   {'n1': 3}   [('n1', 3)]
    NumPy    [1. 2.]   ['a' 'b c']
    DuckDB   [1, 2]    [a, b c]       {'n1': 3}   {n1=3}

`parse_printed` reads one cell. `parse_clocks` reads a column, and needs no Python objects for the
usual forms.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.exact_json import whole
from tracekit.base.nesting import too_deep
from tracekit.trace.columns import matching, numbers_of

Clock = list[int] | dict[str, int]
ReadWord = Callable[[str], Any]
"""Returns what a word without quotes stands for. It may raise ValueError."""

PLAIN_LIST = r"^[\[(<{ ]*\d{1,18}(?:\.0*)?(?:[,;|\s]+\d{1,18}(?:\.0*)?)*[,;\])>} ]*$"
_PLAIN_ENTRY = r"""(?:"[\w.-]+"|'[\w.-]+'|[\w.-]+) ?[:=] ?\d{1,18}"""
PLAIN_MAP = rf"^\{{{_PLAIN_ENTRY}(?:, ?{_PLAIN_ENTRY})*\}}$"
NAMED_CLOCKS = pa.map_(pa.string(), pa.int64())

_NULLS = ("None", "NULL", "null", "nan")
_BOOLEANS = {"True": True, "true": True, "False": False, "false": False}
_NUMBER = r"-?(?:0|[1-9]\d{0,99})(?:\.\d*)?(?:e[-+]\d\d)?"
_SCALAR = re.compile(rf"(?:{_NUMBER}|None|nan|True|False|\.\.\.)")
_GAP = re.compile(r"[\s,]*")
_SPACES = re.compile(r"\s*")
_QUOTED = re.compile(r"""(?s)'((?:[^'\\]|\\.)*+)'|"((?:[^"\\]|\\.)*+)\"""")
_ESCAPE = re.compile(r"(?s)\\(?:[xuU]((?<=x)\w{2}|(?<=u)\w{4}|\w{8})|(.))")
_WORD = re.compile(r"""[^,'"\[\](){}]+""")
_KEY = re.compile(r"""[^,:='"\[\](){}]+""")
_CLOSING = {"[": "]", "(": ")", "{": "}"}
_ENTRY = re.compile(
    r"""(?:"([^"]+)"|'([^']+)'|(?<![\w.-])([\w.-]{1,200}))\s*(?::|=>?|->)\s*(\d+)"""
)


def as_scalar(word: str) -> int | float | bool:
    """Reads a number or a boolean. Raises ValueError for any other word."""
    if word in _BOOLEANS:
        return _BOOLEANS[word]
    if not re.fullmatch(_NUMBER, word):
        raise ValueError(word)
    return int(word) if word.lstrip("-").isdecimal() else whole(float(word))


def as_scalar_or_string(word: str) -> Any:
    """Reads any word, since DuckDB quotes only the strings that need it."""
    with suppress(ValueError):
        return as_scalar(word)
    return word


def parse_printed(text: str, read_word: ReadWord = as_scalar) -> Any:
    """Parses a list or a map. Raises ValueError for anything else, or if NumPy left some out."""
    if not text.startswith(("[", "{")) or too_deep(text):
        raise ValueError(text)
    if read_word is not str or text.startswith('["'):
        with suppress(ValueError):
            return json.loads(text)
    try:
        value, end = _parse_brackets(text, 0, read_word)
    except RecursionError:
        raise ValueError(text) from None
    if text[end:].strip():
        raise ValueError(text)
    return value


def _parse_brackets(text: str, start: int, read_word: ReadWord) -> tuple[Any, int]:
    """Returns the list, tuple or map at a position, and the position after it."""
    opening = text[start]
    keys = []
    members = []
    position = _match(_GAP, text, start + 1).end()
    while not text.startswith(_CLOSING[opening], position):
        if opening == "{":
            key, position = _parse_key(text, position)
            keys.append(key)
        values, position = _parse_members(text, position, read_word)
        members += values
        position = _match(_GAP, text, position).end()
    value = dict(zip(keys, members, strict=True)) if opening == "{" else members
    return value, position + 1


def _parse_key(text: str, start: int) -> tuple[str, int]:
    quoted = _QUOTED.match(text, start)
    key = quoted or _match(_KEY, text, start)
    if not text.startswith((":", "="), key.end()):
        raise ValueError(text)
    name = _unquote(key) if quoted else key[0].strip()
    return name, _match(_SPACES, text, key.end() + 1).end()


def _parse_members(text: str, start: int, read_word: ReadWord) -> tuple[list[Any], int]:
    """Returns the next member, or several numbers that NumPy has separated by spaces."""
    if quoted := _QUOTED.match(text, start):
        return [_unquote(quoted)], quoted.end()
    if text[start : start + 1] in _CLOSING:
        value, end = _parse_brackets(text, start, read_word)
        return [value], end

    bare = _match(_WORD, text, start)
    if bare[0].startswith(("np.", "array")) and text.startswith("(", bare.end()):
        arguments, end = _parse_brackets(text, bare.end(), as_scalar_or_string)
        return arguments[:1], end  # as in np.int64(3) or array([1, 2], dtype=int32)
    words = bare[0].split()
    if not all(map(_SCALAR.fullmatch, words)):
        words = [bare[0].strip()]
    if "..." in words:
        raise ValueError(text)
    return [None if word in _NULLS else read_word(word) for word in words], bare.end()


def _match(pattern: re.Pattern[str], text: str, start: int) -> re.Match[str]:
    match = pattern.match(text, start)
    if match is None:
        raise ValueError(text)
    return match


def _unquote(quoted: re.Match[str]) -> str:
    def unescape(escape: re.Match[str]) -> str:
        code, letter = escape.groups()
        if code:
            return chr(int(code, 16)).encode("utf-8", "replace").decode()
        return {"n": "\n", "r": "\r", "t": "\t"}.get(letter, letter)

    return _ESCAPE.sub(unescape, quoted[0][1:-1])


def pairs_as_map(value: Any) -> Any:
    """Converts a map that pandas or polars has written as a list of its entries.

    Anything else is unchanged.
    """
    if not isinstance(value, list) or not value or not isinstance(value[0], list | dict):
        return value
    pairs = [list(entry.values()) if isinstance(entry, dict) else entry for entry in value]
    if not all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
        return value
    entries = {name: number for name, number in pairs if isinstance(name, str)}
    return entries if len(entries) == len(pairs) else value


def parse_clock(value: Any) -> Clock:
    """Parses a list or an object of counts, also in the forms that programs print.

    Examples are ``(1, 0)``, ``1|0``, ``{P1: 1}``, ``map[a:1 b:0]`` and ``["a:1", "b:0"]``.

    A missing member counts as 0. Raises ValueError or TypeError for anything else.
    """
    if isinstance(value, str) and value.startswith(("[", "{")):
        with suppress(ValueError, RecursionError):
            value = json.loads(value)
    if isinstance(value, list) and value and isinstance(value[0], str) and ":" in value[0]:
        value = " ".join(str(entry) for entry in value if entry is not None)
    if isinstance(value, str):
        text = re.sub(r"^\w+(?=[(\[{])", "", value.strip().replace('\\"', '"'))
        entries = {"".join(name): number for *name, number in _ENTRY.findall(text)}
        rest = _ENTRY.sub("", text) if entries else re.sub(r"\d", "", text)
        if re.search(r"[^\s,;|()<>\[\]{}]", rest):
            value = parse_printed(text)
        else:
            value = entries or ({} if text == "{}" else re.findall(r"\d+", text))
    value = pairs_as_map(value)
    if isinstance(value, dict):
        return dict(zip(map(str, value), _counts(value.values()), strict=True))
    return _counts(value)


def _counts(value: Any) -> list[int]:
    counts = list(value)
    if set(map(type, counts)) == {int} and min(counts) >= 0 and max(counts) < 2**63:
        return counts
    counts = []
    for entry in value:
        if entry is None:
            counts.append(0)
        elif isinstance(entry, str):
            counts.append(int(entry.removesuffix(".0")))
        elif isinstance(entry, float) and entry % 1 == 0:
            counts.append(int(entry))
        else:
            counts.append(entry)
    if not all(type(n) is int and -(2**63) <= n < 2**63 for n in counts):
        raise ValueError(value)
    return counts


def parse_plain_clocks(texts: pa.Array) -> pa.Array | None:
    """Parses clocks in bulk, or returns None unless all are plain lists or all are plain maps."""
    present = texts.drop_null()
    if matching(present, PLAIN_LIST).all():
        for separator in ",;|":
            texts = pc.replace_substring(texts, separator, " ")
        if pc.match_substring(present, ".").true_count:
            texts = pc.replace_substring_regex(texts, r"\.0*", "")
        numbers = pc.ascii_split_whitespace(pc.ascii_trim(texts, "[](){}<> \t"))
        return numbers.cast(pa.list_(pa.int64()))
    if texts.null_count or not matching(texts, PLAIN_MAP).all():
        return None

    for separator in ":=":
        texts = pc.replace_substring(texts, separator, ",")
    cells = pc.split_pattern(texts, ",")
    words = pc.ascii_trim(cells.flatten(), "{}\"' ")
    names = words.take(np.arange(0, len(words), 2))
    counts = words.take(np.arange(1, len(words), 2)).cast(pa.int64())
    return pa.MapArray.from_arrays(numbers_of(cells.offsets) // 2, names, counts)


def clocks_as_arrow(clocks: list[Clock | None]) -> pa.Array:
    """Returns parsed clocks as lists, or as maps if any is one. Lists are null among maps."""
    if not any(isinstance(clock, dict) for clock in clocks):
        return pa.array(clocks, pa.list_(pa.int64()))
    # pandas prints an empty map as an empty list.
    maps = [{} if clock == [] else clock for clock in clocks]
    return pa.array([clock if isinstance(clock, dict) else None for clock in maps], NAMED_CLOCKS)
