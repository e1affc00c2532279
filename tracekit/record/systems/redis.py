"""Redis through redis-py: one primary with asynchronous replicas, or a Redis Cluster."""

import re
from contextlib import closing, suppress
from functools import partial
from typing import Any

from tracekit.base.proxy import LOOPBACK
from tracekit.record.clients import Rejected, Target
from tracekit.record.cluster import WAIT_LIMIT_S, Cluster, program
from tracekit.record.systems import System

CAS = (
    "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('SET', KEYS[1], "
    "ARGV[2]) return 1 end return 0"
)
RELEASE = (
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
)
MAX_REDIRECTS = 5


class Redirected(Rejected):
    """A node of a Redis Cluster did not run the command, and named the node that serves its key.

    Attributes
    ----------
    address: that node's host and port. An empty host means the same host.
    asking: whether the key's slot is migrating (ASK), so that only the next command should go
        there.
    """

    def __init__(self, reply: str) -> None:
        super().__init__(reply)
        host, _, port = reply.split()[-1].rpartition(":")
        self.address = (host, int(port))
        self.asking = reply.startswith("ASK")


class Connection:
    """A bare connection.

    The usual client retries a command after a timeout, so it could take effect twice.

    If `address` is given, it replaces the endpoint's host and port, but not its credentials and
    options.
    """

    def __init__(
        self, endpoint: str, timeout: float, address: tuple[str, int] | None = None
    ) -> None:
        from redis import ConnectionPool

        url = endpoint if "://" in endpoint else f"redis://{endpoint}"
        timeouts = {"socket_timeout": timeout, "socket_connect_timeout": timeout}
        pool = ConnectionPool.from_url(url, decode_responses=True, protocol=2, **timeouts)
        self._connection = pool.make_connection()
        if address:
            self._connection.host = address[0] or self._connection.host
            self._connection.port = address[1]

    def __call__(self, *command: object) -> Any:
        """Runs a command.

        Raises Rejected if it was not sent or the server refuses it, and otherwise OSError.
        """
        from redis import exceptions

        try:
            self._connection.connect()
        except exceptions.RedisError as error:
            raise Rejected(str(error)) from None
        try:
            self._connection.send_command(*command)
            return self._connection.read_response()
        except (exceptions.ReadOnlyError, exceptions.BusyLoadingError) as error:
            raise Rejected(str(error)) from None
        except exceptions.TimeoutError:
            raise TimeoutError("timed out") from None
        except exceptions.RedisError as error:
            raise _cluster_refusal(error) or OSError(str(error)) from None

    def close(self) -> None:
        self._connection.disconnect()


def _cluster_refusal(error: Exception) -> Rejected | None:
    """Recognizes the replies with which a cluster's node declines a command.

    Newer redis-py strips their codes.
    """
    codes = {
        "MovedError": "MOVED",
        "AskError": "ASK",
        "ClusterDownError": "CLUSTERDOWN",
        "TryAgainError": "TRYAGAIN",
    }
    reply = f"{codes.get(type(error).__name__, '')} {error}".strip()
    if re.fullmatch(r"(MOVED|ASK) \d+ \S*:\d+", reply):
        return Redirected(reply)
    return Rejected(reply) if reply.startswith(("CLUSTERDOWN ", "TRYAGAIN ")) else None


def connect(target: Target) -> RedisClient:
    """Connects to the first endpoint that reports being a primary."""
    reason = "only replicas respond"
    for endpoint in dict.fromkeys([target.endpoint, *target.endpoints]):
        client = RedisClient(endpoint, target.timeout)
        try:
            if client("ROLE")[0] == "master":
                return client
        except (OSError, Rejected) as error:
            reason = str(error)
        client.close()
    raise Rejected(f"no primary: {reason}")


class RedisClient:
    """Implements each call as one command.

    In a Redis Cluster, it follows redirects to the node that serves the key.
    """

    def __init__(self, endpoint: str, timeout: float) -> None:
        self.served_by = endpoint
        self._endpoint = endpoint
        self._open = partial(Connection, endpoint, timeout)
        self._connections: dict[tuple[str, int] | None, Connection] = {None: self._open()}
        self._owners: dict[str, tuple[str, int]] = {}

    def __call__(self, *command: object) -> Any:
        """Runs a command on the endpoint itself."""
        return self._connections[None](*command)

    def _run(self, key: str, *command: object) -> Any:
        """Runs a command on the node that serves its key.

        A redirected command has not run, so it may be sent again.
        """
        address = self._owners.get(key)
        asking = False
        for _ in range(MAX_REDIRECTS + 1):
            if address not in self._connections:
                self._connections[address] = self._open(address)
            self.served_by = f"{address[0]}:{address[1]}" if address else self._endpoint
            try:
                if asking:
                    self._connections[address]("ASKING")
                return self._connections[address](*command)
            except Redirected as redirect:
                address = redirect.address
                asking = redirect.asking
                if not asking:
                    self._owners[key] = address
        raise Rejected(f"more than {MAX_REDIRECTS} redirects in a row")

    def clean_up(self, keys: list[str]) -> None:
        for key in keys:  # A cluster refuses a command whose keys are in different slots.
            self._run(key, "DEL", key)

    def close(self) -> None:
        for connection in self._connections.values():
            connection.close()

    def read(self, key: str) -> int | None:
        return _number(self._run(key, "GET", key))

    def write(self, key: str, value: int) -> None:
        self._run(key, "SET", key, value)

    def cas(self, key: str, old: int, new: int) -> bool:
        return bool(self._run(key, "EVAL", CAS, 1, key, old, new))

    def append(self, key: str, value: int) -> None:
        self._run(key, "RPUSH", key, value)

    def read_list(self, key: str) -> list[int]:
        return [int(value) for value in self._run(key, "LRANGE", key, 0, -1)]

    enqueue = append

    def dequeue(self, key: str) -> int | None:
        return _number(self._run(key, "LPOP", key))

    def acquire(self, key: str, token: int) -> bool:
        return bool(self._run(key, "SET", key, token, "NX"))

    def release(self, key: str, token: int) -> bool:
        return bool(self._run(key, "EVAL", RELEASE, 1, key, token))


def _number(text: str | None) -> int | None:
    return None if text is None else int(text)


class RedisCluster(Cluster):
    """Redis has no elections, so this class fails over with the commands Sentinel would send."""

    primary = "n1"

    def command(self, node: str) -> list[str]:
        return [
            program("redis-server", "redis-server"),
            *("--bind", LOOPBACK, "--port", str(self.port(node, "client"))),
            *(
                "--appendonly",
                "yes",
                "--appendfsync",
                "always",
                "--save",
                "",
                "--repl-diskless-sync",
                "no",
            ),
            *(() if node == self.primary else ("--replicaof", *self._primary_address(node))),
        ]

    def ask(self, node: str, *command: object) -> Any:
        """Runs a command without recording it. Returns None if the node is not serving."""
        with (
            suppress(OSError, Rejected),
            closing(Connection(self.endpoint(node), WAIT_LIMIT_S)) as connection,
        ):
            return connection(*command)
        return None

    def is_ready(self, node: str) -> bool:
        role = self.ask(node, "ROLE") or ()
        return "master" in role or "connected" in role

    def is_leader(self, node: str) -> bool:
        return node == self.primary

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

    def _primary_address(self, node: str) -> list[str]:
        return self.proxy(self.primary, "client", source=node).split(":")


SYSTEM = System("redis", "Run a workload against Redis.", connect, RedisCluster, library="redis")
