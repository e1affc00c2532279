"""A proxy that wraps any object and writes the calls of its methods to a journal."""

import asyncio
import inspect
import sys
from annotationlib import Format
from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import Future
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Any

from tracekit.testing.journal import MEMCACHED, REDIS, Journal, Place, place_of
from tracekit.testing.stores import LIFETIMES_NS

NO_OPERATIONS = frozenset(
    {
        "open",
        "connect",
        "close",
        "aclose",
        "disconnect",
        "ping",
        "join",
        "task_done",
        "qsize",
        "empty",
        "full",
    }
)
WAITING = ("timeout", "deadline", "block", "blocking")
"""Parameters that say how long to wait, and not what to do."""

# A conditional write keeps its meaning if it is renamed to a plain one, whose response would not be
# checked.
PLAIN_WRITES = ("write", "put", "set")
CONDITIONAL_WRITES = ("setnx", "getset")

SILENT_BY_DEFAULT = ("set", "add", "replace", "append", "delete")
"""The methods to which pymemcache applies ``default_noreply``."""


class Proxy:
    """See `Recording.wrap`."""

    def __init__(
        self, target: Any, journal: Journal, client: str | None, names: Mapping[str, str | None]
    ) -> None:
        vars(self).update(__wrapped__=target, _tracekit=(journal, client, names))

    def __reduce__(self) -> tuple[Any, ...]:
        return Proxy, (self.__wrapped__, *self._tracekit)

    def __getattr__(self, name: str) -> Any:
        attribute = getattr(self.__wrapped__, name)
        journal, client, names = self._tracekit
        f = names.get(name, None if name.startswith("_") or name in NO_OPERATIONS else name)
        if f is None or not callable(attribute) or isinstance(attribute, type):
            return attribute
        store = _store_of(self.__wrapped__)
        if store == MEMCACHED and name == "add" and f in ("add", *PLAIN_WRITES):
            f = "setnx"
        elif name in CONDITIONAL_WRITES and f in PLAIN_WRITES:
            f = name
        silent = (
            store == MEMCACHED and name in SILENT_BY_DEFAULT and _skips_replies(self.__wrapped__)
        )
        return Method(attribute, f, journal, client, store=store, noreply=silent)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self.__wrapped__, name, value)

    def __call(self, name: str, f: str, *args: Any) -> Any:
        journal, client, names = self._tracekit
        method = getattr(self.__wrapped__, name)
        renamed = names.get(name, f)
        if renamed is None:
            return method(*args)
        return Method(method, renamed, journal, client).call(place_of(sys._getframe(2)), args, {})

    def __getitem__(self, key: Any) -> Any:
        return self.__call("__getitem__", "get", key)

    def __setitem__(self, key: Any, value: Any) -> None:
        self.__call("__setitem__", "put", key, value)

    def __delitem__(self, key: Any) -> None:
        self.__call("__delitem__", "delete", key)

    def __enter__(self) -> Any:
        target = self.__wrapped__
        entered = self.__call("__enter__", "acquire") if _is_lock(target) else target.__enter__()
        return self if entered is target else entered

    def __exit__(self, *exception: Any) -> Any:
        return self.__leave(partial(self.__wrapped__.__exit__, *exception))

    async def __aenter__(self) -> Any:
        target = self.__wrapped__
        entered = await (
            self.__call("__aenter__", "acquire") if _is_lock(target) else target.__aenter__()
        )
        return self if entered is target else entered

    async def __aexit__(self, *exception: Any) -> Any:
        return await self.__leave(partial(self.__wrapped__.__aexit__, *exception))

    def __leave(self, leave: Callable[[], Any]) -> Any:
        if not _is_lock(self.__wrapped__):
            return leave()
        journal, client, _ = self._tracekit
        return Method(leave, "release", journal, client).call(place_of(sys._getframe(2)), (), {})

    # These change nothing, so a history without them has no false violation.
    def __contains__(self, member: Any) -> bool:
        return member in self.__wrapped__

    def __iter__(self) -> Any:
        return iter(self.__wrapped__)

    def __len__(self) -> int:
        return len(self.__wrapped__)

    def __bool__(self) -> bool:
        return bool(self.__wrapped__)

    def __repr__(self) -> str:
        return f"<recorded {self.__wrapped__!r}>"


def _is_lock(target: Any) -> bool:
    return hasattr(target, "acquire") and hasattr(target, "release")


def _store_of(target: Any) -> str:
    """Recognizes the clients of Redis and memcached by their methods."""
    if all(hasattr(target, name) for name in ("execute_command", "setnx")):
        return REDIS
    of_sets = any(hasattr(target, name) for name in ("setnx", "remove", "discard", "contains"))
    if all(hasattr(target, name) for name in ("get", "set", "add")) and not of_sets:
        return MEMCACHED
    return ""


def _skips_replies(target: Any) -> bool:
    return bool(
        getattr(target, "default_noreply", None)
        or getattr(target, "default_kwargs", {}).get("default_noreply")
    )


@dataclass(eq=False, repr=False)
class Method:
    """A recorded method.

    If it returns an awaitable or a future, the operation ends when that does.
    """

    function: Callable[..., Any]
    f: str
    journal: Journal
    client: str | None
    store: str = ""
    noreply: bool = False

    def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
        place = place_of(sys._getframe(1))
        if inspect.iscoroutinefunction(self.function):
            return self._call_when_awaited(place, args, kwargs)
        return self.call(place, args, kwargs)

    def call(self, place: Place, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        """Calls the method; what it returns or raises is passed on."""
        arguments = _arguments(self.function, args, kwargs)
        if self.noreply and arguments.get("noreply") is None:
            arguments["noreply"] = True
        op = self.journal.invoke(self.client, self.f, arguments, place, store=self.store)
        try:
            answer = self.function(*args, **kwargs)
        except BaseException as error:
            self.journal.complete(op, error=error)
            raise
        if isinstance(answer, Future | asyncio.Future):
            answer.add_done_callback(partial(self._complete_future, op))
        elif inspect.isawaitable(answer):
            return self._complete_awaitable(op, answer)
        else:
            self.journal.complete(op, answer)
        return answer

    async def _call_when_awaited(
        self, place: Place, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> Any:
        """A coroutine begins when it is awaited, and belongs to the task that does so."""
        return await self.call(place, args, kwargs)

    async def _complete_awaitable(self, op: str, awaitable: Awaitable[Any]) -> Any:
        try:
            answer = await awaitable
        except BaseException as error:
            self.journal.complete(op, error=error)
            raise
        self.journal.complete(op, answer)
        return answer

    def _complete_future(self, op: str, future: Any) -> None:
        error = asyncio.CancelledError() if future.cancelled() else future.exception()
        self.journal.complete(op, future.result() if error is None else None, error)


def _arguments(
    function: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any]
) -> dict[str, Any]:
    """The given arguments in signature order, keyed by name, or by position if they have none."""
    try:
        # Its annotations may name what only a type checker imports.
        signature = inspect.signature(function, annotation_format=Format.FORWARDREF)
        parameters = list(signature.parameters.values())
    except TypeError, ValueError:  # written in C
        parameters = []
    names = [
        parameter.name for parameter in parameters if parameter.kind < parameter.VAR_POSITIONAL
    ]
    given = {
        names[place] if place < len(names) else str(place): value
        for place, value in enumerate(args)
    }
    # Declared parameters come first, in their own order.
    declared = [parameter.name for parameter in parameters if parameter.name in kwargs]
    given |= {name: kwargs[name] for name in declared}
    given |= kwargs
    return {name: _lifetime(name, value) for name, value in given.items() if name not in WAITING}


def _lifetime(name: str, value: Any) -> Any:
    """Converts a key's lifetime to the unit of its parameter. Other arguments stay as they are."""
    if isinstance(value, timedelta) and name in LIFETIMES_NS:
        return value.total_seconds() * 1e9 / LIFETIMES_NS[name]
    return value
