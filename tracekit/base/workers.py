"""Shares many small, independent tasks among forked copies of this process.

Threads would wait for the GIL.

Workers only ever save time. If one does not deliver a result, because the task raised, the result
cannot be pickled or the worker died, this process runs the task itself. So results and errors are
those of a plain loop.
"""

import gc
import io
import os
import pickle
import select
import signal
import sys
import time
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, NoReturn, Self

from tracekit.base.threads import processors, use_one_processor

Reducers = Mapping[type, Callable[[Any], Any]]

MIN_WORK_S = 0.15
"""Starting workers pays if the remaining tasks seem to take this long."""
MAX_WARM_UP_S = 0.5
"""The first task may spend this long on imports, which says nothing about the others."""
QUEUED = 2
"""A worker has this many tasks at a time, so that it need not wait for the next."""
MAX_AHEAD = 200
"""Workers pause when this many results wait for that of a slow task."""
MAX_WASTED = 8
"""Workers are stopped once they have failed this many times more than they have succeeded."""
NUMBER_BYTES = 8

_may_fork = False


def allow_forking() -> None:
    """Only the program that owns the process may call this. Until it does, no worker is started."""
    global _may_fork
    _may_fork = True


def available_workers() -> int:
    """How many workers could run at once."""
    if sys.platform == "linux" and _may_fork:
        return min(processors(), len(os.sched_getaffinity(0)))
    return 0


class Workers[R]:
    """Computes ``task(0)``, ``task(1)`` and so on ahead of time, if that pays.

    Use it in a ``with`` block.

    Parameters
    ----------
    task: it must have no effect but its result.
    total: the number of tasks.
    workers: how many may be started.
    prepare: each worker calls it first.
    reducers: by type, how to pickle what would otherwise lose something on the way.
    """

    def __init__(
        self,
        task: Callable[[int], R],
        total: int,
        workers: int,
        prepare: Callable[[], None],
        reducers: Reducers,
    ) -> None:
        self._task = task
        self._total = total
        self._allowed = workers
        self._prepare = prepare
        self._reducers = reducers
        self._running: list[_Worker] = []
        self._delivered: dict[int, bytes] = {}
        self._unassigned = 0
        self._wasted = 0
        self._last_task_s = 0.0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.stop()

    def result(
        self, number: int, compute_here: Callable[[], R], on_wait: Callable[[], None] = lambda: None
    ) -> R:
        """Returns a task's result. Ask for them in order.

        compute_here: runs the task in this process, where it may show its progress.
        on_wait: called before waiting for a worker.
        """
        # By now the previous task's progress bar is gone, and so is its thread.
        self._start_if_it_pays(number)
        if self._running and number not in self._delivered:
            on_wait()
        self._wait_for(number)
        if number in self._delivered:
            with suppress(Exception):  # A failed task delivers no bytes.
                result: R = pickle.loads(self._delivered.pop(number))
                self._wasted -= 1
                return result
            self._wasted += 1
            if self._wasted >= MAX_WASTED:
                self.stop()
        started = time.perf_counter()
        result = compute_here()
        self._last_task_s = time.perf_counter() - started
        return result

    def stop(self) -> None:
        """Ends the workers for good."""
        self._allowed = 0
        while self._running:
            self._running.pop().kill()

    def _start_if_it_pays(self, done: int) -> None:
        remaining = self._total - done
        workers = min(self._allowed, remaining)
        task_s = self._last_task_s - MAX_WARM_UP_S if done == 1 else self._last_task_s
        if not done or workers < 2 or task_s * remaining < MIN_WORK_S or not _is_only_thread():
            return
        self._allowed = 0
        self._unassigned = done
        try:
            for _ in range(workers):
                self._fork()
        except OSError:  # The system has no room for more processes or pipes.
            self.stop()

    def _wait_for(self, number: int) -> None:
        """Keeps the workers busy until one has delivered this task, or they are stopped."""
        try:
            while self._running:
                self._assign(min(self._total, number + MAX_AHEAD))
                if number in self._delivered:
                    return
                self._collect()
        except EOFError, OSError:  # A worker has died, probably for lack of memory.
            self.stop()

    def _assign(self, end: int) -> None:
        for queued in range(QUEUED):
            for worker in self._running:
                if len(worker.tasks) <= queued and self._unassigned < end:
                    worker.assign(self._unassigned)
                    self._unassigned += 1

    def _collect(self) -> None:
        by_pipe = {worker.results: worker for worker in self._running}
        poll = select.poll()
        for pipe in by_pipe:
            poll.register(pipe, select.POLLIN)
        for pipe, _ in poll.poll():
            number, pickled = by_pipe[pipe].receive()
            self._delivered[number] = pickled

    def _fork(self) -> None:
        their_orders, orders = os.pipe()
        results, their_results = os.pipe()
        # A signal must not raise in the copy, which would then carry on with the rest of the
        # command.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT, signal.SIGTERM])
        try:
            pid = os.fork()
            if pid == 0:
                self._serve(their_orders, their_results, unused=[orders, results])
            self._running.append(_Worker(pid, orders, results))
        finally:
            os.close(their_orders)
            os.close(their_results)
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    def _serve(self, orders: int, results: int, unused: list[int]) -> NoReturn:
        """The life of a worker.

        It ends when it is killed, when its parent is gone, or when memory runs out.
        """
        try:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            # Ctrl-C is the parent's business.
            signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])
            for pipe in (
                *unused,
                *(pipe for other in self._running for pipe in (other.orders, other.results)),
            ):
                os.close(pipe)
            gc.freeze()  # Collecting the parent's objects would copy their pages.
            use_one_processor()
            self._prepare()
            with os.fdopen(results, "wb") as output:
                while True:
                    pickled = self._run(_read_number(orders))
                    output.write(len(pickled).to_bytes(NUMBER_BYTES) + pickled)
                    output.flush()
        finally:
            os._exit(0)  # The buffers and the exit handlers belong to the parent.

    def _run(self, number: int) -> bytes:
        buffer = io.BytesIO()
        pickler = pickle.Pickler(buffer, pickle.HIGHEST_PROTOCOL)
        pickler.dispatch_table = self._reducers
        try:
            pickler.dump(self._task(number))
        except MemoryError:
            raise
        except Exception:
            return b""
        return buffer.getvalue()


class _Worker:
    """The parent's end of a worker."""

    def __init__(self, pid: int, orders: int, results: int) -> None:
        self.pid = pid
        self.orders = orders
        self.results = results
        self.tasks: deque[int] = deque()

    def assign(self, number: int) -> None:
        os.write(self.orders, number.to_bytes(NUMBER_BYTES))
        self.tasks.append(number)

    def receive(self) -> tuple[int, bytes]:
        pickled = _read(self.results, _read_number(self.results))
        return self.tasks.popleft(), pickled

    def kill(self) -> None:
        # If SIGCHLD is ignored, the system reaps it.
        with suppress(ProcessLookupError, ChildProcessError):
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        os.close(self.orders)
        os.close(self.results)


def _is_only_thread() -> bool:
    """Whether forking is safe.

    A lock that another thread holds, even a library's, would stay locked in the copy.
    """
    try:
        return len(os.listdir("/proc/self/task")) == 1  # noqa: PTH208
    except OSError:
        return False


def _read_number(pipe: int) -> int:
    return int.from_bytes(_read(pipe, NUMBER_BYTES))


def _read(pipe: int, size: int) -> bytes:
    """Reads exactly this many bytes. Raises EOFError if the other end is closed."""
    data = bytearray()
    while len(data) < size:
        piece = os.read(pipe, size - len(data))
        if not piece:
            raise EOFError
        data += piece
    return bytes(data)
