"""Parses paths into nested values, such as ``entries[0].term``, and follows them."""

import re
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

_STEP = re.compile(r"(?:^|\.)([^.\[\]]+)|\[(\d{0,9}|#)\]")
_VARIANT = re.compile(r"[A-Z][a-z][A-Za-z]*")
EACH = ""
COUNT = "#"
KIND = "@kind"
BODY = "@body"
"""These steps lead to the name and to the value of a *variant*, such as ``{"Start": {...}}``."""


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


def enters_variant(path: str) -> bool:
    """Whether a path has the step `KIND` or `BODY`."""
    return any(step.name in (KIND, BODY) for step in steps_of(path))


def split_variant(value: Any) -> dict[str, Any] | None:
    """Returns an object with `KIND` and `BODY` in place of its only capitalized member.

    Rust's serde writes an enum that way, and one without a body as a string.
    """
    if isinstance(value, str):
        return {KIND: value, BODY: None}
    members = value if isinstance(value, dict) else {}
    names = [name for name in members if _VARIANT.fullmatch(name) and members[name] is not None]
    if len(names) != 1:
        return None
    others = {name: member for name, member in members.items() if not _VARIANT.fullmatch(name)}
    return {KIND: names[0], BODY: members[names[0]], **others}


def split_variants(rows: list[Any]) -> list[Any]:
    """Applies `split_variant` to all rows, or to one member of each, if that names their kinds."""
    if (variants := _split_all(rows, is_nested=False)) is not None:
        return variants
    for name in rows[0] if rows else ():
        if (variants := _split_all([row.get(name) for row in rows], is_nested=False)) is not None:
            return [row | {name: variant} for row, variant in zip(rows, variants, strict=True)]
    return rows


def _split_all(values: list[Any], *, is_nested: bool) -> list[Any] | None:
    """Splits values if all are variants of several kinds. Outermost ones must hold objects."""
    variants = [variant for variant in map(split_variant, values) if variant]
    if len(variants) < len(values):
        return None
    bodies = [variant[BODY] for variant in variants]
    has_bodies = any(body is not None if is_nested else isinstance(body, dict) for body in bodies)
    if not has_bodies or len({variant[KIND] for variant in variants}) < 2:
        return None
    filled = [variant for variant in variants if variant[BODY] is not None]
    inner = None if is_nested else _split_all([one[BODY] for one in filled], is_nested=True)
    for variant, body in zip(filled, inner or (), strict=False):
        variant[BODY] = body
    return variants


def follow(value: Any, steps: Sequence[Step]) -> Any:
    """Returns the value at the end of a path, or None. ``a.0`` is the same as ``a[0]``."""
    for position, (name, place) in enumerate(steps):
        if name in (KIND, BODY) and (variant := split_variant(value)):
            value = variant[name]
        elif place is None and isinstance(value, dict):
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
