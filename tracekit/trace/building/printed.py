"""Parses the lists and maps that a table without such types holds as text.

Each tool prints them in its own way::

    JSON     [1, 2]    ["a", "b c"]   {"n1": 3}
    Python   [1, 2]    ['a', 'b c']   {'n1': 3}   [('n1', 3)]
    NumPy    [1. 2.]   ['a' 'b c']    [array([1, 2]) array(['a'], dtype=object)]
    DuckDB   [1, 2]    [a, b c]       {'n1': 3}   {n1=3}

`parse_printed` reads one cell. `parse_clocks` reads a column, and needs no Python objects for the
usual forms.
"""

import json
import re
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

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
_CALL = r"(?<![\w.])[A-Za-z_][\w.]*+\("
_WRAPPER = re.compile(r"(?:array|list|np\.\w+)\(")
"""Matches the start of a call that stands for its first argument."""
_TOKEN = re.compile(
    rf"""(?s)'(?:[^'\\]|\\.)*+'|"(?:[^"\\]|\\.)*+"|{_CALL}|(?:(?!{_CALL})[^,'"\[\](){{}}])++|[^,]"""
)
_ESCAPE = re.compile(r"(?s)\\(x\w{2}|u\w{4}|U\w{8}|.)")
_OPENING = {"]": "[", ")": "(", "}": "{"}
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

    # Each bracket that is open has its members so far. Those of a map are keys and values in turn.
    stack: list[tuple[str, list[Any]]] = [("", [])]
    for token in _TOKEN.findall(text):
        bracket, members = stack[-1]
        is_in_wrapper = len(bracket) > 1 and bool(members)
        if token in _OPENING.values() or _WRAPPER.fullmatch(token):
            stack.append((token, []))
        elif is_in_wrapper and token == ")":
            stack.pop()
            stack[-1][1].append(members[0])
        elif _OPENING.get(token) == bracket:
            stack.pop()
            stack[-1][1].append(_as_map(members) if bracket == "{" else members)
        elif token in (*_OPENING, "'", '"') or token.endswith("("):
            raise ValueError(text)
        elif is_in_wrapper:  # Further arguments, such as the dtype, are no data.
            continue
        elif token.startswith(("'", '"')):
            members.append(_ESCAPE.sub(_unescape, token[1:-1]))
        elif bracket == "{" and token.strip():
            key, bare = re.split("[:=]", token, maxsplit=1)
            members += [key.strip()] if key.strip() else []
            members += _read_words(bare, read_word)
        else:
            members += _read_words(token, read_word)
    if len(stack) > 1 or len(stack[0][1]) > 1:
        raise ValueError(text)
    return stack[0][1][0]


def _as_map(members: list[Any]) -> dict[str, Any]:
    return dict(zip(map(str, members[::2]), members[1::2], strict=True))


def _read_words(bare: str, read_word: ReadWord) -> list[Any]:
    """Reads text without quotes. It is one string, or numbers that NumPy has put spaces between."""
    words = bare.split()
    if not all(map(_SCALAR.fullmatch, words)):
        words = [bare.strip()]
    if "..." in words:
        raise ValueError(bare)
    return [None if word in _NULLS else read_word(word) for word in words]


def _unescape(escape: re.Match[str]) -> str:
    code = escape[1]
    if len(code) > 1:
        return chr(int(code[1:], 16)).encode("utf-8", "replace").decode()
    return {"n": "\n", "r": "\r", "t": "\t"}.get(code, code)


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
        texts = _blank_out(texts, b",;|[](){}<>")
        if pc.match_substring(present, ".").true_count:
            texts = pc.replace_substring_regex(texts, r"\.0*", "")
        numbers = pc.ascii_split_whitespace(pc.ascii_trim_whitespace(texts))
        return numbers.cast(pa.list_(pa.int64()))
    if texts.null_count or not matching(texts, PLAIN_MAP).all():
        return None

    cells = pc.ascii_split_whitespace(pc.ascii_trim(_blank_out(texts, b"{}\"',:="), " "))
    words = cells.flatten()
    names = words.take(np.arange(0, len(words), 2))
    counts = words.take(np.arange(1, len(words), 2)).cast(pa.int64())
    return pa.MapArray.from_arrays(numbers_of(cells.offsets) // 2, names, counts)


def _blank_out(texts: pa.Array, characters: bytes) -> pa.Array:
    """Replaces some characters by spaces, in a single pass."""
    valid, offsets, data = texts.buffers()
    translated = bytes(data or b"").translate(bytes.maketrans(characters, b" " * len(characters)))
    buffers = [valid, offsets, pa.py_buffer(translated)]
    return pa.Array.from_buffers(texts.type, len(texts), buffers, offset=texts.offset)


def clocks_as_arrow(clocks: list[Clock | None]) -> pa.Array:
    """Returns parsed clocks as lists, or as maps if any is one. Lists are null among maps."""
    if not any(isinstance(clock, dict) for clock in clocks):
        return pa.array(clocks, pa.list_(pa.int64()))
    # pandas prints an empty map as an empty list.
    maps = [{} if clock == [] else clock for clock in clocks]
    return pa.array([clock if isinstance(clock, dict) else None for clock in maps], NAMED_CLOCKS)
