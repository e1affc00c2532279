"""Says how the states of two replicas differ: ``west lacks fig``."""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence

from tracekit.base.words import listed_few, shorten, shorten_apart
from tracekit.checks.consistency.convergence.printed_values import (
    Phrase,
    Value,
    as_map,
    is_collection,
    show,
)

MAX_NAMED = 3
"""The most members that a clause names."""
WIDTH = 40
IF_SETS = "if these lists are sets, add unordered=true after the verb, or set replica.unordered"

Names = tuple[str, str]


def describe_difference(first: Value, second: Value, names: Names, key: str = "") -> str:
    """Returns a clause about two different values.

    key: what they are the values of, unless they are whole states.
    """
    if isinstance(first, Phrase) and isinstance(second, Phrase):
        pairs = [pair for pair in zip(first.parts, second.parts, strict=False) if len({*pair}) > 1]
        if len(first.parts) == len(second.parts) and len(pairs) == 1:
            return describe_difference(*pairs[0], names, key)
    elif is_collection(first) and is_collection(second):
        first_map = as_map(first)
        second_map = as_map(second)
        if first_map is not None and second_map is not None:
            return _describe_maps(first_map, second_map, names, key)
        if clauses := list(describe_members(first, second, names, key)):
            return ", and ".join(clauses)
        if isinstance(first, tuple) and isinstance(second, tuple):
            return _describe_order(first, second, names, key)
    return f"{key or 'the state'} is {_name_both(first, second, names)}"


def contrast(values: Sequence[Value]) -> list[str]:
    """Writes some values without the members that all of them have: ``{fig: 2, …}``."""
    sets = [value for value in values if isinstance(value, frozenset)]
    if len(sets) < len(values) or len(set(sets)) < 2 or not frozenset.intersection(*sets):
        return shorten_apart([show(value) for value in values], WIDTH)
    common = frozenset.intersection(*sets)
    members = [[*sorted(map(show, own - common)), "…"] for own in sets]
    return shorten_apart(["{" + ", ".join(own) + "}" for own in members], WIDTH)


def _name_both(first: Value, second: Value, names: Names) -> str:
    own, other = shorten_apart([show(first), show(second)], WIDTH)
    return f"{own} at {names[0]}, but {other} at {names[1]}"


def _describe_maps(
    first: dict[Value, Value], second: dict[Value, Value], names: Names, key: str
) -> str:
    clauses = list(describe_members(first.keys(), second.keys(), names, key))
    changed = sorted((own for own in first if second.get(own, first[own]) != first[own]), key=show)
    if changed:
        own, *others = changed
        path = f"{key}.{_brief(own)}" if key else _brief(own)
        clauses.append(describe_difference(first[own], second[own], names, path))
        if others:
            clauses.append(f"they also differ in {name_some(others)}")
    return ", and ".join(clauses)


def describe_members(
    first: Collection[Value], second: Collection[Value], names: Names, key: str
) -> Iterator[str]:
    """Yields what each replica lacks, or has more often than the other."""
    inside = f" in {key}" if key else ""
    # Long members often begin alike, so all that set the replicas apart are shortened together.
    unshared = list(set(first) ^ set(second))
    texts = dict(zip(unshared, shorten_apart([*map(show, unshared)], WIDTH), strict=True))
    for name, own, other in ((names[0], first, second), (names[1], second, first)):
        if lacking := set(other) - set(own):
            yield f"{name} lacks {name_some([texts[one] for one in lacking])}{inside}"
        if repeated := (Counter(iter(own)) - Counter(iter(other))).keys() & set(other):
            yield f"{name} has {name_some(repeated)} more often{inside}"


def _describe_order(first: Sequence[Value], second: Sequence[Value], names: Names, key: str) -> str:
    at = next(at for at, member in enumerate(first) if member != second[at])
    subject = f"the order of {key}" if key else "the order"
    members = _name_both(first[at], second[at], names)
    return f"only {subject} differs: element {at + 1} is {members} ({IF_SETS})"


def name_some(values: Collection[Value]) -> str:
    """Lists a few values, and counts the others."""
    return listed_few(sorted(map(_brief, values)), MAX_NAMED)


def _brief(value: Value) -> str:
    return shorten(show(value), WIDTH) or '""'
