"""Copies what a node sends or persists, so that later changes cannot reach it.

`deepcopy` would take most of a run's time, since nodes persist their whole state at nearly every
step. Instead, what cannot change is shared, and the rest is pickled and only unpickled when it is
read. The pickles never leave this process.
"""

import dataclasses
import io
import pickle
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from types import FunctionType
from typing import Any
from weakref import WeakValueDictionary

ATOMS = frozenset({int, str, float, bool, bytes, type(None)})
_CODE: WeakValueDictionary[int, Any] = WeakValueDictionary()


class Snapshot:
    """A mutable value as it was at one moment."""

    def __init__(self, value: object) -> None:
        buffer = io.BytesIO()
        pickler = _Pickler(buffer, pickle.HIGHEST_PROTOCOL)
        self.code = pickler.code = []
        pickler.dump(value)
        self.pickled = buffer.getvalue()


def freeze(value: object) -> object:
    """Returns an immutable value itself, or else a snapshot of it."""
    return value if type(value) in ATOMS or _are_immutable((value,)) else Snapshot(value)


def thaw(frozen: object) -> Any:
    """Returns a new copy of what was frozen."""
    return pickle.loads(frozen.pickled) if isinstance(frozen, Snapshot) else frozen


class Cells(Mapping[str, Any]):
    """What a node has persisted. It reads a copy of each value."""

    def __init__(self, frozen: Mapping[str, object]) -> None:
        self.values_by_name = dict(frozen)

    def __getitem__(self, name: str) -> Any:
        value = self.values_by_name[name] = thaw(self.values_by_name[name])
        return value

    def __iter__(self) -> Iterator[str]:
        return iter(self.values_by_name)

    def __len__(self) -> int:
        return len(self.values_by_name)

    def __repr__(self) -> str:
        return repr(dict(self))


class _Pickler(pickle.Pickler):
    """Refers to classes and functions by their identity, since a user's may have no import path.

    code: those that it has met, which must stay alive as long as the pickle.
    """

    code: list[object]

    def reducer_override(self, value: Any) -> Any:
        if not isinstance(value, type | FunctionType) or value is _recall:
            return NotImplemented
        self.code.append(value)
        _CODE[id(value)] = value
        return _recall, (id(value),)


def _recall(identity: int) -> object:
    return _CODE[identity]


def _are_immutable(values: Iterable[Any]) -> bool:
    try:
        return all(map(_is_immutable, values))
    except TypeError:  # The cache refuses what has no hash, and that is mutable.
        return False


@lru_cache(maxsize=2048)
def _is_immutable(value: Any) -> bool:
    """Having a hash is not enough, since a plain object has one. The cache spares a log's entries."""
    if isinstance(value, tuple | frozenset):
        return ATOMS.issuperset(map(type, value)) or _are_immutable(value)
    if dataclasses.is_dataclass(value) and type(value).__dataclass_params__.frozen:  # type: ignore[union-attr]  # every dataclass has it
        return _are_immutable(getattr(value, field.name) for field in dataclasses.fields(value))
    return type(value) in ATOMS
