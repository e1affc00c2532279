"""The course of a test against ready servers: load under faults, recovery, and the final reads."""

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import KW_ONLY, dataclass, field
from functools import partial

from tracekit.base.processes import Child
from tracekit.base.threads import Task
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.record.cluster import WAIT_LIMIT_S, Cluster, host_of
from tracekit.record.history import History, Session
from tracekit.record.load import Gate, running
from tracekit.record.nemesis import Nemesis
from tracekit.record.read_back import PATIENCE_S, STALL_TIMEOUTS, read_back
from tracekit.record.schedule import NETWORK_FAULTS, PAUSE_CLIENT, Schedule, Turn
from tracekit.record.signals import interruptible
from tracekit.record.workloads import Call, Workload

FIRST_SUCCESS_S = 15.0
"""How long the clients may fail at the start, beyond the duration and their timeouts, before the
test is given up."""
HURRIED_RECOVERY_S = 5.0
"""How long the servers get to recover after Ctrl-C."""
FIRST_MARK = 1_000_000_000
"""A value that the load does not reach."""


@dataclass(frozen=True)
class Load:
    """What the clients do. Most fields are options of ``tracekit record``, with times in seconds.

    marks_replicas: whether the load ends with a write to a fresh register through each endpoint.
    """

    workload: Workload
    clients: int
    keys: int
    rate: float
    duration: float
    timeout: float
    settle: float = 0
    faults: Sequence[str] = ()
    fault_duration: float | None = None
    marks_replicas: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class Trial:
    """One run of a test.

    Attributes
    ----------
    readers: a session for each endpoint, which has not connected yet.
    cluster: the servers, if tracekit has started them.
    client_processes: the process of each client, if clients are to be paused.
    """

    _: KW_ONLY
    load: Load
    history: History
    say: Callable[[str], None]
    clients: Sequence[Session]
    readers: Sequence[Session]
    cluster: Cluster | None = None
    client_processes: Mapping[str, Child] = field(default_factory=dict)

    def run(self) -> None:
        """Runs the test. Ctrl-C cuts the load short, and is raised again after the final reads."""
        self._require_proxies()
        self.history.awaits_read_back = self.load.workload.final_read is not None
        try:
            self._run_load()
        except KeyboardInterrupt:
            with interruptible(), suppress(TracekitError):
                self.say("finishing early; press Ctrl-C again to skip the final reads")
                self._finish(HURRIED_RECOVERY_S)
            raise
        except TracekitError:
            # A server has crashed or is stuck, but the others may show what that cost.
            self._read_back()
            raise
        self._finish(WAIT_LIMIT_S)

    def _require_proxies(self) -> None:
        for fault in NETWORK_FAULTS:
            if (
                fault in self.load.faults
                and self.cluster
                and not host_of(self.cluster).network.links
            ):
                raise TracekitError(
                    "TK500",
                    f"a {fault} would have no effect, because the nodes do not connect through "
                    "tracekit",
                    at="--faults",
                    help=(
                        "in command(), give each node self.proxy(other, source=node) as the "
                        "address of each other node"
                    ),
                )

    def _run_load(self) -> None:
        load = self.load
        seed = self.history.seed
        clients = count(load.clients, "client")
        self.say(
            f"recording {clients} for {load.duration:g} s with --seed {seed}; "
            "Ctrl-C keeps what was recorded"
        )
        grace_s = 2 * load.timeout
        with running(
            self.clients, load.workload, keys=load.keys, rate=load.rate, grace=grace_s, seed=seed
        ) as gate:
            if not load.faults:
                time.sleep(load.duration)
            elif self.history.has_succeeded.wait(FIRST_SUCCESS_S + load.duration + grace_s):
                self._follow(Schedule(load.faults, load.duration, load.fault_duration, seed), gate)
            else:  # A late success must not let the run pass without its faults.
                raise TracekitError(
                    "TK504",
                    "no operation succeeded in time, so no fault was injected",
                    found=next(iter(self.history.errors.copy()), "no call returned"),
                    help=(
                        "check the client and the cluster's is_ready, or allow more time with "
                        "--timeout"
                    ),
                )

    def _follow(self, schedule: Schedule, gate: Gate) -> None:
        """Injects one fault at a time.

        The cluster recovers in between, so a slow one gets through fewer turns.
        """
        end = time.monotonic() + schedule.duration
        nodes = self.cluster.nodes if self.cluster else []
        last_healed = time.monotonic()
        for turn in schedule.turns(nodes, [client.name for client in self.clients]):
            latest_start = end - turn.quiet_s - turn.fault_s - schedule.phase_s
            if turn.is_optional and not self._recovers_by(latest_start):
                break
            if self.cluster:
                self.cluster.wait_until_ready()
            time.sleep(turn.quiet_s)
            if turn.fault == PAUSE_CLIENT:
                self._pause_client(turn, gate)
            elif self.cluster:
                Nemesis(self.cluster, self.history, self.say).inject(turn)
            last_healed = time.monotonic()
        end = max(end, last_healed + schedule.phase_s)
        time.sleep(max(end - time.monotonic(), 0))

    def _recovers_by(self, deadline: float) -> bool:
        if self.cluster:
            # The next wait reports a server that has crashed or stays down.
            with suppress(TracekitError):
                self.cluster.wait_until_ready(seconds=deadline - time.monotonic())
        return time.monotonic() < deadline

    def _pause_client(self, turn: Turn, gate: Gate) -> None:
        uses_locks = "acquire" in self.load.workload.methods
        wait_s = self.load.duration + self.load.timeout if uses_locks else 0
        with gate.stop(turn.victim, wait_for_holder_s=wait_s) as name:
            self.history.fault("pause", process=name)
            try:
                self.client_processes[name].pause()
                self.history.injected[PAUSE_CLIENT] += 1
                self.say(f"paused the client {name} (SIGSTOP)")
                time.sleep(turn.fault_s)
            finally:
                self.history.fault("pause-end", process=name)
                self.client_processes[name].resume()
                self.say(f"resumed {name}")

    def _finish(self, recovery_limit_s: float) -> None:
        if self.cluster:
            if self.history.injected:
                self.say("waiting for the servers to recover")
            try:
                self.cluster.wait_until_ready(seconds=recovery_limit_s)
            except TracekitError:
                self._read_back()
                raise
        if self.load.marks_replicas:
            self._mark_replicas()
        self._read_back()
        if self.cluster:
            host_of(self.cluster).require_running()

    def _mark_replicas(self) -> None:
        """Writes a fresh key through each endpoint.

        On a shared key, a write that never arrived looks like one that lost to a concurrent write.
        """

        def mark(session: Session, number: int) -> None:
            with closing(session):
                session.perform(Call("write", f"k{self.load.keys + number}", FIRST_MARK + number))

        tasks = [
            Task(partial(mark, session, number)) for number, session in enumerate(self.readers, 1)
        ]
        for task in tasks:
            task.wait(PATIENCE_S + STALL_TIMEOUTS * self.load.timeout)

    def _read_back(self) -> None:
        final_read = self.load.workload.final_read
        if final_read and self.history.outcomes["ok"] and self.history.attempted_writes:
            time.sleep(self.load.settle)
            read_key = partial(final_read, self.load.keys)
            read_back(self.readers, self.history, read_key, self.load.timeout, self.say)
