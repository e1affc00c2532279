"""Packs the values of ``--line`` into one value of ``--from``.

They can then go wherever the name of a mapping goes.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence

from tracekit.errors import TracekitError

OPTION = "--line"
_START = f"{OPTION} ["

Lines = str | Sequence[str] | Mapping[str, str]
"""One ``"TEMPLATE => VERB"``, several, or a dictionary from templates to their meanings."""


def as_lines(given: Lines | None) -> list[str]:
    """Spells Python's ``lines=`` as values of ``--line``.

    Raises TracekitError TK320 if it is not `Lines`.
    """
    if given is None:
        return []
    if isinstance(given, Mapping):
        return [f"{_string(template)} => {_string(meaning)}" for template, meaning in given.items()]
    # A set is refused because the first template that matches wins.
    if isinstance(given, Iterable) and not isinstance(given, str | bytes | set | frozenset):
        return [_string(line) for line in given]
    return [_string(given)]


def _string(value: object) -> str:
    if not isinstance(value, str):
        want = '"TEMPLATE => VERB", a list of such strings, or {"TEMPLATE": "VERB"}'
        raise TracekitError(
            "TK320", "a line must be a string", at="lines=", found=type(value).__name__, want=want
        )
    return value


def format_of_lines(lines: Iterable[str]) -> str:
    """Returns the format that reads logs with these ``TEMPLATE => VERB`` lines."""
    return f"{OPTION} {json.dumps(list(lines))}"


def lines_of_format(format: str | None) -> list[str]:
    """Undoes `format_of_lines`. Any other format has no lines."""
    if not format or not format.startswith(_START):
        return []
    try:
        return [str(line) for line in json.loads(format.removeprefix(OPTION))]
    except ValueError:
        return []
