"""The command that runs a workload, the same for every system."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

import click

from tracekit.base import shell
from tracekit.base.words import clean
from tracekit.cli.output import emit
from tracekit.cli.record._console import narrator, run_analyze, show_rates, tally
from tracekit.cli.text import Seconds, avoid_pandas_import, writable
from tracekit.errors import TracekitError
from tracekit.record.clients import without_passwords
from tracekit.record.nemesis import FAULTS
from tracekit.record.signals import interruptible
from tracekit.record.systems import System

if TYPE_CHECKING:
    from tracekit.record.history import History
    from tracekit.record.recording import Load, Plan
    from tracekit.trace.run import Run


def option(names: str, kind: Any, default: Any, text: str, metavar: str | None = None) -> click.Parameter:
    """Builds an option whose help ends with its default."""
    text += "" if default is None else f" Default: {default}."
    return click.Option(names.split(), type=kind, default=default, help=text, metavar=metavar)


def refuse(at: str, summary: str, advice: str) -> TracekitError:
    """The error for options that do not fit together."""
    return TracekitError("TK500", summary, at=at, help=advice)


def command_for(system: System) -> click.Command:
    """``tracekit record SYSTEM``."""
    own_servers = [
        option(
            "--start",
            click.IntRange(1, 9),
            None,
            "Start this many servers on 127.0.0.1, and remove them afterward.",
            "N",
        ),
        option(
            "--faults",
            _names,
            None,
            f"Inject these faults into the servers that --start creates. Choose from {', '.join(FAULTS)}. Default: "
            "no faults.",
            "FAULT,...",
        ),
    ]
    options = [
        option(
            "--endpoints", _names, None, "Connect to these servers, which must already be running.", "HOST:PORT,..."
        ),
        *(own_servers if system.cluster else ()),
        *(option(f"--{own.name}", click.Choice(own.choices), own.choices[0], own.help) for own in system.options),
        *common_options(list(system.workloads)),
    ]
    return click.Command(system.name, callback=partial(_run, system), params=options, help=system.summary)


def common_options(workloads: list[str]) -> list[click.Parameter]:
    """The fields of `Load`, and what to do with the history."""
    positive = click.IntRange(1)
    return [
        option("--workload", click.Choice(workloads), workloads[0], "Choose the operations that the clients run."),
        option("--clients", positive, 10, "Run this many clients concurrently.", "N"),
        option("--keys", positive, 5, "Spread the operations over this many shared keys.", "N"),
        option(
            "--rate",
            click.FloatRange(0),
            200,
            "Limit the total rate to this many operations per second. Use 0 for no limit.",
            "N",
        ),
        option("--duration", Seconds(), "30s", "Record for this long. Ctrl-C stops early and keeps the history."),
        option("--timeout", Seconds(), "1s", "Wait this long for each response."),
        option(
            "-o --output",
            click.Path(dir_okay=False),
            "history.parquet",
            "Write the history to this file, which must end in .parquet.",
        ),
        option(
            "--then",
            click.Choice(["analyze"]),
            None,
            "Analyze the history after recording, and exit with the exit code of the analysis.",
        ),
        click.Option(["--follow"], is_flag=True, help="Show violations while recording. Implies --then analyze."),
    ]


def _names(text: str) -> list[str]:
    return text.replace(",", " ").split()


def _run(system: System, workload: str, output: str, then: str | None, follow: bool, **given: Any) -> int:
    from tracekit.record.recording import Load, Plan, record
    from tracekit.trace.run import Run

    own = {option.name: given.pop(option.name) for option in system.options}
    servers = {name: value for name in ("endpoints", "start", "faults") if (value := given.pop(name, None))}
    plan = Plan(system, Load(system.workloads[workload], **given), options=own, **servers)
    _validate(plan)
    run = Run(system=system.name, n=plan.start)
    return record_and_save(partial(record, plan), run, plan.load, output, bool(then), follow)


def record_and_save(
    record: Callable[[History, Callable[[str], None]], None],
    run: Run,
    load: Load,
    output: str,
    analyze: bool,
    follow: bool,
) -> int:
    """Calls ``record(history, say)``, and writes the history however that ends. Returns the exit code."""
    from tracekit.record.history import History

    if not load.timeout:
        raise refuse("--timeout", "the timeout must be greater than zero", "use --timeout 1s")
    if not output.endswith(".parquet"):
        raise refuse(
            f"-o {output}",
            "record can only write Parquet",
            "use NAME.parquet, and convert it afterward with tracekit convert",
        )
    writable(output, "-o")
    avoid_pandas_import()
    command = shell.command(*map(without_passwords, sys.argv[1:]))
    run = replace(run, model=load.workload.model, command=command)
    history, say, analyze = History(run), narrator(), analyze or follow
    with ExitStack() as stack, interruptible() as shield:
        if follow:
            from tracekit.cli.record._following import showing_violations

            stack.enter_context(showing_violations(history, run, say))
        try:
            with show_rates(history, say):
                record(history, say)
        except KeyboardInterrupt:
            if not history.outcomes:
                raise
            say("interrupted")
        finally:
            shield()
            _save(history, output)
    if not history.outcomes["ok"]:
        raise TracekitError(
            "TK504",
            "no operation succeeded, so the history proves nothing",
            found=next(iter(history.errors), "no call returned"),
            help="check the endpoints and the client, or allow more time with --timeout and --duration",
        )
    emit("" if analyze else f"next: {shell.command('analyze', shell.as_argument(output))}")
    return run_analyze([output]) if analyze else 0


def _validate(plan: Plan) -> None:
    if plan.start and plan.endpoints:
        raise refuse("--start", "--start and --endpoints cannot be combined", "remove one of them")
    if plan.faults and not plan.start:
        raise refuse("--faults", "tracekit only injects faults into servers that it started", "use --start 3")
    if not plan.start and not plan.endpoints:
        start = ", or start new ones with --start 3" if plan.system.cluster else ""
        raise refuse("--endpoints", "no servers were given", f"name running servers with --endpoints HOST:PORT{start}")
    for fault in plan.faults:
        if fault not in FAULTS:
            raise refuse("--faults", f"unknown fault {fault}", f"choose from {','.join(FAULTS)}")
        if fault in ("partition", "delay") and plan.start == 1:
            raise refuse("--faults", f"a {fault} needs at least two servers", "use --start 3")


def _save(history: History, output: str) -> None:
    from tracekit.trace.parquet import write_parquet

    if not history.outcomes:
        return
    write_parquet(history.trace(), output)
    emit(f"{output}   {tally(history)}")
    for error, times in history.errors.copy().most_common(5):
        emit(f"  {times:>6,} x {clean(error)}")
