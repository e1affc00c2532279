"""The history of a recording, and the sessions that write it."""

import secrets
import threading
import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Any

from tracekit.base.redaction import redact_endpoint
from tracekit.base.statements import Key, Statement, Why
from tracekit.base.words import count
from tracekit.record.calling import Caller, Calling
from tracekit.record.clients import Message
from tracekit.record.workloads import Outcome, Request
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.join import as_log
from tracekit.trace.provenance.marks import SERVER_TRACES
from tracekit.trace.recorder import name_machine
from tracekit.trace.recording.context import Context
from tracekit.trace.recording.recovery import ClockState
from tracekit.trace.run import Run
from tracekit.trace.schema import CAUSE, NEMESIS
from tracekit.trace.trace import Trace

READS = ("read", "dequeue")
"""The functions that store nothing."""
ABOUT_MESSAGES = ("channel.*", "clock.*")
"""The checks that need both ends of each message. A client or a server may record only its own."""


class _Queues:
    """A final dequeue with an unknown outcome may have taken an element.

    That must not excuse a loss.
    """

    def __init__(self) -> None:
        self._elements: dict[str, set[tuple[str, str]]] = {"enqueue": set(), "dequeue": set()}
        self._unsure_keys: set[str] = set()

    def add(self, event: Mapping[str, Any]) -> None:
        if event.get("f") not in self._elements:
            return
        if event["kind"] == "ok":
            self._elements[event["f"]].add((event["key"], event["value"]))
        elif event["kind"] == "info" and "history.final" in event:
            self._unsure_keys.add(event["key"])

    def count_unaccounted(self, drained_keys: set[str]) -> int:
        """Counts the missing elements of those queues that had such a dequeue."""
        keys = self._unsure_keys & drained_keys
        missing = self._elements["enqueue"] - self._elements["dequeue"]
        return sum(key in keys for key, _ in missing)


def name_endpoints() -> Callable[[str], str]:
    """Returns a function that hides credentials, and numbers endpoints that then look the same."""
    by_name: dict[str, list[str]] = {}

    @cache
    def name(endpoint: str) -> str:
        redacted = redact_endpoint(endpoint)
        alike = by_name.setdefault(redacted, [])
        alike.append(endpoint)
        earlier = alike.index(endpoint)
        return f"{redacted}#{earlier + 1}" if earlier else redacted

    return name


class History:
    """Operations and faults, ordered by one clock. It is thread-safe. Memory: O(events).

    Attributes
    ----------
    prefix: prepended to every key on the servers, so that keys start empty and no existing data is
        touched.
    keys: the keys that calls have named, without the prefix.
    outcomes: how many operations ended in ok, fail and info.
    errors: how many operations ended with each error.
    attempted_writes: how many writes to each key were started.
    keys_read_back: the keys whose final read has succeeded through some endpoint.
    cut_short: the readers that were interrupted. They might have found what the others lack.
    injected: how many faults of each sort took effect.
    has_succeeded: is set when the first operation ends in ok.
    awaits_read_back: whether the trace must not pass while there are writes that were not read
        back.
    name_server: turns an endpoint or an address into the name that the history has for its server.
    listener: is given each event with its number, in their order. It must not wait. It gets no
        messages, since it would not see their other ends.
    """

    def __init__(self, run: Run) -> None:
        # A client raises `Rejected` only if it is sure, even where the reason is a timeout.
        run = replace(run, ignored_columns=("error",))
        self.prefix = f"tracekit-{secrets.token_hex(4)}-"
        self.keys: set[str] = set()
        self.outcomes: Counter[str] = Counter()
        self.errors: Counter[str] = Counter()
        self.seed = run.seed
        self.attempted_writes: Counter[str] = Counter()
        self.injected: Counter[str] = Counter()
        self.has_succeeded = threading.Event()
        self.awaits_read_back = False
        self.name_server: Callable[[str], str] = name_endpoints()
        self._acknowledged_writes: Counter[str] = Counter()
        self.keys_read_back: set[str] = set()
        self.cut_short: set[str] = set()
        self._queues = _Queues()
        self.listener: Callable[[Mapping[str, Any], int], None] = lambda event, number: None
        self._builder = TraceBuilder(run=run)
        self._lengths: Counter[str] = Counter()
        self._clocks: dict[str, ClockState] = {}
        self._lock = threading.Lock()
        self._closed = False
        # Times are comparable with those in server logs, but a wall clock step cannot reorder
        # operations.
        self._epoch = time.time_ns() - time.monotonic_ns()

    def add(self, event: Mapping[str, Any]) -> int:
        """Records an event at the current time, and returns its seq."""
        with self._lock:
            seq = self._lengths[event["process"]]
            if self._closed:
                return seq
            self._lengths[event["process"]] = seq + 1
            self._count_keys(event)
            self._queues.add(event)
            event = {**event, "time_ns": self._epoch + time.monotonic_ns()}
            self.listener(event, self._builder.add(event))
            if event["kind"] in ("ok", "fail", "info"):
                self.outcomes[event["kind"]] += 1
            if event.get("error"):
                self.errors[event["error"]] += 1
            if event["kind"] == "ok":
                self.has_succeeded.set()
            return seq

    def add_message(self, client: str, message: Message, cause: int) -> Context | None:
        """Records a send or a receive, and returns its name and clocks unless it was ignored."""
        carried = message.carried
        with self._lock:
            if self._closed or (carried and self._is_from_another_run(carried)):
                return None
            seq = self._lengths[client]
            before = replace(self._clocks.get(client, ClockState()), seq=seq)
            clocks = before.next(client, carried)
            self._clocks[client] = clocks
            self._lengths[client] = clocks.seq
            components = tuple(dict.fromkeys([*self._builder.processes, *clocks.vclock]))
            self._builder.processes = components

            own = Context(client, f"{client}:{seq}", clocks.lamport, clocks.vclock)
            event: dict[str, Any]
            if carried:
                event = {"kind": "receive", "message": carried.message, "peer": carried.process}
            else:
                event = {"kind": "send", "message": own.message, "peer": message.to, CAUSE: cause}
            stamps = {
                "time_ns": self._epoch + time.monotonic_ns(),
                "lamport": clocks.lamport,
                "vclock": [clocks.vclock.get(name, 0) for name in components],
            }
            self._builder.add({"process": client, "name": message.name, **event, **stamps})
            return own

    def _is_from_another_run(self, context: Context) -> bool:
        """A server that outlives a recording remembers earlier clients with the same names."""
        return any(context.vclock.get(name, 0) > length for name, length in self._lengths.items())

    def _count_keys(self, event: Mapping[str, Any]) -> None:
        steps = [event] if "key" in event else event.get("txn", ())
        self.keys.update(step["key"] for step in steps)
        written = [step["key"] for step in steps if step["f"] not in READS]
        if event["kind"] == "invoke":
            self.attempted_writes.update(written)
        elif event["kind"] == "ok":
            self._acknowledged_writes.update(written)

    def mark_as_read_back(self, key: str) -> None:
        """Notes that a final read of the key has been recorded."""
        with self._lock:
            if not self._closed:
                self.keys_read_back.add(key)

    def count_unread_writes(self) -> int:
        """Counts the acknowledged writes that have not been read back."""
        with self._lock:
            unread_keys = self._acknowledged_writes.keys() - self.keys_read_back
            unread = sum(self._acknowledged_writes[key] for key in unread_keys)
            return unread + self._queues.count_unaccounted(self.keys_read_back)

    def describe_unread_writes(self) -> str:
        """Says why the history must not pass, or returns an empty string."""
        unread = self.count_unread_writes()
        if not (self.awaits_read_back and unread):
            return ""
        writes = count(self._acknowledged_writes.total(), "acknowledged write")
        sentence = f"the recording did not read back {unread:,} of {writes}"
        return Statement(Why.OPEN_QUESTION, sentence, key=Key.NOT_READ_BACK)

    def close(self) -> None:
        """Ignores all later events, so pending calls stay pending."""
        with self._lock:
            self._closed = True

    def fault(self, name: str, **fields: Any) -> None:
        """Records an event of the `fault` vocabulary.

        Give the name and the fields without the ``fault.`` prefix.
        """
        named = {f"fault.{field}": value for field, value in fields.items()}
        self.add({"process": NEMESIS, "kind": "fault", "name": f"fault.{name}", **named})

    def trace(self, server_traces: Sequence[str] = ()) -> Trace:
        """The trace recorded so far. Pending calls have no completion.

        server_traces: the paths of the servers' own recordings in the folder of their logs.
        """
        unread = self.describe_unread_writes()
        with self._lock:
            trace = self._builder.build()
            own = list(self._lengths)  # The vector clocks name the servers too.
        run = replace(
            trace.run,
            clocks=dict.fromkeys(own, "recorder"),
            coverage={name: {"start": True, "end": name not in self.cut_short} for name in own},
            unread=(unread,) if unread else (),
        )
        if self._clocks:
            run = replace(run, sources=dict.fromkeys(own, name_machine()))
        if self._clocks or server_traces:
            run = replace(run, undecidable=(*run.undecidable, *ABOUT_MESSAGES))
        if server_traces:
            run = run.with_mark(SERVER_TRACES, list(server_traces))
        return as_log(replace(trace, run=run))


class Session:
    """One client of the history. It makes one call at a time, and records it.

    Parameters
    ----------
    client: a function that connects, or something that makes the calls in another process.
    endpoint: where it connects to, and so who responds unless the client says otherwise.
    """

    def __init__(
        self, name: str, history: History, client: Callable[[], Any] | Calling, endpoint: str = ""
    ) -> None:
        self.name = name
        self.server = history.name_server(endpoint)
        self._history = history
        self._caller = client if isinstance(client, Calling) else Caller(client, endpoint)
        self._calls = 0

    @property
    def connected(self) -> bool:
        """False before the first call, and after an error that closed the connection."""
        return self._caller.connected

    def perform(self, request: Request, *, is_final: bool = False) -> Outcome:
        """Makes and records a call. A client error becomes an outcome and is never raised."""
        self._calls += 1
        call = {"process": self.name, "op": self._calls, **request.columns(request.value)}
        # The invoke and the receives. The latest one causes what the client does next.
        causes = [self._history.add({**call, "kind": "invoke"})]

        def record(message: Message) -> str:
            context = self._history.add_message(self.name, message, causes[-1])
            if context and message.carried:
                causes.append(context.vclock[self.name] - 1)  # the receive's seq
            return context.text() if context else ""

        outcome = self._caller.call(request, self._history.prefix, record)

        response = {**call, **outcome.columns, "kind": outcome.kind, "error": outcome.error}
        if response.get("replica.server"):
            response["replica.server"] = self._history.name_server(response["replica.server"])
        elif self.server and not outcome.error:
            response.setdefault("replica.server", self.server)
        if len(causes) > 1:
            response[CAUSE] = causes[-1]
        if is_final:
            response["history.final"] = True
        self._history.add(response)
        return outcome

    def close(self) -> None:
        """Disconnects."""
        self._caller.close()
