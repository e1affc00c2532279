"""The recorder's logs: JSON Lines with the schema's column names, one event per line.

See docs/reference/recording.md.

The file needs no footer, and a last line that was only partly written is skipped. A line with
``tracekit.version`` holds the run's declarations. ``{"tracekit.complete": true}`` says that nothing
before it is missing.
"""

import json
import re
from bisect import bisect_right
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.nesting import MAX_DEPTH, TOO_DEEP, too_deep
from tracekit.base.threads import parallel_map, parallel_stream
from tracekit.errors import TracekitError
from tracekit.history.canonical import value_columns
from tracekit.inputs.open.pieces import Piece, Text
from tracekit.inputs.open.text import HEAD, first_line, head_of, read_text
from tracekit.inputs.parse.columns import collector_paused, constant
from tracekit.inputs.parse.json import cells as json_cells
from tracekit.inputs.parse.json.columns import BYTES_PER_STEP
from tracekit.inputs.parse.json.records import (
    REPEATED_KEY,
    parse_lines,
    parse_object,
    repeated_keys,
)
from tracekit.inputs.parse.lines import first_lines, split_lines
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues, Rejects
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.native.json_clocks import Clocks, build_columns
from tracekit.inputs.read.formats.native.json_lines import (
    COMPLETE,
    Events,
    ParsedLines,
    is_header,
    split_events,
)
from tracekit.inputs.read.formats.native.json_values import (
    JSON,
    KEY,
    TRANSACTION,
    Objects,
    Values,
    Want,
    quote,
)
from tracekit.inputs.read.formats.native.log_metadata import Metadata, NativeLog
from tracekit.inputs.read.formats.native.quoted_values import (
    UNQUOTED,
    doubt_strings,
    unquote_values,
)
from tracekit.inputs.read.tables.dialect import BROKEN_JSON
from tracekit.trace.building.assemble import assemble
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.schema import FIELD, KINDS, REQUIRED, Type
from tracekit.trace.trace import TORN, Trace, without_columns
from tracekit.trace.values.long_integers import digit_columns, may_be_rounded
from tracekit.vocabulary import domain_fields, find_field
lazy from tracekit.inputs.parse.json.documents import one_per_line, split_documents

NAME = "tracekit-jsonl"
EXAMPLE = '{"process":"n1","kind":"send","message":"n1:0","lamport":1,"vclock":{"n1":1}}'
BATCH = 1 << 11
"""Lines parsed at once. A batch that fits the processor's cache takes half the time."""
MAX_FIELDS = 1000
"""The maximum number of distinct fields in a file. Further ones are skipped, unless tracekit knows
them."""
MIN_BULK = 1 << 16
"""From this size on, a chunk of a long log is parsed in bulk, since the kernels have to be
loaded only once."""
HEADER = re.compile(rb'\s*\{\s*"tracekit\.')

DOCUMENT = re.compile(rb'\s*(?:\[\s*\{\s*"|\{\s*\n\s*"|\x1e\{)')
"""Matches the start of JSON that is not one object per line: an array, indented objects, or RFC
7464's records."""

ARRAY = re.compile(rb"\s*\[\s*(?=\{)")

NOT_JSON = "the line is not a JSON object"

TYPES: dict[str, Want] = {"value": JSON, "key": KEY, "txn": TRANSACTION}
"""Columns that differ between JSON and Parquet: in JSON, values appear directly instead of as
encoded strings."""


Field = Values | Objects | Clocks
Converted = dict[str, tuple[Want, Any]]
"""By field, the type that its values were expected to have, and what its `convert` has returned."""


def can_read(path: Path, head: bytes) -> bool:
    """Whether the first JSON object is a header or an event of the schema."""
    if array := ARRAY.match(head):
        with suppress(ValueError, RecursionError):
            first, _ = json.JSONDecoder().raw_decode(head[array.end() :].decode("utf-8", "replace"))
            return "seq" in first and _is_event(first)
    for line in first_lines(head, 20):
        row = parse_object(line)
        if row is not None:
            return is_header(row) or _is_event(row)
    return False


def _is_event(row: dict[str, Any]) -> bool:
    has_process = isinstance(row.get("process"), (str | int) if "seq" in row else str)
    return has_process and str(row.get("kind")).lower() in KINDS


def read(path: Path) -> list[Trace]:
    """Reads the file as one log. O(bytes).

    `source` and `line` are added, unless the file declares its columns. Unless it declares its
    processes in ``tracekit.processes``, a process that is mentioned but has no events counts as not
    recorded.

    Raises
    ------
    TracekitError: TK201 if no line is an event, TK106 if nothing names the components of list
        clocks, TK107 or TK108 for bad metadata, TK207 if the vector clocks are too large.
    """
    return [read_chunk(path, ChunkScope()).whole()]


def read_chunk(path: Path, scope: ChunkScope) -> NativeLog:
    """Reads a file that holds some lines of a log. Raises TracekitError like `read`."""
    log = _FileReader(path, scope)
    with collector_paused():
        log.parse()
    if not log.count and not log.metadata.sections:
        raise wrong_format(
            path, NAME, first_line(next(log.text.again([0])).data), f"events such as  {EXAMPLE}"
        )
    return log.trace()


def _open(path: Path, scope: ChunkScope) -> tuple[Text, Ledger]:
    """Returns a text with one record on each line, and its ledger."""
    text = Text(path, is_partial=scope.is_chunked)
    records = None
    if DOCUMENT.match(head_of(path)):
        records = split_documents(*split_lines(read_text(path)), REQUIRED, str(path))
        if records:
            scope.require_whole("JSON that is not one object per line", "write one object per line")
            text = Text(path, one_per_line(records[1]))
    ledger = Ledger(path.name, NAME, text, scope=scope)
    if records:
        ledger.in_records(*records)
    return text, ledger


class _FileReader:
    """The state of reading one file."""

    def __init__(self, path: Path, scope: ChunkScope) -> None:
        self.path = path
        self.text, self.rejects = _open(path, scope)
        self.memory = scope.memory
        self.is_whole = not scope.is_chunked
        self.metadata = Metadata(str(path), self.rejects)
        self.count = 0
        self.lines: list[Int64] = []  # For each batch, the lines of its events,
        self.starts: list[int] = []  # and how many events come before it.
        self.fields: dict[str, Field] = {}
        self.wants: dict[str, Want] = {}
        self.torn: tuple[int, bytes] | None = None
        self.last: dict[str, Any] = {}

    def parse(self) -> None:
        """Reads every line as an event or as metadata, or skips it."""
        pieces = self.text.pieces()
        first = next(pieces)
        dotted = {key.decode() for key in re.findall(rb'"([a-z_]+\.[a-z_]+)":', first.data[:HEAD])}
        guarded = {*FIELD, *filter(find_field, dotted)}
        split = partial(
            _split, guarded=guarded, size=self._size(), declared=self._first_declarations(first)
        )
        for piece, events, converted in parallel_stream(split, chain([first], pieces)):
            if events is None:
                self._parse_line_by_line(piece, guarded)
            else:
                self._separate_events(events.others)
                self._add_in_bulk(events, converted)
        self._classify_bad_line(None)
        self.memory["bytes"] = self.memory.get("bytes", 0) + self.text.size
        self.rejects.use([*self.metadata.headers, *self.metadata.ends])

    def _size(self) -> int:
        """Returns the bytes that decide whether to parse in bulk."""
        earlier: int = self.memory.get("bytes", 0) if self.text.size >= MIN_BULK else 0
        return max(self.text.size, min(earlier, json_cells.BULK_FROM))

    def _first_declarations(self, piece: Piece) -> Mapping[str, Want]:
        """Returns the types in the first line, so that pieces can be converted out of turn."""
        metadata = Metadata(str(self.path), Rejects(""))
        line = piece.data[: piece.data.find(b"\n") + 1]
        row = parse_object(line) if self._size() >= json_cells.BULK_FROM else None
        if row is not None and is_header(row):
            with suppress(TracekitError):  # It is raised again when the line is read.
                metadata.begin({"tracekit.columns": row.get("tracekit.columns")}, 1)
        return metadata.columns

    def _parse_line_by_line(self, piece: Piece, guarded: set[str]) -> None:
        ambiguous = {
            row + piece.line: key for row, key in repeated_keys(piece.texts(), guarded).items()
        }
        texts = piece.data.split(b"\n")[: piece.lines]
        for start in range(0, len(texts), BATCH):
            rows: list[Any] = parse_lines(texts[start : start + BATCH])
            numbers = list(range(piece.line + start, piece.line + start + len(rows)))
            lines = ParsedLines(numbers, texts[start : start + BATCH], rows, ambiguous)
            rows, numbers = self._separate_events(lines)
            names = dict.fromkeys(name for keys in dict.fromkeys(map(tuple, rows)) for name in keys)
            self._add(np.array(numbers, np.int64), names, partial(_values_of, rows), {})

    def _add_in_bulk(self, events: Events, converted: Converted) -> None:
        self._add(
            events.numbers, events.fields, lambda name: events.fields[name].parsed(), converted
        )

    def _separate_events(self, lines: ParsedLines) -> tuple[list[dict[str, Any]], list[int]]:
        """Returns the events and their line numbers, and handles metadata and bad lines."""
        events: list[dict[str, Any]] = []
        numbers: list[int] = []
        for number, line, row in zip(lines.numbers, lines.texts, lines.rows, strict=True):
            if row is None and not line.strip():
                continue
            if (is_header(row) if type(row) is dict else HEADER.match(line)) and too_deep(
                line.decode()
            ):
                raise TracekitError(
                    "TK107",
                    "the metadata is nested too deeply",
                    at=f"{self.path}, line {number}",
                    want=f"at most {MAX_DEPTH} levels",
                )
            if type(row) is not dict:
                self._classify_bad_line({})
                self.torn = number, line
                continue
            self._classify_bad_line(row)
            if number in lines.ambiguous:
                self.rejects.add(
                    number, REPEATED_KEY.format(lines.ambiguous[number]), line.decode()
                )
            elif COMPLETE in row and len(row) == 1:
                self.metadata.end(row[COMPLETE], number)
            elif is_header(row):
                self.metadata.begin(row, number)
            else:
                self.metadata.event()
                events.append(row)
                numbers.append(number)
                self.last = row
        return events, numbers

    def _classify_bad_line(self, following: dict[str, Any] | None) -> None:
        """Decides whether the last bad line was torn, which means that it hides no event.

        It was if the file ends in it (`following` is None), if a crash or a restart follows it, or
        if the next event continues the sequence numbers of the previous one.
        """
        if self.torn is None:
            return
        number, line = self.torn
        self.torn = None
        # It may be whole.
        if line.lstrip().startswith(b"{") and too_deep(text := line.decode("utf-8", "replace")):
            self.rejects.add(number, TOO_DEEP, text)
            return
        if following is None:
            torn = not self.text.ends_with_feed
        else:
            torn = following.get("kind") in ("crash", "restart")
        torn = torn or (following is not None and _continues(self.last, following))
        self.rejects.doubt([] if torn else [number])
        self.rejects.add(number, TORN if torn else NOT_JSON, line.decode("utf-8", "replace"))

    def _add(
        self,
        numbers: Int64,
        names: Iterable[str],
        values: Callable[[str], list[Any]],
        converted: Converted,
    ) -> None:
        """Adds a batch of events, given their lines and fields.

        values: parses a field that is not converted.
        """
        done = self.count
        self.count = self.count + len(numbers)
        self.lines.append(numbers)
        self.starts.append(done)
        for name in names:
            field = self.fields.get(name) or self._field(name, done)
            want, batch = converted.get(name, (None, None))
            if field is None:
                self._skip_extra_field(name, values(name), numbers)
            elif batch is not None and _same_type(want, self.wants[name]):
                field.extend(batch)
            else:
                field.add(values(name))
        for field in self.fields.values():
            field.skip(self.count - field.count)

    def _field(self, name: str, done: int) -> Field | None:
        """Creates the column for a new field, or returns None if there are too many."""
        if len(self.fields) >= MAX_FIELDS and name not in FIELD and name not in domain_fields():
            return None

        def bad(row: int, value: Any) -> None:
            batch = bisect_right(self.starts, row) - 1
            self.rejects.add(
                int(self.lines[batch][row - self.starts[batch]]),
                f"{name} is not a valid {shown}",
                quote(value),
                name,
            )

        want = self.wants[name] = _want(name, self.metadata.columns)
        if isinstance(want, str):
            shown = want
        elif want:
            shown = "list of micro-operations"
        else:
            shown = "value"

        shown = "vector clock" if name in VECTORS else shown
        field = self.fields[name] = _collector(name, want, bad)
        field.skip(done)
        return field

    def _skip_extra_field(self, name: str, values: list[Any], numbers: Int64) -> None:
        for value, number in zip(values, numbers.tolist(), strict=True):
            if value is not None:
                self.rejects.add(
                    number, f"more than {MAX_FIELDS} different fields", quote(value), name
                )

    def trace(self) -> NativeLog:
        """Builds the trace."""
        metadata = self.metadata
        at = str(self.path)
        names = list(dict.fromkeys((*metadata.columns, "process", "kind", *self.fields)))
        clocks = {
            name: field
            for name in VECTORS
            if isinstance(field := self.fields.pop(name, None), Clocks)
        }
        names = [name for name in names if name not in clocks]
        built = (parallel_map if self.text.size >= json_cells.BULK_FROM else map)(
            self._columns, names
        )
        columns = {
            name: column
            for of_field in built
            for name, column in of_field.items()
            if name in metadata.columns or name in ("process", "kind") or column.filled.any()
        }
        processes, vectors = build_columns(clocks, metadata.processes, columns["process"], at)
        columns |= vectors
        inferred = metadata.inferred
        # Only a copy of a table has clocks that are lists, and no header that names them.
        is_copy = "vclock" in vectors and not processes
        unquoted = {} if metadata.sections else unquote_values(columns, is_copy=is_copy)
        if unquoted and is_copy:
            columns |= unquoted
            inferred += (UNQUOTED,)
        if "value" in columns and "value" not in metadata.columns:
            columns |= value_columns(columns["value"])
        if metadata.typed:
            # The declared columns come first.
            declared = [name for name in metadata.columns if name in columns]
            columns = {name: columns[name] for name in [*declared, *columns]}

        lines = np.concatenate([np.empty(0, np.int64), *self.lines])
        del clocks, vectors, self.lines[:]
        self.text.release()
        added = self._locations(columns, lines)
        trace = assemble(
            columns | added,
            at=at,
            processes=processes,
            run=metadata.run,
            path=at,
            complete=metadata.complete,
            inferred=inferred,
            find_field=find_field,
            is_part=not self.is_whole,
        )
        trace = self.rejects.close(trace, Clues(suspect=BROKEN_JSON, by_words=True), rows=lines)
        if unquoted and not is_copy and self.is_whole:
            trace = doubt_strings(trace, unquoted)
        if metadata.typed:
            trace = without_columns(trace, added)
        return NativeLog(trace, metadata, lines, has_own_lines=not added, is_closed=metadata.closed)

    def _columns(self, name: str) -> dict[str, AnyColumn]:
        """Builds the column of a field and any that has its digits, and lets go of its batches."""
        field = self.fields.pop(name, None)
        if field is None:
            field = _collector("", self.metadata.columns.get(name, Type.TEXT), _ignore)
            field.skip(self.count)
        assert not isinstance(field, Clocks), "clocks need their components"
        column = field.column()
        if isinstance(field, Values) and field.want is None and may_be_rounded(column):
            return {name: column, **digit_columns(name, field.as_json())}
        return {name: column}

    def _locations(self, columns: dict[str, AnyColumn], lines: Int64) -> dict[str, AnyColumn]:
        """Returns `source` and `line` columns, unless the events have their own."""
        if "source" in columns or "line" in columns:
            return {}
        return {
            "source": constant(self.path.name, len(lines)),
            "line": Column(self.rejects.line_of(lines)),
        }


def _split(
    piece: Piece, guarded: set[str], size: int, declared: Mapping[str, Want]
) -> tuple[Piece, Events | None, Converted]:
    """Does the work on a piece that does not depend on the pieces before it.

    size: that of the file.
    """
    events = (
        split_events(piece, guarded, size // BYTES_PER_STEP)
        if size >= json_cells.BULK_FROM
        else None
    )
    converted: Converted = {}
    for name, cells in events.fields.items() if events else ():
        want = _want(name, declared)
        converted[name] = want, _collector(name, want, _ignore).convert(cells)
    return piece, events, converted


def _values_of(rows: list[dict[str, Any]], name: str) -> list[Any]:
    return [row.get(name) for row in rows]


def _collector(name: str, want: Want, bad: Callable[[int, Any], object]) -> Field:
    if name in VECTORS:
        return Clocks(bad)
    if isinstance(want, dict):
        return Objects(want, bad)
    field = find_field(name)
    is_ballot = field is not None and field.is_ballot
    return Values(want, bad, is_time=name.endswith("_ns"), is_ballot=is_ballot)


def _ignore(row: int, value: Any) -> None:
    """Does nothing, for collectors that are given no bad values."""


def _want(name: str, declared: Mapping[str, Want]) -> Want:
    return declared.get(name) or TYPES.get(name) or _type(name)


def _same_type(one: Want, other: Want) -> bool:
    """Whether two types are the same.

    The order of members matters, since a micro-operation may be a list.
    """
    if isinstance(one, dict) and isinstance(other, dict):
        return list(one.items()) == list(other.items())
    return one == other


def _type(name: str) -> str | None:
    field = find_field(name)
    if field is None or field.type in (Type.VECTOR, Type.TRANSACTION):
        return None
    return field.type.value


def _continues(last: dict[str, Any], following: dict[str, Any]) -> bool:
    place = last.get("seq")
    same = last.get("process") == following.get("process")
    return same and isinstance(place, int) and following.get("seq") == place + 1


FORMAT = Format(
    name=NAME,
    summary="tracekit's own JSON Lines, as written by the Recorder",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
