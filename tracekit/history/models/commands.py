"""The commands that Redis and memcached offer on one string, and what their clients return.

Both store text, so the number 5 and the string "5" are the same value.
"""

import re
from collections.abc import Mapping
from functools import partial
from typing import Any

from tracekit.history.canonical import json_text
from tracekit.history.models.model import UNKNOWN, Model, Refused, Specification
from tracekit.history.models.objects import COUNTING, REST, _number_or_null
from tracekit.history.models.values import shown

INTEGER = re.compile(r"-?\d{1,20}")
PADDED = re.compile(r"\d+ +")
"""If a decrement shortens a number, memcached fills the rest with spaces."""


def _stored(value: Any) -> str | None:
    """The text that a server keeps for a value."""
    return value if value is None or isinstance(value, str) else json_text(value)


def _describe(state: str | None) -> str:
    return "unknown" if state == REST else shown(state)


def _refused(state: str | None) -> Refused:
    return Refused(
        "the key did not exist" if state is None else f"the value was {_describe(state)}"
    )


def _step(state: str | None, f: str, argument: Any, answer: Any, *, memcached: bool) -> Any:
    """The state is the text, None if the key does not exist, or `REST` if that is unknown."""
    if f == "write":
        return _stored(argument)
    if memcached and f in ("read", "cas"):
        seen = answer if f == "read" else argument[0]
        if isinstance(seen, str) and PADDED.fullmatch(seen) and seen.rstrip() == state:
            return state if f == "read" else _conditional(state, f, (state, argument[1]), answer)
    if f in ("read", "getset", "getdel"):
        if answer is not UNKNOWN and state not in (REST, _stored(answer)):
            return _refused(state)
        seen = state if answer is UNKNOWN else _stored(answer)
        if f == "read":
            return seen
        if f == "getset":
            return _stored(argument)
        return None
    if f in ("increment", "decrement"):
        by = 1 if argument is None else argument
        return _count(state, by if f == "increment" else -by, answer, memcached)
    if f == "append":
        return _append(state, _stored(argument) or "", answer, memcached)
    if state == REST:
        candidates = [None, REST, *([_stored(argument[0])] if f == "cas" else [])]
        outcomes = [_conditional(candidate, f, argument, answer) for candidate in candidates]
        return [outcome for outcome in outcomes if not isinstance(outcome, Refused)]
    return _conditional(state, f, argument, answer)


def _conditional(state: str | None, f: str, argument: Any, answer: Any) -> Any:
    """A command that says whether its condition was met."""
    if f == "cas":
        met = state == _stored(argument[0])
        new = _stored(argument[1])
    else:
        met = (state is None) == (f == "setnx")
        new = {"delete": None, "exists": state}.get(f, _stored(argument))
    # Without a response, the outcome ok says that a write took place. A delete succeeds either way.
    if answer is None:
        outcome = UNKNOWN if f in ("delete", "exists") else True
    else:
        outcome = answer
    if type(outcome) is bool and outcome is not met:
        return _refused(state)
    return new if met else state


def _count(state: str | None, by: int, answer: Any, memcached: bool) -> Any:
    """Redis counts a missing key as 0. memcached leaves it missing, and never goes below 0."""
    counted = type(answer) is int
    if state == REST:
        return str(answer) if counted else REST
    if state is None and memcached:
        return _refused(state) if counted else None
    if not INTEGER.fullmatch(state or "0"):
        return state if answer is UNKNOWN else _refused(state)
    after = int(state or "0") + by
    after = max(after, 0) if memcached else after
    return _refused(state) if counted and answer != after else str(after)


def _append(state: str | None, text: str, answer: Any, memcached: bool) -> Any:
    """Redis returns the new length in bytes.

    memcached says whether the key existed, and does not create it.
    """
    if state == REST:
        return REST
    if memcached:
        if type(answer) is bool and answer is (state is None):
            return _refused(state)
        return None if state is None else state + text
    after = (state or "") + text
    if type(answer) is int and answer != len(after.encode(errors="replace")):
        return _refused(state)
    return after


def _pair(value: Any) -> bool:
    return isinstance(value, tuple) and len(value) == 2


def _specification(options: Mapping[str, str], *, memcached: bool) -> Specification:
    counting = frozenset({"increment", "decrement"})
    return Specification(
        None,
        partial(_step, memcached=memcached),
        observers=frozenset({"read", "exists"}),
        needs_argument=frozenset({"write", "setnx", "replace", "getset", "append", "cas"}),
        arguments={"cas": _pair, **dict.fromkeys(counting, _number_or_null)},
        describe=_describe,
        unknown_initial=REST,
        acknowledged=frozenset({"write"}),
        yes_or_no=frozenset({"setnx", "replace", "cas", "delete", "exists"}),
        optional_results=frozenset({"append", "delete", *counting}),
        may_repeat=frozenset() if options["returns"] == "count" else counting,
    )


_FUNCTIONS = {
    **{name: name for name in ("read", "write", "setnx", "replace", "cas", "delete", "append")},
    **dict.fromkeys(("set", "put"), "write"),
    "get": "read",
    "del": "delete",
    **COUNTING,
}

REDIS_NAMES = frozenset(
    {"set", "setnx", "getset", "getdel", "incr", "incrby", "decr", "decrby", "del", "exists"}
)

COMMANDS = (
    Model(
        "redis",
        "a string per key: get, set, setnx, getset, getdel, incr, decr, append, delete, exists",
        _FUNCTIONS | {name: name for name in ("getset", "getdel", "exists")},
        keyed=True,
        options={"returns": ("auto", "count")},
        make=partial(_specification, memcached=False),
        begins=_stored,
        empty="nil",
        inferred=False,
        values=(
            "set: the value; setnx, replace, delete and exists return true or false, or 1 or 0; "
            "incr and decr return the new number; append returns the new length; "
            "get, getset and getdel return the old value"
        ),
    ),
    Model(
        "memcached",
        "a string per key: get, set, add, replace, cas, incr, decr, append, delete",
        _FUNCTIONS | {"add": "setnx"},
        keyed=True,
        options={"returns": ("auto", "count")},
        make=partial(_specification, memcached=True),
        begins=_stored,
        empty="nil",
        inferred=False,
        values=(
            "like redis, but add is setnx; incr, decr and append leave a missing key missing; "
            "decr stops at 0"
        ),
    ),
)
