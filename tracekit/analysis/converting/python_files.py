"""`read_trace`, `read_traces` and `write_parquet`, which take the sources that `analyze` takes."""

import os
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.base.line_options import Lines
from tracekit.base.statements import Key, key_of
from tracekit.errors import TracekitError
from tracekit.inputs.find.archives import is_pipe
from tracekit.inputs.recognize.choice import Choice, Formats
from tracekit.inputs.recognize.near_traces import needs_draft, readers_of
from tracekit.inputs.whole.one_file import choices_of, read_file
from tracekit.trace import parquet
from tracekit.trace.files.storage import as_path
from tracekit.trace.parquet import Progress
from tracekit.trace.provenance.accounts import DRAFTED, has_other_lines
from tracekit.trace.provenance.fingerprints import take_fingerprint
from tracekit.trace.trace import Trace, require_trace
lazy from tracekit.analysis.converting.converted_drafts import with_suspicions, without_labels
lazy from tracekit.analysis.converting.skipped_logs import with_skipped_logs
lazy from tracekit.analysis.verdicts.draft_suspicions import drafts_of, guesses_from_prose
lazy from tracekit.inputs.settings import Settings
lazy from tracekit.inputs.whole.python_values import DataFrameLike, Source, traces_of, warn
lazy from tracekit.trace.origins.stamp import Writer


def read_trace(path: Source, format: Formats = None, *, lines: Lines | None = None) -> Trace:
    """Reads one run. The parameters are those of `read_traces`.

    Raises
    ------
    TracekitError: as for `read_traces`, or TK206 if there are several runs.
    """
    traces = read_traces(path, format, lines=lines)
    if len(traces) != 1:
        raise TracekitError(
            "TK206",
            "the input holds several runs",
            at=str(path) if isinstance(path, str | os.PathLike) else None,
            found=f"{len(traces)} runs",
            help="tracekit.read_traces returns all of them",
        )
    return traces[0]


def read_traces(
    path: Source,
    format: Formats = None,
    progress: Progress | None = None,
    *,
    lines: Lines | None = None,
) -> list[Trace]:
    """Reads every run in a source.

    Parameters
    ----------
    path: what `analyze` reads: a file, a folder, an archive, a glob or the name of a sample; ``-``
        for standard input; a list of the logs of one run; a table; or a list of operations.
    format: a name from ``tracekit list formats``, a mapping file ``*.toml``, or ``infer`` to guess
        one. If you give several, the one that skips the fewest rows is used. By default, the format
        is detected from the content.
    lines: what the lines of a log mean, as for `analyze`.

    Raises
    ------
    TracekitError: TK1xx for native files; TK201 if the format is unknown or ambiguous; TK202 for an
        unknown format name; TK2xx from a format's reader; TK320 for a value that is not a source.
    """
    choices = choices_of(format, lines)
    if not isinstance(path, str | os.PathLike) or is_pipe(as_path(path)):
        return _read_like_analyze(path, choices)

    # Programs rely on a known file's own columns and order of runs, so those come first.
    traces = None
    with suppress(TracekitError):
        traces = read_file(path, choices, progress)
    if traces is None:
        return _read_like_analyze(path, choices)
    if lines or any(has_other_lines(trace.accounts) for trace in traces):
        traces = [_with_file(trace, as_path(path)) for trace in traces]
    if not choices and needs_draft(traces):
        return _prefer_fuller(traces, path)
    return traces


def _with_file(trace: Trace, path: Path) -> Trace:
    """Lets rules and ``progress`` read the lines that gave no event."""
    fingerprint = take_fingerprint(path)
    return replace(trace, files=(path,), fingerprints=(fingerprint,)) if fingerprint else trace


def _read_like_analyze(source: Source, choices: tuple[Choice, ...] = ()) -> list[Trace]:
    traces = []
    for trace in traces_of(source, Settings(from_=choices)):
        # `Trace.to_pandas` leaves the log's text behind, and cannot look for misreadings itself.
        may_misread = any(guesses_from_prose(one) or one.suspicions for one in drafts_of(trace))
        traces.append(with_suspicions(trace)[0] if may_misread else without_labels(trace))
    return traces


def _prefer_fuller(known: list[Trace], path: Source) -> list[Trace]:
    """Chooses how to read a table that only resembles a trace.

    The checks need the columns that a draft finds, and programs rely on the file's own.
    """
    try:
        drafted = _read_like_analyze(path)
    except TracekitError:
        return known
    if sum(map(len, drafted)) > sum(map(len, known)):
        return drafted
    if not any(DRAFTED in readers_of(trace) for trace in drafted):
        return known
    if len(drafted) == len(known) == 1 and _agree(drafted[0], known[0]):
        columns = {**known[0].columns, **drafted[0].columns}
        return [replace(drafted[0], columns=columns, seq=known[0].seq, numbered=known[0].numbered)]
    warn(
        f"note: {known[0].path} keeps its own columns, which the checks do not read. "
        "To guess their meaning as analyze does, pass the path in a list."
    )
    return known


def _agree(first: Trace, second: Trace) -> bool:
    """Whether two readings have the same events in the same rows, and differ in no shared column."""
    if first.processes != second.processes:
        return False
    if not np.array_equal(first.process, second.process):
        return False
    if not np.array_equal(first.kind, second.kind):
        return False
    return all(
        first.columns[name].to_arrow().equals(second.columns[name].to_arrow())
        for name in first.columns.keys() & second.columns.keys()
    )


def write_parquet(trace: Trace | DataFrameLike, path: str | os.PathLike[str]) -> None:
    """Writes a native trace atomically. The same trace always gives the same bytes.

    A pandas or Arrow table is first read as by `read_trace`.

    Raises
    ------
    TracekitError: TK109 if the file cannot be written; TK305 if it exists and is not a Parquet
        trace; TK320 for what is neither a trace nor a table.
    """
    if hasattr(trace, "__arrow_c_stream__"):
        trace = read_trace(trace)
    require_trace(trace, "write_parquet")
    parquet.write_parquet(Writer("write_parquet", path).stamp(keep_doubts(trace)), path)


WEIGHED = {Key.ONE_CLIENT, Key.STRAY_LINES, Key.UNREAD_PARTS}
"""The guesses about described logs that are stored only if they decide."""


def keep_doubts(trace: Trace) -> Trace:
    """Declares the doubts that only a run's own files show, so that a copy of it has them too."""
    if trace.notes:
        trace = with_skipped_logs(trace)
    if DRAFTED in readers_of(trace) or not WEIGHED.isdisjoint(map(key_of, trace.inferred)):
        trace, _ = with_suspicions(trace)
    return trace
