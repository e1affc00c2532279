"""A cluster and a client for `tracekit record`: Redis with the primary n1, and reads from every replica."""

from redis import Redis

from tracekit.record.cluster import Cluster


class Servers(Cluster):
    def command(self, node):
        command = ["redis-server", "--bind", "127.0.0.1", "--port", self.port(node), "--repl-diskless-sync", "no"]
        if node != "n1":
            command += ["--replicaof", *self.proxy("n1", "client", source=node).split(":")]
        return command

    def is_ready(self, node):
        return Store(self.address(node)).redis.info().get("master_link_status") != "down"

    def is_leader(self, node):
        return node == "n1"


class Store:
    def __init__(self, endpoint):
        self.redis = Redis.from_url(f"redis://{endpoint}", socket_timeout=1)

    def append(self, key, value):
        self.redis.rpush(key, value)

    def read_list(self, key):
        return [int(value) for value in self.redis.lrange(key, 0, -1)]
