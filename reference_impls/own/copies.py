"""Copies what a node sends or persists, so that later changes cannot reach it.

`deepcopy` alone would take most of a run's time, since a log that is persisted after each entry
would be rebuilt entry by entry. What cannot change is shared instead.
"""

import dataclasses
from collections.abc import Iterable
from copy import copy, deepcopy
from functools import lru_cache
from typing import Any

ATOMS = frozenset({int, str, float, bool, bytes, type(None)})


def copy_value[T](value: T) -> T:
    """Returns a deep copy, which shares the parts that are immutable."""
    if type(value) in ATOMS or _are_immutable((value,)):
        return value
    container: Any = value
    if type(container) not in (dict, list, set):
        return deepcopy(value)
    parts = container.items() if isinstance(container, dict) else container
    return copy(value) if _are_immutable(parts) else deepcopy(value)


def _are_immutable(values: Iterable[Any]) -> bool:
    try:
        return all(map(_is_immutable, values))
    except TypeError:  # The cache refuses what has no hash, and that is mutable.
        return False


@lru_cache(maxsize=2048)
def _is_immutable(value: Any) -> bool:
    """Having a hash is not enough, since a plain object has one. The cache spares a log's entries."""
    if isinstance(value, tuple | frozenset):
        return ATOMS.issuperset(map(type, value)) or _are_immutable(value)
    if dataclasses.is_dataclass(value) and type(value).__dataclass_params__.frozen:  # type: ignore[union-attr]  # every dataclass has it
        return _are_immutable(getattr(value, field.name) for field in dataclasses.fields(value))
    return type(value) in ATOMS
