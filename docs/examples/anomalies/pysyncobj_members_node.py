"""Runs one PySyncObj server. While it leads, it removes the peers that it loses."""

import json
import logging
import sys
from typing import Any

from embedded import serve
from pysyncobj import SyncObj, SyncObjConf, replicated_sync


class Node(SyncObj):
    def __init__(self, address: str, peers: list[str], settings: SyncObjConf) -> None:
        super().__init__(address, peers, settings)
        self.values: dict[str, int] = {}

    def is_leader(self) -> bool:
        """Also waits for all connections, because a peer that was never seen cannot be lost."""
        return self._isLeader() and all(map(self.isNodeConnected, self.otherNodes))

    @replicated_sync(timeout=5)
    def read(self, key: str) -> int | None:
        return self.values.get(key)

    @replicated_sync(timeout=5)
    def write(self, key: str, value: int) -> None:
        self.values[key] = value


def main(port: int, bind: str, address: str, peers: list[str], max_removals: int) -> None:
    node = Node(address, peers, SyncObjConf(autoTick=False, bindAddress=bind, dynamicMembershipChange=True))
    serve(node, port)
    connected: set[Any] = set()
    removals = 0
    while True:
        node.doTick(0.01)
        previously_connected = connected
        connected = set(filter(node.isNodeConnected, node.otherNodes))
        for peer in previously_connected - connected:
            if node._isLeader() and removals < max_removals:
                node.removeNodeFromCluster(peer, callback=log_outcome)
                removals += 1


def log_outcome(result: None, error: int) -> None:
    logging.warning(f"a removal failed with error {error}" if error else "a removal was committed")


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
