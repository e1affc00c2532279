"""What is counted in each chunk of a log, and what follows from that for the log as a whole."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, replace

import numpy as np

from tracekit.analysis.parts.rows import stack, with_columns
from tracekit.analysis.parts.sample import CLOCKS, sample_of
from tracekit.base.arrays import Int64, concat, order_by
from tracekit.base.immutable import immutable
from tracekit.history.operations import client_rows
from tracekit.order.program import ProgramOrder
from tracekit.trace.columns import Column
from tracekit.trace.damage.repetitions import equal_rows, guess_separate_events
from tracekit.trace.provenance.accounts import Account, Shape
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.schema import Kind
from tracekit.trace.trace import WEIGHT, SetAsides, Trace, without_columns

CHUNK = "tracekit.chunk"
"""The column that says which chunk a row of a sample is from."""
# How many evenly spread rows are taken from a chunk, and kept of a run.
CHUNK_SAMPLE = 256
RUN_SAMPLE = 8192
NO_OVERLAP = -(2**62)


@immutable
class ChunkStats:
    """The events of a chunk by process. Each array has an entry for each of `processes`.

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

    _: KW_ONLY
    processes: tuple[str, ...]
    events: Int64
    first: Int64
    last: Int64
    checksum: Int64
    in_order: bool
    turns: int
    overlap: Mapping[str, int]

    @classmethod
    def of(cls, chunk: Trace) -> ChunkStats:
        """Counts a chunk. O(n)."""
        order = ProgramOrder.of(chunk)
        events = np.diff(order.starts)
        codes = np.flatnonzero(events)
        seq = chunk.seq[order.rows]
        starts = order.starts[codes]
        ends = order.starts[codes + 1]
        calls = order.rows[client_rows(chunk)[order.rows]]
        sum_of_squares = np.add.reduceat(seq * seq, starts) if len(chunk) else seq
        is_in_order = order.in_file_order and not len(order.repeated(chunk))
        process_switches = int(np.count_nonzero(chunk.process[1:] != chunk.process[:-1]))
        return cls(
            processes=tuple(chunk.processes[code] for code in codes),
            events=events[codes],
            first=seq[starts],
            last=seq[ends - 1],
            checksum=sum_of_squares,
            in_order=is_in_order,
            turns=process_switches,
            overlap=client_overlap(chunk, calls[:-1], calls[1:]),
        )

    def later_by(self, offsets: Int64) -> ChunkStats:
        """The stats of the same chunk if each process's `seq` is higher by an offset.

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
            ahead = clock.array[earlier] - clock.array[later]
            is_timed = clock.has(earlier) & clock.has(later)
            overlap[name] = int(ahead[is_timed].max(initial=still_open))
    return overlap | {"": still_open}


@immutable
class ChunkSummary:
    """What is kept of a chunk when it has been read for the first time.

    sample: has the metadata of the chunk.
    dropped_repeats: whether rows were dropped because they repeat others.
    """

    stats: ChunkStats
    sample: Trace
    dropped_repeats: bool

    @classmethod
    def of(cls, chunk: Trace) -> ChunkSummary:
        """Counts a chunk and takes its sample."""
        dropped = bool(chunk.accounts) and chunk.accounts[-1].used > len(chunk)
        sample = replace(sample_of(chunk, CHUNK_SAMPLE), inferred=untriable(chunk.inferred))
        return cls(ChunkStats.of(chunk), sample, dropped)


def untriable(inferred: Iterable[str]) -> tuple[str, ...]:
    """The statements, with guesses whose other readings cannot be tried.

    A verdict that one may change is unknown.
    """
    return tuple(phrase.untriable() if isinstance(phrase, Guess) else phrase for phrase in inferred)


def count_on(summaries: Sequence[ChunkSummary]) -> tuple[list[ChunkSummary], list[Int64]]:
    """Continues a `seq` that was counted from 0 in each chunk.

    Also returns the offsets, like `ChunkStats.events`.
    """
    seen = Counter[str]()
    counted = []
    all_offsets = []
    for summary in summaries:
        stats = summary.stats
        sample = summary.sample
        offsets = np.array([seen[name] for name in stats.processes], np.int64)
        sample = replace(sample, seq=sample.seq + by_row(sample, stats.processes, offsets))
        seen.update(dict(zip(stats.processes, stats.events.tolist(), strict=True)))
        counted.append(replace(summary, stats=stats.later_by(offsets), sample=sample))
        all_offsets.append(offsets)
    return counted, all_offsets


def by_row(trace: Trace, processes: Sequence[str], numbers: Int64) -> Int64:
    """Gives each row the number of its process."""
    table = np.zeros(len(trace.processes), np.int64)
    table[[trace.process_code(name) for name in processes]] = numbers
    return table[trace.process]


def sample_of_log(summaries: Sequence[ChunkSummary]) -> tuple[Trace, dict[str, int]]:
    """Returns a log's sample, with the last chunk's metadata, and the log's `client_overlap`.

    Each chunk's sample has the first and last row of every process, so it shows what happens
    between the chunks.
    """
    sample = stack(
        [
            with_columns(summary.sample, **{CHUNK: Column(np.full(len(summary.sample), number))})
            for number, summary in enumerate(summaries)
        ]
    )
    number = sample.columns[CHUNK]
    assert isinstance(number, Column)
    sample = without_columns(sample, [CHUNK])

    def across_chunks(rows: Int64) -> tuple[Int64, Int64]:
        rows = rows[order_by(sample.process[rows])]
        earlier = rows[:-1]
        later = rows[1:]
        is_same_process = sample.process[earlier] == sample.process[later]
        crosses = is_same_process & number.differs(earlier, later)
        return earlier[crosses], later[crosses]

    overlaps = [summary.stats.overlap for summary in summaries]
    overlaps.append(client_overlap(sample, *across_chunks(np.flatnonzero(client_rows(sample)))))
    guesses = _guess_repeats(sample, *across_chunks(np.arange(len(sample))))
    thinned = replace(sample_of(sample, RUN_SAMPLE), inferred=(*sample.inferred, *guesses))
    return thinned, largest(overlaps)


def largest(overlaps: Sequence[Mapping[str, int]]) -> dict[str, int]:
    """The largest overlap by each clock."""
    return {
        name: max(one.get(name, NO_OVERLAP) for one in overlaps)
        for some in overlaps
        for name in some
    }


def _guess_repeats(sample: Trace, earlier: Int64, later: Int64) -> list[Guess]:
    """A line that was shipped twice goes unnoticed if the two are in different chunks."""
    if sample.numbered or sample.run.repeats == "keep":  # A repeated `seq` shows in the stats.
        return []
    suspects = equal_rows(without_columns(sample, [WEIGHT]), (earlier, later))[1]
    time = sample.get("time_ns")
    if time is not None:
        goes_back = time.has(earlier) & time.has(later) & (time.array[later] < time.array[earlier])
        suspects = concat(suspects, later[goes_back])
    return [
        guess_separate_events(f"{sample.place(int(row))} may repeat an earlier line")
        for row in suspects[:1]
    ]


def with_metadata_of_all(
    sample: Trace, chunks: Sequence[Trace], source: str, earlier: SetAsides
) -> Trace:
    """Adds up the metadata of the chunks of a table.

    earlier: what was skipped before the table was written, which every chunk repeats.
    """
    first = chunks[0]
    set_aside = earlier
    for chunk in chunks:
        own_counts = Counter(chunk.set_aside.counts) - Counter(earlier.counts)
        own_examples = chunk.set_aside.first[len(earlier.first) :]
        set_aside = set_aside + SetAsides(dict(own_counts), own_examples)
    accounts = [chunk.accounts[-1] for chunk in chunks]
    shapes: dict[str, Shape] = {}
    for shape in (shape for account in accounts for shape in account.shapes):
        before = shapes.get(shape.example)
        shapes[shape.example] = (
            replace(before, count=before.count + shape.count) if before else shape
        )

    total = sum(account.total for account in accounts)
    used = sum(account.used for account in accounts)
    of_table = Account(
        source=source,
        reader="parquet",
        unit="row",
        total=total,
        used=used,
        ignored=0,
        shapes=tuple(shapes.values()),
    )
    inferred = [phrase for chunk in chunks for phrase in chunk.inferred]
    return replace(
        sample,
        run=first.run,
        complete=all(chunk.complete for chunk in chunks),
        set_aside=set_aside,
        accounts=(*first.accounts[:-1], of_table),
        inferred=tuple(dict.fromkeys([*inferred, *sample.inferred])),
    )
