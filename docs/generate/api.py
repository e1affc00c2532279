"""The reference of the Python API, from the docstrings of the names that the page on compatibility
makes public.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import cached_property
from importlib import import_module
from typing import Any

from docs.generate.markdown import inline
from tracekit.base.pages.manual import read_page
from tracekit.order.happens_before import HappensBefore

INTRODUCTION = """# Python API

This page describes every [public name](compatibility.md). For an introduction, see
[Python](python.md), [pytest](../guides/pytest.md) and [Your own rules](../guides/monitors.md)."""
ORDER_MEMBERS = (
    "precedes", "concurrent", "is_unknown", "past", "future", "path", "linearized", "frontiers", "lamport", "edges",
    "unordered", "words", "to_networkx",
)  # fmt: skip

INTERNAL = ("Run.marks", "Run.with_mark", "Run.without_marks")
"""What is documented is public, so these members are left out."""


def public_names() -> dict[str, list[str]]:
    """The public names by module."""
    rows = re.findall(
        r"(?m)^\| `(tracekit[\w.]*)` \| (.+) \|$", read_page("reference/compatibility")
    )
    return {module: re.findall(r"`(\w+)`", names) for module, names in rows}


def page() -> str:
    """A section for each module. An object that several modules offer is described once."""
    parts = [INTRODUCTION]
    first_module = {}
    for module, names in public_names().items():
        parts.append(f"## {module}")
        for name in names:
            value = getattr(import_module(module), name)
            parts.append(f"### {name}")
            home = first_module.setdefault(id(value), module)
            if home != module:
                parts.append(f"The same as `{home}.{name}`.")
            else:
                parts += _describe(name, value)
    parts += [
        "## HappensBefore",
        (
            "`Execution.happens_before` is an object with these members. They take events by name or "
            "by row number, and return row numbers."
        ),
    ]
    return "\n\n".join([*parts, *_members(HappensBefore, ORDER_MEMBERS)])


def _describe(name: str, value: Any) -> Iterator[str]:
    is_class = inspect.isclass(value)
    if inspect.isfunction(value) or (is_class and not issubclass(value, Enum | BaseException)):
        yield f"```text\n{'class ' if is_class else ''}{name}{_signature(value)}\n```"
    yield from _docstring(value)
    if is_class and issubclass(value, Enum):
        yield "Members: " + ", ".join(f"`{member.name}`" for member in value) + "."
    if is_class:
        own_classes = [
            cls for cls in reversed(value.__mro__) if cls.__module__.startswith("tracekit.")
        ]
        yield from _members(value, {name: None for cls in own_classes for name in vars(cls)})


def _members(cls: type, names: Iterable[str]) -> Iterator[str]:
    for member_name in names:
        if f"{cls.__name__}.{member_name}" in INTERNAL:
            continue
        member = inspect.getattr_static(cls, member_name)
        is_property = isinstance(member, property | cached_property)
        function = member if is_property else getattr(member, "__func__", member)
        is_method = inspect.isfunction(function) and function.__name__ == member_name
        if not member_name.startswith("_") and (is_property or is_method) and function.__doc__:
            yield f"#### {cls.__name__}.{member_name}"
            if is_method:
                yield f"```text\n{member_name}{_signature(function)}\n```"
            yield from _docstring(function)


def _signature(value: Any) -> str:
    """The parameters as the source spells them.

    A default that has no literal is shown as three dots.
    """
    signature = inspect.signature(value)
    words = []
    for parameter in signature.parameters.values():
        if parameter.name in ("self", "cls") or parameter.name.startswith("_"):
            continue
        if parameter.kind is parameter.KEYWORD_ONLY and not any(
            word.startswith("*") for word in words
        ):
            words.append("*")
        word = {parameter.VAR_POSITIONAL: "*", parameter.VAR_KEYWORD: "**"}.get(
            parameter.kind, ""
        ) + parameter.name
        if isinstance(parameter.annotation, str):
            word += f": {parameter.annotation}"
        default = parameter.default
        if default is not parameter.empty:
            word += (" = " if ":" in word else "=") + (
                repr(default) if _is_literal(default) else "..."
            )
        words.append(word)
    returned = signature.return_annotation
    result = f" -> {returned}" if isinstance(returned, str) and not inspect.isclass(value) else ""
    if len(", ".join(words)) > 70:
        return "(\n" + "".join(f"    {word},\n" for word in words) + f"){result}"
    return f"({', '.join(words)}){result}"


def _is_literal(value: object) -> bool:
    return type(value) in (bool, int, float, str, type(None)) or (
        type(value) is tuple and not value
    )


def _docstring(value: Any) -> Iterator[str]:
    for paragraph in (inspect.getdoc(value) or "").split("\n\n"):
        if paragraph.startswith(">>>"):
            yield f"```pycon\n{paragraph}\n```"
        elif paragraph.startswith("|"):
            yield paragraph.replace("``", "`")
        elif section := re.match(r"(\w+)\n-+\n", paragraph):
            yield f"**{section[1]}**"
            yield _items(paragraph[section.end() :])
        elif re.match(r"- |[a-z_]+(, \w+)*: ", paragraph):
            yield _items(paragraph)
        elif paragraph:
            yield _prose(paragraph)


def _items(text: str) -> str:
    """A list with an item for each line that is not indented.

    The names before its colon are set as code.
    """
    items = (_prose(item.removeprefix("- ")) for item in re.split(r"\n(?=\S)", text))
    return "\n".join("- " + re.sub(r"^(\w+(?:, \w+)*):", r"`\1`:", item) for item in items)


def _prose(text: str) -> str:
    def link(path: re.Match[str]) -> str:
        title = read_page(path[1]).partition("\n")[0].lstrip("# ")
        return f"[{title}](../{path[1]}.md)"

    return re.sub(r"(?<!`)docs/([\w/-]+)\.md", link, inline(text))
