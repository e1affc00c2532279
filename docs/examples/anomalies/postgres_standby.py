"""A PostgreSQL standby serves stale reads. Clients write to the primary n1 and read from the standby n2."""

import secrets
import shutil
from pathlib import Path

import psycopg

from tracekit.record.cluster import Cluster

# Debian does not put the server on the PATH.
SERVER = shutil.which("postgres") or max(Path("/usr/lib/postgresql").glob("*/bin/postgres"), default="postgres")
INITDB = Path(SERVER).with_name("initdb")
PASSWORD = secrets.token_hex(16)  # A superuser can run programs, and every local user can reach the ports.


def url(address: str) -> str:
    return f"postgresql://tracekit:{PASSWORD}@{address}/postgres?sslmode=disable&connect_timeout=2"


class Servers(Cluster):
    refuses_root = True
    kill_signal = "SIGQUIT"  # An immediate shutdown, which also frees the server's shared memory.

    def prepare(self) -> None:
        password = self.folder / "n1/password"
        password.write_text(PASSWORD)
        password.chmod(0o644)  # Only the server's user can enter the folder.
        self.run(
            "n1", [INITDB, "--username=tracekit", "--pwfile=password", "--auth=scram-sha-256", "--no-sync", "data"]
        )
        for standby in self.others("n1"):
            self.run(standby, ["cp", "-Rp", "../n1/data", "data"])
            self.run(standby, ["touch", "data/standby.signal"])
            primary = self.proxy("n1", "client", source=standby)
            settings = self.folder / standby / "data/postgresql.auto.conf"
            settings.write_text(f"primary_conninfo = '{url(primary)}'\n")

    def command(self, node: str) -> list[object]:
        return [
            SERVER,
            "-Ddata",
            "--listen_addresses=127.0.0.1",
            f"--port={self.port(node)}",
            "--unix_socket_directories=",
            "--dynamic_shared_memory_type=mmap",  # A killed server then leaves nothing in /dev/shm.
            f"--cluster_name={node}",
            "--synchronous_standby_names=n2",  # Each client chooses how long its commits wait for n2.
        ]

    def is_ready(self, node: str) -> bool:
        with psycopg.connect(url(self.address(node))) as connection:
            return node == "n1" or bool(connection.execute("SELECT pid FROM pg_stat_wal_receiver").fetchone())

    def is_leader(self, node: str) -> bool:
        return node == "n1"

    def set_up(self) -> None:
        with psycopg.connect(url(self.address("n1"))) as connection:
            connection.execute("SET synchronous_commit = remote_apply")
            connection.execute("CREATE TABLE registers (key text PRIMARY KEY, value integer)")

    def endpoint(self, node: str) -> str:
        return f"{self.address('n1')} {self.address('n2')}"


class Asynchronous:
    synchronous_commit = "local"

    def __init__(self, endpoint: str) -> None:
        primary, standby = endpoint.split()
        self.primary = psycopg.connect(url(primary), autocommit=True)
        self.standby = psycopg.connect(url(standby), autocommit=True)
        self.primary.execute(f"SET synchronous_commit = {self.synchronous_commit}")

    def write(self, key: str, value: int) -> None:
        self.served_by = "n1"
        self.primary.execute(
            "INSERT INTO registers VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = excluded.value", (key, value)
        )

    def read(self, key: str) -> int | None:
        self.served_by = "n2"
        row = self.standby.execute("SELECT value FROM registers WHERE key = %s", (key,)).fetchone()
        return row[0] if row else None

    def close(self) -> None:
        self.primary.close()
        self.standby.close()


class RemoteApply(Asynchronous):
    """The control: a commit waits until the standby has applied it."""

    synchronous_commit = "remote_apply"
