"""The JSON of Chrome's and Perfetto's trace viewers.

Threads become processes, slices spans, and flows messages.

See "Trace Event Format", Chromium project. Times are in microseconds, on one clock.
"""

import re
from collections import defaultdict
from dataclasses import replace
from itertools import count as numbers
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, concat, factorize, isin, order_by, ordinals
from tracekit.base.immutable import immutable
from tracekit.base.words import count
from tracekit.inputs.open.files import read_block
from tracekit.inputs.open.text import first_line, open_stream
from tracekit.inputs.parse.columns import coded, collector_paused, constant
from tracekit.inputs.parse.times.dates import scale
from tracekit.inputs.read.accounts.ledger import count_records
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.tracing.json_records import Records, read_records
from tracekit.kernels.engine import kernels
from tracekit.order.spans import combined, roots
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.run import Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NAME = "perfetto"
EXAMPLE = '{"traceEvents":[{"ph":"X","name":"work","pid":1,"tid":1,"ts":10,"dur":5}]}'
SLICE, BEGIN, END, INSTANT, OUT, IN = range(6)
PHASES = {
    "X": (SLICE,),
    "B": (BEGIN,),
    "E": (END,),
    "s": (OUT,),
    "t": (IN, OUT),
    "f": (IN,),
    **dict.fromkeys("iIRbne", (INSTANT,)),
}
"""The entries for each phase. Asynchronous slices (b, n, e) may change threads, so their parts
become instants."""
OTHER_PHASES = tuple("MCPNODVvc()STpF=")
"""Metadata, counters, samples, objects, memory dumps and deprecated phases, which order no
events."""
VERBS = {"b": "begins ", "e": "ends "}
OPEN_END = 1 << 62
ENTRY = np.dtype(
    [(name, np.int64) for name in ("what", "thread", "time", "end", "name", "flow", "line")]
)
_START = re.compile(rb"\s*([\[{])")
_PHASE = re.compile(rb'"ph"\s*:\s*"\w"')


def can_read(path: Path, head: bytes) -> bool:
    """Whether the file begins with trace events, in a list or under ``traceEvents``."""
    start = _START.match(head)
    return bool(
        start
        and (b'"pid"' if start[1] == b"[" else b'"traceEvents"') in head
        and _PHASE.search(head)
    )


def read(path: Path) -> list[Trace]:
    """Reads the file as one execution. O(n log n).

    Raises
    ------
    TracekitError: TK101 or TK202 if the file cannot be read, TK201 if it has no event.
    """
    with open_stream(path) as stream:
        head = read_block(stream, 4096, path)
    log = _EventCollector(Rejects(path.name))
    bare = head.lstrip().startswith(b"[")
    with collector_paused():
        key = "" if bare else "traceEvents"  # the format allows a bare list that is never closed
        for records in read_records(
            path, key, lambda value, line: None, log.rejects, may_be_unclosed=bare
        ):
            log.add(records)
    entries = np.concatenate([np.empty(0, ENTRY), *log.entries])
    if (entries["what"] == END).all():
        raise wrong_format(path, NAME, first_line(head), f"trace events, as in  {EXAMPLE}")
    return [
        replace(_trace(path, log, entries), accounts=(count_records(log.rejects, NAME, log.used),))
    ]


class _EventCollector:
    """Collects trace events as numeric entries."""

    def __init__(self, rejects: Rejects) -> None:
        self.rejects = rejects
        self.entries: list[Any] = []
        self.threads: defaultdict[tuple[Any, Any], int] = defaultdict(numbers().__next__)
        self.names: defaultdict[str, int] = defaultdict(numbers().__next__)
        self.flows: defaultdict[tuple[Any, ...], int] = defaultdict(numbers().__next__)
        self.labels: dict[Any, str] = {}  # keyed by pid, or by (pid, tid)
        self.skipped = self.used = 0

    def add(self, records: Records) -> None:
        entries = []
        for event, line in zip(records.values, records.line.tolist(), strict=True):
            try:
                if event and event.get("ph") not in (*PHASES, *OTHER_PHASES):
                    self.rejects.add(line, "the trace event has no known phase (ph)")
                elif some := self._entries(event, line):
                    entries += some
                    self.used += 1
                else:
                    self.rejects.ignored += 1
            except KeyError, TypeError, ValueError, OverflowError:
                self.rejects.add(
                    line, "the trace event lacks a field, or has one of the wrong type"
                )
        self.entries.append(np.array(entries, ENTRY))

    def _entries(self, event: dict[str, Any], line: int) -> list[tuple[int, ...]]:
        phase = event.get("ph", "M")
        name = event.get("name", "")
        where = (event.get("pid", 0), event.get("tid", 0))
        if phase == "M" and name in ("process_name", "thread_name"):
            self.labels[where if name == "thread_name" else where[0]] = str(event["args"]["name"])
        if phase not in PHASES:
            self.skipped += phase != "M"
            return []

        time = _nanoseconds(event["ts"])
        length = _nanoseconds(event.get("dur", -1))

        # Flows attach only to slices, so writers draw an instant as the shortest possible slice.
        parts = (INSTANT,) if phase == "X" and 0 <= length <= 1 else PHASES[phase]
        flow = -1
        if phase in "stf":
            scoped = event.get("id2") or {"global": event["id"]}
            identity = (where[0], scoped["local"]) if "local" in scoped else scoped["global"]
            flow = self.flows[event.get("cat"), name, identity]
        elif "bind_id" in event:
            flow = self.flows[event["bind_id"],]
            if event.get("flow_in"):
                parts += (IN,)
            if event.get("flow_out"):
                parts += (OUT,)
        label = self.names[VERBS.get(phase, "") + name]
        end = time + length if length >= 0 else OPEN_END
        return [(what, self.threads[where], time, end, label, flow, line) for what in parts]

    def processes(self) -> list[str]:
        """Names each thread, as in ``Browser/IO``.

        Threads that would share a name get their ids appended.
        """
        names = []
        users = defaultdict[str, int](int)
        for pid, tid in self.threads:
            process = self.labels.get(pid) or str(pid)
            thread = self.labels.get((pid, tid)) or str(tid)
            names.append(process if process == thread else f"{process}/{thread}")
            users[names[-1]] += 1
        return [
            name if users[name] == 1 and name.strip() else f"{name}#{pid}.{tid}"
            for name, (pid, tid) in zip(names, self.threads, strict=True)
        ]


def _nanoseconds(microseconds: Any) -> int:
    time = scale(microseconds if type(microseconds) is int else float(microseconds), "us")
    if abs(time) >= OPEN_END // 2:
        raise OverflowError
    return time


@immutable
class _Slices:
    """Slices as `ENTRY` records.

    Each comes after its parent, the slice that encloses it (-1 if none does).
    """

    entries: Any
    parent: Int64

    @classmethod
    def of(cls, entries: Any) -> _Slices:
        loops = kernels("lanes", work=len(entries))
        halves = entries[isin(entries["what"], (BEGIN, END))]
        halves = halves[order_by(halves["thread"], halves["time"])]
        opens = halves["what"] == BEGIN
        close = np.full(len(halves), -1)
        loops.brackets(halves["thread"].copy(), opens, close, np.empty_like(close))
        halves["end"] = np.where(close >= 0, halves["time"][close], OPEN_END)
        slices = np.concatenate([entries[entries["what"] == SLICE], halves[opens]])
        slices = slices[order_by(slices["thread"], slices["time"], -slices["end"])]
        parent = np.empty(len(slices), np.int64)
        loops.enclosing(slices["thread"].copy(), slices["end"].copy(), parent)
        return cls(slices, parent)


def _events(entries: Any, slices: _Slices) -> tuple[Any, Int64]:
    """Returns all events as `ENTRY` records in time order.

    It also returns the slice that each starts or ends, or -1.
    """
    points = entries[entries["what"] >= INSTANT]
    begins = slices.entries.copy()
    ended = np.flatnonzero(begins["end"] < OPEN_END)[::-1]  # inner slices end first
    ends = begins[ended]
    # At equal times, slices end, then slices start, then a thread's other events follow in file
    # order, and empty slices end last.
    written = ordinals(combined(factorize(points["time"])[1], points["thread"]), points["line"])
    tie_break = np.concatenate(
        [np.full(len(begins), -1), np.where(ends["end"] > ends["time"], -2, OPEN_END), written]
    )
    begins["what"], ends["what"], ends["time"] = BEGIN, END, ends["end"]
    events = np.concatenate([begins, ends, points])
    order = order_by(events["time"], tie_break, events["what"])
    return events[order], np.concatenate([np.arange(len(begins)), ended, np.full(len(points), -1)])[
        order
    ]


def _flows(events: Any) -> tuple[Int64, Int64]:
    """Returns the rows of sends and receives.

    Ids are reused, so a flow comes from the latest start with its id.
    """
    rows = np.flatnonzero(events["what"] >= OUT)
    rows = rows[order_by(events["flow"][rows])]
    out = events["what"][rows] == OUT
    flow = events["flow"][rows]
    joined = out[:-1] & ~out[1:] & (flow[:-1] == flow[1:])
    return rows[:-1][joined], rows[1:][joined]


def _trace(path: Path, log: _EventCollector, entries: Any) -> Trace:
    slices = _Slices.of(entries)
    processes = log.processes()
    names = list(log.names)
    events, span = _events(entries, slices)

    # Each flow is a message, numbered by its position in `sends` and `receives`.
    sends, receives = _flows(events)
    kind = np.zeros(len(events), np.int64)
    message = np.full(len(events), -1)
    peer = np.full(len(events), -1)
    for rows, way, other_ends in ((sends, Kind.SEND, receives), (receives, Kind.RECEIVE, sends)):
        kind[rows] = way
        message[rows] = np.arange(len(rows))
        peer[rows] = events["thread"][other_ends]

    begins = events["what"] == BEGIN
    ends = events["what"] == END
    name_codes = np.select([begins, ends], [0, 1], events["name"] + 2)
    columns: dict[str, AnyColumn] = {
        "process": coded(processes, events["thread"]),
        "kind": coded([kind.label for kind in Kind], kind),
        "name": coded(["span.start", "span.end", *names], name_codes),
        "time_ns": Column(events["time"].copy()),
        "message": Column(message, message >= 0),
        "peer": coded(processes, peer),
        "source": constant(path.name, len(events)),
        "line": Column(events["line"].copy()),
    }

    def of_own_slice(values: Int64) -> Int64:
        """Returns the value of each event's slice, or -1 if it has none."""
        return concat(values, -1)[span]

    ids = pa.array(np.arange(len(slices.parent)) + 1).cast(pa.string())
    parent = np.where(begins, of_own_slice(slices.parent), -1)
    root = of_own_slice(roots(slices.parent)[0])
    for name, codes in (("span.id", span), ("span.parent", parent), ("span.trace", root)):
        columns[name] = Column(codes.astype(np.int32), codes >= 0, ids)
    columns["span.name"] = coded(names, np.where(span >= 0, events["name"], -1))
    start = of_own_slice(slices.entries["time"])
    columns["span.duration_ns"] = Column(events["time"] - start, ends)

    unmatched = int((events["what"] >= OUT).sum()) - 2 * len(sends)
    return assemble(
        columns,
        at=str(path),
        path=str(path),
        run=Run(system="Chrome trace"),
        set_aside=log.rejects.result(),
        inferred=_describe_unused(unmatched, log.skipped),
    )


def _describe_unused(flows: int, records: int) -> tuple[str, ...]:
    """Says how many flow events have no other end, and how many records are not events."""
    notes = []
    if flows > 0:
        notes.append(
            f"{count(flows, 'flow event')} without a matching end, not used to order events"
        )
    if records > 0:
        notes.append(f"{count(records, 'record')} of counters, samples and objects ignored")
    return tuple(notes)


FORMAT = Format(
    name=NAME,
    summary="Chrome's and Perfetto's trace events as JSON; flows are messages",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)
