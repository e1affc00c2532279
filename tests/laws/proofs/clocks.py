"""Three processes that exchange messages, each with a Lamport clock and a vector clock."""

import random
from itertools import combinations

from tests.laws.proofs.views import Proof, Recorder, Subject, View, select

NODES = ("p1", "p2", "p3")


class Clocks:
    """The clocks of one process. They are kept on disk, so a restart does not reset them."""

    def __init__(self, node, bug):
        self.own = NODES.index(node)
        self.bug = bug
        self.count = 0
        self.counts = [0] * len(NODES)

    def tick(self):
        self.count += 1
        self.counts[self.own] += 1
        return {"count": self.count, "counts": list(self.counts)}

    def merge(self, send):
        if self.bug == "ignores-stamp":
            return
        if self.bug == "copies-stamp":
            self.count = send["count"]
            self.counts = list(send["counts"])
            return
        self.count = max(self.count, send["count"] - (self.bug == "ticks-first"))
        for number, node in enumerate(NODES):
            if self.bug != "merges-only-sender" or node == send["node"]:
                self.counts[number] = max(self.counts[number], send["counts"][number])


def simulate(seed, bug, restarts):
    draw = random.Random(seed)
    recorder = Recorder()
    clocks = {node: Clocks(node, bug) for node in NODES}
    in_flight = []

    def deliver():
        send = in_flight.pop(draw.randrange(len(in_flight)))
        node = send["other"]
        clocks[node].merge(send)
        stamps = {"their_count": send["count"], "their_counts": send["counts"]}
        message = {"other": send["node"], "ref": send["ref"], **stamps}
        recorder.log(node, "heard", **message, **clocks[node].tick())

    for step in range(40):
        node, peer = draw.sample(NODES, 2)
        dice = draw.random()
        if dice < 0.35 and in_flight:
            deliver()
        elif dice < 0.75:
            stamps = clocks[node].tick()
            in_flight.append(recorder.log(node, "told", other=peer, ref=f"m{step}", **stamps))
        else:
            event = "rebooted" if restarts and dice > 0.93 else "worked"
            recorder.log(node, event, **clocks[node].tick())
    while in_flight:
        deliver()
    return recorder.rows


def judge(rows):
    clock = "count" if "count" in rows[0] else "counts"

    def is_below(first, second):
        if clock == "count":
            return first < second
        return first != second and all(a <= b for a, b in zip(first, second, strict=True))

    sends = {row["ref"]: row[clock] for row in select(rows, "told") if "ref" in row}
    for row in select(rows, "heard"):
        stamp = row.get(f"their_{clock}") or sends[row["ref"]]
        if not is_below(stamp, row[clock]):
            yield Proof("a receipt is not after its send")

    for earlier, later in combinations(rows, 2):
        is_local = earlier["node"] == later["node"]
        if (
            is_local
            and earlier[clock] != later[clock]
            and not is_below(earlier[clock], later[clock])
        ):
            yield Proof("a clock falls")


def list_views(field, column):
    clock = {"*": f"{field}={{{column}}}"}
    local = {"worked": "event"}
    ids = {"told": "send peer={other} message={ref}", "heard": "receive peer={other} message={ref}"}
    receipts = {"heard": f"receive stamp={{their_{column}}}"}
    return {
        f"{field}-all": View(clock | local | ids, {"complete": True}),
        f"{field}-messages": View(clock | ids),
        f"{field}-stamps": View(clock | local | {"told": "send"} | receipts),
        f"{field}-receipts": View(clock | receipts),
    }


CLOCKS = Subject(
    simulate,
    judge,
    ("ignores-stamp", "copies-stamp", "ticks-first", "merges-only-sender"),
    list_views("lamport", "count") | list_views("vclock", "counts"),
    judges_prefixes=True,
)
