"""What etcd and ZooKeeper servers say about themselves."""

from pathlib import Path

import pytest

import tracekit
from benchmarks.etcd import line
from tests.inputs.read.formats.etcd.files import EXAMPLE, joined, written
from tracekit.analysis.whole import analyze
from tracekit.inputs.assemble.grouping import group_into_runs
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.parquet import to_table
from tracekit.trace.trace import Trace

NO_SPACE = {"error": "etcdserver: no space"}
REFUSAL = "Close of session 0x0\njava.io.IOException: ZooKeeperServer not running"


def names(trace: Trace) -> str:
    return " ".join(name.partition(".")[2] for name in to_table(trace)["name"].to_pylist())


def etcd_log(folder: Path, *lines: str) -> Trace:
    return read_trace(written(folder / "etcd.log", "".join(lines)))


def zookeeper_log(folder: Path, *messages: str) -> Trace:
    lines = [
        f"2026-01-05 10:00:{second:02},000 [myid:1] - INFO  [main:QuorumPeerMain@1] - {message}\n"
        for second, message in enumerate(messages)
    ]
    return read_trace(written(folder / "zk.log", "".join(lines)))


def test_etcd_text_log_with_only_marks(tmp_path: Path) -> None:
    messages = [
        "I | pkg/flags: recognized and used environment variable ETCD_NAME=n1",
        "I | etcdmain: etcd Version: 3.3.25",
        "E | etcdserver: publish error: etcdserver: request timed out",
        "I | etcdserver: published {Name:n1 ClientURLs:[]} to cluster c",
        'W | etcdserver: read-only range request "key: alarm raised" took too long',
        "I | rafthttp: peer b became inactive",
        "N | pkg/osutil: received terminated signal, shutting down...",
        "C | etcdmain: cannot access data directory",
    ]
    lines = [f"2026-01-05 10:00:0{n}.000000 {text}\n" for n, text in enumerate(messages)]
    trace = etcd_log(tmp_path, *lines)
    assert names(trace) == "started not_serving serving unreachable stopping fatal"
    assert trace.fields(3)["server.peer"] == "b"


def test_an_alarm_outlasts_an_election(tmp_path: Path) -> None:
    trace = etcd_log(
        tmp_path,
        line(0, "alarm raised"),
        line(1, "raft.node: a elected leader b at term 3"),
        line(2, "published local member to cluster through raft"),
        line(3, "alarm disarmed"),
        line(4, "raft.node: a elected leader b at term 4"),
    )
    assert names(trace) == "not_serving learn_leader not_serving serving learn_leader"


def test_a_flood_keeps_its_first_and_last_line(tmp_path: Path) -> None:
    lines = [line(n / 100, "failed to apply request", **NO_SPACE) for n in range(150)]
    assert to_table(etcd_log(tmp_path, *lines))["line"].to_pylist() == [1, 100, 101, 150]


def test_only_the_first_failed_probe_of_an_excerpt_is_a_mark(tmp_path: Path) -> None:
    peer = {"remote-peer-id": "b"}
    lines = [line(5 * n, "prober detected unhealthy status", **peer) for n in range(3)]
    assert to_table(etcd_log(tmp_path, *lines))["server.peer"].to_pylist() == ["b"]


def test_a_new_process_does_not_show_that_the_leader_ran(tmp_path: Path) -> None:
    old = line(0, "a became leader at term 2") + line(1, "compacted")
    new = line(30, "Running http and grpc server on single port.") + line(30, "Running: ")
    trace = joined(
        written(tmp_path / "a.log", old + new),
        written(tmp_path / "b.log", line(31, "b became leader at term 3")),
    )
    assert names(trace) == "become_leader state started become_leader"
    assert to_table(trace)["line"].to_pylist() == [1, 2, 3, 1]


def test_a_shared_file_keeps_only_marks_that_name_their_member(tmp_path: Path) -> None:
    trace = etcd_log(
        tmp_path,
        line(0, "a became follower at term 2"),
        line(1, "b became follower at term 2"),
        line(2, "received signal; shutting down"),
        line(3, "raft.node: b lost leader c at term 2"),
    )
    assert names(trace) == "become_follower become_follower not_serving"


@pytest.mark.slow
def test_a_member_that_dies_at_start_joins_its_cluster(tmp_path: Path) -> None:
    logs = [EXAMPLE / "n1.log", EXAMPLE / "n2.log"]
    first_line = logs[0].read_text().splitlines()[0]
    time = first_line.partition('"ts":"')[2].partition('"')[0]
    text = line(0, "Running: ", ts=time) + line(0, "discovery failed", level="fatal", ts=time)
    dead = written(tmp_path / "dead.log", text)
    assert len(group_into_runs([read_trace(path) for path in (*logs, dead)])) == 1

    def safety(trace: Trace) -> list[object]:
        checks = [check for check in analyze(trace).checks if check.check.startswith("raft.")]
        return [(check.check, check.verdict, check.examined) for check in checks]

    assert safety(joined(*logs, dead)) == safety(joined(*logs))


@pytest.mark.parametrize(
    ("messages", "expected"),
    [
        (["Notification time out: 400", REFUSAL], "not_serving not_serving"),
        (["Getting a diff from the leader 0x1", REFUSAL], "diff"),
        (["Peer state changed: leading - broadcast", "Shutdown called"], "serving not_serving"),
        (["Invalid config, exiting abnormally", "Exiting JVM with code 2"], "fatal"),
        (["Connection broken for id 3, my id = 1", "Path:/INFO Shutdown called"], "unreachable"),
    ],
)
def test_zookeeper_marks(tmp_path: Path, messages: list[str], expected: str) -> None:
    assert names(zookeeper_log(tmp_path, *messages)) == expected


def test_a_mark_does_not_turn_the_first_start_into_a_restart(tmp_path: Path) -> None:
    trace = zookeeper_log(tmp_path, "Reading configuration from: zoo.cfg", "Starting quorum peer")
    assert names(trace) == "started start"
    assert set(to_table(trace)["kind"].to_pylist()) == {"internal"}


def test_logs_with_one_name_in_several_folders_are_quoted(tmp_path: Path) -> None:
    for member in ("n1", "n2"):
        (tmp_path / member).mkdir()
        text = line(0, "Running: ") + line(1, "no such certificate", level="fatal")
        written(tmp_path / member / "etcd.log", text)
    stall = tracekit.analyze(sorted(tmp_path.glob("*/etcd.log"))).stall
    assert stall.waits_for == ("n1", "n2")
    assert "no such certificate" in stall.quotes[0].text
