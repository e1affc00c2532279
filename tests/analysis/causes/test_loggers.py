"""A logger's name is not a server, although it is written in the same position."""

import pytest

import tracekit
from tracekit.analysis.causes import with_server_events

LINES = [
    "[{process}] PUT key={key}, value={value} ok => write took=0",
    "[{process}] GET key={key} gives {value} ok => read took=0",
]
CALLS = [
    ("node1", "PUT key=fig, value=v1 ok"),
    ("node2", "GET key=fig gives v1 ok"),
    ("node1", "PUT key=fig, value=v2 ok"),
    ("node1", "GET key=fig gives v1 ok"),
]
WERKZEUG = '[werkzeug] 127.0.0.1 - - [04/May/2026 09:00:00] "{method} /fig HTTP/1.1" 200 -'


def analyze(folder, other_line, *, merged):
    """Analyzes a stale read. Each call is followed by another line."""
    for second, (node, call) in enumerate(CALLS):
        server = {"node1": "alpha", "node2": "beta"}[node]
        other = other_line.format(method=call[:3], node=node, server=server)
        with (folder / ("all.log" if merged else f"{node}.log")).open("a") as log:
            log.write(f"2026-05-04 09:00:0{second},100 [INFO] [{node}] {call}\n")
            log.write(f"2026-05-04 09:00:0{second},101 [INFO] {other}\n")
    return tracekit.analyze(sorted(folder.iterdir()), lines=LINES, expect="causal")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("line", "merged"),
    [
        (WERKZEUG, False),
        (WERKZEUG, True),
        ("[kv.storage] {method} /fig", False),
        ("[kv.storage] {method} /fig", True),
        ("[server] {method} /fig", False),
        ("[Thread-1] {method} /fig", False),
        ("[{node}] [Thread-1] {method} /fig", True),
    ],
)
def test_a_logger_is_neither_a_cause_nor_a_lane(tmp_path, line, merged):
    result = analyze(tmp_path, line, merged=merged)
    assert result.violations[0].cause is None
    drawn = with_server_events(result.execution, result.checks)
    assert set(drawn.trace.processes) == {"node1", "node2"}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("line", "server"),
    [
        ("[{server}] {method} /fig", "alpha"),
        ("[{server}] " + WERKZEUG, "alpha"),
        ("[kv.storage] [{server}] {method} /fig", "alpha"),
        ("[primary] {method} /fig", "primary"),
        ("[store-1] {method} /fig", "store-1"),
    ],
)
def test_a_merged_log_names_its_servers(tmp_path, line, server):
    result = analyze(tmp_path, line, merged=True)
    assert result.violations[0].cause.summary == f"{server} served the read."
