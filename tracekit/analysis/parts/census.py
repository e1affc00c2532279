"""What is counted in each piece of a log, and what follows from that for the log as a whole."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import reduce
from operator import add

import numpy as np

from tracekit.analysis.parts.rows import stack, with_columns, without_columns
from tracekit.analysis.parts.sample import CLOCKS, WEIGHT, sample_of
from tracekit.base.arrays import Int64, order_by
from tracekit.base.immutable import immutable
from tracekit.history.operations import client_rows
from tracekit.order.program import ProgramOrder
from tracekit.trace.accounts import Account, Shape
from tracekit.trace.columns import Column
from tracekit.trace.guesses import Guess
from tracekit.trace.repetitions import equal_rows, guess_separate_events
from tracekit.trace.schema import Kind
from tracekit.trace.trace import SetAsides, Trace

PIECE = "tracekit.piece"
"""The column that says which piece a row of a sample is from."""
# How many evenly spread rows are taken from a piece, and kept of a run.
PIECE_SAMPLE = 256
RUN_SAMPLE = 8192
NO_OVERLAP = -(2**62)


@immutable
class Census:
    """The events of a piece by process. Each array has an entry for each of `processes`.

    Attributes
    ----------
    processes: those that have events.
    events: how many each has.
    first, last: the lowest and the highest `seq`.
    checksum: the sum of the squares of all `seq`, modulo 2^64.
    in_order: whether each process's rows are in program order, and no two share a `seq`.
    turns: how often the process changes from one row to the next.
    overlap: the result of `client_overlap`.
    """

    processes: tuple[str, ...]
    events: Int64
    first: Int64
    last: Int64
    checksum: Int64
    in_order: bool
    turns: int
    overlap: Mapping[str, int]

    @classmethod
    def of(cls, piece: Trace) -> Census:
        """Counts a piece. O(n)."""
        order = ProgramOrder.of(piece)
        events = np.diff(order.starts)
        codes = np.flatnonzero(events)
        seq = piece.seq[order.rows]
        starts = order.starts[codes]
        ends = order.starts[codes + 1]
        calls = order.rows[client_rows(piece)[order.rows]]
        return cls(
            tuple(piece.processes[code] for code in codes),
            events[codes],
            seq[starts],
            seq[ends - 1],
            np.add.reduceat(seq * seq, starts) if len(piece) else seq,
            order.in_file_order and not len(order.repeated(piece)),
            int(np.count_nonzero(piece.process[1:] != piece.process[:-1])),
            client_overlap(piece, calls[:-1], calls[1:]),
        )

    def later_by(self, offsets: Int64) -> Census:
        """The census of the same piece if each process's `seq` is higher by an offset.

        It must have no gaps.
        """
        checksum = self.checksum + offsets * self.events * (self.first + self.last + offsets)
        return replace(
            self, first=self.first + offsets, last=self.last + offsets, checksum=checksum
        )


def client_overlap(trace: Trace, earlier: Int64, later: Int64) -> dict[str, int]:
    """By clock, how far a call began before its client's previous one ended, at most.

    It is negative if none did.

    earlier, later: pairs of rows that follow each other among the clients' rows, if they have the
        same process.
    """
    begins = (trace.kind[later] == Kind.INVOKE) & (trace.process[earlier] == trace.process[later])
    pairs = np.flatnonzero(begins & (trace.kind[earlier] != Kind.INFO))
    earlier = earlier[pairs]
    later = later[pairs]
    overlap = {}
    still_open = 0 if (trace.kind[earlier] == Kind.INVOKE).any() else NO_OVERLAP
    for name in CLOCKS[:-1]:
        clock = trace.get(name)
        if clock is not None and clock.texts is None:
            ahead = (clock.values[earlier] - clock.values[later])[
                clock.has(earlier) & clock.has(later)
            ]
            overlap[name] = int(ahead.max(initial=still_open))
    return overlap | {"": still_open}


@immutable
class Piece:
    """What is kept of a piece when it has been read for the first time.

    sample: has the metadata of the piece.
    dropped_repeats: whether rows were dropped because they repeat others.
    """

    census: Census
    sample: Trace
    dropped_repeats: bool

    @classmethod
    def of(cls, piece: Trace) -> Piece:
        """Counts a piece and takes its sample."""
        dropped = bool(piece.accounts) and piece.accounts[-1].used > len(piece)
        sample = replace(sample_of(piece, PIECE_SAMPLE), inferred=untriable(piece.inferred))
        return cls(Census.of(piece), sample, dropped)


def untriable(inferred: Iterable[str]) -> tuple[str, ...]:
    """The statements, with guesses whose other readings cannot be tried.

    A verdict that one may change is unknown.
    """
    return tuple(phrase.frozen() if isinstance(phrase, Guess) else phrase for phrase in inferred)


def count_on(pieces: Sequence[Piece]) -> tuple[list[Piece], list[Int64]]:
    """Continues a `seq` that was counted from 0 in each piece.

    Also returns the offsets, like `Census.events`.
    """
    seen = Counter[str]()
    counted = []
    all_offsets = []
    for piece in pieces:
        census = piece.census
        sample = piece.sample
        offsets = np.array([seen[name] for name in census.processes], np.int64)
        sample = replace(sample, seq=sample.seq + by_row(sample, census.processes, offsets))
        seen.update(dict(zip(census.processes, census.events.tolist(), strict=True)))
        counted.append(replace(piece, census=census.later_by(offsets), sample=sample))
        all_offsets.append(offsets)
    return counted, all_offsets


def by_row(trace: Trace, processes: Sequence[str], numbers: Int64) -> Int64:
    """Gives each row the number of its process."""
    table = np.zeros(len(trace.processes), np.int64)
    table[[trace.process_code(name) for name in processes]] = numbers
    return table[trace.process]


def sample_of_log(pieces: Sequence[Piece]) -> tuple[Trace, dict[str, int]]:
    """Returns the sample of a log, with the last piece's metadata, and the `client_overlap` of the
    log.

    Each piece's sample has the first and last row of every process, so it shows what happens
    between the pieces.
    """
    sample = stack(
        [
            with_columns(piece.sample, **{PIECE: Column(np.full(len(piece.sample), number))})
            for number, piece in enumerate(pieces)
        ]
    )
    number = sample.columns[PIECE]
    assert isinstance(number, Column)
    sample = without_columns(sample, [PIECE])

    def across_pieces(rows: Int64) -> tuple[Int64, Int64]:
        rows = rows[order_by(sample.process[rows])]
        earlier = rows[:-1]
        later = rows[1:]
        crosses = (sample.process[earlier] == sample.process[later]) & number.differs(
            earlier, later
        )
        return earlier[crosses], later[crosses]

    overlaps = [piece.census.overlap for piece in pieces]
    overlaps.append(client_overlap(sample, *across_pieces(np.flatnonzero(client_rows(sample)))))
    guesses = _guess_repeats(sample, *across_pieces(np.arange(len(sample))))
    return replace(sample_of(sample, RUN_SAMPLE), inferred=(*sample.inferred, *guesses)), largest(
        overlaps
    )


def largest(overlaps: Sequence[Mapping[str, int]]) -> dict[str, int]:
    """The largest overlap by each clock."""
    return {
        name: max(one.get(name, NO_OVERLAP) for one in overlaps)
        for some in overlaps
        for name in some
    }


def _guess_repeats(sample: Trace, earlier: Int64, later: Int64) -> list[Guess]:
    """A line that was shipped twice goes unnoticed if the two are in different pieces."""
    if sample.numbered or sample.run.repeats == "keep":  # A repeated `seq` shows in the census.
        return []
    suspects = equal_rows(without_columns(sample, [WEIGHT]), (earlier, later))[1]
    time = sample.get("time_ns")
    if time is not None:
        goes_back = (
            time.has(earlier) & time.has(later) & (time.values[later] < time.values[earlier])
        )
        suspects = np.append(suspects, later[goes_back])
    return [
        guess_separate_events(f"{sample.place(int(row))} may repeat an earlier line")
        for row in suspects[:1]
    ]


def with_metadata_of_all(
    sample: Trace, pieces: Sequence[Trace], source: str, earlier: SetAsides
) -> Trace:
    """Adds up the metadata of the pieces of a table.

    earlier: what was skipped before the table was written, which every piece repeats.
    """
    first = pieces[0]
    known = len(earlier.first)
    own = (
        SetAsides(
            dict(Counter(piece.set_aside.counts) - Counter(earlier.counts)),
            piece.set_aside.first[known:],
        )
        for piece in pieces
    )
    accounts = [piece.accounts[-1] for piece in pieces]
    shapes: dict[str, Shape] = {}
    for shape in (shape for account in accounts for shape in account.shapes):
        before = shapes.get(shape.example)
        shapes[shape.example] = (
            replace(before, count=before.count + shape.count) if before else shape
        )
    total, used = (
        sum(getattr(account, name) for account in accounts) for name in ("total", "used")
    )
    return replace(
        sample,
        run=first.run,
        complete=all(piece.complete for piece in pieces),
        set_aside=reduce(add, own, earlier),
        accounts=(
            *first.accounts[:-1],
            Account(source, "parquet", "row", total, used, 0, tuple(shapes.values())),
        ),
        inferred=tuple(
            dict.fromkeys(
                [*(phrase for piece in pieces for phrase in piece.inferred), *sample.inferred]
            )
        ),
    )
