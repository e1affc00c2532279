"""Sets up workers to read or check many small runs, within the memory that the command may use."""

from __future__ import annotations

import copyreg
from collections.abc import Callable
from functools import partial
from typing import TypeVar

from tracekit.base.workers import Workers, available_workers
from tracekit.trace.guesses import Guess
from tracekit.trace.memory import MINIMUM, allowed, set_limit

R = TypeVar("R")


def share(task: Callable[[int], R], total: int, *, in_parallel: bool) -> Workers[R]:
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
