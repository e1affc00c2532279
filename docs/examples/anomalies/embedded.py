"""Puts an XML-RPC server in front of a Raft library, for the examples whose library has no client of its own."""

import json
import sys
import threading
from pathlib import Path
from socketserver import ThreadingMixIn
from typing import Any
from xmlrpc.client import ServerProxy
from xmlrpc.server import SimpleXMLRPCServer

from tracekit.record.clients import Rejected
from tracekit.record.cluster import Cluster


class Nodes(Cluster):
    """Runs `program` for each node. Its only argument is the node's settings, as JSON."""

    program: str

    def settings(self, node: str) -> dict[str, Any]:
        members = {member: self.address(member, "peer") for member in self.nodes}
        return {"name": node, "port": self.port(node), "members": members}

    def command(self, node: str) -> list[object]:
        return [sys.executable, Path(__file__).with_name(self.program), json.dumps(self.settings(node))]

    def is_leader(self, node: str) -> bool:
        return bool(ServerProxy(f"http://{self.address(node)}").is_leader())

    def set_up(self) -> None:
        self.leader()


class Client:
    def __init__(self, endpoint: str) -> None:
        self.node = ServerProxy(f"http://{endpoint}")

    def read(self, key: str) -> Any:
        return self.node.read(key)

    def write(self, key: str, value: int) -> None:
        self.node.write(key, value)


class LeaderClient(Client):
    """Sends requests only while its node claims to lead."""

    def read(self, key: str) -> Any:
        self.require_leader()
        return super().read(key)

    def write(self, key: str, value: int) -> None:
        self.require_leader()
        super().write(key, value)

    def require_leader(self) -> None:
        if not self.node.is_leader():
            raise Rejected("not the leader")


class Server(ThreadingMixIn, SimpleXMLRPCServer):
    daemon_threads = True
    request_queue_size = 128


def serve(node: object, port: int) -> None:
    """Serves the node's methods in the background."""
    server = Server(("127.0.0.1", port), logRequests=False, allow_none=True)
    server.register_instance(node)
    threading.Thread(target=server.serve_forever, daemon=True).start()
