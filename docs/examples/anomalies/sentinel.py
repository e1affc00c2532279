"""Redis with a Sentinel for each server. A primary that was replaced while it was paused goes on accepting writes."""

import socket

from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from tracekit.record.cluster import Cluster


def connect(address: str) -> Redis:
    host, port = address.split(":")
    once = Retry(NoBackoff(), retries=0)
    return Redis(host, int(port), protocol=2, socket_timeout=socket.getdefaulttimeout(), retry=once)


def find_primary(sentinel: str) -> str:
    with connect(sentinel) as connection:
        primary = connection.sentinel_master("main")
    return f"{primary['ip']}:{primary['port']}"


class Servers(Cluster):
    """The servers n1, n2, ... and the Sentinels s1, s2, ..., which clients ask for the primary."""

    down_after_ms = 1000

    def command(self, node: str) -> list[object]:
        listen = ["--bind", "127.0.0.1", "--port", self.port(node)]
        if node not in self.nodes:
            (self.folder / node / "sentinel.conf").write_text(
                f"sentinel monitor main 127.0.0.1 {self.port('n1')} {len(self.nodes) // 2 + 1}\n"
                f"sentinel down-after-milliseconds main {self.down_after_ms}\n"
                "sentinel failover-timeout main 2000\n"
            )
            return ["redis-server", "sentinel.conf", "--sentinel", *listen]
        follow = [] if node == "n1" else ["--replicaof", "127.0.0.1", self.port("n1")]
        return ["redis-server", *listen, *follow, "--repl-diskless-sync-delay", 0]

    def set_up(self) -> None:
        for node in self.nodes:
            self.start(node.replace("n", "s"))

    def endpoint(self, node: str) -> str:
        return self.address(node.replace("n", "s"))

    def is_leader(self, node: str) -> bool:
        with connect(self.address(node)) as server:
            return server.info("replication")["role"] == "master"

    def is_ready(self, node: str) -> bool:
        with connect(self.address(node)) as server:
            if node in self.nodes:
                return server.info("replication").get("master_link_status") != "down"
            knows_the_others = server.sentinel_master("main")["num-other-sentinels"] == len(self.nodes) - 1
        primaries = [self.address(one) for one in self.nodes if self.is_leader(one)]
        return knows_the_others and primaries == [find_primary(self.address(node))]


class PatientServers(Servers):
    """With Sentinel's default, a short pause causes no failover."""

    down_after_ms = 30_000


class Failover:
    cluster = Servers

    def __init__(self, endpoint: str) -> None:
        self.served_by = find_primary(endpoint)
        self.redis = connect(self.served_by)
        if self.redis.info("replication")["role"] != "master":
            raise ConnectionError("the Sentinel named a replica")

    def append(self, key: str, value: int) -> None:
        self.redis.rpush(key, value)

    def read_list(self, key: str) -> list[int]:
        return [int(value) for value in self.redis.lrange(key, 0, -1)]

    def close(self) -> None:
        self.redis.close()


class NoFailover(Failover):
    cluster = PatientServers
