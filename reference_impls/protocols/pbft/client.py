"""The client's side of 4.1.

It accepts a result from f + 1 replicas, because at least one of them is correct.
"""

from collections.abc import Sequence
from typing import Any

from reference_impls.protocols.pbft.messages import Reply
from reference_impls.runtime.effects import Effect, Send, SetTimer
from reference_impls.workloads.kv import RETRY, KvClient
from reference_impls.workloads.kv_store import Command


class PbftClient(KvClient):
    """One client process.

    Attributes
    ----------
    replies: each replica's latest reply to the pending request.
    view: the view of the last accepted result. Its primary is asked first.
    """

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.replies: dict[str, Reply] = {}
        self.view = 0
        self.asked = 0

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Waits for f + 1 replies with the same result from different replicas (4.1)."""
        command = self.command
        if command is None or message.number != command.number:
            return []
        self.replies[sender] = message
        same = [
            r
            for r in self.replies.values()
            if (r.status, r.value) == (message.status, message.value)
        ]
        if len(same) <= (len(self.servers) - 1) // 3:
            return []
        self.view = min(reply.view for reply in same)
        self.replies = {}
        return self._complete(command, message.status, message.value)

    def _ask(self, command: Command) -> Sequence[Effect]:
        """Sends a request to the primary first, and to all replicas after a timeout (4.1)."""
        again = self.asked == command.number
        self.asked = command.number
        to = self.servers if again else [self.servers[self.view % len(self.servers)]]
        return [*(Send(server, self.request(command)) for server in to), SetTimer("retry", RETRY)]
