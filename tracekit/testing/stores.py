"""Restates the calls of Redis and memcached clients as plain calls with a key and a value.

It follows redis-py, pymemcache and python-memcached, and any client whose methods have the same
names.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from tracekit.history.models.commands import INTEGER
from tracekit.history.models.objects import COUNTING
from tracekit.testing.journal import MEMCACHED, Call

__tracebackhide__ = True

NAMES = {
    "setex": "set", "psetex": "set", "unlink": "delete", "getex": "get",
    "sadd": "add", "srem": "remove", "sismember": "contains", "smembers": "read",
}  # fmt: skip
LISTS = {
    frozenset({"rpush", "lpop"}): ("enqueue", "dequeue"),
    frozenset({"lpush", "rpop"}): ("enqueue", "dequeue"),
    frozenset({"rpush", "rpop"}): ("push", "pop"),
    frozenset({"lpush", "lpop"}): ("push", "pop"),
}
"""A list is a queue if it is used at both ends, and a stack if it is used at one."""

LIFETIMES_NS = {"ex": 10**9, "time": 10**9, "expire": 10**9, "px": 10**6, "time_ms": 10**6}
"""The parameters that make a key expire, each with its unit."""
WITHOUT_EFFECT = (
    "keepttl",
    "flags",
    "min_compress_len",
    "noreply",
    "nx",
    "xx",
    "get",
    *LIFETIMES_NS,
)
"""The parameters that are not a key or a value."""
EXPIRING = (
    "set",
    "setex",
    "psetex",
    "getex",
    "setnx",
    "replace",
    "cas",
    "gets",
    "delete",
    "append",
    *COUNTING,
)

RETURNING_VALUES = ("get", "read", "getset", "getdel", "dequeue", "pop")
STORING = (
    "set",
    "put",
    "write",
    "setnx",
    "replace",
    "getset",
    "cas",
    "add",
    "remove",
    "contains",
    "enqueue",
    "push",
)


def restate(calls: Sequence[Call]) -> list[Call]:
    """The calls without their clients' peculiarities.

    Calls that were recorded by hand stay as they are.

    Raises
    ------
    TracekitError: TK322 for a call that does not wait for its response, or whose key may have
        expired.
    """
    end_ns = max(((call.completed or call.invoked)[1] for call in calls), default=0)
    names = NAMES | _list_names({call.f for call in calls})
    seen: dict[tuple[str, str], Any] = {}
    restated = []
    for call in calls:
        plain = call
        if not call.literal and "arguments" not in call.unrecordable:
            plain = _without_options(call, end_ns) if call.f in EXPIRING else call
            plain = _of_memcached(plain, seen) if call.store == MEMCACHED else plain
            if plain.f in ("sadd", "srem", "sismember") and type(plain.answer) is int:
                plain = replace(plain, answer=bool(plain.answer))
            plain = replace(plain, f=names.get(plain.f, plain.f))
        restated.append(plain)
    return _as_text(restated) if _stores_text(restated) else restated


def _list_names(called: set[str]) -> dict[str, str]:
    used = {name for name in called if name in ("lpush", "rpush", "lpop", "rpop")}
    for names, (insert, remove) in LISTS.items():
        if used <= names:
            return {name: insert if name.endswith("push") else remove for name in used}
    return {}


def _without_options(call: Call, end_ns: int) -> Call:
    """Turns the options that change a command, such as ``nx=True``, into the command's name."""
    options = {
        name: value for name, value in list(call.arguments.items())[1:] if name in WITHOUT_EFFECT
    }
    if options.get("noreply"):
        step = "pass noreply=False, or create the client with default_noreply=False"
        raise call.error_of("the call returns before the server has carried it out", step)

    for name in LIFETIMES_NS.keys() & options.keys():
        lifetime = options[name]
        if lifetime and not (
            type(lifetime) in (int, float)
            and call.invoked[1] + lifetime * LIFETIMES_NS[name] > end_ns
        ):
            step = f"let the key live longer than the test, or omit {name}"
            raise call.error_of(
                "the key may have expired during the test, which no built-in model allows", step
            )

    f = call.f
    answer = call.answer
    if options.get("nx") or options.get("xx"):
        f = "setnx" if options.get("nx") else "replace"
        # With GET, the response is the old value, which shows whether the key existed.
        answer = (answer is None) == (f == "setnx") if options.get("get") else bool(answer)
    elif options.get("get"):
        f = "getset"
    arguments = {name: value for name, value in call.arguments.items() if name not in options}
    return replace(call, f=f, arguments=arguments, answer=answer)


def _of_memcached(call: Call, seen: dict[tuple[str, str], Any]) -> Call:
    """Its cas expects whatever the client last read with gets.

    seen: those values, by key and token or client.
    """
    given = list(call.arguments.values())
    if (
        call.f in ("set", "setnx", "replace", "append", "cas")
        and call.answer == 0
        and call.answer is not False
    ):
        # python-memcached lost its connection.
        return _of_memcached(replace(call, outcome="info", answer=None), seen)
    if call.f == "gets" and given:
        value, token = call.answer if isinstance(call.answer, list) else (call.answer, call.client)
        seen[str(given[0]), str(token)] = value
        return replace(call, f="get", answer=value)
    if call.f != "cas" or len(given) not in (2, 3):
        return call

    key, new, token = (*given, call.client)[:3]
    # A token also goes stale if the same value is written again, so a refusal says nothing about
    # the value.
    outcome = "fail" if call.outcome == "ok" and not call.answer else call.outcome
    if (str(key), str(token)) in seen:
        arguments = {"key": key, "old": seen[str(key), str(token)], "new": new}
        return replace(call, arguments=arguments, outcome=outcome, answer=None)
    if len(given) == 3:
        raise call.error_of(
            "the token does not come from a recorded call of gets", "call gets on a wrapped client"
        )
    return replace(call, f="set", outcome=outcome)


def _stores_text(calls: Sequence[Call]) -> bool:
    """Whether the store returns numbers as text.

    It does if it is Redis, or if it returned such text and never a number.
    """
    results = [
        value for call in calls if call.f in RETURNING_VALUES for value in _members(call.answer)
    ]
    if any(type(value) in (int, float) for value in results):
        return False
    return any(call.store for call in calls) or any(
        isinstance(one, str) and INTEGER.fullmatch(one) for one in results
    )


def _members(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _as_text(calls: Sequence[Call]) -> list[Call]:
    """Writes the numbers that were stored as text.

    The key is the first argument, unless it is the only one.
    """

    def texts(call: Call) -> dict[str, Any]:
        arguments = dict(call.arguments)
        for position, (name, value) in enumerate(call.arguments.items()):
            is_key = position == 0 and len(arguments) > 1
            if type(value) in (int, float) and not is_key:
                arguments[name] = str(value)
        return arguments

    stored = [
        call.f in STORING and not call.literal and "arguments" not in call.unrecordable
        for call in calls
    ]
    if not any(call.store for call in calls) and any(call.f in COUNTING for call in calls):
        # It adds to a counter.
        stored = [one and call.f != "add" for one, call in zip(stored, calls, strict=True)]
    return [
        replace(call, arguments=texts(call)) if one else call
        for one, call in zip(stored, calls, strict=True)
    ]
