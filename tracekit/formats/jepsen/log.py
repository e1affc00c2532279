"""Jepsen's log: ``INFO  jepsen.util - 0<tab>:invoke<tab>:read<tab>nil``, and ``history.txt`` without the prefix."""

from __future__ import annotations

import re
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.formats.accounting import Ledger
from tracekit.formats.format import Format
from tracekit.formats.jepsen.json_columns import JsonColumn, Source
from tracekit.formats.jepsen.scan import BYTES_PER_STEP, canonical_edn
from tracekit.formats.jepsen.values import transactions
from tracekit.formats.matches import find_all, skip_unmatched_lines, texts_at
from tracekit.formats.text import Clues, coded, constant, first_line, offsets_of, read_bytes, wrong_format
from tracekit.kernels.engine import kernels
from tracekit.trace.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column, texts_of
from tracekit.trace.join import index_from_line_order
from tracekit.trace.schema import NEMESIS, REQUIRED
from tracekit.trace.trace import NOT_AN_EVENT, Trace

NAME = "jepsen-log"
EXAMPLE = "INFO  jepsen.util - 0\t:invoke\t:write\t3"
# The bounded and possessive repetitions keep pathological lines from taking quadratic time.
LINE = re.compile(
    rb"^(?:[^\n]{0,500}?\bjepsen\.[\w.-]{1,100}(?: {1,9}-|:)[ \t]++)?"
    rb"(?P<process>\d+|:nemesis[\w-]*)[ \t]++:(?P<kind>invoke|ok|fail|info)[ \t]++:(?P<f>[^\s:]++)[ \t]++"
    rb"(?P<value>[^\t\n]*[^\s])[ ]*(?:\t(?P<error>[^\n]*))?$",
    re.MULTILINE,
)
CLUES = Clues(
    harmless=r":nemesis|:type :|^\s*[\[{(#]\S*:|jepsen\.util - nemesis",
    suspect=r"(?:^|\s):(?:invoke|ok|fail|info)\s+:|\t:[^\t]*\t|jepsen\.(?:util|print)(?: +-|:) \d+\s*(?::|$)",
    may_be_torn=True,
)
"""The analysis at the end of a log quotes operations, as maps."""
COLON = ord(":")


def can_read(path: Path, head: bytes) -> bool:
    """Whether one of the first lines is a history line."""
    return LINE.search(head.replace(b"\r\n", b"\n"), 0, 1 << 14) is not None


def read(path: Path) -> list[Trace]:
    """Reads the file's history, with line order as its `index`, and skips other output. O(bytes).

    If an `info` or `fail` has a keyword such as ``:timed-out`` in place of its value, that keyword becomes its `error`.

    Raises
    ------
    TracekitError: TK201 if no line is a history line.
    """
    data = read_bytes(path).replace(b"\r\n", b"\n")
    spans = find_all(LINE, data, 0, len(data))
    if not len(spans):
        raise wrong_format(path, NAME, first_line(data), f"lines such as  {EXAMPLE}")
    rejects = Ledger(path.name, NAME, data)
    feeds = offsets_of(b"\n", data)
    skip_unmatched_lines(data, 0, len(data), spans[:, 0], feeds, rejects, NOT_AN_EVENT)
    lines = np.searchsorted(feeds, spans[:, 0, 0]) + 1
    columns, bad = _columns(data, spans)
    rejects.add_many(lines[bad].tolist(), "the value is not EDN", lambda k: _line(data, spans[bad[k], 0]))
    kept = np.setdiff1d(np.arange(len(spans)), bad)
    columns = {
        n: column.take(kept) for n, column in columns.items() if n in (*REQUIRED, "value") or column.present[kept].any()
    }
    columns |= {
        "index": Column(np.arange(len(kept))), "line": Column(lines[kept]), "source": constant(path.name, len(kept))
    }  # fmt: skip
    trace = assemble(columns, at=str(path), path=str(path), inferred=(index_from_line_order(),))
    return [rejects.close(trace, CLUES)]


def _line(data: bytes, span: Int64) -> str:
    return data[span[0] : span[1]].decode("utf-8", "replace")


def _columns(data: bytes, spans: Int64) -> tuple[dict[str, AnyColumn], Int64]:
    """Returns the columns of all history lines, and the rows whose value is not EDN."""
    process, kind, f, value, error = (spans[:, LINE.groupindex[name]].copy() for name in LINE.groupindex)
    fault = _begins_with_colon(data, process)
    kinds = texts_at(data, kind)
    failed = isin(kinds.values, [kinds.code("info"), kinds.code("fail")]) & ~fault
    why = failed & _begins_with_colon(data, value)
    error[why] = value[why]
    value[why] = -1
    source = Source(data, False, kernels("edn", len(data) // BYTES_PER_STEP), canonical_edn)
    _split_errors(source, value, error, failed)
    error[_begins_with_colon(data, error), 0] += 1
    bad: dict[int, str] = {}
    names = texts_at(data, f)
    steps, have = transactions(source, _of(value, ~fault), _only(names, ~fault), bad.setdefault)
    columns: dict[str, AnyColumn] = {
        "process": _with(texts_at(data, process), fault, NEMESIS), "kind": _with(kinds, fault, "fault"),
        "f": _only(names, ~fault), "name": _only(names, fault), "error": texts_at(data, error),
        "value": JsonColumn.of(source, _of(value, ~fault & ~have), bad.setdefault).column(),
        "nemesis.value": JsonColumn.of(source, _of(value, fault), bad.setdefault).column(),
    }  # fmt: skip
    return columns | steps, np.array(sorted(bad), np.int64)


def _split_errors(source: Source, value: Int64, error: Int64, failed: Bool) -> None:
    """Splits the error from a failed operation's value if only spaces separate them. The value is the first form."""
    ends = np.empty(len(value), np.int64)
    source.kernel.first_forms(source.data, source.json, value, ends, source.stack)
    more = failed & (value[:, 0] >= 0) & (ends < value[:, 1]) & (error[:, 0] < 0)
    for row in np.flatnonzero(more).tolist():
        end = int(ends[row])
        gap = len(source.data[end : value[row, 1]]) - len(source.data[end : value[row, 1]].lstrip())
        error[row] = end + gap, value[row, 1]
        value[row, 1] = end


def _begins_with_colon(data: bytes, spans: Int64) -> Bool:
    """Returns which ranges are non-empty and start with a colon. An empty range may lie at the end of the file."""
    begin, end = spans.T
    there: Bool = (begin >= 0) & (begin < end)
    there[there] = np.frombuffer(data, np.uint8)[begin[there]] == COLON
    return there


def _of(spans: Int64, rows: Bool) -> Int64:
    return np.where(rows[:, None], spans, -1)


def _only(column: Column, rows: Bool) -> Column:
    return Column(np.where(rows, column.values, -1), column.present & rows, column.texts)


def _with(column: Column, rows: Bool, text: str) -> Column:
    texts = [*texts_of(column), text]
    return coded(texts, np.where(rows, len(texts) - 1, column.values))


FORMAT = Format(
    name=NAME,
    summary="Jepsen's log lines (jepsen.log, history.txt)",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
