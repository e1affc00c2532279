"""Runs a workload in the background, with one thread per client."""

from __future__ import annotations

import random
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager

from tracekit.record.history import Session
from tracekit.record.workloads import Script, Supply, Workload

BACKOFF_S = 0.1
"""Seconds that a client waits after an error, so that a dead server's refusals do not flood the history."""


@contextmanager
def running(sessions: Sequence[Session], workload: Workload, *, keys: int, rate: float, grace: float) -> Iterator[None]:
    """Runs the workload for the duration of the `with` block.

    Parameters
    ----------
    rate: the average calls per second of all clients together, or 0 for no limit.
    grace: seconds to wait for pending calls at the end. A client that hangs for longer is abandoned.
    """
    stop, supply = threading.Event(), Supply(keys)

    def work(session: Session, script: Script) -> None:
        with closing(session):
            call = next(script)
            while True:
                due = time.monotonic() + (random.expovariate(rate / len(sessions)) if rate else 0)
                outcome = session.perform(call)
                call = script.send(outcome)
                if stop.wait(max(due - time.monotonic(), 0 if session.connected else BACKOFF_S)):
                    return

    threads = []
    try:
        for session in sessions:
            thread = threading.Thread(target=work, args=(session, workload.script(supply)), daemon=True)
            thread.start()
            threads.append(thread)
        yield
    finally:
        stop.set()
        deadline = time.monotonic() + grace
        for thread in threads:
            thread.join(max(deadline - time.monotonic(), 0))
