"""Logs that are read with a mapping, in chunks."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, concat, isin, unique
from tracekit.base.statements import Assumed
from tracekit.inputs.chunked.adapter import Adapter, Reading, doubt
from tracekit.inputs.chunked.context import first_and_last
from tracekit.inputs.chunked.raw import RawChunk
from tracekit.inputs.chunked.totals import SO_FAR
from tracekit.inputs.open.text import HEAD
from tracekit.inputs.parse.lines import after_last_line, slices
from tracekit.inputs.read.accounts.ledger import sample
from tracekit.inputs.read.accounts.leftovers import MAX_MODELS, mask
from tracekit.inputs.read.chunk_scope import ChunkScope, not_in_chunks
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.events.building import OP_NAME
from tracekit.inputs.read.mappings.events.channels import SENDER
from tracekit.inputs.read.mappings.reader import read_with
from tracekit.inputs.read.mappings.rows.csv_table import header_of
from tracekit.inputs.read.tables.csv_rows import between_rows
from tracekit.inputs.read.tables.header import Header
from tracekit.trace.columns import Column, numbers_of
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, event_lines

MAX_LOOKAHEAD = 1 << 18
MAX_SHAPE = 500
"""A line's shape is that of this many bytes."""
# How many names of finished operations, and of open ones, keep their numbers.
RECENT_OPS = 1000
MAX_OPEN_OPS = 100_000


class Mapped(Adapter):
    """The logs of one mapping. Raises TracekitError TK114 if it needs a whole log."""

    processes = 1000

    def __init__(self, mapping: MappingFile, at: str) -> None:
        self.mapping = mapping
        self.kind = mapping.layout.kind
        self.is_table = self.kind == "csv"
        targets = self._targets()
        self.has_intervals = bool(targets & {"start", "duration"})
        self.computes_ends = targets >= {"start", "duration"} and "end" not in targets
        if obstacle := self._obstacle():
            raise not_in_chunks(at, f"{mapping.title} {obstacle}")

    def _targets(self) -> set[str]:
        """Returns the columns that a line with a whole call gives."""
        return {source.target for source in self.mapping.operation}

    def _obstacle(self) -> str | None:
        mapping = self.mapping
        sources = mapping.sources
        targets = {source.target for source in sources}
        event_targets = {source.target for table in mapping.events for source in table}
        line_feed = "\n".encode(mapping.layout.encoding or "ascii")  # perhaps after a BOM

        finds_servers = mapping.servers is not None
        has_transactions = any(source.target == "transaction" for source in mapping.operation)
        carries_state = any(source.carry and "." in source.target for source in sources)
        has_op_and_table = self.has_intervals and "op" in event_targets
        obstacles = {
            "reads spans, which may be in any order": self.kind == "spans",
            "needs the whole log to find out which server wrote each line": finds_servers,
            "groups statements into transactions": has_transactions,
            "counts equal values (`per`)": any(source.per for source in sources),
            "collects the messages in the channels of a snapshot": {"name", SENDER} <= targets,
            "carries a state forward, which depends on later lines": carries_state,
            "has both an `op` and an [operation] table": has_op_and_table,
            "has an encoding with wide characters": line_feed[-2:] not in (b"\n", b"\xbf\n"),
        }
        return next((obstacle for obstacle, applies in obstacles.items() if applies), None)

    def chunk_end(self, data: bytes, context: bytes) -> int:
        """Splits a table outside quotes."""
        header = header_of(context or data, self.mapping.layout) if self.is_table else None
        if header is None:
            return after_last_line(data)
        delimiter = header.delimiter if header.delimiter.isascii() else ","
        return between_rows(Header(0, delimiter, []))(data)

    def lookahead(self, size: int) -> int:
        """A call's computed end is moved if its process's next call seems to start before it."""
        is_needed = self.computes_ends and self.mapping.sequential is not False and size >= HEAD
        return min(size // 4, MAX_LOOKAHEAD) if is_needed else 0

    def is_inert(self, line: bytes) -> bool:
        """Lines of text stand alone."""
        return self.kind == "text" or super().is_inert(line)

    def read(self, file: Path, raw: RawChunk, scope: ChunkScope) -> Reading:
        """Also keeps a line of each shape, to compare with the lines that are not understood."""
        trace = self._apply(file, raw, scope)
        lines = event_lines(trace)
        scope.keep += _of_each_shape(raw, lines[lines < scope.own.stop], scope).tolist()
        scope.keep = [line for line in scope.keep if self.is_record(raw.bytes_of(line))]
        guesses = [_guess_column(name, self.mapping) for name in dict.fromkeys(scope.missing)]
        ends = scope.memory.get("ends", {})
        earlier = np.flatnonzero(lines < scope.own.start)
        if ends and any(
            ends.get(name, time) != time for name, time in _last_times(trace, earlier).items()
        ):
            evidence = (
                "a call at the end of a piece overlaps its process's next call, "
                "but only within the rounding of its times"
            )
            guesses.append(doubt(evidence, "the two calls follow each other", reverses=(PASS,)))
        if self.has_intervals:
            made_up = {"op", "time_ns"}
        elif OP_NAME in trace:
            made_up = {"op"}
        else:
            made_up = set()
        return Reading(
            replace(trace, inferred=(*trace.inferred, *guesses)), lines, frozenset(made_up)
        )

    def _apply(self, file: Path, raw: RawChunk, scope: ChunkScope) -> Trace:
        return read_with(file, self.mapping, scope=scope)

    def number(self, chunk: Trace, reading: Reading, scope: ChunkScope) -> Trace:
        """Continues the numbers of operations."""
        columns = dict(chunk.columns)
        op = chunk.get("op")
        names = chunk.get(OP_NAME)
        if names is not None:
            del columns[OP_NAME]
            columns["op"] = _number_names(names, chunk, scope)
        elif (
            self.has_intervals
            and op is not None
            and op.filled.any()
            and (all_ops := reading.trace.get("op"))
        ):
            earlier = all_ops.array[all_ops.filled & (reading.lines < scope.own.start)]
            numbers = op.array + (scope.memory.get("next_op", 0) - int(earlier.max(initial=-1)) - 1)
            columns["op"] = Column(numbers, op.mask)
            scope.memory["next_op"] = int(numbers[op.filled].max()) + 1
        return replace(chunk, columns=columns)

    def remember(self, reading: Reading, scope: ChunkScope, context: Int64) -> None:
        """Notes how the lines' times were moved, and when each recent process's last call ended."""
        shifts = np.zeros(len(context), np.int64)
        if scope.shifts is not None:
            lines, moves = scope.shifts
            shifts = moves[np.minimum(np.searchsorted(lines, context), len(lines) - 1)]
        scope.memory["shifts"] = shifts.tolist()
        if self.has_intervals:
            rows = np.flatnonzero(reading.lines < scope.own.stop)
            lasts = rows[first_and_last(reading.trace.process[rows])[1]]
            scope.memory["ends"] = _last_times(
                reading.trace, lasts[isin(reading.lines[lasts], context)]
            )


def _of_each_shape(raw: RawChunk, lines: Int64, scope: ChunkScope) -> Int64:
    """Returns a line of each shape among the earlier lines and a sample of the new ones."""
    lines = unique(concat(lines[lines < scope.own.start], sample(lines[lines >= scope.own.start])))
    written = slices(raw.text, raw.starts).view(pa.large_binary()).take(lines - 1).to_pylist()
    shapes = mask(pa.array([text[:MAX_SHAPE].decode("latin-1") for text in written], pa.string()))
    return lines[first_and_last(shapes.codes)[0][:MAX_MODELS]]


def _guess_column(name: str, mapping: MappingFile) -> Guess:
    declare = f"in {mapping.title}, write optional = true where `{name}` is used"
    other = Alternative(
        "its name is misspelled",
        "no line has had it so far",
        f"in {mapping.title}, correct `{name}`",
    )
    return Guess(
        Assumed.READER,
        f"the column `{name}` appears later in the log",
        "assumed",
        declare,
        [other],
        **{SO_FAR: True},
    )


def _last_times(trace: Trace, rows: Int64) -> dict[str, int]:
    """Returns the time of each process's last event among some rows."""
    time = trace.get("time_ns")
    if time is None:
        return {}
    names = (trace.processes[code] for code in trace.process[rows].tolist())
    return dict(zip(names, np.where(time.filled, time.array, 0)[rows].tolist(), strict=True))


def _number_names(names: Column, chunk: Trace, scope: ChunkScope) -> Column:
    """Numbers the names of operations in order of appearance.

    One that returns long after its end gets a new number.
    """
    assert names.texts is not None, "names are text"
    memory = scope.memory
    texts = names.texts
    known = memory.get("ops", {})  # by name, the number and how many calls are open

    # Look up this chunk's names. The position -1 of an unknown name selects the extra last row.
    known_names = pa.array(list(known), pa.string())
    positions = numbers_of(pc.index_in(texts, value_set=known_names).fill_null(-1))
    numbers, open_calls = np.array([*known.values(), (-1, 0)], np.int64)[positions].T

    codes = names.array[names.filled]
    firsts, lasts = first_and_last(codes)
    by_first_use = codes[firsts]
    new = by_first_use[numbers[by_first_use] < 0]
    next_number = memory.get("next_op", 0)
    numbers[new] = next_number + np.arange(len(new))
    memory["next_op"] = next_number + len(new)

    # An invocation opens a call, and a completion closes one.
    changes = chunk.is_kind(Kind.INVOKE).astype(np.int64)
    changes -= chunk.is_kind(Kind.OK, Kind.FAIL, Kind.INFO)
    np.add.at(open_calls, codes, changes[names.filled])

    # This chunk's names move to the end of `known`, so that it stays in order of last use.
    by_last_use = codes[lasts]
    moved = set(positions[by_last_use].tolist())
    known = {
        name: state for position, (name, state) in enumerate(known.items()) if position not in moved
    }
    is_recent = np.arange(len(by_last_use)) >= len(by_last_use) - RECENT_OPS
    kept = by_last_use[(open_calls[by_last_use] > 0) | is_recent]
    states = np.stack([numbers, open_calls.clip(0)], axis=1)[kept]
    known |= zip(texts.take(kept).to_pylist(), states.tolist(), strict=True)

    # Only the open operations and the most recent ones are remembered.
    first_recent = len(known) - RECENT_OPS
    entries = []
    for position, (name, state) in enumerate(known.items()):
        _, still_open = state
        if still_open or position >= first_recent:
            entries.append((name, state))
    if len(entries) > MAX_OPEN_OPS:
        scope.doubts.append(f"more than {MAX_OPEN_OPS:,} operations are open at once")
    memory["ops"] = dict(entries[-MAX_OPEN_OPS:])
    return Column(concat(numbers, 0)[names.array], names.mask)
