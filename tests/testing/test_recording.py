"""Recording: silent on Python's own containers under real concurrency, loud on broken ones, and
never guessing.
"""

import asyncio
import multiprocessing
import os
import pickle
import queue
import threading
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

import pytest

from tests.support.platforms import needs_unix
from tracekit import CheckFailed, TracekitError
from tracekit.history.models import Refused
from tracekit.testing import Recording, Rejected, assert_holds, assert_linearizable


def use_dict(store: Any, n: int) -> None:
    store[n % 2] = n
    with suppress(KeyError):
        store[1]
        del store[0]


def use_queue(jobs: Any, n: int) -> None:
    with suppress(queue.Empty, queue.Full):
        jobs.put(n, block=False) if n % 3 else jobs.get_nowait()


def use_lock(lock: Any, n: int) -> None:
    with lock:
        lock.acquire(blocking=False)


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    ("make", "model", "use"),
    [
        (dict, None, use_dict),
        (lambda: queue.Queue(3), "queue", use_queue),
        (lambda: queue.LifoQueue(3), "stack", use_queue),
        (deque, "queue", lambda jobs, n: (jobs.append(n), jobs.popleft())),
        (threading.Lock, None, use_lock),
    ],
)
def test_correct_objects_hold(
    make: Callable[[], Any], model: str | None, use: Callable[..., None]
) -> None:
    with Recording(model=model) as recorder, ThreadPoolExecutor(3) as pool:
        list(pool.map(use, [recorder.wrap(make())] * 24, range(24)))
    assert not recorder.folder.exists()


@pytest.mark.parametrize(
    ("target", "model", "use"),
    [(queue.LifoQueue(), "queue", use_queue), (threading.Semaphore(9), "mutex", use_lock)],
)
def test_wrong_objects_do_not(target: Any, model: str, use: Callable[..., None]) -> None:
    with pytest.raises(CheckFailed, match="is violated"), Recording(model=model) as recorder:
        for n in range(4):
            use(recorder.wrap(target), n)


class Store(dict):
    def put(self, key: Any, value: Any) -> object:
        self[key] = value
        if value in ("late", "rejected"):
            raise TimeoutError if value == "late" else Rejected
        return object()

    def cas(self, key: Any, new: Any, expected: Any) -> bool:
        return self.get(key) == expected and bool(self.put(key, new))

    def inc(self, user: int) -> None: ...


def test_keywords_refusals_and_timeouts() -> None:
    with Recording() as recorder:
        store = pickle.loads(pickle.dumps(recorder.wrap(Store(), "ann", keys=None)))
        store.put(value=1, key="x")
        assert store.cas("x", 2, expected=1) and not store.cas("x", 3, 1) and store.keys()
        with pytest.raises(TimeoutError):
            store.put("x", "late")
        store.get("x")
        assert recorder.check().trace.processes == ("ann",)
        with pytest.raises(Rejected):
            store.put("x", "rejected")
        store.get("x")
        with pytest.raises(CheckFailed, match='ann read "rejected"'):
            recorder.check()


@pytest.mark.parametrize(
    ("use", "message"),
    [
        (lambda store: store.clear(), "no built-in model has the operation clear"),
        (lambda store: store.get("x", 0), r"does not match get\(key\)"),
        (lambda store: store.put("x", object()), "cannot be recorded"),
        (lambda store: (store.inc(7), store.get(7)), "seems to have none"),
    ],
)
def test_unclear_calls_are_errors_with_their_location(
    use: Callable[[Any], None], message: str
) -> None:
    with (
        pytest.raises(TracekitError, match=rf"{message}.*\n  at: +test_recording.py:"),
        Recording() as recorder,
    ):
        use(recorder.wrap(Store()))


def test_nothing_passes_unexamined() -> None:
    with (
        pytest.raises(CheckFailed, match="first error was TimeoutError"),
        Recording() as recorder,
        suppress(TimeoutError),
    ):
        recorder.wrap(Store()).put("x", "late")
    with pytest.raises(CheckFailed, match=r"raft\.\* is unknown"):
        assert_holds([("a", "get", "x", None, 0, 1)], "consistency.linearizable", "raft.*")
    with pytest.raises(CheckFailed, match="strict-serializable"):
        assert_linearizable([("a", "txn", None, [("w", "x", 1)], 0, 1)])


def test_an_operation_lasts_until_its_future_or_awaitable_ends() -> None:
    written: Future[None] = Future()
    client = SimpleNamespace(write=lambda value: written, read=lambda: asyncio.sleep(0))
    with Recording() as recorder:
        register = recorder.wrap(client)
        assert register.write(1) is written
        asyncio.run(register.read())
        recorder.check()
        written.set_result(None)
        asyncio.run(register.read())
        with pytest.raises(CheckFailed, match="read nil"):
            recorder.check()


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*fork")
@needs_unix
def test_a_child_that_dies_has_been_recorded_and_logs_are_joined() -> None:
    with (
        pytest.raises(CheckFailed, match="process-1 had already written 1") as failure,
        Recording() as recorder,
    ):
        store = recorder.wrap(Store())  # the child writes to its own copy
        child = multiprocessing.get_context("fork").Process(
            target=lambda: (store.put("x", 1), os._exit(1))
        )
        child.start()
        child.join()
        store.get("x")
        recorder.process("n2").receive(recorder.process("n1").send(to="n2"))
    result = failure.value.result
    assert result["clock.vector"] and [c.check for c in result.required if c.reasons] == []


def test_a_model_of_ones_own_gets_the_names_of_the_methods() -> None:
    class Sum:
        init = 0

        def step(self, state: int, f: str, argument: Any, answer: Any) -> Any:
            return state if (f, sum(argument)) == ("set", answer) else Refused()

    with Recording(model=Sum) as recorder:
        recorder.wrap(SimpleNamespace(set=lambda key, a, b: a + b)).set("x", 1, 2)
        assert recorder.check().verdict == "holds"


def test_transactions() -> None:
    for aborted in (True, False):
        with Recording(expect="snapshot") as recorder:
            for value in (1, 2):
                with recorder.operation("txn") as op:
                    op.answer = [("r", "x", None), ("w", "x", value)]
                    op.failed = aborted and value == 2
            if not aborted:
                with pytest.raises(CheckFailed, match="Lost update"):
                    recorder.check()


def test_a_client_may_have_annotations_that_only_a_type_checker_resolves():
    class Store:
        def write(self, key: Key, value: Value) -> None:  # noqa: F821
            pass

    recording = Recording()
    recording.wrap(Store()).write("x", 1)
    assert len(recording.trace()) == 2
    recording.close(check=False)
