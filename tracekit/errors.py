"""The error that users see.

It says what went wrong and where, what was found and expected, and what to do next.

Codes: TK1xx reading and writing traces, TK2xx foreign formats and mappings, TK3xx arguments and
    names,
TK4xx simulation, TK5xx recording real systems.
"""

import re
from collections.abc import Iterable, Sequence
from enum import StrEnum
from typing import Any

WORD = r"[^\W\d_]+|\d+"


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


class ErrorTrait(StrEnum):
    """What callers need to know about an error besides its kind. An error may have several."""

    SERVER_LOG = "server-log"
    OTLP_LOG_RECORDS = "otlp-log-records"
    SHOWS_TABLE = "shows-table"
    SUGGESTS_PER = "suggests-per"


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
        self.traits: set[ErrorTrait] = set()
        self.note: str | None = None
        """What else is worth knowing about the input, such as the errors in a log."""
        self.near = tuple(near)
        self.proposal: Any = None
        """The `Proposal` that its help shows, if the input needs a mapping."""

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
    """Returns the known names that a mistyped one may mean, best first."""
    from difflib import get_close_matches

    words = re.findall(WORD, name.lower())
    shared = {other: sum(_has_word(other, word) for word in words) for other in known}
    most = max(shared.values(), default=0)
    related = {other for other in shared if most and shared[other] == most}
    # A word that many names have, as `raft` in `raft.liveness`, singles out none of them.
    limit = 3 if most < len(words) else 10
    if len(related) > limit:
        related.clear()
    related.update(get_close_matches(name, shared, cutoff=0.9))
    return get_close_matches(name, related, count, cutoff=0)


def _has_word(name: str, word: str) -> bool:
    """Whether a name has a word, apart from a slip, or its long form, as `receive` for `recv`."""
    from difflib import get_close_matches

    own_words = [own for own in re.findall(WORD, name.lower()) if own[0] == word[0]]
    long_form = word[:2] + "[aeiou]*".join(word[2:])
    is_abbreviation = len(word) > 2 and any(re.match(long_form, own) for own in own_words)
    cutoff = 0.75 if len(word) <= 4 else 0.8  # One slip is a quarter of a short word.
    return is_abbreviation or bool(get_close_matches(word, own_words, cutoff=cutoff))
