"""The clusters that get broken. Each logs what it would log in production."""

from collections.abc import Callable
from contextlib import closing
from typing import Any, NamedTuple

from tracekit.base.proxy import LOOPBACK
from tracekit.record.clients import Target
from tracekit.record.cluster import Cluster, program
from tracekit.record.systems.etcd import EtcdClient, EtcdCluster
from tracekit.record.systems.redis import Connection, RedisClient
from tracekit.record.systems.zookeeper import ZooKeeperClient, ZooKeeperCluster

MASTER = "master"
REPLICA = "replica"


class QuietEtcd(EtcdCluster):
    """Members at the default log level, at which a healthy leader writes nothing."""

    def command(self, node: str) -> list[str]:
        return [part for part in super().command(node) if part != "--log-level=debug"]


class Sentinels(Cluster):
    """The nodes are Sentinels. They watch two more processes, `MASTER` and `REPLICA`."""

    def prepare(self) -> None:
        for node in self.nodes:
            (self.folder / node / "sentinel.conf").write_text(
                f"sentinel monitor shop {LOOPBACK} {self.port(MASTER)} 2\n"
                "sentinel down-after-milliseconds shop 3000\n"
                "sentinel failover-timeout shop 5000\n"
            )
        self.start(MASTER)
        self.start(REPLICA)
        self.wait_for("the replica", lambda: "connected" in self.ask(REPLICA, "ROLE"))

    def command(self, node: str) -> list[object]:
        server = program("redis-server", "redis-server")
        address = ("--bind", LOOPBACK, "--port", self.port(node))
        if node in self.nodes:
            return [server, "sentinel.conf", "--sentinel", *address]
        master = ("--replicaof", LOOPBACK, self.port(MASTER)) if node == REPLICA else ()
        return [server, *address, "--repl-diskless-sync", "no", *master]

    def is_ready(self, node: str) -> bool:
        if node not in self.nodes:
            return super().is_ready(node)
        peers = self.ask(node, "SENTINEL", "SENTINELS", "shop")
        replicas = self.ask(node, "SENTINEL", "REPLICAS", "shop")
        return len(peers) == len(self.nodes) - 1 and bool(replicas)

    def ask(self, node: str, *command: object) -> Any:
        """Runs a command."""
        with closing(Connection(self.address(node), 2)) as connection:
            return connection(*command)


def connect_to_master(target: Target) -> RedisClient:
    """Connects to the master that a Sentinel names."""
    with closing(Connection(target.endpoint, target.timeout)) as sentinel:
        host, port = sentinel("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop")
    return RedisClient(f"{host}:{port}", target.timeout)


class System(NamedTuple):
    """How to start a system and write to it, and how long it may take to notice a failure."""

    cluster: Callable[[], Cluster]
    connect: Callable[[Target], Any]
    detection_s: float


SYSTEMS = {
    "etcd": System(lambda: QuietEtcd(3), EtcdClient, 2),
    "zookeeper": System(lambda: ZooKeeperCluster(3, sync_limit=4), ZooKeeperClient, 4),
    "sentinel": System(lambda: Sentinels(3), connect_to_master, 3),
}
