"""Instruments a program.

The recorder keeps the clocks, and writes each event before its call returns.
"""

import dataclasses
import datetime
import errno
import json
import os
import threading
import time
import weakref
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from contextvars import ContextVar
from enum import Enum
from math import isfinite
from pathlib import Path
from types import TracebackType
from typing import Any
from uuid import UUID, getnode
lazy import hashlib
lazy import platform

lazy import msgspec

from tracekit.base.descriptors import O_BINARY, unlock
from tracekit.trace.recording.context import HEADER, Context, header_of, parse_context
from tracekit.trace.recording.raft_state import RaftState, describe_change, read_fields, read_log
from tracekit.trace.recording.recovery import ClockState, lock, recover_state
from tracekit.trace.run import MACHINE, Run
from tracekit.trace.schema import CAUSE, NEMESIS, VERSION, Kind

Fields = Mapping[str, Any] | None

RESERVED = frozenset(
    (
        "process",
        "seq",
        "kind",
        "name",
        "time_ns",
        "lamport",
        "vclock",
        "message",
        "peer",
        "op",
        "f",
        "key",
        "value",
    )
)
"""The columns that the recorder fills in itself. `fields` may contain any others."""
_SCALARS = frozenset((str, int, bool, type(None)))
"""The types whose values JSON holds as they are. A float may be NaN."""


class Recorder:
    """Records one process's events as JSON Lines, each with one write(2) before the call returns.

    Killing the process loses nothing that another process could have seen. When a recorder reopens
    its file, it continues with a restart event. ``tracekit convert`` joins the files of all
    processes into one trace.

    >>> from tracekit import Recorder
    >>> with Recorder("n1.jsonl", "n1") as n1, Recorder("n2.jsonl", "n2") as n2:
    ...     headers = n1.inject({}, "request", to="n2")
    ...     sender = n2.extract(headers, "request")
    ...     _ = n2.event("answered", {"demo.count": 1})
    >>> sender
    'n1'

    Parameters
    ----------
    path: the file. Only one recorder can write it at a time.
    process: the name of the process. It must be unique in the run, and the same after a restart.
    run: what the run declares. It is written at the start of a new file.
    time_ns: the process's physical clock. With the default, the file declares which machine's clock
        that is, by a hash, so that the times of processes on one machine are compared exactly.
    restarts: whether to record a restart if the file exists. If false, the caller records what
        happened, with `restart`, or with `crash` for a process that it saw die.

    Any thread or coroutine may call a recorder, and calls wait only for the file. A forked child,
    or one that receives the recorder by pickling, writes its own file ``n1.PID.jsonl`` as the
    process ``n1.PID``, with new clocks. A recorder for the pseudo-process `nemesis` records faults,
    without clocks.

    A method that raises records nothing. It raises TypeError for a field that JSON cannot hold,
    ValueError for a reserved field or a closed recorder, and OSError if the file cannot be written.

    Memory is O(processes + open operations), plus the log that `raft_state` saw last.

    Raises
    ------
    TracekitError: TK110 if the file is not this process's log, TK111 if another recorder is writing
        it.
    """

    def __init__(
        self,
        path: str | os.PathLike[str],
        process: str,
        run: Run | None = None,
        *,
        time_ns: Callable[[], int] = time.time_ns,
        restarts: bool = True,
    ) -> None:
        if not process or not isinstance(process, str):
            raise ValueError("a process needs a name")
        self.path = Path(path)
        self.process = process
        self._run = run or Run()
        self._time_ns = time_ns
        self._restarts = restarts
        self._reset()
        self._open()
        _LIVE.add(self)

    def _reset(self) -> None:
        # The lock is reentrant, so a signal handler that records gets an error instead of a
        # deadlock.
        self._lock = threading.RLock()
        self._busy = False
        self._closed = False
        self._in_sync = False
        self._file = -1
        self._state = ClockState()
        self._operations: dict[int, dict[str, Any]] = {}
        self._forget_volatile_state()

    def _forget_volatile_state(self) -> None:
        self._raft: RaftState | None = None
        # A server handles many requests at once, so each thread or task has its own latest event.
        self._cause: ContextVar[int | None] = ContextVar("cause", default=None)
        self._calls: ContextVar[tuple[int, ...]] = ContextVar("calls", default=())

    def __enter__(self) -> Recorder:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close(complete=kind is None)

    @property
    def events(self) -> int:
        """The number of events in all of the process's incarnations: the next sequence number."""
        return self._state.seq

    @property
    def cause(self) -> int | None:
        """The seq of the event that this thread or task is acting on, such as a request's receive.

        Its next event names that as its cause, and so do the tasks that it starts. If you hand work
        to a queue or a thread, hand this on too, and pass it to each `send`, `inject` or `event`
        that begins a piece of that work.
        """
        return self._cause.get()

    def event(
        self, name: str | None = None, fields: Fields = None, *, cause: int | None = None
    ) -> str:
        """Records an internal event, and returns its name, such as ``n1:40``."""
        kind = Kind.FAULT if self.process == NEMESIS else Kind.INTERNAL
        cause = self._choose_cause(cause)
        seq, _ = self._record(kind, name, {CAUSE: cause}, fields)
        if cause is not None:
            self._cause.set(seq)
        return f"{self.process}:{seq}"

    def crash(self, name: str | None = None, fields: Fields = None) -> None:
        """Records that the process stopped.

        Use it for simulated processes, or from a supervisor of real ones.
        """
        self._record(Kind.CRASH, name, {}, fields)

    def restart(self, name: str | None = None, fields: Fields = None) -> None:
        """Records that the process came back.

        A recorder does this by itself when it reopens its file.
        """
        self._record(Kind.RESTART, name, {}, fields)

    def send(
        self,
        name: str | None = None,
        *,
        to: str | None = None,
        fields: Fields = None,
        cause: int | None = None,
    ) -> str:
        """Records a send, and returns the context that the message must carry to `receive`.

        The context is printable ASCII.

        Call it before the message leaves. For a send with several receivers, leave `to` as None.
        """
        cause = self._choose_cause(cause)
        _, context = self._record(Kind.SEND, name, {"peer": to, CAUSE: cause}, fields)
        self._cause.set(cause)
        assert context is not None, "a send has a context"
        return context.text()

    def receive(
        self, context: str | bytes | None, name: str | None = None, *, fields: Fields = None
    ) -> str | None:
        """Records a message's arrival, merges the sender's clocks, and returns the sender's name.

        A bad context never raises. The receive is then recorded without its send,
        `recorder.context` says why, and the result is None.
        """
        _, learned = self._record(Kind.RECEIVE, name, {}, fields, parse_context(context))
        return None if learned is None else learned.process

    def inject(
        self,
        headers: dict[str, str],
        name: str | None = None,
        *,
        to: str | None = None,
        fields: Fields = None,
        cause: int | None = None,
    ) -> dict[str, str]:
        """Records a send, and adds its context to the headers under ``tracekit``.

        It returns the headers.
        """
        headers[HEADER] = self.send(name, to=to, fields=fields, cause=cause)
        return headers

    def extract(
        self, headers: Any, name: str | None = None, *, fields: Fields = None
    ) -> str | None:
        """Does what `receive` does, taking the context from a message's headers.

        headers: a mapping or pairs, of strings or bytes. Names are case-insensitive, as in HTTP.
        """
        return self.receive(header_of(headers), name, fields=fields)

    def invoke(
        self, f: str, key: str | int | None = None, value: Any = None, *, fields: Fields = None
    ) -> int:
        """Records the start of a client's operation.

        Returns its number, which `ok`, `fail` and `info` take.

        The arguments are those of the schema, as in ``invoke("write", "x", 3)``. `value` may be any
        JSON value.
        """
        named = {"f": f, "key": key}
        op, _ = self._record(Kind.INVOKE, None, {**named, "value": value}, fields)
        self._operations[op] = named
        still_open = [other for other in self._calls.get() if other in self._operations]
        self._calls.set((*still_open[:1], op))
        return op

    def ok(self, op: int, value: Any = None, *, fields: Fields = None) -> None:
        """Records that the operation took effect. `value` is its result, or None if it has none."""
        self._complete(Kind.OK, op, value, fields)

    def fail(self, op: int, value: Any = None, *, fields: Fields = None) -> None:
        """Records that the operation certainly did not take effect."""
        self._complete(Kind.FAIL, op, value, fields)

    def info(self, op: int, value: Any = None, *, fields: Fields = None) -> None:
        """Records that the operation's outcome is unknown, as after a timeout or a disconnect."""
        self._complete(Kind.INFO, op, value, fields)

    def raft_state(
        self,
        *,
        term: int,
        vote: str | int | None,
        role: str | Enum,
        commit: int,
        log: Iterable[Any],
        first_index: int = 1,
        snapshot_term: int | None = None,
        voters: Iterable[str | int] | None = None,
    ) -> None:
        """Records a Raft server's state as one event if it changed.

        The event has only the log entries that changed.

        Call it at startup and after every handler of a message, timer or request, while you hold
        the server's lock. If responses leave before the call and messages are not recorded, the
        quorum checks may be UNKNOWN. Do not poll: a vote that no call sees looks like a vote that
        was never cast. Each call compares the whole log.

        Parameters
        ----------
        term: the current term.
        vote: the process name of the server that it voted for in this term. None or -1 means no
            vote.
        role: follower, pre-candidate, candidate, leader or learner, in any case, or an enum member
            with such a name.
        commit: the index of the last committed entry, counting from 1; 0 if there is none.
        log: the entries as (term, command) pairs, without any placeholder for index 0. A command
            may be anything that can be pickled. It is digested when it first appears, so later
            changes inside that object are not seen.
        first_index: the index of the first entry in `log`, if earlier ones are compacted.
        snapshot_term: the term of the last compacted entry. Checking votes needs it if `log` is
            empty.
        voters: the process names of the voting members. Pass them if the members change, and add a
            call just before each change. Joint consensus is not supported.

        Raises
        ------
        TypeError, ValueError: if an argument is not as described.
        """
        with self._lock:
            if self._closed:
                raise ValueError("the recorder is closed")
            fields = read_fields(term, vote, role, commit, voters)
            state = RaftState(fields, read_log(log, first_index, snapshot_term, self._raft))
            if change := describe_change(self._raft, state):
                name, fields = change
                self._record(Kind.INTERNAL, name, {}, fields)
            self._raft = state

    def close(self, complete: bool = True) -> None:
        """Closes the file. With `complete`, marks that nothing is missing at its end."""
        with self._lock:
            closed = self._closed
            self._closed = True
            if closed or self._file < 0:
                return
            try:
                if complete:
                    self._write(b'{"tracekit.complete":true}\n')
            finally:  # release the file and its lock even if the disk is full
                unlock(self._file)
                os.close(self._file)
                self._file = -1

    def _complete(self, kind: Kind, op: int, value: Any, fields: Fields) -> None:
        if op not in self._operations:
            raise ValueError(f"operation {op} is not open")
        own = {**self._operations[op], "op": op, "value": value}
        if self.events > op + 1:  # Otherwise the invoke is the only possible cause.
            # If one task has several calls open, its latest event may belong to any of them.
            is_only_call = self._calls.get() in ((), (op,))
            own[CAUSE] = max(op, self.cause or 0) if is_only_call else op
        self._record(kind, None, own, fields)
        self._operations.pop(op, None)

    def _choose_cause(self, given: int | None) -> int | None:
        if given is None:
            return self.cause
        if type(given) is not int or not 0 <= given < self.events:
            raise ValueError(
                f"cause must come from the property cause of {self.process}'s recorder"
            )
        return given

    def _record(
        self,
        kind: Kind,
        name: str | None,
        own: dict[str, Any],
        fields: Fields,
        carried: Context | str | None = None,
    ) -> tuple[int, Context | None]:
        """Writes one event, and only then updates the state.

        Returns its seq and its message's context.
        """
        if fields and (filled := RESERVED & fields.keys()):
            raise ValueError(f"the recorder itself fills in {', '.join(sorted(filled))}")
        with self._lock:
            if self._busy:
                raise RuntimeError(
                    "a signal handler interrupted the recorder; do not record from signal handlers"
                )
            try:
                self._busy = True
                if self._closed:
                    raise ValueError("the recorder is closed")
                if not self._in_sync:
                    self._open()
                line, after, context = self._next(kind, name, own, fields, carried)
                self._in_sync = False
                self._write(line)
                seq = self._state.seq
                self._state = after
                self._in_sync = True
                if kind in (Kind.CRASH, Kind.RESTART):
                    self._forget_volatile_state()
                elif kind in (Kind.INVOKE, Kind.RECEIVE):
                    self._cause.set(seq)
                return seq, context
            finally:
                self._busy = False

    def _next(
        self,
        kind: Kind,
        name: str | None,
        own: dict[str, Any],
        fields: Fields,
        carried: Context | str | None = None,
    ) -> tuple[bytes, ClockState, Context | None]:
        """Returns the next event's line, and the state after it.

        It also returns the context of the message that the event sends or receives.
        """
        seq = self._state.seq
        if isinstance(carried, Context) and carried.vclock.get(self.process, 0) > seq:
            carried = f"it knows more events of {self.process} than there are"
        context = carried if isinstance(carried, Context) else None
        if kind is Kind.RECEIVE:
            own = (
                {"message": context.message, "peer": context.process}
                if context
                else {"recorder.context": carried}
            )

        row: dict[str, Any] = {"process": self.process, "seq": seq, "kind": kind.label}
        if name is not None:
            row["name"] = _to_json_value(name)
        row["time_ns"] = _to_json_value(self._time_ns())
        if self.process != NEMESIS:
            after = self._state.next(self.process, context)
            row["lamport"] = after.lamport
            row["vclock"] = after.vclock
        elif kind is Kind.FAULT:
            after = ClockState(seq + 1)
        else:
            raise ValueError("the pseudo-process nemesis records faults only")
        if kind is Kind.SEND:
            context = Context(self.process, f"{self.process}:{seq}", after.lamport, after.vclock)
            row["message"] = context.message
        elif kind is Kind.INVOKE:
            row["op"] = seq
        for column, value in own.items():
            if value is not None:
                row[column] = _to_json_value(value)
        if fields:
            row |= _to_json_value(dict(fields))
        return _json(row) + b"\n", after, context

    def _open(self) -> None:
        """Opens the file and recovers the state from its end.

        After a failed write, recovers from the open file.
        """
        again = self._file >= 0
        if not again:
            self._file = os.open(self.path, os.O_RDWR | os.O_APPEND | os.O_CREAT | O_BINARY, 0o666)
        try:
            if not again:
                lock(self._file, self.path)
            state, torn = recover_state(self._file, self.path, self.process)
            if state is None:
                run = self._run
                if self._time_ns is time.time_ns:
                    sources = {self.process: name_machine(), **run.sources}
                    run = dataclasses.replace(run, sources=sources)
                about = {
                    "tracekit.version": VERSION,
                    "tracekit.run": _to_json_value(json.loads(run.to_json())),
                }
                self._write(_json(about) + b"\n")
            start = b"" if torn is None else b"\n"
            self._state = state or ClockState()
            if state is not None and not again and self._restarts and self.process != NEMESIS:
                line, after, _ = self._next(
                    Kind.RESTART, None, {"recorder.torn": torn or None}, None
                )
                self._write(start + line)
                self._state = after
            elif start:
                self._write(start)
            self._in_sync = True
        except BaseException:
            if not again:
                os.close(self._file)
                self._file = -1
            raise

    def _write(self, data: bytes) -> None:
        written = os.write(self._file, data)
        if written != len(data):
            # remove the partial line; if that fails, readers see it as torn
            with suppress(OSError):
                os.ftruncate(self._file, os.fstat(self._file).st_size - written)
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(self.path))

    def __reduce__(self) -> tuple[Any, ...]:
        return _child, (self.path, self.process, self._run, self._time_ns)

    def _become_child(self) -> None:
        """Closes the parent's file in a forked child.

        The child opens its own when it first records.
        """
        closed = self._closed
        file = self._file
        self.path, self.process = _of_child(self.path, self.process)
        self._reset()
        self._closed = closed
        if file >= 0:
            os.close(file)


def name_machine() -> str:
    """Returns a name for `Run.sources` that is equal for the processes that read this clock."""
    try:  # Containers share their kernel's clock, and its boot id.
        identity = Path("/proc/sys/kernel/random/boot_id").read_bytes()
    except OSError:
        identity = ascii((platform.node(), getnode())).encode()
    return MACHINE + hashlib.sha256(identity).hexdigest()[:8]


def _of_child(path: Path, process: str) -> tuple[Path, str]:
    pid = os.getpid()
    return path.with_name(f"{path.stem}.{pid}{path.suffix}"), f"{process}.{pid}"


def _child(path: Path, process: str, run: Run, time_ns: Callable[[], int]) -> Recorder:
    return Recorder(*_of_child(path, process), run, time_ns=time_ns)


def _json(row: dict[str, Any]) -> bytes:
    """Writes a row whose values have been through `_to_json_value`."""
    try:
        return msgspec.json.encode(row)
    except TypeError, UnicodeEncodeError:
        # msgspec refuses invalid Unicode, and subclasses of str, int and float.
        return json.dumps(row, ensure_ascii=False).encode("utf-8", "replace")


def _to_json_value(value: Any) -> Any:
    """Converts a caller's value to JSON's types, or raises TypeError.

    msgspec would write NaN as null, bytes as base64, and a set in an order that differs between
    processes. Equal values could then look different, and different ones equal.
    """
    if type(value) in _SCALARS:
        return value
    if isinstance(value, dict):
        members = {}
        for key, member in value.items():
            name = key if type(key) is str else _to_json_key(key)
            members[name] = member if type(member) in _SCALARS else _to_json_value(member)
        return members
    if isinstance(value, (list, tuple)):
        if _SCALARS.issuperset(map(type, value)):
            return value
        return [_to_json_value(member) for member in value]
    if isinstance(value, float):
        return value if isfinite(value) else json.dumps(value)
    if isinstance(value, Mapping):
        return _to_json_value(dict(value))
    if isinstance(value, Enum):
        return _to_json_value(value.value)
    if isinstance(value, str | int):
        return value
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    if isinstance(value, UUID):
        return str(value)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        names = [field.name for field in dataclasses.fields(value)]
        public = {name: getattr(value, name) for name in names if not name.startswith("_")}
        return _to_json_value(public)
    raise TypeError(f"JSON cannot hold a value of type {type(value).__name__}")


def _to_json_key(key: Any) -> str:
    if isinstance(key, str):
        return key
    if key is None or isinstance(key, int | float):
        return json.dumps(key)
    raise TypeError(f"JSON cannot hold a key of type {type(key).__name__}")


_LIVE: weakref.WeakSet[Recorder] = weakref.WeakSet()


def _after_fork() -> None:
    for recorder in list(_LIVE):
        recorder._become_child()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
