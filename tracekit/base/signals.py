"""Handles signals for the duration of a block."""

import signal
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager


@contextmanager
def handling(numbers: Iterable[int], handler: Callable[[int], None]) -> Iterator[None]:
    """Calls `handler` with each of these signals.

    Outside the main thread, which alone gets them, it does nothing.
    """
    is_main = threading.current_thread() is threading.main_thread()
    before = {
        number: signal.signal(number, lambda number, frame: handler(number))
        for number in numbers
        if is_main
    }
    try:
        yield
    finally:
        for number, previous in before.items():
            signal.signal(number, previous)
