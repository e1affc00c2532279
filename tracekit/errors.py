"""The error that users see.

It says what went wrong and where, what was found and expected, and what to do next.

Codes: TK1xx reading and writing traces, TK2xx foreign formats and mappings, TK3xx arguments and
    names,
TK4xx simulation, TK5xx recording real systems.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import StrEnum


class ErrorKind(StrEnum):
    """Errors that share a code but that callers must tell apart."""

    UNKNOWN_FORMAT = "unknown-format"
    FOREIGN_BINARY = "foreign-binary"
    """A kind of file that tracekit knows and cannot read, such as a spreadsheet."""
    NOT_DECODED = "not-decoded"
    EMPTY_FILE = "empty-file"
    ALL_IGNORED = "all-lines-ignored"
    """The mapping ignores every line, as it does in the log of an idle process."""
    NOT_IN_PIECES = "not-in-pieces"
    """The log can only be read as a whole."""
    OWN_SCHEMA = "own-schema"
    """The table is one of tracekit's own, so its columns must not be guessed."""


class TracekitError(Exception):
    """Raised for an unreadable file or a wrong argument.

    A violation is part of the result, never an exception.

    Parameters
    ----------
    code: ``TK`` and three digits, stable between releases.
    summary: one sentence without a full stop.
    at: the location, such as a file, ``file, line 4`` or an option.
    found, want, help: what was there, what was expected, and what to do next. Each may span lines.
    near: known names that resemble a mistyped one. If there are any, they replace `want`.
    kind: narrows down the code, so that no caller has to read the summary.
    """

    def __init__(
        self,
        code: str,
        summary: str,
        *,
        at: str | None = None,
        found: str | None = None,
        want: str | None = None,
        help: str | None = None,
        kind: ErrorKind | None = None,
        near: Sequence[str] = (),
    ) -> None:
        super().__init__(summary)
        self.code = code
        self.summary = summary
        self.at = at
        self.found = found
        self.want = ", ".join(near) or want
        self.help = help
        self.kind = kind
        self.note: str | None = None
        """What else is worth knowing about the input, such as the errors in a log."""
        self.near = tuple(near)

    def __reduce__(self) -> tuple[object, ...]:
        """Lets the error travel from a worker to its client."""
        return TracekitError, (self.code, self.summary), vars(self)

    def __str__(self) -> str:
        lines = [f"error[{self.code}]: {self.summary}"]
        wanted = "did you mean:" if self.near else "expected:"
        parts = {
            "at:": self.at,
            "found:": self.found,
            wanted: self.want,
            "help:": self.help,
            "note:": self.note,
        }
        width = max(len(label) for label, text in parts.items() if text or label == "found:")
        for label, text in parts.items():
            if text:
                first, *rest = text.splitlines()
                lines.append(f"  {label:<{width}} {first}")
                lines.extend(line and " " * (width + 3) + line for line in rest)
        return "\n".join(lines)


def nearest(name: str, known: Iterable[str], count: int = 3) -> list[str]:
    """The known names closest to a mistyped one, best first. Substrings count as close."""
    import difflib

    candidates = sorted(known)
    close = difflib.get_close_matches(name, candidates, n=count, cutoff=0.5)
    inside = [
        k
        for k in candidates
        if name and (name in k or k.rpartition(".")[2] in name) and k not in close
    ]
    return (close + inside)[:count]
