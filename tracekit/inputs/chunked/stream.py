"""Turns one log's raw chunks into chunks, and carries over what each needs from earlier ones."""

import json
import sys
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, concat, isin, max_by_group, unique
from tracekit.base.locations import parse_error_place
from tracekit.errors import TracekitError
from tracekit.inputs.assemble.ordering import doubt_chunk
from tracekit.inputs.chunked.adapter import Adapter, Reading, doubt
from tracekit.inputs.chunked.context import digests, examples, has_fixed_type
from tracekit.inputs.chunked.raw import Line, RawChunk
from tracekit.inputs.chunked.totals import Totals
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.trace.building.assemble import file_order
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.damage.repetitions import without_repetitions
from tracekit.trace.join import has_line_order
from tracekit.trace.provenance.guesses import ANY_FIELD, Guess
from tracekit.trace.schema import FIELD
from tracekit.trace.trace import SetAsides, Trace
lazy from tracekit.history.numerals import settle_numerals

MAX_EXAMPLE = 1 << 14
"""A longer line is repeated only if it has to be."""


class Stream:
    """The state of reading one log, apart from its bytes.

    Attributes
    ----------
    path: what the reader calls the log, even after a rotation, since a mapping may take a process
        from the name.
    context: the earlier lines that precede the next raw chunk. digests: of their events.
    is_start: whether they are all the lines so far.
    counts: by process, the events so far. rows: those of all processes, including repeated ones.
    """

    def __init__(self, path: Path, adapter: Adapter, checkpoint: Mapping[str, Any]) -> None:
        self.path = path
        self.adapter = adapter
        self.context = [Line(*line) for line in checkpoint.get("context", ())]
        self.digests: dict[str, str] = checkpoint.get("digests", {})
        self.is_start: bool = checkpoint.get("is_start", True)
        self.counts: dict[str, int] = dict(checkpoint.get("counts", {}))
        self.rows: int = checkpoint.get("rows", 0)
        self.ended: bool = checkpoint.get("ended", False)
        self.memory: dict[str, Any] = checkpoint.get("memory", {})
        self.totals = Totals(checkpoint.get("totals", {}))

    def checkpoint(self) -> dict[str, Any]:
        """Returns what the constructor takes."""
        names = ("context", "digests", "is_start", "counts", "rows", "ended", "memory")
        return {name: getattr(self, name) for name in names} | {"totals": self.totals.checkpoint()}

    def read(
        self, raw: RawChunk, lines: int, at: str, *, is_last: bool, may_wait: bool
    ) -> Trace | None:
        """Returns the chunk for the first `lines` new lines of a raw chunk.

        It returns None if it must wait for more.
        """
        first = len(self.context) + 1
        own = range(first, sys.maxsize if is_last else first + lines)
        memory = json.loads(json.dumps(self.memory))  # a copy, as a checkpoint would restore it
        scope = ChunkScope(at, True, own, self.is_start, is_last, memory)
        try:
            reading = self.adapter.read(MemoryPath.of_file(self.path, raw.text), raw, scope)
        except TracekitError as error:
            name, line = parse_error_place(error.at)
            if line and name in (str(self.path), raw.name):
                error.at = f"{name.replace(str(self.path), at)}, line {raw.place_of(line)[1]}"
            if error.found and error.found.startswith(f"{raw.name}:"):
                place, gap, text = error.found.partition("  ")
                error.found = raw.relocate_text(place) + gap + text
            raise

        if reading.is_provisional and may_wait:
            return None
        if has_line_order(reading.trace):
            reading = reading._replace(made_up=reading.made_up | {"index"})
        context = self._next_context(reading, raw, scope)
        if not len(context) and may_wait:
            return None

        chunk = self._chunk(reading, raw, scope)
        self.adapter.remember(reading, scope, context)
        self.context = [raw.line(line) for line in context.tolist()]
        self.digests = digests(reading.trace, _rows_of(reading, context), reading.made_up)
        self.is_start = self.is_start and len(context) == first - 1 + lines
        self.memory = scope.memory
        self.ended = reading.ended
        return replace(chunk, path=at)

    def _chunk(self, reading: Reading, raw: RawChunk, scope: ChunkScope) -> Trace:
        trace = reading.trace
        chunk = self.adapter.number(
            _select(trace, np.flatnonzero(scope.owns(reading.lines))), reading, scope
        )
        chunk = replace(
            chunk,
            set_aside=_of_new_lines(chunk.set_aside, raw, scope),
            columns=_loosely_typed(chunk),
        )
        chunk = self._count(raw.relocate(chunk, has_own_lines=reading.has_own_lines))
        chunk = replace(chunk, inferred=(*chunk.inferred, *self._doubts(reading, raw, scope)))
        earlier = set(reading.lines[reading.lines < scope.own.start].tolist())
        used = {
            raw.relocate_text(s.place)
            for s in trace.accounts[0].shapes
            if raw.line_at(s.place) in earlier
        }
        return reading.finish(self.totals.add(chunk, used))

    def _count(self, chunk: Trace) -> Trace:
        """Drops the lines that were shipped twice, and continues the reader's `seq` and `index`."""
        counts_lines = has_line_order(chunk)
        if not chunk.numbered:
            chunk = replace(chunk, seq=file_order(chunk.process, len(chunk.processes)))
        once = without_repetitions(chunk)
        rows = np.arange(len(chunk)) if once.kept is None else once.kept
        columns = dict(once.columns)
        seq = once.seq
        if counts_lines:
            columns["index"] = Column(sum(self.counts.values()) + np.arange(len(once)))
        before = np.array([self.counts.get(name, 0) for name in chunk.processes], np.int64)
        if not chunk.numbered:
            seq = seq + before[once.process]
        if self.rows and len(once) < len(chunk):  # Recorded numbers must not start again from 0.
            seq = chunk.seq[rows] if chunk.numbered else seq
            if "index" in chunk and not counts_lines:
                columns["index"] = chunk.columns["index"].take(rows)

        totals = before + np.bincount(once.process, minlength=len(before))
        self.counts |= zip(chunk.processes, totals.tolist(), strict=True)
        kept = rows + self.rows
        self.rows = self.rows + len(chunk)
        return replace(once, seq=seq, columns=columns, kept=kept)

    def _changed_columns(self, reading: Reading, earlier: Int64) -> list[str]:
        """Returns the columns in which the earlier events differ from when they were first read."""
        again = digests(reading.trace, earlier, reading.made_up)
        changed = [
            name for name in {**self.digests, **again} if self.digests.get(name) != again.get(name)
        ]
        if {"value", "txn"}.isdisjoint(changed):
            return changed
        # A checkpoint that tracekit 0.1.0 saved has the digests of canonical numbers.
        again = digests(settle_numerals(reading.trace, are_numbers=True), earlier, reading.made_up)
        return [name for name in changed if self.digests.get(name) != again.get(name)]

    def _doubts(self, reading: Reading, raw: RawChunk, scope: ChunkScope) -> Iterable[Guess]:
        """Yields a guess for each sign that the whole log would be read differently."""
        place = f"{raw.file}:{scope.own.start + raw.shift}"
        earlier = _rows_of(reading, np.arange(1, scope.own.start))
        changed = self._changed_columns(reading, earlier)
        for name in ["kind"] if "kind" in changed else changed:
            yield _doubt_column(name, place)

        if _are_interleaved(reading, scope):
            evidence = f"events from {place} on belong before events of earlier lines"
            yield doubt(evidence, "their order matters")

        if self.adapter.is_table and not scope.is_whole:
            # The context has no rows of several lines to compare such a line with.
            for shape in reading.trace.accounts[0].shapes:
                line = raw.line_at(shape.place)
                if line and not shape.fields and not self.adapter.is_record(raw.bytes_of(line)):
                    evidence = f"{raw.relocate_text(shape.place)} has an unmatched quotation mark"
                    yield doubt(evidence, "that line is the rest of a row")

        yield from doubt_chunk(reading.trace, MemoryPath.of_file(self.path, raw.text))
        for evidence in scope.doubts:
            yield doubt(evidence, "that matters")

    def _next_context(self, reading: Reading, raw: RawChunk, scope: ChunkScope) -> Int64:
        """Returns the lines of a raw chunk that the next one repeats, in ascending order."""
        adapter = self.adapter
        end = scope.own.stop

        # Examples of the events, as far as their lines can be read alone
        rows = np.flatnonzero(reading.lines < end)
        example_rows = rows[examples(_select(reading.trace, rows), adapter.processes)]
        example_lines = unique(reading.lines[example_rows]).tolist()
        records = [line for line in example_lines if adapter.is_record(raw.bytes_of(line))]
        if len(rows) and not records and not scope.keep:
            return np.empty(0, np.int64)

        # Examples of the lines that were not understood
        shapes = reading.trace.accounts[0].shapes
        others = (raw.line_at(shape.place) for shape in shapes if ANY_FIELD not in shape.fields)
        inert = [line for line in others if 0 < line < end and adapter.is_inert(raw.bytes_of(line))]

        short = [line for line in records + inert if len(raw.bytes_of(line)) <= MAX_EXAMPLE]
        chosen = unique(np.array([*short, *records[-1:], *scope.keep], np.int64))
        for _ in scope.needs:  # A line that is needed may need another.
            for lines, needed in scope.needs:
                chosen = unique(concat(chosen, needed[isin(lines, chosen)]))
        return chosen[chosen < end]


def _doubt_column(name: str, place: str) -> Guess:
    evidence = f"the lines from {place} on change how earlier lines are read"
    if name == "kind":
        reading = "those lines are different events"
    else:
        reading = f"those lines have a different `{name}`"
    concerns_all = name in FIELD or name.startswith("tracekit.")
    return doubt(evidence, reading, [ANY_FIELD if concerns_all else name])


def _rows_of(reading: Reading, lines: Int64) -> Int64:
    """Returns the events of some lines, in the order of the lines."""
    rows = np.flatnonzero(isin(reading.lines, lines))
    return rows[np.argsort(reading.lines[rows], kind="stable")]


def _are_interleaved(reading: Reading, scope: ChunkScope) -> bool:
    """Whether the reader has sorted a new event before an earlier one.

    Continuing the count would then give a wrong order.
    """
    trace = reading.trace
    earlier = np.flatnonzero(reading.lines < scope.own.start)
    new = np.flatnonzero(scope.owns(reading.lines))
    if not len(earlier) or not len(new) or earlier[-1] < new[0]:
        return False
    if has_line_order(trace):
        return True
    if trace.numbered:
        return False

    # Only the order within each process matters.
    last_earlier_row = max_by_group(trace.process[earlier], earlier, len(trace.processes), -1)
    return bool((new < last_earlier_row[trace.process[new]]).any())


def _of_new_lines(skipped: SetAsides, raw: RawChunk, scope: ChunkScope) -> SetAsides:
    """Removes what `assemble` has skipped in lines that are not new.

    The ledger has left out the rest.
    """
    counts = dict(skipped.counts)
    first = []
    for entry in skipped.first:
        line = raw.line_at(entry.place)
        if line and line not in scope.own:
            counts[entry.reason] -= 1
        else:
            first.append(entry)
    return SetAsides({reason: number for reason, number in counts.items() if number}, tuple(first))


def _loosely_typed(chunk: Trace) -> dict[str, AnyColumn]:
    """Returns the columns.

    One without values or a fixed type holds integers, which fit in with any later type.
    """
    columns = dict(chunk.columns)
    for name, column in columns.items():
        if (
            isinstance(column, Column)
            and column.texts is not None
            and not len(column.texts)
            and not has_fixed_type(name)
        ):
            columns[name] = Column(np.zeros(len(chunk), np.int64), np.zeros(len(chunk), np.bool_))
    return columns


def _select(trace: Trace, rows: Int64) -> Trace:
    """Does what `Trace.select` does and forgets the rows' numbers.

    Consecutive rows are not copied.
    """
    is_run = len(rows) and rows[-1] - rows[0] < len(rows)
    return replace(trace.select(slice(rows[0], rows[-1] + 1) if is_run else rows), kept=None)
