"""Runs a workload in the background, with one thread per client."""

import random
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager

from tracekit.record.history import Session
from tracekit.record.workloads import Supply, Workload

BACKOFF_S = 0.1
"""Seconds that a client waits after an error, so that a dead server's refusals do not flood the
history."""


class Gate:
    """Stops one client between two calls.

    The history then shows no call that a paused client could not make.
    """

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._awaits_holder = False
        self._stopped: str | None = None

    @contextmanager
    def stop(self, client: str, *, wait_for_holder_s: float = 0) -> Iterator[str]:
        """Stops the first client that acquires a lock within that time, or else the given one.

        Yields its name.
        """
        try:
            with self._changed:
                self._awaits_holder = True
                self._changed.wait_for(lambda: self._stopped, wait_for_holder_s)
                self._stopped = self._stopped or client
            yield self._stopped
        finally:
            with self._changed:
                self._awaits_holder = False
                self._stopped = None
                self._changed.notify_all()

    def pass_through(self, client: str, *, holds_lock: bool) -> None:
        """Blocks for as long as this client is stopped."""
        with self._changed:
            if holds_lock and self._awaits_holder and self._stopped is None:
                self._stopped = client
                self._changed.notify_all()
            self._changed.wait_for(lambda: self._stopped != client)


@contextmanager
def running(
    sessions: Sequence[Session],
    workload: Workload,
    *,
    keys: int,
    rate: float,
    grace: float,
    seed: int | None = None,
) -> Iterator[Gate]:
    """Runs the workload for the duration of the `with` block.

    Parameters
    ----------
    rate: the average calls per second of all clients together, or 0 for no limit.
    grace: seconds to wait for pending calls at the end. A client that hangs for longer is
        abandoned.
    """
    stop = threading.Event()
    gate = Gate()

    def work(session: Session, supply: Supply) -> None:
        pace = random.Random(supply.random.random())
        script = workload.script(supply)
        request = next(script)
        with closing(session):
            while True:
                interval_s = pace.expovariate(rate / len(sessions)) if rate else 0
                due = time.monotonic() + interval_s
                outcome = session.perform(request)
                backoff_s = 0 if session.connected else BACKOFF_S
                stop.wait(max(due - time.monotonic(), backoff_s))
                holds_lock = request.f == "acquire" and outcome.kind == "ok"
                # Disconnecting may free a lock, and its next holder would then look like a second
                # one.
                if stop.is_set() and not holds_lock:
                    return
                gate.pass_through(session.name, holds_lock=holds_lock)
                request = script.send(outcome)

    threads = []
    try:
        for session, supply in zip(sessions, Supply(keys, seed).split(len(sessions)), strict=True):
            thread = threading.Thread(target=work, args=(session, supply), daemon=True)
            thread.start()
            threads.append(thread)
        yield gate
    finally:
        stop.set()
        deadline = time.monotonic() + grace
        for thread in threads:
            thread.join(max(deadline - time.monotonic(), 0))
