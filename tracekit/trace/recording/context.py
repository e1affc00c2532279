"""The sender's clocks as a message carries them: one line of JSON, in a header or anywhere else."""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any, TypeGuard

lazy import msgspec

from tracekit.trace.schema import NEMESIS

HEADER = "tracekit"
"""The name of the message header."""

MAX_LENGTH = 1 << 16
"""Longer contexts are rejected. This is enough for thousands of processes."""

MAX_CLOCK = 1 << 62
"""No real clock gets this high. The limit keeps a forged value from overflowing the receiver's
clock."""


@dataclass(frozen=True, slots=True)
class Context:
    """What a receiver learns about a send.

    Attributes
    ----------
    process: the sender.
    message: the message's id, which is the name of the send event and so is unique in the run.
    lamport, vclock: the send's timestamps.
    """

    process: str
    message: str
    lamport: int
    vclock: Mapping[str, int]

    def text(self) -> str:
        """Returns the context as printable ASCII, suitable for an HTTP header."""
        entry = msgspec.json.encode(
            {
                "process": self.process,
                "message": self.message,
                "lamport": self.lamport,
                "vclock": self.vclock,
            }
        )
        if entry.isascii():
            return entry.decode()
        return json.dumps(asdict(self), separators=(",", ":"))


def parse_context(text: object) -> Context | str:
    """Returns the context that a message carries, or a short reason why it has none.

    Never raises. O(length).
    """
    if text is None:
        return "none"
    if not isinstance(text, (str, bytes)):
        return f"a {type(text).__name__}, not text"
    if len(text) > MAX_LENGTH:
        return f"longer than {MAX_LENGTH} characters"

    try:
        entry = msgspec.json.decode(text)
    except ValueError, RecursionError:
        return "not JSON"
    if not isinstance(entry, dict):
        return "no JSON object"

    process, message, lamport, vclock = (
        entry.get(name) for name in ("process", "message", "lamport", "vclock")
    )
    if not _is_name(process) or process == NEMESIS:
        return "no process name"
    if not _is_name(message):
        return "no message id"
    if not _is_clock(lamport):
        return "no Lamport timestamp"
    if not isinstance(vclock, dict) or not all(_is_name(p) and p != NEMESIS for p in vclock):
        return "no vector timestamp"
    if not all(map(_is_clock, vclock.values())) or not vclock.get(process):
        return "no vector timestamp"
    return Context(process, message, lamport, vclock)


def header_of(headers: Any) -> str | bytes | None:
    """Returns the ``tracekit`` header from a mapping or from pairs, ignoring case.

    The result is None if the header is missing.
    """
    try:
        for name, value in headers.items() if hasattr(headers, "items") else headers or ():
            plain = name.decode("latin-1") if isinstance(name, bytes) else name
            if (
                isinstance(plain, str)
                and plain.lower() == HEADER
                and isinstance(value, (str, bytes))
            ):
                return value
    except TypeError, ValueError:
        pass  # the argument is not a collection of headers
    return None


def _is_name(value: object) -> TypeGuard[str]:
    return isinstance(value, str) and value != "" and value.isprintable()


def _is_clock(value: object) -> TypeGuard[int]:
    return type(value) is int and 0 <= value < MAX_CLOCK
