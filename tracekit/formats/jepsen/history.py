"""Jepsen's histories as maps in EDN or JSON: ``history.edn``, and the files of Knossos and Elle.

The maps come one per line or in a list. `index` is the recorded one if every operation has it, and file order
otherwise.
"""

from __future__ import annotations

import re
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Bool, isin
from tracekit.base.statements import Assumed
from tracekit.formats.accounting import Ledger
from tracekit.formats.format import Format
from tracekit.formats.jepsen.json_columns import NULL, JsonColumn
from tracekit.formats.jepsen.order import real_time
from tracekit.formats.jepsen.scan import NO_MAP, REASONS, Maps, is_json, scan
from tracekit.formats.jepsen.values import independent, pair_values, transactions, without
from tracekit.formats.text import Clues, coded, constant, first_line, read_bytes, wrong_format
from tracekit.trace.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column, texts_of
from tracekit.trace.guesses import Guess
from tracekit.trace.schema import FIELD, NEMESIS
from tracekit.trace.trace import Trace

NAME = "jepsen-edn"
EXAMPLE = "{:index 0, :time 1209, :type :invoke, :process 0, :f :write, :value 3}"
KINDS = ("invoke", "ok", "fail", "info")
BETWEEN = r"^(?:[\s,()\[\]]|;[^\n]*|#[A-Za-z]\w*[./][\w./-]+)*$"
"""Matches what may be between operations: brackets, comments and tags."""
CLUES = Clues(suspect=r'[:"](?:type|process|value|index|time|f|invoke|ok|fail|info)\b|\}[\s\],]*$')
_BEFORE = re.compile(rb"(?:\xef\xbb\xbf)?(?:[\s,(\[]|;[^\n]*\n|#[\w./-]+)*\{")
_TYPE = re.compile(rb':type\s+:(?:invoke|ok|fail|info)\b|"type"\s*:\s*"(?:invoke|ok|fail|info)"')
_PROCESS = re.compile(rb':process\s+[:"\d-]|"process"\s*:\s*["\d-]')


def can_read(path: Path, head: bytes) -> bool:
    """Whether the text starts with a map, and its maps have a type and a process."""
    return all((_BEFORE.match(head), _TYPE.search(head), _PROCESS.search(head)))


class _Rows:
    """Tracks which maps are usable operations, and records the others as skipped."""

    def __init__(self, maps: Maps, rejects: Ledger) -> None:
        self.maps = maps
        self.rejects = rejects
        self.lines = rejects.in_ranges(maps.spans, BETWEEN)
        self.usable = np.ones(len(self.lines), np.bool_)

    def skip(self, rows: Bool | list[int], reason: str) -> None:
        chosen = np.zeros(len(self.usable), np.bool_)
        chosen[rows] = True
        skipped = np.flatnonzero(chosen & self.usable)
        self.usable[skipped] = False
        self.rejects.add_many(self.lines[skipped].tolist(), reason, lambda k: self.maps.text(int(skipped[k])))

    def absent(self, column: str) -> Bool:
        values = self.maps.columns.get(column)
        return np.ones(len(self.usable), np.bool_) if values is None else values.kind == NULL


def read(path: Path) -> list[Trace]:
    """Reads the file's history. O(bytes); a million operations take seconds.

    If a process is not a number and never invokes anything, its operations become fault events of the pseudo-process
    `nemesis`, with their `f` as `name`. Keys that the schema does not know are kept as columns.

    Raises
    ------
    TracekitError: TK201 if no map is an operation.
    """
    data = read_bytes(path)
    maps = scan(data, is_json(data), keep=("value",))
    rejects = Ledger(path.name, NAME, maps.source.data)
    rows = _Rows(maps, rejects)
    for status, reason in REASONS.items():
        rows.skip(maps.status == status, reason)
    rejects.doubt(rows.lines[maps.status == NO_MAP])
    _ignore_discarded(maps, rejects)
    rows.skip(rows.absent("process"), "the operation names no process")
    kind = maps.names("type")
    known = np.array([text in KINDS for text in texts_of(kind)] + [False])
    rows.skip(~known[kind.values], "the operation's type is none of invoke, ok, fail, info")
    if not rows.usable.any():
        raise wrong_format(path, NAME, first_line(data), f"operations such as  {EXAMPLE}")
    columns, inferred = _columns(path, maps, rows, kind)
    if maps.open > _brackets_of_other_output(maps):
        rejects.add(len(rejects.status) + 1, "the list of operations is not closed: its end may be missing")
    kept = np.flatnonzero(rows.usable)
    always_kept = {"value"} & maps.kept.keys()  # nil is a result too
    columns = {
        name: column.take(kept) for name, column in columns.items() if name in always_kept or column.present[kept].any()
    }
    trace = assemble(columns, at=str(path), path=str(path), inferred=inferred)
    return [real_time(rejects.close(trace, CLUES, rows=rows.lines[kept]))]


def _brackets_of_other_output(maps: Maps) -> int:
    """Counts the brackets that only seem to open the list, because they start a line such as ``[INFO] ready``."""
    data, opened = maps.source.data, 0
    for start, end in maps.spans[maps.status == NO_MAP].tolist() if maps.open > 0 else ():
        before = data[data.rfind(b"\n", 0, start) + 1 : start]
        opened += before.strip() in (b"[", b"(") and b"{" not in data[start:end]
    return opened


def _ignore_discarded(maps: Maps, rejects: Ledger) -> None:
    """Ignores the lines of the forms that ``#_`` discards."""
    if not len(marked := rejects.unexplained("#_")):
        return
    starts = np.append(maps.lines(), len(rejects.status) + 1)
    for line in marked.tolist():
        rejects.ignore(range(line, line + 1 if rejects.places is not None else starts[np.searchsorted(starts, line)]))


def _columns(path: Path, maps: Maps, rows: _Rows, kind: Column) -> tuple[dict[str, AnyColumn], tuple[str, ...]]:
    """Returns the columns of all maps, usable or not. Maps with unreadable values are marked as skipped."""
    process, f = maps.names("process"), maps.names("f")
    invoke = (kind.values == kind.code("invoke")) & rows.usable
    fault, inferred = _faults(process, kind, f, rows.usable)
    spans = maps.kept.get("value", np.full((len(process), 2), -1, np.int64))
    client = without(spans, fault | ~rows.usable)
    bad = maps.bad
    columns: dict[str, AnyColumn] = {"f": f}
    transactional, have = transactions(maps.source, client, f, bad.setdefault)
    columns |= transactional
    split = None if have.any() or "key" in maps.columns else independent(maps.source, client, f, process.values, invoke)
    new = np.full_like(client, -1)
    if split is not None:
        columns["key"] = JsonColumn.of(maps.source, split[0], bad.setdefault).key()
        client, new = split[1:]
        chosen, evidence = "keys: every value is a pair [key value]", "as jepsen.independent writes them"
        inferred += (Guess(Assumed.READER, chosen, evidence, "give every operation a :key"),)
    elif "key" in maps.columns:
        columns["key"] = maps.columns["key"].key()
    values, others = (JsonColumn.of(maps.source, without(s, have), bad.setdefault).column() for s in (client, new))
    columns["value"] = pair_values(values, others, new[:, 0] >= 0)
    if fault.any():
        columns["nemesis.value"] = JsonColumn.of(maps.source, without(spans, ~fault), bad.setdefault).column()
        columns["name"] = _only(f, fault)
        columns["f"] = _only(columns["f"], ~fault)
    columns["process"] = _replace_rows(process, fault, NEMESIS)
    columns["kind"] = _replace_rows(kind, fault, "fault")
    columns["source"], columns["line"] = constant(path.name, len(process)), Column(rows.rejects.line_of(rows.lines))
    rows.skip(list(bad), f"a value that is not {'JSON' if maps.source.json else 'EDN'}")
    return {**_others(maps), **columns}, inferred


def _faults(process: Column, kind: Column, f: Column, usable: Bool) -> tuple[Bool, tuple[str, ...]]:
    """Returns the rows of processes that are not clients. Jepsen numbers its clients, but other tools may name them.

    A process with a name is a client if it invokes something, or completes an operation of a kind that others invoke.
    """
    named = np.array([re.fullmatch(r"-?[0-9]+", text) is None for text in texts_of(process)] + [False])
    invoke, ok = (kind.present & (kind.values == kind.code(name)) & usable for name in ("invoke", "ok"))
    calls = np.zeros(len(named), np.bool_)
    calls[process.values[invoke]] = True
    if (unsure := ok & (named & ~calls)[process.values]).any():
        calls[process.values[unsure & isin(f.values, f.values[invoke])]] = True
    guess = Guess(Assumed.READER, "clients: also processes with names", "they call operations", "number the clients")
    return (named & ~calls)[process.values] & usable, (guess,) if (named & calls).any() else ()


def _others(maps: Maps) -> dict[str, AnyColumn]:
    """Returns the index, the time, and every key that the schema has no column for."""
    columns: dict[str, AnyColumn] = {}
    for key, values in maps.columns.items():
        if key in ("type", "process", "f", "key"):
            continue
        name = {"index": "index", "time": "time_ns"}.get(key) if values.is_number else None
        columns[name or (f"jepsen.{key}" if key in FIELD or key == "time" else key)] = (
            values.column() if values.is_number else values.names()
        )
    return columns


def _only(column: AnyColumn, rows: Bool) -> Column:
    """A text column without its other rows' values."""
    assert isinstance(column, Column), "f is text"
    return Column(np.where(rows, column.values, -1), column.present & rows, column.texts)


def _replace_rows(column: Column, rows: Bool, text: str) -> Column:
    """A text column that says `text` in some rows."""
    if not rows.any():
        return column
    texts = [*texts_of(column), text]
    return coded(texts, np.where(rows, len(texts) - 1, column.values))


FORMAT = Format(
    name=NAME,
    summary="Jepsen's histories as maps, EDN or JSON (history.edn)",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
