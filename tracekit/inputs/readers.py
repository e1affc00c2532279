"""Hands one unwrapped log to its reader, its mapping or a draft."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from tracekit.base.line_options import lines_of_format
from tracekit.base.usercode import names_file
from tracekit.errors import TracekitError
from tracekit.formats.format import Format
from tracekit.formats.text import Clues, head_of, is_binary, read_bytes
from tracekit.inputs.containers import refuse_container, refuse_known_binary
from tracekit.inputs.drafting import Drafted, draft_of
from tracekit.inputs.memory_files import MemoryPath
from tracekit.inputs.recognition import INFER, format_named, own_reader, recognise, unknown_format
from tracekit.registry import is_built_in
from tracekit.trace.trace import SkipKind, Trace

if TYPE_CHECKING:
    from tracekit.mappings.mapping import MappingFile

MISFITS = ("TK201", "TK204", "TK210")
"""The errors of a reader that was given another program's log."""
Reading = Callable[[], list[Trace]]


def is_mapping(format: str | None) -> bool:
    """Whether a value of ``--from`` is a mapping's file, or stands for the values of ``--line``."""
    return bool(format and (format.endswith(".toml") or lines_of_format(format)))


def is_function(format: str) -> bool:
    """Whether a value of ``--from`` names a reader function, as in ``reader.py:events``."""
    return names_file(format) and not is_mapping(format)


def has_lines(format: str | None) -> bool:
    """Whether a value of ``--from`` says what lines mean.

    Raises TracekitError TK211 if one of them is invalid.
    """
    try:
        return bool(format and is_mapping(format) and mapping_in(format).lines)
    except TracekitError as error:
        if error.code == "TK211":
            raise
        return False  # Reading reports it for each file.


class WithFileNames(str):
    """The name of a mapping's file, with what ``@file`` stands for.

    See `tracekit.inputs.file_names`.
    """

    file_names: Mapping[str, str]


def with_file_names(format: str, file_names: Mapping[str, str]) -> str:
    """Returns a value of ``--from`` that carries the ``@file`` of some files, by their names."""
    named = WithFileNames(format)
    named.file_names = file_names
    return named if file_names and is_mapping(format) else format


def file_names_of(format: str) -> Mapping[str, str]:
    """Returns what `with_file_names` has added."""
    return format.file_names if isinstance(format, WithFileNames) else {}


def mapping_in(format: str) -> MappingFile:
    """Loads the mapping that ``--from`` names."""
    from tracekit.mappings.mapping import load_mapping, mapping_of_lines

    lines = lines_of_format(format)
    mapping = mapping_of_lines(lines) if lines else load_mapping(Path(str(format)))
    if file_names := file_names_of(format):
        return replace(mapping, layout=replace(mapping.layout, file_names=file_names))
    return mapping


class Choice(NamedTuple):
    """What reads a log: a format's name, or a mapping with its file name or its drafted text."""

    name: str = ""
    mapping: MappingFile | None = None
    draft: str = ""


def choose_reader(
    log: Path, head: bytes, format: str | None, *, sample: Path | None = None
) -> Choice:
    """Decides what reads a log, whole or in pieces. Raises TracekitError TK2xx if nothing does.

    sample: the lines to draft a mapping from, if not the whole log.
    """
    if format and is_mapping(format):
        mapping = mapping_in(format)
        refuse_known_binary(log, head)
        return Choice(format, mapping)
    if format and format != INFER:
        return Choice(format)
    draft = format.drafts.get(log) if isinstance(format, Drafted) else None
    if draft is None:
        known = own_reader(log, head) if format == INFER else recognise(log, head)
        if known:
            return Choice(known.name)
    if not format or not head:
        raise unknown_format(log, head)
    refuse_known_binary(log, head)
    draft = draft or draft_of([sample or log])
    return Choice(mapping=draft.mapping, draft=draft.text)


def read_log(log: Path, format: str | None) -> list[Trace]:
    """Reads a log as it is.

    Raises TracekitError TK2xx if it is not of the format, or of no known one.
    """
    head = head_of(log)
    refuse_container(log, head)
    choice = choose_reader(log, head, format)
    if choice.mapping:
        return read_mapped(log, choice.mapping)
    return read_known(log, format_named(choice.name))


def read_mapped(log: Path, mapping: MappingFile) -> list[Trace]:
    """Reads a log with a mapping."""
    from tracekit.mappings.mapped import read_with

    refuse_known_binary(log, head_of(log))
    if not mapping.lines:
        return [read_with(log, mapping)]
    from tracekit.mappings.lines.reader import read_described

    return read_described(log, mapping)


def read_known(log: Path, format: Format) -> list[Trace]:
    """Reads a log of a known format.

    A plugin's reader may open its file by name, and may keep no account.
    """
    if is_built_in(format):
        return format.read(log)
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
    from tracekit.formats.accounting import Ledger

    # Only the plugin could say which of the other lines matter.
    return [
        Ledger(log.name, format.name, read_bytes(log)).close(traces[0], Clues(by_likeness=False))
    ]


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
