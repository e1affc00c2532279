"""Runs each client in a process of its own, so that it can be paused like a server.

Holding back a thread would not do: its library's heartbeats would go on renewing its leases. The
sessions stay in the recorder, so that one clock orders all operations. They send each request down
a socket, and get back the messages to record and then the outcome.
"""

import socket
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from multiprocessing import connection
from typing import Any

from tracekit.base.processes import Child
from tracekit.base.usercode import python_environment
from tracekit.errors import TracekitError
from tracekit.record.calling import Caller
from tracekit.record.clients import Message, RecordMessage, Target
from tracekit.record.signals import require_unix, uninterrupted
from tracekit.record.workloads import Outcome, Request

CLOSE_LIMIT_S = 1.0
"""How long a client gets to disconnect before its process is killed."""


class ClientProcess:
    """Stands in for the `Caller` in a child process. `connect` must survive pickling."""

    def __init__(self, connect: Callable[[Target], Any], target: Target) -> None:
        self.connected = False
        self._pipe, far_end = connection.Pipe()
        with far_end:
            self.process = Child(
                [sys.executable, "-P", "-m", __name__, str(far_end.fileno())],
                env=python_environment(),
                stdin=subprocess.DEVNULL,
                pass_fds=[far_end.fileno()],
            )
        self._pipe.send((connect, target))

    def wait_until_started(self, name: str) -> None:
        """Raises TracekitError TK505 if the process cannot load the client."""
        try:
            problem = self._pipe.recv()
        except EOFError, OSError:
            problem = "its process exited"
        if problem:
            advice = "each client loads your file again, so it must do nothing but define things"
            raise TracekitError(
                "TK505",
                "cannot start a client in its own process",
                at=name,
                found=problem,
                help=advice,
            )

    def call(self, request: Request, prefix: str, record: RecordMessage) -> Outcome:
        """Does what `Caller.call` does."""
        try:
            self._pipe.send((request, prefix))
            reply: Message | tuple[Outcome, bool] = self._pipe.recv()
            while isinstance(reply, Message):
                self._pipe.send(record(reply))
                reply = self._pipe.recv()
        except EOFError, OSError:
            self.connected = False
            return Outcome("info", error="the client's process has exited")
        outcome, self.connected = reply
        return outcome

    def close(self) -> None:
        """Lets the client disconnect and exit."""
        self._pipe.close()
        with suppress(subprocess.TimeoutExpired):
            self.process.wait(CLOSE_LIMIT_S)


@contextmanager
def start_clients(
    connect: Callable[[Target], Any], targets: Mapping[str, Target]
) -> Iterator[dict[str, ClientProcess]]:
    """Starts a process for each named client, and kills them all after the block."""
    require_unix()
    clients = {}
    try:
        for name, target in targets.items():
            with uninterrupted():
                clients[name] = ClientProcess(connect, target)
        for name, client in clients.items():
            client.wait_until_started(name)
        yield clients
    finally:
        with uninterrupted(), ExitStack() as stack:
            for client in clients.values():
                stack.callback(client.process.stop)


def _serve(pipe: connection.Connection) -> None:
    try:
        connect, target = pipe.recv()
    except TracekitError as error:
        pipe.send(error.found or error.summary)
        return
    pipe.send("")
    socket.setdefaulttimeout(target.timeout)
    caller = Caller(partial(connect, target), target.endpoint)

    def record(message: Message) -> str:
        pipe.send(message)
        return str(pipe.recv())

    with suppress(EOFError, OSError):
        while True:
            request, prefix = pipe.recv()
            outcome = caller.call(request, prefix, record)
            pipe.send((outcome, caller.connected))
    caller.close()


if __name__ == "__main__":
    _serve(connection.Connection(int(sys.argv[1])))
