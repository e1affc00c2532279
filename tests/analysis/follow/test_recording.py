"""tracekit record --follow."""

import os
import signal
import subprocess
import sys
import threading

import pytest

from tests.record.support import ROOT, processes_in, require
from tracekit.cli.record._following import showing_violations
from tracekit.record.history import History
from tracekit.trace.run import Run

pytestmark = pytest.mark.slow


def test_stale_reads_of_a_real_server_show_while_the_faults_run(tmp_path):
    require("etcd")
    options = (
        "--start 3 --reads local --faults partition --duration 10m --timeout 10s --keys 1 "
        "--clients 6 --follow"
    )
    command = [sys.executable, "-m", "tracekit", "record", "etcd", *options.split()]
    env = {**os.environ, "TMPDIR": str(tmp_path), "PYTHONPATH": str(ROOT)}
    with subprocess.Popen(
        command, env=env, cwd=tmp_path, stdout=subprocess.PIPE, text=True
    ) as recorder:
        try:
            first = recorder.stdout.readline()
            is_recording = not (tmp_path / "history.parquet").exists()
        finally:
            recorder.send_signal(signal.SIGINT)
        rest = recorder.stdout.read()
    assert first.split()[:2] == ["VIOLATED", "consistency.linearizable"] and is_recording
    assert recorder.returncode == 1 and "history.parquet" in rest and not processes_in(tmp_path)


@pytest.mark.usefixtures("in_own_folder")
def test_transactions_are_followed_too(capsys):
    run = Run(model="list-append", claims=("isolation.serializable",))
    violated = threading.Event()
    history = History(run)

    def transaction(client, kind, *steps):
        txn = [{"f": f, "key": key, "value": value} for f, key, value in steps]
        history.add({"process": client, "kind": kind, "f": "txn", "txn": txn, "error": None})

    with showing_violations(history, run, lambda text: violated.set()):
        for kind in ("invoke", "ok") * 60:
            transaction("c1", kind, ("append", "z", str(history.outcomes["ok"])))
        for kind, nothing in (("invoke", "null"), ("ok", "[]")):  # write skew
            transaction("c1", kind, ("read", "x", nothing), ("append", "y", "1"))
            transaction("c2", kind, ("read", "y", nothing), ("append", "x", "1"))
        assert violated.wait(200)
    assert "isolation.serializable" in capsys.readouterr().out
