"""The gossip store and its client, for `tracekit record`. The variable BUG plants a bug.

As a script, it runs three replicas with a few clients, leaves them idle, and prints their logs.
"""

import json
import os
import socket
import sys
import time
from pathlib import Path

from tracekit.record.cluster import Cluster

REPLICA = Path(__file__).resolve().with_name("replica.py")


class Replicas(Cluster):
    def command(self, node):
        ports = [self.port(node), self.port(node, "peer")]
        peers = [self.proxy(other, source=node) for other in self.others(node)]
        return [sys.executable, REPLICA, node, *ports, *peers, "--bug", os.environ.get("BUG", "")]


class Store:
    def __init__(self, endpoint):
        host, port = endpoint.split(":")
        self.stream = socket.create_connection((host, int(port))).makefile("rw")

    def read(self, key):
        return self.call(key, None)

    def write(self, key, value):
        self.call(key, value)

    def call(self, key, value):
        self.stream.write(json.dumps([key, value]) + "\n")
        self.stream.flush()
        return json.loads(self.stream.readline())


def wait_until_visible(store, key, value):
    while store.read(key) != value:
        time.sleep(0.01)


if __name__ == "__main__":
    with Replicas(3) as cluster:
        n1, n2, n3 = stores = [Store(cluster.address(node)) for node in cluster.nodes]
        for number in range(1, 21):  # n2 sees the answer, and then looks for the question.
            n3.write("question", number)
            wait_until_visible(n1, "question", number)
            n1.write("answer", number)
            wait_until_visible(n2, "answer", number)
            n2.read("question")
        for key in ("fig", "kiwi", "lime", "pear", "plum"):
            for number, store in enumerate(stores, 1):  # These writes are concurrent.
                store.write(key, number)
        time.sleep(3)
        lines = [line for node in cluster.nodes for line in cluster.log(node).read_text().splitlines(True)]
    sys.stdout.writelines(sorted(lines))
