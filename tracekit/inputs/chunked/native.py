"""tracekit's own JSON Lines and CSV, in chunks."""

from functools import partial
from pathlib import Path

import numpy as np

from tracekit.inputs.chunked.adapter import Adapter, Reading
from tracekit.inputs.chunked.raw import RawChunk
from tracekit.inputs.open.text import clean_text
from tracekit.inputs.parse.json.records import parse_object
from tracekit.inputs.parse.lines import after_last_line
from tracekit.inputs.read.chunk_scope import ChunkScope, not_in_chunks
from tracekit.inputs.read.formats.native import recording, recording_csv
from tracekit.inputs.read.formats.native.log_metadata import NativeLog
from tracekit.inputs.read.formats.native.recording_csv import MAX_HEADER, find_own_header
from tracekit.inputs.read.tables.csv_rows import between_rows
from tracekit.inputs.read.tables.dialect import MAX_TITLE_LINES
from tracekit.trace.join import first_seqs, mentioned_processes, with_coverage
from tracekit.trace.trace import Trace

MAX_HEADERS = 10_000


class JsonLines(Adapter):
    """The Recorder's logs."""

    def chunk_end(self, data: bytes, context: bytes) -> int:
        """Holds back a bad line, since only the next line shows whether it was torn."""
        end = start = after_last_line(data)
        while start and not data[start:end].strip():
            start = data.rfind(b"\n", 0, start - 1) + 1
        return end if parse_object(clean_text(data[start:end])) is not None else start

    def read(self, file: Path, raw: RawChunk, scope: ChunkScope) -> Reading:
        """Keeps each header with the line before it, which shows if the previous log was closed."""
        log = recording.read_chunk(file, scope)
        headers = log.metadata.headers
        ends = log.metadata.ends
        if len(headers) > MAX_HEADERS:
            raise not_in_chunks(scope.at, f"more than {MAX_HEADERS:,} lines of metadata")
        for lines in (log.lines, np.array(ends, np.int64)):
            before = np.searchsorted(lines, [*headers, raw.lines + 1]) - 1
            scope.keep += lines[before[before >= 0]].tolist()
        has_ended = max(ends, default=0) > max([0, *headers[-1:], *log.lines[-1:].tolist()])
        return _reading(log, scope)._replace(ended=has_ended)


class Csv(Adapter):
    """Tables with the schema's columns."""

    is_table = True

    def chunk_end(self, data: bytes, context: bytes) -> int:
        """Splits after the header and outside quotes."""
        header = find_own_header(context or data[: after_last_line(data[:MAX_HEADER])])
        if header is None:  # The reader says what is wrong.
            return after_last_line(data) if data.count(b"\n") >= MAX_TITLE_LINES else 0
        return between_rows(header._replace(line=0) if context else header)(data)

    def read(self, file: Path, raw: RawChunk, scope: ChunkScope) -> Reading:
        """Reads the rows below the header, which is part of the context."""
        return _reading(recording_csv.read_chunk(file, scope), scope)


def _reading(log: NativeLog, scope: ChunkScope) -> Reading:
    scope.keep += log.metadata.headers
    lines = log.lines if log.trace.kept is None else log.lines[log.trace.kept]
    return Reading(
        log.trace, lines, has_own_lines=log.has_own_lines, finish=partial(_finish, log, scope)
    )


def _finish(log: NativeLog, scope: ChunkScope, chunk: Trace) -> Trace:
    """Adds the history that the headers store, and the coverage of all chunks so far."""
    chunk = log.metadata.add_history(chunk)
    if log.is_closed:
        return chunk
    first, mentioned = (scope.memory.setdefault(name, {}) for name in ("first", "mentioned"))
    for name, seq in first_seqs(chunk).items():
        first[name] = min(seq, first.get(name, seq))
    mentioned |= mentioned_processes(chunk)
    return with_coverage(chunk, first, mentioned)
