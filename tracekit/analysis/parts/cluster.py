"""The engine for a Dask cluster.

Workers exchange rows through files, so all that it needs from Dask are retries.
"""

import logging
import os
import pickle
import signal
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import CancelledError
from contextlib import ExitStack, contextmanager
from itertools import islice
from typing import Any

from tracekit.base import installation
from tracekit.base.immutable import immutable
from tracekit.base.memory import BASE, MINIMUM, keep_freed, set_limit
from tracekit.base.threads import Task
from tracekit.base.usercode import safe_child_imports
from tracekit.base.words import size
from tracekit.errors import TracekitError

# How long to wait for the scheduler, and for a worker if there is none.
CONNECT_S = 10.0
WORKERS_S = 60.0
TASKS_PER_WORKER = 4
"""How many tasks are submitted ahead."""
USABLE = 0.7
"""The share of its memory limit at which Dask begins to hold a worker back."""
# The memory of the client with its scheduler, and what Dask adds to each worker.
CLIENT = 250_000_000
WORKER = 80_000_000
WAIT_FOR_RESTARTS = {"distributed.deploy.lost-worker-timeout": "365 days"}
"""By default, a local cluster drops a worker for good if it is down 15 s after it died. That would
hit a worker that restarts slowly, and one that has come back and then died again."""


@immutable
class Cluster:
    """See `Engine`.

    at: the option that names it.
    """

    client: Any
    at: str
    workers: int
    memory: int

    def starmap[R](
        self, function: Callable[..., R], tasks: Sequence[tuple[Any, ...]]
    ) -> Iterator[R]:
        """See `Engine`. Raises TracekitError TK116 if the cluster fails."""
        import cloudpickle

        wanted = installation.describe_installation()
        run = _runner(wanted)
        submitted = (
            self.client.submit(run, cloudpickle.dumps((function, task)), pure=False)
            for task in tasks
        )
        with _failing_as(self.at):
            futures = deque(islice(submitted, TASKS_PER_WORKER * self.workers))

        while futures:
            with _failing_as(self.at):
                worker_has, succeeded, outcome = self._wait(futures.popleft())
                futures.extend(islice(submitted, 1))
            if worker_has != wanted:
                raise TracekitError(
                    "TK116",
                    "a worker has a different version of tracekit",
                    at=self.at,
                    found=worker_has,
                    want=wanted,
                    help="install the same release or commit on all workers, then restart them",
                )
            if not succeeded:
                raise outcome
            yield outcome

    def _wait(self, future: Any) -> Any:
        """Dask would wait for ever if all workers are gone."""
        # Dask's own timeout would cancel the transfer.
        staffed = time.monotonic()
        fetching = Task(future.result)
        while not fetching.wait(1):
            if self.client.status != "running":
                raise OSError("the connection to the scheduler was lost")
            if self.client.nthreads():
                staffed = time.monotonic()
            elif time.monotonic() - staffed > WORKERS_S:
                raise OSError(f"the cluster has had no workers for {WORKERS_S:g} s")
        return fetching.result()


def _runner(wanted: str) -> Callable[[bytes], tuple[str, bool, Any]]:
    """What a worker is sent.

    It is sent as code, so that it can say which tracekit the worker has, if any.
    """
    import cloudpickle

    cloudpickle.register_pickle_by_value(installation)
    describe_installation = installation.describe_installation

    def run(task: bytes) -> tuple[str, bool, Any]:
        installed = describe_installation()
        if installed != wanted:
            return installed, False, None
        function, arguments = pickle.loads(task)
        try:
            return installed, True, function(*arguments)
        except Exception as error:  # The client must tell the task's errors from the cluster's.
            return installed, False, error

    return run


@contextmanager
def _failing_as(at: str) -> Iterator[None]:
    from distributed import KilledWorker

    try:
        yield
    except KilledWorker:
        hint = "they may have run out of memory, so give them more, or lower --max-memory"
        raise TracekitError(
            "TK116", "several workers died on the same task", at=at, help=hint
        ) from None
    except (OSError, CancelledError, RuntimeError, ValueError) as error:
        hint = "check that the scheduler is running there, and that it has workers"
        found = str(error).partition("\n")[0] or "the connection to the scheduler was lost"
        raise TracekitError(
            "TK116", "cannot use the cluster", at=at, found=found, help=hint
        ) from None


@contextmanager
def dask_engine(name: str, memory: int, is_asked: bool) -> Iterator[Cluster]:
    """Starts a local cluster (``dask``, ``dask:4``), or connects to one (``dask:tcp://HOST:PORT``).

    memory: for all processes of a local cluster together. If it `is_asked` for, it also limits each
        remote task.

    Raises
    ------
    TracekitError: TK116 if Dask is not installed, or if the cluster cannot be used.
    """
    at = f"--engine {name}"
    address = name.partition(":")[2]
    try:
        from distributed import Client
    except ImportError:
        raise TracekitError(
            "TK116", "Dask is not installed", at=at, help="pip install 'tracekit[cluster]'"
        ) from None
    with ExitStack() as stack:
        # Failures become errors.
        for logger in map(logging.getLogger, ("distributed", "distributed.client")):
            stack.callback(logger.setLevel, logger.level)
            logger.setLevel(logging.CRITICAL)
        with _failing_as(at):
            if not address or address.isdecimal():
                workers = int(
                    address or max(1, min(os.cpu_count() or 1, (memory - CLIENT) // (4 * MINIMUM)))
                )
                each = _share(memory, workers, at)
                client = stack.enter_context(
                    Client(stack.enter_context(_local(workers)), set_as_default=False)
                )
                client.register_plugin(_local_worker(each + WORKER))
            else:
                client = stack.enter_context(
                    Client(address, timeout=CONNECT_S, set_as_default=False)
                )
                client.wait_for_workers(1, timeout=WORKERS_S)
                workers, each = _capacity(client, memory if is_asked else None)
        yield Cluster(client, at, workers, max(each, MINIMUM) - BASE)


def _share(memory: int, workers: int, at: str) -> int:
    each = (memory - CLIENT) // max(1, workers) - WORKER
    if not workers or each < MINIMUM:
        raise TracekitError(
            "TK116",
            "not enough memory for this many workers",
            at=at,
            found=size(memory),
            want=f"at least one worker, and {size(CLIENT + max(1, workers) * (MINIMUM + WORKER))}",
        )
    return each


@contextmanager
def _local(workers: int) -> Iterator[Any]:
    """Runs a cluster on this machine, which restarts each worker that dies."""
    import dask
    from distributed import LocalCluster

    with (
        safe_child_imports(),
        dask.config.set(WAIT_FOR_RESTARTS),
        LocalCluster(
            n_workers=workers,
            threads_per_worker=1,
            memory_limit=0,
            host="127.0.0.1",
            silence_logs=logging.CRITICAL,
            dashboard_address=None,
            scheduler_kwargs={"dashboard": False, "dashboard_address": "127.0.0.1:0"},
        ) as cluster,
    ):
        yield cluster


def _local_worker(memory: int) -> Any:
    """Sets up each local worker, also one that replaces another.

    Ctrl-C reaches them all, but the client stops them.
    """
    from distributed import WorkerPlugin

    class LocalWorker(WorkerPlugin):  # type: ignore[misc]  # Dask's types are not followed
        def setup(self, worker: Any) -> None:
            set_limit(memory)
            # Dask makes the allocator give back every freed array, and fresh pages are slow.
            keep_freed()
            signal.signal(signal.SIGINT, signal.SIG_IGN)

    return LocalWorker()


def _capacity(client: Any, asked: int | None) -> tuple[int, int]:
    """How many tasks an existing cluster does at once, and the memory of each.

    A worker's threads share its memory.
    """
    workers = client.scheduler_info(n_workers=-1)["workers"].values()
    limits = [
        round(USABLE * worker["memory_limit"] / worker["nthreads"])
        for worker in workers
        if worker["memory_limit"]
    ]
    if asked:
        limits.append(asked)
    threads = sum(worker["nthreads"] for worker in workers)
    return threads, min(limits, default=4 * MINIMUM)
