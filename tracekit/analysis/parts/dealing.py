"""Cuts by a column.

One round of tasks deals the rows out to buckets, and another judges a few buckets at a time.

Every task may be repeated, and only the places of rows go back to the client.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from tracekit.analysis.parts.cut import (
    LATER,
    SHARED,
    UNREAD,
    ByColumn,
    Cut,
    Labels,
    all_columns,
    all_rows,
)
from tracekit.analysis.parts.judging import Findings, Job, collect_garbage, findings_of, judge
from tracekit.analysis.parts.large_run import Source
from tracekit.analysis.parts.rows import LOST, as_part, without_columns
from tracekit.analysis.parts.scratch import Block, Scratch
from tracekit.base.arrays import Int64
from tracekit.base.statements import Statement
from tracekit.execution import Execution
from tracekit.trace.trace import Outline, Trace


@dataclass
class Deal:
    """Where rows have gone.

    Attributes
    ----------
    buckets: by number, including `SHARED` and `LATER`.
    doubts, excuses: see `Labels`.
    """

    buckets: dict[int, list[Block]] = field(default_factory=dict)
    doubts: tuple[Statement, ...] = ()
    excuses: tuple[Statement, ...] = ()

    def add(self, other: Deal) -> None:
        """Adds the rows of later pieces."""
        for bucket, blocks in other.buckets.items():
            self.buckets.setdefault(bucket, []).extend(blocks)
        self.doubts = self.doubts or other.doubts
        self.excuses = self.excuses or other.excuses

    @property
    def blocks(self) -> list[Block]:
        """The blocks of all buckets."""
        return [block for blocks in self.buckets.values() for block in blocks]


def rows_in(blocks: Sequence[Block]) -> int:
    """The number of rows in some blocks."""
    return sum(block.rows for block in blocks)


def deal_source(source: Source, outline: Outline, cut: Cut, buckets: int, scratch: Scratch) -> Deal:
    """A task: deals out the pieces of a source."""
    deal = Deal()
    for piece in source.pieces(outline, cut.columns(outline.sample)):
        labels = (
            cut.label(piece, False)
            if isinstance(cut, ByColumn)
            else Labels(np.zeros(len(piece), np.int64))
        )
        deal.add(
            deal_out(
                piece,
                replace(labels, values=np.where(cut.rows(piece), labels.values, UNREAD)),
                buckets,
                scratch,
            )
        )
    return deal


def deal_later(
    blocks: Sequence[Block], outline: Outline, cut: ByColumn, buckets: int, scratch: Scratch
) -> Deal:
    """A task: deals out the rows whose labels depend on other pieces."""
    rows = scratch.read(blocks, outline.sample)
    labels = cut.label(as_part(rows, outline), True)
    assert not (labels.values == LATER).any(), "no row can wait any longer"
    return deal_out(rows, labels, buckets, scratch)


def deal_out(rows: Trace, labels: Labels, buckets: int, scratch: Scratch) -> Deal:
    """Writes rows to one file, with a block for each bucket."""
    read = np.flatnonzero(labels.values != UNREAD)
    label: Int64 = labels.values if len(read) == len(rows) else labels.values[read]
    slot = (np.where(label < 0, label, label % buckets) - LATER).astype(
        np.uint16 if buckets < 65_000 else np.int64
    )
    blocks = (
        scratch.write(
            rows.select(read[np.argsort(slot, kind="stable")]), np.cumsum([0, *np.bincount(slot)])
        )
        if len(read)
        else []
    )
    dealt = {number: [block] for number, block in enumerate(blocks, LATER) if block.rows}
    return Deal(dealt, labels.doubts, labels.excuses)


def pack_buckets(deal: Deal, rows: int) -> list[list[Block]]:
    """Returns the blocks of each part.

    Buckets are put together until they have about this many rows of their own.
    """
    buckets = sorted(
        (blocks for number, blocks in deal.buckets.items() if number >= 0), key=rows_in
    )
    parts: list[list[Block]] = [[]]
    size = 0
    for blocks in buckets:
        if size and size + rows_in(blocks) > rows:
            parts.append([])
            size = 0
        parts[-1] += blocks
        size += rows_in(blocks)
    return [blocks for own in parts if (blocks := own + deal.buckets.get(SHARED, []))]


def judge_blocks(blocks: Sequence[Block], cut: Cut, names: Sequence[str], job: Job) -> Findings:
    """A task: judges the part that consists of these blocks."""
    try:
        part = load_part(blocks, cut, job)
        return findings_of(part, judge(Execution(part, job.options), job, names), names, cut, job)
    finally:
        collect_garbage(rows_in(blocks))


def load_part(blocks: Sequence[Block], cut: Cut, job: Job) -> Trace:
    """Reads a part."""
    assert job.scratch is not None, "rows were dealt out to it"
    return part_of(job.scratch.read(blocks, job.outline.sample), cut, job)


def part_of(rows: Trace, cut: Cut, job: Job) -> Trace:
    """Makes rows a part.

    A process whose `seq` has a gap after its last row here is declared to end early.
    """
    if cut.rows is all_rows and cut.columns is all_columns:  # It is the run itself.
        return without_columns(rows, [LOST])
    if job.outline.missing and (lost := rows.get(LOST)) is not None:
        seen = np.zeros(len(rows.processes), np.int64)
        np.maximum.at(seen, rows.process, lost.values)
        early = (
            name
            for name, events in job.outline.missing.items()
            if seen[rows.process_code(name)] < events
        )
        ends = {name: {**rows.run.coverage.get(name, {}), "end": False} for name in early}
        rows = replace(rows, run=replace(rows.run, coverage={**rows.run.coverage, **ends}))
    return as_part(rows, replace(job.outline, by_column=isinstance(cut, ByColumn)), cut.closes_gaps)
