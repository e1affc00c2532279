"""The limit on how deeply input may nest, so that no later step runs out of stack."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from typing import Any, TypeVar

Text = TypeVar("Text")

MAX_DEPTH = 100
"""Deeper nesting is refused. No real input has it."""

_BRACKETS = re.compile(r'[\[\]{}]|"(?:[^"\\]|\\.)*"')


class NestingError(ValueError):
    """Input nests deeper than `MAX_DEPTH`."""

    def __init__(self) -> None:
        super().__init__(f"lists and tables are nested more than {MAX_DEPTH} levels deep")


def too_deep(text: str) -> bool:
    """Whether JSON nests deeper than `MAX_DEPTH`."""
    if text.count("[") + text.count("{") <= MAX_DEPTH:
        return False
    depth = deepest = 0
    for bracket in _BRACKETS.findall(text):
        depth += 1 if bracket in "[{" else -1 if bracket in "]}" else 0
        deepest = max(deepest, depth)
    return deepest > MAX_DEPTH


def parse_shallow(parse: Callable[[Text], Any], text: Text) -> Any:
    """Parses JSON or TOML with `parse`. Raises NestingError if the value nests too deeply."""
    try:
        value = parse(text)
        as_json = json.dumps(value, default=str)
    except RecursionError:
        raise NestingError from None
    if too_deep(as_json):
        raise NestingError
    return value
