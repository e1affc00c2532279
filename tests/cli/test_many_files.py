"""Many small files are shared among workers, and the output is that of checking them in turn."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path
from random import Random

import pytest

from tests.inputs.read.logs import LOGS
from tests.support.damages import text_of

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="workers need Linux"),
]

CASES = Path(__file__).parents[1] / "cases"
WITH_OTHER_READINGS = (
    "initial-value-read-after-a-write", "jepsen-transactions-without-process", "register-begins-with-0",
    "torn-last-line-raises-alarm", "torn-line-and-all-events", "stale-read-in-an-unclosed-file",
)  # fmt: skip
PROGRAM = """
import os, sys
from tracekit import __main__
from tracekit.base import workers
workers.MIN_WORK_S, workers.MAX_WARM_UP_S = 0, 0
workers.available_workers = lambda: {workers}
os.register_at_fork(before=lambda: open("forks", "a").write("x"))
{setup}
__main__.run()
"""
INTERRUPT = """
import signal
from tracekit.base.workers import _Worker
receive = _Worker.receive
def receive_until_ctrl_c(worker):
    number, pickled = receive(worker)
    if b"RunResult" in pickled:
        os.killpg(0, signal.SIGINT)
    return number, pickled
signal.signal(signal.SIGINT, signal.default_int_handler)
_Worker.receive = receive_until_ctrl_c
"""


def analyze(
    folder: Path, workers: int, *options: str, setup: str = ""
) -> tuple[int, str, str, int]:
    """Returns the exit code, both outputs without times, and the number of workers that were
    started.
    """
    (folder / "forks").write_text("")
    program = PROGRAM.format(workers=workers, setup=setup)
    done = subprocess.run(
        [sys.executable, "-c", program, "analyze", "runs", "--format", "jsonl", *options],
        cwd=folder,
        capture_output=True,
        text=True,
        check=False,
        start_new_session=True,
    )
    output = re.sub(r'"seconds": [\d.e-]+', '"seconds": 0', done.stdout)
    return done.returncode, output, done.stderr, len((folder / "forks").read_text())


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "runs").mkdir()
    for seed in range(6):
        lines = LOGS["jepsen-edn"].write(Random(seed), seed % 3 == 1)
        (tmp_path / f"runs/a-seed{seed}x.edn").write_text(text_of(lines))
    return tmp_path


def test_workers_change_no_output(folder: Path) -> None:
    for case in WITH_OTHER_READINGS:
        shutil.copytree(CASES / case, folder / "runs" / case)
    (folder / "runs/empty.edn").touch()
    (folder / "runs/stray.log").write_text("nothing to see\n")
    *alone, forks = analyze(folder, 0)
    assert forks == 0
    assert analyze(folder, 2) == (*alone, 4)


def test_a_guess_keeps_its_other_readings_on_the_way_from_a_worker(folder: Path) -> None:
    """Without :process, a violation stands only if it remains when each operation has its own
    client.
    """
    anonymous = re.sub(r":process \d+,? ?", "", (folder / "runs/a-seed1x.edn").read_text())
    (folder / "runs/anonymous.edn").write_text(anonymous)
    assert analyze(folder, 2)[:3] == analyze(folder, 0)[:3]


def test_ctrl_c_leaves_the_other_runs_unknown(folder: Path) -> None:
    code, output, errors, _ = analyze(folder, 2, setup=INTERRUPT)
    assert [json.loads(line)["verdict"] for line in output.splitlines()] == [
        "holds",
        *["unknown"] * 5,
    ]
    assert (code, errors) == (3, "interrupted: 5 runs not checked\n")


def test_a_users_own_code_runs_in_the_commands_process(folder: Path) -> None:
    (folder / "own.py").write_text(
        "class Model:\n    init = lambda self: 0\n    step = lambda self, *call: 0\n"
    )
    assert analyze(folder, 2, "--model", "own.py:Model")[3] == 2  # for reading only


def test_the_thread_of_the_progress_bar_does_not_keep_workers_from_starting(folder: Path) -> None:
    for copy in range(10):  # A thread that has ended may be listed for a moment longer.
        shutil.copy(folder / "runs/a-seed0x.edn", folder / f"runs/b-copy{copy}x.edn")
    assert analyze(folder, 2, setup="sys.stderr.isatty = lambda: True")[3] == 4


def test_no_worker_starts_if_memory_is_short(folder: Path) -> None:
    assert analyze(folder, 2, "--max-memory", "700MB")[3] == 0
