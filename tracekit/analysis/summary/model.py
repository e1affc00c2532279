"""What a summary of some logs holds."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from enum import StrEnum

from tracekit.base.immutable import immutable_value


class Part(StrEnum):
    """The parts of a summary, in the order in which they are shown. Each value is a heading."""

    TEST = "TEST"
    PANIC = "PANIC"
    BLOCKED = "BLOCKED"
    LAST = "LAST LINES"
    ERRORS = "ERRORS"
    WARNINGS = "WARNINGS"
    REPEATED = "REPEATED"


TROUBLE = (Part.TEST, Part.PANIC, Part.BLOCKED, Part.ERRORS, Part.WARNINGS)
"""The parts that a healthy log need not have."""


@immutable_value
class Citation:
    """A quoted line. It is the last of `count` lines with the same words.

    Attributes
    ----------
    source: its ``file:line``.
    first_ns, last_ns: the first and the last time as they are written, or 0.
    first: the first such line in its log.
    details: the lines of its stack trace that say most.
    log, others: the name of its log, and the other logs that have such a line.
    shape: its words, and on a second line those of its root cause.
    order: larger for a later line.
    is_recent: whether it is among the last lines of a log.
    complains: whether it has words of failure, an exception or the level of an error.
    is_minor: whether it is unlikely to matter, as a warning at start-up is.
    """

    text: str
    source: str
    count: int = 1
    first_ns: int = 0
    last_ns: int = 0
    first: Citation | None = None
    details: tuple[Citation, ...] = ()
    log: str = ""
    others: tuple[str, ...] = ()
    shape: str = ""
    order: int = 0
    is_recent: bool = False
    complains: bool = False
    is_minor: bool = False


@immutable_value
class LogSummary:
    """The lines of some logs that are most likely to say what went wrong.

    Attributes
    ----------
    files, lines: the files, and how many of their lines were read.
    parts: the citations of each part that has any, the most telling first.
    unread: how many logs were left out, because there were too many.
    """

    files: tuple[str, ...]
    lines: int
    parts: Mapping[Part, tuple[Citation, ...]]
    unread: int = 0

    def __bool__(self) -> bool:
        return bool(self.parts)

    def only(self, *wanted: Part) -> LogSummary:
        """Returns some of the parts."""
        return replace(
            self, parts={part: own for part, own in self.parts.items() if part in wanted}
        )

    def where(self, is_wanted: Callable[[Citation], bool]) -> LogSummary:
        """Returns some of the citations."""
        parts = {part: tuple(filter(is_wanted, own)) for part, own in self.parts.items()}
        return replace(self, parts={part: own for part, own in parts.items() if own})

    def beside_violation(self) -> LogSummary:
        """Returns what is still worth reading if a check has found what went wrong."""
        return self.only(Part.TEST, Part.PANIC, Part.BLOCKED) or self.only(Part.ERRORS)
