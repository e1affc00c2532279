"""A run that is read piece by piece, and what is decided once for all its parts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.analysis.parts.census import Census, by_row, largest, untriable
from tracekit.analysis.parts.linking import Meanings, find_meanings, link_piece
from tracekit.analysis.parts.rows import LOST, conform, with_columns, without_columns
from tracekit.analysis.parts.sample import WEIGHT
from tracekit.analysis.parts.survey import Log, Stretch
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
    """A stretch of a log as a stretch of its run.

    Attributes
    ----------
    first_row: the number of the log's first row in the run.
    positions: for each piece, how many events of each process come before it. None if `seq` says
        that.
    shared_name: the log's path, if another log has the same file name.
    """

    stretch: Stretch
    first_row: int
    positions: Sequence[Int64] | None
    shared_name: str | None
    meanings: Meanings

    def pieces(self, outline: Outline, columns: Collection[str]) -> Iterator[Trace]:
        """Yields the pieces with the run's processes, types and numbers."""
        stretch = self.stretch
        names = [name for name in outline.sample.columns if name in columns]
        for number, piece in enumerate(
            stretch.split.pieces(None if stretch.has_repeats else names)
        ):
            assert piece.kept is not None, "splits number their rows"
            if (
                number >= len(stretch.censuses)
                or len(piece) != stretch.censuses[number].events.sum()
            ):
                at = piece.path or outline.sample.path
                hint = "analyze a copy of it, or use --follow"
                raise TracekitError(
                    "TK101", "the file changed while it was being read", at=at, help=hint
                )
            processes = stretch.censuses[number].processes
            piece = replace(piece, kept=piece.kept + self.first_row) if self.first_row else piece
            if stretch.offsets is not None:
                piece = replace(
                    piece, seq=piece.seq + by_row(piece, processes, stretch.offsets[number])
                )
            piece = in_folder(replace(piece, path=self.shared_name)) if self.shared_name else piece
            piece = replace(
                conform(link_piece(piece, self.meanings), outline.sample, names), outline=outline
            )
            if self.positions is not None:
                position = ProgramOrder.of(piece).index + by_row(
                    piece, processes, self.positions[number]
                )
                piece = with_columns(piece, **{LOST: Column(piece.seq - position)})
            yield piece


@immutable
class LargeRun:
    """A run that has been surveyed.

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
        stretches = [stretch for log in logs for stretch in log.stretches]
        censuses = [census for stretch in stretches for census in stretch.censuses]
        numbering = Numbering(censuses)
        weights = sample.columns[WEIGHT]
        assert isinstance(weights, Column)
        sample = without_columns(sample, [WEIGHT, LOG])
        turns = sum(census.turns for census in censuses)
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
            for stretch in log.stretches:
                own = [next(positions) for _ in stretch.censuses] if numbering.positions else None
                shared_name = log.sample.path if names.count(name) > 1 else None
                sources.append(Source(stretch, first_row, own, shared_name, meanings))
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
    """What the pieces say about each process's `seq`.

    Attributes
    ----------
    events: by process, how many there are.
    missing: see `Outline`.
    in_order: whether the pieces list each process's events in program order.
    is_known: whether each event's position among those of its process is known.
    total: one census that can take the place of all, apart from its `turns` and `overlap`.
    positions: see `Source`. It is empty if every position equals its `seq`, or if they are not
        known.
    """

    def __init__(self, censuses: Sequence[Census]) -> None:
        self.events = Counter[str]()
        squares = Counter[str]()
        first: dict[str, int] = {}
        last: dict[str, int] = {}
        self.in_order = all(census.in_order for census in censuses)
        positions = []
        for census in censuses:
            positions.append(np.array([self.events[name] for name in census.processes], np.int64))
            numbers = (
                array.tolist()
                for array in (census.events, census.first, census.last, census.checksum)
            )
            for name, events, low, high, checksum in zip(census.processes, *numbers, strict=True):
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
        self.total = Census(tuple(self.events), events, low, high, checksum, self.in_order, 0, {})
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
