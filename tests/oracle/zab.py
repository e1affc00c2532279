"""Zab's rules by brute force.

A disk is the zxid of its newest snapshot, and its log as pairs of zxid and content.
"""

from itertools import pairwise, product

Disk = tuple[int, list[tuple[int, int]]]


def ambiguous(pairs: list[tuple[int, int]]) -> set[int]:
    """Epochs with two leaders, or zxids with two contents."""
    return {a for (a, x), (b, y) in product(pairs, pairs) if a == b and x != y}


def neighbours(disk: Disk) -> list[tuple[int, int]]:
    return list(pairwise(dict.fromkeys(zxid for zxid, _ in disk[1])))


def out_of_order(disks: list[Disk]) -> list[int]:
    return [b for disk in disks for a, b in neighbours(disk) if b < a]


def diverging(disks: list[Disk]) -> set[int]:
    """Zxids that are applied after different ones."""
    return ambiguous(
        [(b, a) for disk in disks for a, b in neighbours(disk) if disk[0] <= a < b or a + 1 == b]
    )
