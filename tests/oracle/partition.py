"""What holds for partitions and their consumers, by brute force over pairs of events (Kreps et al.
2011, Jepsen 2022).

A run is a list of rows in the order in which they happened. Everything is expected to be recorded.
"""

from collections.abc import Iterator, Sequence
from itertools import combinations, pairwise
from typing import Any

Row = dict[str, Any]
Place = tuple[Any, int]


def place(row: Row) -> Place:
    return row["partition.name"], row["partition.offset"]


def turn(rows: Sequence[Row], at: int) -> int | None:
    """The last event before a delivery that gave its consumer the partition, or took it; a restart
    takes all.
    """
    for i in reversed(range(at)):
        if rows[i]["process"] == rows[at]["process"]:
            if rows[i]["kind"] == "restart":
                return None
            same = rows[i]["partition.name"] == rows[at]["partition.name"]
            if same and rows[i]["name"] in ("partition.assign", "partition.revoke"):
                return i
    return None


def deliveries(rows: Sequence[Row]) -> Iterator[int]:
    return (i for i, row in enumerate(rows) if row["name"] == "partition.deliver")


def held(rows: Sequence[Row]) -> dict[int, list[int]]:
    """By assignment what its consumer got of the partition, in its order."""
    found: dict[int, list[int]] = {}
    for at in deliveries(rows):
        since = turn(rows, at)
        if since is not None and rows[since]["name"] == "partition.assign":
            found.setdefault(since, []).append(at)
    return found


def contradicted(rows: Sequence[Row]) -> set[Place]:
    """Offsets at which two records were seen."""
    seen = [(place(row), row["partition.record"]) for row in rows if "partition.record" in row]
    return {
        one
        for (one, record), (other, another) in combinations(seen, 2)
        if one == other and record != another
    }


def lost(rows: Sequence[Row]) -> set[Place]:
    """Acknowledged records that nobody got, though somebody got one before and later one behind
    them.
    """
    got = {place(rows[i]) for i in deliveries(rows)}
    return {
        place(row)
        for row in rows
        if row["name"] == "partition.append" and place(row) not in got
        if any(
            place(rows[first]) < place(row) < place(rows[second])
            for its in held(rows).values()
            if rows[its[0]]["partition.name"] == row["partition.name"]
            for first, second in combinations(its, 2)
        )
    }


def back(rows: Sequence[Row]) -> set[int]:
    """Deliveries of an earlier offset than the one before, within one assignment."""
    return {
        its[k]
        for its in held(rows).values()
        for k in range(1, len(its))
        if place(rows[its[k]]) < place(rows[its[k - 1]])
    }


def late(rows: Sequence[Row]) -> set[int]:
    """Revocations after which the consumer got something that another of its group already had."""

    def assigned(i: int, like: Row) -> bool:
        same = all(
            rows[i].get(field) == like.get(field) for field in ("partition.name", "partition.group")
        )
        return (
            rows[i]["name"] == "partition.assign" and same and rows[i]["process"] != like["process"]
        )

    turns = [(turn(rows, at), at) for at in deliveries(rows)]
    return {
        since
        for since, at in turns
        if since is not None
        and rows[since]["name"] == "partition.revoke"
        and any(assigned(i, rows[since]) for i in range(since, at))
    }


def stored(rows: Sequence[Row]) -> list[Row]:
    return [row for row in rows if row["name"] in ("partition.append", "partition.deliver")]


def not_next(rows: Sequence[Row]) -> set[int]:
    """Deliveries that repeat the previous one of their assignment, or skip a record that somebody
    knows of.
    """
    return {
        second
        for its in held(rows).values()
        for first, second in pairwise(its)
        if place(rows[first]) == place(rows[second])
        or any(place(rows[first]) < place(row) < place(rows[second]) for row in stored(rows))
    }


def unread(rows: Sequence[Row]) -> set[Place]:
    """Acknowledged records that nobody got, though somebody got a later one."""
    got = {place(rows[i]) for i in deliveries(rows)}
    appended = {place(row) for row in rows if row["name"] == "partition.append"}
    return {
        (name, offset)
        for name, offset in appended - got
        if any(n == name and o > offset for n, o in got)
    }


def stored_twice(rows: Sequence[Row]) -> set[tuple[Any, Any]]:
    """Records that were seen at two offsets of a partition."""
    seen = [((row["partition.name"], row["partition.record"]), place(row)) for row in stored(rows)]
    return {
        one
        for (one, here), (other, there) in combinations(seen, 2)
        if one == other and here != there
    }
