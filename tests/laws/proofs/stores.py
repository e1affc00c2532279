"""Key-value stores: three replicas that gossip, and one server with a cache. Values are unique."""

import random
from functools import cache

from tests.laws.proofs.views import Proof, Recorder, Subject, View, has_conflict, select

REPLICAS = ("r1", "r2", "r3")
CLIENTS = ("c1", "c2")
KEYS = ("fig", "plum")
IDLE_MS = 60_000


class Replica:
    """It applies an update after all that its writer had seen, and the highest version wins."""

    def __init__(self, bug):
        self.bug = bug
        self.values = dict.fromkeys(KEYS)
        self.versions = dict.fromkeys(KEYS, (0, ""))
        self.seen = set()
        self.inbox = []

    def apply(self, update):
        key, value, version, _ = update
        self.seen.add(value)
        if version > self.versions[key] or self.bug == "last-arrival-wins":
            self.values[key] = value
            self.versions[key] = version

    def take_update(self, draw):
        is_careless = self.bug in ("applies-on-arrival", "loses-updates")
        ready = [update for update in self.inbox if update[-1] <= self.seen or is_careless]
        if not ready:
            return
        update = draw.choice(ready)
        self.inbox.remove(update)
        if self.bug != "loses-updates" or draw.random() < 0.7:
            self.apply(update)


def simulate_replicas(seed, bug, restarts):
    draw = random.Random(seed)
    recorder = Recorder()
    replicas = {node: Replica(bug) for node in REPLICAS}
    for step in range(1, 70):
        node = draw.choice(REPLICAS)
        replica = replicas[node]
        key = draw.choice(KEYS)
        dice = draw.random()
        if dice < 0.25:
            version = (max(replica.versions.values())[0] + 1, node)
            update = (key, step, version, frozenset(replica.seen))
            replica.apply(update)
            recorder.log(node, "put", item=key, content=step)
            for other in REPLICAS:
                if other != node:
                    replicas[other].inbox.append(update)
        elif dice < 0.6:
            replica.take_update(draw)
        elif dice < 0.95 or not restarts:
            server = replicas[draw.choice(REPLICAS)] if bug == "reads-anywhere" else replica
            recorder.log(node, "got", item=key, content=server.values[key])
        else:
            if bug == "forgets-data":
                replica.values = dict.fromkeys(KEYS)
            recorder.log(node, "rebooted")

    recorder.ms += IDLE_MS
    for node, replica in replicas.items():
        while replica.inbox:
            replica.take_update(draw)
        for key, value in replica.values.items():
            recorder.log(node, "got", item=key, content=value)
            recorder.log(node, "holds", item=key, content=value)
    return recorder.rows


def judge_causal(rows):
    """Follows each session, with the writes that it knows of by its own calls."""
    known = {node: set() for node in REPLICAS}
    past = {None: set()}
    key_of = {}
    for row in select(rows, "put", "got"):
        own = known[row["node"]]
        value = row["content"]
        if row["event"] == "put":
            key_of[value] = row["item"]
            past[value] = own | {value}
        own |= past[value]
        rivals = [other for other in own - {value} if key_of[other] == row["item"]]
        if any(value is None or value in past[rival] for rival in rivals):
            yield Proof("a read returns a value that it knows to be overwritten")


def judge_eventual(rows):
    if has_conflict((row["item"], row["content"]) for row in rows if row["ms"] > IDLE_MS):
        yield Proof("replicas differ long after the last write")


def simulate_server(seed, bug, restarts):
    """Each call takes three steps: it is sent, takes effect, and returns."""
    draw = random.Random(seed)
    recorder = Recorder()
    values = {}
    cached = {}

    def call(node, step):
        key = draw.choice(KEYS)
        is_write = draw.random() < 0.5
        value = step if is_write else None
        kind = "write" if is_write else "read"
        began = recorder.log(node, "asked", kind=kind, item=key, content=value)["ms"]
        yield
        if not is_write:
            source = cached if bug == "stale-cache" and key in cached else values
            value = cached[key] = source.get(key)
        elif bug != "loses-writes" or draw.random() < 0.7:
            values[key] = value
        yield
        recorder.log(node, "answered", content=value)
        recorder.log(node, "put" if is_write else "got", item=key, content=value, began=began)

    calls = {node: iter(()) for node in CLIENTS}
    for step in range(1, 60):
        node = draw.choice(CLIENTS)
        if next(calls[node], "done") == "done":
            calls[node] = call(node, step)
        if restarts and draw.random() < 0.05:
            if bug == "forgets-data":
                values.clear()
            recorder.log("server", "rebooted")
    for pending in calls.values():
        list(pending)
    return recorder.rows


def judge_strong(rows):
    """Tries every order of the calls that respects real time."""
    calls = [
        (row["began"], row["ms"], row["event"] == "put", row["item"], row["content"])
        for row in select(rows, "put", "got")
    ]
    requests = {}
    for row in select(rows, "asked", "answered"):
        if row["event"] == "asked":
            requests[row["node"]] = row
            continue
        request = requests[row["node"]]
        is_write = request["kind"] == "write"
        calls.append((request["ms"], row["ms"], is_write, request["item"], row["content"]))

    @cache
    def has_order(remaining, current):
        first_end = min((call[1] for call in remaining), default=0)
        return not remaining or any(
            has_order(remaining - {(start, end, is_write, key, value)}, value)
            for start, end, is_write, key, value in remaining
            if start < first_end and (is_write or value == current)
        )

    if not all(
        has_order(frozenset(call for call in calls if call[3] == key), None) for key in KEYS
    ):
        yield Proof("no order of the calls explains their results")


def calls(fields):
    cells = f"key={{item}} value={{content}} {fields}"
    return {"put": f"write {cells}", "got": f"read {cells}"}


TIMES = {"*": "time_ms={ms}"}
INSTANT = calls("took=0")
STATES = {"put": INSTANT["put"], "holds": "state key={item} value={content}"}
PAIRS = {"asked": "call f={kind} key={item} value={content}", "answered": "ok value={content}"}
SETTLED = {"expect": "eventual", "settle": "10s"}

CAUSAL = Subject(
    simulate_replicas,
    judge_causal,
    ("applies-on-arrival", "reads-anywhere", "forgets-data"),
    {"calls": View(INSTANT, {"expect": "causal"})},
    judges_prefixes=True,
)
EVENTUAL = Subject(
    simulate_replicas,
    judge_eventual,
    ("last-arrival-wins", "loses-updates"),
    {"calls": View(TIMES | INSTANT, SETTLED), "states": View(TIMES | STATES, SETTLED)},
)
STRONG = Subject(
    simulate_server,
    judge_strong,
    ("stale-cache", "loses-writes", "forgets-data"),
    {"pairs": View(TIMES | PAIRS), "calls": View(TIMES | calls("start_ms={began}"))},
)
