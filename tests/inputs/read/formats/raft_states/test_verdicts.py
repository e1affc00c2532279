"""Each habit of real labs is accepted, and the bug that looks like it is not."""

import pytest

import tracekit
from tests.inputs.read.descriptions.support import ERROR, HOLDS, UNKNOWN, VIOLATED, analyze, command
from tests.inputs.read.formats.raft_states.printing import STARTS, check, print_script

HEALTHY = (
    f"{STARTS} / 0 term=1 role=candidate vote=0 in=tick / 1 term=1 vote=0 in=Vote / "
    "0 role=leader / 0 log=1 / 1 log=1 saved=a / 0 commit=1 next=1,2,1 / "
    "0 apply index=1 command=x / 1 commit=1 / 1 apply index=1 command=x"
)
FAILED = "--- FAIL: TestRejoin (9.00s)"
SECOND = "0 log=1x2 / 1 log=1x2 saved=b"
SNAPSHOT = f"{SECOND} / 0 commit=2 / 0 snapshot=2:1 log= / 1 install index=2"
REFUSING = "1 commit=2 snapshot=2:1 log= in=CondInstallSnapshot"
OUTDATED = "2 term=2 role=candidate vote=2 in=tick"


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "steps",
    [
        f"{OUTDATED} / 1 term=2 in=Vote / 1 vote=-1 in=Vote",
        "2 term=1 role=candidate vote=2 in=tick / 2 role=follower vote=0 in=Append",
        "1 vote=1 in=tick / 1 term=2 role=candidate in=tick",
        "0 term=2 vote=1 role=follower in=Vote / 1 term=2 role=candidate vote=1 / 1 role=leader",
        "1 term=2 vote=-1 saved=b / 1 start term=1 vote=0 saved=a",
        f"{SECOND} / 0 apply index=2 command=y",
        "1 term=2 vote=1 / 2 term=2 vote=1",
        "0 saved=a / 0 log=1x2 / 0 start log=1",
        f"{SNAPSHOT} / {REFUSING} / 1 apply index=2 command=y",
    ],
)
def test_a_habit_passes(steps):
    code, output = check(f"{HEALTHY} / {steps}")
    assert code == HOLDS, output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("steps", "says"),
    [
        (
            f"{OUTDATED} / 1 term=2 vote=2 in=grant,Vote file=a.go",
            "grant (called from Vote), in a.go",
        ),
        ("2 term=1 role=candidate vote=2 in=tick / 2 vote=0 in=Vote", "S2 voted for S2 and S0"),
        ("1 term=2 vote=1 in=tick / 1 term=3 in=tick / 1 vote=0 in=Vote", "S1 and S0 in term 3"),
        ("0 term=2 in=Append / 0 log=1,2 in=Start", "It left term 1 without stepping down"),
        ("0 log=1x2 / 0 apply index=2 command=y", "applied entry 2 when only S0 had stored it"),
        ("1 term=2 vote=-1 in=Beat / 1 start term=1", "term was changed but not saved in Beat"),
        ("0 log=1x2 / 1 log=1x2 in=Append / 1 start log=1", "S1 lost entry 2 of term 1 when it"),
        ("1 start term=0 vote=-1 log=", "The log did not survive the crash"),
        (f"{SECOND} / 1 log=1 in=Append", "no conflicting entry"),
        (f"{SNAPSHOT} / 1 apply index=2 command=y", "applied command 2 (y) again"),
        ("2 apply index=2 command=y", "without command 1"),
    ],
)
def test_a_bug_is_named(steps, says):
    code, output = check(f"{HEALTHY} / {steps}")
    assert code == VIOLATED and says in output, output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("script", "says"),
    [
        (HEALTHY.replace("start", "start log=0"), "leave out its placeholder"),
        (HEALTHY.replace("start", "start commit=-1"), "add 1 to the commit index"),
        (f"{HEALTHY} / 1 log= in=Snapshot", "set the snapshot's index"),
        (f"{HEALTHY} / {SECOND} / 1 snapshot=1:1 log= in=Snapshot", "Snapshot is off by one"),
        (f"{HEALTHY} / 0 command=x / 2 apply index=0 command=x", "the command of entry 1"),
        (
            f"{HEALTHY} / {SECOND} / 0 commit=2 command=y / 0 apply index=2 command=null",
            "placeholder",
        ),
        (HEALTHY.replace("index=1", "index=0") + " / 0 command=x", "the command of entry 1"),
        (f"{HEALTHY} / 1 role=2", "role= must be one of"),
        (f"{HEALTHY} / 1 log=1x99999999999", "up to 1,000,000 entries"),
        (
            f"{HEALTHY} / 1 start / 1 commit=2 life=1 / 1 commit=3 life=1 / 1 commit=4 life=1",
            "trace one Raft group",
        ),
    ],
)
def test_a_slip_in_tracing_is_explained(script, says):
    code, output = check(script)
    assert code == UNKNOWN and says in output, output


def test_a_forgotten_vote_is_noted():
    code, output = check(f"{HEALTHY} / 1 start vote=-1")
    assert code == HOLDS and "could vote twice in term 1" in output


@pytest.mark.slow
def test_a_forgotten_vote_is_noted_among_tests_that_pass():
    fresh = HEALTHY.replace("start", "start term=0 vote=-1 log=")
    test = f"=== RUN   TestOne / {fresh} / 1 start vote=-1 / --- PASS: TestOne (1.00s)"
    code, output = check(f"{test} / {test.replace('One', 'Two')}")
    assert code == HOLDS and "could vote twice in term 1; -v shows 1 more note" in output


def test_a_later_version_is_refused():
    code, output = analyze("\n".join(print_script(HEALTHY)).replace("raft/1", "raft/2"))
    assert code == ERROR and "upgrade tracekit" in output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("lost", [0, 1, 3, 4, 5, 6, 7, 8, 10])
def test_a_lost_line_neither_passes_nor_accuses(lost):
    lines = print_script(HEALTHY)
    del lines[lost]
    assert analyze("\n".join(lines))[0] == UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize(
    ("end", "sign", "runs"),
    [
        ("  ... Passed --   3.0  3 / Test (2B): two ...", "", 2),
        ("next round", "test=TestTwo", 2),
        ("0 saved=a / 0 saved=b", "saved=0", 2),
        ("0 saved=0", "saved=0", 1),
        ("next round", "", 1),
    ],
)
def test_empty_servers_are_a_new_cluster_only_if_something_says_so(end, sign, runs):
    first = HEALTHY.replace("start", "start test=TestOne")
    again = HEALTHY.replace("start", f"start term=0 vote=-1 log= {sign}")
    code, _ = check(f"Test (2B): one ... / {first} / {end} / {again}")
    assert code == (HOLDS if runs == 2 else VIOLATED)
    assert len(tracekit.read_traces("run.log")) == runs


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("end", "code"), [(FAILED.replace("FAIL", "PASS"), HOLDS), (FAILED, UNKNOWN), ("...", UNKNOWN)]
)
def test_progress_never_passes_on_silence(end, code):
    assert check(f"=== RUN   TestRejoin / {HEALTHY} / {end}", "--check progress")[0] == code


@pytest.mark.slow
def test_a_failed_test_shows_the_last_states_even_after_conversion():
    _, direct = check(f"{HEALTHY} / {FAILED}")
    assert command("convert", "run.log", "-o", "run.parquet")[0] == 0
    for output in (direct, command("analyze", "run.parquet")[1]):
        assert "S1: follower in term 1, log to 1 (term 1), commit 1, applied 1." in output
        assert "S0's next index is 2 for S1 and 1 for S2." in output


@pytest.mark.slow
@pytest.mark.parametrize("order", [1, -1])
def test_a_failed_test_without_state_lines_is_shown(order):
    named = HEALTHY.replace("start", "start test=TestOne")
    passed = f"=== RUN   TestOne / {named} / --- PASS: TestOne (1.00s)"
    _, output = check(" / ".join([passed, f"=== RUN   TestRejoin / {FAILED}"][::order]))
    assert "FAILED TestRejoin (with 1 other test)" in output


@pytest.mark.slow
@pytest.mark.parametrize("form", ["junit", "sarif", "github", "gitlab"])
def test_a_ci_host_is_warned_of_a_failed_test_that_breaks_no_rule(form):
    script = f"=== RUN   TestRejoin / {HEALTHY} / {FAILED}"
    code, output = check(script, f"--format {form}")
    assert code == HOLDS and "TestRejoin failed" in output
    assert "failed" not in check(script.replace("FAIL", "PASS"), f"--format {form}")[1]
