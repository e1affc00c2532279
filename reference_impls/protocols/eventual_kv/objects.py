"""Replicated objects whose updates commute (Shapiro et al., INRIA RR-7506)."""

import json
from collections import Counter
from collections.abc import Iterable


class ObservedRemoveSet:
    """An OR-Set (section 3.3.5).

    Each add has a unique tag, and a removal removes the adds that it has observed.

    In the report, a removal reaches a replica after the adds that it observed. Here it may overtake
    them, so removed tags
    are kept as tombstones, as in the U-Set and 2P-Set (section 3.3.2).
    """

    def __init__(self) -> None:
        self.added: dict[str, str] = {}
        self.tombstones: set[str] = set()

    def add(self, tag: str, element: str) -> None:
        """Adds an element under a unique tag."""
        if tag not in self.tombstones:
            self.added[tag] = element

    def observed(self, element: str) -> tuple[str, ...]:
        """The tags that a removal at this replica would remove."""
        return tuple(sorted(tag for tag, other in self.added.items() if other == element))

    def remove(self, tags: Iterable[str]) -> None:
        """Applies a local or remote removal that observed these tags."""
        for tag in tags:
            self.added.pop(tag, None)
            self.tombstones.add(tag)

    @property
    def value(self) -> str:
        """The elements, sorted, as JSON."""
        elements = {json.loads(element) for element in self.added.values()}
        return json.dumps(sorted(elements), separators=(",", ":"))


class PnCounter:
    """A PN-Counter (section 3.1.3).

    It keeps each replica's sums of increments and of decrements, which only grow.
    """

    def __init__(self) -> None:
        self.plus: Counter[str] = Counter()
        self.minus: Counter[str] = Counter()

    @property
    def value(self) -> str:
        """The increments minus the decrements, as JSON."""
        return str(self.plus.total() - self.minus.total())
