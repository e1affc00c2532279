"""Compares tracekit with other tools that do the same work: ``python -m benchmarks FOLDER [WORD ...]``.

Each line runs two whole processes on the same recording, first tracekit and then a peer. It shows their ratio in wall
time and in CPU time, which a busy machine distorts less. If words are given, only lines that contain one of them are
run.
FOLDER caches the recordings (1 GB).

An environment variable holds each peer's command, which gets the recording as its last argument:

    PORCUPINE   a program with github.com/anishathalye/porcupine; lines of client,function,key,argument,result,start,end
    FASTLIN     github.com/solarrabbit99/fastlin
    AWDIT       github.com/lassemoldrup/AWDIT, for causal consistency (CCv)

Lines without a peer are compared with the unavoidable work: reading the columns, parsing the JSON or importing the
libraries. To measure a change, set BEFORE to the command of another tracekit, and every line is compared with that.
"""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

PYTHON = [sys.executable, "-c"]
TRACEKIT = ["env", f"PYTHONPATH={Path(__file__).parents[1]}", sys.executable, "-m", "tracekit"]
READ_COLUMNS = "import sys, pyarrow.parquet as parquet\nfor batch in parquet.ParquetFile(sys.argv[1]).iter_batches(): 0"
PARSE_JSON = "import sys, orjson\nfor l in open(sys.argv[1], 'rb'): b'{' in l and orjson.loads(l[l.index(b'{'):])"
PARSE_OTLP = """import sys, opentelemetry.proto.trace.v1.trace_pb2 as otlp
otlp.TracesData.FromString(open(sys.argv[1], 'rb').read())"""
BASELINES = {
    "protobuf": [*PYTHON, PARSE_OTLP],
    "columns": [*PYTHON, READ_COLUMNS],
    "orjson": [*PYTHON, PARSE_JSON],
    "libraries": [*PYTHON, "import numpy, pyarrow.parquet"],
    "click": [*PYTHON, "import click"],
}
PEERS = {"PORCUPINE": ".csv", "FASTLIN": ".fastlin", "AWDIT": ".awdit"}
"""The suffix of the file that each peer reads."""

SAMPLE = str(Path(__file__).parents[1] / "sample_traces" / "raft-figure8.parquet")


@dataclass(frozen=True)
class Line:
    """A line of the table.

    recording: a name in `benchmarks.recordings`.
    baseline: what tracekit is compared with.
    fresh: whether to run with an empty cache of compiled code.
    """

    work: str
    recording: str
    options: str
    baseline: str
    fresh: bool = False


ONE, CAUSAL = "--check consistency.linearizable --model register", "--check consistency.causal-convergence"
LINES = (
    Line("linearizable, 1 key", "register-1", ONE, "PORCUPINE"),
    Line("linearizable, 1 key, stale", "register-1-stale", ONE, "PORCUPINE"),
    Line("linearizable, 10 keys", "register-10", ONE, "PORCUPINE"),
    Line("linearizable, 1000 keys", "register-1000", ONE, "PORCUPINE"),
    Line("linearizable, 1000 keys, stale", "register-1000-stale", ONE, "PORCUPINE"),
    Line("cas of 5 values, 100k, 10 keys", "cas", "--check consistency.linearizable --model cas-register", "PORCUPINE"),
    Line("queue", "queue", "--check consistency.linearizable --model queue", "FASTLIN"),
    Line("stack", "stack", "--check consistency.linearizable --model stack", "FASTLIN"),
    Line("causal, 10 sessions", "causal-10", CAUSAL, "AWDIT"),
    Line("causal, 100 sessions", "causal-100", CAUSAL, "AWDIT"),
    Line("causal, 1000 sessions", "causal-1000", CAUSAL, "AWDIT"),
    Line("txn read committed", "txn-10.parquet", "--expect read-committed", "columns"),
    Line("txn read atomic", "txn-10.parquet", "--expect read-atomic", "columns"),
    Line("txn causal, 10 sessions", "txn-10.parquet", "--expect causal", "columns"),
    Line("txn causal, 100 sessions", "txn-100.parquet", "--expect causal", "columns"),
    Line("txn causal, one step each", "txn-single.parquet", "--expect causal", "columns"),
    Line("txn lists, strict, 100k", "txn-lists.parquet", "", "columns"),
    Line("txn lists, strict, 5M", "txn-lists-5M.parquet", "", "columns"),
    Line("txn registers, serializable, 80k", "txn-serializable.parquet", "--expect serializable", "columns"),
    Line("txn registers, snapshot, 80k", "txn-snapshot.parquet", "--expect snapshot", "columns"),
    Line("clocks and channels, 10M events", "clocks.parquet", "", "columns"),
    Line("100,000 processes", "crowd.parquet", "", "columns"),
    Line("Raft, 1.18M events", "raft.parquet", "", "columns"),
    Line("ZooKeeper, 1M transactions", "zookeeper.data", "", "libraries"),
    Line("ShiViz log", "shiviz.log", "", "orjson"),
    Line("OTLP protobuf, 1M spans", "otlp.pb", "", "protobuf"),
    Line("OTLP JSON, 1M spans", "otlp.json", "", "orjson"),
    Line("JSON Lines, mapping", "nested.jsonl", "--from nested.toml", "orjson"),
    Line("text with pairs, mapping", "pairs.log", "--from pairs.toml", "libraries"),
    Line("etcd server log, 100 MB", "etcd.log", "", "orjson"),
    Line("etcd write-ahead log, 64 MB", "etcd.wal", "", "libraries"),
    Line("first run, 50k events", "raft-small.parquet", "", "libraries", fresh=True),
    Line("small trace", SAMPLE, "", "libraries"),
    Line("--help", "", "", "click"),
)


@dataclass(frozen=True)
class Cost:
    """What a process used: wall time, CPU time and peak memory."""

    clock_s: float
    processor_s: float
    gib: float

    def __str__(self) -> str:
        return f"{self.clock_s:6.2f} s {self.processor_s:6.2f} s {self.gib:5.2f} GiB"


MEASURE = """
import json, os, sys, time
began = time.perf_counter()
_, status, used = os.wait4(os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ), 0)
took = time.perf_counter() - began
print()
print(json.dumps([os.waitstatus_to_exitcode(status), took, used.ru_utime + used.ru_stime, used.ru_maxrss / 2**20]))
"""
"""A small intermediate process, because a child's peak memory is at least that of the process that started it."""


def measure(command: list[str], folder: Path, runs: int, fresh: bool = False) -> tuple[int, Cost]:
    """Returns the exit code and the cost of the fastest run. Raises ChildProcessError if there is no verdict."""
    # Allow cached bytecode, which an installed tool has.
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
    results: list[tuple[int, Cost]] = []
    for _ in range(runs):
        with tempfile.TemporaryDirectory() as cache:
            if fresh:
                environment["TRACEKIT_CACHE"] = cache
            run = [sys.executable, "-S", "-c", MEASURE, *command]
            done = subprocess.run(run, stdout=subprocess.PIPE, text=True, check=True, env=environment, cwd=folder)
        code, *cost = json.loads(done.stdout.splitlines()[-1])
        if code not in (0, 1, 3):
            raise ChildProcessError(f"ended with {code}")
        results.append((code, Cost(*cost)))
    return results[-1][0], min((cost for _, cost in results), key=lambda cost: cost.clock_s)


def compare(line: Line, folder: Path) -> str:
    """Measures one line of the table, and formats it."""
    recording = folder / line.recording
    native = str(recording if recording.suffix else recording.with_suffix(".parquet"))
    if line.recording and not Path(native).exists():
        make = [sys.executable, "-m", "benchmarks.recordings", line.recording, str(folder)]
        subprocess.run(make, check=True, cwd=Path(__file__).parents[1])
    arguments = ["analyze", native, *shlex.split(line.options)] if line.recording else ["--help"]
    runs = 4 if line.recording != SAMPLE and line.recording else 12
    code, ours = measure([*TRACEKIT, *arguments], folder, runs, line.fresh)
    row = f"{line.work:<32} {('holds', 'violated', '', 'unknown')[code]:<8} {ours}"
    baseline = "BEFORE" if "BEFORE" in os.environ else line.baseline
    peer = BASELINES.get(baseline) or shlex.split(os.environ.get(baseline, ""))
    if not peer:
        return f"{row}   {baseline} is not set"
    other = str(recording.with_suffix(PEERS[baseline])) if baseline in PEERS else native
    try:
        _, theirs = measure([*peer, *(arguments if baseline == "BEFORE" else [other])], folder, runs, line.fresh)
    except ChildProcessError as error:  # Porcupine runs out of memory on the first line
        return f"{row}   {baseline:<9} {error}"
    ratios = f"{ours.clock_s / theirs.clock_s:6.2f} {ours.processor_s / theirs.processor_s:6.2f}"
    return f"{row}   {baseline:<9} {theirs} {ratios}"


def main() -> None:
    """Prints the table."""
    if len(sys.argv) < 2:
        raise SystemExit(__doc__)
    folder, words = Path(sys.argv[1]).absolute(), sys.argv[2:]
    folder.mkdir(parents=True, exist_ok=True)
    cost = "   clock processor  memory "
    print(f"{'1M operations or events':<32} {'verdict':<8} {cost}   {'beside':<9} {cost}  ratios")
    for line in LINES:
        if not words or any(word in line.work for word in words):
            print(compare(line, folder), flush=True)


if __name__ == "__main__":
    main()
