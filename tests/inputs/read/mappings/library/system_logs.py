"""Writes logs in the layouts of known systems, and analyzes them."""

from pathlib import Path

import tracekit
from tracekit.api.result import Result

REAL = Path(__file__).parent / "systems"
TWO_LEADERS = "two-leaders-in-term"
TWO_VOTES = "two-votes-in-term"
TERM_FELL = "term-decreased"
OVERLAP = "held-by-two"
JAVA = "2024-03-04 TIME,000 INFO TEXT"
GLOG = "I0304 TIME.000000 16 TEXT"


def real(name: str) -> list[str]:
    return [path.read_text() for path in sorted((REAL / name).iterdir())]


def analyzed(folder: Path, *logs: str) -> Result:
    paths = [folder / f"n{number}.log" for number in range(1, len(logs) + 1)]
    for path, text in zip(paths, logs, strict=True):
        path.write_text(text)
    return tracekit.analyze(paths if len(paths) > 1 else paths[0])


def outcome(folder: Path, *logs: str) -> int | set[str]:
    """The anomalies, or else the exit code.

    Both must be the same if the logs are pasted into one file.
    """
    results = [analyzed(folder, *logs), analyzed(folder, "".join(logs))]
    outcomes = [{violation.anomaly for violation in r.violations} or r.exit_code for r in results]
    assert outcomes[0] == outcomes[1]
    return outcomes[0]


def lines(layout: str, *messages: str) -> str:
    """Writes messages such as ``7 text`` into a layout, each at its second."""
    parts = (message.partition(" ") for message in messages)
    return "".join(
        layout.replace("TIME", f"10:00:{int(at):02}").replace("TEXT", text) + "\n"
        for at, _, text in parts
    )


TIKV = "[2025/07/14 TIME.000 +08:00] [INFO] [raft.rs:1000] TEXT"


def tikv(second: int, said: str, peer: int, more: str = "") -> str:
    return lines(TIKV, f'{second} ["{said}"] {more}[raft_id={peer}] [region_id={peer // 10}]')


def kraft(node: int, *messages: str) -> str:
    layout = (
        f"[2024-03-28 TIME,402] INFO [RaftManager id={node}] Completed transition to TEXT "
        "(QuorumState)"
    )
    return lines(layout, *messages)


KLOG = "I0324 TIME.000000       1 leaderelection.go:245] TEXT"
TRIES = "attempting to acquire leader lease ns/a..."
GETS = "successfully acquired lease ns/a"
PATRONI = "2024-03-04 TIME,000 INFO: TEXT"
DEMOTED = "demoted self because DCS is not accessible and I was a leader"


def leader(name: str) -> str:
    return f"no action. I am ({name}), the leader with the lock"
