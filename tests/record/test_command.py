"""tracekit record: the commands of docs/guides/real-systems.md (shortened), signals, and
mistakes.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from tests.record.support import ROOT, events, processes_in, require, tracekit
from tests.support.platforms import needs_unix
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.systems.redis import RedisCluster

pytestmark = pytest.mark.usefixtures("scratch")
PAGE = (ROOT / "docs/guides/real-systems.md").read_text()
ETCD, REDIS, EVENTUAL, _, _, _, OWN, CLUSTER = (  # test_databases.py runs the other three.
    line.split() for line in re.findall(r"(?s)```sh\ntracekit (.*?)```", PAGE)
)
SHORT = ("--duration", "300ms", "--timeout", "60s")
CLIENT = ROOT / "docs/examples/client.py"


@pytest.mark.slow
def test_all_faults_in_one_run(capsys: pytest.CaptureFixture[str]) -> None:
    require("etcd")
    assert tracekit(*ETCD, "--duration", "1s", "--rate", 50) == 0
    faults = [
        event["name"].removeprefix("fault.")
        for event in events(read_trace("history.parquet"))
        if event["name"]
    ]
    assert faults == [
        "kill",
        "kill-end",
        "pause",
        "pause-end",
        "partition",
        "heal",
        "delay",
        "delay-end",
    ]
    assert "1 process crashed" in " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
def test_a_running_server_keeps_its_data_and_its_password(monkeypatch: pytest.MonkeyPatch) -> None:
    require("redis")
    with RedisCluster(1) as cluster:
        cluster.ask("n1", "SET", "k1", "mine")
        cluster.ask("n1", "ACL", "SETUSER", "me", "on", ">secret", "~*", "+@all")
        arguments = [*REDIS, *SHORT, "--endpoints", f"redis://me:secret@{cluster.endpoint('n1')}"]
        monkeypatch.setattr(sys, "argv", ["tracekit", *arguments])
        assert tracekit(*arguments) == 0
        assert cluster.ask("n1", "GET", "k1") == "mine"
    trace = read_trace("history.parquet")
    assert {event["kind"] for event in events(trace)} == {"invoke", "ok"}
    assert set(trace.processes) == {"r1", *(f"c{number}" for number in range(1, 11))}
    assert "redis://***@127" in trace.run.command


@pytest.mark.slow
def test_the_example_cluster_loses_writes_when_its_primary_restarts(
    capsys: pytest.CaptureFixture[str],
) -> None:
    require("redis")
    Path("docs").symlink_to(ROOT / "docs")
    assert tracekit(*CLUSTER, "--duration=2s", "--seed=1") == 1
    assert re.search(
        r"acknowledged writes (was|were) lost.* n1 acknowledged",
        " ".join(capsys.readouterr().out.split()),
    )


@pytest.mark.slow
def test_the_example_cluster_loses_writes_when_all_servers_are_killed() -> None:
    require("redis")
    Path("docs").symlink_to(ROOT / "docs")
    assert tracekit(*CLUSTER, "--faults=kill-all", "--duration=2s", "--seed=1") == 1
    assert tracekit("analyze", "history.parquet", "--check=consistency.durability") == 1


@pytest.mark.slow
def test_local_reads_of_etcd_are_eventually_consistent() -> None:
    require("etcd")
    assert tracekit(*EVENTUAL, *SHORT) == 0
    assert read_trace("history.parquet").run.bounds == {"settle_ns": 2 * 10**9}


@pytest.mark.slow
def test_a_client_of_ones_own(monkeypatch: pytest.MonkeyPatch) -> None:
    data: dict[str, bytes] = {}

    class Service(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + data.get(self.path, b"null"))

        def do_PUT(self) -> None:
            data[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
            self.do_GET()

    monkeypatch.setenv("no_proxy", "*")
    Path("docs").symlink_to(ROOT / "docs")
    with HTTPServer(("127.0.0.1", 0), Service) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        code = tracekit(
            *OWN, *SHORT, "--clients", 3, "--endpoints", f"http://127.0.0.1:{server.server_port}"
        )
        server.shutdown()
    assert code == 0 and data


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("setpriv"), reason="needs Linux")
@pytest.mark.parametrize(
    "number", [s for s in signal.Signals if s.name in ("SIGINT", "SIGTERM", "SIGKILL")]
)
def test_a_signal_leaves_no_server(number: signal.Signals, scratch: Path) -> None:
    require("redis")
    command = [
        sys.executable,
        "-m",
        "tracekit",
        "record",
        "redis",
        "--start=2",
        "--duration=4m",
        "--timeout=60s",
    ]
    env = {**os.environ, "TMPDIR": str(scratch), "PYTHONPATH": str(ROOT)}
    with subprocess.Popen(command, env=env) as recorder:
        while (
            sum(file.read_bytes().count(b"tracekit-") for file in scratch.glob("*/n1/*/*.aof")) < 20
        ):
            assert recorder.poll() is None
            time.sleep(0.05)
        assert len(processes_in(scratch)) >= 2
        recorder.send_signal(number)
    if number == signal.SIGKILL:
        while processes_in(scratch):
            time.sleep(0.05)
        shutil.rmtree(next(scratch.iterdir()))
    else:
        assert recorder.returncode == 0
        assert sum(event["kind"] == "ok" for event in events(read_trace("history.parquet"))) >= 10


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("etcd", "no servers were given"),
        ("etcd --start 3 --endpoints a:1", "cannot be combined"),
        ("etcd --endpoints a:1 --faults kill", "only injects faults into servers that it started"),
        ("etcd --start 3 --faults crash", "unknown fault crash"),
        ("etcd --start 1 --faults delay", "at least two servers"),
        ("etcd --start 3 -o h.edn", "can only write Parquet"),
        ("etcd --start 3 -o nowhere/h.parquet", "TK109"),
        ("etcd --start 3", "apt-get install etcd-server"),
        ("etcd --endpoints localhost", "needs a host and a port"),
        ("redis --endpoints 127.0.0.1:1", "no client could connect"),
        ("zookeeper --endpoints 127.0.0.1:1", "pip install kazoo"),
        ("sql --url localhost:5432", "not the URL of a known kind"),
        ("sql --url mssql+pymssql://host/db", "driver is not installed"),
        ("sql --url sqlite://", "in-memory database"),
        ("sql --url sqlite:///a.db --isolation read-committed", "TK506"),
        (
            "postgres --url postgresql://host/db --faults kill",
            "only injects faults into servers that it started",
        ),
        ("missing.py:Store", "FileNotFoundError"),
        ("client.py:Shop", "client.py:Store"),
        ("client.py:Request", "enqueue and dequeue for --workload queue"),
        (
            "client.py:Store --endpoints nonsense --duration 1ms --timeout 60s",
            "no operation succeeded",
        ),
    ],
)
def test_a_mistake_is_explained(
    arguments: str,
    message: str,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    shutil.copy(CLIENT, ".")
    monkeypatch.setenv("PATH", "")
    monkeypatch.setitem(sys.modules, "pymssql", None)
    monkeypatch.setitem(sys.modules, "kazoo", None)
    assert tracekit("record", *arguments.split()) == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize("arguments", ["etcd --start 1", "postgres", "demo pysyncobj"])
@needs_unix
def test_starting_servers_needs_unix(
    arguments: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(signal, "SIGKILL")
    assert tracekit("record", *arguments.split()) == 2
    assert "only on Unix" in capsys.readouterr().err
