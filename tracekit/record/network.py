"""The network between servers: TCP proxies on loopback that can delay a node's traffic.

A partition is an infinite delay. As on a real network, connections are not reset. They go silent, and those that
neither side has closed resume when the partition heals.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, replace

LOOPBACK = "127.0.0.1"
CHUNK = 1 << 16
WINDOW = 1024
"""Maximum chunks in flight in one direction of a connection before the sender has to wait."""
POLL_S = 0.005
"""Seconds between checks of whether delayed data may pass."""


@dataclass
class Link:
    """Describes connections from the node `source` to a port of the node `target`. Each connection gets a copy.

    inspect: is given each chunk from the source and returns what to forward. If all nodes must use the same address for
        the target, it identifies the caller and sets `source`.
    """

    source: str | None
    target: str
    port: int
    inspect: Callable[[Link, bytes], bytes] | None = None


class Network:
    """The proxies, served by one thread until `close`.

    Attributes
    ----------
    delays: by node, the seconds added to each direction of all its links. A change also applies to data in flight.
    """

    def __init__(self) -> None:
        self.delays: dict[str | None, float] = {}
        self._servers: list[asyncio.Server] = []
        self._loop = asyncio.new_event_loop()
        self._closing = asyncio.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def listen(self, link: Link, port: int) -> None:
        """Forwards connections to `port` over the link."""
        starting = asyncio.start_server(lambda r, w: self._serve(replace(link), r, w), LOOPBACK, port)
        self._servers.append(asyncio.run_coroutine_threadsafe(starting, self._loop).result())

    def close(self) -> None:
        """Closes all ports and connections."""
        self._loop.call_soon_threadsafe(self._closing.set)
        self._thread.join()

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._closing.wait())
            for server in self._servers:
                server.close()

    async def _serve(self, link: Link, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(OSError, asyncio.CancelledError):
            responses, onward = await _connect(link.port)
            with closing(onward):
                await asyncio.gather(self._pump(link, reader, onward, True), self._pump(link, responses, writer, False))

    async def _pump(
        self, link: Link, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, outbound: bool
    ) -> None:
        """Forwards one direction. It keeps reading while data is held, so that delays do not accumulate."""
        in_flight: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(WINDOW)

        async def receive() -> None:
            with suppress(OSError):
                while data := await reader.read(CHUNK):
                    await in_flight.put(
                        (time.monotonic(), link.inspect(link, data) if outbound and link.inspect else data)
                    )
            await in_flight.put((time.monotonic(), b""))

        receiving = asyncio.create_task(receive())
        with closing(writer), suppress(OSError):
            while True:
                sent, data = await in_flight.get()
                while time.monotonic() - sent < max(self.delays.get(link.source, 0), self.delays.get(link.target, 0)):
                    await asyncio.sleep(POLL_S)
                if not data:
                    break
                writer.write(data)
                await writer.drain()
        receiving.cancel()


async def _connect(port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Retries for a second on behalf of the caller, who cannot see a refusal once the proxy has accepted."""
    for _ in range(20):
        with suppress(ConnectionRefusedError):
            return await asyncio.open_connection(LOOPBACK, port)
        await asyncio.sleep(0.05)
    raise ConnectionRefusedError
