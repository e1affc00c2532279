"""Chrome's trace events: slices, flows, and the two ways to write a file."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import HealthCheck, given
from hypothesis import strategies as st

from tests.inputs.read.fuzz import damaged, mistyped, survives
from tests.support.strategies import examples
from tracekit.execution import Execution
from tracekit.inputs.read.formats.tracing.perfetto import FORMAT
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels.engine import kernels
from tracekit.trace.trace import Trace


def event(phase: str, thread: int, time: float, **more: Any) -> dict[str, Any]:
    return {"ph": phase, "pid": thread, "tid": thread, "ts": time, "name": "x", **more}


def read(folder: Path, events: list[dict[str, Any]]) -> Trace:
    """From a list that was never closed."""
    (folder / "t").write_text("[\n" + "".join(json.dumps(one) + ",\n" for one in events))
    trace = read_trace(folder / "t")
    assert not trace.set_aside.count
    return trace


@pytest.mark.parametrize(("events", "arrows"), [
    ([event("f", 3, 3, id=1), event("t", 2, 2, id=1), event("s", 1, 1, id=1)], ["12", "23"]),
    ([event(phase, k, k, id=1) for k, phase in enumerate("fsfsfs")], ["12", "34"]),
    ([event("f", 2, 1, id=1), event("s", 1, 1, id=1)], ["12"]),
    ([event("s", 1, 1, id=1, cat="a"), event("f", 2, 2, id=1, cat="b")], []),
    ([event("s", 1, 1, id2={"local": 1}), event("f", 2, 2, id2={"local": 1})], []),
    ([event("X", 1, 1, dur=5, bind_id=1, flow_out=True), event("X", 2, 2, dur=1, bind_id=1, flow_in=True)], ["12"]),
])  # fmt: skip
def test_flows_become_happens_before_edges(
    tmp_path: Path, events: list[dict[str, Any]], arrows: list[str]
) -> None:
    trace = read(tmp_path, events)
    edges = Execution(trace).happens_before.edges()
    assert [
        trace.event(a)[0] + trace.event(b)[0]
        for a, b in zip(edges.sources, edges.targets, strict=True)
    ] == arrows


def test_slices_nest(tmp_path: Path) -> None:
    slices = [
        event("E", 1, 0),
        event("B", 1, 1),
        event("X", 1, 2, dur=1.5),
        event("B", 1, 2),
        event("E", 1, 5),
    ]
    trace = read(tmp_path, slices)
    found = [
        tuple(map(trace.fields(row).get, ("span.id", "span.parent", "span.duration_ns")))
        for row in range(5)
    ]
    assert found == [
        ("1", None, None),
        ("2", "1", None),
        ("3", "2", None),
        ("3", None, 1500),
        ("2", None, 3000),
    ]


@pytest.mark.parametrize("work", [0, 10**9])
@examples(50)
@given(st.lists(st.tuples(st.integers(0, 1), st.integers(0, 5)), min_size=1, max_size=10))
def test_kernels_against_their_definitions(work: int, drawn: list[tuple[int, int]]) -> None:
    loops = kernels("lanes", work)
    n = len(drawn)
    owner = np.sort([o for o, _ in drawn])
    end = np.array([e for _, e in drawn])
    parent = np.empty(n, np.int64)
    close = np.full(n, -1)
    opens = end < 3
    loops.enclosing(owner, end, parent)
    loops.brackets(owner, opens, close, np.empty(n, np.int64))
    for i in range(n):
        own = np.flatnonzero(owner == owner[i])
        assert parent[i] == max((k for k in own if k < i and end[k] >= end[i]), default=-1)
        assert close[i] == min(
            (k for k in own if opens[i] and k > i and opens[i : k + 1].mean() == 0.5), default=-1
        )


SAMPLE = {
    "traceEvents": [
        event("M", 1, 0, name="thread_name", args={"name": "io"}),
        event("X", 1, 1, dur=4, bind_id=1, flow_out=True),
        event("t", 2, 2, id2={"local": 1}),
    ]
}


@examples(60, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(damaged(json.dumps(SAMPLE).encode()))
def test_damaged_files(tmp_path: Path, data: bytes) -> None:
    survives(FORMAT, tmp_path, data)


@pytest.mark.slow
def test_values_of_wrong_types(tmp_path: Path) -> None:
    for document in mistyped(SAMPLE):
        survives(FORMAT, tmp_path, json.dumps(document).encode())
