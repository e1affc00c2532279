"""Interactive consistency, by brute force over pairs of events (Lamport, Shostak & Pease 1982,
section 1).
"""

from collections.abc import Sequence
from itertools import combinations
from typing import Any

Row = dict[str, Any]


def loyal(rows: Sequence[Row], name: str) -> list[Row]:
    traitors = {row["fault.process"] for row in rows if row["name"] == "fault.byzantine"}
    return [
        row for row in rows if row["name"] == f"generals.{name}" and row["process"] not in traitors
    ]


def same_battle(one: Row, other: Row) -> bool:
    return bool(one["generals.battle"] == other["generals.battle"])


def agreement(rows: Sequence[Row]) -> set[Any]:
    """IC1: battles in which two loyal lieutenants obey different orders."""
    return {
        one["generals.battle"]
        for one, other in combinations(loyal(rows, "obey"), 2)
        if same_battle(one, other) and one["generals.order"] != other["generals.order"]
    }


def validity(rows: Sequence[Row]) -> list[Any]:
    """IC2: orders obeyed by loyal lieutenants that are not those of their loyal commander."""
    return [
        (one["process"], one["generals.battle"])
        for one in loyal(rows, "obey")
        for other in loyal(rows, "command")
        if same_battle(one, other) and one["generals.order"] != other["generals.order"]
    ]
