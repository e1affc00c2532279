"""What a summary of some logs holds."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from enum import StrEnum
from typing import Any

from tracekit.analysis.stall import Quote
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


LAST_ERRORS = 2
MAX_REPEATED = 4
"""A brief summary shows this many errors, and this many repeated lines."""
TROUBLE = (Part.TEST, Part.PANIC, Part.BLOCKED, Part.ERRORS, Part.WARNINGS)
"""The parts that a healthy log need not have."""


def first_of_each_log(quotes: Iterable[Quote]) -> Iterator[Quote]:
    """Yields each log's first complaint and its first other line.

    One server's complaints about another are often more frequent than that one's own, which say why.
    """
    seen: set[tuple[str, bool]] = set()
    for one in quotes:
        if (one.log, one.complains) not in seen:
            seen.update((log, one.complains) for log in (one.log, *one.others))
            yield one


@immutable_value
class LogSummary:
    """The lines of some logs that are most likely to say what went wrong.

    Attributes
    ----------
    files, lines: the files, and how many of their lines were read.
    parts: the quotes of each part that has any, the most telling first.
    unread: how many logs were left out, because there were too many.
    is_brief: whether it has only a known server's last errors and its loops, and gets a few lines.
    """

    files: tuple[str, ...]
    lines: int
    parts: Mapping[Part, tuple[Quote, ...]]
    unread: int = 0
    is_brief: bool = False

    def __bool__(self) -> bool:
        return bool(self.parts)

    def only(self, *wanted: Part) -> LogSummary:
        """Returns some of the parts."""
        return replace(
            self, parts={part: own for part, own in self.parts.items() if part in wanted}
        )

    def where(self, is_wanted: Callable[[Quote], bool]) -> LogSummary:
        """Returns some of the quotes."""
        parts = {part: tuple(filter(is_wanted, own)) for part, own in self.parts.items()}
        return replace(self, parts={part: own for part, own in parts.items() if own})

    def select_brief(self) -> LogSummary:
        """Returns the quotes that a brief summary shows by default."""
        most = {Part.ERRORS: LAST_ERRORS}
        parts = {part: own[: most.get(part, 1)] for part, own in self.parts.items()}
        if Part.REPEATED in parts:
            parts[Part.REPEATED] = tuple(first_of_each_log(self.parts[Part.REPEATED]))[
                :MAX_REPEATED
            ]
        return replace(self, parts=parts)

    def list_last_errors(self) -> list[dict[str, Any]]:
        """Returns the quotes of a brief summary, as the JSON contract has them."""
        parts = self.select_brief().parts if self.is_brief else {}
        return [
            replace(one, role="repeated" if part is Part.REPEATED else "error").to_json()
            | {"exception": one.details[0].text if one.details else None}
            for part, quotes in parts.items()
            for one in quotes
        ]

    def beside_violation(self) -> LogSummary:
        """Returns what is still worth reading if a check has found what went wrong."""
        if self.is_brief:
            return self
        return self.only(Part.TEST, Part.PANIC, Part.BLOCKED) or self.only(Part.ERRORS)
