"""A recording reads its writes back, repeats by seed, runs a user's transactions, and pauses
clients.
"""

import itertools
import shlex
import signal
import sys
import time
from collections import defaultdict
from functools import partial
from pathlib import Path
from unittest.mock import Mock

import psutil
import pytest

from tests.record.support import events, tracekit
from tests.record.toy_system import Servers, Store
from tests.support.platforms import needs_unix
from tracekit.analysis.whole import analyze
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record import read_back
from tracekit.record.history import History, Session
from tracekit.record.load import running
from tracekit.record.recording import Plan, record
from tracekit.record.schedule import FAULTS, Schedule
from tracekit.record.signals import interruptible
from tracekit.record.systems import System
from tracekit.record.transactions import WORKLOADS as TRANSACTIONS
from tracekit.record.trial import Load
from tracekit.record.workloads import WORKLOADS, Call
from tracekit.trace.run import Run

pytestmark = pytest.mark.usefixtures("scratch")
CLIENTS = 3
SHORT = (
    "--duration=200ms",
    "--timeout=60s",
    "--settle=0s",
    f"--clients={CLIENTS}",
    "--rate=1000",
    "--endpoints=a,b",
)
MEMORY = """
import collections, contextlib, itertools, threading
data = collections.defaultdict(list)
connections = itertools.count()
lock = threading.RLock()

class Store:
    def __init__(self, endpoint):
        with lock:
            number = next(connections)  # 0 tests the endpoints, and 1 to 3 are the clients.
            {on_connect}
    def write(self, key, value): data[key].append(value)
    def read(self, key): return [None, *data[key]][-1]
    def read_list(self, key): return data[key].copy()
    def dequeue(self, key):
        with lock:
            return data[key].pop(0) if data[key] else None
    def transaction(self): return lock
    append = enqueue = write
"""


def record_store(*arguments, on_connect="pass", more=""):
    Path("store.py").write_text(MEMORY.format(on_connect=on_connect) + more)
    return tracekit("record", "store.py", *SHORT, *arguments)


def output_of(capsys):
    return " ".join("".join(capsys.readouterr()).split())


def steps_of(event):
    return event.get("txn") or [event]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("workload", ["register", "append", "queue", *TRANSACTIONS])
def test_every_written_key_is_read_through_every_endpoint(workload):
    assert record_store("--workload", workload, "--seed=1", "--then=analyze") == 0
    recorded = events(read_trace("history.parquet"))
    written = {
        step["key"]
        for event in recorded
        for step in steps_of(event)
        if step["f"] not in ("read", "dequeue")
    }
    final = [event for event in recorded if event["history.final"]]
    read = {(event["replica.server"], step["key"]) for event in final for step in steps_of(event)}
    assert read == set(itertools.product("ab", written))
    if workload == "queue":
        done = [event for event in recorded if event["kind"] == "ok" and event["value"]]
        assert {e["value"] for e in done if e["f"] == "enqueue"} == {
            e["value"] for e in done if e["f"] == "dequeue"
        }


@pytest.mark.slow
@pytest.mark.parametrize(
    "workload", ["register", "append", "list-append", "rw-register", "long-fork"]
)
def test_writes_that_vanish_after_the_load_are_reported(workload, capsys):
    assert (
        record_store(
            "--workload", workload, "--then=analyze", on_connect="if number > 3: data.clear()"
        )
        == 1
    )
    acknowledged = [
        event for event in events(read_trace("history.parquet")) if event["kind"] == "ok"
    ]
    writes = sum(step["f"] != "read" for event in acknowledged for step in steps_of(event))
    if workload == "rw-register":  # A transaction may overwrite its own write.
        writes = sum(
            len({step["key"] for step in event["txn"] if step["f"] != "read"})
            for event in acknowledged
        )
    assert f"{writes} of {writes} acknowledged writes were lost" in output_of(capsys)


@pytest.mark.slow
@pytest.mark.parametrize(
    "trouble", ["raise OSError('down')", "self.read = lambda key: threading.Event().wait()"]
)
def test_a_history_that_was_not_read_back_does_not_pass(trouble, capsys, monkeypatch):
    monkeypatch.setattr(read_back, "STALL_TIMEOUTS", 0)
    monkeypatch.setattr(read_back, "PATIENCE_S", 0.2)
    assert record_store("--keys=1", "--then=analyze", on_connect=f"if number > 3: {trouble}") == 3
    output = output_of(capsys)
    assert "could not read 1 of 1 key through a" in output
    assert "the recording did not read back" in output
    assert "mapping" not in output
    assert tracekit("analyze", "history.parquet", "--expect=sequential") == 3


def test_one_endpoint_that_serves_no_reads_is_named_but_does_not_block_a_pass(capsys, monkeypatch):
    monkeypatch.setattr(read_back, "STALL_TIMEOUTS", 0)
    monkeypatch.setattr(read_back, "STRAGGLER_S", 0.2)
    assert record_store("--keys=1", "--then=analyze", on_connect="assert endpoint == 'a'") == 0
    output = output_of(capsys)
    assert "read back 1 key through a" in output
    assert "could not read 1 of 1 key through b" in output


def test_no_server_is_named_if_the_client_cannot_tell():
    assert record_store(on_connect="self.served_by = None") == 0
    assert {event.get("replica.server") for event in events(read_trace("history.parquet"))} == {
        None
    }


def test_final_dequeues_that_time_out_do_not_excuse_a_lost_element():
    history = History(Run(model="queue"))
    history.awaits_read_back = True
    client = Mock(spec=["enqueue", "dequeue"])
    client.dequeue.side_effect = [TimeoutError, None]
    Session("c1", history, lambda: client).perform(Call("enqueue", "x", 1))
    read_back.read_back(
        [Session("r1", history, lambda: client)], history, partial(Call, "dequeue"), 60, print
    )
    assert (
        history.describe_unread_writes()
        == "the recording did not read back 1 of 1 acknowledged write"
    )
    assert analyze(history.trace()).exit_code == 3


def test_a_client_can_name_its_server_but_not_reveal_a_password():
    assert record_store(on_connect="self.served_by = 'x://me:secret@primary'") == 0
    assert {event["replica.server"] for event in events(read_trace("history.parquet"))} == {
        None,
        "x://***@primary",
    }


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("workload", TRANSACTIONS)
def test_transactions_use_fresh_keys_and_clean_them_up(workload):
    clean_up = """
    def clean_up(self, keys):
        assert all(key.startswith("tracekit-") for key in data) and set(data) <= set(keys)
        open("clean", "w").close()
    """
    assert record_store("--workload", workload, "--isolation=snapshot", more=clean_up) == 0
    assert Path("clean").exists()
    promised = "consistency.linearizable" if workload == "bank" else "isolation.snapshot"
    assert promised in read_trace("history.parquet").run.claims


def test_isolation_is_refused_without_transactions(capsys):
    assert record_store("--isolation=snapshot") == 2
    assert "use --workload list-append" in output_of(capsys)


@pytest.mark.slow
def test_a_seed_fixes_each_clients_calls():
    def first_calls(seed):
        calls = defaultdict(list)
        history = History(Run())
        history.listener = lambda event, _: calls[event["process"]].append(
            (event["f"], event["key"], event["value"])
        )
        client = type("Client", (), {"read": lambda *_: None, "write": lambda *_: None})
        sessions = [Session(name, history, client) for name in "abc"]
        with running(sessions, WORKLOADS["register"], keys=5, rate=0, grace=60, seed=seed):
            while any(len(calls[name]) < 100 for name in "abc"):
                time.sleep(0.001)
        return [calls[name][:100] for name in "abc"]

    assert first_calls(1) == first_calls(1) != first_calls(2)


def test_a_seed_fixes_the_schedule():
    def first_turns(seed):
        return list(
            itertools.islice(Schedule(FAULTS, 30, seed=seed).turns(["n1", "n2"], ["c1", "c2"]), 50)
        )

    assert first_turns(1) == first_turns(1) != first_turns(2)
    assert {turn.victim for turn in first_turns(1) if turn.fault == "pause-client"} == {"c1", "c2"}
    assert {turn.victim for turn in first_turns(1) if turn.fault != "pause-client"} == {"n1", "n2"}


@pytest.mark.slow
def test_runs_stop_at_the_first_violation_and_keep_it_with_its_command(capsys, monkeypatch):
    options = ["--seed=7", "--runs", "5"]
    monkeypatch.setattr(sys, "argv", ["tracekit", "record", "store.py", *SHORT, *options])
    # Each run connects six times.
    assert record_store(*options, on_connect="if number == 16: data.clear()") == 1
    output = capsys.readouterr().out
    assert "3 runs from seed 7: 2 held, 1 violated" in output
    command = output.splitlines()[-1].strip()
    assert shlex.split(command) == [
        "tracekit",
        "record",
        "store.py",
        *SHORT,
        "--then",
        "analyze",
        "--seed",
        "9",
    ]
    run = read_trace("history.parquet").run
    assert (run.seed, run.command) == (9, command)
    assert tracekit("analyze", "history.parquet") == 1


@pytest.mark.slow
def test_an_undecided_run_is_kept_and_a_later_pass_does_not_hide_it(capsys, monkeypatch):
    real = read_back.read_back
    readings = iter([lambda *_: None, real])
    monkeypatch.setattr(
        "tracekit.record.trial.read_back", lambda *arguments: next(readings)(*arguments)
    )
    assert record_store("--seed=1", "--runs=2") == 3
    assert "2 runs from seed 1: 1 undecided, 1 held" in output_of(capsys)
    assert tracekit("analyze", "history-seed-1.parquet") == 3


@pytest.mark.slow
@needs_unix
@pytest.mark.parametrize("fault", ["kill", "pause", "partition"])
def test_ctrl_c_during_a_fault_heals_it_and_reads_back(fault):
    def interrupt(text):
        if text.startswith(("killed", "paused", "cut")):
            signal.raise_signal(signal.SIGINT)

    system = System("toy", "", lambda target: Store(target.endpoint), Servers)
    load = Load(WORKLOADS["append"], 2, 1, 100, 0.1, 60, faults=[fault], fault_duration=600)
    history = History(Run(model="log"))
    with interruptible(), pytest.raises(KeyboardInterrupt):
        record(Plan(system, load, start=2), history, interrupt)
    assert history.keys_read_back == set(history.attempted_writes)
    assert analyze(history.trace()).exit_code == 0


LOCKS = """
import fcntl, pathlib, psutil, os

class Lock:
    '''If it expires, it does so exactly when the holder's process is stopped.'''
    def __init__(self, endpoint):
        self.expires = endpoint == "expires"
        self.holder = pathlib.Path("holder")
    def acquire(self, key, token):
        with open("guard", "w") as guard:
            fcntl.flock(guard, fcntl.LOCK_EX)
            if self.holder.exists():
                if not (self.expires and psutil.Process(int(self.holder.read_text())).status() == "stopped"):
                    return False
            self.holder.write_text(str(os.getpid()))
            return True
    def release(self, key, token):
        with open("guard", "w") as guard:
            fcntl.flock(guard, fcntl.LOCK_EX)
            self.holder.unlink(missing_ok=True)
        return True
"""


@needs_unix
@pytest.mark.slow
@pytest.mark.parametrize(("endpoint", "code"), [("expires", 1), ("lasts", 0)])
def test_the_process_of_a_client_is_paused_while_it_holds_a_lock(endpoint, code):
    Path("lock.py").write_text(LOCKS)
    before = psutil.Process().children()
    options = ["--faults=pause-client", "--fault-duration=2s", "--keys=1", "--then=analyze"]
    assert tracekit("record", "lock.py", *SHORT, *options, "--endpoints", endpoint) == code
    assert set(psutil.Process().children()) <= set(before)

    recorded = sorted(events(read_trace("history.parquet")), key=lambda event: event["time_ns"])
    victim = next(event["fault.process"] for event in recorded if event["name"])
    own = [
        e["name"] or f"{e['kind']} {e['f']}"
        for e in recorded
        if e["process"] in (victim, "nemesis")
    ]
    assert "ok acquire, fault.pause, fault.pause-end, invoke release" in ", ".join(own)


def test_a_client_releases_its_lock_before_it_disconnects():
    """Otherwise its lease would end, and the next holder would look like a second one."""
    calls = []

    class Lock:
        def acquire(self, key, token):
            calls.append("acquire")
            return True

        def release(self, key, token):
            calls.append("release")
            return True

        def close(self):
            calls.append("close")

    with running(
        [Session("c1", History(Run()), Lock)],
        WORKLOADS["lock"],
        keys=1,
        rate=1e-6,
        grace=60,
        seed=1,
    ):
        pass
    assert calls == ["acquire", "release", "close"]
