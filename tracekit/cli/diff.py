"""tracekit diff"""

from pathlib import Path

import click

from tracekit.cli.completion import offer
from tracekit.cli.output import emit, finish_despite_output
from tracekit.cli.reading_options import from_option, line_option
from tracekit.cli.text import read_one, status, width, writable
from tracekit.inputs.recognize.choice import Choice, with_lines
from tracekit.trace.files import kinds
lazy from tracekit.analysis.whole import analyze
lazy from tracekit.analysis.withholding import withhold
lazy from tracekit.base.words import clean, count, wrapped
lazy from tracekit.execution import Execution
lazy from tracekit.report.divergence import Divergence
lazy from tracekit.report.html.page import write_difference
lazy from tracekit.results import WitnessEvent

SHOWN_PROCESSES = 12


@click.command(
    short_help="Show where two runs diverge.",
    epilog="""\b
Examples:
  tracekit diff good.parquet bad.parquet
  tracekit diff flp-zero flp-one --report diff.html""",
)
@click.argument("one", metavar="TRACE", shell_complete=offer(files=True))
@click.argument("other", metavar="TRACE", shell_complete=offer(files=True))
@click.option(
    "--report",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Also write an HTML report of both runs to this file.",
)
@line_option
@from_option
def command(
    one: str, other: str, report: str | None, lines: tuple[str, ...], from_: tuple[Choice, ...]
) -> int:
    """Show where two runs diverge, and what each process did next in each run.

    Events are compared by their content, not by their times. The common prefix is a consistent cut
    of both runs, so it includes the causes of all its events.
    """
    if report:
        writable(report, "--report", kinds.REPORT)
        finish_despite_output()
    names = (
        (one, other) if Path(one).name == Path(other).name else (Path(one).name, Path(other).name)
    )
    choices = with_lines(from_, lines)
    first = Execution(read_one([one], choices, report))
    second = Execution(read_one([other], choices, report))
    divergence = Divergence((first, second), names)
    emit(_text(divergence))
    if report:
        with status("writing the report"):
            write_difference(
                divergence, [withhold(analyze(run)) for run in divergence.runs], report
            )
    emit(f"\nHTML report: {report or '--report diff.html'}")
    return 0


def _text(divergence: Divergence) -> str:
    lines = wrapped(clean(divergence.headline), width())
    if divergence.first is None:
        return "\n".join(lines)
    lines += wrapped(clean(divergence.explanation), width())
    forks = sorted(
        (fork for fork in divergence.forks if any(fork.following)), key=lambda fork: fork.inherited
    )
    for fork in forks[:SHOWN_PROCESSES] if divergence.total else ():
        last = f", ending with: {_event(fork.last)}" if fork.last else ""
        lines += ["", f"  {fork.process} has {count(fork.common, 'event')} in common{last}"]
        lines += [
            f"    {name}: {_event(event)}"
            for name, event in zip(divergence.names, fork.following, strict=True)
        ]
        lines += (
            ["    (a message that was sent after the runs had diverged)"] if fork.inherited else []
        )
    if divergence.total and len(forks) > SHOWN_PROCESSES:
        lines += ["", f"  and {len(forks) - SHOWN_PROCESSES:,} more"]
    return "\n".join(clean(line)[: width()] for line in lines)


def _event(event: WitnessEvent | None) -> str:
    return f"{event.text}   ({event.event})" if event else "no more events"
