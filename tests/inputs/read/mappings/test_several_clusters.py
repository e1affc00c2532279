"""Logs that hold several tests or clusters."""

import random
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.compare import at_random_paces, follow
from tests.inputs.read.mappings.library.system_logs import (
    OVERLAP,
    PATRONI,
    TWO_LEADERS,
    TWO_VOTES,
    analyzed,
    kraft,
    leader,
    lines,
    outcome,
)
from tracekit.inputs.recognize.choice import INFER

pytestmark = pytest.mark.slow

RUNNERS = {
    "go": ("", "=== RUN   TestNAME\n", 0),
    "course": ("", "Test (3B): case NAME ...\n", 0),
    "pytest": ("", "tests/test_vote.py::test_NAME ", 0),
    "cargo": ("running 2 tests\n", "test votes::NAME ... ", 0),
    "not cargo": ("", "test NAME ... ", 3),
    "cargo report": ("", "---- votes::NAME stdout ----\n", 0),
    "maven": ("", "[INFO] Running org.shop.NAMETest\n", 0),
    "gradle": ("", "VoteTest > testNAME() STANDARD_OUT\n", 0),
    "subtests": ("=== RUN   TestAll\n", "=== RUN   TestAll/NAME\n", 3),
}


def election(winner: int) -> str:
    said = (
        f"S{winner} became candidate for",
        f"S4 voted for S{winner} in",
        f"S{winner} became leader for",
    )
    return "".join(f"{text} term 1\n" for text in said)


def exit_code(folder: Path, text: str, **options: object) -> int:
    (folder / "run.out").write_text(text)
    return tracekit.analyze(folder / "run.out", **options).exit_code


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("runner", RUNNERS)
def test_a_header_separates_tests_but_hides_no_bug_within_one(runner: str, tmp_path: Path) -> None:
    start, header, expected = RUNNERS[runner]
    text = (
        start
        + header.replace("NAME", "A")
        + election(1)
        + header.replace("NAME", "B")
        + election(2)
    )
    assert exit_code(tmp_path, text) == expected
    assert exit_code(tmp_path, text + election(3)) == 1


@pytest.mark.parametrize("ending", ["\r\n", "\r", " \t\n"])
def test_a_header_is_read_with_any_line_ending(ending: str, tmp_path: Path) -> None:
    text = f"=== RUN   TestA\n{election(1)}=== RUN   TestB\n{election(2)}"
    assert exit_code(tmp_path, text.replace("\n", ending)) == 0


def test_parallel_tests_make_a_violation_unknown(tmp_path: Path) -> None:
    assert (
        exit_code(tmp_path, "=== CONT  TestA\n=== CONT  TestB\n" + election(1) + election(2)) == 3
    )


def test_other_prose_separates_nothing(tmp_path: Path) -> None:
    assert exit_code(tmp_path, election(1) + "Running the next round\n" + election(2)) == 1


def test_each_test_has_its_own_applied_entries(tmp_path: Path) -> None:
    def applied(command: str, *servers: int) -> str:
        return "".join(
            f"S{server} applied index={n} command={command}{n}\n"
            for n in (1, 2)
            for server in servers
        )

    text = f"=== RUN   TestA\n{applied('x', 1, 2)}=== RUN   TestB\n{applied('y', 1, 2)}"
    assert exit_code(tmp_path, text) == 0
    assert exit_code(tmp_path, text + applied("z", 3)) == 1


@pytest.mark.parametrize(("more", "allowed"), [("", (0, 3)), (election(3), (1, 3))])
def test_followed_tests_get_no_other_verdict(
    more: str, allowed: tuple[int, ...], tmp_path: Path, monkeypatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))
    Path("run.out").write_text(
        f"=== RUN   TestA\n{election(1)}=== RUN   TestB\n{election(2)}{more}"
    )
    result, _ = follow(at_random_paces([Path("run.out")], random.Random(1), 3), from_=(INFER,))
    assert result.exit_code in allowed


def test_kraft_reads_the_votes_of_prospectives_and_followers(tmp_path: Path) -> None:
    key = "votedKey=Optional[ReplicaKey(id={}, directoryId=q)]".format
    endpoints = "leaderEndpoints=Endpoints(endpoints={ListenerName(CONTROLLER)=k/10.1.1.1:9093})"
    asks = f"2 ProspectiveState(epoch=8, leaderId=OptionalInt.empty, {key(1)}, electionTimeoutMs=9)"
    follows = (
        f"3 FollowerState(fetchTimeoutMs=9, epoch=8, leader=1, {endpoints}, KEY, voters=[1, 2, 3])"
    )
    assert outcome(tmp_path, kraft(2, asks, follows.replace("KEY", key(1)))) == 0
    assert outcome(tmp_path, kraft(2, asks, follows.replace("KEY", key(3)))) == {TWO_VOTES}
    in_4_0 = asks.replace("votedKey", "retries=1, votedKey")
    assert outcome(tmp_path, kraft(2, in_4_0, follows.replace("KEY", key(3)))) == {TWO_VOTES}


@pytest.mark.parametrize("second_id", ["Zq-1", "Zq-2"])
def test_a_controllers_own_file_belongs_to_the_run_of_its_server(
    second_id: str, tmp_path: Path
) -> None:
    layout = (
        "[2024-03-28 TIME,500] INFO [QuorumController id=1] TEXT "
        "(org.apache.kafka.controller.QuorumController)"
    )
    creates = "Creating new QuorumController with clusterId"
    activates = "Becoming the active controller at epoch"
    controller = lines(
        layout,
        f"1 {creates} Zq-1",
        f"2 {activates} 3.",
        f"30 {creates} {second_id}",
        f"31 {activates} 1.",
    )
    empty = "Unattached(epoch=0, voters=[1]) from null"
    leads = "Leader(localId={}, epoch={}, epochStartOffset=0)".format
    server = kraft(1, f"1 {empty}", f"2 {leads(1, 3)}", f"30 {empty}", f"31 {leads(1, 1)}")
    assert analyzed(tmp_path, server, controller).exit_code in (0, 3)
    assert analyzed(tmp_path, server, controller, kraft(2, f"3 {leads(2, 3)}")).exit_code in (1, 3)
    assert (
        analyzed(
            tmp_path,
            server + kraft(1, f"40 {leads(1, 5)}"),
            controller,
            kraft(2, f"41 {leads(2, 5)}"),
        ).exit_code
        == 1
    )


@pytest.mark.parametrize(("second_id", "expected"), [("Zq-2", 0), ("Zq-1", {TWO_LEADERS})])
def test_kraft_tells_clusters_apart_by_id(second_id: str, expected: object, tmp_path: Path) -> None:
    def server(node: int, cluster: str) -> str:
        layout = f"[2024-03-28 TIME,402] INFO [QuorumController id={node}] TEXT"
        start = lines(layout, f"{node} Creating new QuorumController with clusterId {cluster}.")
        return start + kraft(
            node, f"{node + 1} Leader(localId={node}, epoch=1, epochStartOffset=0)"
        )

    assert outcome(tmp_path, server(1, "Zq-1"), server(5, second_id)) == expected


def test_sentinels_that_all_start_in_epoch_0_again_are_a_new_cluster(tmp_path: Path) -> None:
    def life(at: int, own: str, winner: str) -> str:
        tries = ["+try-failover master m h 1"] if own == winner else []
        wins = ["+elected-leader master m h 1"] if own == winner else []
        said = [
            f"Sentinel ID is {own * 40}",
            "+monitor master m h 1 quorum 2",
            "+new-epoch 1",
            *tries,
        ]
        said += [f"+vote-for-leader {winner * 40} 1", *wins]
        return lines(
            f"{at}:X 04 Mar 2024 TIME.000 # TEXT",
            *(f"{at + k} {text}" for k, text in enumerate(said)),
        )

    assert (
        outcome(
            tmp_path, life(1, "a", "a") + life(30, "a", "b"), life(2, "b", "a") + life(31, "b", "b")
        )
        == 0
    )
    assert TWO_LEADERS in outcome(
        tmp_path, life(1, "a", "a"), life(2, "b", "a") + life(31, "b", "b")
    )
    assert (
        outcome(
            tmp_path, life(1, "a", "a") + life(30, "c", "d"), life(2, "b", "a") + life(31, "d", "d")
        )
        == 3
    )
    assert TWO_LEADERS in outcome(
        tmp_path, life(1, "a", "a"), life(2, "b", "a") + life(31, "d", "d")
    )


def test_patroni_may_have_groups_if_secondaries_follow_different_leaders_at_once(
    tmp_path: Path,
) -> None:
    def log(text: str, *seconds: int) -> str:
        return lines(PATRONI, *(f"{second} {text}" for second in seconds))

    follows = "no action. I am ({}), a secondary, and following a leader ({})".format
    leaders = log(leader("a"), 1, 11, 21, 31), log(leader("b"), 12, 22, 32)
    of_b = log(follows("d", "b"), 13, 23, 33)
    assert outcome(tmp_path, *leaders, of_b, log(follows("c", "a"), 4, 14, 24)) == 3
    assert outcome(tmp_path, *leaders, of_b, log(follows("c", "a"), 4)) == {OVERLAP}
    assert outcome(tmp_path, *leaders, of_b) == {OVERLAP}


def test_a_citus_coordinator_shares_its_lock_only_with_nodes_that_have_followed_it(
    tmp_path: Path,
) -> None:
    connects = "2 establishing a new patroni citus connection to postgres"
    coordinator = lines(
        PATRONI, f"1 {leader('a')}", connects, *(f"{at} {leader('a')}" for at in (11, 21, 31))
    )
    leads = lines(PATRONI, *(f"{at} {leader('b')}" for at in (12, 22, 32)))
    follows = lines(PATRONI, "3 no action. I am (b), a secondary, and following a leader (a)")
    assert outcome(tmp_path, coordinator, follows) == 0
    assert outcome(tmp_path, coordinator, leads) == 3
    assert outcome(tmp_path, coordinator, follows + leads) == {OVERLAP}
