"""The one way to standard output and standard error.

tests/cli/test_output.py checks that nothing else prints.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

import click

from tracekit.base.ci_commands import defuse, defuse_json, defuse_toml, defuse_xml


def _defuse_styled(text: str) -> str:
    """A log gets the text without its colors, whose removal could join the halves of a command."""
    text = defuse(text)
    plain = click.unstyle(text)
    return text if defuse(plain) == plain else defuse(plain)


ESCAPES: Mapping[str, Callable[[str], str]] = {
    "text": _defuse_styled,
    **dict.fromkeys(("json", "jsonl", "sarif", "gitlab"), defuse_json),
    "junit": defuse_xml,
    "toml": defuse_toml,
    "csv": str,  # CSV has no escapes, and its values must not change.
    "github": str,  # These commands are our own, and the recorded text in them is escaped already.
}


_failures: list[OSError] | None = None
"""The failures to print, once they have to wait for the command's end."""


def finish_despite_output() -> None:
    """Lets a command write its files even if printing fails, as after ``| head`` has ended.

    A command without files stops at the first failure, since nobody would see its work.
    """
    global _failures
    _failures = _failures or []


@contextmanager
def raising_failures() -> Iterator[None]:
    """Surrounds a command, and then raises the first failure to print that it has put off."""
    global _failures
    try:
        yield
        if _failures:
            raise _failures[0]
    finally:
        _failures = None


def emit(text: str = "", *, format: str = "text", err: bool = False, end: str = "\n") -> None:
    """Prints text so that a CI host finds no command in it.

    A parser of its format still finds the same values.

    err: print to standard error.
    """
    # click removes escape sequences where it shows no colors. Data, and a line that is redrawn,
    # must keep theirs.
    keeps_sequences = format != "text" or text.startswith("\r")
    try:
        click.echo(ESCAPES[format](text) + end, err=err, nl=False, color=keeps_sequences or None)
    except OSError as error:
        if _failures is None:
            raise
        if not _failures:
            _failures.append(error)
