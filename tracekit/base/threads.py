"""Threads for work that releases the GIL, as Arrow and compiled kernels do.

`ThreadPoolExecutor` does not fit a process with a memory limit. Where there is barely room for a
thread, it raises an error or hangs, while a `Task` runs in the caller's thread.
"""

import mmap
import os
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from itertools import chain, islice
from math import inf

MIN_SLICE = 200_000
"""Fewer rows than this are not worth a thread."""
THREAD_BYTES = 32 << 20
"""The memory for a thread's stack and its first allocations."""
_spared = ContextVar("spared", default=0)


def require_memory(size: int) -> None:
    """Raises MemoryError unless this much can be allocated.

    Use it before a call that could not recover from a failed allocation.
    """
    try:
        mmap.mmap(-1, size, access=mmap.ACCESS_COPY).close()
    except OSError:
        raise MemoryError from None


class Task[R]:
    """A call in a daemon thread.

    Unlike with `concurrent.futures`, the process can exit without waiting for it.
    """

    def __init__(self, call: Callable[[], R]) -> None:
        self._error: BaseException | None = None
        self._thread = threading.Thread(target=self._run, args=(call,), daemon=True)
        try:
            # Python waits for ever for a thread that runs out of memory as it starts.
            require_memory(THREAD_BYTES)
            self._thread.start()
        except RuntimeError, MemoryError:
            self._run(call)

    def _run(self, call: Callable[[], R]) -> None:
        try:
            self._result = call()
        except BaseException as error:
            self._error = error

    def wait(self, seconds: float) -> bool:
        """Waits at most this long, and returns whether the call has ended."""
        if self._thread.is_alive():
            self._thread.join(seconds)
        return not self._thread.is_alive()

    def result(self, processor_s: float = inf) -> R:
        """Returns what the call returns, or raises what it raises.

        Raises TimeoutError after `processor_s` seconds of processor time, so a busy machine does
        not cause one. The call keeps running.
        """
        deadline = time.process_time() + processor_s
        while self._thread.is_alive():
            if time.process_time() > deadline:
                raise TimeoutError
            self._thread.join(0.1)
        if self._error:
            raise self._error
        return self._result


def parallel_map[T, R](function: Callable[[T], R], items: Sequence[T]) -> list[R]:
    """Applies the function to each item, on all processors."""
    if len(items) < 2 or processors() < 2:
        return list(map(function, items))
    free = threading.Semaphore(processors())

    def work(item: T) -> R:
        try:
            return function(item)
        finally:
            free.release()

    tasks = [Task(partial(work, item)) for item in items if free.acquire()]
    return [task.result() for task in tasks]


def parallel_stream[T, R](function: Callable[[T], R], items: Iterator[T]) -> Iterator[R]:
    """Yields the results of `parallel_map` in order, taking only one item per processor ahead."""
    first = list(islice(items, 2))
    if len(first) < 2 or processors() < 2:
        yield from map(function, chain(first, items))
        return
    tasks: deque[Task[R]] = deque()
    for item in chain(first, items):
        tasks.append(Task(partial(function, item)))
        if len(tasks) > processors():
            yield tasks.popleft().result()
    while tasks:
        yield tasks.popleft().result()


def slices(length: int) -> list[slice]:
    """Divides rows among the processors, for `parallel_map`.

    No result may depend on where they are divided.
    """
    worthwhile = length // MIN_SLICE
    parts = min(processors(), worthwhile) if worthwhile else 1
    return [slice(length * part // parts, length * (part + 1) // parts) for part in range(parts)]


@contextmanager
def sparing_one_processor() -> Iterator[None]:
    """Within the block, this thread's parallel work leaves a processor to another thread."""
    token = _spared.set(1)
    try:
        yield
    finally:
        _spared.reset(token)


def use_one_processor() -> None:
    """From now on, this thread's parallel work starts no threads.

    The reason is that other processes keep the processors busy.
    """
    _spared.set(os.cpu_count() or 1)


def processors() -> int:
    """How many threads may work at once."""
    return max(1, min(os.cpu_count() or 1, 8) - _spared.get())
