"""Several Raft groups in one trace, and leaders that other processes name."""

import pytest

from tests.checks.raft.events import Events, anomalies, three_groups
from tracekit.analysis.whole import analyze
from tracekit.results import Verdict


def test_no_rule_compares_groups() -> None:
    results = [
        result
        for result in analyze(three_groups().trace(), check="raft.*").checks
        if result.required
    ]
    assert len(results) > 10
    assert {result.verdict for result in results} <= {Verdict.HOLDS, Verdict.NOT_APPLICABLE}


def test_a_violation_names_its_group_and_the_events_of_the_whole_trace() -> None:
    events = three_groups()
    row = events("n1", "become_leader", term=6, group=20)
    (violation,) = events.check("election-safety").violations
    assert violation.summary.startswith("In group 20: n1 and n2 both led term 6")
    assert violation.facts["group"] == "20"
    assert events.trace().event(row) in [event.event for event in violation.events]


def test_a_restart_concerns_every_group() -> None:
    events = three_groups()
    events("n1", "restart")
    events("n1", "commit", commit=0, group=10)
    assert events.check("commit-index-monotonic").verdict is Verdict.HOLDS


def test_an_event_without_a_group_blocks_a_pass() -> None:
    events = three_groups()
    events("n2", "become_leader", term=2)
    result = events.check("election-safety")
    assert result.verdict is Verdict.UNKNOWN and "raft.group is missing" in result.reasons[0]


def test_followers_that_name_different_leaders() -> None:
    events = Events()
    events("n1", "state", term=4, role="follower", leader="n3")
    events("n2", "state", term=4, role="follower", leader="n3")
    assert events.check("election-safety").examined == {"elections": 1}
    events("n4", "state", term=4, role="follower", leader="n5")
    assert anomalies(events.check("election-safety")) == ["two-leaders-in-term"]


def test_a_process_leads_the_term_of_a_leader_that_it_followed() -> None:
    events = Events()
    events("n1", "become_follower", term=8, leader="10.0.0.2")
    events("n1", "become_leader", term=8)
    assert anomalies(events.check("election-safety")) == ["two-leaders-in-term"]


@pytest.mark.parametrize("leader", ["10.0.0.1", "", "none", "0"])
def test_an_address_or_a_placeholder_is_not_a_second_leader(leader: str) -> None:
    events = Events()
    events("n1", "become_leader", term=4)
    events("n2", "become_follower", term=4, leader=leader)
    assert events.check("election-safety").verdict is Verdict.HOLDS


def test_a_name_left_over_from_an_earlier_term_is_no_evidence() -> None:
    events = Events()
    events("n1", "become_leader", term=4)
    events("n2", "state", term=4, role="follower", leader="n1")
    events("n2", "state", term=5, role="follower", leader="n1")
    events("n3", "become_leader", term=5)
    assert events.check("election-safety").verdict is Verdict.HOLDS
    events("n2", "learn_leader", term=5, leader="n1")
    assert events.check("election-safety").verdict is Verdict.VIOLATED


def test_a_candidate_that_enters_a_term_to_vote_has_not_voted_for_itself() -> None:
    events = Events()
    events("n1", "become_candidate", term=3, vote="n1")
    events("n1", "state", term=4, vote="n2")
    assert events.check("one-vote-per-term").verdict is not Verdict.VIOLATED
