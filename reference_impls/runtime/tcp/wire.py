"""The wire format.

A frame is one immutable value, sent as its length and a pickle that may contain only data.

Unlike JSON, pickle preserves tuples, named tuples and dataclasses. An untrusted pickle could run
arbitrary code, so this reader builds only plain containers and certain classes from modules that
are already loaded. These are the protocols' classes, which are pure and have no side effects when
built (a checkpoint may hold a whole state machine), and this package's named tuples, frozen
dataclasses and enums.
"""

import io
import json
import pickle
import sys
from asyncio import IncompleteReadError, StreamReader
from enum import Enum
from random import Random
from struct import Struct
from typing import Any, NamedTuple

PACKAGE = __name__.partition(".")[0]
LENGTH = Struct("!I")
MAX_FRAME_BYTES = 1 << 26
"""The maximum size of a frame. No process of a run sends a longer one."""
MAX_HELLO_BYTES = 1 << 12
"""The maximum size of the first frame, which is read before the peer is authenticated."""


class Hello(NamedTuple):
    """The first frame of a connection.

    It names the process, and `secret` proves that it belongs to the run.

    It is JSON instead of a pickle, because it is untrusted and a few bytes of pickle can exhaust
    memory.
    """

    name: str
    secret: str


class Start(NamedTuple):
    """Tells the process to start."""


class Envelope(NamedTuple):
    """A message in flight. The context tells the receiver's recorder which send it belongs to.

    `message` is pickled separately, because the proxy only needs the address.
    """

    sender: str
    to: str
    context: str
    message: bytes


class Watch(NamedTuple):
    """Asks the process to report every event of this name."""

    event: str


class Notification(NamedTuple):
    """Tells the parent that something has happened.

    It reports a watched ``event`` with this name, a ``completed`` operation, or that it is
    ``done``.
    """

    what: str
    name: str = ""


class Slow(NamedTuple):
    """Makes every further step take `service_ns`."""

    service_ns: int


class Ping(NamedTuple):
    """Asks for a `Pong` once all earlier frames have been handled."""

    number: int


class Pong(NamedTuple):
    """Confirms that all frames before the `Ping` with this number were handled.

    It also confirms that their output was sent.
    """

    number: int


class Stop(NamedTuple):
    """Tells the process that the run is over."""


Frame = Start | Envelope | Watch | Notification | Slow | Ping | Pong | Stop


class InvalidFrame(Exception):
    """The bytes were not written by this package."""


class _Reader(pickle.Unpickler):
    """An unpickler that builds only harmless classes."""

    def find_class(self, module: str, name: str) -> Any:
        cls = getattr(sys.modules.get(module), name, None)
        is_class = isinstance(cls, type) and (cls.__module__, cls.__qualname__) == (module, name)
        if not is_class or not (cls is Random or _is_pure(cls) or _is_data(cls)):
            raise pickle.UnpicklingError(f"{module}.{name} is not a class that protocols may send")
        return cls


def _is_pure(kind: Any) -> bool:
    return str(kind.__module__).startswith(
        (f"{PACKAGE}.protocols.", f"{PACKAGE}.workloads.kv_store")
    )


def _is_data(kind: Any) -> bool:
    own = str(kind.__module__).startswith(f"{PACKAGE}.")
    parameters = getattr(kind, "__dataclass_params__", None)
    named_tuple = issubclass(kind, tuple) and hasattr(kind, "_fields")
    return own and (
        named_tuple or (parameters is not None and parameters.frozen) or issubclass(kind, Enum)
    )


def dumps(value: Any) -> bytes:
    """Serializes a value."""
    return pickle.dumps(value, protocol=5)


def loads(data: bytes) -> Any:
    """Deserializes bytes from `dumps`.

    Raises
    ------
    InvalidFrame: if they are anything else.
    """
    try:
        return _Reader(io.BytesIO(data)).load()
    except Exception as error:
        # invalid bytes can raise anything, since each constructor adds its own errors
        raise InvalidFrame(f"{type(error).__name__}: {error}") from None


def pack(frame: Frame | Hello) -> bytes:
    """Encodes a frame for the wire."""
    body = json.dumps(frame).encode() if isinstance(frame, Hello) else dumps(frame)
    return LENGTH.pack(len(body)) + body


async def receive(reader: StreamReader) -> Frame | None:
    """Reads the next frame, or returns None if the connection ends.

    Raises
    ------
    InvalidFrame: if the data is not a frame.
    """
    body = await _body(reader, MAX_FRAME_BYTES)
    if body is None:
        return None
    frame = loads(body)
    if not isinstance(frame, Frame):
        raise InvalidFrame(f"a {type(frame).__name__} is not a frame")
    return frame


async def receive_hello(reader: StreamReader) -> Hello | None:
    """Reads the first frame, or returns None if the connection ends before it.

    Raises
    ------
    InvalidFrame: if the data is not a `Hello`.
    """
    body = await _body(reader, MAX_HELLO_BYTES)
    if body is None:
        return None
    try:
        name, secret = json.loads(body)
    except (ValueError, TypeError, RecursionError) as error:
        raise InvalidFrame(str(error)) from None
    return Hello(str(name), str(secret))


async def _body(reader: StreamReader, limit: int) -> bytes | None:
    try:
        (length,) = LENGTH.unpack(await reader.readexactly(LENGTH.size))
        if length > limit:
            raise InvalidFrame(f"a frame of {length:,} bytes")
        return await reader.readexactly(length)
    except IncompleteReadError, ConnectionError:
        return None
