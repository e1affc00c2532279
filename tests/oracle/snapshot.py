"""Snapshots by the sentences of the papers, one at a time, over rows as dictionaries.

Quadratic and worse on purpose.

Rows have `process`, `seq`, `kind`, `name` and the fields of their event; every message is sent
once, to `peer`, and received there at most once. All processes have channels to all others, and
record their start. An answer is a mapping: each breach (anomaly, snapshot, processes, message), and
whether the recording proves it. An event that is not recorded did not happen only where its process
records others of the sort.
"""

from collections import Counter
from itertools import permutations
from typing import Any

Row = dict[str, Any]
Breach = tuple[str, int, tuple[str, ...], str]
Broken = dict[Breach, bool]


class World:
    """One snapshot in one execution."""

    def __init__(self, rows: list[Row], id: int, processes: tuple[str, ...], ended: bool) -> None:
        self.rows = sorted(rows, key=lambda r: (r["process"], r["seq"]))
        self.id = id
        self.processes = processes
        self.ended = ended and all(self.receipt(r) for r in self.rows if r["kind"] == "send")
        self.channels = list(permutations(processes, 2))

    def of(self, name: str, kind: str, process: str, peer: str | None = None) -> list[Row]:
        """Events of this snapshot at a process, about a channel's other end where one is given."""
        return [
            r
            for r in self.rows
            if (r.get("name"), r["kind"], r["process"]) == (f"snapshot.{name}", kind, process)
            and r["snapshot.id"] == self.id
            and (peer is None or peer in (r.get("peer"), r.get("snapshot.channel_from")))
        ]

    def records(self, process: str, kind: str, name: str) -> bool:
        """Whether a process records such events at all, of whatever snapshot."""
        return any((r["process"], r["kind"], r["name"]) == (process, kind, name) for r in self.rows)

    def record(self, process: str) -> Row | None:
        return next(iter(self.of("record", "internal", process)), None)

    def cause(self, record: Row) -> Row | None:
        """The receipt that led to a recording; the state does not include it."""
        mine = [r for r in self.rows if r["process"] == record["process"]]
        last = next(
            (r for r in reversed(mine) if r["kind"] == "receive" and r["seq"] < record["seq"]), None
        )
        if last is None or last.get("snapshot.color", -1) < record["snapshot.id"]:
            return None
        silent = not any(r.get("snapshot.before_receive") for r in mine)
        return last if silent or record.get("snapshot.before_receive") else None

    def in_state(self, row: Row) -> bool:
        """Whether an event belongs to the recorded state of its process."""
        record = self.record(row["process"])
        assert record is not None
        return bool(row["seq"] < (self.cause(record) or record)["seq"])

    def sends(self, p: str, q: str) -> list[Row]:
        return [
            r
            for r in self.rows
            if (r["process"], r.get("peer"), r["kind"]) == (p, q, "send")
            and not r["name"].startswith("snapshot.")
        ]

    def receipt(self, send: Row) -> Row | None:
        found = [r for r in self.rows if r["kind"] == "receive" and r["message"] == send["message"]]
        return found[0] if found else None

    def takes(self, process: str) -> bool:
        """Whether a process records the messages that it receives."""
        return self.records(process, "receive", "bank.transfer")

    def whole(self, p: str, q: str) -> bool:
        """Whether p shows that it records what it sends, and q that it records what it receives."""
        return any(self.sends(p, other) for other in self.processes) and self.takes(q)

    def traffic(self, process: str) -> list[Row]:
        return [
            r
            for r in self.rows
            if r["process"] == process
            and r["kind"] != "internal"
            and not r["name"].startswith("snapshot.")
        ]


def chandy_lamport(rows: list[Row], id: int, processes: tuple[str, ...], ended: bool) -> Broken:
    """Every breach of the rules of the 1985 paper in one snapshot."""
    world = World(rows, id, processes, ended)
    found = _recorded_twice(world)
    for p in processes:
        found |= {
            (anomaly, id, (p,), ""): proven for anomaly, proven in _first_marker(world, p).items()
        }
    for p, q in world.channels:
        for rule in (_sending, _fifo, _state):
            found |= {
                (anomaly, id, (p, q), ""): proven for anomaly, proven in rule(world, p, q).items()
            }
    return found | _inconsistent(world) | _total(world)


def skips_a_step(rows: list[Row], processes: tuple[str, ...], ended: bool, marked: bool) -> bool:
    """Whether a step is missing that the end of the log has not cut off."""
    ids = {r["snapshot.id"] for r in rows if "snapshot.id" in r}
    worlds = [World(rows, id, processes, ended) for id in ids]
    finished = [w.record(p) for w in worlds if complete(rows, w.id, processes) for p in processes]
    steps = [r for r in rows if r["kind"] == "receive" or r["name"] == "snapshot.record"]
    logs_channels = any(r["name"] == "snapshot.channel_state" for r in rows)

    def precede(causes: list[list[Row]], events: list[Any]) -> bool:
        return all(causes) and any(
            all(e["process"] == c[0]["process"] and e["seq"] > c[0]["seq"] for c in causes)
            for e in events
        )

    def is_slow(w: World, send: Row) -> bool:
        receipt = w.receipt(send)
        return not receipt or (precede([[send]], finished) and not precede([[receipt]], steps))

    def skips(w: World, p: str, q: str) -> bool:
        state = w.of("record", "internal", p)
        other_state = w.of("record", "internal", q)
        channel = w.of("channel_state", "internal", q, p) or not logs_channels
        if not marked:
            waits = any(is_slow(w, r) for r in rows if r["kind"] == "send" and r["peer"] == q)
            return precede([state], finished) and not (other_state and (channel or waits))
        sent = w.of("marker", "send", p, q)
        received = w.of("marker", "receive", q, p)
        markers = [w.of("marker", "receive", q, other) for other in processes if other != q]
        duties = [(other_state, [received]), (sent, [state]), (channel, [other_state, *markers])]
        for done, causes in duties:
            if not done and all(causes) and (w.ended or precede(causes, steps)):
                return True
        return not received and precede([sent], finished)

    return any(skips(w, p, q) for w in worlds for p, q in w.channels)


def _recorded_twice(world: World) -> Broken:
    return {
        ("recorded-twice", world.id, (p,), ""): True
        for p in world.processes
        if len(world.of("record", "internal", p)) > 1
    }


def _first_marker(world: World, q: str) -> dict[str, bool]:
    markers = world.of("marker", "receive", q)
    record = world.record(q)
    if not markers or (record and record["seq"] < markers[0]["seq"]):
        return {}
    proven = record is not None or world.records(q, "internal", "snapshot.record")
    after = [r for r in world.traffic(q) if r["seq"] > markers[0]["seq"]]
    if any(record is None or r["seq"] < record["seq"] for r in after):
        return {"recorded-late": proven}
    return {"never-recorded": proven} if record is None and world.ended else {}


def _sending(world: World, p: str, q: str) -> dict[str, bool]:
    markers = world.of("marker", "send", p, q)
    record = world.record(p)
    found = {"two-markers": True} if len(markers) > 1 else {}
    if markers and (record is None or markers[0]["seq"] < record["seq"]):
        found["marker-before-recording"] = record is not None or world.records(
            p, "internal", "snapshot.record"
        )
    if record is None:
        return found
    later = [r for r in world.sends(p, q) if r["seq"] > record["seq"]]
    if not markers and (later or world.ended):
        found["marker-not-sent"] = world.records(p, "send", "snapshot.marker")
    if markers and any(r["seq"] < markers[0]["seq"] for r in later):
        found["message-before-marker"] = True
    return found


def _fifo(world: World, p: str, q: str) -> dict[str, bool]:
    sent = world.of("marker", "send", p, q)
    received = world.of("marker", "receive", q, p)
    if not sent:
        return {}
    if not received:
        later = any(
            world.receipt(send) for send in world.sends(p, q) if send["seq"] > sent[0]["seq"]
        )
        return {"marker-lost": world.records(q, "receive", "snapshot.marker")} if later else {}
    found = {}
    for send in world.sends(p, q):
        before = send["seq"] < sent[0]["seq"]
        receipt = world.receipt(send)
        if before and receipt is None and world.takes(q):
            found["message-lost"] = True
        elif before and receipt and receipt["seq"] > received[0]["seq"]:
            found["marker-overtook-message"] = True
        elif not before and receipt and receipt["seq"] < received[0]["seq"]:
            found["message-overtook-marker"] = True
    return found


def _state(world: World, p: str, q: str) -> dict[str, bool]:
    states = world.of("channel_state", "internal", q, p)
    markers = world.of("marker", "receive", q, p)
    record = world.record(q)
    if not states:
        proven = world.records(q, "internal", "snapshot.channel_state")
        return {"channel-not-recorded": proven} if record and markers and world.ended else {}
    found = {"channel-recorded-twice": True} if len(states) > 1 else {}
    if not markers or states[0]["seq"] < markers[0]["seq"]:
        proven = bool(markers) or world.records(q, "receive", "snapshot.marker")
        return found | {"channel-closed-early": proven}
    if record is None:
        return found
    if markers[0]["seq"] < record["seq"]:
        return found | ({"first-channel-not-empty": True} if states[0]["snapshot.messages"] else {})
    receipts = [world.receipt(send) for send in world.sends(p, q)]
    came = sorted(
        (r["seq"], r["snapshot.item"])
        for r in receipts
        if r and record["seq"] < r["seq"] < markers[0]["seq"]
    )
    return found | _difference(world, states[0], [item for _, item in came], [], ordered=True)


def _difference(
    world: World, state: Row, wanted: list[str], possible: list[str], ordered: bool
) -> dict[str, bool]:
    """possible: messages that may have been in the channel as well."""
    found = {}
    listed = state["snapshot.messages"]
    known = {r["snapshot.item"] for r in world.rows if "snapshot.item" in r}
    lists = [
        r["snapshot.messages"]
        for r in world.rows
        if r["process"] == state["process"] and "snapshot.messages" in r
    ]
    understood = set(listed) <= known or any(set(items) & known for items in lists)
    if set(wanted) - set(listed):
        found["message-missing-in-channel"] = understood
    if Counter(listed) - Counter(wanted):
        whole = world.whole(state["snapshot.channel_from"], state["process"])
        found["phantom-message-in-channel"] = understood and whole and not possible
    if ordered and not found and listed != wanted:
        found["channel-out-of-order"] = True
    return found


def _inconsistent(world: World) -> Broken:
    found = {}
    for p, q in world.channels:
        if world.record(p) is None or world.record(q) is None:
            continue
        for send in world.sends(p, q):
            receipt = world.receipt(send)
            if receipt and world.in_state(receipt) and not world.in_state(send):
                found["inconsistent-cut", world.id, (p, q), ""] = True
    return found


def complete(rows: list[Row], id: int, processes: tuple[str, ...]) -> bool:
    """Whether every process and every channel is recorded."""
    world = World(rows, id, processes, False)
    return all(world.record(p) for p in processes) and all(
        world.of("channel_state", "internal", q, p) for p, q in world.channels
    )


def sums_differ(rows: list[Row], processes: tuple[str, ...]) -> bool:
    """Whether two complete snapshots add up to different amounts."""
    ids = {r["snapshot.id"] for r in rows if "snapshot.id" in r}
    worlds = [World(rows, id, processes, False) for id in ids if complete(rows, id, processes)]
    return len(set(map(_sum, worlds))) > 1


def _total(world: World) -> Broken:
    declared = [r["snapshot.total"] for r in world.rows if "snapshot.total" in r]
    if not declared or not complete(world.rows, world.id, world.processes):
        return {}
    return {} if _sum(world) == declared[0] else {("total-not-conserved", world.id, (), ""): True}


def _sum(world: World) -> int:
    held = [world.of("record", "internal", p)[0]["snapshot.value"] for p in world.processes]
    moving = [
        world.of("channel_state", "internal", q, p)[0]["snapshot.value"] for p, q in world.channels
    ]
    return sum(held) + sum(moving)


def lai_yang(rows: list[Row], id: int, processes: tuple[str, ...], ended: bool) -> Broken:
    """Every breach of the rules of the 1987 paper in one snapshot, but for wrong colours."""
    world = World(rows, id, processes, ended)
    found = _recorded_twice(world) | _inconsistent(world) | _total(world)
    for p, q in world.channels:
        if len(world.of("channel_state", "internal", q, p)) > 1:
            found["channel-recorded-twice", id, (p, q), ""] = True
        if world.record(p) and world.record(q):
            found |= {
                (a, id, (p, q), ""): proven
                for a, proven in _difference_of_histories(world, p, q).items()
            }
    return found


def colors(rows: list[Row], processes: tuple[str, ...]) -> Broken:
    """Every message that has not the colour of its sender, or that a process took too early."""
    world = World(rows, 0, processes, False)
    found: Broken = {}
    for p, q in world.channels:
        for send in world.sends(p, q):
            color = send["snapshot.color"]
            receipt = world.receipt(send)
            sender = _color(world, send)
            if color < sender:
                found["white-after-recording", sender, (p, q), send["snapshot.item"]] = True
            if color > sender:
                found["red-before-recording", color, (p, q), send["snapshot.item"]] = _records(
                    world, p, color
                )
            if receipt and color > _color(world, receipt):
                found["red-message-taken-white", color, (p, q), send["snapshot.item"]] = _records(
                    world, q, color
                )
    return found


def _color(world: World, row: Row) -> int:
    """The colour of a process at an event: the latest snapshot that it had recorded."""
    mine = [
        r for r in world.rows if r["process"] == row["process"] and r["name"] == "snapshot.record"
    ]
    return max(
        (r["snapshot.id"] for r in mine if (world.cause(r) or r)["seq"] <= row["seq"]), default=0
    )


def _records(world: World, process: str, id: int) -> bool:
    """Whether a process recorded that snapshot at some time, or any: else its recordings are not
    recorded.
    """
    return world.records(process, "internal", "snapshot.record")


def presumed(rows: list[Row]) -> bool:
    """Whether some state is only taken to be the one before a red message."""
    world = World(rows, 0, (), False)
    states = [
        r for r in rows if r["name"] == "snapshot.record" and not r.get("snapshot.before_receive")
    ]
    return any(world.cause(r) for r in states)


def _difference_of_histories(world: World, p: str, q: str) -> dict[str, bool]:
    states = world.of("channel_state", "internal", q, p)
    if not states:
        return (
            {"channel-not-recorded": world.records(q, "internal", "snapshot.channel_state")}
            if world.ended
            else {}
        )
    sent = [s for s in world.sends(p, q) if world.in_state(s)]
    waiting = [s for s in sent if (r := world.receipt(s)) is None or not world.in_state(r)]
    certain = [s["snapshot.item"] for s in waiting if world.receipt(s) or world.takes(q)]
    possible = [s["snapshot.item"] for s in waiting if not (world.receipt(s) or world.takes(q))]
    return _difference(world, states[0], certain, possible, ordered=False)
