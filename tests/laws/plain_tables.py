"""Writes the runs of `proofs` in the textbook's words, and adds what should change no verdict."""

import random
import re
from collections import defaultdict

EVENTS = {
    "won": "become_leader",
    "stood": "become_candidate",
    "yielded": "become_follower",
    "voted": "vote_granted",
    "proposed": "propose",
    "stored": "log_append",
    "dropped": "log_truncate",
    "committed": "commit",
    "applied": "apply",
    "changed": "state_change",
    "rebooted": "restart",
    "told": "send",
    "heard": "recv",
    "worked": "local",
    "pays": "send",
    "gets": "recv",
    "saves": "record_state",
    "notes": "in_transit",
    "marks": "send_marker",
    "sees": "recv_marker",
    "put": "write",
    "got": "read",
    "holds": "state",
    "asked": "invoke",
    "answered": "return",
}
COLUMNS = {
    "ms": "time_ms",
    "node": "node_id",
    "event": "event_type",
    "round": "term",
    "slot": "log_index",
    "choice": "voted_for",
    "born": "entry_term",
    "order": "command",
    "rank": "role",
    "safe": "commit_index",
    "terms": "log",
    "other": "peer",
    "ref": "msg_id",
    "count": "lamport",
    "counts": "vector_clock",
    "their_count": "msg_lamport",
    "their_counts": "msg_vector_clock",
    "audit": "snapshot_id",
    "item": "key",
    "content": "value",
    "kind": "op",
    "began": "start_ms",
}


def in_plain_words(rows):
    return [
        {COLUMNS.get(name, name): cell for name, cell in row.items()}
        | {"event_type": EVENTS[row["event"]]}
        for row in rows
    ]


def with_messages(rows):
    """Lets the processes chat. Each message arrives at once, so it contradicts no other order."""
    draw = random.Random(len(rows))
    nodes = sorted({row["node_id"] for row in rows})
    longer = []
    for number, row in enumerate(rows):
        longer.append(row)
        if number % 4 == 0:
            sender = row["node_id"]
            receiver = draw.choice([node for node in nodes if node != sender])
            shared = {name: row[name] for name in row.keys() & {"time_ms"}} | {
                "msg_id": f"c{number}"
            }
            longer.append({"node_id": sender, "event_type": "send", "peer": receiver, **shared})
            longer.append({"node_id": receiver, "event_type": "recv", "peer": sender, **shared})
    return longer


def with_clocks(rows):
    """Gives each row the Lamport time and the vector that follow from its FIFO channels."""
    counts = {row["node_id"]: 0 for row in rows}
    vectors = {node: dict(counts) for node in counts}
    sends = defaultdict(list)
    stamped = []
    for row in rows:
        node = row["node_id"]
        if row["event_type"].startswith("recv"):
            send = sends[row["peer"], node, row["event_type"][4:]].pop(0)
            counts[node] = max(counts[node], send["lamport"])
            vectors[node] = {
                name: max(count, send["vector_clock"][name])
                for name, count in vectors[node].items()
            }
        counts[node] += 1
        vectors[node][node] += 1
        stamped.append(row | {"lamport": counts[node], "vector_clock": dict(vectors[node])})
        if row["event_type"].startswith("send"):
            sends[node, row["peer"], row["event_type"][4:]].append(stamped[-1])
    return stamped


def with_unrelated_columns(rows):
    draw = random.Random(len(rows))
    return [
        {"id": f"e{number}", **row, "os": "linux", "cpu": draw.randrange(100)}
        | {"weather": draw.choice(["sun", "rain"])}
        for number, row in enumerate(rows)
    ]


def respelled(rows):
    """Writes ``lamport`` as ``lamportTs``, and ``node_id`` as ``nodeId``."""

    def respell(name):
        longer = re.sub("lamport$", "lamport_ts", name)
        return re.sub(r"_(\w)", lambda part: part[1].upper(), longer)

    return [{respell(name): cell for name, cell in row.items()} for row in rows]
