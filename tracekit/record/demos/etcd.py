"""etcd loses its leader, and then its quorum. Clients have to wait, but no rule is broken."""

import gzip
import shutil
from collections.abc import Callable
from pathlib import Path

from tracekit.record.clients import Target
from tracekit.record.demos import Analysis, prepare_to_save
from tracekit.record.history import History
from tracekit.record.load import running
from tracekit.record.nemesis import Nemesis
from tracekit.record.recording import name_nodes, sessions
from tracekit.record.server_files import require_own_logs
from tracekit.record.systems.etcd import SYSTEM, EtcdCluster
from tracekit.trace.run import Run

CLIENTS = 6
TIMEOUT = 1.0


def run(folder: Path, say: Callable[[str], None]) -> list[Analysis]:
    """Writes the server logs, the write-ahead logs and the history to the folder."""
    path = folder / "history.parquet"
    save = prepare_to_save(path)
    require_own_logs(folder, path)

    workload = SYSTEM.workloads["cas"]
    history = History(Run(system=SYSTEM.name, n=3, model=workload.model))
    say(f"starting 3 etcd servers and {CLIENTS} clients")
    with EtcdCluster(3) as cluster:
        history.name_server = name_nodes(cluster)
        targets = [Target(cluster.endpoint(node), TIMEOUT) for node in cluster.nodes]
        with running(
            sessions(SYSTEM, targets, history, CLIENTS),
            workload,
            keys=3,
            rate=100,
            grace=2 * TIMEOUT,
        ):
            _inject_faults(Nemesis(cluster, history, say))
        for node in cluster.nodes:
            cluster.kill(node)
        files = [file for node in cluster.nodes for file in _keep_logs(cluster, node, folder)]
    save(history.trace())
    return [Analysis("failover", ["--join", *files, path], violated=False)]


def _inject_faults(nemesis: Nemesis) -> None:
    cluster = nemesis.cluster
    outcomes = nemesis.history.outcomes

    def wait_for_more(kind: str, number: int) -> None:
        goal = outcomes[kind] + number
        cluster.wait_for(
            f"{number} more operations to end in {kind}", lambda: outcomes[kind] >= goal
        )

    wait_for_more("ok", 60)
    old = cluster.leader()
    nemesis.say(f"{old} is the leader")
    with nemesis.kill(old):
        wait_for_more("ok", 40)
        new = cluster.leader()
        nemesis.say(f"{new} is the leader, and clients get responses again")
        with nemesis.pause(cluster.others(old, new)[0]):
            wait_for_more("info", CLIENTS)
            nemesis.say(f"{new} has no quorum, and clients time out")
        wait_for_more("ok", 40)
    cluster.wait_until_ready()
    wait_for_more("ok", 60)


def _keep_logs(cluster: EtcdCluster, node: str, folder: Path) -> list[Path]:
    """Copies a node's log and write-ahead log.

    Segments are 64 MB of mostly zeros, so they are compressed.
    """
    (folder / node).mkdir(exist_ok=True)
    for segment in (cluster.folder / node).rglob("*.wal"):
        with (
            segment.open("rb") as source,
            gzip.open(folder / node / f"{segment.name}.gz", "wb", 1) as copy,
        ):
            shutil.copyfileobj(source, copy)
    return [Path(shutil.copy(cluster.log(node), folder)), folder / node]
