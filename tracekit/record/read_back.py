"""Reads every written key through every endpoint after the load.

A lost write shows only if somebody looks for it.
"""

import threading
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial

from tracekit.base.threads import Task
from tracekit.base.words import count, listed
from tracekit.record.history import History, Session
from tracekit.record.load import BACKOFF_S
from tracekit.record.workloads import Request

PATIENCE_S = 15.0
"""How long the readers may all go without a response, beyond the timeouts of their calls."""
STRAGGLER_S = 2.0
"""The same, once every key has been read somewhere. Some systems never serve reads at their
followers."""
STALL_TIMEOUTS = 2
"""A call may use up one timeout to connect, and one to wait for its response."""
POLL_S = 0.01


class _Reader:
    """Reads keys through one endpoint, and retries those that fail."""

    def __init__(
        self, session: Session, history: History, final_read: Callable[[str], Request]
    ) -> None:
        self.session = session
        self.unread = sorted(history.attempted_writes)
        self.error = "no response"
        self.last_response = time.monotonic()
        self._history = history
        self._final_read = final_read

    def read_all(self, stop: threading.Event) -> None:
        with closing(self.session):
            while self.unread and not stop.is_set():
                key = self.unread[-1]
                if self._read(key):
                    self._history.mark_as_read_back(key)
                else:
                    self.unread.insert(0, key)  # One bad key must not hide the others.
                    stop.wait(BACKOFF_S)
                self.unread.pop()

    def _read(self, key: str) -> bool:
        """Returns whether it succeeded.

        A queue is read by draining it, but a broken one may never run empty.
        """
        for _ in range(self._history.attempted_writes[key] + 1):
            request = self._final_read(key)
            outcome = self.session.perform(request, is_final=True)
            if outcome.error:
                self.error = outcome.error
                return False
            self.last_response = time.monotonic()
            if request.f != "dequeue" or outcome.value is None:
                break
        return True


def read_back(
    sessions: Sequence[Session],
    history: History,
    final_read: Callable[[str], Request],
    timeout: float,
    say: Callable[[str], None],
) -> None:
    """Lets each session read all written keys, and says how that went.

    The history notes which keys were read.
    """
    readers = [_Reader(session, history, final_read) for session in sessions]
    stop = threading.Event()
    try:
        tasks = [Task(partial(reader.read_all, stop)) for reader in readers]
        while not all(task.wait(POLL_S) for task in tasks):
            silence_s = time.monotonic() - max(reader.last_response for reader in readers)
            if len(history.keys_read_back) == len(history.attempted_writes):
                patience_s = STRAGGLER_S
            else:
                patience_s = PATIENCE_S
            if silence_s > patience_s + STALL_TIMEOUTS * timeout:
                break
    except KeyboardInterrupt:
        history.cut_short.update(session.name for session in sessions)
        raise
    finally:
        stop.set()

    keys = count(len(history.attempted_writes), "key")
    if finished := sorted({reader.session.server for reader in readers if not reader.unread}):
        say(f"read back {keys} through {listed(finished)}")
    for reader in readers:
        if missed := len(set(reader.unread)):
            say(
                f"could not read {missed:,} of {keys} through {reader.session.server}: "
                f"{reader.error}"
            )
