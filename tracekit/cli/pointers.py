"""Says what to type instead of a command or an option that people know from other tools.

It is asked only after a command has failed, so it cannot change one that works.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import PurePath

import click

from tracekit.base import shell
from tracekit.errors import TracekitError
lazy from tracekit.cli.completion import consistency
lazy from tracekit.history.level_names import own_name
lazy from tracekit.history.models.choice import models

COMMANDS = {
    "report": "analyze",
    "html": "analyze",
    "check": "analyze",
    "verify": "analyze",
    "ingest": "convert",
    "import": "convert",
    "export": "convert",
}
"""The command that does what each of these names suggests."""
REPORT_COMMANDS = ("report", "html")
EXPECT_OPTIONS = ("--consistency", "--consistency-model", "--isolation", "--isolation-level")
FILE_OPTIONS = ("-o", "--out", "--output")
FORMAT_OPTIONS = ("--format", "--output-format", "--to")
FORMATS = {".json": "json", ".jsonl": "jsonl", ".xml": "junit", ".sarif": "sarif"}
DEFAULT_REPORT = "report.html"
BAD_VALUES = ("TK301", "TK302", "TK304", "TK345", "TK411")
"""The errors about an option's value."""


def add_pointer(error: TracekitError, arguments: Sequence[str], commands: click.Group) -> None:
    """Replaces an error's advice, if it is clear what the user meant."""
    if error.code == "TK300" and arguments[0] in COMMANDS:
        pointer = _point_to_command(arguments[0], arguments[1:])
    elif error.code in BAD_VALUES and error.at:
        # The place is an option, an option with its value, or an output file.
        option = error.at.partition(" ")[0]
        names = [option] if option.startswith("-") and option not in FILE_OPTIONS else FILE_OPTIONS
        pointer = point_to_option(names, arguments, commands)
    else:
        return
    if pointer:
        error.help = pointer
        error.want = None
        error.near = ()


def point_to_option(names: Collection[str], arguments: Sequence[str], commands: click.Group) -> str:
    """Returns what to type instead of a refused option with one of these names, or nothing."""
    command = commands.get_command(click.Context(commands), arguments[0])
    own = {name for option in command.params for name in option.opts} if command else set()
    for option, value in _list_options(arguments):
        better = None
        with suppress(TracekitError):  # A broken plugin must not hide the first error.
            better = _translate(option, value) if option in names else None
        if better is None:
            continue
        if better[0] == "--format" and arguments[0] != "analyze":
            continue
        if better[0] in own:
            return f"use {shell.quoted(*better)} instead"
        if better[0] == "--report":
            return f"for an HTML report, run {shell.command('analyze', 'TRACE', *better)}"
    return ""


def _point_to_command(name: str, arguments: Sequence[str]) -> str:
    words = list(arguments) or ["FILE"]
    if name in REPORT_COMMANDS:
        words = [word for word in words if word not in ("--html", "--format=html")]
        if ("--format", "html") in _list_options(words):
            at = words.index("--format")
            del words[at : at + 2]
        words = ["--report" if word in FILE_OPTIONS else word for word in words]
        if "--report" not in words:
            words += ["--report", DEFAULT_REPORT]
    elif COMMANDS[name] == "convert" and not dict(_list_options(words)).keys() & FILE_OPTIONS:
        words += ["-o", "run.parquet"]
    return f"use {shell.command(COMMANDS[name], *words)} instead"


def _list_options(arguments: Sequence[str]) -> list[tuple[str, str]]:
    """Returns each option, with the word that may be its value."""
    options = []
    for word, following in zip(arguments, [*arguments[1:], ""], strict=True):
        if word.startswith("--") and "=" in word:
            name, _, value = word.partition("=")
            options.append((name, value))
        elif word.startswith("-"):
            options.append((word, "" if following.startswith("-") else following))
    return options


def _translate(option: str, value: str) -> tuple[str, str] | None:
    """Returns the option and the value of `tracekit analyze` that do what these suggest."""
    suffix = PurePath(value).suffix.lower()
    is_page = suffix in (".html", ".htm")
    format_name, _, file = value.partition("=")
    if option in ("--html", "--report") or (option in FILE_OPTIONS and is_page):
        return "--report", value if is_page else DEFAULT_REPORT
    if option in FORMAT_OPTIONS and format_name.lower() == "html":
        return "--report", file or DEFAULT_REPORT
    if option in FILE_OPTIONS and suffix in FORMATS:
        return "--format", f"{FORMATS[suffix]}={value}"
    if option in EXPECT_OPTIONS or (option == "--model" and _can_be_expected(value)):
        return "--expect", value or "MODEL"
    if option == "--expect" and value.partition(":")[0] in models():
        return "--model", value
    return None


def _can_be_expected(name: str) -> bool:
    return own_name(name) in consistency()
