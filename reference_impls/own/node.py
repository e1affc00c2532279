"""The node that a user subclasses, and the process that turns its calls into effects."""

import dataclasses
import json
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from random import Random
from typing import Any, NamedTuple

from reference_impls.own.copies import Cells, freeze, thaw
from reference_impls.own.declared import Declared
from reference_impls.own.workloads import STORE_CLIENTS, Timed
from reference_impls.runtime.effects import CancelTimer, Effect, Note, Persist, Send, SetTimer
from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.plan import Design
from reference_impls.runtime.process import Stable
from reference_impls.workloads.store_messages import Response
from tracekit.errors import nearest
from tracekit.trace.trace import RECORD_KEY
from tracekit.vocabulary import find_vocabulary


class Request(NamedTuple):
    """A client's call. `f` is ``read`` or ``write``, and a write's `value` is a unique integer."""

    client: str
    number: int
    f: str
    key: str
    value: int | None


class Node(Declared):
    """One node of your protocol. A crash replaces it with a new object, which keeps only `stable`.

    ``tracekit explain own-protocol`` describes its attributes.
    """

    name: str
    nodes: tuple[str, ...]
    others: tuple[str, ...]
    random: Random
    now: float
    stable: Mapping[str, Any]
    _cells: Cells
    _effects: list[Effect]
    _MESSAGE_PREFIX = ""

    def on_start(self) -> None:
        """Handles the first start, and each restart after a crash."""

    def on_message(self, sender: str, message: Any) -> None:
        """Handles a message from a node."""
        raise NotImplementedError(f"{type(self).__name__} needs on_message(self, sender, message)")

    def on_timer(self, name: str) -> None:
        """Handles a timer that has expired."""
        raise NotImplementedError(f"{type(self).__name__} needs on_timer(self, name)")

    def on_request(self, request: Request) -> None:
        """Handles a client's call. If you define this, the run has clients that read and write."""

    def send(self, to: str, message: Any) -> None:
        """Sends a copy of a named tuple or a dataclass to a node."""
        if to not in self.nodes:
            raise ValueError(f"there is no node {to!r}; the nodes are {', '.join(self.nodes)}")
        is_named_tuple = isinstance(message, tuple) and hasattr(message, "_asdict")
        if isinstance(message, type) or not (is_named_tuple or dataclasses.is_dataclass(message)):
            raise TypeError(
                f"a message must be an instance of a named tuple or dataclass, not {message!r}"
            )
        event = self._MESSAGE_PREFIX + type(message).__name__
        self._effects.append(Send(to, Letter(event, freeze(message))))

    def reply(self, request: Request, value: Any = None) -> None:
        """Completes a client's call, from any node. `value` is a read's result, or None if unset."""
        text = None if value is None else json.dumps(value)
        self._effects.append(Send(request.client, Response(request.number, text)))

    def set_timer(self, name: str, ms: float) -> None:
        """Calls `on_timer` once, after this many milliseconds. It replaces a timer of that name."""
        if not isinstance(name, str) or ms < 0:
            raise ValueError("set_timer takes a name, and then 0 or more milliseconds")
        self._effects.append(SetTimer(name, int(ms * MILLISECOND)))

    def cancel_timer(self, name: str) -> None:
        """Cancels a timer, if one of that name is running."""
        self._effects.append(CancelTimer(name))

    def persist(self, **values: Any) -> None:
        """Copies values to `stable`, where they survive a crash."""
        frozen = {name: freeze(value) for name, value in values.items()}
        self._cells.values_by_name.update(frozen)
        self._effects.append(Persist(frozen))

    def record(self, event: str, /, **fields: Any) -> None:
        """Records an event for the checks, as in ``record("consensus.decide", value=7)``."""
        domain = event.partition(".")[0]
        vocabulary = find_vocabulary(domain)
        if vocabulary is None or domain == "own":  # Only the simulator records violations.
            # Without None, the field's previous value would pass for the node's state.
            texts = {RECORD_KEY + name: str(value) for name, value in fields.items()}
            self._effects.append(Note(texts, event))
            return
        columns = {f"{domain}.{name}": thaw(freeze(value)) for name, value in fields.items()}
        known = [*vocabulary.events, *(field.name for field in vocabulary.fields)]
        for name in sorted({event, *columns}.difference(known)):
            raise ValueError(f"no check reads {name}; did you mean {nearest(name, known)[0]}?")
        self._effects.append(Note(columns, event))

    @classmethod
    def _design(cls) -> Design:
        node = partial(NodeProcess, cls)
        if cls.on_request is Node.on_request:
            return Design(node, Timed, is_timed=True)
        return Design(node, STORE_CLIENTS, model="kv", quiescent=True)


class Letter(NamedTuple):
    """A user's message in flight."""

    event: str
    frozen: object

    def fields(self) -> Mapping[str, Any]:
        message = thaw(self.frozen)
        if isinstance(message, tuple):
            return _as_record(message._asdict())  # type: ignore[attr-defined]  # send has checked it
        names = (field.name for field in dataclasses.fields(message))
        return _as_record({name: getattr(message, name) for name in names})


class NodeProcess:
    """One incarnation of a `Node`, as the simulator sees it."""

    def __init__(self, kind: type[Node], name: str, nodes: Sequence[str], random: Random) -> None:
        self.node = kind.__new__(kind)  # Its __init__ runs in on_start, and can use the attributes.
        self.node.name = name
        self.node.nodes = tuple(nodes)
        self.node.others = tuple(other for other in nodes if other != name)
        self.node.random = random
        self.node._copy_class_state()

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Initializes and starts the node. The note gives a restart its row."""
        node = self.node
        node.stable = node._cells = Cells(stable.cells)
        initialized = self.run(stable.started_ns, type(node).__init__, node)
        return [Note({}, "node.start"), *initialized, *self.run(stable.started_ns, node.on_start)]

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a node's message or a client's request."""
        if isinstance(message, Letter):  # Each duplicate needs its own copy.
            return self.run(now_ns, self.node.on_message, sender, thaw(message.frozen))
        client, number, f, key, text = message.command
        request = Request(client, number, f, key, None if text is None else int(text))
        return self.run(now_ns, self.node.on_request, request)

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Handles an expired timer."""
        return self.run(now_ns, self.node.on_timer, name)

    def run(self, now_ns: int, handler: Callable[..., object], *arguments: Any) -> list[Effect]:
        """Calls a handler, and returns the effects that it has asked for."""
        self.node.now = now_ns / MILLISECOND
        self.node._effects = []
        if handler(*arguments) is not None:
            raise TypeError(f"{handler.__name__} must not return or yield a value; call self.send")
        return self.node._effects


def _as_record(fields: Mapping[str, Any]) -> dict[str, str]:
    """Stores values as strings, since two kinds of message may use one name for different types."""
    return {RECORD_KEY + name: str(value) for name, value in fields.items() if value is not None}
