"""The table [servers.marks], and the marks of the built-in mappings. We wrote these lines."""

import re
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.mappings.library.line_meanings import SYSTEMS, YEW, mongodb
from tests.inputs.read.mappings.library.system_logs import (
    DEMOTED,
    JAVA,
    OVERLAP,
    PATRONI,
    analyzed,
    kraft,
    leader,
    lines,
    outcome,
    real,
)
from tracekit.errors import TracekitError
from tracekit.inputs.read.mappings.shipped import FOLDER

LAYOUTS = {system: layout for system, (layout, _) in SYSTEMS.items()} | {
    "hashicorp-raft": "2024-03-04TTIME.000Z [INFO]  TEXT",
    "elasticsearch": "[2024-03-04TTIME,000][WARN ][o.e.c.c.ClusterFormationFailureHelper] [a] TEXT",
    "kafka-kraft": JAVA,
    "patroni": PATRONI,
    "redis-cluster": "1:M 04 Mar 2024 TIME.000 # TEXT",
    "redis-sentinel": "1:X 04 Mar 2024 TIME.000 # TEXT",
}
STARTS = "Patroni global thread_pool_size = 5"
PROMOTED = "promoted self to leader by acquiring session lock"
FOLLOWS = "no action. I am (a), a secondary, and following a leader (b)"
NO_DCS = "DCS is not accessible"
UNFIT = "following a different leader because i am not the healthiest node"
REDIS_PROCESS = {
    "oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo": "started",
    "User requested shutdown...": "stopping",
    "Failed listening on port 1 (tcp), aborting.": "fatal",
}
# None of these lines is about an election.
MARKS = {
    "elasticsearch": {
        "starting ...": "started",
        "master node [{b}{Zk2}] failed, restarting discovery": "unreachable",
        "master not discovered or elected yet, an election requires 2 nodes": "not_serving",
        "stopping ...": "stopping",
        "fatal exception while booting Elasticsearch": "fatal",
    },
    "hashicorp-raft": {
        "agent.server.raft: initial configuration: index=1 servers=[]": "started",
        "agent.server: New leader elected: payload=b": "serving",
        'raft: failed to heartbeat to: peer=b:1 backoff time=10ms error="EOF"': "unreachable",
        'raft: failed to heartbeat to: peer=b:1 backoff time=20ms error="EOF"': "",
        "raft: failed to contact quorum of nodes, stepping down": "not_serving",
        "agent: Requesting shutdown": "stopping",
        "agent: Error starting agent: error=bind": "fatal",
    },
    "kafka-kraft": {
        "[SharedServer id=1] Starting SharedServer": "started",
        "Terminating process due to signal SIGTERM": "stopping",
        "Encountered fatal fault: no disk": "fatal",
    },
    "mongodb": {
        mongodb("MongoDB starting"): "started",
        mongodb("Member is in new state", newState="PRIMARY"): "serving",
        mongodb("Member is in new state", newState="SECONDARY"): "",
        mongodb("Member is now in state DOWN", hostAndPort="b:1"): "unreachable",
        mongodb("Not starting an election, since", why="I cannot see a majority"): "not_serving",
        mongodb("Received signal", signal=10): "",
        mongodb("Received signal", signal=15): "stopping",
        mongodb("Fatal assertion"): "fatal",
    },
    "patroni": {
        STARTS: "started",
        "waiting on etcd": "not_serving",
        NO_DCS: "not_serving",
        f"PAUSE: {NO_DCS}": "",
        "waiting for leader to bootstrap": "not_serving",
        "system ID mismatch, node a belongs to a different cluster: 1 != 2": "fatal",
    },
    "redis-cluster": {
        f"Marking node {YEW} as failing (quorum reached).": "unreachable",
        "Cluster state changed: fail": "not_serving",
        "Currently unable to failover: Waiting for votes": "not_serving",
        "Cluster state changed: ok": "serving",
        **REDIS_PROCESS,
    },
    "redis-sentinel": {
        f"+sdown sentinel {YEW} b 2 @ m a 1": "unreachable",
        "+sdown master m a 1": "not_serving",
        "-failover-abort-no-good-slave master m a 1": "not_serving",
        "-odown master m a 1": "",
        "-sdown master m a 1": "serving",
        "-failover-abort-not-elected master m a 1": "",
        **REDIS_PROCESS,
    },
}


def write_log(folder: Path, system: str, *messages: str) -> Path:
    path = folder / "a.log"
    timed = (f"{second} {message}" for second, message in enumerate(messages))
    path.write_text(lines(LAYOUTS[system], *timed))
    return path


def read_marks(path: Path) -> list[str]:
    names = tracekit.read_trace(path).columns["name"].to_arrow().to_pylist()
    return [name.removeprefix("server.") for name in names if name.startswith("server.")]


def replace_marks(folder: Path, system: str, marks: str) -> str:
    text = (FOLDER / f"{system}.toml").read_text("utf-8")
    path = folder / "changed.toml"
    path.write_text(re.sub(r"\[servers\.marks\].*\n(.+\n)+", marks, text), "utf-8")
    return str(path)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("system", MARKS)
def test_a_log_with_only_marks_is_recognized_and_read(system: str, tmp_path: Path) -> None:
    path = write_log(tmp_path, system, *MARKS[system])
    assert read_marks(path) == [mark for mark in MARKS[system].values() if mark]


@pytest.mark.slow
def test_a_log_with_only_marks_joins_its_run(tmp_path: Path) -> None:
    waits = kraft(1, "1 Unattached(epoch=3, voters=[1, 2])")
    dies = "[2024-03-28 10:00:02,000] ERROR Exiting Kafka due to fatal exception (kafka.Kafka$)\n"
    (tmp_path / "n1.log").write_text(waits)
    (tmp_path / "n2.log").write_text(dies)
    assert read_marks(tmp_path / "n1.log") == ["not_serving"]
    assert tracekit.analyze(tmp_path, check=["progress"])["progress"].verdict.value == "violated"


def test_a_cluster_that_needed_no_election_passes_only_progress(tmp_path: Path) -> None:
    start = next(iter(REDIS_PROCESS))
    path = write_log(tmp_path, "redis-cluster", start, "Cluster state changed: ok")
    assert tracekit.analyze(path, check=["progress"]).exit_code == 0
    assert tracekit.analyze(path).exit_code == 3


def test_a_session_that_postgres_ends_is_no_death(tmp_path: Path) -> None:
    path = write_log(tmp_path, "patroni", STARTS, PROMOTED, leader("a"))
    path.write_text(path.read_text() + 'FATAL:  role "bob" does not exist\n')
    assert tracekit.analyze(path, check=["progress"])["progress"].verdict.value == "holds"


def test_conditional_marks_count_only_while_a_server_does_not_serve(tmp_path: Path) -> None:
    messages = (FOLLOWS, FOLLOWS, NO_DCS, UNFIT, NO_DCS, FOLLOWS, STARTS, FOLLOWS)
    marks = read_marks(write_log(tmp_path, "patroni", *messages))
    assert marks == ["serving", "not_serving", "not_serving", "serving", "started", "serving"]


@pytest.mark.slow
@pytest.mark.parametrize(("last", "verdict"), [(NO_DCS, "violated"), (PROMOTED, "holds")])
def test_patroni_is_down_from_a_demotion_to_a_promotion(
    last: str, verdict: str, tmp_path: Path
) -> None:
    path = write_log(tmp_path, "patroni", leader("a"), DEMOTED, *[NO_DCS] * 50, last)
    assert tracekit.analyze(path, check=["progress"])["progress"].verdict.value == verdict


@pytest.mark.parametrize(
    ("marks", "message"),
    [
        ("marks = 3", "entries such as"),
        ("marks = { up = 'servin' }", "there is no mark"),
        ("marks = { up = 1 }", "there is no mark"),
        ("marks = { '(up' = 'serving' }", r"\(up"),
    ],
)
def test_invalid_marks_are_refused(marks: str, message: str, tmp_path: Path) -> None:
    mapping = replace_marks(tmp_path, "patroni", marks)
    with pytest.raises(TracekitError, match=message):
        tracekit.read_trace(write_log(tmp_path, "patroni", PROMOTED), mapping)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("messages", "expected"),
    [
        ((f"1 {PROMOTED}", f"11 {leader('a')}", f"50 {STARTS}"), 0),
        ((f"1 {PROMOTED}", f"11 {leader('a')}", f"50 {STARTS}", f"52 {FOLLOWS}"), 0),
        ((f"1 {PROMOTED}", f"41 {leader('a')}", f"50 {STARTS}", f"52 {FOLLOWS}"), {OVERLAP}),
    ],
)
def test_a_mark_does_not_prolong_a_lease(
    messages: tuple[str, ...], expected: object, tmp_path: Path
) -> None:
    successor = lines(PATRONI, f"35 {PROMOTED}", f"45 {leader('b')}")
    assert outcome(tmp_path, lines(PATRONI, *messages), successor) == expected


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    ("name", "system"),
    [
        ("patroni", "patroni"),
        ("consul", "hashicorp-raft"),
        ("mongodb", "mongodb"),
        ("sentinel", "redis-sentinel"),
    ],
)
def test_marks_change_no_safety_verdict(name: str, system: str, tmp_path: Path) -> None:
    marked = analyzed(tmp_path, *real(name))
    mapping = replace_marks(tmp_path, system, "")
    unmarked = tracekit.analyze(sorted(tmp_path.glob("*.log")), format=mapping)
    rules = ["raft.election-safety", "raft.one-vote-per-term", "raft.term-monotonic"]
    if system == "patroni":
        rules = ["lock.mutual-exclusion"]
    assert [marked[rule].verdict for rule in rules] == [unmarked[rule].verdict for rule in rules]


def test_a_position_in_the_oplog_is_not_the_time_of_its_line(tmp_path: Path) -> None:
    position = {"$timestamp": {"t": 1806477106, "i": 0}}
    messages = (mongodb("MongoDB starting"), mongodb("Fatal assertion", at=position))
    times = tracekit.read_trace(write_log(tmp_path, "mongodb", *messages)).columns["time_ns"]
    assert times.at(1) - times.at(0) == 10**9
