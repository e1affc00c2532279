"""The command line.

Each command is a module of this package, and is imported only when it is used.
"""

import errno
import importlib
import io
import os
import pkgutil
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import click

import tracekit.cli
from tracekit.base.memory import ShortageError, is_lack_of_memory, save_address_space, too_large
from tracekit.cli.encoding import escape_unencodable
from tracekit.cli.output import emit, raising_failures
from tracekit.errors import TracekitError, nearest
from tracekit.version import TOOL
lazy from tracekit.base.redaction import redact_arguments, redact_text

EXIT_USAGE = 2
EXIT_INTERNAL = 101
EXIT_BROKEN_PIPE = 141
HELPERS = {
    "accepting",
    "checking",
    "completion",
    "delivery",
    "encoding",
    "follow",
    "grouped",
    "main",
    "one_run",
    "many_runs",
    "output",
    "pointers",
    "reading_options",
    "simulate_runs",
    "text",
    "unchecked",
}


class Commands(click.Group):
    """A group with one command per module of a package.

    The module's function ``command`` implements it.
    """

    def __init__(self, *args: Any, package: str = tracekit.cli.__name__, **more: Any) -> None:
        super().__init__(*args, **more)
        self.package = package

    @property
    def modules(self) -> set[str]:
        """Names of the modules that are commands."""
        return {m.name for m in pkgutil.iter_modules(sys.modules[self.package].__path__)} - HELPERS

    def list_commands(self, ctx: click.Context) -> list[str]:
        commands = [name.removesuffix("_") for name in self.modules]
        return sorted(
            commands, key=lambda name: (ORDER.index(name) if name in ORDER else len(ORDER), name)
        )

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in self.list_commands(ctx):
            return None
        name = cmd_name if cmd_name in self.modules else cmd_name + "_"
        module = importlib.import_module(f"{self.package}.{name}")
        command: click.Command = module.command
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        name = args[0]
        if self.get_command(ctx, name) is None and not name.startswith("-"):
            near = nearest(name, self.list_commands(ctx))
            raise TracekitError(
                "TK300",
                f"unknown command {name}",
                want=", ".join(self.list_commands(ctx)),
                near=near,
                help=f"{ctx.command_path} --help lists all commands",
            )
        return super().resolve_command(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        """Runs the command.

        If the output pipe is closed (``| head``), it exits with 141 as a shell would.

        click's own code, 1, would mean that a check is violated, and 0 that all hold.
        """
        try:
            with raising_failures():
                return super().invoke(ctx)
        except OSError as error:
            # Windows reports a closed pipe as an invalid argument.
            is_closed_on_windows = (
                os.name == "nt" and error.errno == errno.EINVAL and error.filename is None
            )
            if not isinstance(error, BrokenPipeError) and not is_closed_on_windows:
                raise
            _drop_output()
            return EXIT_BROKEN_PIPE


ORDER = [
    "simulate",
    "record",
    "convert",
    "analyze",
    "verify",
    "show",
    "diff",
    "shrink",
    "sql",
    "list",
    "explain",
]


@click.command(
    cls=Commands,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog="""\b
Examples:
  tracekit simulate raft --nodes 5 --seed 7 -o run.parquet
  tracekit analyze run.parquet --report report.html

\b
To enable tab completion in bash (for zsh, use zsh_source):
  eval "$(_TRACEKIT_COMPLETE=bash_source tracekit)"
In fish:
  _TRACEKIT_COMPLETE=fish_source tracekit | source

Run `tracekit COMMAND --help` for a command's options and exit codes, or `tracekit explain` for the manual.""",
)
@click.version_option(TOOL.partition(" ")[2], prog_name="tracekit")
def tracekit_command() -> None:
    """Check whether a recorded run of a distributed system was correct, and if it was not, show
    why.
    """


def main(arguments: Sequence[str] | None = None) -> None:
    """The entry point: runs a command, and turns every error into a message and an exit code."""
    typed = sys.argv[1:] if arguments is None else arguments
    try:
        escape_unencodable()
        save_address_space()
        colours = False if os.environ.get("NO_COLOR") else None  # None: only on a terminal
        # Starting Python keeps the processor busy.
        startup_s = time.thread_time() if arguments is None else 0.0
        # On Windows, click would expand wildcards and variables in every argument, even in --check
        # raft.* or in SQL.
        code = tracekit_command.main(
            arguments,
            "tracekit",
            standalone_mode=False,
            windows_expand_args=False,
            color=colours,
            obj=startup_s,
        )
        sys.exit(code if isinstance(code, int) else 0)
    except TracekitError as error:
        from tracekit.cli.pointers import add_pointer

        add_pointer(error, typed, tracekit_command)
        _fail(str(error), EXIT_USAGE)
    except ShortageError as shortage:
        _fail(str(shortage.error), EXIT_USAGE)
    except click.ClickException as error:
        message = io.StringIO()
        _with_pointer(error, typed).show(message)
        _fail(redact_text(message.getvalue()).removesuffix("\n"), EXIT_USAGE)
    except click.exceptions.Abort, KeyboardInterrupt:
        _fail("interrupted before a verdict was reached", 130)
    except Exception as error:
        if is_lack_of_memory(error):
            _fail(str(too_large(" ".join(redact_arguments(sys.argv[1:])))), EXIT_USAGE)
        if isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
            from tracekit.trace.files.output import unwritable

            _drop_output()
            _fail(
                str(
                    unwritable(
                        "the output", error.filename or "standard output or a temporary file", error
                    )
                ),
                EXIT_USAGE,
            )
        _fail(_describe_bug(error), EXIT_INTERNAL)


def _with_pointer(error: click.ClickException, arguments: Sequence[str]) -> click.ClickException:
    """Names the option that was meant, if that is clear, instead of those with similar spellings."""
    from tracekit.cli.pointers import point_to_option

    if not isinstance(error, click.NoSuchOption):
        return error
    if pointer := point_to_option([error.option_name], arguments, tracekit_command):
        return click.UsageError(f"No such option {error.option_name}; {pointer}", error.ctx)
    # click's own suggestions include unrelated words, such as --budget for --debug.
    near = nearest(error.option_name, error.possibilities or ())
    return click.NoSuchOption(error.option_name, possibilities=near, ctx=error.ctx)


def _drop_output() -> None:
    """Discards buffered output, which would otherwise be flushed at exit and fail again."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)


def _fail(text: str, code: int) -> None:
    from tracekit.base.words import clean

    with suppress(OSError):  # or the exit code would be 1, which says that a check is violated
        emit(clean(text, lines=True), err=True)
    sys.exit(code)


def _describe_bug(error: Exception) -> str:
    """Describes a bug in tracekit in one line, and writes the whole traceback to a file."""
    import tempfile
    import traceback

    kept = "the command that you ran"
    with (
        suppress(OSError),
        tempfile.NamedTemporaryFile(prefix="tracekit-", suffix=".txt", delete=False) as file,
    ):
        file.write(
            f"{TOOL}\n{' '.join(redact_arguments(sys.argv))}\n\n{traceback.format_exc()}".encode(
                errors="backslashreplace"
            )
        )
        file.flush()
        kept = file.name

    frame: Any = traceback.extract_tb(error.__traceback__)[-1]
    broken = TracekitError(
        "TK900",
        "internal error: this is a bug in tracekit, not a problem with your trace",
        at=f"{frame.filename}:{frame.lineno}",
        found=f"{type(error).__name__}: {error}",
        help=f"please report it, and include {kept}",
    )
    return str(broken)
