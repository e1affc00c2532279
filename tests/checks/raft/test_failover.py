"""Failover times and periods without service, against their definitions."""

from itertools import pairwise
from statistics import median

from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.examples import found, recording
from tracekit.checks.leaders.failover import MIN_OUTAGE_NS, OUTAGE_FACTOR, outages
from tracekit.execution import Execution

CALL = st.tuples(
    st.integers(0, 5000),
    st.sampled_from([1, 1, 2, 900]),
    st.sampled_from(["ok", "ok", "fail", "info"]),
)


@settings(max_examples=80, deadline=None)
@given(st.lists(CALL, max_size=8))
def test_outages_agree_with_the_definition(drawn: list[tuple[int, int, str]]) -> None:
    calls = [
        (ms * 10**6 + i, (ms + took) * 10**6 + i, how)
        for i, (ms, took, how) in enumerate([(700, 1, "ok"), *drawn])
    ]
    text = "".join(
        f"c{begin} invoke f=read time_ns={begin}\nc{begin} {how} f=read time_ns={end}\n"
        for begin, end, how in calls
    )
    least = max(
        MIN_OUTAGE_NS,
        OUTAGE_FACTOR * median(end - begin for begin, end, how in calls if how == "ok"),
    )
    lengths = []
    for start, stop in pairwise([-1, *sorted(end for _, end, how in calls if how == "ok"), 10**12]):
        trying = [
            t for b, e, _ in calls if b < stop and e > start for t in (max(b, start), min(e, stop))
        ]
        lengths.append(max(trying, default=0) - min(trying, default=0))
    assert outages(Execution(recording(text))).tolist() == [
        length for length in lengths if length > least
    ]


def test_the_reign_of_an_unrecorded_leader_is_not_a_failover() -> None:
    leaders = (
        "n1 raft.become_leader raft.term=1 time_ns=0\nn2 raft.become_leader raft.term=3 "
        "time_ns=5000000\n"
    )
    assert "n1 to n2 (term 3) took up to 5 ms" in found("timing.failover", leaders)
    assert not found("timing.failover", leaders + "n1 send raft.request_vote peer=n3")
