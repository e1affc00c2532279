"""What recording commands share: running commentary, signals, and the analysis at the end."""

import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress

import click

from tracekit.base.words import clean, count
from tracekit.cli import analyze
from tracekit.cli.output import emit
from tracekit.cli.text import status
from tracekit.errors import TracekitError
lazy from tracekit.record.history import History

LOG_EVERY = 5.0
"""Seconds between progress lines, if stderr is not a terminal."""


def refuse(at: str, summary: str, advice: str) -> TracekitError:
    """The error for options that do not fit together."""
    return TracekitError("TK500", summary, at=at, help=advice)


def narrator() -> Callable[[str], None]:
    """Returns ``say(text)``, which writes a line to stderr with the elapsed seconds."""
    started = time.monotonic()

    def say(text: str) -> None:
        with suppress(OSError):  # the recording must survive a closed terminal
            emit(f"{time.monotonic() - started:6.1f} s  {clean(text)}", err=True)

    return say


def tally(outcomes: Counter[str]) -> str:
    """``310 operations: 290 ok, 12 failed, 8 unknown``."""
    ok, fail, info = (outcomes[kind] for kind in ("ok", "fail", "info"))
    return f"{count(ok + fail + info, 'operation')}: {ok:,} ok, {fail:,} failed, {info:,} unknown"


@contextmanager
def show_rates(history: History, say: Callable[[str], None]) -> Iterator[None]:
    """Shows outcomes and current rates while the block runs.

    They appear in one changing line, or line by line in a log.
    """
    stop = threading.Event()

    def tick(show: Callable[[str], None], every: float) -> None:
        ok = errors = 0
        while not stop.wait(every):
            before = (ok, errors)
            ok = history.outcomes["ok"]
            errors = history.errors.copy().total()
            if history.outcomes:
                rates = (
                    f"{(ok - before[0]) / every:,.0f} ok/s, {(errors - before[1]) / every:,.0f} "
                    "errors/s"
                )
                show(f"{tally(history.outcomes)}; now {rates}")

    with status("waiting for the first response") as update:
        ticker = threading.Thread(
            target=tick, args=(update, 1) if sys.stderr.isatty() else (say, LOG_EVERY)
        )
        ticker.start()
        try:
            yield
        finally:
            stop.set()
            ticker.join()


def run_analyze(arguments: Sequence[str]) -> int:
    """Runs ``tracekit analyze``; returns its exit code."""
    # results quote the command that repeats them
    original = sys.argv
    sys.argv = ["tracekit", "analyze", *arguments]
    try:
        with analyze.command.make_context(
            "analyze", list(arguments), click.get_current_context().find_root()
        ) as ctx:
            return int(analyze.command.invoke(ctx))
    finally:
        sys.argv = original
