"""The interface of a client of a real system, and what its errors prove.

A client is an object with one method per call of a workload (see `workloads`). It serves one thread
and never retries a request that may have taken effect. It may also have `close()`;
`clean_up(keys)`, which deletes the keys of a finished recording; `revision`, the store's revision
in its last response; and `served_by`, the name or address of its sender.

Only `Rejected` proves that a call had no effect. A refused connection does not, however it is
wrapped: it may have followed a retry, a redirect or another request, and the exception need not
show any of them.
"""

import importlib
from collections.abc import Callable, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from tracekit.base.redaction import redact_paths, redact_text
from tracekit.errors import TracekitError
lazy from tracekit.trace.recording.context import HEADER, Context, header_of, parse_context


class Rejected(Exception):
    """Raised by a client that knows that its call had no effect and never will."""


class Aborted(Rejected):
    """A transaction was rolled back. This is routine, and the connection remains usable."""


class Message(NamedTuple):
    """A client's send, or its receive of a message that `carried` a context."""

    name: str | None
    to: str | None = None
    carried: Context | None = None


RecordMessage = Callable[[Message], str]
"""Records a message as part of a call. It returns its context, or "" if it was ignored."""

CURRENT_CLIENT: ContextVar[RecordMessage | None] = ContextVar("client", default=None)


def send(name: str | None = None, *, to: str | None = None) -> str:
    """Records a send of the current call, and returns the context for `Recorder.receive`.

    `to` is the name that the receiver's `Recorder` has. Outside a call, it records nothing and
    returns an empty string. So does a thread that the client starts, unless it runs in
    ``contextvars.copy_context()``.
    """
    record = CURRENT_CLIENT.get()
    return record(Message(_as_text(name), _as_text(to))) if record else ""


def receive(context: str | bytes | None, name: str | None = None) -> None:
    """Records that the current call has received a context from `Recorder.send`.

    It records nothing outside a call, or if the context is missing or invalid.
    """
    record = CURRENT_CLIENT.get()
    carried = parse_context(context)
    if record and isinstance(carried, Context):
        record(Message(_as_text(name), carried=carried))


def inject(
    headers: dict[str, str], name: str | None = None, *, to: str | None = None
) -> dict[str, str]:
    """Does what `send` does, adds the context to the headers, and returns them."""
    if context := send(name, to=to):
        headers[HEADER] = context
    return headers


def extract(headers: Any, name: str | None = None) -> None:
    """Does what `receive` does, taking the context from a message's headers."""
    receive(header_of(headers), name)


def _as_text(name: object) -> str | None:
    """A name of another type would make the whole history impossible to save."""
    return None if name is None else str(name)


@dataclass(frozen=True)
class Target:
    """What a client connects to.

    Attributes
    ----------
    endpoint: its own server, as ``host:port`` or a URL.
    timeout: seconds to wait for a response.
    options: the values of the system's own options.
    endpoints: all servers, for systems whose clients have to find a primary.
    """

    endpoint: str
    timeout: float
    options: Mapping[str, str] = field(default_factory=dict)
    endpoints: Sequence[str] = ()

    @property
    def address(self) -> tuple[str, int]:
        """The endpoint's host and port. Raises ValueError if either is missing."""
        url = urlsplit(self.endpoint if "://" in self.endpoint else f"//{self.endpoint}")
        if not url.hostname or url.port is None:
            raise ValueError("an endpoint needs a host and a port")
        return url.hostname, url.port


def require(library: str | None) -> None:
    """Raises TracekitError TK501 if a module from the `record` extra is missing."""
    try:
        if library:
            importlib.import_module(library)
    except ImportError:
        raise TracekitError(
            "TK501",
            f"the Python package {library} is not installed",
            at="tracekit record",
            help=(
                f"pip install {library}, or install tracekit with its extra: "
                "pip install '.[record]'"
            ),
        ) from None


def describe_error(error: BaseException, endpoint: str = "") -> str:
    """Describes an error in one short line, without credentials: ``TimeoutError: timed out``."""
    text = redact_paths(redact_text(str(error), endpoint)).partition("\n")[0][:200]
    if text and isinstance(error, Rejected):
        return text
    return f"{type(error).__name__}: {text}".removesuffix(": ")
