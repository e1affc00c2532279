"""Tarantool serves a synchronous write before a quorum has it, and rolls the write back if no quorum responds."""

import secrets
from contextlib import closing

import tarantool

from tracekit.record.cluster import Cluster

PASSWORD = secrets.token_hex(16)  # The user admin can run programs, and every local user can reach the ports.
PRIMARY = """
box.cfg{{listen = '{address}', replication_synchro_quorum = {quorum}, replication_synchro_timeout = 0.5}}
box.once('schema', function()
    box.schema.space.create('registers', {{is_sync = true}}):create_index('key', {{parts = {{1, 'string'}}}})
    box.schema.user.passwd('admin', '{password}')
end)
"""
REPLICA = "box.cfg{{listen = '{address}', replication = 'admin:{password}@{primary}', read_only = true}}"


class Servers(Cluster):
    def prepare(self) -> None:
        quorum = len(self.nodes) // 2 + 1
        script = PRIMARY.format(address=self.address("n1"), password=PASSWORD, quorum=quorum)
        (self.folder / "n1/init.lua").write_text(script)
        for replica in self.others("n1"):
            primary = self.proxy("n1", "client", source=replica)
            script = REPLICA.format(address=self.address(replica), password=PASSWORD, primary=primary)
            (self.folder / replica / "init.lua").write_text(script)

    def command(self, node: str) -> list[str]:
        return ["tarantool", "init.lua"]

    def is_ready(self, node: str) -> bool:
        with closing(Select(self.address(node))) as client:
            return client.read("unused") is None

    def is_leader(self, node: str) -> bool:
        return node == "n1"

    def endpoint(self, node: str) -> str:
        return self.address("n1")


class Select:
    served_by = "n1"

    def __init__(self, endpoint: str) -> None:
        host, port = endpoint.split(":")
        self.connection = tarantool.Connection(
            host, int(port), user="admin", password=PASSWORD, socket_timeout=2, reconnect_max_attempts=0
        )

    def write(self, key: str, value: int) -> None:
        self.connection.replace("registers", (key, value))

    def read(self, key: str) -> int | None:
        rows = self.connection.select("registers", key)
        return rows[0][1] if rows else None

    def close(self) -> None:
        self.connection.close()


class QuorumRead(Select):
    """The control: a read adds 0 to the value, so it waits for a quorum like a write."""

    def read(self, key: str) -> int | None:
        rows = self.connection.update("registers", key, [("+", 1, 0)])
        return rows[0][1] if rows else None
