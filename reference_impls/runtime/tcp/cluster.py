"""A run of real processes.

It is the `World` that faults act on and the `Stage` that the workload uses.
"""

import asyncio
import os
import secrets
import time
from collections.abc import Callable, Coroutine, Mapping, Sequence
from pathlib import Path
from random import Random
from typing import Any

from reference_impls.runtime.faults import Nemesis
from reference_impls.runtime.network import NETWORKS, SECOND
from reference_impls.runtime.plan import Plan
from reference_impls.runtime.process import Process
from reference_impls.runtime.tcp.clients import Client
from reference_impls.runtime.tcp.link import Link
from reference_impls.runtime.tcp.node import Job, clock, log_of
from reference_impls.runtime.tcp.processes import NodeProcess
from reference_impls.runtime.tcp.proxy import Proxy
from reference_impls.runtime.tcp.wire import Notification, Slow, Start, Stop, Watch
from reference_impls.runtime.world import ChooseCrash
from tracekit.trace.recorder import Recorder
from tracekit.trace.schema import NEMESIS

POLL_S = 0.05
"""The interval between health checks of the processes, and between the steps of a quiet period."""


class ProcessCluster:
    """One run of real processes.

    It is the `World` of its nemesis and the `Stage` of its workload; see `world.py`.

    Parameters
    ----------
    folder: where the processes write their logs.
    """

    def __init__(self, plan: Plan, folder: Path) -> None:
        self.plan = plan
        self.folder = folder
        self.simulation = plan.simulation
        self.nodes: Sequence[str] = plan.nodes
        self.at_risk: Sequence[str] = plan.nodes
        self.pace = plan.schedule.pace
        self.network = NETWORKS[plan.simulation.network](plan.random("network"))
        self.network.fifo = plan.fifo
        self.workload = plan.make_workload()
        self.nemesis = Nemesis(self, plan.random("faults"), pace=plan.fault_pace)
        self.processes = {
            name: NodeProcess(name, folder, plan.design.domain, self._jobs(name))
            for name in plan.nodes
        }
        self.clients: dict[str, Client] = {}
        self._epoch_ns = time.time_ns() - time.monotonic_ns()
        self._time_ns = clock(self._epoch_ns)
        self._began = time.monotonic_ns()
        self._faults = Recorder(log_of(folder, NEMESIS), NEMESIS, time_ns=self._time_ns)
        self._secret = secrets.token_hex(16)
        self._proxy = Proxy(self.network, self._now, self._secret)
        self._proxy.on_hello = self._connected
        self._proxy.on_notification = self._on_notification
        self._proxy.on_error = self._fail
        self._port = 0
        self._running = False
        self._completed = 0
        self._slow: dict[str, int] = {}
        self._actions: dict[str, Callable[[str], None]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._all_connected = asyncio.Event()

    @property
    def logs(self) -> Sequence[Path]:
        """The logs of all processes, in the order in which the processes were added."""
        return [log_of(self.folder, name) for name in (*self.nodes, *self.clients, NEMESIS)]

    async def run(self) -> None:
        """Runs from start to finish. However it ends, nothing is left running or listening.

        Raises
        ------
        TracekitError: TK406 if the schedule names a process that does not exist; TK409 if a node
            fails.
        """
        self._over: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        asyncio.get_running_loop().set_exception_handler(self._timer_failed)
        try:
            self._port = await self._proxy.listen()
            for process in self.processes.values():
                process.restart()
                self._spawn(process.supervise())
            self._spawn(self._watch())
            self._spawn(self._begin())
            await self._over
            await self._end()
        finally:
            for process in self.processes.values():
                process.close()
            for task in list(self._tasks):
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)
            await self._proxy.close()
            for client in self.clients.values():
                client.close()
            self._faults.close()

    def describe_progress(self) -> str:
        """Describes the progress so far."""
        return f"{self._completed} of {self.simulation.operations} operations"

    # The phases of a run

    async def _begin(self) -> None:
        """Waits until all nodes have connected.

        Then starts the faults and the clients, and finally the nodes.
        """
        await self._all_connected.wait()
        self._began = time.monotonic_ns()
        self.plan.begin_faults(self.nemesis)
        self.workload.begin(self)
        self.plan.schedule.check(self.at_risk)
        self._running = True
        for name in self.nodes:
            self._start(name)

    async def _end(self) -> None:
        """Makes every process close its log."""
        for process in self.processes.values():
            process.resume()
        for name in [*self._proxy.connections]:
            self._proxy.send(name, Stop())
        for process in self.processes.values():
            await process.wait_stopped()

    async def _watch(self) -> None:
        """Aborts the run if a node fails."""
        while True:
            for process in self.processes.values():
                process.check()
            await asyncio.sleep(POLL_S)

    def _start(self, name: str) -> None:
        """Sends a connected process its configuration, and lets it start."""
        for event in self._actions:
            self._proxy.send(name, Watch(event))
        if name in self._slow:
            self._proxy.send(name, Slow(self._slow[name]))
        self._proxy.send(name, Start())

    def _connected(self, name: str) -> None:
        if self._running:
            self._start(name)
        elif all(node in self._proxy.connections for node in self.nodes):
            self._all_connected.set()

    def _on_notification(self, name: str, notification: Notification) -> None:
        """Handles a process's notification to the parent."""
        if notification.what == "event":
            self._on_watched_event(name, notification.name)
        elif notification.what == "completed":
            self._completed += 1
            self.workload.completed(self._completed)
        elif name in self.clients:
            self.clients[name].close()
            self._proxy.drop(name)
            self.workload.ended(name)

    def _on_watched_event(self, name: str, event: str) -> None:
        if event in self._actions:
            self._actions[event](name)

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs a task in the background. An error in it ends the run."""
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._finished)

    def _finished(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        error = None if task.cancelled() else task.exception()
        if isinstance(error, Exception):
            self._fail(error)

    def _timer_failed(self, loop: asyncio.AbstractEventLoop, context: Mapping[str, Any]) -> None:
        error = context.get("exception")
        if isinstance(error, Exception):
            self._fail(error)

    def _fail(self, error: Exception) -> None:
        """Ends the run with an error. Only the first error is reported."""
        if not self._over.done():
            self._over.set_exception(error)

    def _now(self) -> int:
        return time.monotonic_ns() - self._began

    def _jobs(self, name: str) -> Callable[[int], Job]:
        """Returns a function that builds the job for each incarnation of a node."""
        index = self.plan.nodes.index(name)
        return lambda incarnation: Job(
            simulation=self.simulation,
            protocol=self.plan.design.name,
            index=index,
            incarnation=incarnation,
            folder=str(self.folder),
            port=self._port,
            secret=self._secret,
            epoch_ns=self._epoch_ns,
            parent=os.getpid(),
        )

    async def _after_quiet_period(self, for_ns: int, action: Callable[[], None]) -> None:
        """Calls `action` after `for_ns` during which every process was connected and kept up with
        its messages.

        On an overloaded machine, a plain delay could pass without the protocol getting the time
        that it needs.
        """
        passed = 0.0
        while passed * 1e9 < for_ns:
            if all(node in self._proxy.connections for node in self.nodes):
                await self._proxy.drain()
                passed += POLL_S
            await asyncio.sleep(POLL_S)
        action()

    # Shared by World and Stage

    def random(self, purpose: str) -> Random:
        """An independent random generator for each purpose."""
        return self.plan.random(purpose)

    def later(self, delay_ns: int, action: Callable[[], None]) -> None:
        """Calls `action` after `delay_ns`."""
        asyncio.get_running_loop().call_later(delay_ns / 1e9, action)

    def on_event(self, name: str, action: Callable[[str], None]) -> None:
        """Calls `action` with the process, soon after each event of this name."""
        self._actions[name] = action
        for process in self._proxy.connections:
            self._proxy.send(process, Watch(name))

    # Stage

    def start(self, name: str, make: Callable[[], Process], at_risk: bool = False) -> None:
        """Starts a client inside the parent process."""
        if at_risk:
            self.at_risk = (*self.at_risk, name)
        client = Client(name, self.folder, self.plan.design.domain, make, self._time_ns, self._link)
        self.clients[name] = client
        client.restart()
        self._spawn(client.supervise())

    async def _link(self, name: str) -> Link:
        return await Link.open(self._port, name, self._secret)

    def progress(self, done: int, total: int) -> None:
        """Reports the run's progress."""
        if self.plan.progress and done <= total:
            self.plan.progress(done, total)

    def heal(self, then: Callable[[], None]) -> None:
        """Stops all faults, once those that were asked for have struck."""
        self.nemesis.finish(then)

    def settle(self, after_ns: int, action: Callable[[], None]) -> None:
        """Calls `action` `after_ns` after every message in flight has arrived."""
        in_flight_ns = self._proxy.last_arrival() - self._now()
        self.later(in_flight_ns, lambda: self._spawn(self._after_quiet_period(after_ns, action)))

    def end(self, after_ns: int) -> None:
        """Ends the run `after_ns` from now."""
        self._spawn(
            self._after_quiet_period(
                after_ns, lambda: None if self._over.done() else self._over.set_result(None)
            )
        )

    def rest(self) -> None:
        """Ends the run after a quiet second without any messages."""
        passed = self._proxy.passed
        self.settle(SECOND, lambda: self.end(0) if self._proxy.passed == passed else self.rest())

    # World

    def is_up(self, name: str) -> bool:
        """Whether the process is running or about to start."""
        return self._member(name).up

    def crash(self, name: str, keep: bool = True) -> None:
        """Kills the process."""
        member = self._member(name)
        member.crash(keep)
        if name in self.clients:
            self._proxy.drop(name)
        self._spawn(member.supervise())
        self._on_watched_event(name, f"{self.plan.design.domain}.crash")

    def restart(self, name: str) -> None:
        """Restarts a crashed process, unless it had finished."""
        member = self._member(name)
        member.restart()
        self._spawn(member.supervise())

    def pause(self, name: str, for_ns: int) -> None:
        """Suspends the process for a while."""
        self._member(name).pause(for_ns)

    def slow(self, name: str, service_ns: int) -> None:
        """Makes every further step of the process take `service_ns`."""
        self._slow[name] = service_ns
        self._proxy.send(name, Slow(service_ns))

    def crash_in_steps(self, name: str, choose: ChooseCrash | None) -> None:
        """Never called, since `reference.py` rejects schedules with this fault before the run."""
        raise TypeError("a signal cannot be aimed at a point within a step")

    def clock(self, name: str, rate: float | None, by_ns: int) -> None:
        """Never called, since `reference.py` rejects schedules with clock faults before the run."""
        raise TypeError("processes of one machine have one clock")

    def note(self, name: str, fields: Mapping[str, Any]) -> None:
        """Records a fault event."""
        self._faults.event(name, fields)

    def _member(self, name: str) -> NodeProcess | Client:
        return self.processes[name] if name in self.processes else self.clients[name]
