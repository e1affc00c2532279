"""A process's connection to the proxy."""

import asyncio
from contextlib import suppress

from reference_impls.runtime.tcp.host import Host
from reference_impls.runtime.tcp.wire import Frame, Hello, Stop, pack, receive
from tracekit.base.proxy import LOOPBACK

CONNECT_TIMEOUT_S = 30.0
"""The timeout for establishing a local connection."""


class Link:
    """The process's end of one connection."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer

    @classmethod
    async def open(cls, port: int, name: str, secret: str) -> Link:
        """Connects and identifies the process.

        Raises
        ------
        OSError, TimeoutError: if nobody is listening or responding.
        """
        async with asyncio.timeout(CONNECT_TIMEOUT_S):
            link = cls(*await asyncio.open_connection(LOOPBACK, port))
        link.send(Hello(name, secret))
        return link

    def send(self, frame: Frame | Hello) -> None:
        """Sends a frame. It is lost if the connection is closed."""
        if not self._writer.is_closing():
            self._writer.write(pack(frame))

    async def serve(self, host: Host) -> bool:
        """Passes incoming frames to the host.

        Returns True on `Stop`, and False if the connection closes first.
        """
        while (frame := await receive(self._reader)) is not None:
            if isinstance(frame, Stop):
                return True
            host.take(frame)
        return False

    async def close(self) -> None:
        """Flushes and closes the connection, unless the other side is already gone."""
        self._writer.close()
        with suppress(ConnectionError):
            await self._writer.wait_closed()
