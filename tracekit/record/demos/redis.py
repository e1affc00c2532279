"""A Redis failover loses a write and grants a lock twice.

The cause is that Redis acknowledges writes before replicating them.
"""

from collections.abc import Callable
from pathlib import Path

from tracekit.record.clients import require
from tracekit.record.demos import Analysis
from tracekit.record.demos.stage import Stage
from tracekit.record.systems.redis import SYSTEM, RedisCluster


def run(folder: Path, say: Callable[[str], None]) -> list[Analysis]:
    """Runs the same failover twice: once with a register, and once with a lock."""
    require(SYSTEM.library)
    analyses = []
    for name, workload, script in (
        ("lost-write", "register", _lose_write),
        ("lock-twice", "lock", _lock_twice),
    ):
        say("starting the primary n1 and its replica n2")
        path = folder / f"{name}.parquet"
        with RedisCluster(2) as cluster, Stage(SYSTEM, cluster, workload, path, say) as stage:
            script(cluster, stage)
        analyses.append(Analysis(name, [path], violated=True))
    return analyses


def _lose_write(cluster: RedisCluster, stage: Stage) -> None:
    c1 = stage.client("c1", "n1")
    c2 = stage.client("c2", "n2")
    c1("write", "x", 1)
    cluster.wait_for("the replica to have x", lambda: cluster.ask("n2", "DBSIZE"))
    with stage.nemesis.partition("n1"):
        c1("write", "x", 2)
        with stage.nemesis.kill("n1"):
            stage.nemesis.fail_over("n1")
            c2("read", "x")


def _lock_twice(cluster: RedisCluster, stage: Stage) -> None:
    c1 = stage.client("c1", "n1")
    c2 = stage.client("c2", "n2")
    with stage.nemesis.partition("n1"):
        c1("acquire", "printer", 1)
        with stage.nemesis.kill("n1"):
            stage.nemesis.fail_over("n1")
            c2("acquire", "printer", 2)
