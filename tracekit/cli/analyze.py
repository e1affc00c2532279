"""tracekit analyze"""

from dataclasses import replace
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from tracekit.cli.completion import checks, consistency, models, offer
from tracekit.cli.delivery import OUTPUTS, Delivery, Report, split_outputs
from tracekit.cli.encoding import write_for_programs
from tracekit.cli.grouped import Brief, GroupedCommand
from tracekit.cli.reading_options import (
    BRIEF_READING,
    accept_option,
    from_option,
    line_option,
    order_option,
    repeats_option,
)
from tracekit.cli.text import (
    Bytes,
    Seconds,
    avoid_pandas_import,
    colour_option,
    stopwatch,
    writable,
)
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.choice import with_lines
lazy from tracekit.analysis.analyst import Resources
lazy from tracekit.analysis.config_file import find_config, read_config, validate_settings
lazy from tracekit.cli.checking import check_files, check_followed
lazy from tracekit.cli.follow import log_names
lazy from tracekit.inputs.config import Config
lazy from tracekit.inputs.find.paths import find_files
lazy from tracekit.inputs.settings import Settings
lazy from tracekit.report.ci.baseline import Baseline, read_baseline

GROUPS = {
    "What to check": (
        "--check",
        "--expect",
        "--all",
        "--never",
        "--inevitable",
        "--monitor",
        "--per",
        "--rule",
        "--budget",
    ),
    "Reading the files": (
        "--accept",
        "--line",
        "--from",
        "--join",
        "--separate-tests",
        "--order",
        "--repeats",
    ),
    "What to assume about the run": ("--model", "--causality", "--skew", "--complete", "--settle"),
    "Output": (
        "--report",
        "--report-size",
        "--report-lines",
        "--assets",
        "--format",
        "--color",
        "--verbose",
    ),
    "Known violations": ("--baseline", "--update-baseline"),
    "Large or growing runs": (
        "--follow",
        "--state",
        "--horizon",
        "--max-memory",
        "--engine",
        "--scratch",
    ),
    "Configuration": ("--config", "--no-config"),
}
BRIEF = Brief(
    about=(
        "Check recorded runs, and show the events behind each violation. "
        "TRACE is a file, a folder, an archive, a glob, or - for standard input."
    ),
    options={
        "--check": "Require checks, such as 'raft.*' or progress.",
        "--expect": "Require a consistency model or an isolation level.",
        "--model": "Check operations against this model, such as kv.",
        "--per": "Follow each order or job by its id.",
        "--rule": "Require of each id: 'charged at most once'.",
        **BRIEF_READING,
        "--report": "Also write an interactive HTML report.",
        "--format": "Choose the output format, such as json or junit.",
        "--verbose": "Show every check, measurement and assumption.",
    },
    examples=(
        "tracekit analyze n1.log n2.log --report report.html",
        "tracekit analyze history.edn --expect causal",
    ),
)


@click.command(
    cls=GroupedCommand,
    groups=GROUPS,
    brief=BRIEF,
    short_help="Check recorded runs and explain any violations.",
    epilog="""\b
Examples:
  tracekit analyze run.parquet
  tracekit analyze run.parquet --report report.html
  tracekit analyze logs/ --line '{process} leads term {term} => leader'
  tracekit analyze logs/ --per order_id --rule 'charged at most once'
  tracekit analyze history.log --model cas-register
  tracekit analyze run.parquet --check 'raft.*' --format json
  tracekit analyze history.edn --expect causal
  tracekit analyze --follow n1.jsonl n2.jsonl
  tracekit analyze runs/ --format github --format junit=junit.xml
  tracekit analyze run.parquet --never 'count(raft.role == "leader" and up) >= 2'

\b
Exit codes:
  0    All required checks hold.
  1    A required check is violated.
  2    The arguments are wrong, or a file cannot be read or written.
  3    A required check is UNKNOWN, nothing was examined, or a guess awaits --accept.
  101  tracekit hit an internal error.""",
)
@click.argument(
    "traces", nargs=-1, required=True, metavar="TRACE...", shell_complete=offer(files=True)
)
@click.option(
    "--check",
    multiple=True,
    metavar="GLOB",
    help=(
        "Require the checks that match this name or glob, such as clock.vector or 'raft.*'. "
        "May be repeated. Default: the checks that the trace lists as required, "
        "or else the default checks for its events. "
        "The name progress adds to the other checks, and makes a stuck run fail. "
        "No glob selects it."
    ),
    shell_complete=offer(checks),
)
@click.option(
    "--all",
    is_flag=True,
    help="Also run optional and expensive checks. This does not change which checks are required.",
)
@click.option(
    "--never",
    multiple=True,
    metavar="EXPR",
    help=(
        "Require that EXPR is false in every global state that the run could have passed through. "
        "May be repeated. See `tracekit explain predicates`."
    ),
)
@click.option(
    "--inevitable",
    multiple=True,
    metavar="EXPR",
    help=(
        "Require that every possible ordering of the events passes through a state where EXPR is "
        "true. May be repeated."
    ),
)
@click.option(
    "--monitor",
    multiple=True,
    metavar="FILE.py",
    help=(
        "Run the monitors in this Python file as required checks. May be repeated. "
        "See `tracekit explain monitors`."
    ),
    shell_complete=offer(files=True),
)
@click.option(
    "--per",
    multiple=True,
    metavar="KEY|TEMPLATE",
    help=(
        "Follow each order or job through all logs, and group the ids by their steps. "
        "Give a record's key, a span's attribute, or a template such as 'queued {id} as'. "
        "Repeat the option for another id of the same thing. See `tracekit explain ids`."
    ),
)
@click.option(
    "--rule",
    multiple=True,
    metavar="RULE",
    help=(
        "Require a rule of each id of --per: 'A at most once', 'A followed by B' (optionally "
        "'within 30s'), 'B only after A', 'never both A and B' or 'never A'. "
        "A and B are words of your lines. May be repeated."
    ),
)
@accept_option
@line_option
@from_option
@click.option(
    "--model",
    metavar="NAME",
    help=(
        "Check client operations against this model of the object, such as kv, "
        "queue or cas-register:nil=any. Use FILE.py:NAME for your own model. "
        "Default: the model that the trace declares, or else a guess based on its operations. "
        "See `tracekit list models`."
    ),
    shell_complete=offer(models, files=True),
)
@click.option(
    "--expect",
    metavar="MODEL|LEVEL",
    help=(
        "Require a consistency model, such as strong (linearizable), causal or eventual, "
        "along with all the weaker models that it implies. "
        "Or require an isolation level, such as serializable, whose single check also reports the "
        "anomalies of weaker levels. No other model or level is then required, "
        "unless --check names it."
    ),
    shell_complete=offer(consistency),
)
@click.option(
    "--causality",
    type=click.Choice(["sessions", "messages", "both"]),
    default="sessions",
    help=(
        "Choose what orders operations in the causal consistency checks: each client's session, "
        "the recorded messages, or both. Default: sessions."
    ),
)
@click.option(
    "--skew",
    type=Seconds(),
    help=(
        "Assume that the clocks of different processes differ by at most this much, such as 5ms. "
        "0 declares one clock. Default: the bounds that the trace declares, or else "
        "one clock for each file."
    ),
)
@click.option(
    "--budget",
    type=Seconds(),
    default=60.0,
    help=(
        "Limit each search to about this much time, such as 10m. The budget is counted in steps, "
        "so the result is the same on every machine. A search that runs out is reported as "
        "UNKNOWN. Default: 60s."
    ),
)
@click.option(
    "--report",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Also write an interactive HTML report to this file.",
)
@click.option(
    "--report-size",
    type=float,
    default=12.0,
    metavar="MB",
    help=(
        "Keep the report within about this many megabytes. "
        "For a larger run, the report keeps the events around violations, elections and faults. "
        "Default: 12."
    ),
)
@click.option(
    "--report-lines",
    type=click.Choice(["used", "all", "none"]),
    default="used",
    help=(
        "Choose which original lines the report lists: those that gave events, "
        "all (ignored lines may hold secrets), or none. "
        "It always has the events' fields, and quotes the lines that a verdict rests on. "
        "Default: used."
    ),
)
@click.option(
    "--assets",
    type=click.Path(file_okay=False),
    metavar="DIR",
    help=(
        "Write the report's styles and scripts to this folder, for web servers that block inline "
        "ones. Default: they are embedded in the report."
    ),
)
@click.option(
    "--format",
    "outputs",
    multiple=True,
    metavar="NAME[=FILE]",
    help=(
        f"Choose the output format: {', '.join(OUTPUTS)}. "
        "NAME=FILE writes to a file instead of standard output, as in junit=junit.xml (not for "
        "text or github). May be repeated. Default: text."
    ),
    shell_complete=offer(lambda: OUTPUTS),
)
@click.option(
    "--join/--separate",
    default=None,
    help=(
        "Treat several files as the logs of one run, or as separate runs. "
        "Default: files are joined if they record different processes and either mention each "
        "other or are read with your mapping."
    ),
)
@click.option(
    "--separate-tests",
    is_flag=True,
    help="Each test in a test runner's output has its own servers, so check it by itself.",
)
@click.option(
    "--complete",
    is_flag=True,
    help=(
        "Declare that the files contain every event of the run, so that an event that is not "
        "recorded did not happen."
    ),
)
@order_option
@repeats_option
@click.option(
    "--settle",
    type=Seconds(),
    help=(
        "Declare that the system was left idle for this long at the end of the run, such as 5s. "
        "This lets tracekit check liveness properties, such as whether replicas converge."
    ),
)
@click.option(
    "--max-memory",
    type=Bytes(),
    help=(
        "Limit memory use to this size, such as 2GB. A run that needs more is checked in parts. "
        "Default: 85% of what the machine or container allows."
    ),
)
@click.option(
    "--engine",
    metavar="NAME",
    help=(
        "Choose where the work runs: `local` in this process, `dask` or `dask:WORKERS` on workers "
        "started on this machine, or `dask:tcp://HOST:PORT` on an existing Dask cluster. "
        "Default: local."
    ),
)
@click.option(
    "--scratch",
    metavar="DIR",
    help=(
        "Store the parts of a large run in this folder, or in s3://BUCKET/FOLDER. "
        "They are removed at the end. Default: the system's temporary folder."
    ),
)
@click.option(
    "--horizon",
    type=int,
    metavar="EVENTS",
    help=(
        "When a large or growing run is checked in time windows, "
        "carry this many recent events over from each window to the next. Default: 5000."
    ),
)
@click.option(
    "--follow",
    is_flag=True,
    help=(
        "Check logs as they grow, and print violations as they are found. "
        "Stops when the logs end or you press Ctrl-C."
    ),
)
@click.option(
    "--state",
    type=click.Path(dir_okay=False),
    help=(
        "Save the progress of --follow in this file, so that the same command can resume after it "
        "is killed. Default: a file in ~/.local/state/tracekit."
    ),
)
@click.option(
    "--baseline",
    type=click.Path(dir_okay=False),
    help=(
        "Accept the known violations listed in this file, so that they do not affect the exit "
        "code. See `tracekit explain ci`."
    ),
)
@click.option(
    "--update-baseline",
    is_flag=True,
    help=(
        "Add all current violations to the baseline, and remove the entries whose check holds "
        "again. Creates the file if it does not exist."
    ),
)
@click.option(
    "--config",
    "config_file",
    type=click.Path(dir_okay=False),
    help=(
        "Read settings from this configuration file, and allow it to name Python files to run. "
        "Default: the nearest tracekit.toml, or pyproject.toml with a [tool.tracekit] table."
    ),
)
@click.option("--no-config", is_flag=True, help="Do not look for a configuration file.")
@colour_option
@click.option(
    "-v",
    "--verbose",
    is_flag=True,
    help="Show every check, measurement and assumption, and more violations of each check.",
)
def command(
    traces: tuple[str, ...],
    report: str | None,
    report_size: float,
    report_lines: str,
    assets: str | None,
    outputs: tuple[str, ...],
    max_memory: int | None,
    engine: str | None,
    scratch: str | None,
    horizon: int | None,
    follow: bool,
    state: str | None,
    baseline: str | None,
    update_baseline: bool,
    config_file: str | None,
    no_config: bool,
    verbose: bool,
    accept: bool,
    **settings: Any,
) -> int:
    """Check recorded runs, and show the events behind each violation.

    TRACE is a file, a folder, an archive, a glob, s3://BUCKET/PATH, or - for standard input. If you
    name a file whose format is not in `tracekit list formats`, tracekit proposes a mapping, which
    gives a verdict once you add --accept. Or say what its lines mean with --line.

    Only required checks decide the verdict and the exit code. Other checks are measured, and never
    fail a run.
    """
    elapsed = stopwatch()
    shown, files = split_outputs(outputs)
    if shown != "text":
        write_for_programs()
    config = config_of(config_file, no_config, settings)
    known = _baseline(baseline or config.baseline, update_baseline)
    delivery = Delivery(
        shown, files, known, update_baseline, verbose, elapsed, accepts_guesses=accept
    )

    if follow:
        unusable = {
            "--report": report,
            "--engine": engine not in (None, "local"),
            "--scratch": scratch,
            "--separate": settings["join"] is False,
            "--separate-tests": settings["separate_tests"],
        }
        logs = log_names(traces, unusable)
        if config.settings(*logs).per or config.settings(*logs).rule:
            summary = "--per and --rule cannot be used with --follow"
            advice = "leave out --follow; logs that are still growing can be checked as they are"
            raise TracekitError("TK346", summary, help=advice)
        delivery.validate(logs, config, state=state)
        avoid_pandas_import()
        return check_followed(logs, config, Resources(max_memory, horizon=horizon), state, delivery)

    if state:
        raise TracekitError("TK346", "--state requires --follow", at="--state", help="add --follow")
    sources = find_files(traces)
    html = Report(report, round(report_size * 1e6), assets, report_lines) if report else None
    delivery.validate(sources.on_disk, config, report=html)
    avoid_pandas_import()
    resources = Resources(max_memory, engine, scratch, horizon)
    return check_files(traces, sources, config, resources, delivery, html)


def config_of(file: str | None, no_config: bool, settings: dict[str, Any]) -> Config:
    source = click.get_current_context().get_parameter_source
    given = {
        name: value
        for name, value in settings.items()
        if source(name) is not ParameterSource.DEFAULT
    }
    if "lines" in given:
        given["from_"] = with_lines(settings["from_"], given.pop("lines"))
    if file:
        config = read_config(Path(file))
    elif no_config:
        config = Config()
    else:
        config = find_config()

    monitors = dict.fromkeys(
        name for section in config.sections for name in section.values.get("monitor", ())
    )
    settings_given = Settings(**{"monitor": tuple(monitors) if "check" in given else (), **given})
    validate_settings(settings_given)
    return replace(config, given=given)


def _baseline(file: str | None, update: bool) -> Baseline | None:
    if not file:
        if update:
            raise TracekitError(
                "TK344",
                "no baseline file was given",
                at="--update-baseline",
                help="add --baseline FILE",
            )
        return None
    if update:
        writable(file, "--baseline")
    return read_baseline(Path(file), create=update)
