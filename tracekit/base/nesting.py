"""The limit on how deeply input may nest, so that no later step runs out of stack."""

import json
import re
from collections.abc import Callable
from typing import Any

lazy import msgspec

MAX_DEPTH = 100
"""Every reader takes this many levels. No real input has more."""
TOO_DEEP = f"the record is nested more than {MAX_DEPTH} levels deep"
"""Why a reader skips a record that its parser gave up on."""
MAX_PARSED_DEPTH = 1024
"""`parse_json` takes this many levels, so that a reader can keep the rest of a record in which one
member is too deep."""

_BRACKETS = re.compile(r'[\[\]{}()]|"(?:[^"\\]++|\\.)*+"?')
_STEPS = dict.fromkeys("[{(", 1) | dict.fromkeys("]})", -1)
_AS_SQUARE = bytes.maketrans(b"{}", b"[]")
_NO_STRUCTURE = bytes(byte for byte in range(256) if byte not in b'[]{}"')


class NestingError(ValueError):
    """Input nests deeper than `MAX_DEPTH`."""

    def __init__(self) -> None:
        super().__init__(f"lists and tables are nested more than {MAX_DEPTH} levels deep")


def too_deep(text: str) -> bool:
    """Whether JSON or EDN nests deeper than `MAX_DEPTH`. O(characters)."""
    if sum(map(text.count, "[{(")) <= MAX_DEPTH:
        return False
    depth = 0
    for token in _BRACKETS.finditer(text):
        depth += _STEPS.get(text[token.start()], 0)
        if depth > MAX_DEPTH:
            return True
    return False


def quote_deep_members(record: str) -> str:
    """Turns the members of a JSON object that nest too deeply into strings. O(characters)."""
    parts = []
    depth = start = copied = 0
    for token in _BRACKETS.finditer(record):
        step = _STEPS.get(record[token.start()], 0)
        depth += step
        if step > 0 and depth == 2:
            start = token.start()
        elif step < 0 and depth == 1 and too_deep(member := record[start : token.end()]):
            parts += [record[copied:start], json.dumps(member)]
            copied = token.end()
    return "".join([*parts, record[copied:]])


def parse_json(text: bytes) -> Any:
    """Parses strict JSON. Raises ValueError, also beyond `MAX_PARSED_DEPTH`. O(bytes).

    msgspec alone goes as deep as the machine's stack allows, and Arrow crashes on such a value.
    """
    try:
        value = msgspec.json.decode(text)
    except RecursionError:
        raise NestingError from None
    if len(text) > 2 * MAX_PARSED_DEPTH and _exceeds_parsed_depth(text):
        raise NestingError
    return value


def _exceeds_parsed_depth(valid_json: bytes) -> bool:
    """Whether JSON nests deeper than `MAX_PARSED_DEPTH`. It takes no step of Python per token."""
    if b"\\" in valid_json:
        valid_json = valid_json.replace(b"\\\\", b"").replace(b'\\"', b"")
    marks = valid_json.translate(_AS_SQUARE, _NO_STRUCTURE).replace(b'""', b"")
    brackets = b"".join(marks.split(b'"')[::2])
    for _ in range(MAX_PARSED_DEPTH):
        brackets = brackets.replace(b"[]", b"")  # This removes the innermost level.
        if not brackets:
            return False
    return True


def parse_shallow[Text](parse: Callable[[Text], Any], text: Text) -> Any:
    """Parses JSON or TOML with `parse`. Raises NestingError if the value nests too deeply."""
    try:
        value = parse(text)
        as_json = json.dumps(value, default=str)
    except RecursionError:
        raise NestingError from None
    if too_deep(as_json):
        raise NestingError
    return value
