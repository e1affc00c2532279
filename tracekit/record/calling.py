"""Makes a client's calls, and turns their results and errors into outcomes."""

import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Protocol, runtime_checkable

from tracekit.record.clients import (
    CURRENT_CLIENT,
    Aborted,
    Message,
    RecordMessage,
    Rejected,
    describe_error,
)
from tracekit.record.workloads import Outcome, Request


@runtime_checkable
class Calling(Protocol):
    """A `Caller` in this process or in another."""

    @property
    def connected(self) -> bool: ...

    def call(self, request: Request, prefix: str, record: RecordMessage) -> Outcome: ...

    def close(self) -> None: ...


class Caller:
    """Holds one client, and replaces it after an error."""

    def __init__(self, connect: Callable[[], Any], endpoint: str) -> None:
        self._connect = connect
        self._endpoint = endpoint
        self._client: Any = None
        self._record: RecordMessage | None = None
        self._lock = threading.Lock()

    @property
    def connected(self) -> bool:
        """False before the first call, and after an error that closed the connection."""
        return self._client is not None

    def call(self, request: Request, prefix: str, record: RecordMessage) -> Outcome:
        """Makes a call. An error of the client becomes an outcome and is never raised."""
        self._record = record
        token = CURRENT_CLIENT.set(self._record_during_call)
        try:
            if self._client is None:
                self._client = self._connect()
            outcome = request.make(self._client, prefix)
            columns = self._describe_response(request, outcome)
            return Outcome(outcome.kind, outcome.value, outcome.error, columns)
        except Exception as error:
            had_no_effect = self._client is None or isinstance(error, Rejected)
            if not isinstance(error, Aborted):
                self.close()  # A late response could be mistaken for that of the next call.
            return Outcome(
                "fail" if had_no_effect else "info", error=describe_error(error, self._endpoint)
            )
        finally:
            CURRENT_CLIENT.reset(token)
            with self._lock:
                self._record = None

    def _record_during_call(self, message: Message) -> str:
        """Records a message, unless it comes from a client's thread or task between two calls."""
        with self._lock:
            return self._record(message) if self._record else ""

    def close(self) -> None:
        """Disconnects. The next call reconnects."""
        client = self._client
        self._client = None
        with suppress(Exception):
            client.close()

    def _describe_response(self, request: Request, outcome: Outcome) -> dict[str, Any]:
        columns = request.columns(outcome.value)
        revision = getattr(self._client, "revision", None)
        if outcome.kind == "ok" and type(revision) is int:
            columns["history.revision"] = revision
        server = getattr(self._client, "served_by", False)
        if isinstance(server, str | None):  # None says that the client cannot tell.
            columns["replica.server"] = server
        return columns
