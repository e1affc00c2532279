"""The values of ``--line`` as one value of ``--from``, so that they go wherever the name of a mapping goes."""

from __future__ import annotations

import json
from collections.abc import Iterable

OPTION = "--line"
_START = f"{OPTION} ["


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
