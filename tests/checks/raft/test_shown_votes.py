"""Elections in runs that record no vote messages, so that only the servers' states show the
votes.
"""

from dataclasses import replace

import numpy as np
import pyarrow as pa
import pytest

from tests.analysis.parts.compare import in_parts
from tests.support.deletions import correct_run, only
from tests.support.examples import recording
from tracekit.analysis.whole import analyze
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.report.terminal import render
from tracekit.results import CheckResult, Verdict
from tracekit.trace.columns import from_arrow
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

HOLDS = Verdict.HOLDS
VIOLATED = Verdict.VIOLATED
UNKNOWN = Verdict.UNKNOWN
RULE = "raft.leader-quorum"

START = [f'{name} raft.init raft.term=0 raft.role=follower raft.vote=""' for name in "abc"]
CAMPAIGN = "a raft.become_candidate raft.term=1 raft.role=candidate raft.vote=a"
LEAD = "a raft.become_leader raft.role=leader"
SEEN_LEADING = "a raft.state raft.role=leader"
VOTE = "b raft.state raft.term=1 raft.vote=a"
NO_VOTE = 'b raft.state raft.term=1 raft.vote=""'
HEARTBEAT = [
    "a send raft.append_entries message=1 peer=b",
    "b receive raft.append_entries message=1 peer=a",
]
FOR_ANOTHER = [
    "b raft.state raft.term=1 raft.vote=c",
    "c raft.become_candidate raft.term=1 raft.vote=c",
]


def judge(trace: Trace) -> CheckResult:
    return checks()[RULE].run(Execution(trace), Options())


def run(lines: list[str], clock: str = "") -> Trace:
    stamps = (
        f"{line} {clock}={number}" if clock else line
        for number, line in enumerate([*START, CAMPAIGN, *lines])
    )
    return recording("\n".join(stamps))


@pytest.mark.sweep(quick=10)
@pytest.mark.parametrize(
    ("lines", "clock", "verdict"),
    [
        ([VOTE, LEAD, *HEARTBEAT], "index", HOLDS),
        ([VOTE, LEAD, *HEARTBEAT], "", HOLDS),
        ([VOTE, LEAD], "time_ns", HOLDS),
        ([LEAD, VOTE], "", HOLDS),
        ([LEAD, VOTE], "time_ns", UNKNOWN),
        ([LEAD, VOTE], "index", VIOLATED),
        ([SEEN_LEADING, VOTE], "index", UNKNOWN),
        ([LEAD, VOTE, VOTE], "index", UNKNOWN),
        ([SEEN_LEADING, NO_VOTE, VOTE, VOTE], "index", VIOLATED),
        ([LEAD, NO_VOTE, VOTE], "index", VIOLATED),
        ([LEAD, *HEARTBEAT, NO_VOTE, VOTE], "", VIOLATED),
        ([LEAD, *HEARTBEAT, VOTE], "", VIOLATED),
        ([LEAD, *HEARTBEAT, VOTE, VOTE], "", UNKNOWN),
        ([LEAD, HEARTBEAT[0], f"{HEARTBEAT[1]} raft.term=1 raft.vote=a"], "", UNKNOWN),
        (["b raft.state raft.term=2 raft.vote=a", LEAD], "index", VIOLATED),
        ([LEAD, *HEARTBEAT], "", VIOLATED),
        ([LEAD], "index", VIOLATED),
        ([LEAD], "", UNKNOWN),
        ([*FOR_ANOTHER, LEAD], "", VIOLATED),
    ],
)
def test_a_vote_counts_unless_it_is_recorded_after_the_election(
    lines: list[str], clock: str, verdict: Verdict
) -> None:
    assert judge(run(lines, clock)).verdict is verdict


@pytest.mark.parametrize("clock", ["", "index"])
def test_a_vote_for_an_unknown_name_may_be_for_the_winner(clock: str) -> None:
    lines = ["b raft.state raft.term=1 raft.vote=host-1", LEAD, "c raft.state raft.term=2"]
    assert judge(run(lines, clock)).verdict is UNKNOWN
    names_the_winner = "b raft.state raft.term=2 raft.vote=a"
    assert judge(run([*lines, names_the_winner], clock)).verdict is VIOLATED


def test_a_pass_says_that_the_votes_are_taken_as_received() -> None:
    assert "counts as received" in render(analyze(run([VOTE, LEAD]), check=RULE), width=400)


def test_the_winner_may_show_its_own_vote_late() -> None:
    lines = [
        *START,
        "a raft.become_candidate raft.term=1",
        VOTE,
        LEAD,
        "a raft.state raft.term=1 raft.vote=a",
    ]
    assert judge(recording("\n".join(lines))).verdict is HOLDS


def test_a_server_may_have_voted_after_its_last_line() -> None:
    trace = run([LEAD, *HEARTBEAT])
    assert (
        judge(replace(trace, run=replace(trace.run, coverage={"c": {"end": False}}))).verdict
        is UNKNOWN
    )
    assert (
        judge(replace(trace, run=replace(trace.run, coverage={"b": {"end": False}}))).verdict
        is VIOLATED
    )


def without_vote_messages(trace: Trace, indexed: bool) -> Trace:
    """The receipts of requests become plain reports of the state."""
    is_message = trace.named("raft.request_vote", "raft.request_vote_response")
    has_state = trace.columns["raft.vote"].filled | trace.columns["raft.term"].filled
    renamed = replace(trace, kind=np.where(is_message, np.int8(Kind.INTERNAL), trace.kind))
    names = np.where(
        is_message, "raft.state", np.array(trace.columns["name"].to_arrow().to_pylist(), object)
    )
    renamed = replace(
        renamed, columns={**trace.columns, "name": from_arrow(pa.array(names.tolist()))}
    )
    return only(renamed, np.flatnonzero(~is_message | has_state), indexed)


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("indexed", [False, True])
def test_correct_runs_hold_without_their_vote_messages(seed: int, indexed: bool) -> None:
    trace = without_vote_messages(correct_run("raft", seed, 5), indexed)
    assert judge(trace).verdict is HOLDS


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("seed", range(3))
def test_a_run_in_parts_raises_no_alarm(seed: int) -> None:
    trace = without_vote_messages(correct_run("raft", seed, 5), indexed=True)
    assert in_parts(trace, 60)[RULE].verdict in (HOLDS, UNKNOWN)
