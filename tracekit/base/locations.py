"""Reads the two ways to refer to an event: its name, ``n1:7``, and its place, ``n1.log:912``.

Both are strings in results, in stored data and on the command line. Only this file takes them
apart. The last colon is the separator, because a process may be called ``10.0.0.1:2379`` and a
file ``C:/logs/n1.log``.
"""

from typing import NamedTuple

MAX_DIGITS = 19
"""A longer number does not fit in a trace's columns."""


class EventName(NamedTuple):
    """An event's process, and its sequence number or None if the name has none."""

    process: str
    seq: int | None


class FileLine(NamedTuple):
    """A file and a line in it. The line is None for a place such as ``row 912``."""

    file: str
    line: int | None


def parse_event(name: str | None) -> EventName:
    """Returns the parts of ``process:seq``."""
    return EventName(*_split(name or ""))


def parse_place(place: str | None) -> FileLine:
    """Returns the parts of ``file:line``."""
    return FileLine(*_split(place or ""))


def parse_error_place(at: str | None) -> FileLine:
    """Returns the parts of ``file, line 912``, which is how errors name a place."""
    file, _, digits = (at or "").rpartition(", line ")
    return FileLine(file, _as_number(digits))


def _split(text: str) -> tuple[str, int | None]:
    name, _, digits = text.rpartition(":")
    return name, _as_number(digits)


def _as_number(digits: str) -> int | None:
    is_number = digits.isdecimal() and len(digits) <= MAX_DIGITS and int(digits) < 2**63
    return int(digits) if is_number else None
