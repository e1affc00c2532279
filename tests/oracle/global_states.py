"""Consistent global states by their definition (Chandy & Lamport 1985, section 2), over rows as
dictionaries.

Rows are in an order in which they happened. Every process records one state for each snapshot, and
one for each of its incoming channels.
"""

from typing import Any

Row = dict[str, Any]


def _past(rows: list[Row], row: Row) -> list[Row]:
    """The events that happen before one event."""
    past = [row]
    earlier_rows = rows[: rows.index(row)]
    for earlier in reversed(earlier_rows):
        is_local = any(later["process"] == earlier["process"] for later in past)
        is_received = earlier["kind"] == "send" and any(
            later.get("message") == earlier["message"] for later in past
        )
        if is_local or is_received:
            past.append(earlier)
    return past


def inconsistent(rows: list[Row]) -> set[int]:
    """The snapshots in which a state depends on an event that the state of another process does not
    include.
    """
    states = [row for row in rows if row["name"] == "snapshot.record"]
    return {
        state["snapshot.id"]
        for state in states
        for other in states
        if other is not state
        and other["snapshot.id"] == state["snapshot.id"]
        and other in _past(rows, state)
    }


def sums(rows: list[Row]) -> dict[int, int]:
    """What the states and the channel states of each snapshot add up to."""
    parts = [row for row in rows if row["name"] in ("snapshot.record", "snapshot.channel_state")]
    ids = {part["snapshot.id"] for part in parts}
    return {
        id: sum(part["snapshot.value"] for part in parts if part["snapshot.id"] == id) for id in ids
    }
