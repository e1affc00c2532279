"""A limit on how deeply parsed JSON and TOML may nest, so that no later step runs out of stack."""

from __future__ import annotations

from collections.abc import Callable
from itertools import chain
from typing import Any, TypeVar

Text = TypeVar("Text")

MAX_LEVELS = 200


def parse_shallow(parse: Callable[[Text], Any], text: Text) -> Any:
    """``parse(text)``. Raises ValueError, as the parsers do for other mistakes, if the value nests too deeply."""
    too_deep = ValueError(f"lists and tables are nested more than {MAX_LEVELS} levels deep")
    try:
        value = parse(text)
    except RecursionError:
        raise too_deep from None
    level = [value]
    for _ in range(MAX_LEVELS + 1):
        lists = [item for item in level if isinstance(item, list)]
        tables = [item.values() for item in level if isinstance(item, dict)]
        if not lists and not tables:
            return value
        level = list(chain(*lists, *tables))
    raise too_deep
