"""The calls of all threads, tasks and processes of a test, in one file whose order is real time.

A line is appended before each call and another after it. Appends are atomic, so if one call's last
line precedes another's first, it returned before the other began. No clocks are compared, and no
lock can be held across a fork.
"""

import asyncio
import json
import os
import re
import reprlib
import threading
import time
import weakref
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from types import FrameType
from typing import Any

from tracekit.base.descriptors import O_BINARY, append
from tracekit.errors import TracekitError
from tracekit.history.canonical import plain
from tracekit.history.intervals import Outcome
from tracekit.record.clients import Rejected, describe_error

Place = tuple[str | None, int | None]
REDIS = "redis"
MEMCACHED = "memcached"
UNNAMED = re.compile(r"(Thread|Task|Dummy|ThreadPoolExecutor|asyncio)[-_]\d")
"""Python's default names. Their numbers depend on which tests ran before."""
_CALLERS: weakref.WeakKeyDictionary[object, str] = weakref.WeakKeyDictionary()
"""Our own ids for threads and tasks. Python reuses an id when its thread or task ends."""


@dataclass
class Call:
    """One call as the journal has it.

    Attributes
    ----------
    f: the name of the method, or what it was renamed to. arguments: by parameter, in the order of
        the signature.
    literal: f, key and value were given by hand, so no convention applies.
    source, line: where it was called.
    invoked, completed: the number of the journal's line, and the wall clock in ns; None: it has not
        returned.
    error, raised: the exception in words, and the names of its classes.
    unrecordable: why `arguments` or `answer` is missing.
    store: `REDIS` or `MEMCACHED` if the client is one of theirs.
    """

    client: str
    f: str
    arguments: dict[str, Any]
    literal: bool
    source: str | None
    line: int | None
    invoked: tuple[int, int]
    completed: tuple[int, int] | None = None
    outcome: Outcome = "info"
    answer: Any = None
    error: str | None = None
    raised: list[str] = field(default_factory=list)
    unrecordable: dict[str, str] = field(default_factory=dict)
    store: str = ""

    def error_of(self, summary: str, step: str) -> TracekitError:
        """The error TK322, which says that the meaning of this call is not clear."""
        given = "..."
        if "arguments" not in self.unrecordable:
            given = ", ".join(
                reprlib.repr(value) for name, value in self.arguments.items() if name != "noreply"
            )
        at = f"{self.source}:{self.line}" if self.source else self.client
        return TracekitError("TK322", summary, at=at, found=f"{self.f}({given})", help=step)


@dataclass(frozen=True)
class Journal:
    """The journal file, which must exist, and the test's process id.

    It keeps nothing open, so it can be pickled.
    """

    path: Path
    pid: int

    def invoke(
        self,
        client: str | None,
        f: str,
        arguments: Mapping[str, Any],
        place: Place,
        literal: bool = False,
        *,
        store: str = "",
    ) -> str:
        """Notes that a call begins, and returns its id. client None: the current task or thread."""
        op = os.urandom(8).hex()
        source, line = place
        caller = (client, client) if client else self._caller()
        entry = {
            "op": op,
            "caller": caller,
            "f": f,
            "literal": literal,
            "source": source,
            "line": line,
        }
        self._append(entry | {"store": store}, "arguments", arguments)
        return op

    def complete(
        self, op: str, answer: Any = None, error: BaseException | None = None, failed: bool = False
    ) -> None:
        """Notes that a call returned or raised.

        After an exception it may have taken effect, unless `Rejected`.
        """
        failed = failed or isinstance(error, Rejected)
        if failed:
            outcome = "fail"
        elif error is None:
            outcome = "ok"
        else:
            outcome = "info"
        entry: dict[str, Any] = {"op": op, "outcome": outcome}
        if error is not None:
            entry |= {
                "error": plain(describe_error(error)),
                "raised": [kind.__name__ for kind in type(error).__mro__],
            }
        self._append(entry, "answer", answer)

    def calls(self) -> list[Call]:
        """All calls so far, in the order they began.

        O(n). Raises TracekitError TK323 if the file is damaged.
        """
        calls: dict[str, Call] = {}
        clients: dict[str, str] = {}
        used: Counter[str] = Counter()
        for index, entry in enumerate(self._entries()):
            op = entry.pop("op")
            moment = (index, entry.pop("time"))
            unrecordable = entry.pop("unrecordable", {})
            if "caller" in entry:
                identity, name = entry.pop("caller")
                if identity not in clients:
                    used[name] += 1
                    numbered = used[name] > 1 or name in ("thread", "task", "process")
                    clients[identity] = f"{name}-{used[name]}" if numbered else name
                calls[op] = Call(clients[identity], invoked=moment, **entry)
            else:
                vars(calls[op]).update(entry, completed=moment)
            calls[op].unrecordable |= unrecordable
        return list(calls.values())

    @property
    def succeeded(self) -> bool:
        """Whether any call has returned."""
        return any(entry.get("outcome") == "ok" for entry in self._entries())

    def _entries(self) -> Iterator[dict[str, Any]]:
        *lines, _being_written = self.path.read_bytes().split(b"\n")
        for number, line in enumerate(lines, 1):
            try:
                yield json.loads(line)
            except ValueError:
                raise TracekitError(
                    "TK323",
                    "the recording is damaged",
                    at=f"{self.path}, line {number}",
                    help="temporary files must be on a local disk with free space",
                ) from None

    def _append(self, entry: dict[str, Any], name: str, value: Any) -> None:
        try:
            entry[name] = plain(value)
        except (TypeError, RecursionError) as error:
            # raised here, it would end a thread and not the test
            entry |= {name: None, "unrecordable": {name: str(error)}}
        line = json.dumps(entry | {"time": time.time_ns()}).encode() + b"\n"
        with suppress(FileNotFoundError):  # the recording is over
            file = os.open(self.path, os.O_WRONLY | os.O_APPEND | O_BINARY)
            try:
                append(file, line)
            finally:
                os.close(file)

    def _caller(self) -> tuple[str, str]:
        """The id and the name of the current task, or else thread."""
        task = None
        thread = threading.current_thread()
        with suppress(RuntimeError):
            task = asyncio.current_task()
        kind, name = ("task", task.get_name()) if task else ("thread", thread.name)
        if not task and thread is threading.main_thread():
            name = "main" if os.getpid() == self.pid else "process"
        identity = _CALLERS.setdefault(task or thread, os.urandom(8).hex())
        is_unusable = UNNAMED.match(name) or name == "nemesis"
        return f"{os.getpid()} {identity}", kind if is_unusable else name


def place_of(site: FrameType) -> Place:
    """The file and line of a call, unless one of Python's own threads or pools made it."""
    module = site.f_globals.get("__name__", "")
    if module.partition(".")[0] in ("threading", "concurrent", "multiprocessing", "asyncio"):
        return None, None
    return site.f_code.co_filename.rpartition(os.sep)[2], site.f_lineno
