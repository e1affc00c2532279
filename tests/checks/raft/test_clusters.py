"""The signs of several clusters.

Each has a bug within one cluster, and near misses that must not pass.
"""

import random
from pathlib import Path

import pytest

from tests.analysis.follow.compare import at_random_paces, follow
from tests.analysis.parts.compare import in_parts, whole
from tracekit.exports.jsonl import write
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import Trace

HOLDS = Verdict.HOLDS
VIOLATED = Verdict.VIOLATED
UNKNOWN = Verdict.UNKNOWN
NAMES = {
    "wipe": "raft.bootstrap",
    "lead": "raft.become_leader",
    "is": "raft.state",
    "learn": "raft.learn_leader",
}


def run(text: str) -> Trace:
    """Events such as ``7 a lead 2 members=a,b``: the second, the server, what it does, its term,
    and more fields.
    """
    builder = TraceBuilder()
    for event in text.split(";"):
        second, server, what, term, *more = event.split()
        row = {
            "process": server,
            "kind": "internal",
            "name": NAMES[what],
            "time_ns": int(second) * 10**9,
        }
        row |= {"raft.term": int(term)} | ({} if what == "learn" else {"raft.role": "follower"})
        row |= {"raft.role": "leader"} if what == "lead" else {}
        builder.add(
            row | {f"raft.{field}": value for field, value in (pair.split("=") for pair in more)}
        )
    return builder.build()


OLD = "1 a lead 1; 1 b is 1 vote=a; 1 c is 1 vote=a"
WIPED = f"{OLD}; 20 a wipe 0; 20 b wipe 0; 20 c wipe 0"
NAMED = "1 a lead 1 cluster=x; 1 b is 1 cluster=x; 1 c is 1 cluster=x"
SHORT = "0 a is 0; 0 b is 0; 0 c is 0; 1 a is 1; 1 b is 1; 1 c lead 1; 2 a is 1"
ALONE = "0 a wipe 0 members=a; 1 a lead 1 members=a"
CASES = {
    "other id": ("1 a lead 1 cluster=x; 1 b lead 1 cluster=y", HOLDS),
    "other id, bug": ("1 a lead 1 cluster=x; 2 b lead 1 cluster=y; 3 c lead 1 cluster=y", VIOLATED),
    "same id": ("1 a lead 1 cluster=x; 2 b lead 1 cluster=x", VIOLATED),
    "one id": ("1 a lead 1 cluster=x; 2 b lead 1", VIOLATED),
    "a server without an id": ("1 a lead 1 cluster=x; 2 b lead 1 cluster=y; 3 c lead 1", UNKNOWN),
    "terms go on": ("1 a lead 4 cluster=x; 1 b is 4 cluster=x; 2 b lead 4 cluster=y", UNKNOWN),
    "made anew": (f"{ALONE}; 9 b wipe 0 members=b; 10 b lead 1", HOLDS),
    "made anew, bug": (f"{ALONE}; 9 b wipe 0 members=b,c; 10 b lead 1; 11 c lead 1 members=b,c", VIOLATED),
    "made anew, observed": (f"{ALONE}; 2 o learn 1 leader=a; 9 b wipe 0 members=b; 10 b lead 1; 11 o learn 1 leader=b",
                            HOLDS),
    "only observed": ("1 o learn 1 leader=a members=a; 9 o learn 1 leader=b members=b", UNKNOWN),
    "still listed": ("1 a lead 1 members=a,b,c; 9 c wipe 0 members=c; 10 c lead 1", VIOLATED),
    "overlapping members": ("1 a lead 1 members=a,b,c; 9 d wipe 0 members=c,d,e; 10 d lead 1", VIOLATED),
    "recorded change": (f"{ALONE}; 2 a is 1 members=b; 9 b wipe 0 members=b; 10 b lead 1", VIOLATED),
    "unrecorded change": ("1 a lead 5 members=a,b; 9 c lead 5 members=c,d", UNKNOWN),
    "at the same time": (f"{ALONE}; 2 b wipe 0 members=b; 3 b lead 1; 4 a lead 1", UNKNOWN),
    "all wiped": (f"{WIPED}; 21 b lead 1", HOLDS),
    "all wiped, bug": (f"{WIPED}; 21 b lead 1; 22 c lead 1", VIOLATED),
    "one wiped": (f"{OLD}; 2 c is 3; 20 c wipe 0; 21 c lead 1", VIOLATED),
    "one wiped, rejoins": (f"{OLD}; 20 c wipe 0; 21 c learn 1 leader=a", HOLDS),
    "first one wiped": ("0 a wipe 0; 1 a lead 1; 2 b wipe 0; 3 b is 1 vote=a; 9 a wipe 0; 12 b lead 1", VIOLATED),
    "two wiped": (f"{OLD}; 20 b wipe 0; 20 c wipe 0; 21 c lead 1", UNKNOWN),
    "wiped in turn": (f"{OLD}; 20 c wipe 0; 21 c lead 1; 40 a lead 1; 50 a wipe 0; 60 b wipe 0", VIOLATED),
    "the leader wiped last": (f"{OLD}; 20 b wipe 0; 20 c wipe 0; 21 b is 1 vote=c; 22 c lead 1; 500 a wipe 0", UNKNOWN),
    "a vote between wipes": (f"{OLD}; 20 b wipe 0; 20 c wipe 0; 21 b is 1 vote=c; 40 a wipe 0; 41 c lead 1", UNKNOWN),
    "one starts late": (f"{OLD}; 20 b wipe 0; 20 c wipe 0; 21 b is 1 vote=c; 22 c lead 1; 24 a wipe 0", HOLDS),
    "one campaigns early": (f"{OLD}; 20 c wipe 0; 21 c is 1 vote=c; 40 a wipe 0; 40 b wipe 0; 41 c lead 1", HOLDS),
    "started together": ("0 a wipe 0 members=a; 0 b wipe 0 members=b; 1 a lead 1; 2 b lead 1", UNKNOWN),
    "one wiped, with a new id": (f"{NAMED}; 5 c wipe 0 cluster=y members=a,b,c; 6 c lead 1", UNKNOWN),
    "one leaves, with a new id": (f"{NAMED}; 5 c wipe 0 cluster=y members=c; 6 c lead 1", HOLDS),
    "all at term 0": (f"{OLD}; 20 a is 0; 20 b is 0; 20 c is 0; 21 b lead 1", UNKNOWN),
    "short runs at term 0": (f"{SHORT}; 3 a is 0; 3 b is 0; 3 c is 0; 4 a lead 1; 4 b is 1; 4 c is 1", UNKNOWN),
    "replaced much later": ("1 a lead 1; 900 b wipe 0; 901 b lead 1", UNKNOWN),
    "all replaced": ("1 a lead 1; 1 b is 1 vote=a; 5 c wipe 0; 5 d wipe 0; 6 d is 1 vote=c; 6 c lead 1", UNKNOWN),
    "two halves": ("0 c wipe 0; 0 d wipe 0; 1 a lead 1; 1 b is 1 vote=a; 6 d is 1 vote=c; 6 c lead 1", VIOLATED),
    "joined at once": ("1 a lead 1; 2 b wipe 0; 3 b lead 1", VIOLATED),
}  # fmt: skip
SAFETY = "raft.election-safety"


def result_of(results, name: str = SAFETY):
    return next(result for result in results.checks if result.check == name)


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("name", CASES)
def test_two_leaders_of_a_term_need_a_sign_of_two_clusters(name: str) -> None:
    text, expected = CASES[name]
    assert result_of(whole(run(text), check=(SAFETY,))).verdict is expected


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_parts_agree_with_the_whole_run(name: str) -> None:
    text, expected = CASES[name]
    assert result_of(in_parts(run(text), 2, horizon=2, check=(SAFETY,))).verdict in (
        expected,
        UNKNOWN,
    )


@pytest.mark.sweep(slow=12)
@pytest.mark.parametrize("name", CASES)
def test_a_followed_run_agrees_with_the_whole_run(name: str, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))
    text, expected = CASES[name]
    write(run(text), tmp_path / "run.jsonl")
    result, _ = follow(
        at_random_paces([tmp_path / "run.jsonl"], random.Random(1), 6), horizon=2, check=(SAFETY,)
    )
    assert result[SAFETY].verdict in (expected, UNKNOWN)


@pytest.mark.slow
@pytest.mark.parametrize(("second_start", "expected"), [(0, UNKNOWN), (1, VIOLATED)])
def test_parts_notice_a_fresh_start_in_the_middle_of_a_long_run(
    second_start: int, expected: Verdict
) -> None:
    builder = TraceBuilder()
    name = "raft.state-machine-safety"
    for life, start in enumerate((0, second_start)):
        events = [
            {"name": "raft.state", "raft.term": term, "raft.role": "follower"}
            for term in (start, 1)
        ]
        for index in range(1, 4000):
            entry = {
                "raft.apply_index": index,
                "raft.apply_term": 1,
                "raft.apply_digest": f"{life}-{index}",
            }
            events.append({"name": "raft.apply", "raft.term": 1} | entry)
        for number, event in enumerate(events):
            for server in "abc":
                builder.add(
                    {"process": server, "kind": "internal", "time_ns": life * 10**9 + number}
                    | event
                )
    trace = builder.build()
    assert result_of(whole(trace, check=(name,)), name).verdict is expected
    assert result_of(in_parts(trace, 5000, horizon=500, check=(name,)), name).verdict is expected


def test_a_pass_says_that_it_rests_on_the_split() -> None:
    result = result_of(whole(run(CASES["all wiped"][0]), check=(SAFETY,)))
    assert any("checked separately" in assumption for assumption in result.rests_on)


def test_a_wiped_server_may_not_vote_again_in_an_old_term() -> None:
    results = whole(run(f"{OLD}; 2 c is 3; 20 c wipe 0; 21 c is 1 vote=b"), check=("raft.*",))
    assert result_of(results, "raft.one-vote-per-term").verdict is VIOLATED
    assert result_of(results, "raft.term-monotonic").verdict is HOLDS


def test_stragglers_of_an_earlier_cluster_are_no_certain_violation() -> None:
    name = "raft.term-monotonic"
    first = "1 a is 6 cluster=x; 2 a is 7 cluster=y; 3 a is 1; 4 a is 2"
    assert result_of(whole(run(first), check=(name,)), name).verdict is UNKNOWN
    assert result_of(whole(run(f"{first}; 5 a is 1"), check=(name,)), name).verdict is VIOLATED


def restarted_clusters(draw: random.Random, start: str, buggy: int) -> Trace:
    """Three clusters of the same servers, one after another.

    In the one numbered `buggy`, terms have two leaders.
    """
    servers = list("abcde"[: draw.choice([3, 5])])
    second = 0
    events = []
    for cluster in range(3):
        for server in draw.sample(servers, len(servers)):
            second += draw.choice([0, 0, 1])
            events.append(f"{second} {server} {start} 0")
        for term in range(1, draw.randint(2, 4)):
            leader, *others, last = draw.sample(servers, len(servers))
            second += draw.choice([1, 9])
            events += [f"{second} {server} is {term} vote={leader}" for server in (leader, *others)]
            events.append(f"{second} {leader} lead {term}")
            second += draw.choice([0, 1, 3])
            events.append(
                f"{second} {last} "
                + (f"lead {term}" if cluster == buggy else f"learn {term} leader={leader}")
            )
        second += draw.choice([1, 100])
    return run(";".join(events))


@pytest.mark.slow
@pytest.mark.parametrize(("start", "healthy"), [("wipe", HOLDS), ("is", UNKNOWN)])
def test_random_restarts_neither_raise_an_alarm_nor_hide_a_second_leader(
    start: str, healthy: Verdict
) -> None:
    for seed in range(30):
        correct = whole(
            restarted_clusters(random.Random(seed), start, -1),
            check=("raft.term-monotonic", SAFETY),
        )
        assert correct.verdict is healthy
        buggy = whole(restarted_clusters(random.Random(seed), start, seed % 3), check=(SAFETY,))
        assert result_of(buggy).verdict is VIOLATED
