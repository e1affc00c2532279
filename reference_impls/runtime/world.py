"""The interfaces that faults act on (`World`) and that a workload acts on (`Stage`).

Both the simulator and the TCP runtime implement them, so the same fault schedules and clients run
in either.
"""

from collections.abc import Callable, Mapping, Sequence
from random import Random
from typing import Any, Protocol

from reference_impls.runtime.effects import Effect
from reference_impls.runtime.network import Network
from reference_impls.runtime.pace import Pace
from reference_impls.runtime.process import Process
from tracekit.protocols import Simulation

ChooseCrash = Callable[[Sequence[Effect]], int | None]
"""Returns how many of a step's effects precede a crash, or None if there is no crash."""


class World(Protocol):
    """What faults act on. Processes are identified by name.

    Attributes
    ----------
    nodes: the processes that run the protocol.
    at_risk: the processes that faults may hit: the nodes, and any clients whose failures the
        protocol must tolerate.
    network: decides delays and losses.
    """

    nodes: Sequence[str]
    at_risk: Sequence[str]
    network: Network

    def later(self, delay_ns: int, action: Callable[[], None]) -> None:
        """Calls `action` after `delay_ns` of true time."""

    def is_up(self, name: str) -> bool:
        """Whether the process is running."""

    def crash(self, name: str, keep: bool = True) -> None:
        """Crashes the process. Its stable state survives only with `keep`."""

    def crash_in_steps(self, name: str, choose: ChooseCrash | None) -> None:
        """Lets `choose` crash the process within each further step. None ends that."""

    def restart(self, name: str) -> None:
        """Restarts a crashed process."""

    def pause(self, name: str, for_ns: int) -> None:
        """Suspends the process for a while.

        Messages and timers that fall due meanwhile wait for it.
        """

    def slow(self, name: str, service_ns: int) -> None:
        """Makes every further step of the process take `service_ns`. 0 restores full speed."""

    def clock(self, name: str, rate: float | None, by_ns: int) -> None:
        """Changes a process's clock rate, unless `rate` is None, and steps the clock by `by_ns`."""

    def note(self, name: str, fields: Mapping[str, Any]) -> None:
        """Records a fault event."""

    def on_event(self, name: str, action: Callable[[str], None]) -> None:
        """Calls `action` with the process, after each event of this name."""


class Stage(Protocol):
    """What a workload acts on.

    Attributes
    ----------
    simulation: the requested run.
    nodes: the processes that run the protocol.
    pace: the settings of a short run, as a search makes them. None for an ordinary run.
    """

    simulation: Simulation
    nodes: Sequence[str]
    pace: Pace | None

    def random(self, purpose: str) -> Random:
        """An independent random generator per purpose, so an extra draw in one affects no other."""

    def start(self, name: str, make: Callable[[], Process], at_risk: bool = False) -> None:
        """Starts a process in addition to the nodes. Faults hit it only if it is `at_risk`."""

    def later(self, delay_ns: int, action: Callable[[], None]) -> None:
        """Calls `action` after `delay_ns` of true time."""

    def on_event(self, name: str, action: Callable[[str], None]) -> None:
        """Calls `action` with the process, after each event of this name."""

    def progress(self, done: int, total: int) -> None:
        """Reports the run's progress."""

    def heal(self, then: Callable[[], None]) -> None:
        """Stops all faults, repairs whatever is partitioned, slow or down, and calls `then`.

        That waits until the faults that the user asked for have struck.
        """

    def settle(self, after_ns: int, action: Callable[[], None]) -> None:
        """Calls `action` `after_ns` after every message in flight has arrived."""

    def end(self, after_ns: int) -> None:
        """Ends the run `after_ns` from now."""

    def rest(self) -> None:
        """Ends the run once no message is in flight and no process sends any more."""


class Workload(Protocol):
    """Drives the nodes with clients, from the first request to a quiet end.

    Each run gets a new one.
    """

    def begin(self, stage: Stage) -> None:
        """Starts the clients. The nodes are already running."""

    def completed(self, operations: int) -> None:
        """Called with the number of client operations that have completed so far."""

    def ended(self, name: str) -> None:
        """Called when a process that the workload started has finished."""


class WithoutClients:
    """The base of a workload whose nodes are their own clients."""

    def completed(self, operations: int) -> None:
        """There are no clients."""

    def ended(self, name: str) -> None:
        """No process finishes by itself."""
