"""Makes one recording with commentary, and saves it however it ends."""

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from tracekit.base import shell
from tracekit.base.words import clean, count, shorten
from tracekit.cli.output import emit
from tracekit.cli.record._console import narrator, show_rates, tally
from tracekit.english.trouble import ABORT, CHAINED, TRACEBACK, UNCAUGHT
from tracekit.errors import TracekitError
from tracekit.inputs.find.paths import folder_of_logs
from tracekit.record.history import History
from tracekit.record.server_files import ServerFiles
from tracekit.record.signals import interruptible
from tracekit.trace.origins.stamp import Writer
from tracekit.trace.parquet import write_parquet
from tracekit.trace.run import Run
lazy from tracekit.analysis.summary.panics import quote_frame, read_stack
lazy from tracekit.cli.record._following import showing_violations
lazy from tracekit.inputs.lines.texts import Text

Record = Callable[[History, Callable[[str], None], ServerFiles], None]
"""Fills a history, says what it does, and keeps the servers' files."""


@dataclass(frozen=True)
class Recorded:
    """A saved run.

    inputs: the arguments with which ``tracekit analyze`` reads it.
    """

    history: History
    inputs: list[str]
    was_interrupted: bool


def record_and_save(record: Record, run: Run, output: str, *, follow: bool) -> Recorded:
    """Raises what `record` raises, and TracekitError TK504 if no operation succeeded."""
    history = History(run)
    files = ServerFiles(folder_of_logs(output))
    say = narrator()
    was_interrupted = False
    with ExitStack() as stack, interruptible() as shield:
        if follow:
            stack.enter_context(showing_violations(history, run, say))
        try:
            with show_rates(history, say):
                record(history, say, files)
        except KeyboardInterrupt:
            if not history.outcomes:
                raise
            was_interrupted = True
            say("interrupted")
        finally:
            shield()
            _save(history, files, output)

    if not history.outcomes["ok"]:
        raise TracekitError(
            "TK504",
            "no operation succeeded, so the history proves nothing",
            found=next(iter(history.errors), "no call returned"),
            help=(
                "check the endpoints and the client, or allow more time with --timeout and "
                "--duration"
            ),
        )
    inputs = shell.inputs([output, *map(str, files.traces)])
    return Recorded(history, ["--join", *inputs] if files.traces else inputs, was_interrupted)


def _save(history: History, files: ServerFiles, output: str) -> None:
    if not history.outcomes:
        if Path(output).exists():  # That earlier history would take these traces for its own.
            for trace in files.traces:
                trace.replace(trace.with_stem(f"{trace.stem}.failed"))
        return
    server_traces = [path.relative_to(files.folder).as_posix() for path in files.traces]
    write_parquet(Writer("record", output).stamp(history.trace(server_traces)), output)
    emit(f"{output}   {tally(history.outcomes)}")
    for error, times in history.errors.copy().most_common(5):
        emit(f"  {times:>6,} x {clean(error)}")
    if unread := history.describe_unread_writes():
        emit(f"  {unread}, so it cannot pass")
    if files.logs:
        emit(f"{files.folder}/     {count(len(files.logs), 'server log')}")
    for log in files.logs:
        _show_tracebacks(log)


def _show_tracebacks(log: Path) -> None:
    """Says how many tracebacks and panics a server has logged, and quotes the first."""
    number = 0
    place = ""
    quotes: list[str] = []
    for table in Text.of_file(log, str(log)).tables():
        # Python prints a traceback for each exception of a chain or a group.
        is_chained = np.roll(table.search(CHAINED), 1) | table.search(r"^ +\| ")
        starts = np.flatnonzero(table.search(f"{TRACEBACK}|{UNCAUGHT}|{ABORT}") & ~is_chained)
        number += len(starts)
        if len(starts) and not quotes:
            lines = read_stack(table, int(starts[0]))
            place = table.place(int(starts[0]))
            quotes = [quote_frame(table, line) for line in lines]
    if number:
        emit(f"  {log.stem} logged {count(number, 'traceback')}, starting at {place}:")
        for quote in quotes:
            emit(f"    {clean(shorten(quote, 200))}")
