"""A user's specification of a protocol: variables, initial states and actions.

See Lamport, Specifying Systems, 2002.
"""

import inspect
from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any, ClassVar, NoReturn, Self

from tracekit.history.models.values import Record, compared_by_identity
from tracekit.monitors.events import Event, Pattern


class Disabled(Exception):
    """An action is not possible in a state. The message says why."""


def require(condition: object, reason: str = "") -> None:
    """Ends an action unless the condition is true. `reason` says what is wrong, in your words."""
    if not condition:
        raise Disabled(reason)


def action[Method: Callable[..., Any]](*names: str, **where: Any) -> Callable[[Method], Method]:
    """Marks a method ``(self, event)`` as the action for some events.

    It returns the next state, or yields several.

    The arguments select events, like those of `rule`. If several actions match an event, any of
    them may explain it.
    """
    pattern = Pattern(names, where)

    def declare(method: Method) -> Method:
        vars(method).setdefault("_patterns", []).append(pattern)
        return method

    return declare


def hidden[Method: Callable[..., Any]](method: Method) -> Method:
    """Marks a method ``(self)`` as an action that leaves no event.

    It may happen at any time, any number of times.
    """
    vars(method)["_hidden"] = True
    return method


class Specification:
    """What a protocol may do. A subclass is the specification, and its instances are the states.

    The annotated attributes are the variables, with their initial values. States never change:
    lists become tuples, sets become frozensets, and dicts become read-only.
    ``class Commit(Specification, per="txn")`` checks the events of each value of a field, or of
    several fields, separately.
    """

    _per: ClassVar[str | Sequence[str]] = ()
    _variables: ClassVar[dict[str, Any]] = {}
    _actions: ClassVar[list[tuple[Pattern, Callable[..., Any]]]] = []
    _hidden_actions: ClassVar[list[Callable[..., Any]]] = []

    def __init_subclass__(cls, per: str | Sequence[str] | None = None) -> None:
        cls._per = cls._per if per is None else per
        members = {
            name: value for base in reversed(cls.__mro__) for name, value in vars(base).items()
        }
        methods = [member for member in members.values() if inspect.isfunction(member)]
        cls._actions = [
            (pattern, method) for method in methods for pattern in vars(method).get("_patterns", ())
        ]
        cls._hidden_actions = [method for method in methods if "_hidden" in vars(method)]
        cls._variables = {}
        for name in (
            n
            for base in reversed(cls.__mro__)
            for n in get_annotations(base, format=Format.STRING)
            if n[0] != "_"
        ):
            if name not in members:
                raise TypeError(f"the variable {name} has no initial value")
            if inspect.isfunction(members[name]) or hasattr(Specification, name):
                raise TypeError(f"{name} is both a variable and a method: rename one")
            cls._variables[name] = _freeze(members[name])

    def __init__(self) -> None:
        vars(self).update(self._variables)

    def but(self, /, **changes: Any) -> Self:
        """A copy of this state with new values for some variables."""
        state = object.__new__(type(self))
        values = vars(state)
        values.update(vars(self))
        for name, value in changes.items():
            if name not in values:
                raise TypeError(
                    f"{name} is not a variable; declare it with a type, as in `{name}: int = 0`"
                )
            values[name] = _freeze(value)
        return state

    def initial(self) -> Iterable[Self]:
        """The initial states. Override it if there are several."""
        yield self

    def recorded(self, event: Event) -> Mapping[str, Any]:
        """The values that an event's fields must have if it leads to this state.

        Fields that it lacks are skipped.
        """
        return {}

    def window(self, event: Event) -> tuple[float, float] | None:
        """Override this to give the interval in which an event took effect.

        Use any one unit, or return None for any time.

        By default the recording's clocks decide. The window cannot depend on the state, and
        happens-before always applies.
        """
        raise NotImplementedError

    def __setattr__(self, name: str, value: Any) -> NoReturn:
        raise TypeError(f"states are immutable; return self.but({name}=...)")

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and vars(other) == vars(self)

    def __hash__(self) -> int:
        try:
            return hash(tuple(vars(self).values()))
        except TypeError as error:
            raise TypeError(
                f"a state holds an {error}; inside a tuple, use tuples and frozensets"
            ) from None

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(f'{name}={value!r}' for name, value in vars(self).items())})"


class _Map(Record):
    """A dict in a state. Most steps leave it unchanged, so it caches its hash."""

    @cached_property
    def _hash(self) -> int:
        return super().__hash__()

    def __hash__(self) -> int:  # type: ignore[override]
        return self._hash

    def __or__(self, other: Any) -> Any:
        return _Map({**self, **_freeze(other)})

    def _frozen(self, *arguments: Any, **named: Any) -> NoReturn:
        raise TypeError(
            "states are immutable; return self.but(variable=self.variable | {key: value})"
        )

    __ior__ = __or__
    __setitem__ = __delitem__ = update = pop = popitem = setdefault = clear = _frozen


def _freeze(value: Any) -> Any:
    if isinstance(value, (str, int, tuple, frozenset, _Map)):
        return value
    if isinstance(value, dict):
        return _Map({key: _freeze(member) for key, member in value.items()})
    if isinstance(value, list):
        return tuple(map(_freeze, value))
    if compared_by_identity(value):
        raise TypeError(
            f"a {type(value).__name__} is mutable; make it a NamedTuple or a frozen dataclass"
        )
    return frozenset(value) if isinstance(value, set) else value
