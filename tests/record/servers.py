"""Servers that only tests start. They run on loopback, with their files in a temporary folder."""

import os

from tests.record.support import daemon
from tracekit.base.proxy import LOOPBACK
from tracekit.record.cluster import Cluster, program
from tracekit.record.databases.postgres import PostgresCluster
from tracekit.record.systems.redis import RedisCluster


class Single(Cluster):
    """One server, which is ready when it accepts connections."""

    refuses_root = True

    def __init__(self) -> None:
        super().__init__(1)


class PgBouncer(Single):
    """Pools by transaction, with one connection to the server.

    So every client inherits what another left on it.
    """

    def __init__(self, server: PostgresCluster) -> None:
        super().__init__()
        self._server = server

    @property
    def url(self) -> str:
        return self._server.url.replace(self._server.endpoint("n1"), self.endpoint("n1")).partition(
            "?"
        )[0]

    def prepare(self) -> None:
        (self.folder / "n1/users").write_text(f'"tracekit" "{self._server._password}"\n')
        (self.folder / "n1/pgbouncer.ini").write_text(
            f"[databases]\npostgres = host={LOOPBACK} port={self._server.port('n1', 'client')}\n"
            f"[pgbouncer]\nlisten_addr = {LOOPBACK}\nlisten_port = {self.port('n1', 'client')}\n"
            "unix_socket_dir =\n"
            "auth_type = md5\nauth_file = users\npool_mode = transaction\ndefault_pool_size = 1\n"
        )
        for file in (self.folder / "n1").iterdir():
            file.chmod(0o644)

    def command(self, node: str) -> list[str]:
        return [daemon("pgbouncer", "pgbouncer"), "pgbouncer.ini"]


class MariaDB(Single):
    """Its default engine cannot roll back, so a table must ask for InnoDB."""

    @property
    def url(self) -> str:
        return f"mysql+pymysql://root@{self.endpoint('n1')}/mysql"

    def options(self) -> list[str]:
        folder = self.folder / "n1"
        return [
            "--no-defaults",
            f"--datadir={folder}/data",
            f"--tmpdir={folder}",
            "--innodb-buffer-pool-size=16M",
        ]

    def prepare(self) -> None:
        install = program("mariadb-install-db", "mariadb-server")
        self.run(
            "n1",
            [
                install,
                *self.options(),
                "--auth-root-authentication-method=normal",
                "--skip-test-db",
            ],
        )

    def server(self) -> list[str]:
        return [daemon("mariadbd", "mariadb-server"), *self.options()]

    def command(self, node: str) -> list[str]:
        address = (
            f"--bind-address={LOOPBACK}",
            f"--port={self.port(node, 'client')}",
            "--socket=socket",
        )
        return [
            *self.server(),
            *address,
            "--default-storage-engine=MyISAM",
            "--innodb-flush-log-at-trx-commit=0",
        ]


class MySQL(MariaDB):
    """Debian has no MySQL, so TRACEKIT_MYSQLD names one, such as that of conda-forge's
    mysql-server.
    """

    def prepare(self) -> None:
        self.run("n1", [*self.server(), "--initialize-insecure"])

    def server(self) -> list[str]:
        return [os.environ["TRACEKIT_MYSQLD"], *self.options(), "--mysqlx=OFF"]


class ShardedRedis(RedisCluster):
    """A Redis Cluster of two primaries, each with half of the slots."""

    def __init__(self) -> None:
        super().__init__(2)

    def command(self, node: str) -> list[str]:
        return [
            program("redis-server", "redis-server"),
            *("--bind", LOOPBACK, "--port", str(self.port(node, "client")), "--save", ""),
            *("--cluster-enabled", "yes", "--cluster-port", str(self.port(node, "bus"))),
        ]

    def form(self) -> None:
        self.ask("n1", "CLUSTER", "ADDSLOTSRANGE", 0, 8191)
        self.ask("n2", "CLUSTER", "ADDSLOTSRANGE", 8192, 16383)
        self.ask(
            "n1", "CLUSTER", "MEET", LOOPBACK, self.port("n2", "client"), self.port("n2", "bus")
        )
        self.wait_for(
            "all slots",
            lambda: all("state:ok" in self.ask(node, "CLUSTER", "INFO") for node in self.nodes),
        )
