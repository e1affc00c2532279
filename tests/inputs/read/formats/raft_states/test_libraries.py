"""What Raft libraries do beyond a lab: learners, changing voters, a first snapshot, several files."""

import pytest

import tracekit
from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, VIOLATED, analyze, command
from tests.inputs.read.formats.raft_states.printing import (
    check,
    print_script,
    split_by_server,
    write_files,
)

pytestmark = pytest.mark.slow

FOUNDED = " / ".join(f"{n} start voters=1,2,3 commit=2 snapshot=2:1" for n in (1, 2, 3))
ELECTED = (
    f"{FOUNDED} / 1 term=1 role=candidate vote=1 / 2 term=1 vote=1 / 1 role=leader log=1 / "
    "2 log=1 / 1 commit=3 / 1 apply index=3 command=a / 2 commit=3 / 2 apply index=3 command=a"
)
JOINED = f"{ELECTED} / 4 start servers=0 voters= / 5 start servers=0 voters="
COPY = "term=1 commit=3 snapshot=3:1"
JOINT = f"{JOINED} / 1 voters=1,4,5 outgoing=1,2,3 / 1 log=1x2"
JOINT_CANDIDATE = f"{JOINED} / 2 voters=2,4,5 outgoing=1,2,3 / 2 term=2 role=candidate vote=2"
FAILED = "--- FAIL: TestRejoin (9.00s)"


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    "script",
    [
        ELECTED,
        f"{JOINED} / 4 {COPY} / 4 install index=3",
        f"{JOINT} / 2 log=1x2 / 4 {COPY} log=1 / 1 commit=4",
        f"{JOINT_CANDIDATE} / 3 term=2 vote=2 / 4 term=2 vote=2 / 2 role=leader",
        # The entry that adds a voter may count under the old voters.
        f"{JOINED} / 1 log=1x2 / 1 voters=1,2,3,4 / 2 log=1x2 / 1 commit=4",
        # The only voter needs nobody, even if it prints its commit after it applies.
        f"{JOINED} / 1 voters=1 / 1 log=1x2 / 1 apply index=4 command=b",
        # One batch has a vote and entries, from the winner or from the leader before.
        f"{ELECTED} / 3 term=1 vote=1 log=1",
        f"{ELECTED} / 2 term=2 role=candidate vote=2 / 3 term=2 vote=2 log=1 / 2 role=leader",
        f"{ELECTED} / 1 log=1x2 / 2 log=1x2 / 1 commit=4 snapshot=4:1 log=",
        (
            f"{ELECTED} / 1 log=1x2 / 2 log=1x2 / 1 commit=4 / 2 start / 2 install index=3 / "
            "2 commit=4 / 2 apply index=4 command=b"
        ),
    ],
)
def test_a_correct_library_passes(script):
    code, output = check(script)
    assert code == HOLDS, output


@pytest.mark.parametrize(
    ("script", "says"),
    [
        (f"{JOINT} / 2 log=1x2 / 1 commit=4", "needs 2 of S1, S2 and S3, and 2 of S1, S4 and S5"),
        (f"{JOINT} / 4 {COPY} log=1 / 1 commit=4", "when only S1 and S4 had stored it"),
        (f"{JOINT_CANDIDATE} / 3 term=2 vote=2 / 2 role=leader", "votes only from S2 and S3"),
        (f"{JOINT_CANDIDATE} / 4 term=2 vote=2 / 2 role=leader", "votes only from S2 and S4"),
        (f"{JOINED} / 1 voters=1,2,3,4 / 1 log=1x2 / 2 log=1x2 / 1 commit=4", "needs 3 of 4"),
        (f"{JOINED} / 1 log=1x2 / 1 voters=1,2,3,4 / 1 commit=4", "needs 3 of 4"),
        (
            f"{JOINED} / 1 log=1x2 / 4 {COPY} log=1 / 5 {COPY} log=1 / 1 apply index=4 command=b",
            "It must wait until 2 of 3 voters have it",
        ),
        (f"{FOUNDED} / 1 term=1 role=candidate vote=1 / 1 role=leader", "votes only from S1"),
        (
            ELECTED.replace("2 start", "2 start log=1").replace(" / 2 log=1", ""),
            "S2 voted for S1 in term 1, although its own log is more up to date",
        ),
        (f"{ELECTED} / 4 start voters= snapshot=2:7", "snapshot up to entry 2 of term 1, but S4"),
    ],
)
def test_a_bug_is_named(script, says):
    code, output = check(script)
    assert code == VIOLATED and says in output, output


@pytest.mark.parametrize(
    ("script", "says"),
    [
        (f"{ELECTED} / 1 log=1x2 / 4 start voters= snapshot=4:1", "no server is seen to commit"),
        (
            f"{ELECTED} / 3 term=2 role=candidate vote=3 / 1 term=2 vote=3 role=follower log=1x2",
            "vote-up-to-date",
        ),
        (f"{ELECTED} / 1 voters=n1,n2", "voters= takes the numbers of servers"),
        (f"{ELECTED} / 1 voters= outgoing=1", "outgoing= needs voters="),
        ("0 start / 3 start servers=0", "or if they join, print voters="),
    ],
)
def test_unclear_lines_do_not_pass(script, says):
    code, output = check(script)
    assert code == UNKNOWN and says in output, output


def test_voters_that_a_restart_loses_are_noted():
    note = "S2's voters changed from S1, S2 and S3 to S2 when it restarted"
    assert note in check(f"{ELECTED} / 2 start voters=2")[1]
    assert note not in check(f"{ELECTED} / 2 start voters=2 / 2 voters=1,2,3")[1]


def test_each_test_may_create_its_servers_with_an_entry():
    starts = " / ".join(f"{n} start term=1 vote=-1 log=1 voters=0,1" for n in (0, 1))
    steps = "0 term=2 role=candidate vote=0 / 1 term=2 vote=0 / 0 role=leader"
    test = f"=== RUN   TestOne / {starts} / {steps} / --- PASS: TestOne (1.00s)"
    code, output = check(f"{test} / {test.replace('One', 'Two')}")
    assert code == HOLDS and "2 runs: 2 hold" in output


def test_a_stall_shows_the_states_without_timing():
    _, output = check(f"=== RUN   TestRejoin / {JOINT} / {FAILED}")
    assert "S1 leads term 1 and took entry 4, but has not committed it." in output
    assert "applied 3, voters S1 S4 S5 jointly with S1 S2 S3." in output
    assert "applied 0, voters unknown." in output
    assert "in the last" not in output


@pytest.mark.parametrize("own_lines", [1, 3000, 80_000])
def test_state_lines_win_over_those_of_the_library(own_lines):
    own = "raft2026/05/04 00:00:00 INFO: 1 became follower at term 0\n" * own_lines
    code, output = analyze(own + "\n".join(print_script(f"{ELECTED} / 1 commit=2")))
    assert code == VIOLATED and "as raft-states" in output


def test_a_server_without_a_file_is_named(tmp_path):
    paths = write_files(tmp_path, split_by_server(print_script(ELECTED)))
    assert "there are no state lines from S3" in command("analyze", *map(str, paths[:2]))[1]
    assert "no state lines" not in command("analyze", *map(str, paths))[1]


def test_files_with_several_tests_are_joined_test_by_test(tmp_path):
    again = ELECTED.replace("start", "start test=TestTwo term=0 vote=-1 log=")
    lines = print_script(f"{ELECTED.replace('start', 'start test=TestOne')} / {again}")
    write_files(tmp_path, split_by_server(lines))
    code, output = command("analyze", ".")
    assert code == HOLDS and "2 runs: 2 hold" in output


def test_a_finding_in_separate_files_points_at_their_lines(tmp_path):
    script = f"{ELECTED} / 3 term=1 role=candidate vote=3 / 2 vote=3"
    result = tracekit.analyze(write_files(tmp_path, split_by_server(print_script(script))))
    assert "S2 voted for S1 and S3 in term 1" in result.violations[0].summary
    assert "server-1.log:6" in str(result)


@pytest.mark.parametrize("header", ["=== RUN   TestAll/{}", "test_all.py::test_{}"])
@pytest.mark.parametrize(("servers", "expected"), [("012", HOLDS), ("1", VIOLATED)])
def test_a_subtest_has_its_own_cluster_if_most_servers_start_anew(header, servers, expected):
    def elect(servers, leader):
        starts = " / ".join(f"{server} start term=0 vote=-1" for server in servers)
        votes = f"{leader} term=1 vote={leader} role=candidate / 1 term=1 vote={leader}"
        return f"{header.format(leader)} / {starts} / {votes} / {leader} role=leader"

    parent = "=== RUN   TestAll" if "RUN" in header else "collected 2 items"
    assert check(f"{parent} / {elect('012', 0)} / {elect(servers, 2)}")[0] == expected
