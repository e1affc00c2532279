"""A ZooKeeper follower serves reads from its own replica.

If it lags they are stale, unless the client syncs.
"""

from collections.abc import Callable
from pathlib import Path

from tracekit.record.clients import require
from tracekit.record.cluster import WAIT_LIMIT_S
from tracekit.record.demos import Analysis
from tracekit.record.demos.stage import Stage
from tracekit.record.systems.zookeeper import SYSTEM, ZooKeeperCluster


def run(folder: Path, say: Callable[[str], None]) -> list[Analysis]:
    """Makes the same calls twice: without sync, and with it."""
    require(SYSTEM.library)
    stale = folder / "stale-read.parquet"
    synced = folder / "with-sync.parquet"
    say("starting 3 ZooKeeper servers")
    with ZooKeeperCluster(3, sync_limit=2 * WAIT_LIMIT_S) as cluster:
        # A local read never waits for the delay, so the delay can be longer than any hiccup of this
        # machine.
        for path, reads, delay in ((stale, "local", WAIT_LIMIT_S), (synced, "sync", 0.3)):
            say(
                f"{cluster.leader()} is the leader; clients read "
                f"{'with' if reads == 'sync' else 'without'} sync"
            )
            with Stage(SYSTEM, cluster, "register", path, say) as stage:
                _read_behind_delay(cluster, stage, reads, delay)

    return [
        Analysis("stale-read", [stale], violated=True),
        Analysis("sequential", [stale, "--expect", "sequential"], violated=False),
        Analysis("with-sync", [synced], violated=False),
    ]


def _read_behind_delay(cluster: ZooKeeperCluster, stage: Stage, reads: str, delay: float) -> None:
    leader = cluster.leader()
    follower = cluster.others(leader)[0]
    c1 = stage.client("c1", leader)
    c2 = stage.client("c2", follower, reads=reads)
    c1("write", "x", 1)
    cluster.wait_for("the follower to have 1", lambda: c2("read", "x") == 1)
    with stage.nemesis.delay(follower, delay):
        c1("write", "x", 2)
        c2("read", "x")
    cluster.wait_for("the follower to catch up", lambda: c2("read", "x") == 2)
