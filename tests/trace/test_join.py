"""Joining the logs of one run."""

from tracekit.trace.builder import TraceBuilder
from tracekit.trace.join import join


def log_of(*processes, declared):
    builder = TraceBuilder(declared)
    for process in processes:
        builder.add({"process": process, "kind": "internal", "name": "step"})
    return builder.build()


def test_a_process_without_a_clock_component_is_listed_once():
    joined = join([log_of("a", "c", declared=["a", "b"]), log_of("b", declared=["a", "b"])])
    assert joined.processes == ("a", "b", "c")
    assert joined.components == 2
    assert [joined.event(row) for row in range(len(joined))] == ["a:0", "c:0", "b:0"]
