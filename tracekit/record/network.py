"""The network between servers: TCP proxies on loopback that can delay a node's traffic.

A partition is an endless delay. As on a real network, connections are not reset. They go silent,
and those that neither side has closed resume when the partition heals.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass
from functools import partial

from tracekit.base.proxy import LOOPBACK, DelayingProxy

CHUNK = 1 << 16
WINDOW = 1024
"""Maximum chunks in flight in one direction of a connection before the sender has to wait."""
ENDLESS_S = 1e9
CLIENT = ""
"""The source of a connection that a client has opened. No delay applies to it."""

Rewrite = Callable[[bytes], bytes]


@dataclass(frozen=True)
class Link:
    """Describes connections from the node `source`, or else anyone, to a port of the node `target`.

    rewrite: is given each chunk from the source, and returns what to forward.
    """

    source: str | None
    target: str
    port: int
    rewrite: Rewrite = bytes


@dataclass
class _Connection:
    """One connection through the proxy.

    `ports` are the caller's port and the proxy's. `caller` is the search for who has opened it,
    once that matters.
    """

    link: Link
    ports: tuple[int, int]
    caller: asyncio.Task[str | None] | None = None


class Network:
    """The proxies, served by one thread until `close`.

    Parameters
    ----------
    find_caller: is given the caller's port and the proxy's. It returns a node, `CLIENT`, or None if
        it cannot tell.

    Attributes
    ----------
    links: what each proxy forwards, by its port.
    delayed_chunks: how often data had to wait. If a fault does not raise it, the fault had no
        effect.
    """

    def __init__(self, find_caller: Callable[[int, int], str | None]) -> None:
        self.links: dict[int, Link] = {}
        self.delayed_chunks = 0
        self._find_caller = find_caller
        self._delays_ns: dict[str, int] = {}
        self._proxy = DelayingProxy(time.monotonic_ns)
        self._loop = asyncio.new_event_loop()
        self._closing = asyncio.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def listen(self, link: Link, port: int) -> None:
        """Forwards connections to `port` over the link, unless it does so already."""
        if port not in self.links:
            self.links[port] = link
            starting = self._proxy.accept(partial(self._serve, link, port), port)
            asyncio.run_coroutine_threadsafe(starting, self._loop).result()

    def delay(self, node: str, seconds: float) -> None:
        """Sets the time added to each direction of all links of a node.

        It also applies to data in flight.
        """

        async def change() -> None:
            self._delays_ns[node] = round(min(seconds, ENDLESS_S) * 1e9)
            # Each waiting chunk works out its time again.
            self._proxy.deliver_until(self._proxy.last_arrival())

        asyncio.run_coroutine_threadsafe(change(), self._loop).result()

    def close(self) -> None:
        """Closes all ports and connections."""
        self._loop.call_soon_threadsafe(self._closing.set)
        self._thread.join()

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._closing.wait())
            runner.run(self._proxy.close())

    async def _serve(
        self, link: Link, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        _, caller_port = writer.get_extra_info("peername")
        connection = _Connection(link, (caller_port, port))
        with suppress(OSError):
            responses, onward = await _connect(link.port)
            with closing(onward):
                await asyncio.gather(
                    self._pump(connection, reader, onward, link.rewrite),
                    self._pump(connection, responses, writer, bytes),
                )

    async def _pump(
        self,
        connection: _Connection,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        rewrite: Rewrite,
    ) -> None:
        """Forwards one direction.

        It keeps reading while data is held, so that delays do not accumulate.
        """
        in_flight: asyncio.Queue[tuple[int, bytes]] = asyncio.Queue(WINDOW)

        async def receive() -> None:
            with suppress(OSError):
                while data := await reader.read(CHUNK):
                    await in_flight.put((self._proxy.now(), rewrite(data)))
            await in_flight.put((self._proxy.now(), b""))

        receiving = asyncio.create_task(receive())
        try:
            while True:
                sent, data = await in_flight.get()
                await self._wait_until_due(connection, sent)
                if not data:
                    writer.write_eof()  # The other direction may still carry a response.
                    return
                writer.write(data)
                await writer.drain()
        except OSError:
            writer.close()
        finally:
            receiving.cancel()

    async def _wait_until_due(self, connection: _Connection, sent: int) -> None:
        if not any(self._delays_ns.values()):
            return
        source = await self._identify(connection)
        while True:
            due = sent + self._delay_between(source, connection.link.target)
            if due <= self._proxy.now():
                return
            self.delayed_chunks += 1
            released = asyncio.Event()
            self._proxy.hold(due, released.set)
            await released.wait()

    async def _identify(self, connection: _Connection) -> str | None:
        if connection.link.source is not None:
            return connection.link.source
        if connection.caller is None:
            connection.caller = asyncio.create_task(
                asyncio.to_thread(self._find_caller, *connection.ports)
            )
        return await connection.caller

    def _delay_between(self, source: str | None, target: str) -> int:
        if source in (CLIENT, target):
            return 0
        # It may be the node that is cut off, and nothing may slip through a partition.
        if source is None:
            return max(self._delays_ns.values())
        return max(self._delays_ns.get(source, 0), self._delays_ns.get(target, 0))


async def _connect(port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Retries for a second on behalf of the caller, who cannot see a refusal once the proxy has
    accepted.
    """
    for _ in range(20):
        with suppress(ConnectionRefusedError):
            return await asyncio.open_connection(LOOPBACK, port)
        await asyncio.sleep(0.05)
    raise ConnectionRefusedError
