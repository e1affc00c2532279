"""A PySyncObj server that reports each step, for the examples that check its Raft state."""

from typing import Any

from embedded import serve
from pysyncobj import SyncObj, SyncObjConf, replicated_sync

ROLES = ("follower", "candidate", "leader")


class ObservedNode(SyncObj):
    """The library has no hooks for its state or its messages, so this uses its private attributes.

    Snapshots include every attribute that is first set after `SyncObj.__init__`.
    """

    def __init__(self, name: str, members: dict[str, str], **settings: Any) -> None:
        peers = [address for member, address in members.items() if member != name]
        # Without bindAddress, the library listens on all interfaces.
        super().__init__(members[name], peers, SyncObjConf(autoTick=False, bindAddress=members[name], **settings))
        self.values: dict[str, int] = {}
        transport = self._SyncObj__transport
        transport.setOnMessageReceivedCallback(self.receive)
        transport.send = self.send

    def record(self) -> None:
        """Records the current state."""
        raise NotImplementedError

    def run(self, port: int) -> None:
        serve(self, port)
        while True:
            self.tick()

    def tick(self) -> None:
        self.record()
        self.doTick(0.01)

    def send(self, peer: Any, message: Any) -> Any:
        self.record()
        transport = self._SyncObj__transport
        return type(transport).send(transport, peer, message)

    def receive(self, peer: Any, message: Any) -> None:
        self.record()  # The same tick may have committed entries.
        self._SyncObj__onMessageReceived(peer, message)
        self.record()

    def is_leader(self) -> bool:
        return bool(self._isLeader())

    @replicated_sync(timeout=5)
    def read(self, key: str) -> int | None:
        return self.values.get(key)

    @replicated_sync(timeout=5)
    def write(self, key: str, value: int, padding: str = "") -> None:
        self.values[key] = value
