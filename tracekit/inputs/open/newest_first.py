"""Notices a text whose newest line comes first, so that it can be turned around for any reader."""

import re
from itertools import pairwise
from pathlib import Path

from tracekit.inputs.open.text import HEAD, head_of
from tracekit.inputs.open.wrappers.prefixes import is_otlp
lazy from tracekit.inputs.open.reversed_text import ReversedText

SAMPLE = 100
ROUGH_TIME = re.compile(rb"(\d\d?):(\d\d:\d\d(?:[.,]\d+)?)|\b((?:1|20)\d{6,}[\dT.-]*)")
DOCUMENT = re.compile(rb'\s*(?:[\[(]\s*(?:#\S+ ?)?\{|\{\s*"tracekit\.)')
"""Matches the start of a text whose first and last lines must stay where they are."""


def may_be_newest_first(head: bytes) -> bool:
    """Whether the times in a file's first lines seem to fall. This takes next to no time."""
    if b"\0" in head or DOCUMENT.match(head) or is_otlp(head):
        return False
    lines = head[:HEAD].split(b"\n")
    matches = (ROUGH_TIME.search(line, 0, 1000) for line in lines[:: len(lines) // SAMPLE + 1])
    times = [match[3] or match[1].zfill(2) + match[2] for match in matches if match]
    falls = sum(later < earlier for earlier, later in pairwise(times))
    rises = sum(later > earlier for earlier, later in pairwise(times))
    return falls > rises


def find_reversed(file: Path) -> ReversedText | None:
    """Returns the lines of a file if its times fall."""
    if not may_be_newest_first(head_of(file)):
        return None
    return ReversedText.of(file)
