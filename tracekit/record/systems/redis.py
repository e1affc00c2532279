"""Redis through redis-py: one primary, and replicas that follow it asynchronously."""

from __future__ import annotations

import itertools
from contextlib import closing, suppress
from typing import Any

from tracekit.record.clients import Rejected, Target
from tracekit.record.cluster import WAIT_LIMIT_S, Cluster, program
from tracekit.record.network import LOOPBACK
from tracekit.record.systems import System

CAS = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) return 1 end return 0"
RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"


class Connection:
    """A bare connection. The usual client retries a command after a timeout, so it could take effect twice."""

    def __init__(self, endpoint: str, timeout: float) -> None:
        from redis import ConnectionPool

        url = endpoint if "://" in endpoint else f"redis://{endpoint}"
        timeouts = {"socket_timeout": timeout, "socket_connect_timeout": timeout}
        self._connection = ConnectionPool.from_url(url, decode_responses=True, protocol=2, **timeouts).make_connection()

    def __call__(self, *command: object) -> Any:
        """Runs a command. Raises Rejected if the server refuses it, and OSError for any other failure."""
        from redis import exceptions

        try:
            self._connection.send_command(*command)
            return self._connection.read_response()
        except (exceptions.ReadOnlyError, exceptions.BusyLoadingError) as error:
            raise Rejected(str(error)) from None
        except exceptions.TimeoutError:
            raise TimeoutError("timed out") from None
        except exceptions.RedisError as error:
            raise OSError(str(error)) from None

    def close(self) -> None:
        self._connection.disconnect()


def connect(target: Target) -> RedisClient:
    """Connects to the first endpoint that reports being a primary."""
    reason = "only replicas answer"
    for endpoint in dict.fromkeys([target.endpoint, *target.endpoints]):
        client = RedisClient(endpoint, target.timeout)
        try:
            if client("ROLE")[0] == "master":
                return client
        except (OSError, Rejected) as error:
            reason = str(error)
        client.close()
    raise Rejected(f"no primary: {reason}")


class RedisClient(Connection):
    """Implements each call as one command."""

    def read(self, key: str) -> int | None:
        return _number(self("GET", key))

    def write(self, key: str, value: int) -> None:
        self("SET", key, value)

    def cas(self, key: str, old: int, new: int) -> bool:
        return bool(self("EVAL", CAS, 1, key, old, new))

    def append(self, key: str, value: int) -> None:
        self("RPUSH", key, value)

    def read_list(self, key: str) -> list[int]:
        return [int(value) for value in self("LRANGE", key, 0, -1)]

    enqueue = append

    def dequeue(self, key: str) -> int | None:
        return _number(self("LPOP", key))

    def acquire(self, key: str, token: int) -> bool:
        return bool(self("SET", key, token, "NX"))

    def release(self, key: str, token: int) -> bool:
        return bool(self("EVAL", RELEASE, 1, key, token))


def _number(text: str | None) -> int | None:
    return None if text is None else int(text)


class RedisCluster(Cluster):
    """Redis has no elections, so this class fails over with the commands that Sentinel would send."""

    primary = "n1"

    def prepare(self) -> None:
        for source, target in itertools.permutations(self.nodes, 2):
            self.route(source, target, "client")

    def command(self, node: str) -> list[str]:
        return [
            program("redis-server", "redis-server"),
            *("--bind", LOOPBACK, "--port", str(self.port(node, "client"))),
            *("--appendonly", "yes", "--appendfsync", "always", "--save", "", "--repl-diskless-sync", "no"),
            *(() if node == self.primary else ("--replicaof", *self._primary_address(node))),
        ]

    def ask(self, node: str, *command: object) -> Any:
        """Runs a command without recording it. Returns None if the node is not serving."""
        with suppress(OSError, Rejected), closing(Connection(self.endpoint(node), WAIT_LIMIT_S)) as connection:
            return connection(*command)
        return None

    def role(self, node: str) -> str | None:
        response = self.ask(node, "ROLE") or ()
        return "leader" if "master" in response else "follower" if "connected" in response else None

    def fail_over(self, lost: str) -> str | None:
        replicas = self.others(lost)
        if lost != self.primary or not replicas:
            return None
        self.primary = max(
            replicas, key=lambda node: self._ask_until_served(node, "ROLE")[-1]
        )  # the replication offset
        self._ask_until_served(self.primary, "REPLICAOF", "NO", "ONE")
        for node in replicas:
            self.rejoin(node)
        return self.primary

    def rejoin(self, node: str) -> None:
        if node != self.primary:
            self._ask_until_served(node, "REPLICAOF", *self._primary_address(node))
            self._ask_until_served(node, "CLIENT", "KILL", "TYPE", "normal", "SKIPME", "no")

    def _ask_until_served(self, node: str, *command: str) -> Any:
        return self.wait_for(f"{node} to answer {command[0]}", lambda: self.ask(node, *command))

    def _primary_address(self, node: str) -> tuple[str, str]:
        return LOOPBACK, str(self.port(node, self.primary, "client"))


SYSTEM = System("redis", "Run a workload against Redis.", connect, RedisCluster, library="redis")
