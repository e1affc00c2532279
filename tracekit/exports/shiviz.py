"""Writes each event with its vector clock, in the form that ShiViz reads by default."""

import re
from pathlib import Path
from typing import BinaryIO

import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.exports.export import Export
from tracekit.exports.text import (
    concatenate,
    json_objects,
    json_texts,
    write_lines,
)
from tracekit.trace.columns import Column
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

SHOWN = ("name", "f", "key", "value", "message", "peer")
"""The columns that follow the kind in an event's text."""
NAME = re.compile(r"[^\s{]+")
CELLS = 1 << 22
"""Clock entries written at once."""


def write(trace: Trace, path: Path) -> tuple[str, ...]:
    """Writes two lines per event: its text, then its process and vector clock. O(n p).

    The clocks are computed from happens-before instead of being copied, because ShiViz requires
    every event to tick. Fault events are not part of that order, and are left out.

    Raises
    ------
    TracekitError: TK112 if ShiViz cannot read a process's name, TK113 if the messages form a cycle.
    """
    for name in trace.processes:
        if not NAME.fullmatch(name):
            raise TracekitError(
                "TK112",
                "ShiViz cannot read the name of a process",
                at=repr(name),
                want="a name without spaces or braces",
            )

    execution = Execution(trace)
    order = execution.happens_before
    if len(order.unordered):
        raise TracekitError(
            "TK113",
            "the recorded order has a cycle, which vector clocks cannot represent",
            at=trace.event(int(order.unordered[0])),
            found=f"{len(order.unordered):,} events on a cycle or after one",
        )

    rows = execution.program_order.rows
    rows = rows[trace.kind[rows] != Kind.FAULT]

    def log(file: BinaryIO) -> None:
        step = max(1, CELLS // max(1, len(trace.processes)))
        for start in range(0, len(rows), step):
            some = rows[start : start + step]
            clocks = _clocks(order.frontiers(some), trace.processes)
            hosts = pc.take(pa.array(trace.processes, pa.string()), pa.array(trace.process[some]))
            write_lines(file, concatenate(_texts(trace, some), "\n", hosts, " ", clocks))

    write_whole(path, log, kinds.SHIVIZ)
    faults = len(trace) - len(rows)
    kept = [] if not faults else [f"{faults:,} faults (they are not part of the causal order)"]
    return (
        *kept,
        (
            "all columns except each event's text, and the run's declarations, "
            "which ShiViz cannot store"
        ),
    )


def _clocks(vectors: Int64, processes: tuple[str, ...]) -> pa.Array:
    """Formats each row as a JSON object of its non-zero entries."""
    entries = zip(processes, vectors.T, strict=False)
    members = {name: json_texts(Column(counts, counts != 0)) for name, counts in entries}
    return json_objects(members)(0, len(vectors))


def _texts(trace: Trace, rows: Int64) -> pa.Array:
    """Returns each event's text, on one line and never empty."""
    kinds = pa.array([kind.label for kind in Kind], pa.string())
    parts = [pc.take(kinds, pa.array(trace.kind[rows]))]
    for name in SHOWN:
        column = trace.columns.get(name)
        if isinstance(column, Column):
            parts.append(column.take(rows).to_arrow().cast(pa.string()))
    words = pc.binary_join_element_wise(*parts, " ", null_handling="skip")
    return pc.replace_substring_regex(words, r"[\x00-\x1f\x7f\x{85}\x{2028}\x{2029}{}]+", " ")


EXPORT = Export(
    name="shiviz",
    summary="ShiViz logs: the events' text and vector clocks, computed from happens-before",
    endings=(".shiviz", ".log"),
    kind=kinds.SHIVIZ,
    write=write,
)
