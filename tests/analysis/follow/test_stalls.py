"""Following tells when a stall begins and ends, and never concludes from what it has dropped."""

import json
import random
import signal
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.command import following
from tests.analysis.follow.compare import Script, at_random_paces, follow, write_logs
from tests.analysis.follow.files import follow_files, rotate
from tests.record.support import ROOT
from tracekit.analysis.follow import recent, rereading, stalls
from tracekit.inputs.recognize.choice import restore_choice
from tracekit.inputs.whole.one_file import read_trace
from tracekit.results import Verdict

pytestmark = pytest.mark.slow

MAPPING = """[lines]
"{process} leads term {term}" = "leader"
"{process} stands in term {term}" = "candidate?"
"{process} takes entry {index}" = "propose"
"{process} commits {index}" = "commit"
"test kills {process}" = "crash?"
"test starts {process}" = "restart?"
"""
LOG = Path("run.log")
WAITING = ["n1 is short of acks", "n2 cannot write: disk full"] * 30
PANIC = ["n1 FATAL cannot open the database"]


def commits(first, last, servers=("n1", "n2", "n3")):
    lines = []
    for index in range(first, last + 1):
        lines.append(f"n1 takes entry {index}")
        lines += [f"{server} commits {index}" for server in servers]
    return lines


HEALTHY = ["n1 leads term 1", *commits(1, 20)]
STALLED = ["n1 takes entry 21", *WAITING]
RECOVERED = commits(21, 23)[1:]


def stamp(*phases):
    """Returns the bytes of each phase, with ten lines a second."""
    times = (f"09:{tick // 600:02}:{tick % 600 / 10:06.3f}" for tick in range(36_000))
    return ["".join(f"{next(times)} {line}\n" for line in lines).encode() for lines in phases]


def append(data):
    with LOG.open("ab") as file:
        file.write(data)


def settings():
    return {"from_": (restore_choice("lab.toml"),), "check": ("progress",)}


def follow_phases(*phases, horizon=5000):
    return follow({LOG.name: Script(stamp(*phases))}, horizon, **settings())


def changes(screen):
    return [f"{change} {stall.state} {stall.kind}" for change, stall, _ in screen.stalls]


@pytest.fixture(autouse=True)
def search_in_every_round(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("lab.toml").write_text(MAPPING)
    for name in ("PAUSE_S", "REST", "IDLE_REST"):
        monkeypatch.setattr(stalls, name, 0)
    monkeypatch.setattr(rereading, "REST", 0)
    monkeypatch.setattr("gc.collect", lambda: 0)


@pytest.fixture
def few_events(monkeypatch):
    monkeypatch.setattr(recent, "MAX_EVENTS", 60)


@pytest.fixture
def few_lines(monkeypatch):
    monkeypatch.setattr(recent, "MAX_BYTES", 3000)


@pytest.mark.parametrize("horizon", [pytest.param(5, marks=pytest.mark.slow), 5000])
@pytest.mark.parametrize("ending", [[], STALLED, PANIC], ids=["healthy", "stalled", "panic"])
def test_a_run_that_fits_gets_the_result_of_the_whole_analysis(ending, horizon):
    append(stamp(HEALTHY + ending)[0].rstrip())
    whole = tracekit.analyze(LOG, format="lab.toml", check="progress")
    result, _ = follow(at_random_paces([LOG], random.Random(1), 3), horizon, **settings())
    assert result.stall == whole.stall
    assert result["progress"].verdict is (Verdict.VIOLATED if ending else Verdict.HOLDS)


def test_a_stall_is_told_once_and_does_not_fail_the_run_if_it_ends():
    result, screen = follow_phases(HEALTHY, STALLED, WAITING, RECOVERED)
    assert changes(screen) == ["began stuck commit", "ended stuck commit"]
    assert screen.stalls[1][2] == "The stall at run.log:82 ended at run.log:203."
    assert result.stall is None and result["progress"].verdict is Verdict.HOLDS


def test_a_repair_does_not_end_a_stall():
    _, screen = follow_phases(HEALTHY, STALLED, ["test kills n2", "test starts n2"], WAITING)
    assert changes(screen) == ["began stuck commit"]


def test_a_stall_ends_only_when_the_process_that_waits_moves():
    behind = [*commits(21, 22, ("n1", "n2")), *["n1 sends entries", "n3 rejects them"] * 30]
    others_go_on = ["test kills n2", "test starts n2", *commits(23, 23, ("n1", "n2"))]
    _, screen = follow_phases(HEALTHY, behind, others_go_on, ["n3 commits 23"])
    assert changes(screen) == ["began stuck catch-up", "ended stuck catch-up"]
    assert screen.stalls[1][2].endswith("ended at run.log:153.")


def test_a_process_comes_back_from_a_panic():
    _, screen = follow_phases(HEALTHY, PANIC, commits(21, 22))
    assert changes(screen) == ["began stuck panic", "ended stuck panic"]


def test_a_stall_is_only_suspected_once_events_are_dropped(few_events):
    result, screen = follow_phases(HEALTHY, STALLED, RECOVERED, horizon=5)
    assert changes(screen) == ["began suspected commit", "ended suspected commit"]
    assert result["progress"].verdict is Verdict.UNKNOWN


def test_an_old_crash_and_an_old_leader_are_remembered(few_events):
    campaigns = [f"n4 stands in term {term}" for term in range(2, 12)]
    idle = [line for one in campaigns for line in (one, "n1 sends a heartbeat", "n2 hears it")]
    without_n3 = ["test kills n3", *commits(21, 60, ("n1", "n2"))]
    _, screen = follow_phases(HEALTHY, without_n3, idle, horizon=5)
    assert not screen.stalls


def test_a_stall_whose_start_is_dropped_has_not_ended(few_events):
    others = [f"n4 stands in term {term}" for term in range(2, 80)]
    others = [line for one in others for line in (one, "n1 sends a heartbeat")]
    result, screen = follow_phases(HEALTHY, STALLED, others, horizon=5)
    assert changes(screen) == ["began suspected commit", "withdrawn suspected commit"]
    assert result["progress"].verdict is Verdict.UNKNOWN


def test_a_stall_outlasts_its_lines(few_lines):
    result, screen = follow_phases(HEALTHY, WAITING, STALLED, WAITING, WAITING)
    assert changes(screen) == ["began stuck commit"]
    assert result["progress"].verdict is Verdict.VIOLATED
    assert result.stall.source == "run.log:142"


def test_a_panic_among_dropped_lines_is_not_a_pass(few_lines):
    noise = ["n2 hears nothing"] * 200
    result, screen = follow_phases(HEALTHY, PANIC, noise)
    assert changes(screen) == ["began stuck panic", "withdrawn stuck panic"]
    assert result["progress"].verdict is Verdict.UNKNOWN


def test_lines_are_numbered_anew_after_a_rotation():
    healthy, stalled = stamp(HEALTHY, STALLED)
    append(healthy)
    steps = (lambda: rotate(LOG), lambda: append(stalled))
    result, screen = follow_files([LOG.name], *steps, **settings())
    assert changes(screen) == ["began stuck commit"]
    assert {quote.source for quote in result.stall.quotes} <= {"run.log:2", "run.log:3"}
    assert result.stall.quotes


def test_a_log_that_lags_is_not_a_stall(tmp_path):
    paths = write_logs(read_trace(ROOT / "sample_traces/raft-healthy.parquet"), tmp_path, True)
    _, screen = follow(at_random_paces(paths, random.Random(2), 8))
    assert not screen.stalls


def test_a_pipe_that_goes_idle_is_searched():
    stalled, recovered = stamp(HEALTHY + STALLED, RECOVERED)
    with following("-", "--from", "lab.toml", "--check", "progress") as run:
        for data, words in ((stalled, "× n2 cannot write"), (recovered, "RECOVERED")):
            run.process.stdin.write(data.decode())
            run.process.stdin.flush()
            run.until(words)
        run.process.stdin.close()
        assert run.end() == 0, run.text


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(("horizon", "verdict"), [(5000, "violated"), (5, "unknown")])
def test_resuming_does_not_make_a_stuck_run_pass(horizon, verdict):
    append(*stamp(HEALTHY + STALLED))
    options = ("--from", "lab.toml", "--check", "progress", "--horizon", horizon)
    for words in ('"change": "began"', "following:"):
        with following(LOG, *options, "--state", "state", "--format", "jsonl") as run:
            run.until(words)
            run.end(signal.SIGTERM)
    assert "resuming" in run.text
    checks = json.loads(run.text.splitlines()[-1])["checks"]
    assert [one["verdict"] for one in checks if one["check"] == "progress"] == [verdict]
