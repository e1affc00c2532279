"""Models with just the guarantees of common workloads.

These are a bag of jobs, unique ids, and accounts with a fixed total.
"""

import operator
from collections.abc import Mapping
from typing import Any

from tracekit.history.models.model import UNKNOWN, Model, Refused, Specification
from tracekit.history.models.objects import _list, _list_or_null, _member, _record, _text

Members = tuple[Any, ...]


def _bag(state: tuple[Members, Members], f: str, argument: Any, answer: Any) -> Any:
    """The state is two sorted tuples: the bag's members, and those received but unacknowledged."""
    there, out = state
    if f == "enqueue":
        return _with(there, _member(argument)), out
    if f in ("ack", "nack"):
        member = _member(argument)
        if member not in out:
            return Refused(f"nobody had received {_text(member)}")
        if f == "ack":
            return (there, _without(out, member))
        return (_with(there, member), _without(out, member))
    if answer is UNKNOWN:
        if f == "peek":
            return state
        return [state, *(_take(there, out, f, member) for member in dict.fromkeys(there))]
    if answer is None:
        if not there:
            return state
        return Refused(f"{_list(there)} {'was' if len(there) == 1 else 'were'} in it")

    member = _member(answer)
    if (f == "receive" and member in out) or (f == "peek" and member in there):
        return state
    if member in there:
        return _take(there, out, f, member)
    return Refused(f"{_text(member)} was not in it")


def _take(there: Members, out: Members, f: str, member: Any) -> tuple[Members, Members]:
    return _without(there, member), _with(out, member) if f == "receive" else out


def _with(members: Members, member: Any) -> Members:
    return tuple(sorted((*members, member), key=str))


def _without(members: Members, member: Any) -> Members:
    place = members.index(member)
    return members[:place] + members[place + 1 :]


def _bags(options: Mapping[str, str]) -> Specification:
    return Specification(
        ((), ()),
        _bag,
        observers=frozenset({"peek"}),
        needs_argument=frozenset({"enqueue", "ack", "nack"}),
        arguments={},
        answers={"drain": _list_or_null},
        describe=lambda state: _list((*state[0], *state[1])),
        drains={"drain": "dequeue"},
        aliases_if_present={"ack": {"dequeue": "receive"}, "nack": {"dequeue": "receive"}},
        fails_if_empty=frozenset({"dequeue"} if options["fail"] == "empty" else ()),
        acknowledged=frozenset({"enqueue"}),
    )


def _unique_id(state: bool, f: str, argument: Any, answer: Any) -> Any:
    """The state of one id is whether it has been issued."""
    return Refused("it had already been issued") if state else True


def _balances(state: int | None, f: str, argument: Any, answer: Any) -> Any:
    """The state is the total of all accounts, or None before the first read."""
    if f == "transfer" or answer is UNKNOWN:
        return state
    total = sum(answer.values())
    if state in (None, total):
        return total
    return Refused(f"the accounts held a total of {state}, not {total}")


def _balances_without_overdraft(state: int | None, f: str, argument: Any, answer: Any) -> Any:
    """Like `_balances`, but no balance may be negative."""
    overdrawn = (
        []
        if f == "transfer" or answer is UNKNOWN
        else [name for name, held in answer.items() if held < 0]
    )
    if overdrawn:
        return Refused(f"account {overdrawn[0]} may not be overdrawn")
    return _balances(state, f, argument, answer)


def _banks(options: Mapping[str, str]) -> Specification:
    may_overdraw = options["overdraft"] == "allowed"
    return Specification(
        None,
        _balances if may_overdraw else _balances_without_overdraft,
        answers={"read": _accounts},
        optional_results=frozenset({"transfer"}),
        ignored_results=frozenset({"transfer"}),
        checks_only="a constant total" if may_overdraw else "a constant total without overdrafts",
    )


def _accounts(value: Any) -> bool:
    return _record(value) and all(type(balance) is int for balance in value.values())


def _echo(state: None, f: str, argument: Any, answer: Any) -> Any:
    """Maelstrom's response is a message, whose field `echo` has the payload."""
    if answer is UNKNOWN or (answer.get("echo") if _record(answer) else answer) == argument:
        return state
    return Refused(f"it had sent {_text(argument)}")


WORKLOADS = (
    Model(
        "bag",
        "returns each element once, in any order: enqueue, dequeue, drain; "
        "redelivers it until it is acknowledged: ack, nack",
        {name: name for name in ("enqueue", "dequeue", "peek", "drain", "ack", "nack")}
        | dict.fromkeys(("enq", "send", "publish"), "enqueue")
        | dict.fromkeys(("deq", "receive", "consume"), "dequeue")
        | {"acknowledge": "ack", "requeue": "nack"},
        keyed=True,
        options={"fail": ("ignored", "empty")},
        make=_bags,
        values=(
            "enqueue: the element; dequeue returns it, or null if the bag was empty; "
            "drain returns the list of remaining elements; ack and nack: the element"
        ),
    ),
    Model(
        "unique-ids",
        "unique ids: generate",
        {"generate": "generate"},
        make=lambda options: Specification(
            False,
            _unique_id,
            answers={"generate": lambda value: value is not None},
            needs_two=True,
            checks_only="unique ids",
        ),
        by_answer=True,
        values="generate returns the id",
    ),
    Model(
        "echo",
        "returns what it is sent: echo",
        {"echo": "echo"},
        make=lambda options: Specification(
            None, _echo, answers={"echo": lambda value: True}, checks_only="correct echoes"
        ),
        values='echo: any value; it returns that value, or {"echo":VALUE}',
    ),
    Model(
        "bank",
        "accounts with a constant total: transfer, read",
        {"transfer": "transfer", "read": "read"},
        options={"overdraft": ("allowed", "forbidden")},
        make=_banks,
        begins=operator.index,
        values=(
            'transfer: ignored; read returns the balances of all accounts: {"a":10,"b":5}; '
            "initial: their sum"
        ),
    ),
)
