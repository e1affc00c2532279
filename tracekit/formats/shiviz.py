"""ShiViz logs: events that a regular expression finds, each with its host and its vector clock.

The file may begin with two lines, the expression and the delimiter between executions (either may be empty); without
them, the expressions of ShiViz's own examples, GoVector's, TSViz's and those for one line an event are tried. As in
ShiViz (js/model/parser.js, github.com/DistributedClocks/shiviz): the named groups `host`, `clock` and `event` are
required, others are kept; matches are looked for across lines; a clock is JSON and names its host; zero means absent.
"""

from __future__ import annotations

import io
import re
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64
from tracekit.base.threads import Task
from tracekit.errors import TracekitError
from tracekit.formats.expressions import Expression, compile_expression
from tracekit.formats.format import Format
from tracekit.formats.matches import Found, find_marked, set_aside_rest, texts_at
from tracekit.formats.text import Rejects, constant, first_line, offsets_of, read_bytes, wrong_format
from tracekit.formats.vector_clocks import Clocks, in_order, read_clocks
from tracekit.trace.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.run import Run
from tracekit.trace.schema import FIELD
from tracekit.trace.trace import NOT_MATCHED, Trace

NAME = "shiviz"
EXPRESSIONS = (
    r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})",  # ShiViz's default
    r"^(?<host>\S*) (?<clock>{.*})\n(?<event>.*)",  # GoVector
    r"^(?<timestamp>\d{10,19}) (?<event>.*)\n(?<host>\S*) (?<clock>{.*})",  # TSViz
    r"^(?<timestamp>\d{10,19}) (?<host>\S*) (?<clock>{.*})\n(?<event>.*)",  # GoVector with times
    r"\[(?<priority>\w+)\] \[(?<date>[^\]\n]*)\] \S+ \[akka:\S*/(?<host>\w+)\] (?<clock>{.*?}) (?<event>.*)",  # Akka
    # One line an event, with the text last, first, or between.
    r"^(?:.*[ \[(])?(?<host>[^\s\[\]()]+?)[\]):]* (?<clock>{[^{}\n]*}) (?<event>.+)",
    r"^(?<event>.+) (?<host>\S+) (?<clock>{[^{}\n]*})$",
    r"^[\[(]?(?<host>[^\s\[\]()]+?)[\]):]* (?<event>.+) (?<clock>{[^{}\n]*})$",
    r"^(?<clock>{[^{}\n]*}) (?<host>\S+) (?<event>.+)",
)
"""Tried on files that name none."""
DELIMITER = r"^=== (?<trace>.*) ===$"
GROUPS = ("host", "clock", "event")
SAMPLE = 1 << 16
PATIENCE_S, SLOWEST = 5.0, 1_000_000
"""Seconds that a search may take, and bytes for each further second; 30 times as many are usual. RE2 finds one match in
linear time, but an expression may make it look to the end of the log for each."""
INFERRED = "expression: {}, of those that are built in the one that fits best"
_CLOCK = re.compile(rb'(?<!\S)(\S+) \{[^{}]*"\1\\?"\s*:\s*\d')
"""A host and the clock that names it."""
_VISIBLE = re.compile(rb"\S")
_HEADER = re.compile(rb"[^\n]*\(\?P?<(?:host|clock|event)>[^\n]*")


def can_read(path: Path, head: bytes) -> bool:
    """Whether the first line is an expression with the three groups, or one of the known ones finds an event."""
    text = head.decode("utf-8", "replace").encode().replace(b"\r\n", b"\n")
    if _HEADER.match(text):
        return all(re.search(rb"\(\?P?<%s>" % group.encode(), text.split(b"\n", 1)[0]) for group in GROUPS)
    return _best(text)[1] > 0


def read(path: Path) -> list[Trace]:
    """Every execution in the file, ``file#1`` and so on where there are several; a delimiter's `trace` is its label.

    All events are internal: a ShiViz log says no more of messages than the clocks do.

    Raises
    ------
    TracekitError: TK201 where the expression finds no event, TK203 where it cannot be used.
    """
    data = read_bytes(path)
    data = data.replace(b"\r\n", b"\n") if b"\r" in data else data  # one byte is found ten times faster than two
    allowed = PATIENCE_S + len(data) / SLOWEST
    try:
        expression, stretches, inferred = Task(lambda: _search(path, data)).result(allowed)
    except TimeoutError:
        raise TracekitError(
            "TK203", f"the regular expression was not through the log after {allowed:.0f} s", at=str(path),
            found=first_line(data), help=r"let it end with its line: .* instead of (.|\s)* or [\s\S]*",
        ) from None  # fmt: skip
    feeds = offsets_of(b"\n", data)
    traces = []
    for number, (begin, end, label, found) in enumerate(stretches, 1):
        name = f"{path}#{number}" if len(stretches) > 1 else str(path)
        rejects = Rejects(path.name)
        set_aside_rest(data, begin, end, found.spans, feeds, rejects, NOT_MATCHED)
        run = Run(other={"execution": label}) if label else Run()
        traces.append(_trace(path, name, found, feeds, rejects, run, inferred))
    if not any(len(trace) for trace in traces):
        raise wrong_format(path, NAME, first_line(data), f"events that {expression.text} finds")
    return traces


def _search(path: Path, data: bytes) -> tuple[Expression, list[tuple[int, int, str, Found]], tuple[str, ...]]:
    """The expression; where each execution begins and ends, its label and its events; what was inferred."""
    expression, delimiter, start, inferred = _header(path, data)
    stretches = [
        (begin, end, label, find_marked(expression, data, begin, end, str(path)))
        for begin, end, label in _executions(data, delimiter, start, str(path))
        if _VISIBLE.search(data, begin, end)
    ]
    return expression, stretches, inferred


def _header(path: Path, data: bytes) -> tuple[Expression, Expression | None, int, tuple[str, ...]]:
    """The expression, the delimiter, where the log begins, and what of it was inferred."""
    lines = io.BytesIO(data)
    first, second = (lines.readline().decode().strip() for _ in range(2))
    start = lines.tell()
    if _HEADER.match(data):
        given = compile_expression(first, GROUPS, f"{path}, line 1")
        return given, compile_expression(second, (), f"{path}, line 2") if second else None, start, ()
    if not first and second:
        delimiter = compile_expression(second, (), f"{path}, line 2")
        if len(find_marked(delimiter, data, start, len(data), str(path)).spans):
            best, _ = _best(data[start : start + SAMPLE])
            return compile_expression(best, GROUPS, ""), delimiter, start, (INFERRED.format(best),)
    best, _ = _best(data[:SAMPLE])
    known = compile_expression(DELIMITER, (), "")
    delimited = b"\n=== " in data or data.startswith(b"=== ")
    return compile_expression(best, GROUPS, ""), known if delimited else None, 0, (INFERRED.format(best),)


def _best(text: bytes) -> tuple[str, int]:
    """The built-in expression that explains most lines, and how many; of equals, that with most groups."""
    counts = [
        _explained(find_marked(compile_expression(e, GROUPS, ""), text, 0, len(text), ""), text) for e in EXPRESSIONS
    ]
    best = max(range(len(counts)), key=lambda k: (counts[k], EXPRESSIONS[k].count("(?<")))
    return EXPRESSIONS[best], counts[best]


def _explained(found: Found, text: bytes) -> int:
    """How many lines are events: the clock names the host, no clock is read as text, and nothing of a line is left."""
    lines = 0
    for match, (begin, end) in enumerate(found.spans.tolist()):
        host, clock, event = (found.of(group, match) for group in GROUPS)
        named = host and re.fullmatch(rb'\{[^{}]*"%s\\?"\s*:\s*\d[^{}]*\}' % re.escape(host), clock)
        if named and not _CLOCK.search(event) and not text[end:].partition(b"\n")[0].strip():
            lines += 1 + text.count(b"\n", begin, end)
    return lines


def _executions(data: bytes, delimiter: Expression | None, start: int, at: str) -> list[tuple[int, int, str]]:
    """Stretches of the log between delimiters, each with the label that the delimiter before it has."""
    if delimiter is None:
        return [(start, len(data), "")]
    found = find_marked(delimiter, data, start, len(data), at)
    labels = found.groups.get("trace", np.zeros((len(found.spans), 2), np.int64)).tolist()
    names = ["", *(str(found.text[begin:end], "utf-8", "replace") for begin, end in labels)]
    starts, ends = [start, *found.spans[:, 1].tolist()], [*found.spans[:, 0].tolist(), len(data)]
    return list(zip(starts, ends, names, strict=True))


def _trace(
    path: Path, name: str, found: Found, feeds: Int64, rejects: Rejects, run: Run, inferred: tuple[str, ...]
) -> Trace:
    data, where = found.text, found.groups["clock"]
    lines = np.searchsorted(feeds, found.spans[:, 0]) + 1
    groups = {key: texts_at(data, spans) for key, spans in found.groups.items() if key != "clock"}
    clocks = read_clocks(data, where)
    hosts = groups.pop("host")
    good = _usable(hosts, clocks, lines, lambda row: found.of("clock", row).decode("utf-8", "replace"), rejects)
    rows = np.flatnonzero(good)
    ordered = in_order(hosts.take(rows), clocks.take(rows))
    columns: dict[str, AnyColumn] = {"name": groups.pop("event").take(rows)}
    for key, column in groups.items():
        time = _nanoseconds(column.take(rows)) if key == "timestamp" else None
        if time is not None:
            columns["time_ns"] = time
        else:
            columns[f"shiviz.{key}" if key in FIELD else key] = column.take(rows)
    columns |= {
        "process": ordered.process, "seq": ordered.seq,
        "kind": constant("internal", len(rows)), "source": constant(path.name, len(rows)), "line": Column(lines[rows]),
    }  # fmt: skip
    if ordered.processes:
        columns["vclock"] = ordered.vclock
    return assemble(
        columns, at=name, path=name, processes=ordered.processes, run=run, set_aside=rejects.result(),
        inferred=(*inferred, *ordered.inferred),
    )  # fmt: skip


def _usable(hosts: Column, clocks: Clocks, lines: Int64, text: Callable[[int], str], rejects: Rejects) -> Bool:
    """Events that have a host and a clock that names it; the others are set aside."""
    assert hosts.texts is not None, "hosts are text"
    code = {name: k for k, name in enumerate(clocks.names)}
    host = np.array([code.get(name, -1) for name in hosts.texts.to_pylist()] + [-1], np.int64)[hosts.values]
    own = np.zeros(len(hosts), np.bool_)
    own[clocks.row[host[clocks.row] == clocks.name]] = True
    good = np.ones(len(hosts), np.bool_)
    for mask, reason in (
        (~hosts.present, "the event has no host"),
        (clocks.bad, "the clock is not a JSON object of whole numbers"),
        (~own, "the clock does not name its own host"),
    ):
        rows = np.flatnonzero(mask & good)
        rejects.add_many(lines[rows].tolist(), reason, lambda k, rows=rows: text(int(rows[k])))  # type: ignore[misc]
        good[rows] = False
    return good


def _nanoseconds(column: Column) -> Column | None:
    """Times since 1970 in nanoseconds, as GoVector and TSViz write them; None where some are anything else."""
    try:
        numbers = np.asarray(column.texts.cast(pa.int64()))  # type: ignore[union-attr]
    except pa.ArrowInvalid:
        return None
    used = np.unique(column.values[column.present])
    if not len(used) or numbers[used].min() < 10**17:
        return None
    return Column(np.where(column.present, numbers[column.values], 0), column.valid)


FORMAT = Format(
    name=NAME,
    summary="ShiViz logs with vector clocks, also GoVector's and TSViz's",
    can_read=can_read,
    read=read,
    example='Sending put request\nclient {"client": 2, "server": 1}',
)
