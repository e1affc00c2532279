"""Correct runs of which whole sorts of events are not recorded at some process break no rule of
Raft, nor of replicated machines.
"""

from random import Random

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

import tracekit
from tests.support.deletions import correct_run, selections, violated, without
from tests.support.strategies import examples
from tracekit.trace.builder import TraceBuilder


@pytest.mark.slow
@examples(12)
@given(st.integers(0, 15), st.integers(0, 2**32), st.booleans())
@example(6, 0, False)  # a vote that shows only once entries of its term are there
@example(6, 2142, False)  # a leader that changes members, of which no commit is recorded
def test_no_false_alarm_with_kinds_of_events_left_out(seed: int, drawn: int, indexed: bool) -> None:
    trace = correct_run("raft", seed, 3)
    for left_out in selections(trace, Random(drawn), 4):
        assert not violated(without(trace, left_out, indexed), "raft"), left_out


@pytest.mark.slow
@examples(12)
@given(st.integers(0, 15), st.integers(0, 2**32), st.booleans())
def test_no_false_alarm_with_kinds_of_events_of_replicated_machines_left_out(
    seed: int, drawn: int, indexed: bool
) -> None:
    trace = correct_run("multi-paxos", seed, 3)
    for left_out in selections(trace, Random(drawn), 4):
        assert not violated(without(trace, left_out, indexed), "smr"), left_out


@pytest.mark.parametrize(
    ("sequel", "rule"),
    [
        ({"raft.role": "leader"}, "leader-completeness"),
        ({"raft.role": "follower"}, "commit-quorum"),
    ],
)
def test_a_commit_shows_that_a_server_without_a_recorded_log_has_entries(sequel, rule):
    start = {"name": "raft.init", "raft.term": 0, "raft.role": "follower", "raft.commit": 0}
    events = [
        *((server, start) for server in "abc"),
        ("a", {"name": "raft.become_leader", "raft.term": 1, "raft.role": "leader"}),
        ("a", {"name": "raft.propose", "raft.log_from": 1, "raft.entry_terms": [1]}),
        ("a", {"name": "raft.commit", "raft.commit": 1}),
        ("b", {"name": "raft.commit", "raft.term": 1, "raft.commit": 1}),
        ("b", {"name": "raft.state", "raft.term": 2, **sequel}),
        ("c", {"name": "raft.state", "raft.term": 2}),
    ]
    builder = TraceBuilder(list("abc"), tracekit.Run(n=3))
    for index, (server, fields) in enumerate(events):
        builder.add({"process": server, "kind": "internal", "index": index, **fields})
    result = tracekit.analyze(builder.build(), complete=True)
    assert not result[f"raft.{rule}"].violations
    assert result["raft.commit-stability"].verdict == "unknown"
