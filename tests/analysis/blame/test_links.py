"""A violation is a consequence only where the protocol links it to another.

Otherwise it is at most later.
"""

from dataclasses import replace

import pytest

from tests.analysis.blame.support import TERM_FALLS, TWO_LEADERS, order, sample
from tests.analysis.parts.compare import in_parts
from tests.support.examples import recording
from tracekit.analysis.blame import links
from tracekit.analysis.blame.links import Link, link
from tracekit.analysis.blame.ranking import causes_first
from tracekit.analysis.whole import analyze
from tracekit.api.result import Result
from tracekit.registry import checks
from tracekit.report.terminal import render
from tracekit.results import CheckResult, Violation
from tracekit.trace.trace import without_columns

TERM = "raft.term-monotonic"
VOTE = "raft.one-vote-per-term"
LEADERS = "raft.election-safety"
MESSAGE = "n1 send message=1 time_ns=30\nn3 receive message=1 time_ns=40\n"
OF_MESSAGES = ("message", "vclock", "lamport", "peer")


def double_vote(term: int, other: str, time: int) -> str:
    votes = ((time - 1, "n2"), (time, other))
    return "".join(
        f"n1 raft.state raft.term={term} raft.vote={name} time_ns={at}\n" for at, name in votes
    )


def judge(text: str) -> Result:
    return analyze(recording(text), check=[TERM, VOTE, LEADERS])


@pytest.mark.slow
@pytest.mark.parametrize(
    "time", [20, 53, 900], ids=["before both", "between the elections", "its clock is ahead"]
)
def test_a_double_vote_is_the_cause_of_the_election_that_it_decided(time: int) -> None:
    assert order(judge(TWO_LEADERS + double_vote(5, "n3", time))) == [(VOTE, None), (LEADERS, VOTE)]


@pytest.mark.parametrize("message", ["", MESSAGE])
@pytest.mark.parametrize(
    ("bug", "check"),
    [
        (double_vote(4, "n3", 20), VOTE),
        (double_vote(5, "n4", 20), VOTE),
        (TERM_FALLS.format("n1", 10, 20), TERM),
    ],
    ids=["another term", "another candidate", "another rule"],
)
def test_an_independent_bug_is_only_later(bug: str, check: str, message: str) -> None:
    result = judge(bug + message + TWO_LEADERS)
    assert order(result) == [(check, None), (LEADERS, None)]
    assert result[LEADERS].later_than == check
    assert f"later than {check}" in render(result)
    assert "consequence" not in render(result)


def test_timestamps_order_independent_bugs() -> None:
    result = judge(TERM_FALLS.format("n1", 70, 80) + TWO_LEADERS)
    assert order(result) == [(LEADERS, None), (TERM, None)]
    assert result[TERM].later_than == LEADERS


def test_two_leaders_date_from_the_second_election() -> None:
    assert order(judge(TERM_FALLS.format("n1", 52, 53) + TWO_LEADERS))[0] == (TERM, None)


def test_nothing_is_later_if_nothing_orders_the_bugs() -> None:
    trace = without_columns(recording(TERM_FALLS.format("n1", 10, 20) + TWO_LEADERS), ["time_ns"])
    assert {check.later_than for check in analyze(trace, check=[TERM, LEADERS]).checks} == {None}


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        "raft-vote-without-log-check",
        "raft-forget-vote",
        "raft-lost-entry",
        "multi-paxos-ignore-reports",
    ],
)
def test_a_run_without_message_ids_has_the_same_cause(name: str) -> None:
    (cause, _), *effects = order(analyze(without_columns(sample(name), OF_MESSAGES)))
    assert cause == order(analyze(sample(name)))[0][0]
    assert {origin for _, origin in effects} == {cause}


@pytest.mark.slow
def test_a_run_in_parts_links_a_vote_to_its_election() -> None:
    result = in_parts(sample("raft-vote-without-log-check"), 300)
    assert causes_first(result.required)[0].check == "raft.vote-up-to-date"
    assert result["raft.leader-completeness"].consequence_of == "raft.vote-up-to-date"


def violated(check: str, **facts: object) -> CheckResult:
    return replace(
        CheckResult(violations=(Violation("some-anomaly", "", (), facts=facts),)), check=check
    )


@pytest.mark.parametrize(
    ("cause", "effect", "expected"),
    [
        (violated("paxos.quorum", slot=1), violated("paxos.agreement", slot=1), Link.IF_EARLIER),
        (violated("paxos.quorum", slot=1), violated("paxos.agreement", slot=2), Link.NONE),
        (violated("paxos.agreement"), violated("paxos.unique-ballot"), Link.NONE),
        (
            violated("lock.owner-release", lock="l"),
            violated("lock.timestamp-order", lock="l"),
            Link.NONE,
        ),
        (violated("channel.fifo"), violated("snapshot.chandy-lamport"), Link.IF_EARLIER),
        (violated("channel.fifo"), violated(LEADERS), Link.NONE),
        (
            violated("raft.state-machine-safety"),
            violated("consistency.linearizable"),
            Link.IF_EARLIER,
        ),
        (violated(VOTE), violated("consistency.linearizable"), Link.NONE),
        (
            violated("raft.leader-quorum", term=5, group="a"),
            violated(LEADERS, term=5, group="a"),
            Link.DIRECT,
        ),
        (
            violated("raft.leader-quorum", term=5, group="a"),
            violated(LEADERS, term=5, group="b"),
            Link.NONE,
        ),
        (
            violated("raft.leader-quorum", term=5, cluster="a"),
            violated(LEADERS, term=5, cluster="b"),
            Link.NONE,
        ),
    ],
)
def test_only_rules_that_rest_on_each_other_are_linked(
    cause: CheckResult, effect: CheckResult, expected: Link
) -> None:
    assert link(cause, effect) is expected


def test_the_tables_name_only_checks_that_exist() -> None:
    named = {f"raft.{name}" for rule, effects in links.RAFT.items() for name in (rule, *effects)}
    named |= {name for rule, effects in links.FEEDS.items() for name in (rule, *effects)}
    assert named <= set(checks())
