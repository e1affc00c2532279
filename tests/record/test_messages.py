"""A client's messages link its calls to the servers' recordings, which join the history."""

import asyncio
from contextlib import closing
from contextvars import copy_context
from pathlib import Path

import numpy as np
import pytest

from tests.record.support import ROOT, events, tracekit
from tests.support.platforms import needs_unix
from tracekit import Recorder, Run, Verdict, analyze, write_parquet
from tracekit.cli.record._recorded import _save, _show_tracebacks
from tracekit.execution import Execution
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import find_files
from tracekit.inputs.whole.runs import read_runs
from tracekit.order.physical_clocks.shared_clock import compare_clocks
from tracekit.record.clients import extract, inject, receive, send
from tracekit.record.history import History, Session
from tracekit.record.server_files import ServerFiles
from tracekit.record.workloads import Call
from tracekit.trace.schema import CAUSE

pytestmark = pytest.mark.usefixtures("scratch")
EXAMPLE = ROOT / "docs/examples/hops/cluster.py"
SHORT = ("--start=3", "--duration=500ms", "--settle=0s", "--clients=3")
WRITE = Call("write", "x", 1)


class Store:
    """A client whose server is a recorder in this process."""

    def __init__(self, server):
        self.server = server

    def read(self, key):
        return 1

    def write(self, key, value):
        client = self.server.extract(inject({}, "put", to="n1"), "put")
        extract(self.server.inject({}, "reply", to=client), "reply")


def perform(client, calls=1):
    history = History(Run(model="register"))
    session = Session("c1", history, lambda: client)
    for _ in range(calls):
        session.perform(WRITE)
    return history


def save_recording(name, client=Store):
    """Writes the files that `record` would."""
    folder = Path(f"runs/{name}-logs/n1")
    folder.mkdir(parents=True)
    with Recorder(folder / "n1.jsonl", "n1", Run(system="the server's name")) as server:
        history = History(Run(system="the file's name", model="register"))
        session = Session("c1", history, lambda: client(server))
        session.perform(WRITE)
        session.perform(Call("read", "x"))
    write_parquet(history.trace(["n1/n1.jsonl"]), f"runs/{name}.parquet")


def read_folder():
    inputs = read_runs(find_files(["runs"]), Config())
    assert not inputs.errors
    return inputs.runs


def test_messages_are_events_of_the_call_and_name_their_causes():
    with Recorder("n1.jsonl", "n1") as server:
        trace = perform(Store(server), calls=2).trace()
    assert [(event["kind"], event["message"], event[CAUSE]) for event in events(trace)] == [
        ("invoke", None, None),
        ("send", "c1:1", 0),
        ("receive", "n1:1", None),
        ("ok", None, 2),
        ("invoke", None, None),
        ("send", "c1:5", 4),
        ("receive", "n1:3", None),
        ("ok", None, 6),
    ]


def test_nothing_is_recorded_outside_a_call_or_without_a_context():
    class Late:
        def write(self, key, value):
            self.context = copy_context()
            receive("not a context")
            extract({})

    assert inject({}, "get") == {}
    client = Late()
    history = perform(client)
    assert client.context.run(send, "late") == ""
    trace = history.trace()
    assert [event["kind"] for event in events(trace)] == ["invoke", "ok"]
    assert not {CAUSE, "vclock", "message"} & trace.columns.keys()
    assert not trace.run.sources and not trace.run.undecidable


def test_an_event_loop_that_outlives_a_call_records_the_later_calls():
    class Asynchronous:
        def write(self, key, value):
            runner.run(self.put())

        async def put(self):
            send(7)

    with closing(asyncio.Runner()) as runner:
        trace = perform(Asynchronous(), calls=2).trace()
    sends = [event for event in events(trace) if event["kind"] == "send"]
    assert [(event["name"], event[CAUSE]) for event in sends] == [("7", 0), ("7", 3)]


def test_a_server_that_remembers_an_earlier_recording_causes_no_violation():
    with Recorder("n1.jsonl", "n1") as server:
        perform(Store(server), calls=3)
        result = analyze(perform(Store(server), calls=5).trace())
    assert result["clock.lamport"].verdict is Verdict.HOLDS
    assert result["clock.vector"].verdict is Verdict.HOLDS


def test_each_recording_in_a_folder_is_one_run_on_one_clock():
    class WithoutHeader(Store):
        def write(self, key, value):
            self.server.event("stored")

    save_recording("a")
    save_recording("b", WithoutHeader)
    runs = read_folder()
    assert list(runs.values()) == [
        (f"runs/{name}.parquet", f"runs/{name}-logs/n1/n1.jsonl") for name in "ab"
    ]
    assert [analyze(run).verdict for run in runs] == [Verdict.HOLDS] * 2
    linked = next(iter(runs))
    clocks = compare_clocks(linked, np.arange(2), None, lambda: Execution(linked).happens_before)
    assert clocks.bound_ns == 0


def test_a_history_is_not_joined_with_a_trace_that_an_earlier_one_left():
    save_recording("a")
    with Recorder("runs/a-logs/n1/n1.123.jsonl", "n1.123") as earlier_worker:
        perform(Store(earlier_worker))
    assert len(read_folder()) == 2


def test_a_failed_recording_keeps_its_traces_apart_from_an_earlier_history():
    save_recording("a")
    trace = Path("runs/a-logs/n1/n1.jsonl")
    contents = trace.read_bytes()
    _save(History(Run()), ServerFiles(Path("runs/a-logs"), traces=[trace]), "runs/a.parquet")
    assert not trace.exists()
    assert trace.with_name("n1.failed.jsonl").read_bytes() == contents


PYTHON = 'Traceback (most recent call last):\n  File "s.py", line 3, in f\n    f()\nKeyError: 1\n'
CHAIN = "\nDuring handling of the above exception, another exception occurred:\n\n"


@pytest.mark.parametrize(
    ("text", "number", "quotes"),
    [
        (PYTHON * 2, "2 tracebacks", ["KeyError: 1", 'File "s.py", line 3, in f']),
        (PYTHON + CHAIN + PYTHON, "1 traceback", ["KeyError: 1", 'File "s.py", line 3, in f']),
        (
            "panic: no\n\ngoroutine 1 [running]:\nmain.f()\n\t/app/main.go:12 +0x1d\n",
            "1 traceback",
            ["panic: no", "/app/main.go:12"],
        ),
    ],
)
def test_tracebacks_are_counted_and_the_first_is_quoted(text, number, quotes, capsys):
    Path("n1.log").write_text("starting\n" + text)
    _show_tracebacks(Path("n1.log"))
    assert [line.strip() for line in capsys.readouterr().out.splitlines()] == [
        f"n1 logged {number}, starting at n1.log:2:",
        *quotes,
    ]


@needs_unix
@pytest.mark.slow
@pytest.mark.parametrize("faults", ["kill,partition", "pause,pause-client"])
def test_the_joined_run_holds_under_faults(faults, capsys):
    Path("runs").mkdir()
    options = (f"--faults={faults}", "--fault-duration=600ms", "--timeout=400ms")
    assert tracekit("record", EXAMPLE, *SHORT, *options, "-o", "runs/a.parquet") == 0
    assert "traceback" not in capsys.readouterr().out
    [run] = read_folder()
    result = analyze(run)
    assert result.verdict is Verdict.HOLDS
    for check in ("channel.delivery", "clock.lamport", "clock.vector"):
        assert result[check].verdict is Verdict.HOLDS
    assert any(event["peer"] == "n1" and event["process"] == "c1" for event in events(run))


@needs_unix
@pytest.mark.slow
def test_record_reports_tracebacks_and_keeps_only_the_files_of_recorders(capsys):
    server = EXAMPLE.with_name("server.py").read_text()
    mistakes = "open('data.jsonl', 'w').write('{}')\nThread(target=lambda: 1 / 0).start()\n"
    server = server.replace("asyncio.run(", f"from threading import Thread\n{mistakes}asyncio.run(")
    Path("server.py").write_text(server)
    Path("cluster.py").write_text(EXAMPLE.read_text())
    assert tracekit("record", "cluster.py", *SHORT, "--timeout=60s") == 0
    output = capsys.readouterr().out
    assert "n2 logged 1 traceback, starting at history-logs/n2.log:2:" in output
    assert "ZeroDivisionError: division by zero" in output
    assert "history-logs/n3/n3.jsonl" in output and "data.jsonl" not in output


@needs_unix
@pytest.mark.slow
def test_paths_lead_through_a_server_that_records_in_node(monkeypatch):
    monkeypatch.setenv("IN_NODE", "1")
    assert tracekit("record", EXAMPLE, *SHORT, "--timeout=60s") == 0
    result = analyze(".")
    assert result.verdict is Verdict.HOLDS
    assert result["clock.vector"].verdict is Verdict.HOLDS

    rows = result.events()
    reads = rows.index[(rows["kind"] == "ok") & (rows["f"] == "read") & (rows["process"] == "c2")]
    assert len(reads)
    for read in reads:
        path = result.critical_path(read)
        messages = path["text"][path["kind"] == "message"].tolist()
        assert messages == ["c2 → n2 get", "n2 → n1 get", "n1 → n2 reply", "n2 → c2 reply"]
        assert not path["inferred"].any()


@needs_unix
@pytest.mark.slow
def test_the_run_holds_if_only_the_servers_record():
    Path("server.py").write_text(EXAMPLE.with_name("server.py").read_text())
    Path("cluster.py").write_text(EXAMPLE.read_text().replace("send(name)", "None"))
    assert tracekit("record", "cluster.py", *SHORT, "--timeout=60s", "--then=analyze") == 0
