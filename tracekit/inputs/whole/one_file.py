"""Reads a file's executions: unwraps it, recognizes its format, and maps it if it has none."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from tracekit.base.line_options import Lines, as_lines, format_of_lines
from tracekit.errors import TracekitError
from tracekit.inputs.assemble.thread_order import in_vector_order
from tracekit.inputs.find.paths import existing, only_recording
from tracekit.inputs.find.table_parts import as_file, with_missing_parts, without_false_order
from tracekit.inputs.open.memory_files import with_origin
from tracekit.inputs.open.text import head_of
from tracekit.inputs.open.wrappers.prefixes import is_wrapped
from tracekit.inputs.recognize.catalog import INFER, NATIVE, format_named, format_of_folder
from tracekit.inputs.recognize.detection import is_trace
from tracekit.inputs.whole.one_log import (
    file_names_of,
    has_lines,
    is_function,
    is_mapping,
    mapping_in,
    read_log,
    recorded_fields,
    skipped_rows,
    try_each,
)
from tracekit.trace.accounts import DRAFTED, TemplateUse
from tracekit.trace.parquet import MAGIC, Progress, read_encoded_table, read_parquet
from tracekit.trace.repetitions import without_repetitions
from tracekit.trace.run import UNLINKED
from tracekit.trace.trace import Trace

Reader = Callable[[Path, Sequence[str]], list[Trace]]
"""Reads the executions in a file, given the names of its possible formats."""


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
    """Reads every run in a file, in order.

    Parameters
    ----------
    path: a file; ``-`` for standard input, or a pipe; a folder or an archive with a Jepsen test or
        a partitioned table; or, if there is no such file, the name of a sample.
    format: a name from ``tracekit list formats``, a mapping file ``*.toml``, or ``infer`` to draft
        one. If you give several, the one that skips the fewest rows is used. By default, the format
        is detected from the content.
    lines: what the lines of a log mean, as for `analyze`.

    Raises
    ------
    TracekitError: TK1xx for native files; TK201 if the format is unknown or ambiguous; TK202 for an
        unknown format name; TK2xx from a format's reader.
    """
    if described := as_lines(lines):
        format = [*_as_list(format), format_of_lines(described)]
    source = existing(path)
    file = as_file(source)
    if file.is_dir():
        if owner := format_of_folder(file):
            return owner.read(file)
        return read_traces(only_recording(file), format, progress)
    traces = (
        with_origin(without_false_order(trace, file), file)
        for trace in _read_file(file, format, progress)
    )
    logs = [with_missing_parts(in_vector_order(trace), source) for trace in traces]
    return _finish_described(file, logs, format) if logs and UNLINKED in logs[0].run.other else logs


def _as_list(format: str | Sequence[str] | None) -> list[str]:
    return [format] if isinstance(format, str) else list(format or ())


def _finish_described(
    file: Path, logs: list[Trace], format: str | Sequence[str] | None
) -> list[Trace]:
    """Links the runs of a file that is read by itself.

    One of several files has been given a name, and must wait.
    """
    from tracekit.inputs.assemble.linking import finish_run
    from tracekit.inputs.read.descriptions.unused_templates import require_matches

    formats = _as_list(format)
    if any(map(file_names_of, formats)):
        return logs if len(logs[0]) else _beside_described(file, logs[0])
    for mapping in map(mapping_in, filter(has_lines, formats)):
        if logs[0].accounts[0].reader in (mapping.name, DRAFTED):
            require_matches(mapping.lines, logs[0].accounts)
    return list(map(finish_run, logs))


def _beside_described(file: Path, empty: Trace) -> list[Trace]:
    """Reads a file that no template matches in its own format, if it has one.

    It may be the clients' history.
    """
    if empty.set_aside.count or any(account.used for account in empty.accounts):
        return [empty]
    with suppress(TracekitError):
        uses = tuple(use for account in empty.accounts for use in account.templates)
        return [_with_uses(trace, uses) for trace in read_traces(file)]
    return [empty]


def _with_uses(trace: Trace, uses: tuple[TemplateUse, ...]) -> Trace:
    return replace(
        trace, accounts=tuple(replace(account, templates=uses) for account in trace.accounts)
    )


def _read_file(
    file: Path, format: str | Sequence[str] | None, progress: Progress | None
) -> list[Trace]:
    formats = _as_list(format)
    if any(map(is_function, formats)):
        from tracekit.inputs.whole.user_function import read_with_function

        return read_with_function(formats, [file])[0]
    if format is not None and not isinstance(format, str):
        if len(format) > 1:
            return read_with_best_format(file, format, progress)[1]
        format = format[0] if format else None

    head = head_of(file)
    if format == NATIVE or (
        head.startswith(MAGIC) and format in (None, INFER) and _is_native(file, format)
    ):
        traces = [read_parquet(file, progress=progress)]
    elif head.startswith(MAGIC) and not (
        format and is_mapping(format) and mapping_in(format).layout.kind == "spans"
    ):
        from tracekit.inputs.whole.table_file import read_rows

        traces = read_rows(file, read_encoded_table(file), format)
    elif is_wrapped(head):
        from tracekit.inputs.whole.wrapped_file import read_wrapped

        return read_wrapped(file, format)
    else:
        traces = read_log(file, format)
    return [without_repetitions(trace) for trace in traces]


def _is_native(file: Path, format: str | None) -> bool:
    return file not in getattr(format, "drafts", ()) and is_trace(file)


def read_span_files(files: Sequence[Path], formats: Sequence[str]) -> list[Trace]:
    """Reads several files as one execution if the format is a mapping with ``[spans]``.

    Otherwise returns nothing.
    """
    if len(files) < 2 or len(formats) != 1 or not is_mapping(formats[0]):
        return []
    from tracekit.inputs.read.mappings.reader import read_spans_with

    mapping = mapping_in(formats[0])
    return [read_spans_with(files, mapping)] if mapping.layout.kind == "spans" else []


def validate_format(name: str) -> None:
    """Raises TracekitError TK2xx unless this names a format or a valid mapping file."""
    if is_mapping(name):
        mapping_in(name)
    elif name not in (NATIVE, INFER):
        format_named(name)


def read_with_best_format(
    file: Path, formats: Sequence[str], progress: Progress | None
) -> tuple[str, list[Trace]]:
    """Returns the format that skips the fewest rows, and its traces.

    Ties go to most fields, then to the first.
    """
    for name in formats:  # a broken mapping is an error, not a reason to use another
        validate_format(name)
    outcomes = try_each([partial(_read_file, file, name, progress) for name in formats])
    readings = {
        name: traces
        for name, traces in zip(formats, outcomes, strict=True)
        if isinstance(traces, list)
    }
    if readings:
        best = min(readings, key=lambda name: _rank(readings[name]))
        return best, readings[best]

    errors = (error for error in outcomes if isinstance(error, TracekitError))
    raise TracekitError(
        "TK201",
        "the file is not in any of the formats given with --from",
        at=str(file),
        found="\n".join(
            f"{name}: {error.summary}" for name, error in zip(formats, errors, strict=True)
        ),
        help="give --from once for each kind of file",
    )


def _rank(traces: Sequence[Trace]) -> tuple[bool, int, int]:
    """Templates that match nothing skip nothing either."""
    is_unmatched = all(UNLINKED in trace.run.other and not len(trace) for trace in traces)
    return is_unmatched, skipped_rows(traces), -recorded_fields(traces)
