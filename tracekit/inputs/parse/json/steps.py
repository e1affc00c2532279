"""Parses paths into nested values, such as ``entries[0].term``, and follows them."""

import re
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

_STEP = re.compile(r"(?:^|\.)([^.\[\]]+)|\[(\d{0,9}|#)\]")
EACH = ""
COUNT = "#"


class Step(NamedTuple):
    """One step of a path: to the member `name` of an object, or to a `place` in a list.

    A place is an index, EACH or COUNT.
    """

    name: str
    place: str | None = None


def steps_of(path: str) -> tuple[Step, ...]:
    """Splits a path such as ``a.b[0]`` into names and indexes."""
    return tuple(Step(step[1] or "", step[2]) for step in _STEP.finditer(path))


def first_names(paths: Iterable[str]) -> set[str]:
    """Returns the names that a row must have for the paths to lead anywhere."""
    return {name for path in paths for name in (path, *(step.name for step in steps_of(path)[:1]))}


def follow(value: Any, steps: Sequence[Step]) -> Any:
    """Returns the value at the end of a path, or None. ``a.0`` is the same as ``a[0]``."""
    for position, (name, place) in enumerate(steps):
        if place is None and isinstance(value, dict):
            value = value.get(name)
        elif not isinstance(value, list):
            return None
        elif place == EACH:
            return [follow(member, steps[position + 1 :]) for member in value]
        elif place == COUNT:
            value = len(value)
        else:
            index = place or name
            value = value[int(index)] if index.isdecimal() and int(index) < len(value) else None
    return value
