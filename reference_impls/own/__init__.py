"""Runs a protocol of your own in the simulator. Subclass one of these classes:

    class Echo(Node):
        claims = "channel.delivery"

        def on_start(self):
            self.send(self.others[0], Ping())

        def on_message(self, sender, message):
            self.record("pinged", by=sender)

``tracekit simulate echo.py`` then runs it under faults; see ``docs/learn/own-protocol.md``.
"""

from reference_impls.own.bank import Bank
from reference_impls.own.changed import ChandyLamport, Raft
from reference_impls.own.node import Node, Request

__all__ = ["Bank", "ChandyLamport", "Node", "Raft", "Request"]
