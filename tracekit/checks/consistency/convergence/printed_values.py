"""Parses the sets, maps and lists that programs print, so that they can be compared by value.

=================================================  ==========================
``{a, b}``, ``#{a b}``, ``Set(a, b)``              a frozenset
``{k: v}``, ``{k=v}``, ``{k => v}``, ``map[k:v]``  a frozenset of `Entry`
``[a, b]``, ``[a b]``, ``(a, b)``                  a tuple
``Cart{a, b}``, ``adds={a} removes={b}``           a `Phrase`
=================================================  ==========================

Anything else is a string, and so is a document: several lines that do not begin with a bracket.
Whatever is not known to be unordered keeps its order.
"""

import re
from collections.abc import Hashable, Iterator, Sequence
from enum import Enum
from typing import NamedTuple, TypeGuard

Value = Hashable

MAX_DEPTH = 40
CLOSING = {"{": "}", "[": "]", "(": ")"}

_PLAIN = r"""[^\[\]{}(),'"\\]"""
_MEMBER = rf"""(?:{_PLAIN}|'{_PLAIN}*'|"{_PLAIN}*")+"""
FLAT = rf"^\{{{_MEMBER}(?:,{_MEMBER})+\}}$"
"""Matches braces in which every comma separates two members."""

_UNORDERED_NAME = r"(?:\w*(?:[Ss]et|[Mm]ap)|dict|Counter)"
_HAS_COLLECTION = re.compile(rf"[\[{{]|^{_UNORDERED_NAME}\(")
_STARTS_COLLECTION = re.compile(r"(?:map|#)?[\[{]")
_STARTS_WITH_BRACKET = re.compile(r"\s*(?:map|#)?[\[{(]")
_TOKEN = re.compile(
    r"""\s*(,|=>|->|[:=]|[\]})])"""
    rf"""|((?:map\[|\#\{{|{_UNORDERED_NAME}\((?!\d+\)\ \{{)|[\[{{(])\s*)"""
    r"""|("[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*')"""
    r"""|((?:[^\s,:=\[\]{}()-]|-(?!>))+)"""
    r"""|\s+"""
)
"""Its groups are a mark, an opening bracket, a quoted string and a word. Blanks have none."""
_LITERAL = re.compile(r"-?\d+(?:\.\d+)?|[Tt]rue|[Ff]alse|null|nil|None|")
_WHOLE_FLOAT = re.compile(r"-?\d+\.0")


class Entry(NamedTuple):
    """A key of a map, with its value."""

    key: Value
    value: Value


class Phrase(NamedTuple):
    """Several values in a row, such as the name of a type and its members."""

    parts: tuple[Value, ...]


class _Mark(Enum):
    """What separates members, or a key from its value. In quotes it is a plain string."""

    COMMA = ","
    BLANK = " "
    COLON = ":"
    EQUALS = "="
    ROCKET = "=>"
    ARROW = "->"


def parse_value(text: str, *, unordered: bool = False) -> Value:
    """Returns what a string stands for, or the string itself if it has no collection.

    unordered: whether lists are sets. A list inside a list is still a tuple, such as a pair.
    """
    is_document = "\n" in text.strip() and not _STARTS_WITH_BRACKET.match(text)
    if is_document or not _HAS_COLLECTION.search(text):
        return text
    try:
        pieces = _read_pieces(iter(_TOKEN.findall(text.strip())), "", unordered, 0)
    except ValueError:
        return text
    return _join(pieces)


def parse_result(text: str, *, unordered: bool = False) -> Value:
    """Parses the argument or result of a call, so that it equals the same member of a state.

    A printed collection that is not JSON, such as ``{a, b}``, is recorded as a quoted string.
    """
    is_quoted = len(text) > 1 and text[0] == text[-1] == '"'
    return parse_value(_unquote(text) if is_quoted else text, unordered=unordered)


def is_collection(value: Value) -> TypeGuard[frozenset[Value] | tuple[Value, ...]]:
    """Whether a value is a set, map or list, and not an `Entry` or a `Phrase`."""
    return type(value) in (frozenset, tuple)


def as_map(value: Value) -> dict[Value, Value] | None:
    """Returns the entries of a map, or None for any other value."""
    if not isinstance(value, frozenset):
        return None
    entries = dict(member for member in value if isinstance(member, Entry))
    return entries if len(entries) == len(value) else None


def is_torn(value: Value) -> bool:
    """Whether a value starts like a collection, but its brackets do not match."""
    return isinstance(value, str) and _STARTS_COLLECTION.match(value) is not None


def show(value: Value) -> str:
    """Writes a value so that equal ones look alike."""
    if isinstance(value, Entry):
        return f"{show(value.key)}: {show(value.value)}"
    if isinstance(value, Phrase):
        return " ".join(map(show, value.parts))
    if isinstance(value, _Mark):
        return str(value.value)
    if isinstance(value, frozenset):
        return "{" + ", ".join(sorted(map(show, value))) + "}"
    if isinstance(value, tuple):
        return "[" + ", ".join(map(show, value)) + "]"
    return str(value)


def _read_pieces(
    tokens: Iterator[tuple[str, str, str, str]], closing: str, unordered: bool, depth: int
) -> list[Value]:
    """Reads values and marks up to a closing bracket. Raises ValueError if it is the wrong one."""
    if depth > MAX_DEPTH:
        raise ValueError("nested too deeply")
    pieces: list[Value] = []
    for mark, opening, quoted, word in tokens:
        if word:
            pieces.append(word[:-2] if _WHOLE_FLOAT.fullmatch(word) else word)
        elif quoted:
            pieces.append(_unquote(quoted))
        elif opening:
            pieces.append(_read_collection(tokens, opening.strip(), unordered, depth + 1))
        elif mark in ("}", "]", ")"):
            if mark != closing:
                raise ValueError("a bracket was not opened")
            return pieces
        elif mark or not (pieces and isinstance(pieces[-1], _Mark)):
            pieces.append(_Mark(mark or " "))
    if closing:
        raise ValueError("a bracket is not closed")
    return pieces


def _unquote(quoted: str) -> str:
    """Java prints strings without quotes. Those that set ``'1'`` apart from ``1`` must stay."""
    text = quoted[1:-1]
    return f'"{text}"' if _LITERAL.fullmatch(text) else text


def _read_collection(
    tokens: Iterator[tuple[str, str, str, str]], opening: str, unordered: bool, depth: int
) -> Value:
    is_list = opening in ("[", "(")
    pieces = _read_pieces(tokens, CLOSING[opening[-1]], unordered and not is_list, depth)
    has_commas = _Mark.COMMA in pieces
    members = [_member(part) for part in _split(pieces, _Mark.COMMA if has_commas else _Mark.BLANK)]

    if is_list:
        return _as_set(members) if unordered and opening == "[" else tuple(members)
    if opening.endswith("(") and len(members) == 1 and isinstance(members[0], frozenset):
        return members[0]  # As in frozenset({a, b}).
    if opening == "{":
        # Go prints a struct as {1 2}, and no set has a member twice, as the vector {0, 1, 1} does.
        is_struct = not has_commas and len(members) > 1
        is_map = all(isinstance(member, Entry) for member in members)
        if (is_struct and not is_map) or len(set(members)) < len(members):
            return tuple(members)
    return _as_set(members)


def _as_set(members: Sequence[Value]) -> Value:
    """A member that occurs twice is kept, since it may be the bug."""
    distinct = frozenset(members)
    return distinct if len(distinct) == len(members) else tuple(sorted(members, key=show))


def _split(pieces: Sequence[Value], at: _Mark) -> list[list[Value]]:
    parts: list[list[Value]] = [[]]
    for piece in pieces:
        if piece == at:
            parts.append([])
        else:
            parts[-1].append(piece)
    return [part for part in parts if part]


def _member(pieces: Sequence[Value]) -> Value:
    if len(pieces) == 1:
        return pieces[0]
    for at, piece in enumerate(pieces):
        if at and isinstance(piece, _Mark) and piece is not _Mark.BLANK:
            return Entry(_join(pieces[:at]), _join(pieces[at + 1 :]))
    return _join(pieces)


def _join(pieces: Sequence[Value]) -> Value:
    """Words without a collection among them are one string, as if they were quoted."""
    if len(pieces) == 1:
        return pieces[0]
    if all(isinstance(piece, str | _Mark) for piece in pieces):
        return "".join(map(show, pieces))
    return Phrase(tuple(piece for piece in pieces if piece != _Mark.BLANK))
