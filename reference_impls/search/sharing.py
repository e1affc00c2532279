"""Shares a search's runs among the cores.

The workers are forked, so they know a class from a notebook, and never import the user's script.
"""

import gc
import os
import sys
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from tracekit.base.workers import Workers

RUNS_PER_COLLECTION = 20


@contextmanager
def computing[R](task: Callable[[int], R], total: int) -> Iterator[Iterator[R]]:
    """Yields the results of ``task(0)``, ``task(1)`` and so on. Leave the block to stop early."""

    def run(number: int) -> R:
        # A cluster has cycles, and the collector is off while one runs.
        if number % RUNS_PER_COLLECTION == 0:
            gc.collect(1)
        return task(number)

    cores = (os.process_cpu_count() or 1) if sys.platform == "linux" else 0
    with Workers(run, total, cores, lambda: None, {}) as workers, warnings.catch_warnings():
        # A notebook always has threads, but the runs use none of their locks.
        workers.forks_among_threads = True
        warnings.filterwarnings("ignore", ".*use of fork", DeprecationWarning)
        yield (workers.result(number, partial(run, number)) for number in range(total))
