"""A simulated run.

It adapts the simulator to the `World` that faults act on and the `Stage` that workloads use.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from random import Random
from typing import Any

from reference_impls.runtime.anchors import Anchors
from reference_impls.runtime.faults import Nemesis
from reference_impls.runtime.network import NETWORKS
from reference_impls.runtime.pace import Mood, PacedClient
from reference_impls.runtime.plan import Plan
from reference_impls.runtime.process import Process, Stable
from reference_impls.runtime.recording import Recording
from reference_impls.runtime.simulator import Host, Simulator
from reference_impls.runtime.watch import Broken, Watch
from reference_impls.runtime.world import ChooseCrash


class Cluster:
    """One simulated run.

    It is the `World` of its nemesis and the `Stage` of its workload; see `world.py`.

    Attributes
    ----------
    early_end_ns: when the clients were done, if a fault that was asked for had not struck by then.
    """

    def __init__(self, plan: Plan, recording: Recording | None = None) -> None:
        self.plan = plan
        self.simulation = plan.simulation
        self.nodes: Sequence[str] = plan.nodes
        self.at_risk: Sequence[str] = plan.nodes
        self.pace = plan.schedule.pace
        self.mood = Mood()
        self.early_end_ns: int | None = None
        network = NETWORKS[plan.simulation.network](plan.random("network"))
        self.network = plan.design.scheduler(plan.simulation, network)
        self.network.fifo = plan.fifo
        self.simulator = Simulator(
            self.network, Recording() if recording is None else recording, plan.design.domain
        )
        self.workload = plan.make_workload()
        self.simulator.on_done = lambda host: self.workload.ended(host.name)
        self.simulator.on_completed = self.workload.completed
        for index, name in enumerate(plan.nodes):
            random = plan.random(name)
            self._add_host(name, lambda index=index, random=random: plan.make_node(index, random))  # type: ignore[misc]  # bound at once
        self.nemesis = Nemesis(self, plan.random("faults"), plan.fault_pace, plan.repair_ns)
        self.anchors = Anchors(self.simulator, self.nemesis, plan.schedule)
        hosts = [self.simulator.hosts[name] for name in plan.nodes]
        self.watch = Watch(self.simulator, hosts, plan.design.invariant)

    def run(self) -> Recording:
        """Runs from start to finish, or to a broken invariant or a failed assert.

        Raises
        ------
        TracekitError: TK406 if the schedule names a process that does not exist.
        """
        self.workload.begin(self)  # first, so that immediate faults also hit its processes
        self.plan.begin_faults(self.nemesis)
        self.plan.schedule.check(self.at_risk)
        if self.pace:
            self.later(self.pace.faults_ns, self._calm_down)
        try:
            self.simulator.run()
        except Broken as broken:
            self.watch.record_broken(broken)
        except Exception as error:
            if not self._is_finding(error):
                raise
            self.watch.record_failure(error)
        return self.simulator.recording

    def _calm_down(self) -> None:
        self.mood.is_calm = True
        self.nemesis.stop()

    def _is_finding(self, error: Exception) -> bool:
        """Whether an exception is a violation, and not a mistake in using the simulator.

        A search has seen the nodes run without faults, so whatever they raise under faults is a bug.
        """
        simulator = self.simulator
        if not simulator.is_in_handler or simulator.stepping.name not in self.nodes:
            return False
        if isinstance(error, AssertionError) and self.plan.design.is_own:
            return True
        return self.pace is not None and not isinstance(error, MemoryError | NotImplementedError)

    def _add_host(self, name: str, make: Callable[[], Process]) -> None:
        """Adds a machine with an imperfect clock.

        The clock drifts by up to 50 parts per million, and is off by up to 2 ms.
        """
        host = Host(name, make, self.simulator.recording)
        random = self.random(f"{name}/clock")
        drift = random.uniform(-50e-6, 50e-6)
        host.rate = 1.0 if self.plan.design.synchronised else 1.0 + drift
        host.offset_ns = random.randint(-2_000_000, 2_000_000)
        self.simulator.add(host)

    # Shared by World and Stage

    def random(self, purpose: str) -> Random:
        """An independent random generator for each purpose."""
        return self.plan.random(purpose)

    def later(self, delay_ns: int, action: Callable[[], None]) -> None:
        """Calls `action` after `delay_ns` of true time."""
        self.simulator.at(self.simulator.now + delay_ns, lambda *_: action())

    def on_event(self, name: str, action: Callable[[str], None]) -> None:
        """Calls `action` with the process, after each event of this name."""
        self.simulator.on_event[name] = lambda host: action(host.name)

    # Stage

    def start(self, name: str, make: Callable[[], Process], at_risk: bool = False) -> None:
        """Starts a process in addition to the nodes."""
        if self.mood.is_calm:
            self.mood.has_left_work = False
        if at_risk:
            self.at_risk = (*self.at_risk, name)
        self._add_host(name, partial(self._pace_client, make, self.random(f"{name}/pace")))

    def _pace_client(self, make: Callable[[], Process], random: Random) -> Process:
        if self.pace is None:
            return make()
        return PacedClient(make(), self.pace, self.mood, random)

    def progress(self, done: int, total: int) -> None:
        """Reports the run's progress."""
        if self.plan.progress and (done == total or (done % 64 == 0 and done < total)):
            self.plan.progress(done, total)

    def heal(self, then: Callable[[], None]) -> None:
        """Stops all faults once they have struck. In a short run, they stop at a fixed time."""
        now = self.simulator.now
        if self.pace:
            self.later(max(0, self.pace.faults_ns - now), then)
            return
        if self.nemesis.owed and self.early_end_ns is None:
            self.early_end_ns = now
        self.nemesis.finish(then)

    def settle(self, after_ns: int, action: Callable[[], None]) -> None:
        """Calls `action` `after_ns` after every message in flight has arrived."""
        self.simulator.at(self.simulator.last_arrival() + after_ns, lambda *_: action())

    def end(self, after_ns: int) -> None:
        """Ends the run `after_ns` from now."""
        self.simulator.end = self.simulator.now + after_ns

    def rest(self) -> None:
        """Does nothing, because a simulation ends by itself when it is idle."""

    # World

    def is_up(self, name: str) -> bool:
        """Whether the process is running."""
        return self.simulator.hosts[name].up

    def crash(self, name: str, keep: bool = True) -> None:
        """Crashes the process."""
        host = self.simulator.hosts[name]
        self.simulator.crash(host)
        if not keep:
            host.stable = Stable()

    def crash_in_steps(self, name: str, choose: ChooseCrash | None) -> None:
        """Lets `choose` crash the process within each further step."""
        self.simulator.hosts[name].choose_crash = choose

    def restart(self, name: str) -> None:
        """Restarts a crashed process, unless it had finished."""
        host = self.simulator.hosts[name]
        if not host.done:
            self.simulator.start(host)

    def pause(self, name: str, for_ns: int) -> None:
        """Suspends the process for a while."""
        host = self.simulator.hosts[name]
        host.busy_until = max(host.busy_until, self.simulator.now + for_ns)

    def slow(self, name: str, service_ns: int) -> None:
        """Makes every further step of the process take `service_ns`."""
        self.simulator.hosts[name].service_ns = service_ns

    def clock(self, name: str, rate: float | None, by_ns: int) -> None:
        """Changes the rate of a process's clock, and steps the clock by `by_ns`."""
        host = self.simulator.hosts[name]
        now = self.simulator.now
        reading = host.clock(now) + by_ns
        host.rate = host.rate if rate is None else rate
        host.offset_ns = reading - int(host.rate * now)

    def note(self, name: str, fields: Mapping[str, Any]) -> None:
        """Records a fault event."""
        self.simulator.recording.fault(name, self.simulator.now, fields)
