"""An oracle for the state panel: replays each process's events one by one, with plain dictionaries
and lists.

It shares no code with `tracekit.report.state`, and does not read the vocabularies' declarations. A
state maps (table, process, column) to a cell's text. Cells that are unknown or empty are left out.
"""

import json
from collections import defaultdict

from tracekit.trace.schema import Kind


def read_events(trace):
    """Each process's events in order, as dictionaries."""
    lanes = {name: [] for name in trace.processes}
    for row in sorted(range(len(trace)), key=lambda row: trace.seq[row]):
        process = trace.processes[trace.process[row]]
        event = {
            "name": "",
            **trace.fields(row),
            "kind": Kind(trace.kind[row]).label,
            "process": process,
        }
        lanes[process].append(event)
    return lanes


def random_consistent_cut(lanes, random):
    """Runs the processes in a random order for a while. A receive waits for its send."""
    cut = dict.fromkeys(lanes, 0)
    sent = set()

    def is_enabled(process):
        following = lanes[process][cut[process] : cut[process] + 1]
        return any(event["kind"] != "receive" or event["message"] in sent for event in following)

    for _ in range(random.randint(1, sum(map(len, lanes.values())))):
        process = random.choice(list(filter(is_enabled, lanes)))
        event = lanes[process][cut[process]]
        if event["kind"] == "send":
            sent.add(event["message"])
        cut[process] += 1
    return cut


def state_at(lanes, cut):
    state = {}
    for process, events in lanes.items():
        past = events[: cut[process]]
        tables = {title: replay(past) for title, replay in REPLAYS.items()}
        tables["Raft"] = replay_raft(past, lanes)
        tables["Paxos"] = replay_paxos(past, lanes)
        tables["Locks"] = replay_locks(past, lanes)
        tables["Balances and channels"] = replay_bank(process, lanes, cut)
        for title, cells in tables.items():
            state |= {
                (title, process, column): as_text(value)
                for column, value in cells.items()
                if value is not None
            }
    return state


def as_text(value):
    return (value or "none") if isinstance(value, str) else json.dumps(value, separators=(",", ":"))


def as_items(labels):
    labels = list(labels)
    more = [f"and {len(labels) - 12} more"] if len(labels) > 12 else []
    return ", ".join(labels[-12:] + more) or None


def copy_fields(event, cells, columns, prefix=""):
    cells.update(
        {prefix + column: event[field] for field, column in columns.items() if field in event}
    )


def replay_latest(columns):
    def replay(events):
        cells = {}
        for event in events:
            copy_fields(event, cells, columns)
        return cells

    return replay


def replay_raft(events, lanes):
    columns = {f"raft.{name}": name for name in ("role", "term", "vote", "commit")}
    cells = {}
    for event in events:
        if event["kind"] in ("crash", "restart"):
            cells |= dict.fromkeys(("role", "commit", "last applied"))
        if event.get("raft.term", cells.get("term")) != cells.get("term"):
            cells |= dict.fromkeys(("role", "vote"))
        copy_fields(event, cells, columns | {"raft.apply_index": "last applied"})
    if "term" not in cells:
        return cells

    log = replay_log(events, lanes)
    runs = defaultdict(list)
    for index, term in enumerate(log, 1):
        cells[f"entry {index}"] = f"t{term}"
        runs[term].append(index)
    ranges = {term: "-".join(map(str, sorted({run[0], run[-1]}))) for term, run in runs.items()}
    return cells | {
        "log": ", ".join(f"{indexes} t{term}" for term, indexes in ranges.items()) or "empty"
    }


def replay_log(events, lanes):
    log = []
    for event in events:
        covered = event.get("raft.snapshot_index")
        if covered and log[covered - 1 : covered] != [event["raft.snapshot_term"]]:
            sender = lanes[event["peer"]]
            sent = [one.get("message") for one in sender].index(event["message"])
            log = replay_log(sender[:sent], lanes)[:covered]
        if "raft.log_from" in event:
            log[event["raft.log_from"] - 1 :] = event["raft.entry_terms"]
    return log


def replay_paxos(events, lanes):
    instances = {event.get("paxos.instance") for lane in lanes.values() for event in lane} - {None}
    columns = {
        "paxos.promised": "promised",
        "paxos.accepted_ballot": "accepted",
        "paxos.accepted_value": "value",
    }
    cells = {}
    for event in events:
        for instance in [event["paxos.instance"]] if "paxos.instance" in event else instances:
            copy_fields(event, cells, columns, f"instance {instance}: ")
        if event["name"] == "paxos.learn":
            cells[f"instance {event['paxos.instance']}: learned"] = event["paxos.value"]
    return cells


def replay_pbft(events):
    reached = {
        "pre_prepare": "pre-prepared",
        "prepare": "pre-prepared",
        "commit": "prepared",
        "execute": "executed",
    }
    phases = [None, "pre-prepared", "prepared", "executed"]
    cells = {}
    for event in events:
        if event["kind"] == "receive" or not event["name"].startswith("pbft."):
            continue
        name = event["name"].removeprefix("pbft.")
        if name in ("init", "restart", "enter_view"):
            cells["view"] = event.get("pbft.view")
            cells["wants view"] = None
        elif name in ("suspect", "view_change"):
            cells["wants view"] = event["pbft.view"]
        elif name == "stable_checkpoint":
            cells["checkpoint"] = event["pbft.sequence"]
        elif name in reached:
            if "pbft.view" not in events[0]:  # A Byzantine replica records only its messages.
                cells["view"] = event["pbft.view"]
            slot = f"sequence {event['pbft.sequence']}"
            cells[f"{slot}: phase"] = max(
                reached[name], cells.get(f"{slot}: phase"), key=phases.index
            )
            cells[f"{slot}: request"] = event["pbft.digest"]
    return cells


def replay_commit(events):
    columns = {f"commit.{name}": name for name in ("vote", "committable", "decision")}
    cells = {}
    for event in events:
        copy_fields(event, cells, columns, f"transaction {event.get('commit.txn')}: ")
    return cells


def replay_locks(events, lanes):
    origin = min(lane[0].get("true_time_ns", 0) for lane in lanes.values() if lane)

    def describe_terms(event):
        if "lock.lease_ns" not in event:
            return ""
        end = event["true_time_ns"] - origin + event["lock.lease_ns"]
        return f" token {event['lock.token']} until {end // 1000 / 1000:.10g} ms"

    cells = {}
    granted = {}
    held = {}
    for event in events:
        name = event["name"].removeprefix("lock.")
        lock = event.get("lock.name")
        grant = f"{lock} to {event.get('lock.holder', event['process'])}"
        if name in ("crash", "lead"):
            granted.clear()
            held.clear()
        if name in ("grant", "keep", "extend", "release", "expire"):
            granted.pop(grant, None)
        if name in ("grant", "keep", "extend"):
            granted[grant] = grant + describe_terms(event)
        if name in ("acquire", "renew", "leave", "lapse"):
            held.pop(lock, None)
        if name in ("acquire", "renew"):
            held[lock] = lock + describe_terms(event)
        if name == "accept":
            cells[f"lock {lock}: accepted token"] = event["lock.token"]
        if name == "lead":
            cells["led epoch"] = event["lock.epoch"]
    return cells | {"granted": as_items(granted.values()), "holds": as_items(held.values())}


def replay_bank(process, lanes, cut):
    """The reference bank divides its total evenly at the start."""
    if not lanes[process] or "snapshot.total" not in lanes[process][0]:
        return {}
    past = lanes[process][: cut[process]]
    balance = lanes[process][0]["snapshot.total"] // len(lanes)
    for event in past:
        if event["name"] == "bank.transfer":
            balance += event["snapshot.value"] * (1 if event["kind"] == "receive" else -1)
    received = {event["message"] for event in past if event["kind"] == "receive"}
    in_flight = []
    for sender, events in lanes.items():
        for event in events[: cut[sender]]:
            if (
                event["kind"] == "send"
                and event["peer"] == process
                and event["message"] not in received
            ):
                what = event.get("snapshot.value", f"marker #{event.get('snapshot.id')}")
                in_flight.append(f"{what} from {sender}")
    return {"balance": balance if past else None, "in flight to it": as_items(in_flight)}


def replay_replica(events):
    cells = {}
    for event in events:
        copy_fields(
            event, cells, {"replica.update": "last update", "replica.digest": "last digest"}
        )
        copy_fields(event, cells, {"replica.value": "value"}, f"{event.get('replica.key')}: ")
    return cells


def replay_calls(events):
    call = None
    for event in events:
        if event["kind"] == "invoke":
            parts = (event.get(field) for field in ("f", "key", "value"))
            call = " ".join(str(part) for part in parts if part not in (None, "null"))
        elif event["kind"] in ("ok", "fail", "info"):
            call = None
    return {"in progress": call}


def replay_hash_table(events):
    patterns = {
        "dht.node": "{}",
        "dht.status": "({})",
        "dht.predecessor": "after {}",
        "dht.successor": "before {}",
    }
    nodes = {}
    keys = []
    for event in events:
        if event["name"] == "dht.state":
            nodes.pop(event["dht.node"], None)
            nodes[event["dht.node"]] = " ".join(
                patterns[name].format(event[name]) for name in patterns if name in event
            )
        if event["name"] in ("dht.store", "dht.drop"):
            keys = [key for key in keys if key != event["dht.key"]]
        if event["name"] == "dht.reset":
            keys = []
        if event["name"] == "dht.store":
            keys.append(event["dht.key"])
    return {"nodes": as_items(nodes.values()), "stores": as_items(keys)}


REPLAYS = {
    "PBFT": replay_pbft,
    "State machines": replay_latest(
        {"smr.index": "index", "smr.command": "last command", "smr.state": "state"}
    ),
    "Atomic commit": replay_commit,
    "Replicas": replay_replica,
    "Calls": replay_calls,
    "Hash table": replay_hash_table,
    "Latest values": replay_latest(
        {f"zab.{name}": f"zab.{name}" for name in ("epoch", "role", "zxid", "digest")}
    ),
    "Clocks": replay_latest({"lamport": "Lamport", "vclock": "vector"}),
}
