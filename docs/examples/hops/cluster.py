"""Three servers and a client that records its messages, for `tracekit record`.

DELAY_MS=20 delays the hop from n1 to n3. With STALE=1, n2 and n3 serve stale reads.
With IN_NODE=1, n2 is replica.mjs.
"""

import json
import os
import socket
import sys
from pathlib import Path

from tracekit.record.clients import receive, send
from tracekit.record.cluster import Cluster

SERVER = Path(__file__).resolve().with_name("server.py")


class Servers(Cluster):
    def command(self, node):
        peers = [f"{peer}={self.proxy(peer, 'client', source=node)}" for peer in self.others(node)]
        if node == "n2" and os.environ.get("IN_NODE"):
            return ["node", SERVER.with_name("replica.mjs"), node, self.port(node), *peers]
        command = [sys.executable, SERVER, node, self.port(node), *peers]
        if node == "n3":
            command += ["--delay-ms", os.environ.get("DELAY_MS", "0")]
        if os.environ.get("STALE"):
            command += ["--stale"]
        return command

    def is_leader(self, node):
        return node == "n1"


class Store:
    def __init__(self, endpoint):
        self.address = endpoint.split(":")

    def read(self, key):
        return self.ask("get", key, None)

    def write(self, key, value):
        self.ask("put", key, value)

    def ask(self, name, key, value):
        with socket.create_connection(self.address) as connection:
            request = {"name": name, "key": key, "value": value, "context": send(name)}
            connection.sendall(json.dumps(request).encode() + b"\n")
            reply = json.loads(connection.makefile().readline())
        receive(reply["context"], "reply")
        return reply["value"]
