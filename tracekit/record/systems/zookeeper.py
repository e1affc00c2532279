"""ZooKeeper 3.6 and later, through kazoo."""

import itertools
import json
import logging
import os
import re
import socket
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

lazy from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError

from tracekit.base.proxy import LOOPBACK
from tracekit.base.threads import Task
from tracekit.errors import TracekitError
from tracekit.record.clients import Target
from tracekit.record.cluster import Cluster, program
from tracekit.record.systems import Option, System
from tracekit.record.versioned import VersionedClient

ABSENT = -1
"""The version of a znode that does not exist. No znode is deleted during a recording, so no version
is reused."""
TICK_MS = 200
DEBIAN_JARS = Path("/usr/share/java")
QUIET = logging.Logger(__name__, logging.CRITICAL)
"""Silences kazoo's warnings about lost connections, which the history already records."""


class ZooKeeperClient(VersionedClient):
    """A session with one server. Each key is a znode."""

    def __init__(self, target: Target) -> None:
        from kazoo.client import KazooClient

        # kazoo reports a refusal as a timeout
        socket.create_connection(target.address, target.timeout).close()
        self._timeout = target.timeout
        self._sync = target.options.get("reads") != "local"
        self._zk = KazooClient(target.endpoint, timeout=4 * target.timeout, logger=QUIET)
        if not self._zk.start_async().wait(target.timeout):
            self.close()
            raise ConnectionError("the server opened no session")

    def get(self, key: str) -> tuple[Any, int]:
        if self._sync:
            self._wait(self._zk.sync_async(key))
        try:
            data, stat = self._wait(self._zk.get_async(key))
        except NoNodeError:
            self.revision = 0
            return None, ABSENT
        self.revision = stat.mzxid
        return json.loads(data), stat.version

    def write(self, key: str, value: int) -> None:
        try:
            self.revision = self._wait(self._zk.set_async(key, json.dumps(value).encode())).mzxid
        except NoNodeError:
            if not self.put_if(key, value, ABSENT):
                self.write(key, value)

    def put_if(self, key: str, value: Any, version: int) -> bool:
        data = json.dumps(value).encode()
        try:
            if version == ABSENT:
                _, stat = self._wait(self._zk.create_async(key, data, include_data=True))
            else:
                stat = self._wait(self._zk.set_async(key, data, version))
        except BadVersionError, NodeExistsError:
            return False
        self.revision = stat.mzxid
        return True

    def clean_up(self, keys: list[str]) -> None:
        for pending in [self._zk.delete_async(key) for key in keys]:
            with suppress(NoNodeError):
                self._wait(pending)

    def close(self) -> None:
        """Ends the session.

        It waits only briefly, because that needs a quorum and there may be none.
        """

        def end() -> None:
            with suppress(Exception):
                self._zk.stop()
                self._zk.close()

        Task(end).wait(min(self._timeout, 1))

    def _wait(self, pending: Any) -> Any:
        return pending.get(timeout=self._timeout)


def classpath() -> str:
    """The jars of the release in ZOOKEEPER_HOME, or else Debian's.

    Raises TracekitError TK501 if there are none.
    """
    if home := os.environ.get("ZOOKEEPER_HOME"):
        return str(Path(home).absolute() / "lib/*")
    if not (DEBIAN_JARS / "zookeeper.jar").exists():
        raise TracekitError(
            "TK501",
            "ZooKeeper is not installed",
            at=str(DEBIAN_JARS),
            help=(
                "on Debian or Ubuntu: apt-get install zookeeper; "
                "or set ZOOKEEPER_HOME to an unpacked release"
            ),
        )
    return f"{DEBIAN_JARS}/zookeeper.jar:{DEBIAN_JARS}/slf4j-simple.jar"


class ZooKeeperCluster(Cluster):
    """An ensemble.

    sync_limit: the seconds of silence after which leader and follower disconnect.
    """

    def __init__(self, size: int, sync_limit: float = 1.6) -> None:
        super().__init__(size)
        self._sync_limit = sync_limit
        self._election_addresses: dict[tuple[str, str], str] = {}

    def command(self, node: str) -> list[str]:
        (self.folder / node / "myid").write_text(node.removeprefix("n"))
        (self.folder / node / "zoo.cfg").write_text(self._configuration(node))
        return [
            program("java", "zookeeper"),
            *("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"),
            *("-Djava.net.preferIPv4Stack=true", "-Dzookeeper.jmx.log4j.disable=true"),
            "-Dorg.slf4j.simpleLogger.showDateTime=true",
            "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd HH:mm:ss,SSS",
            *("-cp", classpath(), "org.apache.zookeeper.server.quorum.QuorumPeerMain", "./zoo.cfg"),
        ]

    def is_ready(self, node: str) -> bool:
        return self._ask_mode(node) is not None

    def is_leader(self, node: str) -> bool:
        return self._ask_mode(node) in ("leader", "standalone")

    def _ask_mode(self, node: str) -> str | None:
        with (
            socket.create_connection((LOOPBACK, self.port(node, "client")), 2) as server,
            server.makefile() as response,
        ):
            server.sendall(b"srvr")
            mode = re.search(r"Mode: (\w+)", response.read())
        return mode[1] if mode else None

    def _configuration(self, node: str) -> str:
        settings = {
            "dataDir": self.folder / node,
            "clientPortAddress": LOOPBACK,
            "clientPort": self.port(node, "client"),
            "admin.enableServer": "false",  # it would listen on all interfaces
            "maxClientCnxns": 0,
            "maxSessionTimeout": 600_000,
            "preAllocSize": 1024,
            "tickTime": TICK_MS,
            "initLimit": 25,
            "syncLimit": round(self._sync_limit * 1000 / TICK_MS),
        }
        for other in self.nodes:
            quorum, election = self._addresses(node, other)
            settings[f"server.{other.removeprefix('n')}"] = f"{quorum}:{election.partition(':')[2]}"
        return "".join(f"{name}={value}\n" for name, value in settings.items())

    def _addresses(self, source: str, target: str) -> tuple[str, str]:
        """Returns where `source` finds the target's ports for the quorum and for elections."""
        if source == target:
            return self.address(target, "quorum"), self.address(target, "election")
        redirect = partial(self._redirect, source, target)
        election = self.proxy(target, "election", source=source, rewrite=redirect)
        return self.proxy(target, "quorum", source=source), election

    def prepare(self) -> None:
        for source, target in itertools.product(self.nodes, self.nodes):
            _, self._election_addresses[source, target] = self._addresses(source, target)

    def _redirect(self, source: str, target: str, data: bytes) -> bytes:
        """Rewrites the callback address in a voter's greeting.

        Otherwise votes would bypass every partition.
        """
        direct = self._election_addresses[source, source].encode()
        proxied = self._election_addresses[target, source].encode()
        return data.replace(len(direct).to_bytes(4) + direct, len(proxied).to_bytes(4) + proxied)


READS = Option(
    "reads",
    ("sync", "local"),
    "Call sync before each read (sync), or read without it (local), which may return stale data.",
)
SYSTEM = System(
    "zookeeper",
    "Run a workload against ZooKeeper.",
    ZooKeeperClient,
    ZooKeeperCluster,
    (READS,),
    library="kazoo",
)
