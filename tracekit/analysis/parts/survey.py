"""The first pass over a large input.

It reads every piece once, and keeps a sample and a census of each log.

The sample has an example of every process, field and kind of event. It decides once, for all parts,
which checks apply, which are required, and what the model is.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.analysis.parts.census import (
    Census,
    Piece,
    count_on,
    sample_of_log,
    with_metadata_of_all,
)
from tracekit.analysis.parts.linking import as_one_log
from tracekit.analysis.parts.scratch import Scratch
from tracekit.analysis.parts.splits import InMemory, RowGroups, Split, Stored
from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed
from tracekit.trace.guesses import Alternative, Guess
from tracekit.trace.parquet import Progress, open_parquet, skipped_before
from tracekit.trace.trace import Trace

Surveyed = tuple[Split, list[Piece]]


@immutable
class Stretch:
    """A split with what is known of each of its pieces.

    Attributes
    ----------
    offsets: what to add to each process's `seq`, like `Census.events`. None if the rows have their
        own.
    has_repeats: whether rows are dropped as repeats, so that all columns must be read.
    """

    split: Split
    censuses: Sequence[Census]
    offsets: Sequence[Int64] | None
    has_repeats: bool


@immutable
class Log:
    """A file or a table that has been surveyed.

    Attributes
    ----------
    sample: has the metadata of the whole log.
    overlap: see `client_overlap`.
    """

    sample: Trace
    stretches: Sequence[Stretch]
    overlap: Mapping[str, int]

    @property
    def events(self) -> int:
        """The number of its events."""
        return sum(
            int(census.events.sum()) for stretch in self.stretches for census in stretch.censuses
        )


def survey_split(split: Split) -> list[Surveyed]:
    """A task: reads a split that can be read again."""
    return [(split, [Piece.of(piece) for piece in split.pieces()])]


def survey_text(
    path: Path, formats: Sequence[str], size: int, scratch: Scratch, progress: Progress | None
) -> list[Surveyed]:
    """A task: reads a text in pieces of `size` bytes, and stores them.

    Raises like `read_in_pieces`.
    """
    from tracekit.inputs.in_pieces import read_in_pieces

    pieces = _with_row_numbers(read_in_pieces(path, formats, size, progress))
    return [
        (Stored.of(piece, scratch), [replace(Piece.of(piece), dropped_repeats=False)])
        for piece in pieces
    ]


def _with_row_numbers(pieces: Iterable[Trace]) -> Iterator[Trace]:
    rows = 0
    for piece in pieces:
        yield replace(piece, kept=np.arange(rows, rows + len(piece)))
        rows += len(piece)


def log_of(surveyed: Sequence[Surveyed], path: Path) -> Log:
    """Puts together what the tasks have found in the splits of one log."""
    pieces = [piece for _, some in surveyed for piece in some]
    first = surveyed[0][0]
    offsets: list[Int64] = []
    if isinstance(first, RowGroups) and not any(piece.sample.numbered for piece in pieces):
        pieces, offsets = count_on(pieces)
    sample, overlap = sample_of_log(pieces)
    if isinstance(first, RowGroups):
        sample = _describe_table(
            sample, [piece.sample for piece in pieces], [split for split, _ in surveyed], path
        )
    stretches = []
    start = 0
    for split, some in surveyed:
        own = slice(start, start := start + len(some))
        censuses = [piece.census for piece in pieces[own]]
        has_repeats = any(piece.dropped_repeats for piece in some)
        stretches.append(Stretch(split, censuses, offsets[own] or None, has_repeats))
    return Log(as_one_log(sample), stretches, overlap)


def _describe_table(
    sample: Trace, pieces: Sequence[Trace], splits: Sequence[Split], path: Path
) -> Trace:
    files = [split.path for split in splits if isinstance(split, RowGroups)]
    with open_parquet(files[0]) as file:
        metadata = {
            k.decode(): v.decode("utf-8", "replace")
            for k, v in (file.schema_arrow.metadata or {}).items()
        }
    sample = replace(
        with_metadata_of_all(sample, pieces, path.name, skipped_before(metadata)), path=str(path)
    )
    is_timed = any(name in sample for name in ("index", "time_ns", "true_time_ns"))
    goes_back = any(
        getattr(phrase, "facts", {}).get("about") == "repeats" for phrase in sample.inferred
    )
    if len({file.parent for file in files}) == 1 or (
        is_timed and (sample.numbered or not goes_back)
    ):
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


def log_in_memory(trace: Trace, piece_rows: int) -> Log:
    """Surveys a run that has been read whole."""
    trace = replace(trace, kept=np.arange(len(trace)) if trace.kept is None else trace.kept)
    starts = range(0, max(len(trace), 1), piece_rows)
    splits = [
        InMemory(trace, range(start, min(start + piece_rows, len(trace)))) for start in starts
    ]
    log = log_of(
        [surveyed for split in splits for surveyed in survey_split(split)], Path(trace.path or "")
    )
    # Its repeats have been dealt with.
    return replace(log, sample=replace(log.sample, inferred=trace.inferred))
