"""A run that is read chunk by chunk, and what is decided once for all its parts."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.analysis.parts.linking import Meanings, find_meanings, link_chunk
from tracekit.analysis.parts.rows import LOST, conform, with_columns
from tracekit.analysis.parts.scanning import Scan, ScannedLog
from tracekit.analysis.parts.stats import ChunkStats, by_row, largest, untriable
from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.errors import TracekitError
from tracekit.order.program import ProgramOrder
from tracekit.trace.columns import Column
from tracekit.trace.damage.repetitions import guess_separate_events
from tracekit.trace.join import in_folder
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import WEIGHT, Outline, Trace, without_columns
from tracekit.vocabulary.near_misses import misspellings

LOG = "tracekit.log"
"""The column that says which log a row of a sample is from."""


@immutable
class Source:
    """A scanned range of a log, as a range of its run.

    Attributes
    ----------
    first_row: the number of the log's first row in the run.
    positions: for each chunk, how many events of each process come before it. None if `seq` says
        that.
    shared_name: the log's path, if another log has the same file name.
    """

    scan: Scan
    first_row: int
    positions: Sequence[Int64] | None
    shared_name: str | None
    meanings: Meanings

    def chunks(self, outline: Outline, columns: Collection[str]) -> Iterator[Trace]:
        """Yields the chunks with the run's processes, types and numbers."""
        scan = self.scan
        names = [name for name in outline.sample.columns if name in columns]
        # Only a reader of all columns drops the repeated rows.
        chunks = scan.reader.chunks(None if scan.has_repeats else names)
        for number, chunk in enumerate(chunks):
            assert chunk.kept is not None, "readers number their rows"
            self._require_unchanged(number, chunk, outline)
            processes = scan.chunk_stats[number].processes

            if self.first_row:
                chunk = replace(chunk, kept=chunk.kept + self.first_row)
            if scan.offsets is not None:
                offsets = scan.offsets[number]
                chunk = replace(chunk, seq=chunk.seq + by_row(chunk, processes, offsets))
            if self.shared_name:
                chunk = in_folder(replace(chunk, path=self.shared_name))

            chunk = conform(link_chunk(chunk, self.meanings), outline.sample, names)
            chunk = replace(chunk, outline=outline)
            if self.positions is not None:
                chunk = with_lost_counts(chunk, processes, self.positions[number])
            yield chunk

    def _require_unchanged(self, number: int, chunk: Trace, outline: Outline) -> None:
        stats = self.scan.chunk_stats
        if number >= len(stats) or len(chunk) != stats[number].events.sum():
            raise TracekitError(
                "TK101",
                "the file changed while it was being read",
                at=chunk.path or outline.sample.path,
                help="analyze a copy of it, or use --follow",
            )


def with_lost_counts(chunk: Trace, processes: Sequence[str], earlier_events: Int64) -> Trace:
    """Adds the column `LOST`, given how many events of each process come before the chunk."""
    position = ProgramOrder.of(chunk).index + by_row(chunk, processes, earlier_events)
    return with_columns(chunk, **{LOST: Column(chunk.seq - position)})


@immutable
class LargeRun:
    """A run that has been scanned.

    Attributes
    ----------
    weights: how many rows each row of the sample stands for.
    in_program_order: whether the sources list each process's events in their order.
    """

    outline: Outline
    weights: Int64
    sources: Sequence[Source]
    in_program_order: bool

    @property
    def events(self) -> int:
        """The number of its events."""
        return int(self.weights.sum())

    def estimate(self, chosen: Bool) -> int:
        """About how many rows of the run are like the chosen rows of the sample."""
        return int(self.weights[chosen].sum())

    @classmethod
    def of(cls, sample: Trace, logs: Sequence[ScannedLog]) -> LargeRun:
        """sample: the samples of the logs, joined, and with all that is declared about the run."""
        scans = [scan for log in logs for scan in log.scans]
        chunk_stats = [stats for scan in scans for stats in scan.chunk_stats]
        numbering = Numbering(chunk_stats)
        weights = sample.columns[WEIGHT]
        assert isinstance(weights, Column)
        sample = without_columns(sample, [WEIGHT, LOG])
        turns = sum(stats.turns for stats in chunk_stats)
        concatenated = len(logs) > 1 or (
            len(numbering.events) > 1 and turns < len(numbering.events)
        )
        outline = outline_of(
            sample, numbering, concatenated, largest([log.overlap for log in logs])
        )
        names = [Path(log.sample.path or "").name for log in logs]
        meanings = find_meanings([log.sample for log in logs], sample)
        sources = []
        first_row = 0
        positions = iter(numbering.positions)
        for log, name in zip(logs, names, strict=True):
            for scan in log.scans:
                own = [next(positions) for _ in scan.chunk_stats] if numbering.positions else None
                shared_name = log.sample.path if names.count(name) > 1 else None
                sources.append(Source(scan, first_row, own, shared_name, meanings))
            first_row += 0 if log.sample.kept is None else int(log.sample.kept.max(initial=-1)) + 1
        return cls(outline, weights.array, sources, numbering.in_order)


def outline_of(
    sample: Trace, numbering: Numbering, concatenated: bool, overlap: Mapping[str, int]
) -> Outline:
    """Describes a run to its parts."""
    guesses = [guess for guess in [misspellings(sample)] if guess]
    if not numbering.is_known and sample.run.repeats != "keep":
        guesses.append(
            guess_separate_events("some events have the same `seq`, or are out of order")
        )
    # The sample is a run without gaps too, so that it can be asked anything.
    sample = replace(
        sample, seq=ProgramOrder.of(sample).index, inferred=untriable((*sample.inferred, *guesses))
    )
    return Outline(
        sample,
        numbering.missing,
        numbering.is_known,
        concatenated,
        events=numbering.events,
        overlap=overlap,
    )


class Numbering:
    """What the chunks say about each process's `seq`.

    Attributes
    ----------
    events: by process, how many there are.
    missing: see `Outline`.
    in_order: whether the chunks list each process's events in program order.
    is_known: whether each event's position among those of its process is known.
    total: stats that can take the place of all, apart from `turns` and `overlap`.
    positions: see `Source`. It is empty if every position equals its `seq`, or if they are not
        known.
    """

    def __init__(self, chunk_stats: Sequence[ChunkStats]) -> None:
        self.events = Counter[str]()
        self.in_order = all(stats.in_order for stats in chunk_stats)
        self._first: dict[str, int] = {}
        self._last: dict[str, int] = {}
        self._squares = Counter[str]()

        positions = []
        for stats in chunk_stats:
            positions.append(np.array([self.events[name] for name in stats.processes], np.int64))
            self._add(stats)

        names = [name for name in self.events if name != NEMESIS]
        is_counted = all(map(self._counts_from_zero, names))
        self.missing = self._count_missing(names)
        self.total = self._total()
        self.is_known = is_counted or self.in_order
        self.positions = positions if self.in_order and not is_counted else []

    def _add(self, stats: ChunkStats) -> None:
        arrays = (stats.events, stats.first, stats.last, stats.checksum)
        columns = (array.tolist() for array in arrays)
        for name, events, first, last, checksum in zip(stats.processes, *columns, strict=True):
            self.in_order &= first > self._last.get(name, -1) or name == NEMESIS
            self.events[name] += events
            self._first[name] = min(first, self._first.get(name, first))
            self._last[name] = max(last, self._last.get(name, last))
            self._squares[name] += checksum

    def _counts_from_zero(self, name: str) -> bool:
        """Whether a process has each `seq` from 0 on once, going by the sum of their squares."""
        n = self.events[name]
        expected_squares = (n - 1) * n * (2 * n - 1) // 6
        return self._last[name] == n - 1 and (self._squares[name] - expected_squares) % 2**64 == 0

    def _count_missing(self, names: Sequence[str]) -> dict[str, int]:
        start = 1 if min(self._first.values(), default=0) == 1 else 0  # A run may count from 1.
        missing = {name: self._last[name] + 1 - start - self.events[name] for name in names}
        return {name: events for name, events in missing.items() if events > 0}

    def _total(self) -> ChunkStats:
        # The checksums wrap around, like int64.
        checksums = [(squares + 2**63) % 2**64 - 2**63 for squares in self._squares.values()]
        return ChunkStats(
            processes=tuple(self.events),
            events=np.array(list(self.events.values()), np.int64),
            first=np.array(list(self._first.values()), np.int64),
            last=np.array(list(self._last.values()), np.int64),
            checksum=np.array(checksums, np.int64),
            in_order=self.in_order,
            turns=0,
            overlap={},
        )


def has_moved_times(joined: Trace, samples: Sequence[Trace]) -> bool:
    """Joining may move a log whose times lack a date to another day.

    The log's other rows would not follow.
    """

    def times(traces: Sequence[Trace]) -> Int64:
        own = [
            time.array[time.filled]
            for trace in traces
            if (time := trace.get("time_ns")) is not None
        ]
        return np.unique(np.concatenate([np.empty(0, np.int64), *own]))

    return len(samples) > 1 and not np.array_equal(times([joined]), times(samples))
