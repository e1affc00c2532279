"""The options of `analyze` that change a verdict, for commands that judge exactly one run."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

import click
from click.core import ParameterSource

from tracekit.base.words import clean
from tracekit.cli import analyze
from tracekit.cli.output import emit
from tracekit.cli.text import avoid_pandas_import, read_with_progress
lazy from tracekit.cli.accepting import saving_unread, settle
lazy from tracekit.errors import TracekitError
lazy from tracekit.inputs.config import Config
lazy from tracekit.inputs.find.paths import Files
lazy from tracekit.inputs.settings import Settings
lazy from tracekit.inputs.whole.one_file import Reader
lazy from tracekit.inputs.whole.runs import Inputs, read_run, read_runs
lazy from tracekit.trace.files.output import same_file
lazy from tracekit.trace.trace import Trace

SHARED = (
    "check", "never", "inevitable", "monitor", "from_", "model", "expect", "causality", "skew", "budget", "complete",
    "accept", "lines", "order", "repeats", "settle", "config_file", "no_config",
)  # fmt: skip


def run_options[F: Callable[..., Any]](function: F) -> F:
    """Gives a command the `SHARED` options, exactly as `analyze` defines them."""
    shared = [option for option in analyze.command.params if option.name in SHARED]
    function.__click_params__ = [*vars(function).get("__click_params__", ()), *shared[::-1]]  # type: ignore[attr-defined]
    return function


def given_options(names: Iterable[str]) -> list[str]:
    """How the command line spells those of some parameters that the user has set."""
    context = click.get_current_context()
    wanted = set(names)
    return [
        option.opts[0]
        for option in context.command.params
        if option.name in wanted
        and context.get_parameter_source(option.name) is not ParameterSource.DEFAULT
    ]


def read_with_settings(
    sources: Sequence[str], options: dict[str, Any], output: str | None = None
) -> tuple[Trace, Settings]:
    """Reads one run as `analyze` would, under the options and the settings file.

    Raises as `read_run`.

    output: a file that the caller is going to write. It must not be one that is read.
    """
    given = dict(options)
    is_accepted = given.pop("accept")
    config = analyze.config_of(given.pop("config_file"), given.pop("no_config"), given)
    paths: list[str] = []

    def gather(files: Files, joining: Config, read: Reader, **more: Any) -> Inputs:
        paths.extend(files.paths)
        if output and any(
            same_file(file, output) for file in (str(config.path), *config.settings(*paths).files)
        ):
            hint = "write to another file"
            raise TracekitError(
                "TK305", "the output would overwrite an input file", at=output, help=hint
            )
        chosen = config.joining(*files.paths) if joining.given["join"] else config
        return read_runs(files, chosen, read, **more)

    def note(line: str) -> None:
        emit(clean(line), err=True)

    avoid_pandas_import()
    with saving_unread(config, is_accepted=is_accepted):
        trace = read_run(sources, config.settings(), note, read_with_progress, output, gather)
    trace = settle(trace, config, output or "What follows", is_accepted=is_accepted)
    for sentence in config.describe(*paths):
        note(f"note: {sentence}")
    return trace, config.settings(*paths)
