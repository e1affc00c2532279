"""Shares many small, independent tasks among forked copies of this process.

Threads would wait for the GIL.

Workers only ever save time. If one does not deliver a result, because the task raised, the result
cannot be pickled or the worker died, this process runs the task itself. So results and errors are
those of a plain loop.

Each worker has its own connection, so either end sees the other die. The workers of
`ProcessPoolExecutor` share a queue instead: they outlive a command that is killed, and killing them
while they send 300 kB results kept the command from ever exiting in 4 of 30 tries.
"""

import gc
import io
import os
import pickle
import signal
import sys
import time
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, NoReturn, Self
lazy from multiprocessing.connection import Connection, Pipe, wait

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

    forks_among_threads = False
    """Set this only if the task needs no lock that another thread may hold."""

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
        if not done or workers < 2 or task_s * remaining < MIN_WORK_S:
            return
        if not (self.forks_among_threads or _is_only_thread()):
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
        ready = wait([worker.connection for worker in self._running])
        for worker in self._running:
            if worker.connection in ready:
                number, pickled = worker.receive()
                self._delivered[number] = pickled

    def _fork(self) -> None:
        ours, theirs = Pipe()
        # A signal must not raise in the copy, which would then carry on with the rest of the
        # command.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT, signal.SIGTERM])
        try:
            pid = os.fork()
            if pid == 0:
                self._serve(theirs, [ours, *(other.connection for other in self._running)])
            self._running.append(_Worker(pid, ours))
        finally:
            theirs.close()
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    def _serve(self, parent: Connection, unused: list[Connection]) -> NoReturn:
        """The life of a worker.

        It ends when it is killed, when its parent is gone, or when memory runs out.
        """
        try:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            # Ctrl-C is the parent's business.
            signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])
            for connection in unused:
                connection.close()
            gc.freeze()  # Collecting the parent's objects would copy their pages.
            use_one_processor()
            self._prepare()
            while True:
                parent.send_bytes(self._run(parent.recv()))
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

    def __init__(self, pid: int, connection: Connection) -> None:
        self.pid = pid
        self.connection = connection
        self.tasks: deque[int] = deque()

    def assign(self, number: int) -> None:
        self.connection.send(number)
        self.tasks.append(number)

    def receive(self) -> tuple[int, bytes]:
        pickled = self.connection.recv_bytes()
        return self.tasks.popleft(), pickled

    def kill(self) -> None:
        # If SIGCHLD is ignored, the system reaps it.
        with suppress(ProcessLookupError, ChildProcessError):
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        self.connection.close()


def _is_only_thread() -> bool:
    """Whether forking is safe.

    A lock that another thread holds, even a library's, would stay locked in the copy.
    """
    try:
        return len(os.listdir("/proc/self/task")) == 1  # noqa: PTH208
    except OSError:
        return False
