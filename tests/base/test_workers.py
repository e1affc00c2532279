"""Workers give the results of a plain loop.

Each test has a process of its own, since pytest's may have threads.
"""

import json
import subprocess
import sys
from typing import Any

import pytest

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="workers are started only on Linux")

PROGRAM = """
import json, os, threading
from tracekit.base import workers
workers.MIN_WORK_S, workers.MAX_WARM_UP_S, workers.MAX_AHEAD = 0, 0, 7
parent, here = os.getpid(), []
{setup}

def task(number):
    in_worker = os.getpid() != parent
    if not in_worker:
        here.append(number)
    {trouble}
    return str(number) * (100_000 if number == 9 else 1)  # more than a pipe holds

with workers.Workers(task, 40, 2, lambda: None, {{}}) as pool:
    results = [pool.result(number, lambda: task(number)) for number in range({asked})]
assert results == [str(number) * (100_000 if number == 9 else 1) for number in range({asked})]
try:
    os.waitpid(-1, os.WNOHANG)
except ChildProcessError:  # No worker is left.
    print(json.dumps(here))
"""


def computed_by_parent(trouble: str = "", setup: str = "", asked: int = 40) -> Any:
    program = PROGRAM.format(trouble=trouble, setup=setup, asked=asked)
    done = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, "")
    return json.loads(done.stdout)


def test_workers_take_all_tasks_but_the_first() -> None:
    assert computed_by_parent() == [0]


def test_workers_end_with_the_block() -> None:
    assert computed_by_parent(asked=3) == [0]


@pytest.mark.parametrize("failure", ["raise ValueError", "return lambda: 0"])
def test_a_task_that_is_not_delivered_is_run_again(failure: str) -> None:
    assert computed_by_parent(f"if in_worker and number % 10 == 5: {failure}") == [0, 5, 15, 25, 35]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "failure", ["raise MemoryError", "os.kill(os.getpid(), 9)", "raise SystemExit"]
)
def test_the_parent_finishes_the_work_if_a_worker_dies(failure: str) -> None:
    assert {20, 39} <= set(computed_by_parent(f"if in_worker and number == 20: {failure}"))


def test_a_worker_ignores_ctrl_c() -> None:
    assert computed_by_parent("if in_worker: os.kill(os.getpid(), 2)") == [0]


def test_a_process_with_threads_is_not_forked() -> None:
    setup = "threading.Thread(target=threading.Event().wait, daemon=True).start()"
    assert computed_by_parent(setup=setup) == list(range(40))


@pytest.mark.slow
def test_a_library_users_process_is_not_forked() -> None:
    program = (
        "import tracekit.api, tracekit.base.workers as workers; "
        "assert not workers.available_workers()"
    )
    assert subprocess.call([sys.executable, "-c", program]) == 0
