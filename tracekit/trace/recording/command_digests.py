"""Turns any command into a short string that is the same in every process."""

import hashlib
import json
from collections.abc import Iterator, Mapping, Set
from enum import Enum
from inspect import isclass, isroutine

MAX_READABLE = 40
"""A command of up to this many characters is its own digest, so that a finding can show it."""


def digest_command(command: object) -> str:
    """Digests a command by its contents. Raises TypeError if they cannot be read.

    A follower's command has crossed the network and the leader's has not. So the digest ignores
    what JSON changes: whether a sequence is a tuple, the order and the type of keys, and whether a
    whole number is a float.
    """
    try:
        text = _spell(command)
    except RecursionError:
        raise TypeError("it contains itself, or is nested too deeply") from None
    if len(text) <= MAX_READABLE:
        return text
    return _hash(text.encode())


def _hash(data: bytes) -> str:
    return "#" + hashlib.sha256(data).hexdigest()[:16]


def _spell(value: object) -> str:
    if isinstance(value, Enum):
        return _spell(value.value)
    if isinstance(value, float) and value.is_integer():
        return str(int(value))
    if value is None or isinstance(value, str | int | float):
        return json.dumps(value)
    if isinstance(value, bytes | bytearray | memoryview):
        data = bytes(value)
        return repr(data) if len(data) <= MAX_READABLE else _hash(data)
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(_spell, value)) + "]"
    if isinstance(value, Set):
        return "{" + ",".join(sorted(map(_spell, value))) + "}"
    if isinstance(value, Mapping):
        members = [f"{_spell_key(key)}:{_spell(member)}" for key, member in value.items()]
        return "{" + ",".join(sorted(members)) + "}"
    if isclass(value) or isroutine(value):
        return value.__qualname__
    return _spell_object(value)


def _spell_key(key: object) -> str:
    text = _spell(key)
    return text if text.startswith('"') else json.dumps(text)


def _spell_object(value: object) -> str:
    """Spells what pickle would save.

    Its bytes depend on which parts are shared, and a `repr` may hold an address.
    """
    recipe = value.__reduce_ex__(4)
    if isinstance(recipe, str):
        return recipe
    return _spell([list(part) if isinstance(part, Iterator) else part for part in recipe])
