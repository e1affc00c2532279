"""The identifier circle, and a host's keys in circle order.

See Karger et al. 1997, and Stoica et al. 2003, IV-B.
"""

from bisect import bisect_left, insort
from collections.abc import Collection, Sequence
from hashlib import sha1
from random import Random
from typing import NamedTuple


class Peer(NamedTuple):
    """A node: its position on the circle, and the host that it runs on."""

    position: int
    host: str


def between(start: int, position: int, end: int) -> bool:
    """Whether a position is strictly between `start` and `end`, clockwise.

    Equal ends span the whole circle.
    """
    if start < end:
        return start < position < end
    return position > start or position < end


def in_arc(start: int, position: int, end: int) -> bool:
    """Whether a position belongs to the node at `end`, whose predecessor is at `start`."""
    return position == end or between(start, position, end)


def position_of(key: str, bits: int) -> int:
    """Where a key lies on a circle of 2^bits positions."""
    return int.from_bytes(sha1(key.encode()).digest()[:8]) >> (64 - bits)


def first_ring(seed: int, hosts: Sequence[str], virtual: int, bits: int) -> list[Peer]:
    """The nodes of the initial ring, in order.

    Each host has `virtual` of them, at random positions.
    """
    positions = Random(f"{seed}/ring").sample(range(1 << bits), virtual * len(hosts))
    return sorted(Peer(position, hosts[i // virtual]) for i, position in enumerate(positions))


class KeyTable:
    """Keys with their values, in the order of their positions."""

    def __init__(self) -> None:
        self.values: dict[str, str] = {}
        self._order: list[tuple[int, str]] = []

    def add(self, position: int, key: str, value: str) -> None:
        """Adds a new key."""
        self.values[key] = value
        insort(self._order, (position, key))

    def first(self, position: int) -> int | None:
        """The first position at or after this one that has a key, without wrapping around."""
        index = bisect_left(self._order, (position, ""))
        return self._order[index][0] if index < len(self._order) else None

    def within(self, start: int, end: int) -> list[str]:
        """The keys that belong to the node at `end`, whose predecessor is at `start`."""
        low, high = (bisect_left(self._order, (position + 1, "")) for position in (start, end))
        entries = self._order[low:high] if start < end else self._order[low:] + self._order[:high]
        return [key for _, key in entries]

    def remove(self, keys: Collection[str]) -> None:
        """Removes keys."""
        gone = set(keys)
        self.values = {key: value for key, value in self.values.items() if key not in gone}
        self._order = [entry for entry in self._order if entry[1] not in gone]
