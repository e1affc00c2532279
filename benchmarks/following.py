"""Follows a log while another process writes it: ``python -m benchmarks.following FOLDER``.

Only on Linux.

The log is a simulated Raft run with a compare-and-set workload, in which one server applies a wrong
entry after nine tenths. It is followed twice: written as fast as the disk allows, which shows how
many events a second tracekit can check, and written at a fixed rate, which shows how soon the
violation is printed.
"""

import argparse
import json
import multiprocessing
import os
import subprocess
import sys
import tempfile
import threading
import time
from multiprocessing.connection import Connection
from pathlib import Path

from benchmarks.recordings import record
from tracekit.analysis.parts.chunk_readers import parquet_readers
from tracekit.exports.jsonl import write

RECORDING = "raft-large-broken.parquet"
PLANTED = b'"planted"'
BLOCK = 1 << 18
CHUNK_ROWS = 250_000


def as_json_lines(source: Path) -> Path:
    """Converts a run chunk by chunk, unless that has been done."""
    target = source.with_suffix(".jsonl")
    if target.exists():
        return target
    chunk_file = target.with_suffix(".chunk")
    partial = target.with_suffix(".partial")
    with partial.open("wb") as file:
        for chunk in (
            chunk for reader in parquet_readers(source, CHUNK_ROWS) for chunk in reader.chunks()
        ):
            write(chunk, chunk_file)
            text = chunk_file.read_bytes()
            end = text.rindex(b'{"tracekit.complete"')
            file.write(text[text.index(b"\n") + 1 if file.tell() else 0 : end])
        file.write(text[end:])
    chunk_file.unlink()
    return partial.rename(target)


def append(source: Path, log: Path, rate: float, times: Connection) -> None:
    """Copies lines at a rate, or with 0 at once.

    Blocks end in the middle of a line, as a buffered writer's do.
    """
    started = time.monotonic()
    lines = 0
    before = b""
    planted = None
    with source.open("rb") as reader, log.open("ab", buffering=0) as writer:
        while block := reader.read(BLOCK):
            time.sleep(max(0.0, started + lines / rate - time.monotonic()) if rate else 0)
            if planted is None and PLANTED in before + block:
                planted = time.monotonic()
            writer.write(block)
            lines = lines + (block.count(b"\n") if rate else 0)
            before = block[-len(PLANTED) :]
    times.send(planted)


def watch_memory(process: int, samples: list[tuple[float, float]], done: threading.Event) -> None:
    """Notes the time and the resident megabytes of a process, again and again."""
    while not done.wait(0.02):
        pages = int(Path(f"/proc/{process}/statm").read_text().split()[1])
        samples.append((time.monotonic(), pages * os.sysconf("SC_PAGE_SIZE") / 1e6))


def measure(source: Path, rate: float, options: list[str]) -> str:
    """Follows the log once, and describes what that took."""
    with tempfile.TemporaryDirectory(dir=source.parent) as folder:
        log = Path(folder, "raft.jsonl")
        state = Path(folder, "state")
        command = [
            sys.executable,
            "-m",
            "tracekit",
            "analyze",
            "--follow",
            str(log),
            "--state",
            str(state),
        ]
        pipe = subprocess.PIPE
        with subprocess.Popen(
            [*command, "--format", "jsonl", *options], stdout=pipe, stderr=pipe
        ) as follower:
            assert follower.stdout and follower.stderr
            follower.stderr.readline()  # It says that it waits for the log.
            threading.Thread(target=follower.stderr.read, daemon=True).start()
            times, sender = multiprocessing.Pipe()
            writer = multiprocessing.get_context("spawn").Process(
                target=append, args=(source, log, rate, sender)
            )
            samples: list[tuple[float, float]] = []
            done = threading.Event()
            watcher = threading.Thread(target=watch_memory, args=(follower.pid, samples, done))
            writer.start()
            while not log.exists():
                time.sleep(0.01)
            started = time.monotonic()
            watcher.start()
            printed = [(time.monotonic(), line) for line in follower.stdout]
            done.set()
            watcher.join()
            used = os.wait4(follower.pid, 0)[2]
            writer.join()
    ended = printed[-1][0]
    result = json.loads(printed[-1][1])
    found = next((at for at, line in printed[:-1] if b"planted" in line), None)
    figures = describe(
        result,
        ended - started,
        used.ru_utime + used.ru_stime,
        [(t - started, mb) for t, mb in samples],
    )
    planted = times.recv()
    if planted is None:
        return figures
    if found is None:
        raise ChildProcessError("the planted violation was not printed")
    return (
        f"{figures}\n  violation printed after {found - planted:.2f} s (goal: 2)"
        if rate
        else figures
    )


def describe(
    result: dict, wall_s: float, processor_s: float, samples: list[tuple[float, float]]
) -> str:  # type: ignore[type-arg]
    """The speed, the peak memory in each tenth of the time, and the verdicts."""
    events = result["trace"]["events"]
    peaks = [max(mb for t, mb in samples if k <= 10 * t / wall_s <= k + 1) for k in range(10)]
    verdicts = [
        (check["verdict"], check["check"]) for check in result["checks"] if check["required"]
    ]
    others = [
        f"{name} {verdict}" for verdict, name in verdicts if verdict in ("violated", "unknown")
    ]
    return (
        f"  {events:,} events in {wall_s:.1f} s: {events / wall_s:,.0f} a second (goal: 100,000); "
        f"{processor_s:.1f} s of processor time\n"
        f"  peak memory by tenth, in MB: {' '.join(f'{peak:.0f}' for peak in peaks)}; "
        f"last against first {peaks[-1] / peaks[0] - 1:+.1%} (goal: within 10 %)\n"
        f"  {sum(verdict == 'holds' for verdict, _ in verdicts)} checks hold; "
        f"{', '.join(others) or 'no other'}"
    )


def main() -> None:
    """Runs the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "folder", type=Path, help="where the recording is, or is made; it needs 10 GB"
    )
    parser.add_argument("--recording", default=RECORDING)
    parser.add_argument(
        "--rate", type=float, action="append", help="events a second. Default: 0, then 100000"
    )
    args, options = parser.parse_known_args()
    parquet = args.folder / args.recording
    source = as_json_lines(parquet if parquet.exists() else record(args.recording, args.folder))
    for rate in args.rate or (0, 100_000):
        title = f"written at {rate:,.0f} events a second" if rate else "written at once"
        sys.stdout.write(f"{title}\n{measure(source, rate, options)}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
