"""Writes trace events for ui.perfetto.dev and chrome://tracing.

There is a track per process and an arrow per message.

Arrows attach only to slices, so each event becomes a slice of one nanosecond. Spans and operations
can overlap arbitrarily, so they become asynchronous slices.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Rows, concat
from tracekit.base.words import count
from tracekit.exports.text import (
    as_json,
    batches,
    concatenate,
    enclose,
    json_objects,
    json_texts,
    quote_all,
    write_json_lines,
)
from tracekit.exports.window import DECLARATIONS, MEANING, Window, diagram
from tracekit.inputs.read.formats.tracing.span_table import cells
from tracekit.order.spans import span_rows
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole


def draw(window: Window, path: Path) -> tuple[str, ...]:
    """Writes times relative to the first event, and each event's fields as its arguments.

    O(n log n).
    """
    writer = _Writer(window)

    def document(file: BinaryIO) -> None:
        file.write(
            b'{"displayTimeUnit":"ns","traceEvents":[{"ph":"M","pid":0,"name":"tracekit","args":{}}\n'
        )
        for part in (writer.tracks, writer.events, writer.arrows, writer.intervals):
            for members in part():
                write_json_lines(file, enclose(",{", members, "}"))
        file.write(b"]}\n")

    write_whole(path, document, kinds.PERFETTO)
    early = int((writer.time[window.receives] < writer.time[window.sends]).sum())
    skew = (
        f"viewers draw no arrow for {count(early, 'message')} received before being sent, "
        "by the recorded clocks"
    )
    return (MEANING, DECLARATIONS, skew) if early > 0 else (MEANING, DECLARATIONS)


class _Writer:
    """Formats the members of trace events in batches."""

    def __init__(self, window: Window) -> None:
        self.window = window
        self.trace = window.trace
        self.time = window.times()
        self.rows = window.rows[np.argsort(self.time[window.rows])]
        self.time[self.rows] -= self.time[self.rows[:1]]

    def at(self, rows: Rows) -> pa.Array:
        track = self.trace.process[rows] + 1
        whole, fraction = np.divmod(self.time[rows], 1000)
        digits = pc.ascii_lpad(concatenate(fraction), 3, "0")
        return concatenate(',"pid":', track, ',"tid":', track, ',"ts":', whole, ".", digits)

    def tracks(self) -> Iterator[pa.Array]:
        used = np.unique(self.trace.process[self.rows])
        names = quote_all(self.trace.processes).take(used)
        track = concatenate(',"pid":', used + 1, ',"tid":', used + 1)
        for what in ("process_name", "thread_name"):
            yield concatenate(f'"ph":"M","name":"{what}"', track, ',"args":{"name":', names, "}")

    def events(self) -> Iterator[pa.Array]:
        members = {
            name: json_texts(column.take(self.rows)) for name, column in self.trace.columns.items()
        }
        members["tracekit.event"] = lambda start, end: as_json(
            self.window.events(self.rows[start:end])
        )
        fields = json_objects(members)
        for start, end in batches(len(self.rows)):
            rows = self.rows[start:end]
            names = as_json(self.window.labels(rows))
            yield concatenate(
                '"ph":"X","dur":0.001,"name":', names, self.at(rows), ',"args":', fields(start, end)
            )

    def arrows(self) -> Iterator[pa.Array]:
        """Yields the arrows. Each gets its own id, even within one multicast."""
        for phase, rows in (('"f","bp":"e"', self.window.receives), ('"s"', self.window.sends)):
            for start, end in batches(len(rows)):
                head = f'"ph":{phase},"cat":"message","name":"message","id":'
                yield concatenate(head, np.arange(start, end) + 1, self.at(rows[start:end]))

    def intervals(self) -> Iterator[pa.Array]:
        operations = self.window.execution.operations
        inside = concat(self.window.inside, False)
        for what, column, (starts, ends) in (
            ("span", "span.name", span_rows(self.trace)),
            ("operation", "f", (operations.invoke, operations.completion)),
        ):
            whole = np.flatnonzero(inside[starts] & inside[ends])
            for start, end in batches(len(whole)):
                some = whole[start:end]
                names = as_json(
                    cells(self.trace, column, starts[some], pa.string()).fill_null(what)
                )
                for phase, rows in (("b", starts[some]), ("e", ends[some])):
                    head = f'"ph":"{phase}","cat":"{what}","id2":{{"local":"0x'
                    yield concatenate(head, some + 1, '"},"name":', names, self.at(rows))


EXPORT = diagram(
    "perfetto",
    "Chrome's and Perfetto's JSON: a track per process, an arrow per message",
    (".perfetto.json",),
    kinds.PERFETTO,
    draw,
    "open {} at https://ui.perfetto.dev",
)
