"""Scans a Jepsen history into one column per key.

The maps are EDN or JSON, one per line or in a list.

Values stay text until the end, because only the complete history shows whether they are
transactions or the pairs of jepsen.independent.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from tracekit.base import exact_json
from tracekit.base.arrays import Int8, Int64, concat
from tracekit.base.threads import MIN_SLICE, parallel_map, parallel_stream
from tracekit.history.canonical import json_text
from tracekit.inputs.open.pieces import Piece, Text
from tracekit.inputs.parse.json.columns import BYTES_PER_STEP, JsonColumn, Part, Source, narrow
from tracekit.kernels.edn.maps import (
    GOOD,
    KNOWN,
    MAPS,
    MAX_KEYS,
    NO_MAP,
    OFFSET,
    OPEN,
    TOO_MANY,
    UNUSUAL,
)
from tracekit.kernels.engine import kernels
from tracekit.trace.columns import Column
lazy from tracekit.inputs.parse import edn  # Most histories never need the complete parser.
lazy from tracekit.inputs.parse.json.records import escape_lone_surrogates

OPERATIONS = 1 << 15
"""The maximum number of operations in a batch. With more, the C library would get fresh pages from
the system for each piece."""
LOOK_BACK = 1000
"""The end of a piece is looked for among this many lines."""

NAMED = ("process", "type", "f")
MEANINGFUL = (*NAMED, "key", "index", "time")
"""Other keys, such as an exception, may hold whatever Clojure prints. If that is not EDN, it is
kept as a string."""

REASONS = {
    UNUSUAL: "a key that is not a string",
    NO_MAP: "not an operation (a map)",
    3: "the operation is not closed, or its brackets do not match",
    4: "a key without a value",
    5: "duplicate key",
    TOO_MANY: f"the history has more than {MAX_KEYS} different keys",
}
_JSON_MAP = re.compile(
    rb'\{\s*(?:\}|"[^"\\]*(?:\\.[^"\\]*)*"\s*:\s*(?:["\[{\-0-9]|true|false|null))'
)
TYPE = re.compile(rb':type\s+:(?:invoke|ok|fail|info)\b|"type"\s*:\s*"(?:invoke|ok|fail|info)"')
_ONE_LINE = re.compile(rb"[ \t]{0,4}(?:#[\w./-]+ ?)?\{.*\},?\s*")


class _Batch(NamedTuple):
    """Consecutive maps of one piece.

    Attributes
    ----------
    spans: shape (n, 2): the byte range of each map in the piece.
    firsts, lasts: its first and last line in the piece, from 0.
    parts: by key, as it is written, the converted values.
    values, sizes: the text of each map's `value` followed by one more byte, and how long that is,
        or 0.
    """

    spans: NDArray[Any]
    status: Int8
    firsts: NDArray[Any]
    lasts: NDArray[Any]
    parts: dict[str, Part]
    values: Any
    sizes: NDArray[Any]


class _Scanned(NamedTuple):
    """The maps of one piece.

    keys: as they are written, in order of appearance.
    open: see `Maps`.
    """

    piece: Piece
    batches: list[_Batch]
    keys: list[str]
    open: int

    def count(self, *statuses: int) -> int:
        return sum(
            int(np.count_nonzero(batch.status == status))
            for batch in self.batches
            for status in statuses
        )


class Maps:
    """The maps in a text, one per row.

    Attributes
    ----------
    status: shape (n,): 0, or the key in `REASONS` that says why the map is unreadable.
    lines, last_lines: shape (n,): the lines on which each map starts and ends.
    bad: the rows with an unreadable value, each with the reason.
    columns: by key, without its colon or quotes, except for `value`.
    names: the values of the keys in `NAMED` as plain strings. All are absent if no map has the key.
    source, values: a text of nothing but those values, and their byte ranges in it, shape (n, 2),
        or -1. They stay unparsed, because only the whole history shows what they mean.
    open: how many brackets around the maps are never closed, without those that start a line such
        as ``[INFO] ready``.
    """

    def __init__(
        self, text: Text, pieces: Iterable[_Scanned], source: Callable[[bytearray], Source]
    ) -> None:
        self.whole_text = text
        self.open = 0
        self.bad: dict[int, str] = {}
        names: dict[str, str] = {}
        self._spans: list[tuple[int, int, NDArray[Any]]] = []
        batches: list[tuple[int, _Batch]] = []
        values = bytearray()
        offset = 0
        for piece, own, keys, opened in pieces:
            for key in keys:
                if key not in names and len(names) < MAX_KEYS:
                    names[key] = _name(key, list(names.values()))
            for batch in own:
                for key in batch.parts.keys() - names.keys():
                    batch.status[batch.parts[key].kind != 0] = TOO_MANY
                values += memoryview(batch.values)
                batches.append((piece.line, batch._replace(values=None)))
                self._spans.append((piece.number, offset, batch.spans))
            self.open = self.open + opened
            offset += len(piece.data)

        self.source = source(values)
        self.status = np.concatenate([batch.status for _, batch in batches])
        self.lines = _shifted([(line, batch.firsts) for line, batch in batches])
        is_long = any(not np.array_equal(batch.firsts, batch.lasts) for _, batch in batches)
        if is_long:
            self.last_lines = _shifted([(line, batch.lasts) for line, batch in batches])
        else:
            self.last_lines = self.lines

        self.values = _ranges(np.concatenate([batch.sizes for _, batch in batches]))
        self.columns: dict[str, JsonColumn] = {}
        for key, name in names.items():
            if any(key in batch.parts for _, batch in batches):
                parts = [b.parts.get(key) or Part.absent(len(b.status)) for _, b in batches]
                self.columns[name] = JsonColumn(parts).report(self._note)

        self.has_values = self.columns.pop("value", None) is not None
        nothing = JsonColumn([Part.absent(len(self.status))])
        named = self.each(JsonColumn.names, [self.columns.get(key, nothing) for key in NAMED])
        self.names = dict(zip(NAMED, named, strict=True))

    def _note(self, row: int, reason: str) -> None:
        self.bad.setdefault(row, reason)

    def each(
        self, build: Callable[[JsonColumn], Column], columns: list[JsonColumn]
    ) -> list[Column]:
        """Builds columns, side by side if they are long."""
        if len(self.status) >= MIN_SLICE:
            return parallel_map(build, columns)
        return list(map(build, columns))

    def spans(self) -> Int64:
        """Returns the byte range of each map in the whole text, shape (n, 2)."""
        return _shifted([(offset, spans) for _, offset, spans in self._spans])

    def texts(self, rows: Int64) -> list[str]:
        """Returns the source text of some maps, in one pass over the file.

        rows: ascending.
        """
        wanted: dict[int, list[list[int]]] = {}
        for number, _, spans in self._spans:
            own = rows[rows < len(spans)]
            rows = rows[rows >= len(spans)] - len(spans)
            if len(own):
                wanted.setdefault(number, []).extend(spans[own].tolist())
        pieces = self.whole_text.again(wanted)
        return [
            piece.data[slice(*span)].decode("utf-8", "replace")
            for piece in pieces
            for span in wanted[piece.number]
        ]


def _shifted(parts: Sequence[tuple[int, NDArray[Any]]]) -> Int64:
    """Concatenates arrays, and adds a number to each."""
    joined = np.concatenate([numbers for _, numbers in parts], dtype=np.int64)
    start = 0
    for shift, numbers in parts:
        joined[start : start + len(numbers)] += shift
        start += len(numbers)
    return joined


def _ranges(sizes: NDArray[Any]) -> Int64:
    """Returns the byte ranges of values that follow each other, each with one more byte."""
    spans = np.empty((len(sizes), 2), np.int64)
    spans[:, 1] = sizes
    np.cumsum(spans[:, 1], out=spans[:, 1])
    np.subtract(spans[:, 1], sizes, out=spans[:, 0])
    spans[:, 1] -= 1
    spans[np.flatnonzero(sizes == 0)] = -1
    return spans


def with_plain_spaces(data: bytes) -> bytes:
    """Replaces the no-break spaces that text gets when it is copied from a web page."""
    return data.replace("\u00a0".encode(), b" ") if b"\xa0" in data else data


def is_json(data: bytes) -> bool:
    """Whether the first map is JSON as opposed to EDN."""
    start = data.find(b"{")
    return start >= 0 and _JSON_MAP.match(data, start, start + 4096) is not None


def scan(text: Text, *, as_json: bool | None = None) -> Maps:
    """Scans all maps, piece by piece.

    as_json: by default, the first map decides.
    """
    pieces = text.pieces(_between_operations, is_document=True)
    first = next(pieces)
    as_json = is_json(with_plain_spaces(first.data)) if as_json is None else as_json
    work = text.size // BYTES_PER_STEP
    source = partial(_source, as_json=as_json, work=work)

    def scan_piece(piece: Piece) -> _Scanned:
        scanned = _scan_piece(piece.with_data(with_plain_spaces(piece.data)), source)
        if scanned.piece is not piece:
            text.keep(scanned.piece)
        return scanned

    def in_order() -> Iterator[_Scanned]:
        """A piece names its keys by itself.

        If an earlier one has another spelling of a key, it is scanned again.
        """
        keys: list[str] = []
        for scanned in parallel_stream(scan_piece, chain([first], pieces)):
            keys = list(dict.fromkeys([*keys, *scanned.keys]))
            agrees = _names(scanned.keys).items() <= _names(keys).items()
            yield (
                scanned if agrees else _scan_lines(scanned.piece, source(scanned.piece.data), keys)
            )
            del keys[MAX_KEYS:]

    return Maps(text, in_order(), source)


def _source(data: bytes | bytearray, as_json: bool, work: int) -> Source:
    return Source(data, int(as_json), work, _canonical_json if as_json else canonical_edn)


def _between_operations(data: bytes) -> int:
    """Returns an offset between two lines that are each a whole operation, or 0.

    No map continues across such an offset.

    A discard of anything but a map may cover such lines, so a piece that has one does not end.
    """
    if b"#" in data and re.search(rb"#_(?! *\{)", data):
        return 0
    end = data.rfind(b"\n") + 1
    follows = False
    for _ in range(LOOK_BACK):
        start = data.rfind(b"\n", 0, max(end - 1, 0)) + 1
        is_whole = bool(_ONE_LINE.fullmatch(data, start, end) and TYPE.search(data, start, end))
        if is_whole and follows:
            return end
        end = start
        follows = is_whole
    return 0


def after_last_operation(data: bytes) -> int:
    """Like `_between_operations`, but need not wait for a line after one that is not indented."""
    end = data.rfind(b"\n") + 1
    last = data[data.rfind(b"\n", 0, max(end - 1, 0)) + 1 : end]
    has_discards = b"#" in data and b"#_" in data  # One byte is found fastest.
    if last.startswith((b"{", b"#")) and is_operation(last) and not has_discards:
        return end
    return _between_operations(data)


def is_operation(line: bytes) -> bool:
    """Whether a line is one whole operation."""
    is_balanced = all(
        line.count(opening) == line.count(closing) for opening, closing in (b"{}", b"[]")
    )
    return is_balanced and bool(_ONE_LINE.fullmatch(line) and TYPE.search(line))


def _scan_piece(piece: Piece, source: Callable[[bytes], Source]) -> _Scanned:
    """Scans a piece.

    The maps that the kernel cannot split are rewritten in a plain form and scanned again.
    """
    scanned = _scan_lines(piece, source(piece.data))
    for written in (_to_plain_form, _to_error):
        if source(b"").json or not scanned.count(UNUSUAL):
            break
        piece = piece.with_data(_rewrite_unusual(scanned, written))
        scanned = _scan_lines(piece, source(piece.data))
    return scanned


def _scan_lines(piece: Piece, source: Source, earlier: Sequence[str] = ()) -> _Scanned:
    """Scans one map per line.

    If some map does not end on its line, tries across lines and keeps the better result.
    """
    scanned = _scan(piece, source, earlier, one_line=True)
    if any((batch.status > NO_MAP).any() for batch in scanned.batches):
        across = _scan(piece, source, earlier, one_line=False)
        scanned = across if across.count(GOOD, UNUSUAL) > scanned.count(GOOD, UNUSUAL) else scanned
    return scanned


def _scan(piece: Piece, source: Source, earlier: Sequence[str], one_line: bool) -> _Scanned:
    """earlier: the keys that are named before those of this piece."""
    data = piece.data
    ends = concat(piece.feeds, len(piece.data))
    stack = source.stack
    keys = np.zeros((MAX_KEYS + 1, 5), np.int64)
    state = np.zeros(7, np.int64)
    rows = min(OPERATIONS, len(ends) + len(data) // 1000)
    table = np.empty((5, rows), np.int64)
    spans = np.empty((MAX_KEYS, rows, 2), np.int64)
    numbers = np.empty((MAX_KEYS, rows), np.int64)
    batches: list[_Batch] = []
    while not batches or state[OFFSET] < len(data):
        used = kernels("edn.maps", source.work).scan(
            data,
            source.words,
            ends,
            source.json,
            int(one_line),
            stack,
            keys,
            table,
            spans,
            numbers,
            state,
        )
        written = [source.text(*span) for span in keys[: state[KNOWN], :2].tolist()]
        names = _names([*earlier, *written])
        own = {key: names[key] for key in written}
        found = (output[:, : state[MAPS]] for output in (table, spans, numbers))
        batches.append(_batch(source, own, used, *found))
    return _Scanned(
        piece, batches, written, int(state[OPEN]) - _brackets_of_other_output(data, batches)
    )


def _batch(
    source: Source, names: dict[str, str], used: int, table: Int64, spans: Int64, numbers: Int64
) -> _Batch:
    """Converts what the kernel has found.

    names: by key, in its order.
    used: as bits, the keys that some map has.
    """
    parts = {}
    values = b""
    sizes = np.zeros(table.shape[1], np.int8)
    for position, (key, name) in enumerate(names.items()):
        if not used >> position & 1:
            continue
        if name == "value":
            own = spans[position]
            own[:, 1] += own[:, 0] >= 0  # An ellipsis is recognized by what follows it.
            parts[key] = Part.absent(len(own))
            sizes = narrow(own[:, 1] - own[:, 0])
            values = source.gather(own).buffers()[2]
        else:
            is_remark = name not in MEANINGFUL and not source.json
            parts[key] = Part.of_atoms(source, spans[position], numbers[position], is_remark)

    status = table[2].astype(np.int8)
    return _Batch(
        spans=narrow(table[:2]).T,
        status=status,
        firsts=narrow(table[3]),
        lasts=narrow(table[4]),
        parts=parts,
        values=values,
        sizes=sizes,
    )


def _brackets_of_other_output(data: bytes, batches: list[_Batch]) -> int:
    """Counts the brackets that only seem to open the list.

    They start a line such as ``[INFO] ready``.
    """
    opened = 0
    for start, end in _spans_of(batches, NO_MAP):
        before = data[data.rfind(b"\n", 0, start) + 1 : start]
        opened += before.strip() in (b"[", b"(") and b"{" not in data[start:end]
    return opened


def _spans_of(batches: list[_Batch], status: int) -> Iterator[list[int]]:
    return chain.from_iterable(batch.spans[batch.status == status].tolist() for batch in batches)


def _names(keys: Iterable[str]) -> dict[str, str]:
    """Names keys in the order of their first appearance."""
    names: dict[str, str] = {}
    for key in dict.fromkeys(keys):
        names[key] = _name(key, list(names.values()))
    return names


def _name(key: str, known: list[str]) -> str:
    """Strips a key's colon or quotes. If another spelling already has that name, adds a prefix."""
    name = key[1:]
    if key.startswith('"'):
        try:
            name = str(json.loads(key))
        except ValueError:
            name = key[1:-1]
    while name in known:
        name = f"jepsen.{name}"
    return name


def _rewrite_unusual(scanned: _Scanned, written: Callable[[str], str]) -> bytes:
    """Rewrites the maps that the kernel cannot split, keeping their line numbers.

    These are maps with discards or unusual keys.
    """
    data = scanned.piece.data
    parts = []
    end = 0
    for start, stop in _spans_of(scanned.batches, UNUSUAL):
        text = data[start:stop].decode("utf-8", "replace")
        parts += [data[end:start], written(text).encode(), b"\n" * text.count("\n")]
        end = stop
    return b"".join([*parts, data[end:]])


def _to_plain_form(text: str) -> str:
    try:
        return edn.plain_map(edn.parse(text))
    except edn.EdnError as error:
        return _to_error(text, str(error).replace("\\", "/"))


def _to_error(text: str, reason: str = "the map cannot be read") -> str:
    """Replaces a map that cannot be rewritten, such as one with a zero byte in a keyword.

    If it was an operation, what is left must not look harmless.
    """
    return f'"{reason} (it has a :type)"' if ":type" in text else f'"{reason}"'


def canonical_edn(text: str, *, exact: bool = False) -> str | None:
    """Converts one EDN form to canonical JSON, or None for nil. Raises EdnError."""
    form = edn.parse(text)
    return None if form is None else edn.to_json(form, exact=exact)


def _canonical_json(text: str, *, exact: bool = False) -> str | None:
    form = json.loads(
        escape_lone_surrogates(text),
        object_pairs_hook=_object,
        parse_constant=str,
        parse_float=exact_json.parse_fraction,
    )
    write = exact_json.dumps if exact else json_text
    return None if form is None else write(form)


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    plain = dict(pairs)
    if len(plain) != len(pairs):
        raise ValueError("duplicate key in an object")
    return plain
