"""The core of a proxy that injects network faults.

It listens on loopback, and holds deliveries until they are due.

A subclass decides what a delivery is. ``simulate`` forwards whole messages, which it may drop or
duplicate. ``record`` forwards the bytes of unknown protocols, which it can only delay.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from functools import partial
from heapq import heappop, heappush
from itertools import count

LOOPBACK = "127.0.0.1"

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


class DelayingProxy:
    """Call its methods in the thread of the event loop. `now` gives the time in ns."""

    def __init__(self, now: Callable[[], int]) -> None:
        self.now = now
        self._held: list[tuple[int, int, Callable[[], None]]] = []
        self._arrivals = count()
        self._timer: asyncio.TimerHandle | None = None
        self._servers: list[asyncio.Server] = []
        self._open: dict[asyncio.Task[None], asyncio.StreamWriter] = {}

    async def accept(self, handler: Handler, port: int = 0) -> int:
        """Starts to pass each connection to the handler.

        Returns the port, which the system chooses by default.
        """
        server = await asyncio.start_server(partial(self._track, handler), LOOPBACK, port)
        self._servers.append(server)
        return int(server.sockets[0].getsockname()[1])

    async def close(self) -> None:
        """Stops listening, drops what is held, and closes every connection."""
        for server in self._servers:
            server.close()
        self._held.clear()
        self._set_timer()
        for task, writer in self._open.items():
            writer.transport.abort()
            task.cancel()
        await asyncio.gather(*self._open, return_exceptions=True)

    def hold(self, due: int, deliver: Callable[[], None]) -> None:
        """Calls `deliver` at the given time.

        Deliveries that are due at the same time keep their order.
        """
        heappush(self._held, (due, next(self._arrivals), deliver))
        self._set_timer()

    def last_arrival(self) -> int:
        """Returns when the last delivery is due, or the current time if there is none."""
        return max((due for due, *_ in self._held), default=self.now())

    def deliver_until(self, time: int) -> None:
        """Makes the deliveries that are due by this time."""
        while self._held and self._held[0][0] <= time:
            *_, deliver = heappop(self._held)
            deliver()
        self._set_timer()

    def _set_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if self._held:
            wait_s = max(0, self._held[0][0] - self.now()) / 1e9
            self._timer = asyncio.get_running_loop().call_later(
                wait_s, lambda: self.deliver_until(self.now())
            )

    async def _track(
        self, handler: Handler, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        task = asyncio.current_task()
        assert task is not None, "a server's connections are tasks"
        self._open[task] = writer
        try:
            # asyncio would log a canceled handler.
            with closing(writer), suppress(asyncio.CancelledError):
                await handler(reader, writer)
        finally:
            del self._open[task]
