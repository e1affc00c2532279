"""The limit on how deeply input may nest, so that no later step runs out of stack."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from typing import Any

MAX_DEPTH = 100
"""Every reader takes this many levels. No real input has more."""
TOO_DEEP = f"the record is nested more than {MAX_DEPTH} levels deep"
"""Why a reader skips a record that its parser gave up on."""

_BRACKETS = re.compile(r'[\[\]{}()]|"(?:[^"\\]++|\\.)*+"?')
_STEPS = dict.fromkeys("[{(", 1) | dict.fromkeys("]})", -1)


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
