"""A run that is read chunk by chunk, and what is decided once for all its parts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.analysis.parts.linking import Meanings, find_meanings, link_chunk
from tracekit.analysis.parts.rows import LOST, conform, with_columns, without_columns
from tracekit.analysis.parts.sample import WEIGHT
from tracekit.analysis.parts.scanning import Log, Scan
from tracekit.analysis.parts.stats import ChunkStats, by_row, largest, untriable
from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.errors import TracekitError
from tracekit.order.program import ProgramOrder
from tracekit.trace.columns import Column
from tracekit.trace.join import in_folder
from tracekit.trace.repetitions import guess_separate_events
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Outline, Trace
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
        for number, chunk in enumerate(scan.reader.chunks(None if scan.has_repeats else names)):
            assert chunk.kept is not None, "readers number their rows"
            if (
                number >= len(scan.chunk_stats)
                or len(chunk) != scan.chunk_stats[number].events.sum()
            ):
                at = chunk.path or outline.sample.path
                hint = "analyze a copy of it, or use --follow"
                raise TracekitError(
                    "TK101", "the file changed while it was being read", at=at, help=hint
                )
            processes = scan.chunk_stats[number].processes
            chunk = replace(chunk, kept=chunk.kept + self.first_row) if self.first_row else chunk
            if scan.offsets is not None:
                chunk = replace(
                    chunk, seq=chunk.seq + by_row(chunk, processes, scan.offsets[number])
                )
            chunk = in_folder(replace(chunk, path=self.shared_name)) if self.shared_name else chunk
            chunk = replace(
                conform(link_chunk(chunk, self.meanings), outline.sample, names), outline=outline
            )
            if self.positions is not None:
                position = ProgramOrder.of(chunk).index + by_row(
                    chunk, processes, self.positions[number]
                )
                chunk = with_columns(chunk, **{LOST: Column(chunk.seq - position)})
            yield chunk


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
    def of(cls, sample: Trace, logs: Sequence[Log]) -> LargeRun:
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
        return cls(outline, weights.values, sources, numbering.in_order)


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
        squares = Counter[str]()
        first: dict[str, int] = {}
        last: dict[str, int] = {}
        self.in_order = all(stats.in_order for stats in chunk_stats)
        positions = []
        for stats in chunk_stats:
            positions.append(np.array([self.events[name] for name in stats.processes], np.int64))
            numbers = (
                array.tolist() for array in (stats.events, stats.first, stats.last, stats.checksum)
            )
            for name, events, low, high, checksum in zip(stats.processes, *numbers, strict=True):
                self.in_order &= low > last.get(name, -1) or name == NEMESIS
                self.events[name] += events
                first[name] = min(low, first.get(name, low))
                last[name] = max(high, last.get(name, high))
                squares[name] += checksum
        counts = {name: events for name, events in self.events.items() if name != NEMESIS}
        start = 1 if min(first.values(), default=0) == 1 else 0
        self.missing = {
            name: lost for name, n in counts.items() if (lost := last[name] + 1 - start - n) > 0
        }
        is_counted = all(
            last[name] == n - 1 and (squares[name] - (n - 1) * n * (2 * n - 1) // 6) % 2**64 == 0
            for name, n in counts.items()
        )
        sums = (
            self.events,
            first,
            last,
            {name: (n + 2**63) % 2**64 - 2**63 for name, n in squares.items()},
        )
        events, low, high, checksum = (
            np.array(list(numbers.values()), np.int64) for numbers in sums
        )
        self.total = ChunkStats(
            tuple(self.events), events, low, high, checksum, self.in_order, 0, {}
        )
        self.is_known = is_counted or self.in_order
        self.positions = positions if self.in_order and not is_counted else []


def has_moved_times(joined: Trace, samples: Sequence[Trace]) -> bool:
    """Joining may move a log whose times lack a date to another day.

    The log's other rows would not follow.
    """

    def times(traces: Sequence[Trace]) -> Int64:
        own = [
            time.values[time.present]
            for trace in traces
            if (time := trace.get("time_ns")) is not None
        ]
        return np.unique(np.concatenate([np.empty(0, np.int64), *own]))

    return len(samples) > 1 and not np.array_equal(times([joined]), times(samples))
