"""Who does the tasks. An engine offers one function, and may repeat any task."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any, Protocol, TypeVar

from tracekit.base.immutable import immutable

R = TypeVar("R")


class Engine(Protocol):
    """Runs tasks, here or elsewhere."""

    @property
    def workers(self) -> int:
        """How many tasks it can do at once, or 0 if it does them in this process."""

    @property
    def memory(self) -> int:
        """How many bytes one task may use for its rows."""

    def starmap(self, function: Callable[..., R], tasks: Sequence[tuple[Any, ...]]) -> Iterator[R]:
        """Yields ``function(*arguments)`` for each task, in order. Raises what a task raises."""


@immutable
class Local:
    """Does one task after another in this process."""

    memory: int
    workers: int = 0

    def starmap(self, function: Callable[..., R], tasks: Sequence[tuple[Any, ...]]) -> Iterator[R]:
        """See `Engine`."""
        return (function(*arguments) for arguments in tasks)
