"""A time limit for users' code, since a model's step function may loop forever."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


class OutOfTime(BaseException):
    """Interrupts code that took too long.

    It is not an `Exception`, so that the code's handlers do not swallow it.
    """


@contextmanager
def time_limit(seconds: float) -> Iterator[None]:
    """Raises `OutOfTime` inside the body if it does not finish in time, even from an infinite loop.

    This needs a signal, so it does nothing outside the main thread or on a system without signals.
    """
    is_main_thread = threading.current_thread() is threading.main_thread()
    if not is_main_thread or not hasattr(signal, "setitimer"):
        yield
        return

    inside = True

    def ring(number: int, frame: Any) -> None:
        if inside:
            raise OutOfTime

    handler = signal.signal(signal.SIGALRM, ring)
    # The timer repeats, in case the code swallows every exception.
    timer = signal.setitimer(signal.ITIMER_REAL, max(seconds, 1e-3), 0.1)
    try:
        yield
    finally:
        inside = False
        signal.setitimer(signal.ITIMER_REAL, *timer)
        signal.signal(signal.SIGALRM, handler)
