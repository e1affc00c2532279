"""A deterministic discrete-event simulator of processes and their network, clocks and crashes."""

import gc
import json
import math
from collections.abc import Callable, Mapping, Sequence
from heapq import heappop, heappush
from typing import Any

from reference_impls.runtime.effects import (
    CancelTimer,
    Effect,
    Message,
    Note,
    Operation,
    Persist,
    Reply,
    Send,
    SetTimer,
)
from reference_impls.runtime.network import Network
from reference_impls.runtime.process import Process, Stable
from reference_impls.runtime.recording import NO_CAUSE, Recording
from reference_impls.runtime.world import ChooseCrash
from tracekit.trace.schema import TIMER

NO_END_NS = 1 << 62


class TooMuchWork(Exception):
    """The run has exceeded `Simulator.most_work`."""


class Host:
    """A simulated machine that runs one process.

    Attributes
    ----------
    up, done: whether its process is running, and whether it has finished.
    rate, offset_ns: its physical clock reads C(t) = rate * t + offset at true time t.
    service_ns: the time that one step takes. Messages queue up at a slow machine.
    deadlines: when each timer expires, in true time.
    pending: when each timer's heap entry is due. This is never later than its deadline.
    timer_causes: for each timer, the seq of the event that stands for the step that set it.
    choose_crash: decides whether it crashes within a step.
    is_torn: whether it is down after such a crash. Its process has then run further than its
        effects.
    """

    def __init__(self, name: str, make: Callable[[], Process], recording: Recording) -> None:
        self.name = name
        self.make = make
        self.process: Process  # Each start makes a new one.
        self.clocks = recording.join(name)
        self.stable = Stable()
        self.up = False
        self.started = False
        self.has_crashed = False
        self.done = False
        self.rate = 1.0
        self.offset_ns = 0
        self.service_ns = 0
        self.busy_until = 0
        self.deadlines: dict[str, int] = {}
        self.pending: dict[str, int] = {}
        self.timer_causes: dict[str, int] = {}
        self.choose_crash: ChooseCrash | None = None
        self.is_torn = False

    def clock(self, now: int) -> int:
        """Reads the host's physical clock at the true time `now`."""
        return int(self.rate * now) + self.offset_ns


class Envelope:
    """A message in flight, with the fields and logical clocks of its send if that is recorded."""

    __slots__ = ("fields", "id", "lamport", "message", "sender", "vector")

    fields: Mapping[str, Any]
    lamport: int
    vector: list[int]

    def __init__(self, id: int, sender: str, message: Message) -> None:
        self.id = id
        self.sender = sender
        self.message = message


Cause = Envelope | str | None
"""What causes a step: a message, a timer by its name, or a start."""


class Simulator:
    """Runs hosts until nothing is left to do, or until `end`.

    Attributes
    ----------
    now: the true time in ns.
    end: the time after which nothing happens.
    most_work: the number of steps and messages at which the run is given up.
    on_completed: called after each operation completes, with the number completed so far.
    on_done: called when a process finishes.
    on_event: by event name, a function that is called with the host after each such event.
    before_effects: called with each step, once its handler has returned.
    after_step: called with the host once the effects are performed.
    steps, messages: how many there have been.
    stepping, cause: the host and the cause of the latest step.
    is_in_handler: whether that step's handler has not returned yet.
    """

    def __init__(self, network: Network, recording: Recording, domain: str) -> None:
        self.network = network
        self.recording = recording
        self.domain = domain
        self.now = 0
        self.end = NO_END_NS
        self.completed = 0
        self.on_completed: Callable[[int], None] = lambda completed: None
        self.hosts: dict[str, Host] = {}
        self.on_done: Callable[[Host], None] = lambda host: None
        self.on_event: dict[str, Callable[[Host], None]] = {}
        self._heap: list[tuple[int, int, Callable[[Any, Any], None], Any, Any]] = []
        self._pushed = 0
        self._entry = 0  # the number of the entry that is being executed
        self._deferred: set[int] = set()  # entries that wait for a busy host
        self.before_effects: Callable[[Host, Cause, Sequence[Effect]], None] | None = None
        self.after_step: Callable[[Host], None] | None = None
        self.messages = 0
        self.steps = 0
        self.stepping: Host
        self.cause: Cause = None
        # A step's later rows are caused by its receive, its first note or its invoke. Until it has
        # such a row, they are caused by its timer and by the step that set that.
        self._cause_seq = NO_CAUSE
        self._timer: str | None = None
        self.is_in_handler = False
        self.most_work = math.inf

    def add(self, host: Host) -> None:
        """Adds a host and starts it immediately."""
        self.hosts[host.name] = host
        self.at(self.now, self.start, host)

    def at(
        self, time: int, action: Callable[[Any, Any], None], first: Any = None, second: Any = None
    ) -> None:
        """Schedules `action(first, second)`.

        Actions that are due at the same time run in the order scheduled.
        """
        self._pushed += 1
        heappush(self._heap, (time, self._pushed, action, first, second))

    def last_arrival(self) -> int:
        """When the last message in flight arrives, or the current time if there is none."""
        return max(
            (time for time, _, action, *_ in self._heap if action == self._deliver),
            default=self.now,
        )

    def is_idle(self) -> bool:
        """Whether no message is in flight and no timer is running."""
        has_timers = any(host.deadlines for host in self.hosts.values())
        return not has_timers and self.last_arrival() == self.now

    def only_ticks(self, for_ns: int) -> bool:
        """Whether nothing has been recorded for this long, although every timer has had its turn."""
        times = self.recording.true_time_ns
        silent_ns = self.now - (times[-1] if times else 0)
        deadlines = [due for host in self.hosts.values() for due in host.deadlines.values()]
        is_waiting = max(deadlines, default=0) - self.now > silent_ns
        return silent_ns >= for_ns and not is_waiting and self.last_arrival() == self.now

    def describe_step(self) -> str:
        """Says which step is being performed, and what has caused it."""
        cause = self.cause
        doing = "starting" if cause is None else f"handling the timer {cause}"
        if isinstance(cause, Envelope):
            doing = f"handling {cause.message.event} from {cause.sender}"
        return f"step {self.steps:,}, while {self.stepping.name} was {doing}"

    def record_last(self, notes: Sequence[Note]) -> None:
        """Records notes of the latest step, after the receive if its handler never returned."""
        if self.is_in_handler and isinstance(self.cause, Envelope):
            self._record_cause(self.stepping, "receive", self.cause, _EMPTY_NOTE)
        elif self.is_in_handler and self.cause is None and self.stepping.has_crashed:
            self._record(self.stepping, "restart", None, {})
        for note in notes:
            self._record(self.stepping, "internal", note.name, note.fields)

    def _begin_step(self, host: Host, cause: Cause) -> None:
        self.steps += 1
        self.stepping = host
        self.cause = cause
        self._timer = cause if isinstance(cause, str) and self.recording.has_messages else None
        self._cause_seq = NO_CAUSE if self._timer is None else host.timer_causes[self._timer]
        if self.steps + self.messages > self.most_work:
            raise TooMuchWork
        self.is_in_handler = True

    def run(self) -> None:
        """Runs to the end.

        The cyclic garbage collector is disabled meanwhile. Rows live for the whole run and contain
        no cycles, and scanning them repeatedly would take a quarter of the time.
        """
        heap = self._heap
        collecting = gc.isenabled()
        gc.disable()
        try:
            while heap and heap[0][0] <= self.end:
                self.now, self._entry, action, first, second = heappop(heap)
                action(first, second)
        finally:
            if collecting:
                gc.enable()

    def start(self, host: Host, _: object = None) -> None:
        """Starts or restarts a host.

        A restart creates a new process that knows only the stable state.
        """
        self._begin_step(host, None)
        is_restart = host.started
        host.process = host.make()
        host.up = host.started = True
        host.is_torn = False
        host.busy_until = self.now
        host.stable.started_ns = host.clock(self.now)
        self._step(
            host, "restart" if is_restart else "internal", host.process.on_start(host.stable), None
        )

    def crash(self, host: Host) -> None:
        """Crashes a host.

        It loses its volatile state, its timers and any message that arrives while it is down.
        """
        host.up = False
        host.has_crashed = True
        host.deadlines.clear()
        self._record(host, "crash", f"{self.domain}.crash", {})

    def _deliver(self, host: Host, envelope: Envelope) -> None:
        if not host.up or (
            self.network.blocked and (envelope.sender, host.name) in self.network.blocked
        ):
            return
        if self._defer_if_busy(host, self._deliver, envelope):
            return
        self._begin_step(host, envelope)
        effects = host.process.on_message(host.clock(self.now), envelope.sender, envelope.message)
        self._step(host, "receive", effects, envelope)

    def _expire(self, host: Host, name: str) -> None:
        """Handles a timer's heap entry.

        The timer may have been moved or canceled in the meantime.
        """
        if host.pending.get(name) != self.now:
            return
        del host.pending[name]
        deadline = host.deadlines.get(name)
        if deadline is None or not host.up:
            return
        if deadline > self.now:
            self._arm(host, name, deadline)
        elif self._defer_if_busy(host, self._expire, name):
            host.pending[name] = host.busy_until
        else:
            del host.deadlines[name]
            self._begin_step(host, name)
            self._step(host, "internal", host.process.on_timer(host.clock(self.now), name), None)

    def _defer_if_busy(self, host: Host, action: Callable[[Any, Any], None], what: Any) -> bool:
        """Defers the action and returns True if the host is busy.

        Otherwise the host starts working on it.
        """
        if host.busy_until > self.now:
            self._defer_until(host.busy_until, action, host, what)
            return True
        self._deferred.discard(self._entry)
        if host.service_ns:
            host.busy_until = self.now + host.service_ns
        return False

    def _defer_until(
        self, time: int, action: Callable[[Any, Any], None], host: Host, what: Any
    ) -> None:
        """An entry that is deferred again keeps its number.

        It thus stays ahead of later entries at a paused, slow host.
        """
        number = self._entry
        if number not in self._deferred:
            self._pushed += 1
            number = self._pushed
            self._deferred.add(number)
        heappush(self._heap, (time, number, action, host, what))

    def _arm(self, host: Host, name: str, deadline: int) -> None:
        """Sets a timer.

        It has one heap entry, so postponing it costs nothing until that entry is due.
        """
        host.deadlines[name] = deadline
        due = host.pending.get(name)
        if due is None or due > deadline:
            host.pending[name] = deadline
            self.at(deadline, self._expire, host, name)

    def _step(
        self, host: Host, kind: str, effects: Sequence[Effect], envelope: Envelope | None
    ) -> None:
        """Performs a step, or the part of it that precedes a crash."""
        self.is_in_handler = False
        if self.before_effects:
            self.before_effects(host, self.cause, effects)
        performed = host.choose_crash(effects) if host.choose_crash else None
        if performed is None:
            self._perform(host, kind, effects, envelope)
        else:
            self._perform(host, kind, effects[:performed], envelope)
            self.crash(host)
            host.is_torn = True
        if self.after_step:
            self.after_step(host)

    def _perform(
        self, host: Host, kind: str, effects: Sequence[Effect], envelope: Envelope | None
    ) -> None:
        """Performs effects in order. `effects.py` explains how they become rows."""
        cause_recorded = False
        timers = []
        for effect in effects:
            if isinstance(effect, SetTimer):
                timers.append(effect.name)
                self._arm(host, effect.name, self.now + int(effect.delay_ns / host.rate))
                continue
            if isinstance(effect, Persist):
                host.stable.write(effect.cells, effect.log_from, effect.entries)
                continue
            if isinstance(effect, CancelTimer):
                host.deadlines.pop(effect.name, None)
                continue
            if not cause_recorded:
                cause_recorded = True
                if isinstance(effect, Note) and (envelope is None or not effect.name):
                    self._record_cause(host, kind, envelope, effect)
                    continue
                if envelope is not None:
                    self._record_cause(host, kind, envelope, _EMPTY_NOTE)
            if isinstance(effect, (Send, Reply)):
                self._send(host, effect.to, effect.message)
            elif isinstance(effect, Note):
                self._record(host, "internal", effect.name or None, effect.fields)
            elif isinstance(effect, Operation):
                self._record_operation(host, effect)
            else:
                host.up = False
                host.done = True
                self.on_done(host)
        if not cause_recorded and envelope is not None:
            self._record_cause(host, kind, envelope, _EMPTY_NOTE)
        for name in timers:
            host.timer_causes[name] = self._cause_seq

    def _record_cause(self, host: Host, kind: str, envelope: Envelope | None, note: Note) -> None:
        if envelope is None:
            self._record(host, kind, note.name, note.fields, is_cause=True)
            return
        if not self.recording.has_messages:
            self._announce(host, envelope.message.event)
            return
        host.clocks.merge(envelope.lamport, envelope.vector)
        fields = {"message": envelope.id, "peer": envelope.sender, **envelope.fields, **note.fields}
        self._record(host, kind, envelope.message.event, fields, is_cause=True)

    def _record(
        self,
        host: Host,
        kind: str,
        name: str | None,
        fields: Mapping[str, Any],
        *,
        is_cause: bool = False,
    ) -> None:
        """Records an event. With `is_cause`, it is the cause of the step's later events."""
        has_cause = kind not in ("invoke", "crash")
        if has_cause and self._timer is not None:
            fields = {**fields, TIMER: self._timer}
        cause = self._cause_seq if has_cause else NO_CAUSE
        time_ns = host.clock(self.now)
        self.recording.event(host.name, host.clocks, kind, name, time_ns, self.now, fields, cause)
        if is_cause or kind == "invoke":
            self._cause_seq = host.clocks.seq
            self._timer = None
        if kind != "send":
            self._announce(host, name)

    def _announce(self, host: Host, name: str | None) -> None:
        if name in self.on_event:
            self.on_event[name](host)

    def _send(self, host: Host, to: str, message: Message) -> None:
        self.messages += 1
        envelope = Envelope(self.messages, host.name, message)
        if self.recording.has_messages:
            envelope.fields = message.fields()
            fields = {"message": envelope.id, "peer": to, **envelope.fields}
            self._record(host, "send", message.event, fields)
            envelope.lamport = host.clocks.lamport
            envelope.vector = host.clocks.vector.copy()
        receiver = self.hosts[to]
        for arrival in self.network.arrivals(host.name, to, self.now, message):
            self.at(arrival, self._deliver, receiver, envelope)

    def _record_operation(self, host: Host, operation: Operation) -> None:
        kind, op, f, key, value, server = operation
        arguments = (
            {"txn": value and json.loads(value)} if f == "txn" else {"key": key, "value": value}
        )
        fields = {"op": op, "f": f, **arguments}
        self._record(
            host, kind, None, fields if server is None else {**fields, "replica.server": server}
        )
        if kind != "invoke":
            self.completed += 1
            self.on_completed(self.completed)


_EMPTY_NOTE = Note({})
