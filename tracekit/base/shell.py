"""Builds the commands that tracekit suggests, keeping each name from a log or a path one word."""

import os
import re
import shlex
import sys
from collections.abc import Iterable

UNQUOTABLE_ON_WINDOWS = '"$%!`“”„'
"""cmd or PowerShell interprets these even between double quotes."""


def command(*words: object) -> str:
    """Returns a tracekit command that is safe to print and to paste.

    A typical call is ``command("show", path, "--around", event)``.
    """
    return quoted("tracekit", *words)


def quoted(*words: object) -> str:
    """Quotes each word for this platform's shell, and joins them.

    The result has no control characters.
    """
    return " ".join(map(_for_windows if sys.platform == "win32" else _for_posix, map(str, words)))


def as_argument(path: str | os.PathLike[str]) -> str:
    """Spells a path so that it is not taken for an option. A single dash remains standard input."""
    name = os.fspath(path)
    return f"./{name}" if name.startswith("-") and name != "-" else name


def inputs(paths: Iterable[str]) -> list[str]:
    """Returns the arguments that make a command read these files."""
    return list(map(as_argument, paths))


def requoted(line: str) -> str:
    """Makes sure that a tracekit command from a trace runs nothing else.

    Any other text is returned as it is.
    """
    if not line.startswith("tracekit ") or not re.search(r"[;&|$`<>()\n]", line):
        return line
    try:
        return quoted(*shlex.split(line))
    except ValueError:
        return quoted(*line.split())


def _for_posix(word: str) -> str:
    if not word.isprintable():
        # Quotes are written in octal too, so that the word stays one in a shell that does not know
        # $'...'.
        return (
            "$'"
            + "".join(c if c.isprintable() and c not in "'\\" else _octal(c) for c in word)
            + "'"
        )
    quote = shlex.quote(word)
    # zsh expands =name to the path of a program
    return f"'{word}'" if quote.startswith("=") else quote


def _octal(character: str) -> str:
    is_byte = "\udc80" <= character <= "\udcff"  # of a file name that is not UTF-8
    return "".join(
        f"\\{byte:03o}"
        for byte in character.encode(errors="surrogateescape" if is_byte else "replace")
    )


def _for_windows(word: str) -> str:
    if re.fullmatch(r"[\w./:\\=+-]+", word):
        return word
    safe = "".join(c if c.isprintable() and c not in UNQUOTABLE_ON_WINDOWS else "?" for c in word)
    # a backslash would escape the closing quote
    return '"' + re.sub(r"(\\+)$", r"\1\1", safe) + '"'
