"""Recognizes the format of a file by its content."""

import sys
from pathlib import Path

from tracekit.base.memory import shared
from tracekit.errors import ErrorKind, ErrorTrait, TracekitError
from tracekit.inputs.open.files import size_of
from tracekit.inputs.open.text import (
    HEAD,
    MAX_FIRST_LINE,
    first_line,
    head_of,
    is_binary,
    open_stream,
)
from tracekit.inputs.open.wrappers.prefixes import UNREAD_LOG_RECORDS, has_log_records
from tracekit.inputs.read.format import Format, empty_file, have_phrases
from tracekit.inputs.recognize.binaries import refuse_known_binary
from tracekit.inputs.recognize.catalog import find_format, formats, formats_for
from tracekit.inputs.recognize.signatures import SIGNATURES
from tracekit.trace.files.storage import VirtualPath
from tracekit.trace.parquet import MAGIC, open_parquet
from tracekit.trace.schema import REQUIRED
from tracekit.trace.tables.arrow_types import schema_spelling
lazy from tracekit.trace.tables.table_metadata import declarations_in

GENERIC = ("tracekit-csv", "tracekit-jsonl")
"""Formats that anyone's log may fit by accident."""
STATE_LINES = "raft-states"
MAX_SET_UP = 1 << 26
"""In a program's own log, the first event is looked for in this many bytes."""
BATCH = 64
"""Pieces that are searched for phrases at once."""


def recognise(path: Path, head: bytes) -> Format | None:
    """Returns the format of a file, given its start. Raises TracekitError TK201 if several fit.

    Raises TK117 if none fits a first line that was cut off. Such a file may be a recording, so it
    is never skipped.
    """
    # A file may be a single line of many megabytes. Look at all of it only if its beginning is not
    # enough.
    fitting = _formats_that_read(path, head[:HEAD])
    if len(head) > HEAD and (
        len(fitting) != 1 or any(f.refines == fitting[0].name for f in formats().values())
    ):
        fitting = _formats_that_read(path, head)
    if not fitting and len(head) >= HEAD and not is_binary(head):
        # Files in memory may have the same name, but other contents.
        fitting = _scattered_in(path) if isinstance(path, VirtualPath) else _scattered_on_disk(path)
        if not fitting and len(head) > MAX_FIRST_LINE and not head.endswith(b"\n"):
            raise TracekitError(
                "TK117",
                "the first line is too long to detect the format",
                at=f"{path}, line 1",
                want=f"at most {MAX_FIRST_LINE >> 20} MiB",
                help="name the format or a mapping with --from",
            )

    if fitting and (states := _find_state_lines(path, head, fitting)):
        return states
    fitting = [f for f in fitting if not any(other.refines == f.name for other in fitting)]
    fitting = [f for f in fitting if not f.fallback] or fitting
    if b"tracekit." in head:  # the metadata of a converted file quotes lines of its source
        fitting = [f for f in fitting if f.name.startswith("tracekit-")] or fitting
    if len(fitting) > 1:
        raise TracekitError(
            "TK201",
            "the file matches several formats",
            at=str(path),
            found=", ".join(f.name for f in fitting),
            help=f"choose one, as in --from {fitting[0].name}",
        )
    return fitting[0] if fitting else None


def _find_state_lines(path: Path, head: bytes, fitting: list[Format]) -> Format | None:
    """Returns the format of Raft's state lines, if they lie among a known server's own lines.

    Whoever prints them wants them read, so all of the file is searched.
    """
    if not all(format.scattered for format in fitting):
        return None
    names = {format.name for format in fitting}
    if STATE_LINES not in names and len(head) >= HEAD:
        with open_stream(path) as stream:
            pieces = iter(lambda: stream.read(HEAD) + stream.readline(HEAD), b"")
            head = next(filter(SIGNATURES[STATE_LINES].fits, pieces), b"")
    states = find_format(STATE_LINES) if SIGNATURES[STATE_LINES].fits(head) else None
    return states if states and states.can_read(path, head) else None


def _formats_that_read(path: Path, head: bytes) -> list[Format]:
    return [format for format in formats_for(head) if format.can_read(path, head)]


def late_start(path: Path) -> TracekitError | None:
    """Returns error TK117 if a file of no known format is a server's log whose events begin late.

    O(bytes).
    """
    try:
        size, is_compressed = size_of(path)
        if (
            (size <= MAX_SET_UP and not is_compressed)
            or is_binary(head := head_of(path))
            or len(head) < HEAD
        ):
            return None
        fitting = _scattered_in(path, sys.maxsize)
        if not fitting:
            return None
    except TracekitError as error:
        return error if error.code == "TK117" else None
    return TracekitError(
        "TK117",
        f"the first event of the log comes after more than {MAX_SET_UP >> 20} MiB of other output",
        at=str(path),
        help=f"name its format: --from {fitting[0].name}",
    )


@shared
def _scattered_on_disk(path: Path) -> list[Format]:
    return _scattered_in(path)


def _scattered_in(path: Path, limit: int = MAX_SET_UP) -> list[Format]:
    """Returns the scattered formats that recognize the first piece that any of them does."""
    scattered = [f for f in formats().values() if f.scattered]
    with open_stream(path) as stream:
        for _ in range(limit // HEAD // BATCH):
            pieces = [
                piece for _ in range(BATCH) if (piece := stream.read(HEAD) + stream.readline(HEAD))
            ]
            if not pieces:
                break
            for piece, has_phrase in zip(pieces, have_phrases(pieces, scattered), strict=True):
                fitting = [
                    f
                    for f in scattered
                    if (has_phrase or not f.phrases) and f.can_read(path, piece)
                ]
                if fitting:
                    return fitting
    return []


def own_reader(path: Path, head: bytes) -> Format | None:
    """Like `recognise`, but not for plain tables and JSON Lines, which a draft may read better."""
    known = recognise(path, head)
    if known is None or known.fallback or known.name in GENERIC:
        return None
    return None if known.name == "jepsen-edn" and b'"process"' in head[:HEAD] else known


def unknown_format(path: Path, head: bytes) -> TracekitError:
    """Returns error TK201 for a file that no format recognizes."""
    if len(head) < HEAD and not head.strip():
        return empty_file(str(path))
    refuse_known_binary(path, head)
    if has_log_records(path):
        error = TracekitError(
            "TK201", UNREAD_LOG_RECORDS, at=str(path), kind=ErrorKind.UNKNOWN_FORMAT
        )
        error.traits.add(ErrorTrait.OTLP_LOG_RECORDS)
        return error
    return TracekitError(
        "TK201",
        "unknown file format",
        at=f"{path}, line 1:  {first_line(head)}",
        kind=ErrorKind.UNKNOWN_FORMAT,
        help=(
            "tracekit list formats shows the known formats, and tracekit explain lines shows how "
            "to read others"
        ),
    )


def is_trace(path: Path) -> bool:
    """Whether a Parquet file says that it is a trace, or has the required columns."""
    with open_parquet(path) as file:
        schema = file.schema_arrow
    if b"tracekit.version" in (schema.metadata or {}):
        return True
    return set(REQUIRED) <= set(schema_spelling(schema.names))


def is_declared(path: Path) -> bool:
    """Whether a file of any kind says that it is a trace."""
    head = head_of(path)
    if not head.startswith(MAGIC):
        return b"tracekit." in head
    with open_parquet(path) as file:
        return "tracekit.version" in declarations_in(file.schema_arrow)
