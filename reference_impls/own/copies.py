"""Copies what a node sends or persists, so that later changes cannot reach it.

`deepcopy` alone would take most of a run's time, since a log that is persisted after each entry
would be rebuilt entry by entry. What cannot change is shared instead.
"""

import dataclasses
from copy import copy, deepcopy

ATOMS = frozenset({int, str, float, bool, bytes, type(None)})


def copy_value[T](value: T) -> T:
    """Returns a deep copy, which shares the parts that are immutable."""
    if _is_immutable(value):
        return value
    parts = value.items() if isinstance(value, dict) else value
    if type(value) in (list, set, dict) and all(map(_is_immutable, parts)):  # type: ignore[call-overload]  # these can be iterated
        return copy(value)
    return deepcopy(value)


def _is_immutable(value: object) -> bool:
    if type(value) in ATOMS:
        return True
    if isinstance(value, tuple | frozenset):
        return ATOMS.issuperset(map(type, value)) or all(map(_is_immutable, value))
    options = getattr(value, "__dataclass_params__", None)
    if options is None or not options.frozen or not dataclasses.is_dataclass(value):
        return False
    return all(_is_immutable(getattr(value, field.name)) for field in dataclasses.fields(value))
