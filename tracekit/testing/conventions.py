"""Treats calls of methods as operations of a model.

It defines which argument is the key, and what a response or an exception means.

A wrong guess could give a wrong verdict. So a call that fits no convention is an error.
"""

from collections.abc import Sequence
from typing import Any

from tracekit.history.canonical import json_text
from tracekit.history.intervals import READS, WRITES, Operation, Outcome, key_texts
from tracekit.history.models import MODELS
from tracekit.history.models.commands import INTEGER
from tracekit.history.models.objects import COUNTING
from tracekit.testing.journal import MEMCACHED, REDIS, Call
from tracekit.testing.stores import restate
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

__tracebackhide__ = True

ALIASES = {
    "set": "write", "compare_and_set": "cas", "compare_and_swap": "cas", "discard": "remove", "put_nowait": "put",
    "get_nowait": "get", "lock": "acquire", "unlock": "release", "put_if_absent": "setnx", "set_if_absent": "setnx",
}  # fmt: skip
_QUEUE = {"put": "enqueue", "get": "dequeue", "append": "enqueue", "popleft": "dequeue"}
CONTAINERS = {
    "queue": _QUEUE,
    "bag": _QUEUE,
    "stack": {"put": "push", "get": "pop", "append": "push"},
    "priority-queue": {"put": "insert", "get": "poll"},
}
"""What Python's own containers call the operations of these models."""
CONDITIONAL = ("setnx", "replace")
"""The writes that return whether they took place."""
VALUES = {
    **dict.fromkeys((*READS, "delete", "getdel", "exists", "acquire", "release"), 0),
    **dict.fromkeys((*WRITES, "add", "remove", "contains", "txn", *CONDITIONAL, "getset"), 1),
    "cas": 2,
}
"""How many arguments a call has beside its key."""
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
    if model is None or model in MODELS:
        calls = restate(calls)
    operations = [_operation(call, model) for call in calls]
    implied = _implied_model(calls, operations) if model is None else None
    if (model or implied) == "counter":
        operations = [_with_number(op) if op.f in READS else op for op in operations]
    keyless = [
        call
        for call, op in zip(calls, operations, strict=True)
        if op.key is None and not call.literal
    ]
    if keyless and any(op.key is not None for op in operations):
        step = (
            f"name its first parameter `key`, or {BY_HAND};\n"
            "if it changes nothing, use wrap(client, METHOD=None)"
        )
        raise keyless[0].error_of("other calls have a key, but this one seems to have none", step)

    keys = key_texts([operation.key for operation in operations]).to_pylist()
    events = []
    for number, (call, op, key) in enumerate(zip(calls, operations, keys, strict=True)):
        event = {
            "process": op.client,
            "op": number,
            "f": op.f,
            "key": key,
            "source": call.source,
            "line": call.line,
        }
        events.append((op.start, event | {"kind": "invoke", "value": json_text(op.value)}))
        if op.end is not None:
            events.append(
                (
                    op.end,
                    event
                    | {"kind": op.outcome, "value": json_text(op.answer), "error": call.error},
                )
            )

    whole = {op.client: {"start": True, "end": True} for op in calls}
    builder = TraceBuilder(run=Run(coverage=whole).inferring(with_counts(implied)))
    for (index, time_ns), event in sorted(events, key=lambda pair: pair[0]):
        builder.add(event | {"index": index, "time_ns": time_ns})
    return builder.build(path="recording")


def with_counts(model: Any) -> Any:
    """Adds to a model of counters that a method's response is the count.

    This holds even where the response equals the argument.
    """
    if not isinstance(model, str) or "returns=" in model:
        return model
    name, _, options = model.partition(":")
    counts = name.strip() in ("counter", REDIS, MEMCACHED)
    return f"{name}:{','.join(filter(None, (options, 'returns=count')))}" if counts else model


def _implied_model(calls: Sequence[Call], operations: Sequence[Operation]) -> str | None:
    """The model of a store with counters or with commands that kv lacks.

    None leaves it to be inferred.
    """
    called = frozenset(op.f for op in operations)
    stores = {call.store for call in calls}
    store = MEMCACHED if MEMCACHED in stores else REDIS
    if all(call.literal for call in calls):
        return None
    if called & COUNTING.keys() and store == REDIS and MODELS["counter"].knows(called):
        return "counter"
    if called == {"add"} and all(type(op.answer) is bool for op in operations):
        return "set"

    special = {
        *COUNTING,
        "replace",
        "getset",
        "getdel",
        "exists",
        *(("append",) if any(stores) else ()),
    }
    return store if called & special and MODELS[store].knows(called) else None


def _with_number(read: Operation) -> Operation:
    """A store returns a counter as text, and nothing if it has never been changed."""
    if read.outcome == "ok" and (read.answer is None or INTEGER.fullmatch(str(read.answer))):
        return read._replace(answer=int(read.answer or 0))
    return read


def _operation(call: Call, model: str | None) -> Operation:
    if "arguments" in call.unrecordable:
        raise call.error_of(
            call.unrecordable["arguments"], f"use numbers, strings, lists and dicts, or {BY_HAND}"
        )
    f = call.f
    outcome = call.outcome
    answer = call.answer
    builtin = not call.literal and (model is None or model in MODELS)
    if builtin:
        f = ALIASES.get(f, f)
        f = CONTAINERS.get(model or "", {}).get(f, f)
        key, values = _key_and_values(call, f, model)
        f, outcome, answer = _meaning(call, f, model)
    else:
        key = call.arguments.get("key")
        values = [value for name, value in call.arguments.items() if name != "key"]
    if "answer" in call.unrecordable and not (
        builtin and f in (*WRITES, *COUNTING, "delete", "acquire", "release")
    ):
        raise call.error_of(f"{call.unrecordable['answer']} as its result", BY_HAND)
    value = values[0] if len(values) == 1 else values or None
    return Operation(
        client=call.client,
        f=f,
        key=key,
        value=value,
        start=call.invoked,
        end=call.completed,
        outcome=outcome,
        answer=answer,
    )


def _key_and_values(call: Call, f: str, model: str | None) -> tuple[Any, list[Any]]:
    names = list(call.arguments)
    given = list(call.arguments.values())
    if f == "transfer":
        return None, given
    if f == "cas" and names and names[-1].startswith(("old", "expect", "prev")):
        given[-2:] = reversed(given[-2:])
    if f in COUNTING:  # the amount is optional
        wanted = int(bool(given) and names[-1] not in KEYS and type(given[-1]) is int)
    elif f in VALUES:
        wanted = VALUES[f]
    else:
        step = (
            f'use wrap(client, {call.f}="write") if it always writes, '
            '"setnx" if it writes only a new key and returns whether it did,\n'
            f'"inc" if it increments, or wrap(client, {call.f}=None) if it changes nothing'
        )
        raise call.error_of(
            f"no built-in model has the operation {call.f}",
            f"{step};\nor require a model of your own",
        )
    if (
        len(given) == wanted + 1
        and not any(name in KEYS for name in names[1:])
        and names[0] not in NO_KEYS
    ):
        return given[0], given[1:]
    if len(given) != wanted:
        want = ", ".join(["key", *((), ("value",), ("old", "new"))[wanted]])
        raise call.error_of(
            f"the call does not match {f}({want}), with or without the key", BY_HAND
        )
    if f == "put" and model is None:
        step = 'choose one with recorder.require(model="queue") or model="register"'
        raise call.error_of(
            "put without a key could be a queue operation or a register operation", step
        )
    return None, given


def _meaning(call: Call, f: str, model: str | None) -> tuple[str, Outcome, Any]:
    """The operation's name, outcome and result, as the built-in models expect them."""
    raised = set(call.raised)
    if "KeyError" in raised and f in ("read", "get", "delete"):
        return "read", "ok", None
    if raised & {"Empty", "QueueEmpty", "IndexError"} and f in READS and f not in ("read", "get"):
        return f, "ok", None
    if raised & {"Full", "QueueFull"}:
        return f, "fail", None
    if f == "delete":
        yes_or_no = call.answer if type(call.answer) in (bool, int) else None
        if model in ("register", "cas-register"):
            return "write", call.outcome, None
        return (
            f,
            call.outcome,
            int(yes_or_no) if call.store and yes_or_no is not None else yes_or_no,
        )
    if f in CONDITIONAL and type(call.answer) is int:
        return f, call.outcome, bool(call.answer)
    if f == "append" and model in (None, REDIS, MEMCACHED) and (call.store or model):
        return f, call.outcome, call.answer
    if f in WRITES:  # False may mean that it was refused, or that the key was not new
        return f, "info" if call.answer is False else call.outcome, None
    return f, call.outcome, call.answer
