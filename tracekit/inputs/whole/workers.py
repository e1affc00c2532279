"""Sets up workers to read or check many small runs, within the memory that the command may use."""

import copyreg
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial

from tracekit.base.memory import MINIMUM, allowed, set_limit
from tracekit.base.workers import Workers, available_workers
from tracekit.trace.provenance.guesses import Guess

Watcher = Callable[[str, int, int], None]
_WATCHER: ContextVar[Watcher | None] = ContextVar("task watcher", default=None)


def share[R](task: Callable[[int], R], total: int, *, in_parallel: bool) -> Workers[R]:
    """Returns the workers for some tasks.

    Each may use an equal share of the memory, and so may this process.
    """
    workers = 0
    memory = 0
    if in_parallel and total > 2 and available_workers():
        memory = allowed()
        workers = min(available_workers(), memory // MINIMUM - 1)
    # Pickling usually drops a guess's other readings. Without them, a doubtful pass would not be
    # doubted.
    reducers = {**copyreg.dispatch_table, Guess: Guess.reduce_with_readings}
    return Workers(
        task, total, workers, partial(set_limit, memory // (max(workers, 0) + 1)), reducers
    )


@contextmanager
def watching_tasks(watch: Watcher) -> Iterator[None]:
    """Within the block, passes on each call of `count_tasks`.

    The function must leave no thread running, or no workers can be forked.
    """
    token = _WATCHER.set(watch)
    try:
        yield
    finally:
        _WATCHER.reset(token)


def count_tasks(what: str, done: int, total: int) -> None:
    """Says how many of several files or runs are done, if anyone is watching."""
    watch = _WATCHER.get()
    if watch and total > 1:
        watch(what, done, total)
