"""Client processes. They run inside the parent, each with its own connection and recorder."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from reference_impls.runtime.process import Process, Stable
from reference_impls.runtime.tcp.host import Host
from reference_impls.runtime.tcp.link import Link
from reference_impls.runtime.tcp.node import log_of
from tracekit.trace.recorder import Recorder


class Memory:
    """In-memory stable storage, for a process whose crashes are only simulated."""

    def __init__(self) -> None:
        self.stable = Stable()

    def write(self, cells: Mapping[str, Any], log_from: int, entries: Sequence[Any]) -> None:
        """Applies a `Persist`."""
        self.stable.write(cells, log_from, entries)

    def force(self) -> None:
        """Does nothing, because there is no disk."""


class Client:
    """A client across all its incarnations. A crash loses its state, its timers and its connection.

    Attributes
    ----------
    up: whether it is running or about to start.
    done: whether it has finished.
    """

    def __init__(
        self,
        name: str,
        folder: Path,
        domain: str,
        make: Callable[[], Process],
        clock: Callable[[], int],
        connect: Callable[[str], Awaitable[Link]],
    ) -> None:
        self.name = name
        self.domain = domain
        self.up = False
        self.done = False
        self._make = make
        self._clock = clock
        self._connect = connect
        self._recorder = Recorder(log_of(folder, name), name, time_ns=clock)
        self._memory = Memory()
        self._host: Host | None = None
        self._incarnations = 0

    def restart(self) -> None:
        """Marks it to be started by `supervise`, unless it has finished."""
        self.up = not self.done

    async def supervise(self) -> None:
        """Runs a new incarnation until its connection ends, if one is due."""
        if not self.up or self._host is not None:
            return
        self._incarnations += 1
        link = await self._connect(self.name)
        host = self._host = Host(
            self._make(),
            self._recorder,
            self._memory,
            link.send,
            self._clock,
            again=self._incarnations > 1,
        )
        try:
            await link.serve(host)
        finally:
            host.stop()
            await link.close()

    def crash(self, keep: bool) -> None:
        """Crashes it.

        Without `keep`, its stable state is lost too. The caller closes its connection.
        """
        self.up = False
        if self._host is not None:
            self._host.stop()
            self._host = None
        if not keep:
            self._memory = Memory()
        self._recorder.crash(f"{self.domain}.crash")

    def pause(self, for_ns: int) -> None:
        """Suspends it for a while."""
        if self._host is not None:
            self._host.suspend(for_ns)

    def close(self) -> None:
        """Marks it as finished, and its log as complete."""
        self.up = False
        self.done = True
        if self._host is not None:
            self._host.stop()
        self._recorder.close()
