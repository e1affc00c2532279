"""etcd 3.4 and later, through the JSON gateway of its v3 API."""

import json
from base64 import b64decode, b64encode
from contextlib import closing
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import Any

from tracekit.record.clients import Target
from tracekit.record.cluster import Cluster, program
from tracekit.record.systems import Option, System
from tracekit.record.versioned import VersionedClient

TXN_SIZE = 100
"""By default, etcd allows 128 operations in a transaction."""


class EtcdClient(VersionedClient):
    """A client whose version of a key is the `mod_revision`, or 0 if the key does not exist."""

    def __init__(self, target: Target) -> None:
        connection = HTTPSConnection if target.endpoint.startswith("https:") else HTTPConnection
        self._local = target.options.get("reads") == "local"
        self._connection = connection(*target.address, timeout=target.timeout)
        self._connection.connect()

    def post(self, path: str, request: dict[str, Any]) -> Any:
        """Sends a request.

        Raises OSError and never Rejected, because etcd may still commit after a timeout.
        """
        try:
            self._connection.request("POST", f"/v3/{path}", json.dumps(request).encode())
            response = self._connection.getresponse()
            body = json.load(response)
        except (HTTPException, ValueError) as error:
            raise OSError(f"no response from an etcd gateway ({error})") from None
        if response.status != 200:
            raise OSError(body.get("message", response.reason))
        self.revision = int(body["header"]["revision"])
        return body

    def get(self, key: str) -> tuple[Any, int]:
        entries = self.post("kv/range", {"key": _encode(key), "serializable": self._local}).get(
            "kvs"
        )
        if not entries:
            return (None, 0)
        return (json.loads(b64decode(entries[0]["value"])), int(entries[0]["mod_revision"]))

    def write(self, key: str, value: int) -> None:
        self.post("kv/put", _put(key, value))

    def put_if(self, key: str, value: Any, version: int) -> bool:
        unchanged = {
            "key": _encode(key),
            "target": "MOD",
            "result": "EQUAL",
            "mod_revision": version,
        }
        body = self.post(
            "kv/txn", {"compare": [unchanged], "success": [{"request_put": _put(key, value)}]}
        )
        return bool(body.get("succeeded"))

    def clean_up(self, keys: list[str]) -> None:
        deletions = [{"request_delete_range": {"key": _encode(key)}} for key in keys]
        for first in range(0, len(deletions), TXN_SIZE):
            self.post("kv/txn", {"success": deletions[first : first + TXN_SIZE]})

    def close(self) -> None:
        self._connection.close()


def _encode(text: str) -> str:
    return b64encode(text.encode()).decode()


def _put(key: str, value: Any) -> dict[str, str]:
    return {"key": _encode(key), "value": _encode(json.dumps(value))}


class EtcdCluster(Cluster):
    """Runs members with etcd's default timeouts, and with debug logs in JSON."""

    def command(self, node: str) -> list[str]:
        return [
            program("etcd", "etcd-server"),
            *(
                f"--name={node}",
                "--data-dir=data",
                "--logger=zap",
                "--log-level=debug",
                "--log-outputs=stderr",
            ),
            f"--listen-client-urls=http://{self.endpoint(node)}",
            f"--advertise-client-urls=http://{self.endpoint(node)}",
            f"--listen-peer-urls=http://{self.address(node, 'peer')}",
            f"--initial-advertise-peer-urls=http://{self.proxy(node)}",
            "--initial-cluster="
            + ",".join(f"{member}=http://{self.proxy(member)}" for member in self.nodes),
        ]

    def is_ready(self, node: str) -> bool:
        return int(self._ask_status(node).get("leader", 0)) != 0

    def is_leader(self, node: str) -> bool:
        status = self._ask_status(node)
        return bool(status.get("leader") == status["header"]["member_id"])

    def _ask_status(self, node: str) -> Any:
        with closing(EtcdClient(Target(self.endpoint(node), timeout=2))) as client:
            return client.post("maintenance/status", {})


READS = Option(
    "reads",
    ("quorum", "local"),
    "Use linearizable reads (quorum), or serializable reads that one member serves alone (local).",
)
SYSTEM = System("etcd", "Run a workload against etcd.", EtcdClient, EtcdCluster, (READS,))
