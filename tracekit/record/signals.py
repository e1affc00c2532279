"""Ctrl-C and its relatives end a recording, but never cut its cleanup short."""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from tracekit.base.signals import handling
from tracekit.errors import TracekitError


def require_unix() -> None:
    """Raises TracekitError TK500 on a system without Unix signals and process groups."""
    if not (hasattr(signal, "SIGKILL") and hasattr(os, "killpg")):
        raise TracekitError(
            "TK500",
            "tracekit can start processes only on Unix, such as Linux or macOS",
            at="tracekit record",
            help="use WSL, or record servers that are already running, with --endpoints or --url",
        )


@contextmanager
def interruptible() -> Iterator[Callable[[], None]]:
    """Treats SIGTERM and SIGHUP as Ctrl-C.

    Only the first signal counts, so that a second cannot cut the cleanup short.

    Yields ``shield()``. After that is called, all signals are ignored.
    """
    shielded = threading.Event()

    def interrupt(number: int) -> None:
        if not shielded.is_set():
            shielded.set()
            raise KeyboardInterrupt

    with handling(_stop_signals(), interrupt):
        yield shielded.set


@contextmanager
def uninterrupted() -> Iterator[None]:
    """Holds signals back until the block ends. The block must limit its own time."""
    held: list[int] = []
    with handling(_stop_signals(), held.append):
        yield
    if held:
        signal.raise_signal(held[0])


def _stop_signals() -> list[int]:
    numbers: list[int] = [signal.SIGINT, signal.SIGTERM]
    # nohup ignores it
    if hasattr(signal, "SIGHUP") and signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        numbers.append(signal.SIGHUP)
    return numbers
