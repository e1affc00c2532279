"""Logs with W3C traceparents: what is found in a line, and when two lines are a message."""

from pathlib import Path

import pytest
from hypothesis import HealthCheck, given

from tests.inputs.read.fuzz import damaged, survives
from tests.support.strategies import examples
from tracekit.execution import Execution
from tracekit.inputs.read.formats.tracing.span_files import merge_traced
from tracekit.inputs.read.formats.tracing.traceparent import FORMAT
from tracekit.inputs.whole.one_file import read_trace

NONE, ONE, TWO = (f"00-{1:032x}-{span:016x}-01" for span in range(3))
EARLY = "2026-03-01T10:00:00Z"
LATE = "2026-03-01T10:00:01Z"
LINES = {
    f'::1 - - [01/Mar/2026:11:00:00 +0100] "GET / HTTP/1.1" 200 "{ONE}"': "web",
    f'{{"time":1772359200000,"service":"cart","headers":{{"traceparent":"{ONE}"}}}}': "cart",
    f"ts=1772359200.0 app=cart traceparent={ONE}": "cart",
    f"2026-03-01 10:00:00 LOG: SELECT 1 /*traceparent='{ONE}'*/": "web",
}


@pytest.mark.parametrize(("line", "process"), LINES.items())
def test_lines_with_a_traceparent_become_events(tmp_path: Path, line: str, process: str) -> None:
    (tmp_path / "web.log").write_text(f"starting\n{line}\n{NONE}\nff{ONE[2:]}\n")
    trace = read_trace(tmp_path / "web.log")
    assert (len(trace), trace.processes, trace.source(0)) == (1, (process,), "web.log:2")
    assert trace.fields(0)["time_ns"] == 1772359200 * 10**9


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("a", "b", "senders"), [
    (f"{EARLY} {ONE}", f"{LATE} {ONE}\n{LATE} again {ONE}", ["a:0"]),
    (f"{EARLY} {ONE}", f"{LATE} {TWO}", []),
    (f"{EARLY} {ONE}", f"{EARLY} {ONE}", []),
    (f"{EARLY} {ONE}", f"{EARLY} received {ONE}", ["a:0"]),
    (f"{LATE} {ONE}", f"{EARLY} received {ONE}", []),
    (ONE, f"{LATE} {ONE}", []),
    (f"{EARLY} received {TWO}\n{EARLY} {ONE}", f"{EARLY} received {ONE}\n{EARLY} {TWO}", []),
], ids=["call", "other call", "tie", "tie with a word", "skew", "no time", "cycle"])  # fmt: skip
def test_messages_in_either_order_of_the_files(
    tmp_path: Path, a: str, b: str, senders: list[str]
) -> None:
    (tmp_path / "a").write_text(a)
    (tmp_path / "b").write_text(b)
    for names in ("ab", "ba"):
        (trace,) = merge_traced([read_trace(tmp_path / name) for name in names], always=False)
        assert [
            trace.event(row) for row in Execution(trace).happens_before.edges().sources
        ] == senders


def test_other_formats_come_first(tmp_path: Path) -> None:
    (tmp_path / "h").write_text(f'{{:process 0, :type :invoke, :f :write, :value "{ONE}"}}')
    assert "f" in read_trace(tmp_path / "h")


@examples(60, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(damaged("\n".join(LINES).encode()))
def test_damaged_files(tmp_path: Path, data: bytes) -> None:
    survives(FORMAT, tmp_path, data)
