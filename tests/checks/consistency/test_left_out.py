"""Correct stores of which a client, or a sort of event, is not recorded break no model that they
claim.
"""

from dataclasses import replace

import numpy as np
import pytest

from tests.support.deletions import correct_run, only
from tracekit.analysis.whole import analyze
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder


@pytest.mark.slow
@pytest.mark.parametrize("store", ["abd", "causal-kv", "eventual-kv", "primary-backup", "raft"])
def test_no_false_alarm_with_clients_and_deliveries_left_out(store: str) -> None:
    whole = correct_run(store, 50, 3, operations=30)
    whole = replace(whole, run=replace(whole.run, coverage={}))
    client = whole.process == whole.process_code("c2")
    for kept in (client, ~client, ~whole.named("replica.deliver")):
        result = analyze(only(whole, np.flatnonzero(kept), indexed=False))
        models = [
            check
            for check in result.required
            if check.check.startswith(("consistency.", "session."))
        ]
        assert models
        assert not [check.check for check in models if check.verdict is Verdict.VIOLATED]


@pytest.mark.parametrize(("read", "verdict"), [(1, Verdict.VIOLATED), (3, Verdict.UNKNOWN)])
def test_a_process_without_events_explains_only_values_that_nobody_else_wrote(
    read: int, verdict: Verdict
) -> None:
    builder = TraceBuilder(("c1", "other"))
    for f, value in (("write", 1), ("write", 2), ("read", read)):
        for kind in ("invoke", "ok"):
            builder.add({"process": "c1", "kind": kind, "f": f, "value": value})
    assert analyze(builder.build()).verdict is verdict
