"""The first pass over a large input.

It reads every chunk once, and keeps a sample and stats of each log.

The sample has an example of every process, field and kind of event. It decides once, for all parts,
which checks apply, which are required, and what the model is.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.analysis.parts.chunk_readers import ChunkReader, InMemory, InScratch, RowGroups
from tracekit.analysis.parts.linking import as_one_log
from tracekit.analysis.parts.scratch import Scratch
from tracekit.analysis.parts.stats import (
    ChunkStats,
    ChunkSummary,
    count_on,
    sample_of_log,
    with_metadata_of_all,
)
from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Key, has_key
from tracekit.inputs.recognize.choice import Choice
from tracekit.order.precedence.real_time import ordering_clock
from tracekit.trace.parquet import Progress, open_parquet, skipped_before
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.tables.table_metadata import declarations_in, removed_rows
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.chunked import read_in_chunks

Scanned = tuple[ChunkReader, list[ChunkSummary]]


@immutable
class Scan:
    """A reader with what is known of each of its chunks.

    Attributes
    ----------
    offsets: what to add to each process's `seq`, like `ChunkStats.events`. None if the rows have
        their own.
    has_repeats: whether rows are dropped as repeats, so that all columns must be read.
    """

    reader: ChunkReader
    chunk_stats: Sequence[ChunkStats]
    offsets: Sequence[Int64] | None
    has_repeats: bool


@immutable
class ScannedLog:
    """A file or a table that has been scanned.

    Attributes
    ----------
    sample: has the metadata of the whole log.
    overlap: see `client_overlap`.
    """

    sample: Trace
    scans: Sequence[Scan]
    overlap: Mapping[str, int]

    @property
    def events(self) -> int:
        """The number of its events."""
        return sum(int(stats.events.sum()) for scan in self.scans for stats in scan.chunk_stats)


def scan_chunks(reader: ChunkReader) -> list[Scanned]:
    """A task: scans a range that can be read again."""
    return [(reader, [ChunkSummary.of(chunk) for chunk in reader.chunks()])]


def scan_text(
    path: Path, choices: Sequence[Choice], size: int, scratch: Scratch, progress: Progress | None
) -> list[Scanned]:
    """A task: reads a text in chunks of `size` bytes, and stores them.

    Raises like `read_in_chunks`.
    """
    chunks = _with_row_numbers(read_in_chunks(path, choices, size, progress))
    return [
        (InScratch.of(chunk, scratch), [replace(ChunkSummary.of(chunk), dropped_repeats=False)])
        for chunk in chunks
    ]


def _with_row_numbers(chunks: Iterable[Trace]) -> Iterator[Trace]:
    rows = 0
    for chunk in chunks:
        yield replace(chunk, kept=np.arange(rows, rows + len(chunk)))
        rows += len(chunk)


def log_of(scanned: Sequence[Scanned], path: Path) -> ScannedLog:
    """Puts together what the tasks have found in the ranges of one log."""
    summaries = [summary for _, some in scanned for summary in some]
    first = scanned[0][0]
    offsets: list[Int64] = []
    if isinstance(first, RowGroups) and not any(summary.sample.numbered for summary in summaries):
        summaries, offsets = count_on(summaries)
    sample, overlap = sample_of_log(summaries)
    if isinstance(first, RowGroups):
        sample = _describe_table(
            sample,
            [summary.sample for summary in summaries],
            [reader for reader, _ in scanned],
            path,
        )

    scans = []
    start = 0
    for reader, some in scanned:
        own = slice(start, start + len(some))
        start = own.stop
        chunk_stats = [summary.stats for summary in summaries[own]]
        has_repeats = any(summary.dropped_repeats for summary in some)
        scans.append(Scan(reader, chunk_stats, offsets[own] or None, has_repeats))
    return ScannedLog(as_one_log(sample), scans, overlap)


def _describe_table(
    sample: Trace, chunks: Sequence[Trace], readers: Sequence[ChunkReader], path: Path
) -> Trace:
    files = [reader.path for reader in readers if isinstance(reader, RowGroups)]
    with open_parquet(files[0]) as file:
        metadata = declarations_in(file.schema_arrow)
    rows = sum(chunk.accounts[-1].total for chunk in chunks)
    earlier = skipped_before(metadata) + removed_rows(metadata, rows, str(path))

    sample = replace(with_metadata_of_all(sample, chunks, path.name, earlier), path=str(path))
    is_timed = bool(ordering_clock(sample))
    goes_back = has_key(sample.inferred, Key.REPEATS)
    is_one_folder = len({file.parent for file in files}) == 1
    is_order_shown = is_timed and (sample.numbered or not goes_back)
    if is_one_folder or is_order_shown:
        return sample

    other = Alternative(
        "they happened in a different order",
        "a table that is read in pieces is not sorted",
        "add the columns `seq` and `time_ns` to the table",
    )
    guess = Guess(
        Assumed.READER,
        "the rows are in the order of the folders",
        "assumed",
        other.declare,
        [other],
    )
    return replace(sample, inferred=(*sample.inferred, guess))


def log_in_memory(trace: Trace, chunk_rows: int) -> ScannedLog:
    """Scans a run that has been read whole."""
    trace = replace(trace, kept=np.arange(len(trace)) if trace.kept is None else trace.kept)
    starts = range(0, max(len(trace), 1), chunk_rows)
    readers = [
        InMemory(trace, range(start, min(start + chunk_rows, len(trace)))) for start in starts
    ]
    log = log_of(
        [scanned for reader in readers for scanned in scan_chunks(reader)], Path(trace.path or "")
    )
    # Its repeats have been dealt with.
    return replace(log, sample=replace(log.sample, inferred=trace.inferred))
