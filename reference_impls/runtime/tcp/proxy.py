"""The proxy that all messages pass through.

The network model decides whether, when and how often each arrives.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from itertools import count
from secrets import compare_digest

from reference_impls.runtime.network import Network
from reference_impls.runtime.tcp.link import CONNECT_TIMEOUT_S
from reference_impls.runtime.tcp.wire import (
    Envelope,
    Frame,
    InvalidFrame,
    Notification,
    Ping,
    Pong,
    pack,
    receive,
    receive_hello,
)
from tracekit.base.proxy import DelayingProxy


class Connection:
    """The proxy's end of one connection. `pings` holds the pings that await a pong."""

    def __init__(self, name: str, writer: asyncio.StreamWriter) -> None:
        self.name = name
        self.pings: dict[int, asyncio.Future[None]] = {}
        self._writer = writer

    def send(self, frame: Frame) -> None:
        """Sends a frame. It is lost if the connection is closed."""
        if not self._writer.is_closing():
            self._writer.write(pack(frame))

    def close(self) -> None:
        """Closes the connection. Frames that were already sent still arrive."""
        self._writer.close()
        for pong in self.pings.values():
            if not pong.done():
                pong.set_result(None)


class Proxy(DelayingProxy):
    """Accepts the processes of one run, and forwards their messages.

    Parameters
    ----------
    now: gives the true time since the run began, in ns.
    secret: what a process must present to be accepted.

    Attributes
    ----------
    connections: the latest connection of each process, by name.
    passed: how many messages the proxy has received.
    on_hello: called when a process has connected.
    on_notification: called with each notification from a process.
    on_error: called with any error from those callbacks, or from what a process has sent.
    """

    def __init__(self, network: Network, now: Callable[[], int], secret: str) -> None:
        super().__init__(now)
        self.network = network
        self.secret = secret
        self.connections: dict[str, Connection] = {}
        self.passed = 0
        self.on_hello: Callable[[str], None] = lambda name: None
        self.on_notification: Callable[[str, Notification], None] = lambda name, notification: None
        self.on_error: Callable[[Exception], None] = lambda error: None
        self._numbers = count(1)

    async def listen(self) -> int:
        """Starts listening, and returns the port that the system chose."""
        return await self.accept(self._serve)

    def send(self, name: str, frame: Frame) -> None:
        """Sends a frame to a process immediately. It is lost if the process is not connected."""
        if name in self.connections:
            self.connections[name].send(frame)

    def drop(self, name: str) -> None:
        """Closes a process's connection."""
        if name in self.connections:
            self.connections.pop(name).close()

    async def drain(self) -> None:
        """Waits until every process has handled everything sent to it so far, or has
        disconnected.
        """
        waiting = []
        for connection in self.connections.values():
            number = next(self._numbers)
            pong = connection.pings[number] = asyncio.get_running_loop().create_future()
            connection.send(Ping(number))
            waiting.append(pong)
        await asyncio.gather(*waiting)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serves one connection from its hello to its end.

        Peers that do not belong to the run get no response.
        """
        connection = None
        try:
            name = await self._authenticate(reader)
            if name is None:
                return
            connection = self.connections[name] = Connection(name, writer)
            self.on_hello(name)
            while (frame := await receive(reader)) is not None:
                self._handle(connection, frame)
        except Exception as error:
            self.on_error(error)
        finally:
            if connection is not None and self.connections.get(connection.name) is connection:
                del self.connections[connection.name]
            if connection is not None:
                connection.close()

    async def _authenticate(self, reader: asyncio.StreamReader) -> str | None:
        """The name of the process that has connected, or None if it is not part of the run."""
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                hello = await receive_hello(reader)
        except InvalidFrame, TimeoutError:
            return None
        known = hello is not None and compare_digest(hello.secret.encode(), self.secret.encode())
        return hello.name if hello is not None and known else None

    def _handle(self, connection: Connection, frame: Frame) -> None:
        match frame:
            case Envelope():
                self._route(frame._replace(sender=connection.name))
            case Notification():
                self.on_notification(connection.name, frame)
            case Pong() if frame.number in connection.pings:
                connection.pings.pop(frame.number).set_result(None)

    def _route(self, envelope: Envelope) -> None:
        self.passed += 1
        for arrival in self.network.arrivals(envelope.sender, envelope.to, self.now()):
            self.hold(arrival, partial(self._deliver, envelope))

    def _deliver(self, envelope: Envelope) -> None:
        """Forwards a message, unless its link has been cut in the meantime."""
        if (envelope.sender, envelope.to) not in self.network.blocked:
            self.send(envelope.to, envelope)
