"""The built-in models with a step function.

These are counter, set, queue, stack, priority queue, locks, registers and log.

Members of containers are compared as JSON values, so 1, true and 1.0 are three different members
(see `_member`).
"""

import bisect
from collections.abc import Iterable, Mapping
from functools import cache, partial
from typing import Any

from tracekit.history.models.model import UNKNOWN, Model, Refused, Specification, Unknown
from tracekit.history.models.responses import ACKNOWLEDGEMENTS
from tracekit.history.models.values import Record, shown

REST = "\0rest"
"""A marker in a state for the unknown initial contents. No value of a trace equals it."""


def _member(value: Any) -> Any:
    """Wraps a value so that only equal JSON values compare equal.

    In Python, 1 equals both true and 1.0.
    """
    if value is None or type(value) in (int, str):
        return value
    return value if value is UNKNOWN else (type(value).__name__, shown(value))


def _text(member: Any) -> str:
    return str(member[1]) if isinstance(member, tuple) else shown(member)


def _list(members: Any) -> str:
    members = list(members)
    more = f" and {len(members) - 8} more" if len(members) > 8 else ""
    return ", ".join(map(_text, members[:8])) + more if members else "empty"


def _number(value: Any) -> bool:
    return type(value) is int


def _number_or_null(value: Any) -> bool:
    return value is None or _number(value)


def _list_or_null(value: Any) -> bool:
    return value is None or isinstance(value, tuple)


def _flag(value: Any) -> bool:
    return type(value) is bool


def _record(value: Any) -> bool:
    return isinstance(value, Record)


def _integer(value: Any) -> int:
    if not _number(value):
        raise TypeError("not an integer")
    return int(value)


COUNTING = {
    **dict.fromkeys(("increment", "inc", "incr", "incrby"), "increment"),
    **dict.fromkeys(("decrement", "dec", "decr", "decrby"), "decrement"),
}
"""The names of the calls that change a number."""

_UPDATES = frozenset({"add", "increment", "decrement"})


# The states of a counter at 0 that was never updated and may not exist yet, and of an updated one
# of unknown count.
UNTOUCHED = "\0untouched"
UPDATED = "\0updated"


def _count(state: Any) -> int | None:
    """The count in a state of `_counter`; None if it is unknown."""
    count = state[0] if isinstance(state, tuple) else state
    if count == UNTOUCHED:
        return 0
    return None if count == UPDATED else count


def _initial_count(value: Any) -> int | str:
    return _integer(value) or UNTOUCHED


def _read_counter(state: Any, answer: Any) -> Any:
    """A counter that was never updated reads as nil or as 0."""
    if answer is UNKNOWN:
        return state
    if state in (None, UNTOUCHED) and not answer:
        return UNTOUCHED
    count = _count(state)
    if count is None:
        return Refused("the counter had been updated") if answer is None else answer
    if count == answer:
        return state
    if answer is None and not count:
        return Refused("the counter had been updated, and was 0")
    return Refused(f"the counter was {count}")


def _counter(state: Any, f: str, argument: Any, answer: Any, *, returns: tuple[str, ...]) -> Any:
    """The state is the count, `UNTOUCHED`, `UPDATED`, or None if nothing is known.

    returns: which counts an update may return, ``new`` or ``old``. A counter keeps to one of them,
        so from its first such response on, the state is the pair of the count and that choice.
    """
    if f == "read":
        return _read_counter(state, answer)
    count = _count(state)
    chosen = state[1:] if isinstance(state, tuple) else ()
    by = (1 if argument is None else argument) * (-1 if f == "decrement" else 1)
    if not _number(answer) or not returns:
        after = UPDATED if count is None else count + by
        return (after, *chosen) if chosen else after
    before = {kind: answer - by if kind == "new" else answer for kind in chosen or returns}
    states = [(old + by, kind) for kind, old in before.items() if count in (None, old)]
    return states or Refused(f"the counter was {count} before it")


def _counters(options: Mapping[str, str]) -> Specification:
    option = options["returns"]
    returns = {"new": ("new",), "old": ("old",), "nothing": ()}.get(option, ("new", "old"))
    return Specification(
        UNTOUCHED,
        partial(_counter, returns=returns),
        observers=frozenset({"read"}),
        needs_argument=_UPDATES,
        arguments={"add": _number, "increment": _number_or_null, "decrement": _number_or_null},
        answers={
            "read": _number_or_null,
            **dict.fromkeys(_UPDATES if returns else (), _count_or_acknowledgement),
        },
        describe=lambda state: shown(_count(state)),
        optional_results=_UPDATES,
        may_repeat=_UPDATES if option == "auto" else frozenset(),
        ignored_results=frozenset() if returns else _UPDATES,
    )


def _count_or_acknowledgement(value: Any) -> bool:
    return _number_or_null(value) or shown(value) in ACKNOWLEDGEMENTS


def _tuple(value: Any) -> tuple[Any, ...]:
    if not _list_or_null(value):
        raise TypeError("not a list")
    return tuple(map(_member, value or ()))


def _members(value: Any) -> frozenset[Any]:
    return frozenset(_tuple(value))


def _set(state: Any, f: str, argument: Any, answer: Any) -> Any:
    """The state is the set of members.

    If the initial set is unknown, it is a pair: known present and known absent.
    """
    if isinstance(state, tuple):
        return _partly_known_set(state, f, argument, answer)
    if f == "read":
        if answer is UNKNOWN or (answer is None and not state):
            return state
        if answer is not None:
            members = frozenset(map(_member, answer))
            if len(members) < len(answer):
                return Refused("a set cannot contain a member twice")
            if members == state:
                return state
        return Refused(f"the set was {_list(sorted(state, key=str))}")

    member = _member(argument)
    there = member in state
    if f == "contains":
        return state if answer is UNKNOWN or answer is there else Refused(_where(member, there))

    # Java's sets return whether they changed. Jepsen's clients repeat the argument, which says
    # nothing.
    reports_change = type(answer) is bool and type(argument) is not bool
    changes = not there if f == "add" else there
    if reports_change and answer is not changes:
        return Refused(_where(member, there))
    return state | {member} if f == "add" else state - {member}


def _partly_known_set(
    state: tuple[frozenset[Any], frozenset[Any]], f: str, argument: Any, answer: Any
) -> Any:
    there, gone = state
    if f == "read":
        members = there if answer is UNKNOWN else _members(answer)
        wrong = sorted((there - members) | (gone & members), key=str)
        if wrong:
            return Refused(_where(wrong[0], wrong[0] in there))
        if answer is not UNKNOWN:
            return members
        return (there, gone)

    member = _member(argument)
    informative = type(answer) is bool and (f == "contains" or type(argument) is not bool)
    # An add returns true if the member was absent, and the other calls if it was present.
    was = None
    if informative:
        was = not answer if f == "add" else answer
    if (was is True and member in gone) or (was is False and member in there):
        return Refused(_where(member, member in there))

    inside = was if f == "contains" else f == "add"
    if inside is None:
        return there, gone
    return (there | {member}, gone - {member}) if inside else (there - {member}, gone | {member})


def _where(member: Any, there: bool) -> str:
    return f"{_text(member)} was {'' if there else 'not '}in the set"


def _queue(state: tuple[Any, ...], f: str, argument: Any, answer: Any) -> Any:
    """The state is the tuple of members, with `REST` for any number of unknown initial ones."""
    if f == "enqueue":
        return (*state, _member(argument))
    if state[:1] == (REST,):
        after = _queue(state[1:], f, argument, answer)  # Suppose that no initial members were left.
        if isinstance(after, Refused):
            gone = []
        elif isinstance(after, list):
            gone = after
        else:
            gone = [after]
        if answer is None:
            return gone or after
        return [
            (_member(answer), *state) if f == "peek" and answer is not UNKNOWN else state,
            *gone,
        ]
    if not state:
        return state if answer is UNKNOWN or answer is None else Refused("the queue was empty")
    if answer is not UNKNOWN and (answer is None or _member(answer) != state[0]):
        return Refused(f"the head was {_text(state[0])}")
    return state if f == "peek" else state[1:]


def _queues(options: Mapping[str, str]) -> Specification:
    refusing = frozenset({"dequeue"} if options["fail"] == "empty" else ())
    observers = frozenset({"peek"})
    argued = frozenset({"enqueue"})
    return Specification(
        (),
        _queue,
        observers=observers,
        needs_argument=argued,
        describe=_list,
        unknown_initial=(REST,),
        fails_if_empty=refusing,
        acknowledged=argued,
    )


def _stack(state: tuple[Any, ...], f: str, argument: Any, answer: Any) -> Any:
    if f == "push":
        return (*state, _member(argument))
    if not state:
        return state if answer is UNKNOWN or answer is None else Refused("the stack was empty")
    if answer is not UNKNOWN and (answer is None or _member(answer) != state[-1]):
        return Refused(f"the top was {_text(state[-1])}")
    return state if f == "peek" else state[:-1]


def _priority_queue(options: Mapping[str, str]) -> Specification:
    largest = options["order"] == "max"

    def step(state: tuple[int, ...], f: str, argument: Any, answer: Any) -> Any:
        """States are sorted, so they do not depend on the order of insertion."""
        if f == "insert":
            place = bisect.bisect_left(state, argument)
            return (*state[:place], argument, *state[place:])
        if not state:
            if answer is UNKNOWN or answer is None:
                return state
            return Refused("the priority queue was empty")
        first = state[-1] if largest else state[0]
        if answer is not UNKNOWN and answer != first:
            return Refused(f"the {'largest' if largest else 'smallest'} was {first}")
        if f == "peek":
            return state
        if largest:
            return state[:-1]
        return state[1:]

    answers = dict.fromkeys(("poll", "peek"), _number_or_null)
    insert = frozenset({"insert"})
    return Specification(
        (),
        step,
        observers=frozenset({"peek"}),
        needs_argument=insert,
        arguments={"insert": _number},
        answers=answers,
        describe=_list,
        acknowledged=insert,
    )


def _semaphore(options: Mapping[str, str]) -> Specification:
    """The state is the number of permits that are taken."""
    permits = int(options.get("permits", "1"))

    def acquire(taken: int, response: Any) -> int | Refused:
        is_free = taken < permits
        if response is False:  # The caller was told that no permit was free.
            if taken == permits:
                return taken
            return Refused(f"{permits - taken} of {permits} permits were free")
        if is_free:
            return taken + 1
        return taken if response is UNKNOWN else Refused(_held(permits))

    def release(taken: int, response: Any) -> int | Refused:
        if response is False:  # The caller did not hold it, which says nothing about the others.
            return taken
        if taken:
            return taken - 1
        return taken if response is UNKNOWN else Refused("nobody held it")

    def step(taken: int, f: str, argument: Any, response: Any) -> int | Refused:
        return acquire(taken, response) if f == "acquire" else release(taken, response)

    def describe(taken: int) -> str:
        if permits == 1:
            return "held" if taken else "free"
        return f"{taken} of {permits} permits taken"

    return Specification(0, step, describe=describe)


def _held(permits: int) -> str:
    return "it was held" if permits == 1 else f"all {permits} permits were taken"


def _multi_register(state: Record, f: str, argument: Any, answer: Any) -> Any:
    """If the state has the key `REST`, the registers that it lacks are unknown until read."""
    if f == "write":
        kept = {
            name: _member(value)
            for name, value in argument.items()
            if value is not None or REST in state
        }
        return Record({n: v for n, v in state.items() if n not in argument} | kept)
    if isinstance(answer, Unknown):
        return state
    for name, value in answer.items():
        if state.get(name) != _member(value) and (name in state or REST not in state):
            return Refused(f"{name} was {_text(state.get(name))}")
    if REST not in state:
        return state
    return Record({**state, **{name: _member(value) for name, value in answer.items()}})


def _registers(value: Any) -> Record:
    if not _record(value):
        raise TypeError("not an object")
    return Record({name: _member(held) for name, held in value.items() if held is not None})


class _Prefixes:
    """Numbers the prefixes of some lists. The empty one is 0.

    Attributes
    ----------
    nodes: the number of a prefix, by that of the next shorter one and its last member.
    path: the inverse of `nodes`.
    lists: the number of each whole list.
    """

    def __init__(self, answers: Iterable[Any]) -> None:
        self.nodes: dict[tuple[int, Any], int] = {}
        self.path: list[tuple[int, Any]] = [(-1, None)]
        self.lists: dict[tuple[Any, ...], int] = {}
        for answer in answers:
            if isinstance(answer, tuple):
                self._add(tuple(map(_member, answer)))

    def _add(self, members: tuple[Any, ...]) -> None:
        node = 0
        for member in members:
            if (node, member) not in self.nodes:
                self.nodes[node, member] = len(self.path)
                self.path.append((node, member))
            node = self.nodes[node, member]
        self.lists[members] = node


def _log(answers: Iterable[Any]) -> Specification:
    """The states are the prefixes of the lists that reads returned, plus one for all others.

    No read can tell those others apart. Keeping them separate would give 2^n states after n pairs
    of concurrent appends.
    """

    @cache
    def prefixes() -> _Prefixes:
        """Most logs are judged without any step, so their lists are not parsed in advance."""
        return _Prefixes(answers)

    def step(state: int, f: str, argument: Any, answer: Any) -> Any:
        if f == "append":
            return prefixes().nodes.get((state, _member(argument)), UNSEEN)
        if answer is UNKNOWN or (answer is None and state == 0):
            return state
        if isinstance(answer, tuple) and prefixes().lists.get(tuple(map(_member, answer))) == state:
            return state
        return Refused(f"the log was {describe(state)}")

    def describe(state: int) -> str:
        if state == UNSEEN:
            return "a different list"
        members = []
        while state:
            state, member = prefixes().path[state]
            members.append(member)
        return _list(members[::-1])

    append = frozenset({"append"})
    return Specification(
        0,
        step,
        observers=frozenset({"read"}),
        needs_argument=append,
        arguments={},
        answers={"read": _list_or_null},
        describe=describe,
        narrow=_log,
        acknowledged=append,
    )


UNSEEN = -1
"""The state of a log that is not a prefix of any list that was read."""


def _fixed(specification: Specification) -> Any:
    return lambda options: specification


def _names(*canonical: str, **others: str) -> dict[str, str]:
    return {name: name for name in canonical} | others


OBJECTS = (
    Model(
        "counter",
        "a number, initially 0: inc, dec, add, read",
        _names("read", "add", get="read", **COUNTING),
        keyed=True,
        options={"returns": ("auto", "count", "new", "old", "nothing")},
        make=_counters,
        begins=_initial_count,
        empty="0",
        values=(
            "inc and dec: null (by 1) or an integer; add: an integer; "
            "they may return the new or the old count; read returns the number, "
            "or null before the first update"
        ),
    ),
    Model(
        "set",
        "a set, initially empty: add, remove, contains, read",
        _names("add", "remove", "contains", "read", get="read", broadcast="add"),
        keyed=True,
        make=_fixed(
            Specification(
                frozenset(),
                _set,
                observers=frozenset({"read", "contains"}),
                needs_argument=frozenset({"add", "remove", "contains"}),
                arguments={},
                answers={"read": _list_or_null, "contains": _flag},
                describe=lambda state: _list(
                    sorted(state[0] if isinstance(state, tuple) else state, key=str)
                ),
                unknown_initial=(frozenset(), frozenset()),
                yes_or_no=frozenset({"add", "remove", "contains"}),
                optional_results=frozenset({"add", "remove"}),
            )
        ),
        begins=_members,
        empty="[]",
        values=(
            "the member; contains returns true or false; add and remove may return whether they "
            "changed the set; read returns the list of members in any order"
        ),
    ),
    Model(
        "queue",
        "first in, first out: enqueue, dequeue, peek",
        _names("enqueue", "dequeue", "peek", enq="enqueue", deq="dequeue"),
        keyed=True,
        options={"fail": ("ignored", "empty")},
        make=_queues,
        weaker="bag",
        begins=_tuple,
        empty="[]",
        values="enqueue: the member; dequeue and peek return it, or null if the queue was empty",
    ),
    Model(
        "stack",
        "last in, first out: push, pop, peek",
        _names("push", "pop", "peek", top="peek"),
        keyed=True,
        make=_fixed(
            Specification(
                (),
                _stack,
                observers=frozenset({"peek"}),
                needs_argument=frozenset({"push"}),
                describe=lambda s: _list(s[::-1]),
                acknowledged=frozenset({"push"}),
            )
        ),
        values="push: the member; pop and peek return it, or null if the stack was empty",
    ),
    Model(
        "priority-queue",
        "the smallest (order=max: largest) first: insert, poll, peek",
        _names("insert", "poll", "peek"),
        keyed=True,
        options={"order": ("min", "max")},
        make=_priority_queue,
        values="insert: an integer; poll and peek return it, or null if the queue was empty",
    ),
    Model(
        "mutex",
        "a lock, initially free: acquire, release",
        _names("acquire", "release", lock="acquire", unlock="release"),
        keyed=True,
        make=_semaphore,
        valued=False,
        values="none; acquire may return false if the lock was held; the holder is not checked",
    ),
    Model(
        "semaphore",
        "a semaphore with permits=N: acquire, release",
        _names("acquire", "release"),
        keyed=True,
        options={"permits": ("1",)},
        make=_semaphore,
        valued=False,
        inferred=False,
        values="none; acquire may return false if all permits were taken",
    ),
    Model(
        "multi-register",
        "several registers, read and written together: read, write",
        _names("read", "write", get="read", put="write"),
        keyed=True,
        make=_fixed(
            Specification(
                Record(),
                _multi_register,
                observers=frozenset({"read"}),
                needs_argument=frozenset({"write"}),
                arguments={"write": _record},
                answers={"read": _record},
                unknown_initial=Record({REST: True}),
                acknowledged=frozenset({"write"}),
            )
        ),
        begins=_registers,
        empty="{}",
        inferred=False,
        values=(
            'write: an object {"x":1,"y":2}; read returns such an object; '
            "an unwritten register is null"
        ),
    ),
    Model(
        "log",
        "an append-only log: append, read",
        _names("append", "read"),
        keyed=True,
        make=_fixed(_log(())),
        values="append: the entry; read returns the list of all entries so far",
    ),
)
