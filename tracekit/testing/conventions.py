"""Calls of methods as operations of a model: which argument is the key, and what an answer or an exception means.

A wrong guess could give a wrong verdict. So a call that fits no convention is an error.
"""

from __future__ import annotations

import reprlib
from collections.abc import Sequence
from typing import Any

from tracekit.errors import TracekitError
from tracekit.history.canonical import json_text
from tracekit.history.intervals import READS, WRITES, Operation, Outcome, key_texts
from tracekit.history.models import MODELS
from tracekit.testing.journal import Call
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import Trace

__tracebackhide__ = True

ALIASES = {
    "set": "write", "compare_and_set": "cas", "compare_and_swap": "cas", "incr": "inc", "decr": "dec",
    "discard": "remove", "put_nowait": "put", "get_nowait": "get", "lock": "acquire", "unlock": "release",
}  # fmt: skip
_QUEUE = {"put": "enqueue", "get": "dequeue", "append": "enqueue", "popleft": "dequeue"}
CONTAINERS = {
    "queue": _QUEUE,
    "bag": _QUEUE,
    "stack": {"put": "push", "get": "pop", "append": "push"},
    "priority-queue": {"put": "insert", "get": "poll"},
}
"""What Python's own containers call the operations of these models."""
VALUES = {
    **dict.fromkeys((*READS, "delete", "acquire", "release"), 0),
    **dict.fromkeys((*WRITES, "add", "remove", "contains", "txn"), 1),
    "cas": 2,
}
"""How many arguments a call has beside its key."""
COUNTING = ("inc", "increment", "dec", "decrement")
KEYS = ("key", "k", "name")
NO_KEYS = ("value", "item", "default", "index", "n", "count")
"""Parameter names that suggest a key, and names that rule one out."""
BY_HAND = "record it with recorder.operation(f, key, value)"


def history_of(calls: Sequence[Call], model: str | None) -> Trace:
    """Turns the calls into a trace. model: the model's name, if it is known. O(n log n).

    Raises
    ------
    TracekitError: TK322 for a call whose meaning is not clear.
    """
    operations = [_operation(call, model) for call in calls]
    keyless = [call for call, op in zip(calls, operations, strict=True) if op.key is None and not call.literal]
    if keyless and any(op.key is not None for op in operations):
        step = f"name its first parameter `key`, or {BY_HAND};\nif it changes nothing: wrap(client, METHOD=None)"
        raise _unclear(keyless[0], "other calls have a key, but this one seems to have none", step)
    keys = key_texts([operation.key for operation in operations]).to_pylist()
    events = []
    for number, (call, op, key) in enumerate(zip(calls, operations, keys, strict=True)):
        event = {"process": op.client, "op": number, "f": op.f, "key": key, "source": call.source, "line": call.line}
        events.append((op.start, event | {"kind": "invoke", "value": json_text(op.value)}))
        if op.end is not None:
            events.append((op.end, event | {"kind": op.outcome, "value": json_text(op.answer), "error": call.error}))
    builder = TraceBuilder()
    for (index, time_ns), event in sorted(events, key=lambda pair: pair[0]):
        builder.add(event | {"index": index, "time_ns": time_ns})
    return builder.build(path="recording")


def _operation(call: Call, model: str | None) -> Operation:
    if "arguments" in call.unrecordable:
        raise _unclear(call, call.unrecordable["arguments"], f"use numbers, text, lists and dicts, or {BY_HAND}")
    f, outcome, answer = call.f, call.outcome, call.answer
    builtin = not call.literal and (model is None or model in MODELS)
    if builtin:
        f = ALIASES.get(f, f)
        f = CONTAINERS.get(model or "", {}).get(f, f)
        key, values = _key_and_values(call, f, model)
        f, outcome, answer = _meaning(call, f)
    else:
        key, values = call.arguments.get("key"), [value for name, value in call.arguments.items() if name != "key"]
    if "answer" in call.unrecordable and not (builtin and f in (*WRITES, *COUNTING, "acquire", "release")):
        raise _unclear(call, f"{call.unrecordable['answer']} as its answer", BY_HAND)
    value = values[0] if len(values) == 1 else values or None
    return Operation(call.client, f, key, value, call.invoked, call.completed, outcome, answer)


def _key_and_values(call: Call, f: str, model: str | None) -> tuple[Any, list[Any]]:
    names, given = list(call.arguments), list(call.arguments.values())
    if f == "transfer":
        return None, given
    if f == "cas" and names and names[-1].startswith(("old", "expect", "prev")):
        given[-2:] = reversed(given[-2:])
    if f in COUNTING:  # the amount is optional
        wanted = int(bool(given) and names[-1] not in KEYS and type(given[-1]) is int)
    elif f in VALUES:
        wanted = VALUES[f]
    else:
        step = f'say what it is: wrap(client, {call.f}="write"); if it changes nothing: wrap(client, {call.f}=None)'
        raise _unclear(call, f"no built-in model has the call {call.f}", f"{step};\nor require a model of your own")
    if len(given) == wanted + 1 and not any(name in KEYS for name in names[1:]) and names[0] not in NO_KEYS:
        return given[0], given[1:]
    if len(given) != wanted:
        want = ", ".join(["key", *((), ("value",), ("old", "new"))[wanted]])
        raise _unclear(call, f"the call is not {f}({want}), with or without the key", BY_HAND)
    if f == "put" and model is None:
        step = 'say which: recorder.require(model="queue") or model="register"'
        raise _unclear(call, "put without a key may be the call of a queue or of a register", step)
    return None, given


def _meaning(call: Call, f: str) -> tuple[str, Outcome, Any]:
    """The operation's name, outcome and result, as the built-in models expect them."""
    raised = set(call.raised)
    if "KeyError" in raised and f in ("read", "get", "delete"):
        return "read", "ok", None
    if raised & {"Empty", "QueueEmpty", "IndexError"} and f in READS and f not in ("read", "get"):
        return f, "ok", None
    if raised & {"Full", "QueueFull"} or (f == "cas" and call.answer is False):
        return f, "fail", None
    if f == "delete":
        return "write", call.outcome, None
    if f in WRITES:  # False may mean that it was refused, or that the key was not new
        return f, "info" if call.answer is False else call.outcome, None
    return f, call.outcome, call.answer


def _unclear(call: Call, summary: str, step: str) -> TracekitError:
    arguments = "..." if "arguments" in call.unrecordable else ", ".join(map(reprlib.repr, call.arguments.values()))
    at = f"{call.source}:{call.line}" if call.source else call.client
    return TracekitError("TK322", summary, at=at, found=f"{call.f}({arguments})", help=step)
