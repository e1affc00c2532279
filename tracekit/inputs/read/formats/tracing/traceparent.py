"""Any log whose lines contain a W3C ``traceparent``: plain text, logfmt, JSON Lines or access logs.

See `Trace Context <https://www.w3.org/TR/trace-context/>`_, section 3.2. Each call gets a new
header value, so two processes that log the same value have exchanged a message. The direction is
not recorded, so we assume that the process that logged the value first is the sender.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin, order_by
from tracekit.base.statements import Assumed
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import coded
from tracekit.inputs.parse.lines import split_lines
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.times.dates import nanoseconds
from tracekit.inputs.parse.times.rollovers import without_summer_time
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.tracing.span_table import cells
from tracekit.order.happens_before import HappensBefore
from tracekit.order.messages.matching import match
from tracekit.order.program import ProgramOrder
from tracekit.order.spans import combined, text_codes
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import Column, from_arrow, numbers_of
from tracekit.trace.join import joint_path, with_accounts_of
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.run import Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import NO_CONTEXT, Trace

NAME = "traceparent"
SYSTEM = "W3C Trace Context"
EXAMPLE = (
    "2026-03-01T10:00:00.120Z service=shop calling bank "
    "00-5b8efff798038103d269b633813fc60c-eee19b7ec3c1b174-01"
)
CONTEXT = r"\b(?:[0-9a-e][0-9a-f]|f[0-9a-e])-(?P<found>[0-9a-f]{32}-[0-9a-f]{16})-[0-9a-f]{2}\b"
CLUES = Clues(
    harmless=r"-0{32}-|-0{16}-",
    suspect=r"\b00-[0-9a-f]{8}|-[0-9a-f]{16}-0[01]\b",
    by_likeness=False,
    may_be_torn=True,
)
"""A line without a traceparent matters only if it has the remains of one."""
FIELD = r'(?:^|[\s{,])"?(?:%s)(?:"\s*:\s*|=)"?'
"""Matches the start of a field in JSON or logfmt."""
PROCESSES = (
    r"^(?P<found>[A-Za-z][\w.-]*[-_]\d+) +\| ",  # docker compose logs
    FIELD % r"service|service[._]name|app|process|node" + r"(?P<found>[\w./@-]+)",
)
ISO = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z|[+-]\d\d:?\d\d)?"
TIMES = (
    (FIELD % "ts|time|timestamp" + r"(?P<found>\d{10}(?:\.\d{1,9})?)\b", "s"),
    (FIELD % "ts|time|timestamp" + r"(?P<found>\d{13})\b", "ms"),
    (f"(?P<found>{ISO})", "iso"),
    (r"\[(?P<found>\d\d/\w{3}/\d{4}:\d\d:\d\d:\d\d [+-]\d{4})\]", "%d/%b/%Y:%H:%M:%S %z"),
)
MESSAGE = FIELD % "msg|message" + r'"(?P<found>(?:[^"\\]|\\.)+)"'
ARRIVAL = r"(?i)\b(?:receiv|recv|incoming|inbound|handling|consum)"
"""A line with such a word is not a send, even if it comes first. The sender has no log, or its
clock is ahead."""


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file begins with text that contains a traceparent."""
    return b"\0" not in head and re.search(CONTEXT.encode(), head) is not None


def read(path: Path) -> list[Trace]:
    """Reads an event for each line with a valid traceparent. O(bytes).

    Raises
    ------
    TracekitError: TK101 or TK202 if the file cannot be read, TK201 if no line has a traceparent.
    """
    data = read_text(path)
    rejects = Ledger(path.name, NAME, data)
    numbers, all_lines = split_lines(data)
    context = _find(all_lines, CONTEXT)
    has_zero_id = pc.match_substring_regex(context, "^0+-|-0+$")
    valid = numbers_of(pc.invert(has_zero_id).fill_null(False))
    if not valid.any():
        raise wrong_format(path, NAME, first_line(data), f"lines such as  {EXAMPLE}")

    skipped = np.flatnonzero(~valid)
    rejects.add_many(
        numbers[skipped].tolist(), NO_CONTEXT, lambda k: all_lines[int(skipped[k])].as_py()
    )
    lines = all_lines.filter(valid).cast(pa.string())
    context = context.filter(valid)

    # The process defaults to the file's name. The event's name defaults to the line without its
    # container, time and traceparent.
    file_stem = path.name.split(".")[0] or path.name
    rest = pc.replace_substring_regex(
        lines, rf"{PROCESSES[0]}|{ISO}|\s*(?:traceparent[=:] ?)?{CONTEXT}", ""
    )
    table = pa.table(
        {
            "process": pc.coalesce(*(_find(lines, pattern) for pattern in PROCESSES), file_stem),
            "name": pc.coalesce(_find(lines, MESSAGE), pc.utf8_trim_whitespace(rest)),
            "time_ns": pc.coalesce(
                *(_times(_find(lines, pattern), unit) for pattern, unit in TIMES)
            ),
            "span.trace": pc.utf8_slice_codeunits(context, 0, 32),
            "span.id": pc.utf8_slice_codeunits(context, 33),
            "source": pa.repeat(path.name, len(lines)),
            "line": numbers[valid],
        }
    )

    if not table["time_ns"].null_count:
        process = Values.of_texts(table["process"]).codes
        times = without_summer_time(numbers_of(table["time_ns"].combine_chunks()), process)
        table = table.set_column(table.column_names.index("time_ns"), "time_ns", pa.array(times))
    trace = _trace(table, str(path), one_file=True)
    return [rejects.close(trace, CLUES)]


def is_log(trace: Trace) -> bool:
    """Whether the trace was read by this format."""
    return trace.run.system == SYSTEM


def merge(traces: Sequence[Trace]) -> Trace:
    """Merges several such logs into one run."""
    types = dict.fromkeys(("name", "span.trace", "span.id", "source"), pa.string())
    types |= dict.fromkeys(("time_ns", "line"), pa.int64())
    tables = [
        pa.table(
            {"process": pa.array(trace.processes).take(trace.process)}
            | {
                name: cells(trace, name, np.arange(len(trace)), kind)
                for name, kind in types.items()
            }
        )
        for trace in traces
    ]
    merged = _trace(pa.concat_tables(tables), joint_path(traces), one_file=False)
    return with_accounts_of(traces, merged)


def _find(lines: pa.Array, pattern: str) -> pa.Array:
    return pc.struct_field(extract_groups(lines, pattern), "found").cast(pa.string())


def _times(texts: pa.Array, unit: str) -> pa.Array:
    values = Values.of_texts(texts)
    return nanoseconds(values, unit).take(pa.array(values.codes, mask=~values.present))


def _trace(table: pa.Table, path: str, *, one_file: bool) -> Trace:
    timed = not table["time_ns"].null_count
    table = table.sort_by("time_ns") if timed else table
    columns = {
        name: from_arrow(table[name])
        for name in table.column_names
        if table[name].null_count < len(table)
    }
    columns["kind"] = coded(["internal"], np.zeros(len(table), np.int64))
    trace = assemble(columns, at=path, path=path, run=Run(system=SYSTEM))
    if not timed and not one_file:
        return replace(
            trace,
            inferred=(
                (
                    "no messages are inferred, because some lines have no timestamp and senders "
                    "cannot be identified"
                ),
            ),
        )

    time = numbers_of(table["time_ns"].combine_chunks()) if timed else np.arange(len(trace))
    sends, receives = _messages(trace, time)
    linked = _with_messages(trace, sends, receives)
    program = ProgramOrder.of(linked)
    if len(HappensBefore.of(linked, program, match(linked, program)).unordered):
        # A cycle would look like a violation. Only guesses between lines with equal times can
        # create one.
        later = time[sends] < time[receives]
        return _with_messages(trace, sends[later], receives[later])
    return linked


def _with_messages(trace: Trace, sends: Int64, receives: Int64) -> Trace:
    if not len(sends):
        return trace
    kind = trace.kind.copy()
    message = np.full(len(trace), -1)
    peer = np.full(len(trace), -1)
    kind[sends] = Kind.SEND
    kind[receives] = Kind.RECEIVE
    message[sends] = message[receives] = sends
    peer[receives] = trace.process[sends]
    more = {"message": Column(message, message >= 0), "peer": coded(trace.processes, peer)}
    assumed = Guess(
        Assumed.READER,
        "each traceparent was sent by the process that logged it first",
        "assumed",
        "",
    )
    return replace(trace, kind=kind, columns={**trace.columns, **more}, inferred=(assumed,))


def _messages(trace: Trace, time: Int64) -> tuple[Int64, Int64]:
    """Returns the rows of sends and receives.

    A value's first line sends to its first line at each other process.
    """
    rows = np.arange(len(trace))
    context = combined(text_codes(trace, "span.trace", rows), text_codes(trace, "span.id", rows))
    rows = np.unique(combined(context, trace.process.astype(np.int64)), return_index=True)[1]
    arrives = numbers_of(pc.match_substring_regex(cells(trace, "name", rows), ARRIVAL))
    order = order_by(context[rows], time[rows], arrives)
    rows = rows[order]
    arrives = arrives[order]
    first = np.searchsorted(context[rows], context[rows])
    other = first != np.arange(len(rows))
    tied = first[other & ~arrives & (time[rows] == time[rows[first]])]  # either may be the sender
    sent = other & ~arrives[first] & ~isin(first, tied)
    return rows[first[sent]], rows[sent]


FORMAT = Format(
    name=NAME,
    summary="any log whose lines contain a W3C traceparent",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
    fallback=True,
)
