"""A user's file for `toy_server`. n1 keeps the data on its disk, and the other nodes forward
requests to it.
"""

import sys

from tests.record import toy_server
from tracekit.record.cluster import Cluster


class Servers(Cluster):
    def command(self, node):
        primary = [] if node == "n1" else [self.proxy("n1", "client")]
        return [sys.executable, "-IS", toy_server.__file__, self.address(node), *primary]

    def is_leader(self, node):
        return node == "n1"


class Store:
    def __init__(self, endpoint):
        self.endpoint = endpoint

    def append(self, key, value):
        toy_server.ask(self.endpoint, key, value)

    def read_list(self, key):
        return toy_server.ask(self.endpoint, key)
