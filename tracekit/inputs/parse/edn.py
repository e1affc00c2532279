"""Parses EDN into Python values and canonical JSON.

EDN is the extensible data notation (github.com/edn-format/edn).

This parser is complete but slow. It handles what the bulk scanner cannot, and input written by
hand. Jepsen writes with Clojure's printer, so it also reads ``#object[...]``, ``#:namespace{...}``,
and as strings ``#"regex"``, ``#'var`` and ``#<object>``.
"""

import json
import math
import re
from decimal import Decimal, InvalidOperation
from fractions import Fraction
from typing import Any, NamedTuple

from tracekit.base import exact_json
from tracekit.base.nesting import MAX_DEPTH
from tracekit.history.canonical import json_text


class EdnError(ValueError):
    """The text is not EDN, or cannot be expressed as JSON."""


class Keyword(str):
    """A keyword such as ``:ok``, without the colon."""

    __slots__ = ()


class Symbol(str):
    """A symbol such as ``foo/bar``."""

    __slots__ = ()


class Tagged(NamedTuple):
    """A tag and its value, such as ``#inst "2020"``."""

    tag: str
    value: Any


class _Frame(NamedTuple):
    opened: str
    items: list[Any]


_SPACE = re.compile(r"(?:[\s,]+|;[^\n]*)*")
_TOKEN = re.compile(
    r"""(?P<open>\#?\{|\(|\[|\#:[\w.*+!?-]+\ ?\{)
    |(?P<close>[)\]}])
    |(?P<string>"[^"\\]*(?:\\.[^"\\]*)*")
    |(?P<printed>\#"[^"\\]*(?:\\.[^"\\]*)*"|\#'[^\s,;"()\[\]{}]+|\#<[^\n]*?>(?=[\s,)\]}]|$))
    |(?P<discard>\#_)
    |(?P<symbolic>\#\#(?:Inf|-Inf|NaN)(?=[\s,;"()\[\]{}]|$))
    |\#(?P<tag>[A-Za-z][^\s,;"()\[\]{}\\#]*)
    |\\(?P<char>newline|return|space|tab|formfeed|backspace|u[0-9A-Fa-f]{4}|[^\s])(?=[\s,;"()\[\]{}]|$)
    |(?P<atom>[^\s,;"()\[\]{}\\\#@^`~][^\s,;"()\[\]{}\\@^`~]*)""",
    re.VERBOSE | re.DOTALL,
)
_INTEGER = re.compile(r"[+-]?(?:0|[1-9][0-9]*)N?")
_FLOAT = re.compile(r"[+-]?(?:0|[1-9][0-9]*)(?:\.[0-9]*)?(?:[eE][+-]?[0-9]+)?M?")
_RATIO = re.compile(r"([+-]?[0-9]+)/([0-9]+)")
_NAME = re.compile(r"(?![+-]?[0-9])[\w.*+!\-?$%&=<>/][^\s\\]*")
_CLOSING = {"(": ")", "[": "]", "{": "}"}
_CHARS = {
    "newline": "\n",
    "return": "\r",
    "space": " ",
    "tab": "\t",
    "formfeed": "\f",
    "backspace": "\b",
}
_ESCAPES = {"t": "\t", "r": "\r", "n": "\n", "b": "\b", "f": "\f", '"': '"', "\\": "\\"}
_SURROGATE_PAIR = r"u[Dd][89ABab][0-9A-Fa-f]{2}\\u[Dd][C-Fc-f][0-9A-Fa-f]{2}"
_ESCAPE = re.compile(rf"\\({_SURROGATE_PAIR}|u[0-9A-Fa-f]{{4}}|.)", re.DOTALL)
_SYMBOLIC = {"##Inf": math.inf, "##-Inf": -math.inf, "##NaN": math.nan}
_WORDS = {"nil": None, "true": True, "false": False}


def parse(text: str) -> Any:
    """Parses a text that consists of exactly one form, in linear time.

    Lists and vectors become ``list``. Sets become ``Tagged("{}", members)`` and maps
    ``Tagged("{", pairs)``, because EDN's keys need not be hashable in Python.

    Raises
    ------
    EdnError: if the text is not one form, or is nested deeper than `MAX_DEPTH`.
    """
    value, end = read(text, 0)
    if skip_space(text, end) != len(text):
        raise EdnError("more than one form")
    return value


def skip_space(text: str, position: int) -> int:
    """Returns the position after any whitespace, commas and comments."""
    match = _SPACE.match(text, position)
    return match.end() if match else position


def read(text: str, position: int) -> tuple[Any, int]:
    """Returns the form at `position` and the position after it. Raises EdnError."""
    root: list[Any] = []
    stack = [_Frame("", root)]
    while not root:
        position = skip_space(text, position)
        match = _TOKEN.match(text, position)
        if match is None:
            raise EdnError(
                "the text ends inside a form" if position >= len(text) else "expected a form here"
            )
        position = match.end()
        group = str(match.lastgroup)
        token = match[str(match.lastgroup)]
        if group in ("open", "discard", "tag"):
            if len(stack) > MAX_DEPTH:
                raise EdnError(f"nested deeper than {MAX_DEPTH}")
            if group == "open":
                stack.append(_Frame(token, []))
            elif group == "discard":
                stack.append(_Frame("#_", []))
            else:
                stack.append(_Frame(f"#{token}", []))
        elif group == "close":
            frame = stack.pop()
            if not stack or _CLOSING.get(frame.opened[-1:]) != token:
                raise EdnError(f"unmatched {token}")
            _deliver(stack, _collection(frame))
        elif token.startswith("0x") and len(stack) > 1 and stack[-2].opened == "#object":
            # the object's address
            _deliver(stack, token)
        else:
            _deliver(stack, _leaf(group, token))
    return root[0], position


def _deliver(stack: list[_Frame], value: Any) -> None:
    """Passes a finished form to the enclosing collection, tag or discard."""
    while stack[-1].opened.startswith("#") and not stack[-1].opened.endswith("{"):
        prefix = stack.pop().opened
        if prefix == "#_":
            return
        value = Tagged(prefix[1:], value)
    stack[-1].items.append(value)


def _collection(frame: _Frame) -> Any:
    if frame.opened == "#{":
        return Tagged("{}", frame.items)
    if not frame.opened.endswith("{"):
        return frame.items
    if len(frame.items) % 2:
        raise EdnError("a map has a key without a value")
    keys = [_qualify(key, frame.opened[2:-1].strip()) for key in frame.items[::2]]
    return Tagged("{", list(zip(keys, frame.items[1::2], strict=True)))


def _qualify(key: Any, namespace: str) -> Any:
    """Returns a key of the map ``#:namespace{...}``. The prefix ``_/`` exempts a key."""
    if not namespace or not isinstance(key, Keyword | Symbol):
        return key
    return type(key)(key.removeprefix("_/") if "/" in key else f"{namespace}/{key}")


def _leaf(group: str, token: str) -> Any:
    if group == "string":
        return _ESCAPE.sub(_unescape, token[1:-1]) if "\\" in token else token[1:-1]
    if group == "printed":
        return token
    if group == "symbolic":
        return _SYMBOLIC[token]
    if group == "char":
        return _CHARS.get(token) or (chr(int(token[1:], 16)) if len(token) == 5 else token)
    return _atom(token)


def _unescape(match: re.Match[str]) -> str:
    escape = match[1]
    if len(escape) > 1:
        return str(json.loads(f'"{match[0]}"'))
    if escape not in _ESCAPES:
        raise EdnError(f"invalid string escape \\{escape}")
    return _ESCAPES[escape]


def _atom(token: str) -> Any:
    if token in _WORDS:
        return _WORDS[token]
    if token[0] == ":" and len(token) > 1 and token[1] != ":":
        return Keyword(token[1:])
    try:
        if _INTEGER.fullmatch(token):
            return int(token.rstrip("N"))
        if _FLOAT.fullmatch(token):
            return Decimal(token[:-1]) if token.endswith("M") else _to_float(token)
        ratio = _RATIO.fullmatch(token)
        if ratio:
            return Fraction(int(ratio[1]), int(ratio[2]))
    except ValueError, ZeroDivisionError, InvalidOperation:
        raise EdnError("a number that is too long or divides by zero") from None
    if _NAME.fullmatch(token):
        return Symbol(token)
    raise EdnError(f"{token[:40]} is neither a number nor a name")


def is_map(value: Any) -> bool:
    """Whether a parsed form is a map."""
    return isinstance(value, Tagged) and value.tag == "{"


def _to_float(token: str) -> float:
    """Keeps the spelling, if JSON allows it."""
    return exact_json.Numeral(token) if re.fullmatch(exact_json.NUMBER, token) else float(token)


def to_json(value: Any, *, exact: bool = False) -> str:
    """Returns a parsed form as canonical JSON.

    Sets are sorted, and keywords and symbols become strings.

    exact: numbers keep their spelling.

    Raises
    ------
    EdnError: if two keys of a map become the same JSON key.
    """
    write = exact_json.dumps if exact else json_text
    return write(_to_plain(value))


def _to_plain(value: Any) -> Any:
    if isinstance(value, Tagged):
        return _tagged_to_plain(value)
    if isinstance(value, list):
        return [_to_plain(item) for item in value]
    if isinstance(value, float) and not math.isfinite(value):
        return str(value)
    if isinstance(value, Fraction):
        return str(value) if value.denominator != 1 else value.numerator
    if isinstance(value, Decimal):
        near = _to_float(str(value))
        return near if math.isfinite(near) and Decimal(repr(near)) == value else str(value)
    if isinstance(value, str):
        # an escape may be half of a surrogate pair
        return value.encode("utf-8", "replace").decode()
    return value


def _tagged_to_plain(value: Tagged) -> Any:
    if value.tag == "{":
        plain = {_key(key): _to_plain(item) for key, item in value.value}
        if len(plain) != len(value.value):
            raise EdnError("two keys of a map become the same key in JSON")
        return plain
    if value.tag == "{}":
        return sorted((_to_plain(item) for item in value.value), key=json_text)
    if value.tag in ("inst", "uuid") or value.tag.startswith("jepsen."):
        return _to_plain(value.value)
    return {f"#{value.tag}": _to_plain(value.value)}


def _key(key: Any) -> str:
    plain = _to_plain(key)
    return plain if isinstance(plain, str) else json_text(plain)


def plain_map(value: Any) -> str:
    """Writes a map as one line of EDN, with only keywords and strings as keys.

    Raises EdnError if it is not a map.
    """
    if not is_map(value):
        raise EdnError("not a map")
    return (
        "{"
        + ", ".join(f"{_write_key(_key(key))} {_write(item)}" for key, item in value.value)
        + "}"
    )


def _write_key(key: str) -> str:
    return f":{key}" if re.fullmatch(r"[A-Za-z][\w./-]*", key) else json_text(key)


def _write(value: Any) -> str:
    if isinstance(value, Tagged):
        return _write_tagged(value)
    if isinstance(value, list):
        return "[" + " ".join(_write(item) for item in value) + "]"
    if isinstance(value, Keyword):
        return f":{value}"
    if isinstance(value, Decimal):
        return f"{value}M"
    if isinstance(value, Symbol | Fraction):
        return str(value)
    if isinstance(value, float) and math.isnan(value):
        return "##NaN"
    if isinstance(value, float) and math.isinf(value):
        return "##Inf" if value > 0 else "##-Inf"
    if isinstance(value, exact_json.Numeral):
        return value.text
    return "nil" if value is None else json.dumps(value)


def _write_tagged(tagged: Tagged) -> str:
    """Writes a map, a set, or a value with a tag of its own."""
    if tagged.tag == "{":
        entries = ", ".join(f"{_write(key)} {_write(item)}" for key, item in tagged.value)
        return "{" + entries + "}"
    if tagged.tag == "{}":
        members = _write(tagged.value)[1:-1]
        return "#{" + members + "}"
    return f"#{tagged.tag} {_write(tagged.value)}"
