"""Three replicas count likes with pycrdt, over a simulated network with delays and a partition.

    python likes.py [drop|silent|overwrite] [SEED]

The first argument plants a bug. The program prints its log.
"""

import heapq
import itertools
import random
import sys

from pycrdt import Array, Doc, Map

NAMES = ("ann", "bob", "cat")
LIKES = 58
LOAD_S = 10
END_S = 20
PARTITION_S = (3, 7)
"""In this period, the messages to and from cat are held back."""


class Replica:
    def __init__(self, name, network, bug):
        self.name = name
        self.network = network
        self.bug = bug
        self.doc = Doc(client_id=NAMES.index(name) + 1)
        self.likes = self.doc.get("likes", type=Array)  # Each like is the id of its update.
        self.totals = self.doc.get("totals", type=Map)
        self.logged = set()
        self.numbers = itertools.count(1)

    def is_hung(self):
        return self.bug == "silent" and self.name == "cat" and self.network.now > PARTITION_S[0]

    def log(self, text):
        print(f"12:00:{self.network.now:06.3f} {self.name} {text}")

    def count(self):
        return int(self.totals.get("likes", 0)) if self.bug == "overwrite" else len(self.likes)

    def like(self):
        before = self.doc.get_state()
        update_id = f"{self.name}-{next(self.numbers)}"
        with self.doc.transaction():
            self.likes.append(update_id)
            if self.bug == "overwrite":  # Of concurrent writes to one entry, only one survives.
                self.totals["likes"] = self.count() + 1
        self.log("counts a like")
        self.log_deliveries()
        for peer in self.network.replicas:
            is_dropped = self.bug == "drop" and (update_id, peer.name) == ("bob-7", "ann")
            if peer is not self and not is_dropped:
                self.network.send(self, peer, self.doc.get_update(before))

    def receive(self, update):
        self.doc.apply_update(update)  # It may have to wait for an earlier one.
        self.log_deliveries()

    def log_deliveries(self):
        for update_id in self.likes:
            if update_id not in self.logged:
                self.logged.add(update_id)
                self.log(f"applies {update_id}")

    def report(self):
        self.log(f"shows {self.count()} likes")


class Network:
    def __init__(self, bug, seed):
        self.now = 0
        self.random = random.Random(seed)
        self.steps = []
        self.numbers = itertools.count()
        self.replicas = [Replica(name, self, bug) for name in NAMES]

    def schedule(self, time, action, *arguments):
        heapq.heappush(self.steps, (time, next(self.numbers), action, arguments))

    def send(self, sender, receiver, update):
        departure = self.now
        if "cat" in (sender.name, receiver.name) and PARTITION_S[0] < self.now < PARTITION_S[1]:
            departure = PARTITION_S[1]
        self.schedule(departure + self.random.uniform(0.05, 0.8), receiver.receive, update)

    def run(self):
        for _ in range(LIKES):
            self.schedule(self.random.uniform(0, LOAD_S), self.random.choice(self.replicas).like)
        for second, replica in itertools.product(range(END_S + 1), self.replicas):
            self.schedule(second + self.random.uniform(0, 0.1), replica.report)
        while self.steps:
            self.now, _, action, arguments = heapq.heappop(self.steps)
            if not action.__self__.is_hung():
                action(*arguments)


if __name__ == "__main__":
    bug = sys.argv[1] if len(sys.argv) > 1 else None
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else 0
    Network(bug, seed).run()
