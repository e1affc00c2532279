"""tracekit shrink"""

from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from tracekit.base import shell
from tracekit.base.words import clean, count, wrapped
from tracekit.cli.analyze import GROUPS
from tracekit.cli.completion import offer
from tracekit.cli.grouped import Brief, GroupedCommand
from tracekit.cli.one_run import read_with_settings, run_options
from tracekit.cli.output import emit
from tracekit.cli.reading_options import BRIEF_READING
from tracekit.cli.text import PROGRESS_DELAY_S, prepare_trace, stages, width
lazy from tracekit.execution import Execution
lazy from tracekit.explain.shrinking import Excerpt
lazy from tracekit.explain.shrinking.excerpt import excerpt_of, format_of
lazy from tracekit.registry import exports
lazy from tracekit.trace.origins.stamp import Writer

BRIEF = Brief(
    about=(
        "Shrink a run to a minimal excerpt that still shows its first violation, "
        "for a bug report or a test."
    ),
    options={
        "--output": "Write the excerpt to this file. Required.",
        "--anonymize": "Replace names, keys and values.",
        "--check": "Keep a violation of the checks that match.",
        "--expect": "Require a consistency model or an isolation level.",
        **BRIEF_READING,
    },
    examples=(
        "tracekit shrink run.parquet -o small.jsonl",
        "tracekit shrink history.edn --expect snapshot --anonymize -o report.jsonl",
    ),
)


@click.command(
    cls=GroupedCommand,
    groups={"The excerpt": ("--output", "--anonymize"), **GROUPS},
    brief=BRIEF,
    short_help="Shrink a run to a minimal excerpt with the same violation.",
    epilog="""\b
Examples:
  tracekit shrink run.parquet -o small.jsonl
  tracekit shrink run.parquet --check raft.election-safety -o small.jsonl
  tracekit shrink history.edn --expect snapshot --anonymize -o report.jsonl

\b
Exit codes:
  0  The excerpt was written.
  2  The arguments are wrong, the input cannot be read, or the run has no violation.""",
)
@click.argument(
    "traces", nargs=-1, required=True, metavar="TRACE...", shell_complete=offer(files=True)
)
@click.option(
    "-o",
    "--output",
    required=True,
    type=click.Path(dir_okay=False),
    help="Write the excerpt to this file, which must end in .jsonl, .parquet or .csv.",
)
@click.option(
    "--anonymize",
    is_flag=True,
    help=(
        "Replace names, keys and values, and drop all columns that tracekit does not know. "
        "Read the excerpt before you publish it."
    ),
)
@run_options
def command(traces: tuple[str, ...], output: str, anonymize: bool, **options: Any) -> None:
    """Shrink a run to a minimal excerpt that still shows its first violation, for a bug report or a
    test.

    Several files are joined as the logs of one run. Use --check to choose another violation.
    --budget also limits the shrinking itself. If you press Ctrl-C while it shrinks, tracekit writes
    the smallest excerpt found so far.
    """
    export = exports()[format_of(Path(output))]
    writer = Writer("shrink", output, traces)
    prepare_trace(writer, "--output", export.kind)
    trace, settings = read_with_settings(traces, options, output)
    with stages(PROGRESS_DELAY_S) as advance:
        excerpt = excerpt_of(Execution(trace, settings.options), settings, anonymize, advance)
    replace(excerpt, trace=writer.stamp(excerpt.trace)).write(output)
    emit(_summary(excerpt, output))


def _summary(excerpt: Excerpt, output: str) -> str:
    violation = excerpt.violation
    sentences = [violation.summary]
    if violation.cause:
        sentences.append(violation.cause.summary)

    if excerpt.trace.run.marks.is_proposed:
        notes = ["The violation is only suspected, because the mapping is an unaccepted guess."]
    elif excerpt.proves:
        notes = ["The excerpt proves the violation, regardless of what was left out."]
    else:
        notes = [
            "The violation may depend on the absence of events, so only the original run proves it."
        ]
    notes += excerpt.notes
    if not excerpt.minimal:
        notes.append(
            "Shrinking stopped early. To continue, shrink the excerpt again, or raise --budget."
        )
    if excerpt.needs:
        notes.append(
            "The excerpt does not include your Python code, so share that code along with it."
        )

    size = f"{len(excerpt.trace):,} of {count(excerpt.original_events, 'event')}"
    lines = [clean(f"{output}   {size}   {violation.check}"), ""]
    for sentence in sentences:
        lines += [f"  {line}" for line in wrapped(clean(sentence), width() - 2)]
    lines.append("")
    for note in notes:
        lines += wrapped(clean(note), width())
    analyze = shell.command("analyze", shell.as_argument(output))
    lines.append(clean(" ".join(["next:", analyze, *excerpt.needs])))
    return "\n".join(lines)
