"""Receives without ids are counted against the sends before them, in whatever order messages
arrive.
"""

import json

import pytest

import tracekit
from tests.inputs.read.drafts.runs import clocks


def verdict(tmp_path, events, field, duplicates=False):
    def row(e):
        clock = e.lamport if field == "lamport" else {f"p{q}": n for q, n in enumerate(e.vector)}
        peer = None if e.peer is None else f"p{e.peer}"
        return {
            "process": f"p{e.p}",
            "kind": {"local": "internal"}.get(e.kind, e.kind),
            "peer": peer,
            field: clock,
        }

    header = {"tracekit.version": 1, "tracekit.run": {"channels": {"duplicates": duplicates}}}
    (tmp_path / "run.jsonl").write_text(
        "".join(json.dumps(line) + "\n" for line in (header, *map(row, events)))
    )
    return tracekit.analyze(
        tmp_path / "run.jsonl", check={"lamport": "clock.lamport"}.get(field, "clock.vector")
    )


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("field", ["lamport", "vclock"])
@pytest.mark.parametrize("seed", range(3))
def test_a_receive_that_does_not_merge_is_found_without_message_ids(tmp_path, field, seed):
    assert verdict(tmp_path, clocks(seed, False, fifo=False), field).verdict == "holds"
    (violation,) = verdict(tmp_path, clocks(seed, True), field).violations[:1]
    assert (
        violation.anomaly in ("receive-not-after-send", "missing-merge")
        and "duplicate delivery" in violation.unless
    )


@pytest.mark.slow
@pytest.mark.parametrize("field", ["lamport", "vclock"])
def test_no_alarm_if_the_log_lacks_its_start_or_a_line(tmp_path, field):
    events = clocks(4, False, fifo=False)
    for k in range(1, len(events), 2):
        assert verdict(tmp_path, events[k:], field).verdict != "violated"
        assert verdict(tmp_path, events[:k] + events[k + 1 :], field).verdict != "violated"


def test_a_message_that_may_have_arrived_twice_leaves_the_verdict_unknown(tmp_path):
    rows = [("a", "send", 1), ("b", "receive", 2), ("b", "receive", 3), ("a", "internal", 2), ("a", "internal", 3),
            ("a", "send", 4)]  # fmt: skip
    lines = (
        json.dumps({"process": p, "kind": kind, "lamport": t, "peer": "ab"[p == "a"]})
        for p, kind, t in rows
    )
    (tmp_path / "run.jsonl").write_text("\n".join(lines))
    result = tracekit.analyze(tmp_path / "run.jsonl", check="clock.lamport")
    assert result.verdict == "unknown" and "assume.channels.duplicates = false" in str(result)
