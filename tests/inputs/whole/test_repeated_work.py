"""What has been read once is not read again, and many sources cost no more than their lines."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

import tracekit
from tracekit.base.statements import Assumed
from tracekit.inputs.open.memory_files import MemoryPath, Origin, with_origin
from tracekit.inputs.read.drafts import infer, line_shapes
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.provenance.guesses import Alternative, Guess

pytestmark = pytest.mark.slow

CALLS = ["put x=1 ok", "put x=2 ok", "get x=1 ok"]


def write_calls(path, calls):
    path.write_text("".join(f"10:00:0{k}.000 n1 {call}\n" for k, call in enumerate(calls)))
    return path


def test_a_log_is_read_once_with_its_draft(tmp_path, monkeypatch):
    readings = []

    def count_readings(path, mapping, *arguments):
        readings.append(mapping.drafted)
        return read_with(path, mapping, *arguments)

    read_with = infer.read_with
    monkeypatch.setattr(infer, "read_with", count_readings)
    monkeypatch.setattr("tracekit.inputs.whole.one_log.read_mapped", None)
    monkeypatch.setattr("tracekit.inputs.whole.guessed_lines.MAX_BYTES", 0)
    assert len(tracekit.read_trace(write_calls(tmp_path / "app.log", CALLS))) == len(CALLS)
    assert sum(readings) == 1


def test_a_log_that_has_grown_since_its_draft_is_read_again(tmp_path):
    log = write_calls(tmp_path / "app.log", CALLS)
    draft = infer.draft([log])
    assert len(draft.read(write_calls(log, CALLS * 2))) == 2 * len(CALLS)


def test_another_reading_is_relocated_for_thousands_of_sources():
    lines = np.arange(1, 2001)
    builder = TraceBuilder(["p"])
    files = []
    for line in lines:
        builder.add({"process": "p", "kind": "internal", "source": f"sshd-{line}", "line": 1})
        origin = Origin("syslog", ["syslog"], np.zeros(1, np.int64), np.array([line]))
        files.append(MemoryPath.of_file(Path("syslog", f"sshd-{line}"), b"text\n", origin))
    plain = builder.build()
    other = Alternative("another reading", "its evidence", "an option", lambda: plain)
    guess = Guess(Assumed.READER, "this reading", "its evidence", "an option", [other])

    trace = with_origin(replace(plain, inferred=(guess,)), *files)
    for reading in (trace, trace.inferred[0].alternatives[0].reread()):
        assert list(map(reading.source, range(len(lines)))) == [f"syslog:{line}" for line in lines]


def test_the_common_shapes_leave_out_the_names_that_cannot_be_merged(monkeypatch):
    monkeypatch.setattr(line_shapes, "MAX_SHAPES_TO_MERGE", 10)
    lines = [*(f"greeted {letter * 3} warmly" for letter in "ghijklmnopqrs"), *["gone home"] * 2]
    shapes = line_shapes.find_shapes(lines)
    assert [shape.template for shape in shapes] == ["greeted {} warmly", "gone home"]
    assert sum(len(shape.lines) for shape in shapes) < len(lines)
