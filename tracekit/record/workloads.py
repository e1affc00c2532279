"""Workloads: the calls that each client makes.

No value is written twice, so every read identifies its write.
"""

import copy
import itertools
import random
import re
from collections.abc import Callable, Generator, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from tracekit.history.canonical import json_text

CONDITIONAL = frozenset({"cas", "acquire", "release"})
"""Calls that return whether they succeeded."""

LIST_LENGTH = 30
"""Average appends per key before fresh keys are used. Reading ever longer lists would take O(n²)
space."""


@dataclass(frozen=True)
class Outcome:
    """How a call ended: it happened (ok), it did not (fail), or that is unknown (info).

    columns: what the history records of the response, if there was one.
    """

    kind: Literal["ok", "fail", "info"]
    value: Any = None
    error: str | None = None
    columns: Mapping[str, Any] = field(default_factory=dict)


class Request(Protocol):
    """A request that becomes one operation of the history."""

    f: str
    value: Any

    def make(self, client: Any, prefix: str) -> Outcome:
        """Executes the request.

        `prefix` is prepended to keys, if they share a namespace with other data.
        """

    def columns(self, value: Any) -> dict[str, Any]:
        """The columns of an event, given the value of the request or of its outcome."""


def as_chosen(value: Any) -> Any:
    """Returns a value with numbers in place of their text.

    Workloads write only integers, and stores such as Redis return "5" or b"5" for 5.
    """
    if isinstance(value, list | tuple):
        return list(map(as_chosen, value))
    text = value.decode(errors="replace") if isinstance(value, bytes) else value
    return int(text) if isinstance(text, str) and re.fullmatch(r"0|-?[1-9][0-9]*", text) else value


class Call:
    """The call ``client.method(key, *arguments)``, with its `f` and `value` in the history."""

    def __init__(self, method: str, key: str, *arguments: Any) -> None:
        self.method = method
        self.key = key
        self.arguments = arguments
        self.f = method.partition("_")[0]  # read_list is a read
        self.value = arguments[0] if len(arguments) == 1 else list(arguments) or None

    def columns(self, value: Any) -> dict[str, Any]:
        text = None if value is None else json_text(as_chosen(value))
        return {"f": self.f, "key": self.key, "value": text}

    def make(self, client: Any, prefix: str) -> Outcome:
        """Makes the call. Raises TypeError if a conditional call does not return a bool."""
        result = getattr(client, self.method)(prefix + self.key, *self.arguments)
        if self.f not in CONDITIONAL:
            return Outcome("ok", self.value if self.arguments else result)
        if not isinstance(result, bool):
            raise TypeError(f"{self.method} must return True or False, not {type(result).__name__}")
        return Outcome("ok" if result else "fail", self.value)


@dataclass
class _ValueCounter:
    """Counts the values that all clients have taken, so they move on to fresh keys together."""

    numbers: Iterator[int] = field(default_factory=lambda: itertools.count(1))
    last: int = 0


class Supply:
    """Keys, unused values and random choices."""

    def __init__(self, keys: int, seed: int | None = None) -> None:
        self.random = random.Random(seed)
        self.keys = keys
        self._values = itertools.count(1)
        self._progress = _ValueCounter()

    def split(self, clients: int) -> list[Supply]:
        """Returns a supply for each client.

        Its values and choices do not depend on how fast the others are.
        """
        shares = []
        for number in range(1, clients + 1):
            share = copy.copy(self)
            share.random = random.Random(self.random.getrandbits(64))
            share._values = itertools.count(number, clients)
            shares.append(share)
        return shares

    @property
    def last(self) -> int:
        """The latest result of `advance` for any client."""
        return self._progress.last

    @property
    def generation(self) -> int:
        """Grows when each key has had about `LIST_LENGTH` values."""
        return self.last // (LIST_LENGTH * self.keys)

    def key(self, generation: int = 0) -> str:
        """A random key of this generation. Generations have no keys in common."""
        return f"k{generation * self.keys + self.random.randint(1, self.keys)}"

    def value(self) -> int:
        """A number that has not been handed out before."""
        self.advance()
        return next(self._values)

    def advance(self) -> int:
        """Returns the next of 1, 2, 3, ..., which all clients share."""
        number = next(self._progress.numbers)
        self._progress.last = number
        return number


Script = Generator[Request, Outcome]
"""Yields one client's calls forever, and is sent the outcome of each."""


@dataclass(frozen=True)
class Workload:
    """What clients do, and how the result is judged.

    Attributes
    ----------
    model: the model that the history is checked against.
    methods: what a client needs.
    script: yields the calls of one client.
    final_read: builds the request that reads a key back, given ``--keys`` and the key. None if
        nothing is stored.
    """

    model: str
    methods: tuple[str, ...]
    script: Callable[[Supply], Script]
    final_read: Callable[[int, str], Request] | None = None

    @property
    def has_transactions(self) -> bool:
        return "transaction" in self.methods


def _register(supply: Supply) -> Script:
    while True:
        yield Call("write", supply.key(), supply.value())
        yield Call("read", supply.key())


def _cas(supply: Supply) -> Script:
    while True:
        key = supply.key()
        seen = yield Call("read", key)
        if seen.value is None or supply.random.random() < 0.25:
            yield Call("write", key, supply.value())
        else:
            yield Call("cas", key, seen.value, supply.value())


def _append(supply: Supply) -> Script:
    while True:
        generation = supply.generation
        yield Call("append", supply.key(generation), supply.value())
        yield Call("read_list", supply.key(generation))


def _lock(supply: Supply) -> Script:
    # An acquire without a response may succeed at any later time. Unless its client keeps
    # releasing, the lock is stuck. Each acquire has its own token, so that a late release cannot
    # end a later hold.
    indeterminate: list[tuple[str, int]] = []
    while True:
        hold = supply.key(), supply.value()
        acquired = yield Call("acquire", *hold)
        if acquired.kind == "ok":
            while (yield Call("release", *hold)).error:
                pass
        elif acquired.kind == "info":
            indeterminate.append(hold)
        elif indeterminate:
            hold = indeterminate.pop(0)
            if (yield Call("release", *hold)).kind != "ok":
                indeterminate.append(hold)


def _queue(supply: Supply) -> Script:
    while True:
        yield Call("enqueue", supply.key(), supply.value())
        # more dequeues than enqueues keep the queues short
        for _ in range(supply.random.randint(1, 2)):
            yield Call("dequeue", supply.key())


WORKLOADS = {
    "register": Workload(
        "register:initial=null", ("read", "write"), _register, lambda _, key: Call("read", key)
    ),
    "cas": Workload(
        "cas-register:initial=null",
        ("read", "write", "cas"),
        _cas,
        lambda _, key: Call("read", key),
    ),
    "append": Workload(
        "log", ("append", "read_list"), _append, lambda _, key: Call("read_list", key)
    ),
    "lock": Workload("mutex", ("acquire", "release"), _lock),
    "queue": Workload("queue", ("enqueue", "dequeue"), _queue, lambda _, key: Call("dequeue", key)),
}
