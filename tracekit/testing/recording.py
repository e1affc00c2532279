"""Recording: what one test's threads, tasks and processes did, joined and checked at its end."""

import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Self, Unpack, cast
from urllib.parse import quote

from tracekit.api import Settings, execution_of, patterns_of, settings_of
from tracekit.api.result import CheckFailed, Result
from tracekit.checks.consistency.history import transactional
from tracekit.errors import TracekitError, nearest
from tracekit.testing.assertions import LINEARIZABLE, assert_holds, examined_nothing
from tracekit.testing.conventions import history_of, with_counts
from tracekit.testing.journal import Journal, place_of
from tracekit.testing.proxy import Proxy
from tracekit.trace.origins.time_sources import on_machine
from tracekit.trace.recorder import Recorder, name_machine
from tracekit.trace.run import PROGRESS, Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

__tracebackhide__ = True

VARIABLE = "TRACEKIT_RECORDING"
"""The environment variable that holds the folder of the test's recording."""
JOURNAL = "calls"


@dataclass(slots=True)
class Pending:
    """An operation under way. Set its `answer`; set `failed` if it certainly had no effect."""

    answer: Any = None
    failed: bool = False


class Recording:
    """Records a test, and checks it at the end of a ``with`` block.

    The pytest fixture `recorder` is a `Recording`.

    Child processes can use it and its wrapped clients, after a fork or by pickling. Other programs
    use `inherited`.

    Parameters
    ----------
    settings: see `require`.

    Attributes
    ----------
    folder: a temporary folder. Every ``*.jsonl`` file in it is read as the log of a process. With
        ``lines=``,
        so is every ``*.log`` file.
    """

    def __init__(self, **settings: Unpack[Settings]) -> None:
        settings_of(settings)
        self._attach(Path(tempfile.mkdtemp(prefix="tracekit-")), os.getpid())
        self._settings = settings
        self._journal.path.touch()

    def _attach(self, folder: Path, pid: int) -> Self:
        self.folder = folder
        self._journal = Journal(folder / JOURNAL, pid)
        self._settings = {}
        self._recorders: list[Recorder] = []
        self._checked_bytes = -1
        return self

    def __getstate__(self) -> tuple[Path, int]:
        return self.folder, self._journal.pid

    def __setstate__(self, state: tuple[Path, int]) -> None:
        self._attach(*state)

    @classmethod
    def inherited(cls) -> Self:
        """The recording of the test that started this program.

        Raises TracekitError TK323 if there is none.
        """
        if VARIABLE not in os.environ or not Path(os.environ[VARIABLE], JOURNAL).is_file():
            step = (
                "start this program from a test that uses the recorder fixture, "
                f"or set {VARIABLE} to recorder.folder"
            )
            raise TracekitError("TK323", "no test is recording", at=VARIABLE, help=step)
        return cls.__new__(cls)._attach(Path(os.environ[VARIABLE]), pid=0)

    def require(self, **settings: Unpack[Settings]) -> None:
        """Says what to check, with the keywords of `tracekit.analyze`.

        By default, calls must be linearizable.
        """
        settings_of(settings)
        self._settings.update(settings)
        self._checked_bytes = -1

    def wrap[T](self, client: T, name: str | None = None, /, **methods: str | None) -> T:
        """Returns a proxy for `client` that records its public methods as operations.

        All wrapped objects count as clients of one store. Raises TracekitError TK322 for a method
        that `client` lacks.

        name: the client's name. By default, each thread, task and process that calls it is a
            client.
        methods: the model's name for a method, as in ``fetch="read"``, or None if the method is not
            an operation.

        | Call | Recorded as |
        | --- | --- |
        | `put(k, v)`, `get(k)`, `cas(k, old, new)`, `push(v)` | The model's call. An extra first argument is the key. |
        | `set`, `compare_and_set`, `incr`, `decr`, `discard` | A write, cas, increment, decrement or removal |
        | `store[k]`, `store[k] = v`, `del store[k]`, `delete(k)` | A read, write or delete |
        | `put` and `get` on a queue or stack, and `with lock:` | The model's own calls |
        | `cas` or `setnx` returns False | It had no effect, and the value was not the expected one. |
        | `inc` or `dec` returns a number | The count after the call, or before it |
        | A call raises `Rejected` or `Full` | It had no effect. Raise `Rejected` if a `cas` fails spuriously. |
        | A read raises `KeyError`, or a dequeue raises `Empty` | It found nothing. |
        | Any other exception, or no return | It may take effect at any later time, or never. |
        | A call returns an awaitable or a future | The operation ends when that completes. |
        | `connect`, `close`, `ping`, `join`, `qsize`, `len()`, `in` | Not recorded |

        The arguments `timeout` and `block` are ignored. Values are compared as JSON, bytes count as
        strings, and ``b"1"`` equals ``1``. Your own model gets the method names unchanged, and its
        key is the parameter `key`.

        For redis-py, pymemcache and python-memcached, a test may use the calls from one of these
        rows:

        | Store | Calls |
        | --- | --- |
        | Redis strings | get, set (nx, xx, get), setex, setnx, getset, getdel, incr, decr, append, delete, exists |
        | Redis sets | sadd, srem, sismember, smembers |
        | Redis lists | Either lpush or rpush, and either lpop or rpop. The length that a push returns is not checked. |
        | memcached | get, set, add, replace, append, incr, decr, delete, gets, cas |

        Each call takes one key and one value. A key that may expire during the test is an error,
        and so is a call that does not wait for its reply. Create pymemcache's client with
        ``default_noreply=False``.
        """
        for method in methods:
            if not hasattr(client, method):
                near = nearest(method, dir(client))
                step = (
                    f"write recorder.require({method}=...)"
                    if method in Settings.__annotations__
                    else None
                )
                summary = f"{type(client).__name__} has no method {method}"
                raise TracekitError("TK322", summary, at="wrap", near=near, help=step)
        return cast(T, Proxy(client, self._journal, name, methods))

    @contextmanager
    def operation(self, f: str, key: Any = None, value: Any = None) -> Iterator[Pending]:
        """Records a block as one operation.

        If it raises anything but `Rejected`, its outcome is unknown.
        """
        pending = Pending()
        place = place_of(sys._getframe(2))
        op = self._journal.invoke(None, f, {"key": key, "value": value}, place, literal=True)
        try:
            yield pending
        except BaseException as error:
            self._journal.complete(op, pending.answer, error, pending.failed)
            raise
        self._journal.complete(op, pending.answer, failed=pending.failed)

    def process(self, name: str, run: Run | None = None) -> Recorder:
        """A `Recorder` for the events and messages of one node.

        `check` closes it; a child process closes its own.
        """
        recorder = Recorder(self.folder / f"{quote(name, safe='')}.jsonl", name, run)
        self._recorders.append(recorder)
        return recorder

    @property
    def logs(self) -> list[Path]:
        """The logs that processes wrote, apart from the journal of calls."""
        return [*sorted(self.folder.glob("*.jsonl")), *self._described_logs]

    @property
    def _described_logs(self) -> list[Path]:
        return sorted(self.folder.glob("*.log")) if self._settings.get("lines") else []

    @property
    def succeeded(self) -> bool:
        """Whether any recorded call has returned."""
        return self._journal.succeeded

    @property
    def _size(self) -> int:
        """How many bytes were recorded."""
        return sum(path.stat().st_size for path in (self._journal.path, *self.logs))

    def trace(self) -> Trace:
        """All that was recorded so far.

        Raises TracekitError TK322 for a call whose meaning is not clear.
        """
        model = self._settings.get("model")
        history = history_of(
            self._journal.calls(), None if model is None else str(model).partition(":")[0].strip()
        )
        logs: list[Path | Trace] = [*sorted(self.folder.glob("*.jsonl"))]
        if self._settings.get("lines"):
            logs.append(on_machine(self._read_described(), name_machine()))
        if not logs:
            return history
        if len(history):
            logs.append(on_machine(history, name_machine()))
        return replace(execution_of(logs, {}).trace, path=history.path)

    def _read_described(self) -> Trace:
        if not self._described_logs:
            step = (
                f"have each process write to NAME.log in recorder.folder, which is also ${VARIABLE}"
            )
            raise TracekitError(
                "TK101", "there is no log for the lines to describe", at="lines=", help=step
            )
        return execution_of(self._described_logs, {"lines": self._settings["lines"]}).trace

    def check(self) -> Result:
        """Checks the calls so far.

        Raises `CheckFailed` unless the run holds, and also if no call has succeeded.
        """
        self._close_recorders()
        self._checked_bytes = self._size
        trace = self.trace()
        settings = self._settings.copy()
        settings.pop("lines", None)  # The logs have been read.
        if "model" in settings and not all(call.literal for call in self._journal.calls()):
            settings["model"] = with_counts(settings["model"])
        if not len(trace):
            raise CheckFailed(
                "nothing was recorded; make your calls on the object that recorder.wrap(client) "
                "returns"
            )
        if not self.logs and not trace.is_kind(Kind.OK).any():
            errors = (
                f"; the first error was {call.error}"
                for call in self._journal.calls()
                if call.error
            )
            raise CheckFailed(
                f"no recorded call succeeded, so there is nothing to check{next(errors, '')}"
            )

        only_calls = not self.logs and not transactional(execution_of(trace, settings))
        patterns = set(patterns_of(settings)) - {PROGRESS}
        if only_calls and not patterns and not settings.get("expect"):
            return assert_holds(trace, LINEARIZABLE, **settings)
        return assert_holds(trace, **settings)

    def check_so_far(self) -> None:
        """Like `check`, except that a run which has nothing to examine yet passes.

        Such a run still counts as unchecked.
        """
        try:
            self.check()
        except CheckFailed as failure:
            if not examined_nothing(failure):
                raise
            self._checked_bytes = -1

    @property
    def checked(self) -> bool:
        """Whether `check` has seen all that was recorded."""
        return self._checked_bytes == self._size

    def close(self, check: bool = True) -> None:
        """Checks what has not been checked, and removes the files. Later calls are not recorded."""
        try:
            if check and not self.checked:
                self.check()
        finally:
            self._close_recorders()
            shutil.rmtree(self.folder, ignore_errors=True)

    def _close_recorders(self) -> None:
        for recorder in self._recorders:
            recorder.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *exception: object) -> None:
        if os.getpid() == self._journal.pid:
            self.close(check=kind is None)
        else:  # a child only ends its own part
            self._close_recorders()
