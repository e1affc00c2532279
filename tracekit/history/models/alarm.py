"""A time limit for users' code, since a model's step function may loop forever."""

import signal
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

SOONEST_S = 1e-3
"""The shortest delay of a timer, since 0 would turn it off."""
REPEAT_S = 0.1
"""The timer repeats, in case the code swallows every exception."""


class OutOfTime(BaseException):
    """Interrupts code that took too long.

    It is not an `Exception`, so that the code's handlers do not swallow it.
    """


@contextmanager
def time_limit(seconds: float, *, of_processor: bool = False) -> Iterator[None]:
    """Raises `OutOfTime` inside the body if it does not finish in time, even from an infinite loop.

    This needs a signal, so it does nothing outside the main thread or on a system without signals.
    An outer timer is charged for the time spent. If that uses it up, it rings right afterward.

    of_processor: count only the time in which the program computes.
    """
    is_main_thread = threading.current_thread() is threading.main_thread()
    if not is_main_thread or not hasattr(signal, "setitimer"):
        yield
        return

    timer = signal.ITIMER_VIRTUAL if of_processor else signal.ITIMER_REAL
    alarm = signal.SIGVTALRM if of_processor else signal.SIGALRM
    inside = True

    def ring(number: int, frame: Any) -> None:
        # While `with` enters or leaves this function, an exception would bypass the clean-up.
        if inside and frame.f_globals.get("__name__") != "contextlib":
            raise OutOfTime

    outer_s, outer_repeat_s = signal.setitimer(timer, 0)
    started = time.monotonic()
    outer_handler = signal.signal(alarm, ring)
    try:
        signal.setitimer(timer, max(seconds, SOONEST_S), REPEAT_S)
        yield
    finally:
        inside = False
        signal.setitimer(timer, 0)
        signal.signal(alarm, outer_handler)
        if outer_s:
            left_s = outer_s - (time.monotonic() - started)
            signal.setitimer(timer, max(left_s, SOONEST_S), outer_repeat_s)
