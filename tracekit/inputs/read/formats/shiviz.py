"""ShiViz logs, in which a regular expression finds each event with its host and vector clock.

The first two lines may give the expression and the delimiter between executions, and either may be
empty. Without them, the reader tries the expressions of ShiViz's own examples, of GoVector and
TSViz, and some for one-line events.

The rules follow ShiViz (js/model/parser.js, github.com/DistributedClocks/shiviz). The groups
`host`, `clock` and `event` are required, and others are kept. Matches may span lines. A clock is
JSON and must contain its own host. A zero component is the same as an absent one.

The search is limited by processor time, although budgets elsewhere count steps. RE2 is linear for
one match but not for all of them, and Arrow can neither count its steps nor stop it. So it runs in
a thread that is abandoned on timeout.
"""

import io
import re
from collections.abc import Callable, Sequence
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, concat, mask_of
from tracekit.base.statements import Assumed
from tracekit.base.threads import Task
from tracekit.errors import TracekitError
from tracekit.inputs.open.text import MAX_FIRST_LINE, first_line, read_text
from tracekit.inputs.parse.columns import constant
from tracekit.inputs.parse.lines import offsets_of, with_line_feeds
from tracekit.inputs.parse.regex.expressions import Expression, compile_expression
from tracekit.inputs.parse.regex.matches import Matches, find_marked, texts_at
from tracekit.inputs.parse.vector_clocks import Clocks, order_by_clocks, read_clocks
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues, Rejects
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.run import Run
from tracekit.trace.schema import FIELD
from tracekit.trace.trace import NOT_MATCHED, Trace

NAME = "shiviz"
EXPRESSIONS = (
    r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})",  # ShiViz's default
    r"^(?<host>\S*) (?<clock>{.*})\n(?<event>.*)",  # GoVector
    r"^(?<timestamp>\d{10,19}) (?<event>.*)\n(?<host>\S*) (?<clock>{.*})",  # TSViz
    r"^(?<timestamp>\d{10,19}) (?<host>\S*) (?<clock>{.*})\n(?<event>.*)",  # GoVector with times
    # Akka
    r"\[(?<priority>\w+)\] \[(?<date>[^\]\n]*)\] \S+ \[akka:\S*/(?<host>\w+)\] (?<clock>{.*?}) (?<event>.*)",
    # One line per event, with the text last, first or in the middle.
    r"^(?:.*[ \[(])?(?<host>[^\s\[\]()]+?)[\]):]* (?<clock>{[^{}\n]*}) (?<event>.+)",
    r"^(?<event>.+) (?<host>\S+) (?<clock>{[^{}\n]*})$",
    r"^[\[(]?(?<host>[^\s\[\]()]+?)[\]):]* (?<event>.+) (?<clock>{[^{}\n]*})$",
    r"^(?<clock>{[^{}\n]*}) (?<host>\S+) (?<event>.+)",
)
"""The expressions that are tried if the file gives none."""
DELIMITER = r"^=== (?<trace>.*) ===$"
GROUPS = ("host", "clock", "event")
SAMPLE = 1 << 16
# A search may take `SEARCH_LIMIT_S` seconds, plus one for every `MIN_BYTES_PER_S` bytes. It is
# usually 30 times as fast. RE2 finds one match in linear time, but an expression can make it scan
# to the end of the log for every match.
SEARCH_LIMIT_S = 5.0
MIN_BYTES_PER_S = 1_000_000
CLUES = Clues(suspect=r'\{\s*\\?"[^"]*\\?"\s*:|"\s*:\s*\d+\s*[,}]', by_likeness=False)
"""An event's text can be anything, so only the remains of a clock show that one was lost."""
_CLOCK = re.compile(rb'(?<!\S)(\S+) \{[^{}]*"\1\\?"\s*:\s*\d')
"""Matches a host followed by a clock that contains it."""
_BEFORE_NAME = re.compile(rb"\{[^{}]*")
_AFTER_NAME = re.compile(rb'\\?"\s*:\s*\d[^{}]*\}')
_VISIBLE = re.compile(rb"\S")
_HEADER = re.compile(rb"[^\n]*\(\?P?<(?:host|clock|event)>[^\n]*")

Stretch = tuple[int, int, str, Matches]
"""One execution: its range of bytes, its label, and its events."""


def can_read(path: Path, head: bytes) -> bool:
    """Whether the first line is an expression with the three groups.

    It is also enough that a built-in expression finds an event.
    """
    text = with_line_feeds(head.decode("utf-8", "replace").encode())
    if _HEADER.match(text):
        return all(
            re.search(rb"\(\?P?<%s>" % group.encode(), text.split(b"\n", 1)[0]) for group in GROUPS
        )
    # A line that was cut off takes seconds.
    return len(head) <= MAX_FIRST_LINE and _best_expression(text)[1] > 0


def read(path: Path) -> list[Trace]:
    """Reads every execution in the file.

    If there are several, they are named ``file#1``, ``file#2`` and so on.

    The delimiter's group `trace` labels an execution. All events are internal, because a ShiViz log
    shows messages only through its clocks.

    Raises
    ------
    TracekitError: TK201 if the expression finds no event, TK203 if it cannot be used.
    """
    data = with_line_feeds(read_text(path))
    allowed = SEARCH_LIMIT_S + len(data) / MIN_BYTES_PER_S
    try:
        expression, stretches, inferred = Task(lambda: _search(path, data)).result(allowed)
    except TimeoutError:
        raise TracekitError(
            "TK203",
            f"the regular expression timed out after {allowed:.0f} s",
            at=str(path),
            found=first_line(data),
            help=r"keep each match within its line by using .* instead of (.|\s)* or [\s\S]*",
        ) from None

    feeds = offsets_of(b"\n", data)
    traces = []
    for number, (begin, end, label, matches) in enumerate(stretches, 1):
        name = f"{path}#{number}" if len(stretches) > 1 else str(path)
        rejects = _ledger(path, data, feeds, stretches, number)
        rejects.use_between(*(np.searchsorted(feeds, matches.spans - (0, 1)) + 1).T)
        skip_unmatched_lines(data, begin, end, matches.spans, feeds, rejects)
        run = Run(other={"execution": label}) if label else Run()
        traces.append(
            rejects.close(_trace(path, name, matches, feeds, rejects, run, inferred), CLUES)
        )
    if not any(len(trace) for trace in traces):
        raise wrong_format(path, NAME, first_line(data), f"events that match {expression.text}")
    return traces


def _ledger(
    path: Path, data: bytes, feeds: Int64, stretches: Sequence[Stretch], number: int
) -> Ledger:
    """Returns the ledger of one execution. It includes the header or delimiter above it."""

    def line_after(offset: int) -> int:
        """Returns the start of the first line that begins at or after an offset."""
        if offset == 0 or data[offset - 1] == ord("\n"):
            return offset
        feed = data.find(b"\n", offset)
        return feed + 1 if feed >= 0 else len(data)

    begin, end, _, _ = stretches[number - 1]
    start = line_after(stretches[number - 2][1]) if number > 1 else 0
    stop = line_after(end) if number < len(stretches) else len(data)
    line_numbers = np.searchsorted(feeds, [start, line_after(begin), line_after(end)]) + 1
    first, first_inside, first_below = line_numbers.tolist()
    lines_below = data.count(b"\n", line_after(end), stop)
    if stop > end:
        lines_below += 1

    ledger = Ledger(path.name, NAME, data[start:stop], first)
    ledger.use([*range(first, first_inside), *range(first_below, first_below + lines_below)])
    return ledger


def _search(path: Path, data: bytes) -> tuple[Expression, list[Stretch], tuple[str, ...]]:
    """Returns the expression, each execution's range, label and matches, and what was inferred."""
    expression, delimiter, start, inferred = _header(path, data)
    stretches = [
        (begin, end, label, find_marked(expression, data, begin, end, str(path)))
        for begin, end, label in _executions(data, delimiter, start, str(path))
        if _VISIBLE.search(data, begin, end)
    ]
    return expression, stretches, inferred


def _header(path: Path, data: bytes) -> tuple[Expression, Expression | None, int, tuple[str, ...]]:
    """Returns the expression, the delimiter, the log's start offset, and what was inferred."""
    lines = io.BytesIO(data)
    first, second = (lines.readline().decode().strip() for _ in range(2))
    start = lines.tell()
    if _HEADER.match(data):
        given = compile_expression(first, GROUPS, f"{path}, line 1")
        return (
            given,
            compile_expression(second, (), f"{path}, line 2") if second else None,
            start,
            (),
        )
    if not first and second:
        delimiter = compile_expression(second, (), f"{path}, line 2")
        if len(find_marked(delimiter, data, start, len(data), str(path)).spans):
            best, _ = _best_expression(data[start : start + SAMPLE])
            return compile_expression(best, GROUPS, ""), delimiter, start, (_guess(best),)

    best, _ = _best_expression(data[:SAMPLE])
    known = compile_expression(DELIMITER, (), "")
    delimited = b"\n=== " in data or data.startswith(b"=== ")
    return compile_expression(best, GROUPS, ""), known if delimited else None, 0, (_guess(best),)


def _guess(expression: str) -> Guess:
    declare = "write an expression in the file's first line"
    return Guess(
        Assumed.READER, f"expression: {expression}", "the built-in one that fits best", declare
    )


def _best_expression(text: bytes) -> tuple[str, int]:
    """Returns the built-in expression that explains the most lines, and their number.

    More groups break a tie.
    """
    counts = [
        _count_explained(
            find_marked(compile_expression(e, GROUPS, ""), text, 0, len(text), ""), text
        )
        for e in EXPRESSIONS
    ]
    best = max(range(len(counts)), key=lambda k: (counts[k], EXPRESSIONS[k].count("(?<")))
    return EXPRESSIONS[best], counts[best]


def _count_explained(matches: Matches, text: bytes) -> int:
    """Counts the lines of plausible events.

    In these, the clock has the host, the text has no clock, and the line ends there.
    """
    lines = 0
    for match, (begin, end) in enumerate(matches.spans.tolist()):
        host, clock, event = (matches.of(group, match) for group in GROUPS)
        if (
            host
            and _has_entry(clock, host)
            and not _CLOCK.search(event)
            and not text[end:].partition(b"\n")[0].strip()
        ):
            lines += 1 + text.count(b"\n", begin, end)
    return lines


def _has_entry(clock: bytes, host: bytes) -> bool:
    """Whether a clock has an entry for a host.

    Compiling a pattern for each of a thousand hosts would be slow.
    """
    key = b'"' + host
    at = clock.find(key)
    while at >= 0:
        if _AFTER_NAME.fullmatch(clock, at + len(key)) and _BEFORE_NAME.fullmatch(clock, 0, at):
            return True
        at = clock.find(key, at + 1)
    return False


def _executions(
    data: bytes, delimiter: Expression | None, start: int, at: str
) -> list[tuple[int, int, str]]:
    """Returns the byte ranges between delimiters, each with the preceding delimiter's label."""
    if delimiter is None:
        return [(start, len(data), "")]
    matches = find_marked(delimiter, data, start, len(data), at)
    labels = matches.groups.get("trace", np.zeros((len(matches.spans), 2), np.int64)).tolist()
    names = ["", *(str(matches.text[begin:end], "utf-8", "replace") for begin, end in labels)]
    starts = [start, *matches.spans[:, 1].tolist()]
    ends = [*matches.spans[:, 0].tolist(), len(data)]
    return list(zip(starts, ends, names, strict=True))


def _trace(
    path: Path,
    name: str,
    matches: Matches,
    feeds: Int64,
    rejects: Rejects,
    run: Run,
    inferred: tuple[str, ...],
) -> Trace:
    data = matches.text
    where = matches.groups["clock"]
    lines = np.searchsorted(feeds, matches.spans[:, 0]) + 1
    groups = {key: texts_at(data, spans) for key, spans in matches.groups.items() if key != "clock"}
    clocks = read_clocks(data, where)
    hosts = groups.pop("host")
    good = _validate_events(
        hosts,
        clocks,
        lines,
        lambda row: matches.of("clock", row).decode("utf-8", "replace"),
        rejects,
    )
    rows = np.flatnonzero(good)
    ordered = order_by_clocks(hosts.take(rows), clocks.take(rows), str(path))
    columns: dict[str, AnyColumn] = {"name": groups.pop("event").take(rows)}
    for key, column in groups.items():
        time = _nanoseconds(column.take(rows)) if key == "timestamp" else None
        if time is not None:
            columns["time_ns"] = time
        else:
            columns[f"shiviz.{key}" if key in FIELD else key] = column.take(rows)

    columns |= {
        "process": ordered.process,
        "seq": ordered.seq,
        "kind": constant("internal", len(rows)),
        "source": constant(path.name, len(rows)),
        "line": Column(lines[rows]),
    }
    if ordered.processes:
        columns["vclock"] = ordered.vclock
    return assemble(
        columns,
        at=name,
        path=name,
        processes=ordered.processes,
        run=run,
        inferred=(*inferred, *ordered.inferred),
    )


def _validate_events(
    hosts: Column, clocks: Clocks, lines: Int64, text: Callable[[int], str], rejects: Rejects
) -> Bool:
    """Returns which events have a host and a clock that contains it, and skips the others.

    The others are recorded as skipped.
    """
    assert hosts.texts is not None, "hosts are text"
    code = {name: k for k, name in enumerate(clocks.names)}
    host = np.array([code.get(name, -1) for name in hosts.texts.to_pylist()] + [-1], np.int32)[
        hosts.array
    ]
    own = mask_of(clocks.row[np.repeat(host, clocks.lengths) == clocks.name], len(hosts))
    good = np.ones(len(hosts), np.bool_)
    for mask, reason in (
        (~hosts.filled, "the event has no host"),
        (clocks.bad, "the clock is not a JSON object of integers"),
        (~own, "the clock does not name its own host"),
    ):
        rows = np.flatnonzero(mask & good)
        rejects.add_many(lines[rows].tolist(), reason, lambda k, rows=rows: text(int(rows[k])))  # type: ignore[misc]
        good[rows] = False
    return good


def _nanoseconds(column: Column) -> Column | None:
    """Reads the nanoseconds since 1970 that GoVector and TSViz write.

    Returns None if any value is something else.
    """
    try:
        numbers = np.asarray(column.texts.cast(pa.int64()))  # type: ignore[union-attr]
    except pa.ArrowInvalid:
        return None
    used = np.unique(column.array[column.filled])
    if not len(used) or numbers[used].min() < 10**17:
        return None
    return Column(np.where(column.filled, numbers[column.array], 0), column.mask)


FORMAT = Format(
    name=NAME,
    summary="ShiViz logs with vector clocks, including those of GoVector and TSViz",
    can_read=can_read,
    read=read,
    example='Sending put request\nclient {"client": 2, "server": 1}',
)


def skip_unmatched_lines(
    data: bytes, begin: int, end: int, matched: Int64, feeds: Int64, rejects: Rejects
) -> None:
    """Records as skipped the non-blank lines that no match touches."""
    starts = np.concatenate([[begin], feeds[(feeds >= begin) & (feeds < end)] + 1])
    ends = concat(starts[1:] - 1, end)
    matched = matched[matched[:, 1] > matched[:, 0]]

    # Each match adds 1 at its first line and -1 after its last, so the running sum counts the
    # matches that touch a line.
    changes = np.zeros(len(starts) + 1, np.int64)
    np.add.at(changes, np.searchsorted(starts, matched[:, 0], side="right") - 1, 1)
    np.add.at(changes, np.searchsorted(starts, matched[:, 1] - 1, side="right"), -1)
    untouched = np.flatnonzero(np.cumsum(changes)[:-1] == 0)

    skipped = np.array(
        [row for row in untouched.tolist() if data[starts[row] : ends[row]].strip()], np.int64
    )
    line_numbers = np.searchsorted(feeds, starts[skipped]) + 1
    rejects.add_many(
        line_numbers.tolist(),
        NOT_MATCHED,
        lambda k: data[starts[skipped[k]] : ends[skipped[k]]].decode("utf-8", "replace"),
    )
