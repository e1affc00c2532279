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
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from tracekit.base.redaction import redact_paths, redact_text
from tracekit.errors import TracekitError


class Rejected(Exception):
    """Raised by a client that knows that its call had no effect and never will."""


class Aborted(Rejected):
    """A transaction was rolled back. This is routine, and the connection remains usable."""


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
