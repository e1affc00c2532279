"""Frozen dataclasses that are quick to define.

The standard library writes and compiles four to six methods for each class. A small analysis needs
over a hundred classes, and takes at least 9% longer with plain dataclasses. These classes share
their methods instead; `dataclasses.field`, `fields`, `replace` and `KW_ONLY` work as ever. Classes
that users construct are a `public_value`.
"""

from dataclasses import MISSING, FrozenInstanceError, dataclass, field, fields
from typing import Any, dataclass_transform


@dataclass_transform(frozen_default=True, eq_default=False, field_specifiers=(field,))
def immutable[T](cls: type[T]) -> type[T]:
    """Like ``@dataclass(frozen=True, eq=False)``, but without ``__post_init__``.

    An object equals only itself.
    """
    # `dataclass` would make one up from the signature, which is slow.
    cls.__doc__ = cls.__doc__ or cls.__name__
    made: Any = dataclass(cls, init=False, repr=False, eq=False)
    assert not hasattr(cls, "__post_init__"), "it would not be called"
    names = {f.name: f for f in fields(made)}
    defaults = {name: f.default for name, f in names.items() if f.default is not MISSING}
    factories = {
        name: f.default_factory for name, f in names.items() if f.default_factory is not MISSING
    }
    all_names = frozenset(names)
    in_order = [name for name, f in names.items() if not f.kw_only]

    def init(self: Any, /, *positional: Any, **named: Any) -> None:
        values = self.__dict__
        # The usual call needs no checks.
        if not named and len(positional) == len(in_order) == len(names):
            values.update(zip(in_order, positional, strict=False))
            return
        if len(positional) > len(in_order):
            raise TypeError(f"{cls.__name__} takes at most {len(in_order)} positional arguments")
        given = dict(zip(in_order, positional, strict=False), **named) if positional else named
        values |= defaults
        values |= given
        for name in factories:
            if name not in given:
                values[name] = factories[name]()
        is_each_given_once = len(given) == len(positional) + len(named)
        if len(values) != len(names) or not is_each_given_once or not all_names.issuperset(named):
            raise TypeError(
                f"{cls.__name__} takes {', '.join(names)}; got {len(positional)} values and "
                f"{list(named)}"
            )

    made.__init__ = init
    made.__setattr__ = _refuse
    made.__delattr__ = _refuse
    if "__repr__" not in vars(cls):
        made.__repr__ = _repr
    return cls


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def immutable_value[T](cls: type[T]) -> type[T]:
    """As ``@dataclass(frozen=True)``: objects with equal fields are equal."""
    return _with_equality(immutable(cls))


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def public_value[T](cls: type[T]) -> type[T]:
    """As `immutable_value`, but with a compiled ``__init__``, whose signature `help` shows.

    Users may subclass it.
    """
    made: Any = dataclass(cls, frozen=True, repr=False, eq=False)
    if "__repr__" not in vars(cls):
        made.__repr__ = _repr
    return _with_equality(cls)


def _with_equality[T](cls: type[T]) -> type[T]:
    made: Any = cls
    compared = [f.name for f in fields(made) if f.compare]

    def values(self: Any) -> tuple[Any, ...]:
        return tuple(map(self.__getattribute__, compared))

    made.__eq__ = lambda self, other: (
        values(self) == values(other) if type(other) is type(self) else NotImplemented
    )
    made.__hash__ = lambda self: hash(values(self))
    return cls


def amend[T](value: T, /, **changes: Any) -> T:
    """Like `dataclasses.replace`, but many times faster: it copies the fields without ``__init__``.

    It suits only classes without ``__post_init__``, descriptors or cached properties.
    """
    assert changes.keys() <= vars(value).keys(), "these are fields"
    copy = object.__new__(type(value))
    vars(copy).update(vars(value), **changes)
    return copy


def _repr(self: Any) -> str:
    shown = (f"{f.name}={getattr(self, f.name)!r}" for f in fields(self) if f.repr)
    return f"{type(self).__qualname__}({', '.join(shown)})"


def _refuse(self: Any, name: str, value: Any = None) -> None:
    raise FrozenInstanceError(f"cannot assign to field {name!r}")
