"""Who led when: reigns, periods without a leader, and why elections failed."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.analysis.parts.compare import in_parts
from tests.support.examples import recording
from tracekit.analysis.whole import analyze
from tracekit.results import CheckResult, Verdict
from tracekit.trace.parquet import read_parquet

ROOT = Path(__file__).parents[2]
NAME = "timing.leaders"
ASKS = """
n1 raft.become_candidate raft.term=2 raft.vote=n1 raft.last_index=4 raft.last_term=1
n1 send raft.request_vote peer=n2 raft.message_term=2 raft.message_index=4 raft.message_log_term=1
n1 send raft.request_vote peer=n3 raft.message_term=2 raft.message_index=4 raft.message_log_term=1
"""
RECEIVES = (
    "receive raft.request_vote peer=n1 raft.message_term=2 raft.message_index=4 "
    "raft.message_log_term=1"
)
REFUSED = (
    "n1 receive raft.request_vote_response peer=n2 raft.message_term=2 raft.message_reject=true\n"
)
AGAIN = "n1 raft.become_candidate raft.term=3 raft.vote=n1\n"
LATER_VOTE = (
    "n1 receive raft.request_vote_response peer=n2 raft.message_term=3 raft.message_reject=false\n"
)


def measure(text: str) -> CheckResult:
    return analyze(recording(text), check=NAME)[NAME]


def reigns(facts: Mapping[str, Any]) -> list[tuple[str, int | None]]:
    return [(entry["leader"], entry["term"]) for entry in facts["leaders"]]


@pytest.mark.parametrize(
    ("rest", "reason"),
    [
        (
            f"n2 {RECEIVES} raft.term=2 raft.last_index=5 raft.last_term=1\n{REFUSED}{AGAIN}",
            "stale log",
        ),
        (
            (
                f"n2 {RECEIVES} raft.term=2 raft.vote=n3 raft.last_index=4 raft.last_term=1\n"
                f"{REFUSED}{AGAIN}"
            ),
            "split vote",
        ),
        (AGAIN + LATER_VOTE, "unreachable peers"),
        ("n1 crash\n", "candidate crashed"),
        ("n1 raft.become_follower raft.term=3\n", "outbid"),
        (AGAIN, None),  # No response is recorded at all, so their absence shows nothing.
        (REFUSED + AGAIN, None),  # The voter's state is not recorded.
    ],
)
def test_a_failed_election_has_only_its_recorded_reason(rest: str, reason: str | None) -> None:
    result = measure(ASKS + rest)
    assert [
        (e["term"], e["candidates"], e["reason"]) for e in result.facts["failed elections"]
    ] == [(2, ["n1"], reason)]
    assert result.remarkable


def test_losing_to_another_candidate_or_still_waiting_is_not_a_failed_election() -> None:
    lost = measure(ASKS + "n2 raft.become_leader raft.term=2\nn1 raft.become_follower raft.term=2")
    assert (lost.remark, lost.remarkable) == ("led by n2 (term 2)", False)
    assert not measure(ASKS).facts


def test_repeated_pre_votes_are_one_failed_election() -> None:
    result = measure(
        "n2 raft.become_leader raft.term=1\n" + "n1 raft.become_pre_candidate raft.term=1\n" * 3
    )
    assert [(e["attempts"], e["pre-vote"]) for e in result.facts["failed elections"]] == [(2, True)]


@pytest.mark.parametrize(
    ("between", "remark"),
    [
        ("n1 crash time_ns=3000", "no leader for 7 µs"),
        ("nemesis fault fault.kill fault.process=n1 time_ns=4000", "no leader for 6 µs"),
        ("n2 raft.become_candidate raft.term=2 time_ns=9000", "no known leader for 1 µs"),
        ("n1 raft.commit raft.commit=1 time_ns=12000", ""),
    ],
)
def test_a_period_without_a_leader_begins_where_the_recording_shows(
    between: str, remark: str
) -> None:
    text = (
        f"n1 raft.become_leader raft.term=1 time_ns=0\n{between}\n"
        "n2 raft.become_leader raft.term=2 time_ns=10000"
    )
    assert measure(text).remark == "; ".join(
        filter(None, ["led by n1 (term 1), then n2 (term 2)", remark])
    )


def test_a_leader_whose_log_ends_while_elections_fail_is_not_said_to_lead() -> None:
    elections = "".join(
        f"n2 raft.become_candidate raft.term={term} time_ns={term * 1000}\n" for term in (2, 3, 4)
    )
    result = measure("n1 raft.become_leader raft.term=1 time_ns=0\n" + elections)
    assert result.facts["leaders"][0]["ended"] == "unknown"
    assert result.remark == "led by n1 (term 1); no known leader for 2 µs; 2 elections failed"


def test_a_leader_without_a_log_is_known_from_its_followers() -> None:
    assert reigns(measure("n1 raft.learn_leader raft.term=4 raft.leader=n3").facts) == [("n3", 4)]


def test_each_group_has_its_own_leaders() -> None:
    result = measure(
        "n1 raft.become_leader raft.term=1 raft.group=a\n"
        "n2 raft.become_leader raft.term=1 raft.group=b"
    )
    assert [(e["group"], e["leader"]) for e in result.facts["leaders"]] == [
        ("a", "n1"),
        ("b", "n2"),
    ]
    assert not result.remarkable


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "expected"),
    [
        (
            "tests/inputs/read/mappings/library/systems/patroni",
            [("pg1", None), ("pg2", None), ("pg3", None)],
        ),
        ("tests/inputs/read/mappings/library/systems/kubernetes", [("n1", None), ("n2", None)]),
        ("tests/inputs/read/mappings/library/systems/zookeeper", [("zk3", 1), ("zk2", 2)]),
        (
            "tests/inputs/read/mappings/library/systems/consul",
            [("127.0.0.1:18303", 2), ("127.0.0.1:18302", 5)],
        ),
        ("sample_traces/pbft-byzantine-primary.parquet", [("n1", 0), ("n2", 1)]),
        (
            "sample_traces/multi-paxos-ignore-reports.parquet",
            [("n3", 5), ("n1", 6), ("n2", 10), ("n3", 14)],
        ),
    ],
)
def test_the_leaders_of_other_systems(path: str, expected: list[tuple[str, int | None]]) -> None:
    result = tracekit.analyze(ROOT / path)[NAME]
    assert reigns(result.facts) == expected
    assert (result.verdict, result.remarkable) == (Verdict.NOT_APPLICABLE, True)


def test_an_ordinary_lock_has_no_leader() -> None:
    assert NAME not in analyze(recording("c1 lock.grant lock.name=orders"))


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "sample",
    [
        "raft-kept-entry",
        "raft-vote-without-log-check",
        "raft-two-leaders",
        "multi-paxos-ignore-reports",
    ],
)
def test_a_run_in_parts_has_the_same_leaders(sample: str) -> None:
    trace = read_parquet(ROOT / "sample_traces" / f"{sample}.parquet")
    whole = analyze(trace, check=NAME)[NAME]
    parts = in_parts(trace, 200, check=(NAME,))[NAME]
    assert (reigns(parts.facts), parts.remark, parts.remarkable) == (
        reigns(whole.facts),
        whole.remark,
        True,
    )
    assert parts.facts["failed elections"] == whole.facts["failed elections"]
    assert [e["cause"] for e in parts.facts["leaders"]] == [
        e["cause"] for e in whole.facts["leaders"]
    ]


LEADS = """
n1 raft.become_leader raft.term=1 raft.voters=["n1","n2","n3"] time_ns=0
n2 raft.become_follower raft.term=1 time_ns=1
n3 raft.become_follower raft.term=1 time_ns=1
"""
CAMPAIGNS = "n2 raft.become_candidate raft.term=2 time_ns=20\n"
YIELDS = "n1 raft.become_follower raft.term=2 time_ns=30\n"
RESIGNS = "n1 raft.become_follower raft.term=1 time_ns=30\n"
CALLED = "n2 receive raft.timeout_now peer=n1 time_ns={}\n"
HEALS = "nemesis fault fault.heal time_ns=15\n"
CUT_OFF = "while a partition cut it off from the majority"


def split(*sides: str, time_ns: int = 10) -> str:
    groups = ",".join(f'"{side}"' for side in sides)
    return f"nemesis fault fault.partition fault.groups=[{groups}] time_ns={time_ns}\n"


@pytest.mark.parametrize(
    ("rest", "cause"),
    [
        (CAMPAIGNS + YIELDS, "it learned of term 2"),
        (CALLED.format(19) + CAMPAIGNS + YIELDS, "it transferred leadership to n2"),
        (CAMPAIGNS + CALLED.format(21) + YIELDS, "it learned of term 2"),
        ("n1 server.stopping time_ns=30", "it was shut down"),
        (RESIGNS.replace("\n", ' raft.voters=["n2","n3"]'), "a membership change removed it"),
        (split("n1", "n2 n3") + RESIGNS, f"it stepped down {CUT_OFF}"),
        (split("n1", "n2 n3") + CAMPAIGNS + YIELDS, f"it learned of term 2, which began {CUT_OFF}"),
        (CAMPAIGNS + split("n1", "n2 n3", time_ns=25) + YIELDS, "it learned of term 2"),
        (split("n1 n2", "n3") + RESIGNS, None),
        (split("n1", "n2 n3") + HEALS + RESIGNS, None),
        (RESIGNS, None),
        ("n1 raft.become_candidate raft.term=5 time_ns=30", None),
    ],
)
def test_a_step_down_has_only_its_recorded_cause(rest: str, cause: str | None) -> None:
    assert measure(LEADS + rest).facts["leaders"][0]["cause"] == cause


def test_each_group_has_its_own_causes() -> None:
    texts = {"a": LEADS + RESIGNS, "b": LEADS + CAMPAIGNS + YIELDS}
    run = "".join(
        text.replace("time_ns", f"raft.group={name} time_ns") for name, text in texts.items()
    )
    assert [e["cause"] for e in measure(run).facts["leaders"]] == [None, "it learned of term 2"]


def test_a_leader_is_not_removed_from_voters_that_go_by_other_names() -> None:
    run = LEADS.replace('"n1"', '"10.0.0.1"') + RESIGNS
    assert measure(run).facts["leaders"][0]["cause"] is None


def challenges(challengers: list[str], reaction: str = "") -> str:
    """n1 and n2 lead in turn. Before each change, some servers campaign in vain."""
    lines = ["n1 raft.become_leader raft.term=1"]
    for number, names in enumerate(challengers, 1):
        term = 2 * number
        lines += [f"{name} raft.become_candidate raft.term={term}" for name in names.split()]
        lines.append(reaction.format(old=f"n{2 - number % 2}", term=term, own=term - 1))
        lines.append(f"n{1 + number % 2} raft.become_leader raft.term={term + 1}")
    return "\n".join(filter(None, lines))


DEPOSED = "{old} raft.become_follower raft.term={term}"


def test_a_server_that_keeps_deposing_leaders_is_named() -> None:
    assert measure(challenges(["n3"] * 8, DEPOSED)).remark.endswith(
        "n3 caused 8 of 8 changes of leader: it deposed the leader, and then lost the election"
    )


def test_a_server_is_not_said_to_depose_leaders_that_may_have_died() -> None:
    assert measure(challenges(["n3", "n3", "n4", "n3"])).remark.endswith(
        "n3 campaigned first in 3 of 4 changes of leader, and won none of them"
    )


@pytest.mark.parametrize(
    ("challengers", "reaction"),
    [
        (["n3"] * 2, DEPOSED),
        (["n3", "n4"] * 4, DEPOSED),
        (["n3 n4"] * 8, DEPOSED),
        (["n3"] * 8, "{old} crash\n{old} restart"),
        (["n3"] * 8, "{old} raft.become_follower raft.term={own}"),
    ],
)
def test_losing_elections_does_not_make_a_culprit(challengers: list[str], reaction: str) -> None:
    assert "n3" not in measure(challenges(challengers, reaction)).remark
