"""The gossip store and its client, for `tracekit record`. The variable BUG plants a bug.

As a script, it runs three replicas under a random load, leaves them idle, and prints their logs.
"""

import json
import os
import random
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


if __name__ == "__main__":
    random.seed(1)
    keys = ["date", "fig", "kiwi", "lime", "pear", "plum"]
    with Replicas(3) as cluster:
        stores = [Store(cluster.address(node)) for node in cluster.nodes]
        for number in range(1, 3000):
            value = number if random.random() < 0.02 else None
            random.choice(stores).call(random.choice(keys), value)
            time.sleep(0.001)
        for key in keys:
            for number, store in enumerate(stores):  # These writes are concurrent.
                store.write(key, 3000 + number)
        time.sleep(3)
        lines = [line for node in cluster.nodes for line in cluster.log(node).read_text().splitlines(True)]
    sys.stdout.writelines(sorted(lines))
