"""Measures runs that are checked in parts: ``python -m benchmarks.large FOLDER [WORD ...]``.

If words are given, only lines that contain one of them are run. FOLDER caches the recordings (3
GB), and SCALE multiplies their size. PAIRS says how often a pair is run.
Memory is the largest sum of the resident memory of all processes, sampled every 20 ms.
"""

import json
import os
import shlex
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

import psutil

from benchmarks.measure import Cost, medians, ratios

PAIRS = int(os.environ.get("PAIRS", "3"))
TRACEKIT = [sys.executable, "-m", "tracekit", "analyze", "--format", "json"]
ROOT = Path(__file__).parents[1]

ALONE = (
    ("linearizability, 10^8 events", "register-large-broken.parquet", "--max-memory 2GB"),
    ("clocks and channels, 10^8 events", "clocks-large-broken.parquet", "--max-memory 2GB"),
    ("Raft with faults, 10^7 events", "raft-large-broken.parquet", "--max-memory 1.5GB"),
)
"""The work, the recording, and the options."""
PAIRED = (
    ("parts against whole: by key", "register-10M.parquet", "--max-memory 1GB", ""),
    ("parts against whole: clocks", "clocks.parquet", "--max-memory 1GB", ""),
    ("parts against whole: Raft", "raft-large.parquet", "--max-memory 1.5GB", ""),
    (
        "one Dask worker against two",
        "register-40M-broken.parquet",
        "--engine dask:1",
        "--engine dask:2",
    ),
)
"""The same, with the options of the other command."""


def measure(path: Path, options: str) -> tuple[Cost, dict[str, Any]]:
    """Runs one analysis.

    Raises ChildProcessError unless it finds the planted violation, or else passes.
    """
    environment = {
        name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"
    }
    with tempfile.TemporaryFile() as output:
        began = time.perf_counter()
        peak = 0
        command = [*TRACEKIT, str(path), *shlex.split(options)]
        process = subprocess.Popen(
            command, stdout=output, stderr=subprocess.DEVNULL, env=environment, cwd=ROOT
        )
        watched = psutil.Process(process.pid)
        family = []
        for sample in range(sys.maxsize):
            ended, status, used = os.wait4(process.pid, os.WNOHANG)
            if ended:
                break
            with suppress(psutil.Error):
                family = family if sample % 25 else [watched, *watched.children(recursive=True)]
                peak = max(peak, sum(member.memory_info().rss for member in family))
            time.sleep(0.02)
        process.returncode = os.waitstatus_to_exitcode(status)
        took = time.perf_counter() - began
        if process.returncode != int("-broken" in path.name):
            raise ChildProcessError(f"{shlex.join(command)} ended with {process.returncode}")
        output.seek(0)
        return Cost(
            took, used.ru_utime + used.ru_stime, max(peak, used.ru_maxrss * 1024) / 1e6
        ), json.load(output)


def recording(name: str, folder: Path) -> Path:
    """Returns a recording.

    Another process writes it, since a child's peak memory is at least its parent's.
    """
    if not (folder / name).exists():
        command = [
            sys.executable,
            "-m",
            "benchmarks.recordings",
            name,
            str(folder),
            os.environ.get("SCALE", "1"),
        ]
        subprocess.run(command, check=True, cwd=ROOT)
    return folder / name


def describe(result: dict[str, Any]) -> str:
    """The size of a run, and its required checks by verdict."""
    required = [check for check in result["checks"] if check["required"]]
    names = {
        word: [c["check"] for c in required if c["verdict"] == word]
        for word in ("violated", "unknown", "holds")
    }
    verdicts = [
        f"{word}: {len(some) if word == 'holds' else ', '.join(some)}"
        for word, some in names.items()
        if some
    ]
    return "; ".join([f"{result['trace']['events']:,} events", *verdicts])


def main() -> None:
    """Prints the wall time, processor time and memory of each line."""
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    folder = Path(sys.argv[1]).absolute()
    words = sys.argv[2:] or [""]
    folder.mkdir(parents=True, exist_ok=True)
    for work, name, options in (line for line in ALONE if any(word in line[0] for word in words)):
        cost, result = measure(recording(name, folder), options)
        print(f"{work:<34} {cost}   {describe(result)}", flush=True)
    for work, name, *both in (line for line in PAIRED if any(word in line[0] for word in words)):
        pairs = [
            [measure(recording(name, folder), options)[0] for options in both] for _ in range(PAIRS)
        ]
        first, second = zip(*pairs, strict=True)
        print(
            f"{work:<34} {medians(first)} | {medians(second)} | {ratios(first, second)}", flush=True
        )


if __name__ == "__main__":
    main()
