"""Connected components among a few names."""

from collections.abc import Iterable


def link(sets: Iterable[Iterable[str]]) -> dict[str, frozenset[str]]:
    """For each name in some sets, all the names that a chain of overlapping sets leads to."""
    linked: dict[str, frozenset[str]] = {}
    for names in set(map(frozenset, sets)):
        merged = names.union(*{linked.get(name, names) for name in names})
        linked.update(dict.fromkeys(merged, merged))
    return linked
