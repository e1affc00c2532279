"""Performs one process's effects, using this machine's clock, network and disk.

Steps and rows are the same as in the simulator (see `effects`). Persisted state is synced to disk
before anything that depends on it leaves the process.
"""

import asyncio
import json
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol

from reference_impls.runtime.effects import (
    CancelTimer,
    Done,
    Effect,
    Message,
    Note,
    Operation,
    Persist,
    Reply,
    Send,
    SetTimer,
)
from reference_impls.runtime.process import Process, Stable
from reference_impls.runtime.tcp.wire import (
    Envelope,
    Frame,
    Notification,
    Ping,
    Pong,
    Slow,
    Start,
    Watch,
    dumps,
    loads,
)
from tracekit.trace.recorder import Recorder

ROWS = (Note, Send, Reply, Operation)
"""The effects that become rows of the trace."""


class StableStorage(Protocol):
    """The interface of stable storage."""

    stable: Stable

    def write(self, cells: Mapping[str, Any], log_from: int, entries: Sequence[Any]) -> None:
        """Applies a `Persist`."""

    def force(self) -> None:
        """Makes everything written so far durable."""


class Host:
    """One incarnation of a process, with its recorder, storage and connection.

    It runs in an event loop.

    Parameters
    ----------
    send: passes a frame to the connection.
    clock: reads the process's physical clock, in ns.
    again: whether the process has run before.

    Attributes
    ----------
    done: set when the process has finished.
    service_ns: the time that one step takes. Input queues up meanwhile.
    """

    def __init__(
        self,
        process: Process,
        recorder: Recorder,
        storage: StableStorage,
        send: Callable[[Frame], None],
        clock: Callable[[], int],
        again: bool,
    ) -> None:
        self.process = process
        self.recorder = recorder
        self.storage = storage
        self.send = send
        self.clock = clock
        self.again = again
        self.done = asyncio.Event()
        self.service_ns = 0
        self._loop = asyncio.get_running_loop()
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._watched: set[str] = set()
        self._operations: dict[int, int] = {}
        self._waiting: deque[Callable[[], None]] = deque()
        self._suspension: asyncio.TimerHandle | None = None

    def take(self, frame: Frame) -> None:
        """Handles an incoming frame."""
        match frame:
            case Start():
                self._enqueue(self._start)
            case Envelope():
                self._enqueue(lambda: self._receive(frame))
            case Ping():
                self._enqueue(lambda: self.send(Pong(frame.number)))
            case Watch():
                self._watched.add(frame.event)
            case Slow():
                self.service_ns = frame.service_ns

    def stop(self) -> None:
        """Stops the process, and discards its timers and queued steps."""
        self.done.set()
        self._waiting.clear()
        for timer in self._timers.values():
            timer.cancel()
        if self._suspension:
            self._suspension.cancel()

    def suspend(self, for_ns: int) -> None:
        """Starts no step for `for_ns`."""
        until = self._loop.time() + for_ns / 1e9
        if self._suspension and self._suspension.when() >= until:
            return
        if self._suspension:
            self._suspension.cancel()
        self._suspension = self._loop.call_at(until, self._wake)

    # The queue of steps

    def _enqueue(self, step: Callable[[], None]) -> None:
        self._waiting.append(step)
        self._run_steps()

    def _wake(self) -> None:
        self._suspension = None
        self._run_steps()

    def _run_steps(self) -> None:
        while self._waiting and not self._suspension and not self.done.is_set():
            self._waiting.popleft()()
            if self.service_ns:
                self.suspend(self.service_ns)

    # The causes of a step

    def _start(self) -> None:
        self._perform(
            "restart" if self.again else "internal",
            self.process.on_start(self.storage.stable),
            None,
        )

    def _receive(self, envelope: Envelope) -> None:
        message = loads(envelope.message)
        effects = self.process.on_message(self.clock(), envelope.sender, message)
        self._perform("receive", effects, (envelope.context, message))

    def _set_timer(self, name: str, delay_ns: int) -> None:
        self._cancel_timer(name)
        timer = self._loop.call_later(
            delay_ns / 1e9, lambda: self._enqueue(lambda: self._expire(name, timer))
        )
        self._timers[name] = timer

    def _cancel_timer(self, name: str) -> None:
        if name in self._timers:
            self._timers.pop(name).cancel()

    def _expire(self, name: str, timer: asyncio.TimerHandle) -> None:
        """Fires a timer, unless it was moved or canceled while the process was busy."""
        if self._timers.get(name) is timer:
            del self._timers[name]
            self._perform("internal", self.process.on_timer(self.clock(), name), None)

    # The effects of a step

    def _perform(
        self, kind: str, effects: Sequence[Effect], received: tuple[str, Message] | None
    ) -> None:
        """Performs a step. `effects` explains how it becomes rows.

        A cause without a note of its own is recorded first, so that every `Persist` is followed by
        the row that reports it.
        """
        first = next((effect for effect in effects if isinstance(effect, ROWS)), None)
        merged = first if isinstance(first, Note) and (received is None or not first.name) else None
        if merged is None and (received is not None or kind == "restart"):
            self._record_cause(kind, received, Note({}))
        for effect in effects:
            if effect is merged and merged is not None:
                self._record_cause(kind, received, merged)
            else:
                self._apply(effect)
        self.storage.force()

    def _apply(self, effect: Effect) -> None:
        match effect:
            case SetTimer():
                self._set_timer(effect.name, effect.delay_ns)
            case CancelTimer():
                self._cancel_timer(effect.name)
            case Persist():
                self.storage.write(*effect)
            case Note():
                self.recorder.event(effect.name or None, effect.fields)
                self._notify_if_watched(effect.name)
            case Send() | Reply():
                self.storage.force()
                name = effect.message.event
                fields = effect.message.fields()
                context = self.recorder.send(name, to=effect.to, fields=fields)
                self.send(
                    Envelope(self.recorder.process, effect.to, context, dumps(effect.message))
                )
            case Operation():
                self.storage.force()
                self._record_operation(effect)
            case Done():
                self.stop()
                self.send(Notification("done"))

    def _record_cause(self, kind: str, received: tuple[str, Message] | None, note: Note) -> None:
        name = note.name or None
        if received is not None:
            context, message = received
            name = message.event
            self.recorder.receive(context, name, fields={**message.fields(), **note.fields})
        elif kind == "restart":
            self.recorder.restart(name, note.fields)
        else:
            self.recorder.event(name, note.fields)
        self._notify_if_watched(name)

    def _notify_if_watched(self, name: str | None) -> None:
        if name in self._watched:
            self.send(Notification("event", name))

    def _record_operation(self, operation: Operation) -> None:
        """Records a client's operation. The recorder assigns its own operation ids."""
        kind, op, f, key, text, server = operation
        value = None if text is None else json.loads(text)
        fields = {} if server is None else {"replica.server": server}
        if kind == "invoke":
            self._operations[op] = self.recorder.invoke(f, key, value, fields=fields)
            return
        end = {"ok": self.recorder.ok, "fail": self.recorder.fail, "info": self.recorder.info}[kind]
        end(self._operations.pop(op), value, fields=fields)
        self.send(Notification("completed"))
