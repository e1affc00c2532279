"""A user's file for `gossip_server`, written as the guide says."""

import sys

from tests.record import gossip_server
from tests.record.toy_server import ask
from tracekit.record.cluster import Cluster


class Servers(Cluster):
    def command(self, node):
        peers = [self.proxy(other, "client", source=node) for other in self.others(node)]
        program = [sys.executable, "-IS", gossip_server.__file__]
        return [*program, self.address(node), *peers]


class Store:
    def __init__(self, endpoint):
        self.endpoint = endpoint

    def write(self, key, value):
        ask(self.endpoint, "write", key, value)

    def read(self, key):
        return ask(self.endpoint, "read", key)
