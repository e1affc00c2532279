"""MongoDB rolls back writes that a partitioned primary has acknowledged with the write concern w=1."""

from contextlib import suppress
from typing import Any

from pymongo import MongoClient, WriteConcern
from pymongo.errors import PyMongoError
from pymongo.read_concern import ReadConcern

from tracekit.record.cluster import Cluster

# With the default timeouts, a failover would need a longer partition.
TIMEOUTS = {"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 500, "heartbeatTimeoutSecs": 1}


def connect(address: str, timeout_ms: int = 1000) -> MongoClient:
    # A direct connection stays with its member, so the history can name who responded.
    return MongoClient(address, directConnection=True, retryWrites=False, timeoutMS=timeout_ms)


def hello(address: str) -> dict[str, Any]:
    with connect(address) as client:
        return client.admin.command("hello")


class ReplicaSet(Cluster):
    def command(self, node: str) -> list[str]:
        return [
            "mongod",
            "--replSet=tracekit",
            "--dbpath=.",
            "--bind_ip=127.0.0.1",
            f"--port={self.port(node)}",
            "--nounixsocket",
            "--noscripting",
        ]

    def is_leader(self, node: str) -> bool:
        return hello(self.address(node))["isWritablePrimary"]

    def set_up(self) -> None:
        members = [{"_id": number, "host": self.proxy(node, "client")} for number, node in enumerate(self.nodes)]
        with connect(self.address("n1"), timeout_ms=60_000) as client:
            client.admin.command("replSetInitiate", {"_id": "tracekit", "members": members, "settings": TIMEOUTS})
        with connect(self.address(self.leader()), timeout_ms=60_000) as client:
            client.tracekit.create_collection("lists", write_concern=WriteConcern(w=len(self.nodes)))

    def endpoint(self, node: str) -> str:
        return " ".join(self.address(member) for member in [node, *self.others(node)])


def find_primary(addresses: list[str]) -> str:
    for address in addresses:
        with suppress(PyMongoError):
            if hello(address)["isWritablePrimary"]:
                return address
    raise ConnectionError("no member is the primary")


class WriteOne:
    write_concern = WriteConcern(w=1)

    def __init__(self, endpoint: str) -> None:
        self.served_by = find_primary(endpoint.split())
        self.client = connect(self.served_by)
        self.lists = self.client.tracekit.get_collection(
            "lists", write_concern=self.write_concern, read_concern=ReadConcern("linearizable")
        )

    def append(self, key: str, value: int) -> None:
        self.lists.update_one({"_id": key}, {"$push": {"items": value}}, upsert=True)

    def read_list(self, key: str) -> list[int]:
        document = self.lists.find_one({"_id": key})
        return document["items"] if document else []

    def close(self) -> None:
        self.client.close()


class WriteMajority(WriteOne):
    """The control: a write waits until a majority has it."""

    write_concern = WriteConcern(w="majority")
