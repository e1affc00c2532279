"""Reads a test runner's output with a mapping, or as the log of a known server.

It stays one run. With ``tests = true``, which drafts set, each test is a cluster of its own.
"""

from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, order_by
from tracekit.inputs.open.text import head_of, read_text
from tracekit.inputs.parse.lines import lines_by_number, with_line_feeds
from tracekit.inputs.parse.runners.output import RunnerOutput
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.runs.counters import COUNTERS
from tracekit.inputs.read.descriptions.runs.late_lines import LateLines
from tracekit.inputs.read.descriptions.runs.logged_tests import LoggedTests
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.reader import read_with
from tracekit.trace.origins.runner_tests import mark_test, merge_tests
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.trace import Trace


def read_tests(path: Path, mapping: MappingFile) -> Trace:
    """Returns a run with the tester's verdict, and with a doubt about any late lines."""
    data = read_text(path, mapping.layout.encoding, keep_escapes=mapping.layout.keeps_escapes)
    trace = read_with(path, mapping, data)
    texts = lines_by_number(data)
    tests = RunnerOutput(texts).tests
    line = trace.get("line")
    if not tests or line is None:
        return trace

    log = _as_log(path, texts)
    events = _as_events(trace, line.array - 1)
    runs = np.searchsorted([test.last_line for test in tests], log.numbers)
    read_some = partial(_read_some, path, mapping, data, events.rows)
    doubts = LateLines(log, events, runs).doubt(events, read_some)
    return mark_test(replace(trace, inferred=(*trace.inferred, *doubts)), merge_tests(tests))


def with_tests(trace: Trace, path: Path) -> Trace:
    """Marks a run with its tests, if they are announced and its reader has taken no notice of them."""
    line = trace.get("line")
    if line is None or not RunnerOutput(lines_by_number(head_of(path))).announces_tests:
        return trace
    log = _as_log(path, lines_by_number(read_text(path)))
    events = _as_events(trace, np.maximum(line.array - 1, 0))
    tests = LoggedTests(log)
    tests.find_several(events, np.zeros(len(log), np.int64), is_declared=False)
    return in_every_reading(partial(tests.mark, number=0, events=events), trace)


def _as_log(path: Path, texts: pa.Array) -> DescribedLog:
    numbers = np.arange(1, len(texts) + 1)
    return DescribedLog(path.name, numbers, texts, Values.absent(len(texts)), ChunkScope())


def _as_events(trace: Trace, rows: Int64) -> Events:
    """Returns the columns that tell late lines from others."""
    columns = {"process": Values.of(trace.process.astype(np.int32), list(trace.processes))}
    for name in ("name", "raft.role", "raft.vote", "raft.group"):
        columns[name] = Values.of_column(trace.get(name), len(trace))
    for name in COUNTERS:
        column = trace.get(name)
        if column is not None and column.array.dtype == np.int64:
            columns[name] = Values.of_column(column, len(trace)).map(int)
    return Events(rows, columns).take(order_by(rows))


def _read_some(path: Path, mapping: MappingFile, data: bytes, rows: Int64, kept: Events) -> Trace:
    lines = np.array(with_line_feeds(data).split(b"\n"), object)
    lines[np.setdiff1d(rows, kept.rows)] = b""  # The other lines keep their numbers.
    return read_with(path, mapping, b"\n".join(lines))
