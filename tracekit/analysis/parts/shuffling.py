"""Splits a run into partitions.

One round of tasks shuffles the rows into buckets, and another judges a few buckets at a time.

Every task may be repeated, and only the places of rows go back to the client.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from tracekit.analysis.parts.judging import Findings, Job, collect_garbage, findings_of, judge
from tracekit.analysis.parts.large_run import Source
from tracekit.analysis.parts.rows import LOST, as_part
from tracekit.analysis.parts.scratch import Scratch, StoredChunk
from tracekit.analysis.parts.splitter import (
    LATER,
    SHARED,
    UNREAD,
    Labels,
    Partitioner,
    Splitter,
    all_columns,
    all_rows,
)
from tracekit.base.arrays import Int64, max_by_group
from tracekit.base.statements import Statement
from tracekit.execution import Execution
from tracekit.trace.trace import Outline, Trace, without_columns


@dataclass
class Shuffle:
    """Where rows have gone.

    Attributes
    ----------
    buckets: by number, including `SHARED` and `LATER`.
    doubts, excuses: see `Labels`.
    """

    buckets: dict[int, list[StoredChunk]] = field(default_factory=dict)
    doubts: tuple[Statement, ...] = ()
    excuses: tuple[Statement, ...] = ()

    def add(self, other: Shuffle) -> None:
        """Adds the rows of later chunks."""
        for bucket, chunks in other.buckets.items():
            self.buckets.setdefault(bucket, []).extend(chunks)
        self.doubts = self.doubts or other.doubts
        self.excuses = self.excuses or other.excuses

    @property
    def chunks(self) -> list[StoredChunk]:
        """The chunks of all buckets."""
        return [chunk for chunks in self.buckets.values() for chunk in chunks]


def rows_in(chunks: Sequence[StoredChunk]) -> int:
    """The number of rows in some chunks."""
    return sum(chunk.rows for chunk in chunks)


def shuffle_source(
    source: Source, outline: Outline, splitter: Splitter, buckets: int, scratch: Scratch
) -> Shuffle:
    """A task: shuffles the chunks of a source."""
    shuffle = Shuffle()
    for chunk in source.chunks(outline, splitter.columns(outline.sample)):
        if isinstance(splitter, Partitioner):
            labels = splitter.label(chunk, False)
        else:
            labels = Labels(np.zeros(len(chunk), np.int64))
        labels = replace(labels, values=np.where(splitter.rows(chunk), labels.values, UNREAD))
        shuffle.add(write_buckets(chunk, labels, buckets, scratch))
    return shuffle


def shuffle_later(
    chunks: Sequence[StoredChunk],
    outline: Outline,
    splitter: Partitioner,
    buckets: int,
    scratch: Scratch,
) -> Shuffle:
    """A task: shuffles the rows whose labels depend on other chunks."""
    rows = scratch.read(chunks, outline.sample)
    labels = splitter.label(as_part(rows, outline), True)
    assert not (labels.values == LATER).any(), "no row can wait any longer"
    return write_buckets(rows, labels, buckets, scratch)


def write_buckets(rows: Trace, labels: Labels, buckets: int, scratch: Scratch) -> Shuffle:
    """Writes rows to one file, with a chunk for each bucket."""
    read = np.flatnonzero(labels.values != UNREAD)
    if not len(read):
        return Shuffle({}, labels.doubts, labels.excuses)
    label: Int64 = labels.values if len(read) == len(rows) else labels.values[read]

    # Slots count from `LATER`, the lowest label. NumPy sorts 16-bit numbers in linear time.
    slot_type: type[np.integer] = np.uint16 if buckets < 65_000 else np.int64
    slot = (np.where(label < 0, label, label % buckets) - LATER).astype(slot_type)
    by_slot = rows.select(read[np.argsort(slot, kind="stable")])
    chunks = scratch.write(by_slot, bounds=np.cumsum([0, *np.bincount(slot)]))

    by_bucket = {number: [chunk] for number, chunk in enumerate(chunks, LATER) if chunk.rows}
    return Shuffle(by_bucket, labels.doubts, labels.excuses)


def pack_buckets(shuffle: Shuffle, rows: int) -> list[list[StoredChunk]]:
    """Returns the chunks of each part.

    Buckets are put together until they have about this many rows of their own.
    """
    buckets = sorted(
        (chunks for number, chunks in shuffle.buckets.items() if number >= 0), key=rows_in
    )
    parts: list[list[StoredChunk]] = [[]]
    size = 0
    for chunks in buckets:
        if size and size + rows_in(chunks) > rows:
            parts.append([])
            size = 0
        parts[-1] += chunks
        size += rows_in(chunks)
    return [chunks for own in parts if (chunks := own + shuffle.buckets.get(SHARED, []))]


def judge_stored(
    chunks: Sequence[StoredChunk], splitter: Splitter, names: Sequence[str], job: Job
) -> Findings:
    """A task: judges the part that consists of these chunks."""
    try:
        part = load_part(chunks, splitter, job)
        return findings_of(
            part, judge(Execution(part, job.options), job, names), names, splitter, job
        )
    finally:
        collect_garbage(rows_in(chunks))


def load_part(chunks: Sequence[StoredChunk], splitter: Splitter, job: Job) -> Trace:
    """Reads a part."""
    assert job.scratch is not None, "rows were shuffled into it"
    rows = job.scratch.read(chunks, job.outline.sample)
    outline = replace(job.outline, is_only_part=not isinstance(splitter, Partitioner))
    return part_of(rows, splitter, replace(job, outline=outline))


def part_of(rows: Trace, splitter: Splitter, job: Job) -> Trace:
    """Makes rows a part.

    A process whose `seq` has a gap after its last row here is declared to end early.
    """
    if splitter.rows is all_rows and splitter.columns is all_columns:  # It is the run itself.
        return without_columns(rows, [LOST])
    if job.outline.missing and (lost := rows.get(LOST)) is not None:
        seen = max_by_group(rows.process, lost.array, len(rows.processes), 0)
        early = (
            name
            for name, events in job.outline.missing.items()
            if seen[rows.process_code(name)] < events
        )
        ends = {name: {**rows.run.coverage.get(name, {}), "end": False} for name in early}
        rows = replace(rows, run=replace(rows.run, coverage={**rows.run.coverage, **ends}))
    return as_part(
        rows,
        replace(job.outline, by_column=isinstance(splitter, Partitioner)),
        splitter.closes_gaps,
    )
