"""What holds for a distributed hash table, by brute force over its events (Karger 1997, Stoica
2003, Zave 2017).

A run is a list of rows in the order in which they happened. Everything is expected to be recorded,
the positions are small numbers, and the run was left alone at its end.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

Row = dict[str, Any]
STOPS = ("crash", "restart")


def at_node(rows: Sequence[Row], node: int) -> list[int]:
    """Where a node says something of itself, or its process stops."""
    host = host_of(rows, node)
    return [
        i
        for i, row in enumerate(rows)
        if (row["process"] == host and row["kind"] in STOPS) or row.get("dht.node") == node
    ]


def host_of(rows: Sequence[Row], node: int) -> str:
    return next(str(row["process"]) for row in rows if row.get("dht.node") == node)


def nodes_of(rows: Sequence[Row]) -> list[int]:
    return sorted({row["dht.node"] for row in rows if "dht.node" in row})


def says(row: Row) -> str:
    return str(row.get("dht.status", row["kind"]))


def always_there(rows: Sequence[Row], node: int, begin: int, end: int) -> bool:
    """It said so before and after, and nothing else in between."""
    marks = at_node(rows, node)
    before = [i for i in marks if i < begin][-1:]
    after = [i for i in marks if i > end][:1]
    within = [i for i in marks if begin <= i <= end]
    return bool(before and after) and {says(rows[i]) for i in (*before, *within, *after)} == {
        "member"
    }


def never_there(rows: Sequence[Row], node: int, begin: int, end: int) -> bool:
    """It had left or stopped before, and said nothing until after, though its process did something
    later.
    """
    marks = at_node(rows, node)
    before = [i for i in marks if i < begin][-1:]
    host = host_of(rows, node)
    said = [i for i in before if says(rows[i]) in ("left", *STOPS)]
    quiet = not any("dht.node" in rows[i] for i in marks if begin <= i <= end)
    return bool(said) and quiet and any(row["process"] == host for row in rows[end + 1 :])


def ahead(nodes: Iterable[int], start: int) -> list[int]:
    """The nodes from a position on, going round the ring."""
    return sorted(nodes, key=lambda node: (node < start, node))


def way(nodes: Iterable[int], start: int, end: int) -> list[int]:
    """Those of them before another one."""
    return ahead(nodes, start)[: ahead(nodes, start).index(end)]


def wrong_lookups(rows: Sequence[Row]) -> set[int]:
    found = set()
    for end, row in enumerate(rows):
        if row["name"] == "dht.found":
            begin = next(
                i
                for i, r in enumerate(rows)
                if r["name"] == "dht.lookup" and r["dht.call"] == row["dht.call"]
            )
            skipped = way(nodes_of(rows), row["dht.position"], row["dht.owner"])
            if never_there(rows, row["dht.owner"], begin, end) or any(
                always_there(rows, node, begin, end) for node in skipped
            ):
                found.add(end)
    return found


def final_members(rows: Sequence[Row]) -> dict[int, Row]:
    """Nodes that are on the ring at the end, with their last state."""
    last = {node: rows[at_node(rows, node)[-1]] for node in nodes_of(rows)}
    return {node: row for node, row in last.items() if says(row) == "member"}


def wrong_successors(rows: Sequence[Row]) -> set[int]:
    members = final_members(rows)
    return {
        node for node, row in members.items() if row["dht.successor"] != ahead(members, node + 1)[0]
    }


def copies(rows: Sequence[Row], until: int | None = None) -> dict[Any, set[str]]:
    """The hosts that hold each key, after some of the events."""
    held: dict[Any, set[str]] = {}
    for row in rows[:until]:
        if row["name"] == "dht.store":
            held.setdefault(row["dht.key"], set()).add(row["process"])
        elif row["name"] == "dht.drop":
            held[row["dht.key"]].discard(row["process"])
        elif row["name"] == "dht.reset":
            for hosts in held.values():
                hosts.discard(row["process"])
    return held


def puts(rows: Sequence[Row]) -> Iterator[tuple[Any, int]]:
    return ((row["dht.key"], row["dht.replicas"]) for row in rows if row["name"] == "dht.put")


def short_of_copies(rows: Sequence[Row]) -> set[Any]:
    held = copies(rows)
    hosts = {row["process"] for row in final_members(rows).values()}
    return {
        key
        for key, replicas in puts(rows)
        if held[key] and len(held[key] & hosts) < min(replicas, len(hosts))
    }


def lost(rows: Sequence[Row]) -> set[Any]:
    """Keys that nobody holds, although fewer hosts failed since the last copy was made than there
    should be copies, and some node was there all the while.
    """
    held = copies(rows)
    found = set()
    for key, replicas in puts(rows):
        if held[key]:
            continue
        last = max(
            i for i, row in enumerate(rows) if row["name"] == "dht.store" and row["dht.key"] == key
        )
        resets = [i for i in range(last, len(rows)) if rows[i]["name"] == "dht.reset"]
        failed = {i for i in resets if rows[i]["process"] in copies(rows, i)[key]}
        end = next(i for i in range(last, len(rows)) if not copies(rows, i + 1)[key])
        if len(failed) < replicas and any(
            always_there(rows, node, last, end) for node in nodes_of(rows)
        ):
            found.add(key)
    return found


def misplaced(rows: Sequence[Row]) -> set[int]:
    """Copies that were moved to a host although as many others as a key has copies had nearer nodes
    all the time.
    """
    found = set()
    replicas = max((replicas for _, replicas in puts(rows)), default=0)
    for end, row in enumerate(rows):
        call = row.get("dht.call")
        begins = [
            i for i, r in enumerate(rows) if r["name"] == "dht.rebalance" and r["dht.call"] == call
        ]
        if row["name"] == "dht.store" and begins and replicas:
            nodes = ahead(nodes_of(rows), row["dht.position"])
            nearest = next(node for node in nodes if host_of(rows, node) == row["process"])
            nearer = nodes[: nodes.index(nearest)]
            hosts = {
                host_of(rows, node) for node in nearer if always_there(rows, node, begins[0], end)
            }
            if len(hosts - {row["process"]}) >= replicas:
                found.add(end)
    return found
