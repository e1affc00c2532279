"""Finds the sample traces."""

from pathlib import Path
from typing import Any
lazy import tomllib

from tracekit.base.shipped import shipped

GROUPS = {
    "Client histories": ("history", "sessions", "abd", "causal-kv"),
    "Transactions": ("txn-store",),
    "Raft": ("raft",),
    "Paxos and replicated state machines": ("paxos", "multi-paxos"),
    "Zab": ("zab",),
    "Byzantine faults": ("pbft", "generals"),
    "Randomized consensus and FLP": ("ben-or", "flp"),
    "Atomic commit": ("two-phase", "three-phase", "commit"),
    "Locks and leases": ("lock", "lamport-mutex"),
    "Snapshots": ("chandy-lamport", "lai-yang", "snapshot"),
    "Clocks": ("lamport", "vector", "hybrid", "clock"),
    "Messages and broadcast": ("channel", "timing", "broadcast", "causal-broadcast"),
    "Partitioned logs and watches": ("partition", "watch", "revision"),
    "Distributed hash tables": ("dht",),
    "Spans": ("spans",),
}
"""How the names of each group's samples start. A sample belongs to the first group that matches."""


def find_sample(name: str) -> Path | None:
    """The file of a sample trace."""
    path = shipped("sample_traces") / f"{name}.parquet"
    return path if Path(name).name == name and path.is_file() else None


def find_schedule(path: Path) -> Path:
    """The file of a fault schedule.

    The samples name theirs as ``sample_traces/NAME.toml``, which works anywhere.
    """
    own = shipped("sample_traces") / path.name
    if path.parent == Path("sample_traces") and not path.exists() and own.is_file():
        return own
    return path


def samples() -> list[dict[str, Any]]:
    """Every sample's entry in the manifest, with its name, summary and group."""
    manifest = tomllib.loads((shipped("sample_traces") / "MANIFEST.toml").read_text("utf-8"))
    return [
        {
            "name": entry["path"].removesuffix(".parquet"),
            "summary": entry["about"],
            **entry,
            "group": next(
                title for title, starts in GROUPS.items() if entry["path"].startswith(starts)
            ),
        }
        for entry in manifest["sample"]
    ]
