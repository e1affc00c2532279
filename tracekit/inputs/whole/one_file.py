"""Reads a file's executions: unwraps it, recognizes its format, and maps it if it has none."""

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TypeGuard

from tracekit.base.line_options import Lines, as_lines
from tracekit.base.memory import sharing_results
from tracekit.base.statements import Key, has_key
from tracekit.errors import TracekitError
from tracekit.inputs.assemble.ordering import in_real_order
from tracekit.inputs.assemble.thread_order import in_vector_order
from tracekit.inputs.find.paths import existing, only_recording
from tracekit.inputs.find.table_parts import as_file, with_missing_parts
from tracekit.inputs.open.memory_files import MemoryPath, with_origin
from tracekit.inputs.open.newest_first import find_reversed
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import has_log_records, is_otlp, is_wrapped
from tracekit.inputs.recognize.catalog import format_of_folder
from tracekit.inputs.recognize.choice import (
    INFER,
    NATIVE,
    ByDraft,
    ByMapping,
    Choice,
    Formats,
    WithMapping,
    find_function,
    has_lines,
    parse_formats,
    with_lines,
)
from tracekit.inputs.recognize.choose_reader import mapping_for, validate_choice
from tracekit.inputs.recognize.detection import is_trace, recognise
from tracekit.inputs.recognize.drafting import logs_in
from tracekit.inputs.whole.one_log import read_log, recorded_fields, skipped_rows, try_each
from tracekit.trace.damage.repetitions import without_repetitions
from tracekit.trace.parquet import MAGIC, Progress, read_encoded_table, read_parquet
from tracekit.trace.provenance.accounts import DRAFTED, NOT_DECODED, TemplateUse
from tracekit.trace.trace import Trace
from tracekit.vocabulary import find_field
lazy from tracekit.inputs.assemble.linking import finish_run
lazy from tracekit.inputs.find.part_order import without_false_order
lazy from tracekit.inputs.find.rotation import JoinedPath
lazy from tracekit.inputs.open.reversed_text import ReversedText
lazy from tracekit.inputs.read.descriptions.doubts.near_misses import doubts_of_near_misses
lazy from tracekit.inputs.read.descriptions.doubts.unused_templates import require_matches
lazy from tracekit.inputs.read.language.corrections import not_a_table
lazy from tracekit.inputs.read.mappings.reader import read_spans_with
lazy from tracekit.inputs.whole.reversed_file import read_reversed
lazy from tracekit.inputs.whole.reversed_table import find_reversed_rows
lazy from tracekit.inputs.whole.table_file import read_rows
lazy from tracekit.inputs.whole.user_function import read_with_function
lazy from tracekit.inputs.whole.wrapped_file import read_wrapped

Reader = Callable[[Path, Sequence[Choice]], list[Trace]]
"""Reads the executions in a file, as `read_file` does."""


def read_trace(
    path: str | os.PathLike[str],
    format: str | Sequence[str] | None = None,
    *,
    lines: Lines | None = None,
) -> Trace:
    """Reads the run in a file. The parameters are those of `read_traces`.

    Raises
    ------
    TracekitError: as for `read_traces`, or TK206 if the file holds several runs.
    """
    traces = read_traces(path, format, lines=lines)
    if len(traces) != 1:
        raise TracekitError(
            "TK206",
            "the file holds several runs",
            at=str(path),
            found=f"{len(traces)} runs",
            help="tracekit.read_traces returns all of them",
        )
    return traces[0]


def read_traces(
    path: str | os.PathLike[str],
    format: str | Sequence[str] | None = None,
    progress: Progress | None = None,
    *,
    lines: Lines | None = None,
) -> list[Trace]:
    """Reads every run in one file, in order. An unknown format is not drafted unless asked for.

    `tracekit.read_traces` describes the parameters, and takes any source.
    """
    return read_file(path, choices_of(format, lines), progress)


def choices_of(format: Formats, lines: Lines | None) -> tuple[Choice, ...]:
    """Returns the ways of reading that the parameters of `read_traces` allow."""
    return (*parse_formats(format), *with_lines((), as_lines(lines)))


def read_file(
    path: str | os.PathLike[str], choices: Sequence[Choice] = (), progress: Progress | None = None
) -> list[Trace]:
    """Does what `read_traces` does, with the best of some choices or else by the file's content."""
    source = existing(path)
    file = as_file(source, choices)
    if file.is_dir():
        if owner := format_of_folder(file):
            return owner.read(file)
        return read_file(only_recording(file), choices, progress)

    read = partial(_read_logs, choices=choices, progress=progress)
    if text := _find_reversed(file, choices):
        traces = read_reversed(text, read)
    else:
        traces = read(file)

    logs = [with_missing_parts(in_vector_order(trace), source) for trace in traces]
    if logs and logs[0].run.marks.is_unlinked:
        return _finish_described(file, logs, choices)
    return logs


def _find_reversed(file: Path, choices: Sequence[Choice]) -> ReversedText | None:
    if find_function(choices):
        return None
    for choice in filter(has_lines, choices):
        return find_reversed_rows(file, choice.load().lines)
    return find_reversed(file)


def _read_logs(file: Path, choices: Sequence[Choice], progress: Progress | None) -> list[Trace]:
    if find_function(choices):
        traces = read_with_function(choices, [file])[0]
    elif len(choices) > 1:
        _, traces = read_with_best_choice(file, choices, progress)
    else:
        traces = _read_with(file, choices[0] if choices else None, progress)
    if isinstance(file, MemoryPath) and file.origin and file.origin.ranks is not None:
        traces = [without_false_order(trace, file.origin, file.origin.ranks) for trace in traces]
    with sharing_results():  # Each run looks for its times in the same text.
        ordered = [in_real_order(trace, file) for trace in traces]
    notes = (note for trace in traces for account in trace.accounts for note in account.notes)
    if has_key(notes, Key.ONLY_LOG_RECORDS):
        file = file.by_log_record() if isinstance(file, JoinedPath) else file
    return [with_origin(trace, file) for trace in ordered]


def _finish_described(file: Path, logs: list[Trace], choices: Sequence[Choice]) -> list[Trace]:
    """Links the runs of a file that is read by itself.

    One of several files has been given a name, and must wait.
    """
    if any(isinstance(choice, WithMapping) and choice.file_names for choice in choices):
        return logs if len(logs[0]) else _beside_described(file, logs[0])
    for choice in filter(has_lines, choices):
        mapping = choice.load()
        if logs[0].accounts[0].reader in (mapping.name, DRAFTED):
            require_matches(mapping.lines, logs[0].accounts)
    return list(map(finish_run, logs))


def _beside_described(file: Path, empty: Trace) -> list[Trace]:
    """Reads a file that no template matches in its own format, if it has one.

    It may be the clients' history.
    """
    nearly_matches = empty.set_aside.counts.keys() - {NOT_DECODED} or doubts_of_near_misses(empty)
    if nearly_matches or any(account.used for account in empty.accounts):
        return [empty]
    with suppress(TracekitError):
        uses = tuple(use for account in empty.accounts for use in account.templates)
        return [_with_uses(trace, uses) for trace in read_file(file)]
    return [empty]


def _with_uses(trace: Trace, uses: tuple[TemplateUse, ...]) -> Trace:
    return replace(
        trace, accounts=tuple(replace(account, templates=uses) for account in trace.accounts)
    )


def _read_with(file: Path, choice: Choice | None, progress: Progress | None) -> list[Trace]:
    head = head_of(file)
    is_parquet = head.startswith(MAGIC)
    is_corrected = isinstance(choice, ByDraft) and choice.corrections and not choice.draft_for(file)
    if is_corrected and head and not logs_in(file):
        raise not_a_table(file)
    if choice == NATIVE or (is_parquet and _is_native(file, choice)):
        traces = [read_parquet(file, progress=progress, find_field=find_field)]
    elif is_parquet and not _maps_spans(choice):
        traces = read_rows(file, read_encoded_table(file), choice)
    elif is_wrapped(head) or _reads_log_records(file, head, choice):
        return read_wrapped(file, choice)
    else:
        traces = read_log(file, choice)
    return [without_repetitions(trace) for trace in traces]


def _reads_log_records(file: Path, head: bytes, choice: Choice | None) -> bool:
    """Whether to read OpenTelemetry's log records. Unless they are described, spans go first."""
    if not is_otlp(head) or _maps_spans(choice):
        return False
    is_wanted = isinstance(choice, WithMapping) or not recognise(file, head)
    return is_wanted and has_log_records(file)


def _is_native(file: Path, choice: Choice | None) -> bool:
    return choice in (None, INFER) and not mapping_for(file, choice) and is_trace(file)


def _maps_spans(choice: Choice | None) -> TypeGuard[ByMapping]:
    return isinstance(choice, ByMapping) and choice.load().layout.kind == "spans"


def read_span_files(files: Sequence[Path], choices: Sequence[Choice]) -> list[Trace]:
    """Reads several files as one execution if the choice is a mapping with ``[spans]``.

    Otherwise returns nothing.
    """
    choice = choices[0] if len(choices) == 1 else None
    if len(files) < 2 or not _maps_spans(choice):
        return []
    return [read_spans_with(files, choice.load())]


def read_with_best_choice(
    file: Path, choices: Sequence[Choice], progress: Progress | None
) -> tuple[Choice, list[Trace]]:
    """Returns the choice that skips the fewest rows, and its traces.

    Ties go to most fields, then to the first.
    """
    for choice in choices:  # a broken mapping is an error, not a reason to use another
        validate_choice(choice)
    outcomes = try_each([partial(_read_with, file, choice, progress) for choice in choices])
    readings = {}
    failures = []
    for choice, outcome in zip(choices, outcomes, strict=True):
        if isinstance(outcome, TracekitError):
            failures.append(f"{choice.name}: {outcome.summary}")
        else:
            readings[choice] = outcome
    if not readings:
        raise TracekitError(
            "TK201",
            "the file is not in any of the formats given with --from",
            at=str(file),
            found="\n".join(failures),
            help="give --from once for each kind of file",
        )
    best = min(readings, key=lambda choice: _rank(readings[choice]))
    return best, readings[best]


def _rank(traces: Sequence[Trace]) -> tuple[bool, int, int]:
    """Templates that match nothing skip nothing either."""
    is_unmatched = all(trace.run.marks.is_unlinked and not len(trace) for trace in traces)
    return is_unmatched, skipped_rows(traces), -recorded_fields(traces)
