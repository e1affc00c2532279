"""Jepsen's histories as maps in EDN or JSON: ``history.edn``, and the files of Knossos and Elle.

The maps come one per line or in a list. `index` is the recorded one if every operation has it, and
file order otherwise.
"""

import json
import re
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, concat, factorize, isin, mask_of, order_by
from tracekit.base.nesting import TOO_DEEP, too_deep
from tracekit.base.statements import Assumed
from tracekit.base.words import shorten
from tracekit.errors import TracekitError
from tracekit.inputs.open.pieces import Text
from tracekit.inputs.open.text import first_line, head_of, read_text
from tracekit.inputs.parse.columns import coded, constant
from tracekit.inputs.parse.json.columns import JsonColumn
from tracekit.inputs.parse.lines import all_lines
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.jepsen.beginning import Start, find_ellipses, with_ellipses
from tracekit.inputs.read.formats.jepsen.kafka import as_partitions
from tracekit.inputs.read.formats.jepsen.line_times import with_logger_times
from tracekit.inputs.read.formats.jepsen.operations import operation_columns
from tracekit.inputs.read.formats.jepsen.order import as_exported, real_time
from tracekit.inputs.read.formats.jepsen.pasted import (
    MAX_BYTES,
    Pasted,
    as_selection,
    find_pasted,
    has_operations,
)
from tracekit.inputs.read.formats.jepsen.scan import REASONS, TYPE, Maps, scan, with_plain_spaces
from tracekit.inputs.read.formats.jepsen.store import with_test
from tracekit.kernels.edn.maps import NO_MAP, TOO_MANY, UNCLOSED
from tracekit.trace.building.assemble import assemble, fits
from tracekit.trace.columns import AnyColumn, Column, texts_of
from tracekit.trace.damage.nil import spell_out_nil
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.schema import FIELD, Type
from tracekit.trace.trace import SetAsides, Trace
from tracekit.vocabulary import find_field
lazy from tracekit.inputs.read.formats.native.json_values import Values

NAME = "jepsen-edn"
EXAMPLE = "{:index 0, :time 1209, :type :invoke, :process 0, :f :write, :value 3}"
KINDS = ("invoke", "ok", "fail", "info")
BETWEEN = r"^(?:[\s,()\[\]]|;[^\n]*|#[A-Za-z]\w*[./][\w./-]+)*$"
"""Matches what may be between operations: brackets, comments and tags."""
CLUES = Clues(suspect=r'[:"](?:type|process|value|index|time|f|invoke|ok|fail|info)\b|\}[\s\],]*$')
MAX_GROWTH = 3
"""A file is less than this many times as long as its text in UTF-8."""
_BEFORE = re.compile(rb"(?:[\s,(\[]|;[^\n]*\n|#[\w./-]+)*\{")
_PROCESS = re.compile(rb':(?:process|value|f)\s|"process"\s*:\s*["\d-]')


def can_read(path: Path, head: bytes) -> bool:
    """Whether the text starts with operations, or has some among other text."""
    head = with_plain_spaces(head)
    if _BEFORE.match(head) and TYPE.search(head) and _PROCESS.search(head):
        return True
    return has_operations(head)


class _Rows:
    """Tracks which maps are usable operations, and records the others as skipped."""

    def __init__(self, maps: Maps, rejects: Ledger) -> None:
        self.maps = maps
        self.rejects = rejects
        if maps.whole_text.lines > 1 and (maps.lines[1:] > maps.last_lines[:-1]).all():
            self.lines = rejects.in_lines(maps.lines, maps.last_lines, BETWEEN)
        else:
            self.lines = rejects.in_ranges(maps.spans(), BETWEEN)
        self.usable = np.ones(len(self.lines), np.bool_)

    def skip(self, rows: Bool | list[int], reason: str) -> None:
        if not (rows if isinstance(rows, list) else rows.any()):
            return
        chosen = mask_of(rows, len(self.usable))
        skipped = np.flatnonzero(chosen & self.usable)
        self.usable[skipped] = False
        first = self.maps.texts(skipped[: SetAsides.KEPT])  # The examples are usually among these.

        def text(k: int) -> str:
            return first[k] if k < len(first) else self.maps.texts(skipped[k : k + 1])[0]

        self.rejects.add_many(self.lines[skipped].tolist(), reason, text)


def read(path: Path) -> list[Trace]:
    """Reads the file's history. O(bytes).

    If a process is not a number and never invokes anything, its operations become fault events of
    the pseudo-process `nemesis`, with their `f` as `name`. Keys that the schema does not know are
    kept as columns.

    Raises
    ------
    TracekitError: TK201 if no map is an operation, or operations without a process overlap.
    """
    return [read_chunk(path, ChunkScope())]


def read_chunk(path: Path, scope: ChunkScope, apart: bool = False) -> Trace:
    """Reads a file that holds some operations of a history.

    Raises TracekitError like `read`. apart: see `_clients`.
    """
    maps, pasted = _scan(path)
    are_cited = pasted is not None and pasted.are_cited
    if are_cited:
        scope.require_whole("operations that a checker cites")
    rejects = Ledger(path.name, NAME, maps.whole_text, scope=scope)
    rows = _Rows(maps, rejects)
    _skip_malformed(maps, rows, rejects)

    process = maps.names["process"]
    kind = maps.names["type"]
    is_invoke = rows.usable & kind.filled & (kind.array == kind.code("invoke"))
    is_call = is_invoke | (rows.usable & kind.filled & (kind.array == kind.code("ok")))
    is_anonymous = bool(is_call.any() and not (process.filled & is_call).any())
    if is_anonymous:
        scope.require_whole("a history without :process", "give every operation a :process")
    rows.skip(~process.filled & (not is_anonymous), "the operation has no process")
    is_known_kind = np.array([text in KINDS for text in texts_of(kind)] + [False])
    rows.skip(~is_known_kind[kind.array], "the operation's type is not invoke, ok, fail or info")
    if not rows.usable.any():
        raise _no_operations(path, maps)

    if is_anonymous:
        process = _clients(path, process, kind, rows, apart)
    columns, inferred = _columns(path, maps, rows, process)
    if is_anonymous and not apart:
        inferred += (_guess_clients(path, bool(is_invoke.any())),)
    if maps.open > 0:
        reason = "the list of operations is not closed, so its end may be missing"
        rejects.add(len(rejects.status) + 1, reason)

    lines = rows.lines
    if are_cited or not rows.usable.all():
        kept = np.flatnonzero(rows.usable)
        if are_cited and isinstance(index := columns.get("index"), Column):
            kept = kept[order_by(index.array[kept])]
        lines = lines[kept]
        for name in columns:
            columns[name] = columns[name].take(kept)
    # Values stay even if all are nil, which is a result too.
    always_kept = {"value"} if maps.has_values else set()
    columns = {
        name: column
        for name, column in columns.items()
        if name in always_kept or column.filled.any()
    }

    trace = spell_out_nil(assemble(columns, at=str(path), path=str(path), inferred=inferred))
    ellipses = find_ellipses(rejects, lines)
    trace = as_exported(real_time(rejects.close(trace, CLUES, rows=lines)))
    if pasted and not are_cited and not scope.is_chunked:
        trace = with_logger_times(trace, all_lines(read_text(path)).view(pa.large_string()))

    text = maps.whole_text
    del maps, rows, rejects  # What follows may need as much memory as an analysis.
    text.release()

    trace = with_ellipses(as_partitions(trace, ellipses), ellipses)
    if pasted and are_cited:
        return with_test(as_selection(trace, pasted), path, pasted.test, Start.CITED)
    start = Start.UNKNOWN if scope.is_start else Start.EARLIER
    return with_test(trace, path, pasted.test if pasted else None, start)


def _skip_malformed(maps: Maps, rows: _Rows, rejects: Ledger) -> None:
    """Skips the forms that the scanner could not read as maps, each with its reason."""
    unclosed = np.flatnonzero(maps.status == UNCLOSED)
    deep = [
        row
        for row, text in zip(unclosed.tolist(), maps.texts(unclosed), strict=True)
        if too_deep(text)
    ]
    rows.skip(deep, TOO_DEEP)
    for status, reason in REASONS.items():
        rows.skip(maps.status == status, reason)
    rejects.doubt(rows.lines[maps.status == NO_MAP])
    _ignore_discarded(maps, rejects)


def _no_operations(path: Path, maps: Maps) -> TracekitError:
    """Returns the error for a file without a usable operation."""
    if (maps.status == TOO_MANY).any() and TYPE.search(head_of(path)):
        return TracekitError(
            "TK117", REASONS[TOO_MANY], at=str(path), help="move rare keys into one nested map"
        )
    found = first_line(with_plain_spaces(read_text(path)))
    return wrong_format(path, NAME, found, f"operations such as  {EXAMPLE}")


def _scan(path: Path) -> tuple[Maps, Pasted | None]:
    """Scans the maps of a history, or else the operations among other text."""
    maps = scan(Text(path))
    maps.whole_text.release()
    is_operation = maps.names["type"].filled & (maps.status == 0)
    if maps.source.json or is_operation.all() or maps.whole_text.size > MAX_GROWTH * MAX_BYTES:
        return maps, None

    data = with_plain_spaces(read_text(path))
    pasted = find_pasted(path, data, CLUES.suspect)
    if pasted is None:
        return maps, None
    pasted_maps = scan(Text(path, pasted.data), as_json=False)
    is_pasted_operation = pasted_maps.names["type"].filled & (pasted_maps.status == 0)
    gain = np.count_nonzero(is_pasted_operation) - np.count_nonzero(is_operation)
    is_confused = maps.open > 0 or not (is_operation | (maps.status == NO_MAP)).all()
    if gain > 0 or pasted.are_cited:
        return pasted_maps, pasted
    if gain == 0 and (pasted.test or is_confused) and not _BEFORE.match(data):
        return pasted_maps, pasted
    return maps, None


def _ignore_discarded(maps: Maps, rejects: Ledger) -> None:
    """Ignores the lines of the forms that ``#_`` discards."""
    marked = rejects.unexplained("#_")
    if not len(marked):
        return
    starts = concat(maps.lines, len(rejects.status) + 1)
    for line in marked.tolist():
        rejects.ignore(
            range(
                line,
                line + 1 if rejects.places is not None else starts[np.searchsorted(starts, line)],
            )
        )


def _columns(
    path: Path, maps: Maps, rows: _Rows, process: Column
) -> tuple[dict[str, AnyColumn], tuple[str, ...]]:
    """Returns the columns of all maps, usable or not.

    Maps with unreadable values are marked as skipped.
    """
    kind = maps.names["type"]
    f = maps.names["f"]
    fault, inferred = _faults(process, kind, f, rows.usable)
    maps.values[np.flatnonzero(~rows.usable)] = -1
    key = maps.columns["key"].key() if "key" in maps.columns else None
    columns, guesses = operation_columns(
        maps.source,
        maps.values,
        process=process,
        kind=kind,
        f=f,
        key=key,
        fault=fault,
        bad=maps.bad.setdefault,
    )
    columns["source"] = constant(path.name, len(process))
    columns["line"] = Column(rows.rejects.line_of(rows.lines))
    rows.skip(list(maps.bad), f"a value that is not {'JSON' if maps.source.json else 'EDN'}")
    return {**_others(maps), **columns}, inferred + guesses


def _clients(path: Path, process: Column, kind: Column, rows: _Rows, apart: bool) -> Column:
    """Numbers the clients of a history that names none. As in Jepsen, an `info` ends a process.

    apart: whether each operation has its own client. That is always so if no invocation is
        recorded.
    """
    unnamed = np.flatnonzero(rows.usable & ~process.filled)
    invoke, info = (kind.array[unnamed] == kind.code(name) for name in ("invoke", "info"))
    if not invoke.any():
        numbers = np.arange(len(unnamed))
    elif len(twice := np.flatnonzero(invoke[1:] == invoke[:-1])):
        row = int(unnamed[twice[0] + 1])
        (text,) = rows.maps.texts(np.array([row]))
        raise TracekitError(
            "TK201",
            "the operations of this Jepsen history overlap, and have no :process",
            at=f"{path}, line {rows.rejects.line_of(rows.lines)[row]}",
            found=shorten(text),
            help=(
                "add the client to each map, as in :process 0, so that responses can be matched "
                "with invocations"
            ),
        )
    else:
        ends = ~invoke if apart else info
        numbers = np.cumsum(ends) - ends

    texts = list(texts_of(process))
    codes = process.array.astype(np.int64)
    codes[unnamed] = len(texts) + numbers
    return coded([*texts, *map(str, range(numbers[-1] + 1))], np.where(rows.usable, codes, -1))


def _guess_clients(path: Path, with_invocations: bool) -> Guess:
    declare = "give every operation a :process"
    if not with_invocations:
        return Guess(Assumed.READER, "each operation has its own client", "no :process", declare)
    other = Alternative(
        "each operation has its own client",
        "the history has no :process",
        declare,
        lambda: read_chunk(path, ChunkScope(), apart=True),
        reverses=(VIOLATION,),
    )
    return Guess(
        Assumed.READER,
        "there is a single client",
        "no :process, and invocations and responses alternate",
        declare,
        [other],
    )


def _faults(process: Column, kind: Column, f: Column, usable: Bool) -> tuple[Bool, tuple[str, ...]]:
    """Returns the rows of processes that are not clients.

    Jepsen numbers its clients, but other tools may name them.

    A process with a name is a client if it invokes something, or completes an operation of a kind
    that others invoke.
    """
    named = np.array(
        [re.fullmatch(r"-?[0-9]+", text) is None for text in texts_of(process)] + [False]
    )
    if not named.any():
        return np.zeros(len(usable), np.bool_), ()

    invoke, ok = (
        kind.filled & (kind.array == kind.code(name)) & usable for name in ("invoke", "ok")
    )
    calls = mask_of(process.array[invoke], len(named))
    unsure = ok & (named & ~calls)[process.array]
    if unsure.any():
        calls[process.array[unsure & isin(f.array, f.array[invoke])]] = True
    guess = Guess(
        Assumed.READER,
        "named processes are clients too",
        "they invoke operations",
        "number the clients",
    )
    return (named & ~calls)[process.array] & usable, (guess,) if (named & calls).any() else ()


def _others(maps: Maps) -> dict[str, AnyColumn]:
    """Returns the index, the time, and every key that the schema has no column for.

    A domain's field, such as `history.final`, gets its declared type.
    """
    others: dict[str, JsonColumn] = {}
    for key, values in maps.columns.items():
        if key in ("type", "process", "f", "key"):
            continue
        name = {"index": "index", "time": "time_ns"}.get(key) if values.is_number else None
        others[name or (f"jepsen.{key}" if key in FIELD or key == "time" else key)] = values
    built = maps.each(
        lambda values: values.column() if values.is_number else values.names(),
        list(others.values()),
    )
    columns: dict[str, AnyColumn] = dict(zip(others, built, strict=True))
    for name, values in others.items():
        field = find_field(name)
        if field is not None and not fits(columns[name], field.type):
            typed = _convert(values.column(), field.type)
            if typed is not None:
                columns[name] = typed
    return columns


def _convert(column: Column, wanted: Type) -> AnyColumn | None:
    """Converts integers or JSON to the type of a domain's field, as our own JSON Lines would.

    Returns None if a value has another type. The checks that need the field then say so.
    """
    if column.texts is None:
        numbers, codes = factorize(column.array)
        distinct = numbers.tolist()
    else:
        codes = column.array
        distinct = [json.loads(text) for text in texts_of(column)]

    misfits: list[int] = []
    collector = Values(wanted.value, lambda code, value: misfits.append(code))
    collector.add([*distinct, None])
    codes = np.where(column.filled, codes, len(distinct))
    if isin(codes, misfits).any():
        return None
    return collector.column().take(codes)


FORMAT = Format(
    name=NAME,
    summary="Jepsen's histories as maps, EDN or JSON (history.edn)",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
