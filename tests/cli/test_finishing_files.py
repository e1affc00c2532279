"""Files are written whole or not at all, whatever becomes of standard output and of the process."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

SAMPLE = "history-stale-read"
COMMANDS = {
    f"analyze {SAMPLE} --report r.html --format junit=j.xml": ["j.xml", "r.html"],
    f"analyze {SAMPLE} --update-baseline --baseline b.json": ["b.json"],
    f"diff {SAMPLE} raft-healthy --report r.html": ["r.html"],
    "record sqlite --clients 1 --duration 200ms --runs 1": ["history.parquet"],
}
KILLED_WHILE_WRITING = """
import signal, sys
from tracekit.trace.files import kinds, output
output.write_whole("run.jsonl", lambda file: signal.raise_signal(int(sys.argv[1])), kinds.JSONL)
"""


def run_printing_to(stream, command, folder):
    arguments = [sys.executable, "-m", "tracekit", *command.split()]
    return subprocess.run(arguments, cwd=folder, stdout=stream, stderr=stream).returncode


@pytest.mark.parametrize("command", COMMANDS)
def test_a_closed_pipe_skips_no_file(command, tmp_path):
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "wb") as pipe:
        assert run_printing_to(pipe, command, tmp_path) == 141
    assert sorted(path.name for path in tmp_path.iterdir()) == COMMANDS[command]


def test_a_full_disk_under_standard_output_skips_no_file(tmp_path):
    with Path("/dev/full").open("wb") as full:
        assert run_printing_to(full, f"analyze {SAMPLE} --report r.html", tmp_path) == 2
    assert (tmp_path / "r.html").read_text().rstrip().endswith("</html>")


@pytest.mark.parametrize("name", ["SIGTERM", "SIGHUP", "SIGINT"])
def test_a_signal_leaves_no_partial_file(name, tmp_path):
    number = getattr(signal, name)
    done = subprocess.run(
        [sys.executable, "-c", KILLED_WHILE_WRITING, str(number)],
        cwd=tmp_path,
        capture_output=True,
        preexec_fn=lambda: signal.signal(number, signal.SIG_DFL),  # `nohup` and `&` ignore some.
    )
    assert done.returncode == -number
    assert not list(tmp_path.iterdir())
