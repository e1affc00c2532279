"""Who does the tasks. An engine offers one function, and may repeat any task.

Workers exchange scratch files, so an engine needs no shuffle of its own.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Protocol

from tracekit.base.immutable import immutable

if TYPE_CHECKING:
    from tracekit.analysis.parts.scratch import Scratch

Progress = Callable[[str, int, int], None]
"""Is told what is being done, how many of its steps are done, and their total."""


class Engine(Protocol):
    """Runs tasks, here or elsewhere."""

    @property
    def workers(self) -> int:
        """How many tasks it can do at once, or 0 if it does them in this process."""

    @property
    def memory(self) -> int:
        """How many bytes one task may use for its rows."""

    def starmap[R](
        self, function: Callable[..., R], tasks: Sequence[tuple[Any, ...]]
    ) -> Iterator[R]:
        """Yields ``function(*arguments)`` for each task, in order. Raises what a task raises."""


@immutable
class Local:
    """Does one task after another in this process."""

    memory: int
    workers: int = 0

    def starmap[R](
        self, function: Callable[..., R], tasks: Sequence[tuple[Any, ...]]
    ) -> Iterator[R]:
        """See `Engine`."""
        return (function(*arguments) for arguments in tasks)


@immutable
class Workplace:
    """Where and how the work on large runs is done.

    for_report: keep a part to draw.
    """

    engine: Engine
    scratch: Scratch
    progress: Progress = lambda what, done, total: None
    for_report: bool = False

    def tasks[R](
        self, what: str, function: Callable[..., R], tasks: Sequence[tuple[Any, ...]]
    ) -> Iterator[R]:
        """Has the engine do some tasks, and reports the progress."""
        self.progress(what, 0, len(tasks))
        for done, result in enumerate(self.engine.starmap(function, tasks), 1):
            self.progress(what, done, len(tasks))
            yield result
