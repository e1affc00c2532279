"""MariaDB's repeatable read loses updates: SELECT reads from a snapshot, but a write changes the newest row."""

import secrets
from collections.abc import Iterator
from contextlib import closing, contextmanager

import pymysql
from pymysql.constants import ER

from tracekit.record.clients import Aborted
from tracekit.record.cluster import Cluster

PASSWORD = secrets.token_hex(16)  # Every local user can reach the server's port.
SCHEMA = f"""
FLUSH PRIVILEGES;
CREATE DATABASE tracekit;
CREATE TABLE tracekit.lists (name VARCHAR(64) PRIMARY KEY, items TEXT);
GRANT ALL ON tracekit.* TO tracekit@'127.0.0.1' IDENTIFIED BY '{PASSWORD}';
"""


class Server(Cluster):
    """A server without replication, for --start 1."""

    refuses_root = True

    def prepare(self) -> None:
        for node in self.nodes:
            schema = self.folder / node / "schema.sql"
            schema.write_text(SCHEMA)
            schema.chmod(0o644)  # Only the server's user can enter the folder.
            self.run(node, ["mariadb-install-db", *self.options(node), "--skip-test-db", f"--extra-file={schema}"])

    def options(self, node: str) -> list[str]:
        folder = self.folder / node
        return ["--no-defaults", f"--datadir={folder}/data", f"--tmpdir={folder}", "--skip-name-resolve"]

    def command(self, node: str) -> list[str]:
        return [
            "mariadbd",
            *self.options(node),
            "--bind-address=127.0.0.1",
            f"--port={self.port(node)}",
            "--socket=socket",
        ]

    def is_ready(self, node: str) -> bool:
        with closing(RepeatableRead(self.address(node))) as client:
            return client.read_list("unused") == []


class RepeatableRead:
    settings = "tx_isolation = 'REPEATABLE-READ', innodb_snapshot_isolation = OFF"  # the defaults of MariaDB 10.11

    def __init__(self, endpoint: str) -> None:
        host, port = endpoint.split(":")
        self.connection = pymysql.connect(
            host=host, port=int(port), user="tracekit", password=PASSWORD, database="tracekit", read_timeout=2
        )
        self.cursor = self.connection.cursor()
        self.cursor.execute(f"SET SESSION {self.settings}")

    @contextmanager
    def transaction(self) -> Iterator[None]:
        self.connection.begin()
        try:
            yield
            self.connection.commit()
        except pymysql.OperationalError as error:
            if error.args[0] not in (ER.LOCK_DEADLOCK, ER.CHECKREAD):
                raise
            self.connection.rollback()
            raise Aborted(error.args[1]) from error

    def append(self, key: str, value: int) -> None:
        self.cursor.execute(
            "INSERT INTO lists VALUES (%s, %s) ON DUPLICATE KEY UPDATE items = CONCAT(items, ' ', VALUES(items))",
            (key, value),
        )

    def read_list(self, key: str) -> list[int]:
        self.cursor.execute("SELECT items FROM lists WHERE name = %s", (key,))
        row = self.cursor.fetchone()
        if row is None:
            return []
        return [int(item) for item in row[0].split()]

    def close(self) -> None:
        self.connection.close()


class Serializable(RepeatableRead):
    """The control: SELECT locks the rows that it reads."""

    settings = "tx_isolation = 'SERIALIZABLE', innodb_snapshot_isolation = OFF"
