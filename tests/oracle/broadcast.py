"""What holds for broadcasts, by brute force over pairs of events (Hadzilacos & Toueg 1994).

A run is a list of rows in which each process's events stand in program order. Everything is
expected to be recorded.
"""

from collections.abc import Callable, Sequence
from itertools import combinations
from typing import Any

Row = dict[str, Any]
Life = tuple[str, int]


def deliveries(rows: Sequence[Row]) -> dict[Life, list[Any]]:
    """What each process delivered from one start to the next, in its order."""
    found: dict[Life, list[Any]] = {}
    for i, row in enumerate(rows):
        if row["name"] == "broadcast.deliver":
            stops = sum(
                r["process"] == row["process"] and r["kind"] in ("crash", "restart")
                for r in rows[:i]
            )
            found.setdefault((row["process"], stops), []).append(row["broadcast.message"])
    return found


def again(rows: Sequence[Row]) -> set[tuple[Life, Any]]:
    """Messages that a process delivered more than once."""
    return {
        (life, m)
        for life, messages in deliveries(rows).items()
        for m in messages
        if messages.count(m) > 1
    }


def unsent(rows: Sequence[Row], before: Callable[[int, int], bool]) -> set[int]:
    """Deliveries of messages broadcast only afterwards, or never. before: whether one row precedes
    another.
    """
    sent = [
        (j, row["broadcast.message"])
        for j, row in enumerate(rows)
        if row["name"] == "broadcast.broadcast"
    ]
    return {
        i
        for i, row in enumerate(rows)
        if row["name"] == "broadcast.deliver"
        and all(before(i, j) for j, message in sent if message == row["broadcast.message"])
    }


def disagreeing(rows: Sequence[Row]) -> set[frozenset[Life]]:
    """Pairs of processes that delivered some two messages in different orders."""
    return {
        frozenset((p, q))
        for (p, mine), (q, theirs) in combinations(deliveries(rows).items(), 2)
        for a, b in combinations(set(mine) & set(theirs), 2)
        if (mine.index(a) < mine.index(b)) != (theirs.index(a) < theirs.index(b))
    }
