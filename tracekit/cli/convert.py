"""tracekit convert"""

from pathlib import Path

import click
lazy import numpy as np

from tracekit.base import shell
from tracekit.cli.completion import exports, offer
from tracekit.cli.encoding import write_for_programs
from tracekit.cli.output import emit
from tracekit.cli.reading_options import (
    accept_option,
    from_option,
    line_option,
    order_option,
    repeats_option,
)
from tracekit.cli.text import prepare_trace, read_one, status
from tracekit.errors import TracekitError, nearest
from tracekit.inputs.recognize.choice import Choice, corrections_of, with_lines
lazy from tracekit.analysis.converting.converted_drafts import with_suspicions
lazy from tracekit.analysis.converting.saved_drafts import write_mapping
lazy from tracekit.analysis.converting.skipped_logs import with_skipped_logs
lazy from tracekit.base.arrays import Rows
lazy from tracekit.base.statements import facts_of
lazy from tracekit.base.words import clean, count
lazy from tracekit.cli.accepting import saving_unread, settle
lazy from tracekit.cli.show import row_of
lazy from tracekit.execution import Execution
lazy from tracekit.exports.export import Export
lazy from tracekit.inputs.config import Config
lazy from tracekit.inputs.find.paths import find_files
lazy from tracekit.inputs.open.text import head_of
lazy from tracekit.inputs.read.mappings.guessing import with_open_questions
lazy from tracekit.inputs.recognize.detection import own_reader
lazy from tracekit.order.global_states.selection import events_where
lazy from tracekit.report.lanes import neighbourhood
lazy from tracekit.trace.damage.repetitions import declare_repeats
lazy from tracekit.trace.origins.stamp import Writer
lazy from tracekit.trace.trace import Trace

OWN_FORMATS = ("parquet", "tracekit-jsonl", "tracekit-csv")


@click.command(
    short_help="Convert logs to another format, or guess a mapping.",
    epilog="""\b
Examples:
  tracekit convert n1.jsonl n2.jsonl n3.jsonl -o run.parquet
  tracekit convert trace.ndjson --from etcd-raft-trace -o run.parquet
  tracekit convert node.log --accept -o run.parquet
  tracekit convert node.log --from node.toml -o run.parquet
  tracekit convert run.parquet -o run.csv
  tracekit convert run.parquet --to shiviz -o run.txt
  tracekit convert run.parquet --to perfetto -o run.json
  tracekit convert run.parquet --around n1:203 -o vote.mmd
  tracekit convert run.parquet --where '3 <= time < 3.1' -o window.dot""",
)
@click.argument(
    "sources", metavar="IN...", nargs=-1, required=True, shell_complete=offer(files=True)
)
@click.option(
    "-o",
    "--output",
    metavar="OUT",
    type=click.Path(dir_okay=False),
    default="",
    help="Write to this file. Required unless you use --infer.",
)
@click.option(
    "--infer",
    is_flag=True,
    help=(
        "Guess a mapping for the inputs and print it to standard output, "
        "instead of converting them."
    ),
)
@accept_option
@line_option
@from_option
@order_option
@repeats_option
@click.option(
    "--to",
    "target",
    metavar="FORMAT",
    help=(
        "Write this format: parquet, tracekit-jsonl, tracekit-csv, shiviz, perfetto, otlp-json, "
        "jepsen-edn, graphml, dot or mermaid. Default: chosen by the extension of OUT."
    ),
    shell_complete=offer(exports),
)
@click.option(
    "--where",
    metavar="EXPR",
    help=(
        "Export only the events that match EXPR, such as '3 <= time < 4'. Works with mermaid, dot, "
        "graphml and perfetto."
    ),
)
@click.option(
    "--around",
    metavar="EVENT",
    help=(
        "Export only this event, such as n1:203, with its nearest causes and effects. "
        "Works with the same formats as --where."
    ),
)
def command(
    sources: tuple[str, ...],
    output: str,
    lines: tuple[str, ...],
    from_: tuple[Choice, ...],
    order: str | None,
    repeats: str | None,
    target: str | None,
    infer: bool,
    accept: bool,
    where: str | None,
    around: str | None,
) -> None:
    """Convert logs to another format, or guess a mapping for them.

    Several inputs are joined as the logs of one run. The command prints what the output format
    cannot store.
    """
    if infer:
        _print_draft(sources, corrections_of(with_lines((), lines)))
        return
    if not output:
        raise click.UsageError("Missing option '-o' / '--output'.")

    export = _export(output, target)
    if where and around:
        raise click.UsageError("--around and --where cannot be combined")
    if (where or around) and export.window is None:
        raise TracekitError(
            "TK304",
            f"{export.name} can only store a complete run",
            at="--where" if where else "--around",
            want="--to mermaid, dot, graphml or perfetto",
            help="checking only part of a run can report false violations",
        )

    writer = Writer("convert", output, sources)
    prepare_trace(writer, "--output", export.kind)
    choices = with_lines(from_, lines)
    config = Config(given={"from_": choices, "order": order})
    with saving_unread(config, is_accepted=accept):
        trace = read_one(sources, choices, output, order)
    trace = settle(trace, config, output, is_accepted=accept)
    if trace.run.marks.is_proposed and export.window is None and export.name not in OWN_FORMATS:
        raise TracekitError(
            "TK304",
            f"{export.name} cannot mark its events as a guess",
            at=output,
            help="add --accept if the proposed lines are right, or write .parquet, .jsonl or .csv",
        )
    if repeats:
        trace = declare_repeats(trace, repeats)
    if trace.notes:
        trace = with_skipped_logs(trace)
    if any("mapping" in facts_of(phrase) for phrase in trace.inferred):
        trace, suspicions = with_suspicions(trace)
        trace, questions = with_open_questions(trace)
        for question in dict.fromkeys([*suspicions, *questions]):
            emit(clean(f"open question: {question}"), err=True)

    events = f"{count(len(trace), 'event')} from {count(len(trace.processes), 'process')}"
    with status(f"writing {output}"):
        if export.window is not None and (where or around):
            rows = _window(trace, where or "", around)
            left_out = export.window(trace, Path(output), rows)
            events = f"{len(rows):,} of {events}"
        else:
            left_out = export.write(writer.stamp(trace), Path(output))

    aside = f", {trace.set_aside}" if trace.set_aside.count else ""
    emit(clean(f"{output}   {events}{aside}"))
    for what in left_out:
        emit(clean(f"left out: {what}"))
    emit(f"next: {export.next_step.format(shell.quoted(shell.as_argument(output)))}")


def _print_draft(sources: tuple[str, ...], corrections: tuple[str, ...]) -> None:
    files = find_files(sources)
    for error in files.errors.values():
        raise error
    write_for_programs()
    text, advice = write_mapping(files, corrections)
    emit(text, format="toml", end="")
    emit(f"note: {advice}", err=True)
    name, first = next(iter(files.paths.items()))
    if first.is_file() and (known := own_reader(first, head_of(first))):
        emit(
            clean(
                f"note: {name} needs no mapping. Without --from, tracekit reads it as {known.name}."
            ),
            err=True,
        )


def _window(trace: Trace, where: str, around: str | None) -> Rows:
    """The rows to show in a diagram."""
    if around:
        execution = Execution(trace)
        return np.array(neighbourhood(execution, row_of(execution, around)), np.int64)
    rows, unseen = events_where(trace, where)
    if not len(rows):
        raise TracekitError(
            "TK242",
            "no event matches the expression",
            at="--where",
            found="\n".join((where, *unseen)),
        )
    return rows


def _export(output: str, target: str | None) -> Export:
    """The format that `--to` names, or else the one that the output's extension implies."""
    from tracekit.registry import exports

    known = exports()
    if target is not None:
        if target not in known:
            near = nearest(target, known)
            raise TracekitError(
                "TK304",
                f"unknown output format {target}",
                at="--to",
                want=", ".join(known),
                near=near,
            )
        return known[target]

    for export in known.values():
        if output.lower().endswith(export.endings):
            return export
    endings = "; ".join(f"{', '.join(e.endings)} for {e.name}" for e in known.values())
    raise TracekitError(
        "TK304",
        "cannot tell the output format from the file name",
        at=output,
        want=endings,
        help="use one of these extensions, or name the format, as in --to parquet",
    )
