"""The proxy that all messages pass through. The network model decides whether, when and how often each arrives."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from heapq import heappop, heappush
from itertools import count
from secrets import compare_digest

from reference_impls.runtime.network import Network
from reference_impls.runtime.tcp.link import CONNECT_TIMEOUT_S, LOOPBACK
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


class Proxy:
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
        self.network = network
        self.now = now
        self.secret = secret
        self.connections: dict[str, Connection] = {}
        self.passed = 0
        self.on_hello: Callable[[str], None] = lambda name: None
        self.on_notification: Callable[[str, Notification], None] = lambda name, notification: None
        self.on_error: Callable[[Exception], None] = lambda error: None
        self._heap: list[tuple[int, int, Envelope]] = []
        self._pushed = count()
        self._numbers = count(1)
        self._timer: asyncio.TimerHandle | None = None
        self._server: asyncio.Server | None = None
        self._open: dict[asyncio.Task[None], asyncio.StreamWriter] = {}

    async def listen(self) -> int:
        """Starts listening, and returns the port that the system chose."""
        self._server = await asyncio.start_server(self._serve, LOOPBACK, 0)
        port: int = self._server.sockets[0].getsockname()[1]
        return port

    async def close(self) -> None:
        """Stops listening and closes every connection."""
        if self._server is not None:
            self._server.close()
        if self._timer is not None:
            self._timer.cancel()
        self._heap.clear()
        for writer in self._open.values():
            writer.transport.abort()
        await asyncio.gather(*self._open, return_exceptions=True)

    def send(self, name: str, frame: Frame) -> None:
        """Sends a frame to a process immediately. It is lost if the process is not connected."""
        if name in self.connections:
            self.connections[name].send(frame)

    def drop(self, name: str) -> None:
        """Closes a process's connection."""
        if name in self.connections:
            self.connections.pop(name).close()

    def last_arrival(self) -> int:
        """When the last message that the proxy holds is due, or the current time if there is none."""
        return max((due for due, *_ in self._heap), default=self.now())

    async def drain(self) -> None:
        """Waits until every process has handled everything sent to it so far, or has disconnected."""
        waiting = []
        for connection in self.connections.values():
            number = next(self._numbers)
            pong = connection.pings[number] = asyncio.get_running_loop().create_future()
            connection.send(Ping(number))
            waiting.append(pong)
        await asyncio.gather(*waiting)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serves one connection from its hello to its end. Peers that do not belong to the run get no response."""
        task = asyncio.current_task()
        assert task is not None, "a server's connections are tasks"
        self._open[task] = writer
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
            writer.close()
            del self._open[task]

    async def _authenticate(self, reader: asyncio.StreamReader) -> str | None:
        """The name of the process that has connected, or None if it is not part of the run."""
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                hello = await receive_hello(reader)
        except (InvalidFrame, TimeoutError):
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
            # Messages that are due at the same time arrive in the order sent.
            heappush(self._heap, (arrival, next(self._pushed), envelope))
        self._arm()

    def _arm(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._heap:
            wait = max(0, self._heap[0][0] - self.now()) / 1e9
            self._timer = asyncio.get_running_loop().call_later(wait, self._deliver)

    def _deliver(self) -> None:
        """Forwards the messages that are due, unless their link has been cut in the meantime."""
        now = self.now()
        while self._heap and self._heap[0][0] <= now:
            envelope = heappop(self._heap)[2]
            if (envelope.sender, envelope.to) not in self.network.blocked:
                self.send(envelope.to, envelope)
        self._arm()
