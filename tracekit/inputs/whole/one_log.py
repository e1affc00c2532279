"""Hands one unwrapped log to its reader, its mapping or a draft."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from tracekit.errors import TracekitError
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.open.text import head_of, is_binary, read_text
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.format import Format
from tracekit.inputs.recognize.binaries import refuse_container, refuse_known_binary
from tracekit.inputs.recognize.catalog import format_named, is_built_in
from tracekit.inputs.recognize.choice import ByDraft, Choice
from tracekit.inputs.recognize.choose_reader import choose_reader, mapping_for
from tracekit.trace.trace import SkipKind, Trace
lazy from tracekit.inputs.read.accounts.ledger import Ledger
lazy from tracekit.inputs.read.descriptions.reader import read_described
lazy from tracekit.inputs.read.drafts.infer import Draft
lazy from tracekit.inputs.read.language.mapping import MappingFile
lazy from tracekit.inputs.whole.mapped_tests import read_tests, with_tests

MISFITS = ("TK201", "TK204", "TK210")
"""The errors of a reader that was given another program's log."""
SIGN_OF_TESTS = rb"=== RUN |\.py::|\) \.\.\. |[Rr]unning |STANDARD_"
Reading = Callable[[], list[Trace]]


def read_log(log: Path, choice: Choice | None) -> list[Trace]:
    """Reads a log as it is.

    Raises TracekitError TK2xx if it is not of the format, or of no known one.
    """
    head = head_of(log)
    refuse_container(log, head)
    chosen = choose_reader(log, head, choice)
    if isinstance(chosen, ByDraft) and (draft := chosen.draft_for(log)):
        return read_drafted(log, draft)
    if mapping := mapping_for(log, chosen):
        return read_mapped(log, mapping)
    return read_known(log, format_named(chosen.name))


def read_drafted(log: Path, draft: Draft) -> list[Trace]:
    """Like `read_mapped`, but does not repeat the reading by which the draft was tried."""
    if log not in draft.trials or draft.mapping.tests:
        return read_mapped(log, draft.mapping)
    return _with_tests([draft.read(log)], log)


def read_mapped(log: Path, mapping: MappingFile) -> list[Trace]:
    """Reads a log with a mapping."""
    from tracekit.inputs.read.mappings.reader import read_with

    refuse_known_binary(log, head_of(log))
    if mapping.tests and not mapping.lines:
        return [read_tests(log, mapping)]
    if not mapping.lines:
        trace = read_with(log, mapping)
        return _with_tests([trace], log) if mapping.drafted else [trace]
    return read_described(log, mapping)


def read_known(log: Path, format: Format) -> list[Trace]:
    """Reads a log of a known format.

    A plugin's reader may open its file by name, and may keep no account.
    """
    if is_built_in(format):
        traces = format.read(log)
        return _with_tests(traces, log) if any(trace.run.system for trace in traces) else traces
    if isinstance(log, MemoryPath) and log.is_file():
        import tempfile

        with tempfile.TemporaryDirectory(prefix="tracekit-") as folder:
            Path(folder, log.name).write_bytes(log.read_bytes())
            traces = [
                replace(trace, path=str(log)) for trace in format.read(Path(folder, log.name))
            ]
    else:
        traces = format.read(log)
    if len(traces) != 1 or traces[0].accounts or "line" not in traces[0] or is_binary(head_of(log)):
        return traces
    # Only the plugin could say which of the other lines matter.
    return [
        Ledger(log.name, format.name, read_text(log)).close(traces[0], Clues(by_likeness=False))
    ]


def _with_tests(traces: list[Trace], log: Path) -> list[Trace]:
    """A library's log may be the output of its tests. Other logs do not pay for the imports."""
    if len(traces) != 1 or not re.search(SIGN_OF_TESTS, head_of(log)):
        return traces
    return [with_tests(traces[0], log)]


def try_each(readings: Sequence[Reading]) -> list[list[Trace] | TracekitError]:
    """Returns the traces of each reading, or its error."""
    outcomes: list[list[Trace] | TracekitError] = []
    for reading in readings:
        try:
            outcomes.append(reading())
        except TracekitError as error:
            outcomes.append(error)
    return outcomes


def skipped_rows(traces: Sequence[Trace]) -> int:
    """Counts the rows and fields that were skipped, although no mapping says to ignore them."""
    return sum(
        trace.set_aside.count - trace.set_aside.count_of(SkipKind.IGNORED) for trace in traces
    )


def recorded_fields(traces: Sequence[Trace]) -> int:
    """Counts the columns that have a value."""
    return sum(bool(column.filled.any()) for trace in traces for column in trace.columns.values())
