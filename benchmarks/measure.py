"""Times whole processes, in pairs."""

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from statistics import median
from typing import NamedTuple

import psutil

LAUNCHER = """
import json, os, sys, time
began = time.perf_counter()
_, status, used = os.wait4(os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ), 0)
took = time.perf_counter() - began
print()
print(json.dumps([os.waitstatus_to_exitcode(status), took, used.ru_utime + used.ru_stime, used.ru_maxrss * 1024 / 1e6]))
"""
"""A small intermediate process, because a child's peak memory is at least that of the process that
started it."""
UNKNOWN = 3
"""The exit code of a run without a verdict."""


class Cost(NamedTuple):
    """What a process used: wall time, CPU time and peak memory."""

    wall_s: float
    cpu_s: float
    megabytes: float

    def __str__(self) -> str:
        return f"{self.wall_s:6.2f} s {self.cpu_s:6.2f} s {self.megabytes:5.0f} MB"


class Limit(NamedTuple):
    """The wall time and resident memory at which a command is stopped."""

    wall_s: float
    megabytes: float


def run(
    command: Sequence[str],
    folder: Path,
    exit_code: int,
    first_run: bool = False,
    limit: Limit | None = None,
) -> Cost:
    """Runs a command once.

    Raises ChildProcessError if it ends with another code, since a wrong verdict has no time.
    """
    code, cost = launch(command, folder, first_run, is_quiet=exit_code == UNKNOWN, limit=limit)
    if code != exit_code:
        raise ChildProcessError(f"ended with {code} instead of {exit_code}")
    return cost


def launch(
    command: Sequence[str],
    folder: Path,
    first_run: bool = False,
    is_quiet: bool = False,
    limit: Limit | None = None,
) -> tuple[int, Cost]:
    """Runs a command once, and returns its exit code and its cost.

    first_run: start with an empty cache of compiled kernels.
    is_quiet: hide what it writes to standard error, such as advice.
    limit: stop the command and raise ChildProcessError if it exceeds this.
    """
    # Allow cached bytecode, which an installed tool has.
    environment = {
        name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"
    }
    with tempfile.TemporaryDirectory() as cache:
        environment |= {"TRACEKIT_CACHE": cache} if first_run else {}
        launcher = [sys.executable, "-S", "-c", LAUNCHER, *command]
        with subprocess.Popen(
            launcher,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL if is_quiet else None,
            text=True,
            env=environment,
            cwd=folder,
        ) as process:
            output = wait_within(limit, process) if limit else process.communicate()[0]
    if process.returncode:
        raise subprocess.CalledProcessError(process.returncode, launcher)
    code, *cost = json.loads(output.splitlines()[-1])
    return code, Cost(*cost)


def wait_within(limit: Limit, launcher: subprocess.Popen[str]) -> str:
    """Returns the launcher's output, or kills what it started and raises ChildProcessError."""
    began = time.perf_counter()
    while True:
        with suppress(subprocess.TimeoutExpired):
            return launcher.communicate(timeout=0.1)[0]
        took = time.perf_counter() - began
        children = psutil.Process(launcher.pid).children(recursive=True)
        megabytes = 0.0
        for child in children:
            with suppress(psutil.NoSuchProcess):
                megabytes += child.memory_info().rss / 1e6
        if children and (took > limit.wall_s or megabytes > limit.megabytes):
            break

    for child in children:
        with suppress(psutil.NoSuchProcess):
            child.kill()
    launcher.communicate()
    if took > limit.wall_s:
        raise ChildProcessError(f"stopped at {limit.wall_s:g} s, with {megabytes:,.0f} MB")
    raise ChildProcessError(f"stopped at {limit.megabytes:,.0f} MB, after {took:.1f} s")


def medians(costs: Sequence[Cost]) -> Cost:
    """The median of each figure."""
    return Cost(*map(median, zip(*costs, strict=True)))


def ratios(ours: Sequence[Cost], theirs: Sequence[Cost]) -> str:
    """The median ratio of wall time, CPU time and memory over the pairs, which a machine's drift
    does not distort.
    """
    pairs = [
        Cost(*(a / b for a, b in zip(*pair, strict=True)))
        for pair in zip(ours, theirs, strict=True)
    ]
    return " ".join(f"{ratio:5.2f}" for ratio in medians(pairs))
