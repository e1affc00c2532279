"""A job of few rows is large if each row holds much, and its kernels must be told so."""

from collections import Counter

import numpy as np
import pytest

from tests.checks.consistency.histories import cells_of_ops
from tests.checks.raft.events import Events
from tests.oracle.linearizability import Op
from tracekit.checks.consistency.linearizability import appends
from tracekit.execution import Budget, Execution
from tracekit.kernels import engine
from tracekit.order.cuts import Cut
from tracekit.trace.builder import TraceBuilder


@pytest.fixture
def estimates(monkeypatch):
    """The largest work that each kernel was asked for with."""
    largest = Counter()
    look_up = engine.Kernels.__getattr__

    def record(self, name):
        largest[name] = max(largest[name], self._work)
        return look_up(self, name)

    monkeypatch.setattr(engine.Kernels, "__getattr__", record)
    return largest


def test_whole_raft_logs_count_by_their_entries(estimates):
    events = Events("n1", "n2")
    for server in ("n1", "n2"):
        events(server, "state", term=1, log=[(1, f"set {number}") for number in range(500)])
    events.check("log-matching")
    assert estimates["log_tree"] == 1000


def test_reads_of_appended_strings_count_by_their_bytes(estimates):
    text = "x" * 4000
    ops = [Op("append", text, None, "ok", 0, 1), Op("read", None, text, "ok", 2, 3)]
    appends.decide(cells_of_ops(ops, "kv", [0, 0]), Budget(20))
    assert estimates["split_reads"] >= 1000


def test_rolling_back_a_cut_counts_by_pairs_of_processes(estimates):
    builder = TraceBuilder([])
    for number in range(30):
        builder.add({"process": f"p{number}", "kind": "internal"})
    Cut(Execution(builder.build()).happens_before, np.ones(30, np.int64)).largest_below()
    assert estimates["rollback"] == 900
