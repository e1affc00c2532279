"""A user's cluster class gives real processes, faults that take effect, and clear errors."""

import socket
import sys
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest

from tests.record import toy_system
from tests.record.support import events, processes_in, tracekit
from tests.record.toy_server import ask
from tests.record.toy_system import Servers
from tests.support.platforms import needs_unix
from tracekit.base.processes import Child
from tracekit.base.threads import Task
from tracekit.errors import TracekitError
from tracekit.inputs.find.paths import find_files
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record import read_back
from tracekit.record.cluster import host_of
from tracekit.record.history import History
from tracekit.record.nemesis import Nemesis
from tracekit.record.schedule import Turn
from tracekit.trace.run import Run

pytestmark = [pytest.mark.usefixtures("scratch"), needs_unix]
SOURCE = Path(toy_system.__file__).read_text()
LINE_OF_ADDRESS = SOURCE[: SOURCE.index("self.address(node)")].count("\n") + 1
SHORT = ("--duration=300ms", "--timeout=60s", "--settle=0s", "--clients=3")


def record(*arguments, old="", new=""):
    assert old in SOURCE
    Path("system.py").write_text(SOURCE.replace(old, new))
    return tracekit("record", "system.py", *SHORT, *arguments)


@pytest.mark.slow
def test_a_correct_system_passes_under_every_fault_and_its_logs_are_kept():
    assert record("--start=3", "--faults=kill,pause,partition,delay", "--then=analyze") == 0
    recorded = events(read_trace("history.parquet"))
    faults = [event["name"].removeprefix("fault.") for event in recorded if event["name"]]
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
    servers = {
        (event["process"], event["replica.server"]) for event in recorded if event["kind"] == "ok"
    }
    assert servers == {(f"{role}{number}", f"n{number}") for role in "cr" for number in (1, 2, 3)}
    starts = {
        log.name: log.read_text().count("starting\n") for log in Path("history-logs").glob("*.log")
    }
    assert starts == {"n1.log": 2, "n2.log": 1, "n3.log": 1}


@pytest.mark.slow
def test_kept_logs_are_analyzed_only_if_their_folder_is_named():
    Path("runs").mkdir()
    assert record("--start=1", "-o", "runs/a.parquet") == 0
    assert list(find_files(["runs"]).paths) == ["runs/a.parquet"]
    assert list(find_files(["runs/a-logs"]).paths) == ["runs/a-logs/n1.log"]


@pytest.mark.slow
def test_a_run_whose_first_success_is_too_late_for_its_faults_does_not_pass(capsys, monkeypatch):
    def start_with_expired_wait(history, run, start=History.__init__):
        start(history, run)
        history.has_succeeded.wait = lambda seconds: False

    monkeypatch.setattr(History, "__init__", start_with_expired_wait)
    assert record("--start=1", "--faults=kill", "--then=analyze") == 2
    assert "no fault was injected" in capsys.readouterr().err


@pytest.mark.slow
def test_a_shared_proxy_holds_back_only_the_node_that_is_cut_off():
    with Servers(3) as cluster:
        with Nemesis(cluster, History(Run()), print).partition("n2"):
            cut_off = Task(lambda: ask(cluster.address("n2"), "x", 2))
            cluster.wait_for("held data", lambda: host_of(cluster).network.delayed_chunks)
            assert ask(cluster.address("n3"), "x", 3) == [3]
        assert cut_off.result() == [3, 2]


@pytest.mark.slow
def test_a_client_reaches_an_advertised_address_during_a_partition_and_may_half_close():
    with Servers(2) as cluster, Nemesis(cluster, History(Run()), print).partition("n1"):
        assert ask(cluster.proxy("n1", "client"), "x", 1) == [1]
        with socket.create_connection(
            tuple(cluster.proxy("n1", "client").split(":"))
        ) as connection:
            connection.sendall(b'["x"]\n')
            connection.shutdown(socket.SHUT_WR)
            assert connection.recv(100) == b"[1]\n"


@pytest.mark.slow
def test_a_partition_that_holds_nothing_back_is_reported_and_not_counted():
    history = History(Run())
    said = []
    with Servers(2) as cluster:
        Nemesis(cluster, history, said.append).inject(Turn("partition", "n2", False, 0, 0, False))
    assert (
        said[-1] == "the partition had no effect, because no traffic of n2 came through the proxies"
    )
    assert not history.injected


@pytest.mark.skipif(sys.platform != "linux", reason="needs setsid and /proc")
def test_a_server_in_another_session_behind_a_script_is_paused_and_killed(scratch):
    class Wrapped(Servers):
        def command(self, node):
            return ["sh", "-c", 'setsid "$@" & wait', "sh", *super().command(node)]

    with Wrapped(1) as cluster:
        _, server = host_of(cluster).processes["n1"].family()
        cluster.pause("n1")
        cluster.wait_for("the pause", lambda: server.status() == psutil.STATUS_STOPPED)
        cluster.resume("n1")
        assert ask(cluster.address("n1"), "x") == []
    assert not processes_in(scratch)


@pytest.mark.skipif(sys.platform != "linux", reason="needs setsid and /proc")
def test_a_server_that_goes_into_the_background_is_refused_and_killed(scratch):
    class Daemon(Servers):
        def command(self, node):
            return [
                "sh",
                "-c",
                'setsid "$@" & until [ -e go ]; do sleep 0.01; done',
                "sh",
                *super().command(node),
            ]

        def is_ready(self, node):
            return bool(ask(self.address(node), "go"))

    with pytest.raises(TracekitError, match="foreground"), Daemon(1):
        pass
    assert not processes_in(scratch)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("ip", ["0.0.0.0", "::", "::ffff:192.0.2.1"])
def test_a_server_that_listens_beyond_loopback_is_stopped(ip, monkeypatch):
    """Its real sockets are reported with another address, so that the test itself exposes
    nothing.
    """
    real = Child.sockets

    def exposed(child):
        return [
            one._replace(laddr=SimpleNamespace(ip=ip, port=one.laddr.port)) for one in real(child)
        ]

    monkeypatch.setattr(Child, "sockets", exposed)
    with pytest.raises(TracekitError, match=f"(?s)TK507.*n1.*listens on {ip},"), Servers(1):
        pass


@pytest.mark.slow
def test_a_wait_that_gives_up_quotes_the_last_error_of_each_node():
    with Servers(2) as cluster:
        cluster.is_ready = {"n1": True}.__getitem__
        with pytest.raises(
            TracekitError, match=r"(?s)TK503.*n1: ready.*n2: KeyError: 'n2' \(last line: starting"
        ):
            cluster.wait_until_ready(seconds=0)


@pytest.mark.slow
def test_a_crash_keeps_the_logs_and_a_history_that_cannot_pass(capsys, monkeypatch):
    monkeypatch.setattr(read_back, "STALL_TIMEOUTS", 0)
    monkeypatch.setattr(read_back, "PATIENCE_S", 0.2)
    assert record("--start=1", old="(self.endpoint, key)", new="(self.endpoint, 'crash')") == 2
    assert "exit code 7" in capsys.readouterr().err
    assert Path("history-logs/n1.log").exists()
    assert tracekit("analyze", "history.parquet") == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ('self.proxy("n1", "client")', 'self.address("n1")', "a partition would have no effect"),
        ("self.address(node)", "self.adress(node)", f"system.py:{LINE_OF_ADDRESS}"),
        ('return node == "n1"', "return nod", "NameError"),
        ("[sys.executable,", '["no-such-server",', "no-such-server is not installed"),
        ("toy_server.__file__", '"server.py"', "absolute paths"),
        ("return [sys", 'return "server -p 1" or [sys', "a command must be a list"),
        ("def command", "def start_command", "Servers has no method command(self, node)"),
        ("Servers(Cluster)", "Servers", "does not say how to start a server"),
        (
            "class Store:",
            "class More(Servers): pass\nclass Store:",
            "cluster = Servers in the class Store",
        ),
        (
            "class Store:",
            "class Other:\n    read = write = None\nclass Store:",
            "system.py:Other or system.py:Store",
        ),
        (
            "    def is_leader",
            "    traces = '*.jsonl'\n    def is_leader",
            "n1 wrote no file that matches *.jsonl",
        ),
    ],
)
def test_a_mistake_in_the_file_is_explained(old, new, message, capsys):
    assert record("--start=2", "--faults=partition", old=old, new=new) == 2
    error = capsys.readouterr().err
    assert message in " ".join(error.split())
    assert "Traceback" not in error
