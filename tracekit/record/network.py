"""The network between servers: TCP proxies on loopback that can delay a node's traffic.

A partition is an endless delay. As on a real network, connections are not reset. They go silent,
and those that neither side has closed resume when the partition heals.

A one-way partition holds back the bytes that travel in one direction, whoever has opened the
connection. The proxy still acknowledges them, so the other direction keeps flowing.
"""

import asyncio
import threading
import time
from collections.abc import Callable, Mapping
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
Ports = tuple[int, int]
"""The caller's port and the proxy's."""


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

    `caller` is the search for who has opened it, once that matters.
    """

    link: Link
    ports: Ports
    caller: asyncio.Future[str | None] | None = None
    is_counted: bool = False


class Network:
    """The proxies, served by one thread until `close`.

    Parameters
    ----------
    list_callers: returns who has each connection that is open now: a node, or `CLIENT`.

    Attributes
    ----------
    links: what each proxy forwards, by its port.
    delayed_chunks: how often data had to wait. If a fault does not raise it, the fault had no
        effect.
    unattributed: how many connections had to wait only because their source is unknown.
    """

    def __init__(self, list_callers: Callable[[], Mapping[Ports, str]]) -> None:
        self.links: dict[int, Link] = {}
        self.delayed_chunks = 0
        self.unattributed = 0
        self._list_callers = list_callers
        self._unidentified: list[tuple[Ports, asyncio.Future[str | None]]] = []
        self._search: asyncio.Task[None] | None = None
        self._inbound_ns: dict[str, int] = {}
        self._outbound_ns: dict[str, int] = {}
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

    def delay(self, node: str, seconds: float, *, inbound_only: bool = False) -> None:
        """Sets the time added to what a node receives from the others, and to what it sends them.

        It also applies to data in flight.
        """

        async def change() -> None:
            delay_ns = round(min(seconds, ENDLESS_S) * 1e9)
            self._inbound_ns[node] = delay_ns
            self._outbound_ns[node] = 0 if inbound_only else delay_ns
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
                    self._pump(connection, reader, onward, is_response=False),
                    self._pump(connection, responses, writer, is_response=True),
                )

    async def _pump(
        self,
        connection: _Connection,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        *,
        is_response: bool,
    ) -> None:
        """Forwards one direction.

        It keeps reading while data is held, so that delays do not accumulate.
        """
        rewrite: Rewrite = bytes if is_response else connection.link.rewrite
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
                await self._wait_until_due(connection, sent, is_response)
                if not data:
                    writer.write_eof()  # The other direction may still carry a response.
                    return
                writer.write(data)
                await writer.drain()
        except OSError:
            writer.close()
        finally:
            receiving.cancel()

    async def _wait_until_due(self, connection: _Connection, sent: int, is_response: bool) -> None:
        if not any(self._inbound_ns.values()):
            return
        source = await self._identify(connection)
        target = connection.link.target
        while True:
            due = sent + self._find_delay(source, target, is_response)
            if due <= self._proxy.now():
                return
            if source is None and not self._inbound_ns.get(target) and not connection.is_counted:
                connection.is_counted = True
                self.unattributed += 1
            self.delayed_chunks += 1
            released = asyncio.Event()
            self._proxy.hold(due, released.set)
            await released.wait()

    def _find_delay(self, source: str | None, target: str, is_response: bool) -> int:
        if source in (CLIENT, target):
            return 0
        if is_response:
            of_source, of_target = self._inbound_ns, self._outbound_ns
        else:
            of_source, of_target = self._outbound_ns, self._inbound_ns
        # It may be the node that is cut off, and nothing may slip through a partition.
        if source is None:
            suspects = [delay for node, delay in of_source.items() if node != target]
            return max([of_target.get(target, 0), *suspects])
        return max(of_source.get(source, 0), of_target.get(target, 0))

    async def _identify(self, connection: _Connection) -> str | None:
        if connection.link.source is not None:
            return connection.link.source
        if connection.caller is None:
            connection.caller = self._loop.create_future()
            self._unidentified.append((connection.ports, connection.caller))
            if self._search is None or self._search.done():
                self._search = asyncio.create_task(self._search_callers())
        return await asyncio.shield(connection.caller)  # Both directions wait for it.

    async def _search_callers(self) -> None:
        """Looks up all waiting connections at once.

        A search for each would take longer than new ones need to arrive, and outlast the fault.
        """
        while waiting := self._unidentified:
            self._unidentified = []
            callers = await asyncio.to_thread(self._list_callers)
            for ports, caller in waiting:
                caller.set_result(callers.get(ports))


async def _connect(port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Retries for a second on behalf of the caller, who cannot see a refusal once the proxy has
    accepted.
    """
    for _ in range(20):
        with suppress(ConnectionRefusedError):
            return await asyncio.open_connection(LOOPBACK, port)
        await asyncio.sleep(0.05)
    raise ConnectionRefusedError
