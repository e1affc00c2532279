"""Histories of a simulated causal store whose clients write the same few values again and again.

As a script, it counts how many of them each check decides:

python -m tests.checks.consistency.reads_from.store [--calls 200] [CHECK...]
"""

import argparse
import random
import sys
import time
from collections import Counter
from dataclasses import dataclass, field
from itertools import product
from statistics import median

from tests.checks.consistency.causal.judging import judge
from tests.checks.consistency.programs import trace_of
from tests.oracle.causal import Op
from tracekit.checks.consistency.reads_from.axioms import AXIOMS

BUGS = ("ignores-dependencies", "wandering-clients", "stale-cache")


@dataclass
class Update:
    key: str
    value: int
    stamp: tuple[int, int]
    dependencies: frozenset


@dataclass
class Replica:
    applied: set = field(default_factory=set)
    versions: dict = field(default_factory=dict)
    inbox: list = field(default_factory=list)

    def apply(self, update, converges):
        self.applied.add(update.stamp)
        versions = self.versions.setdefault(update.key, [])
        if not converges or not versions or versions[-1].stamp < update.stamp:
            versions.append(update)

    def receive(self, now, converges, waits):
        pending = []
        for arrival, update in self.inbox:
            if arrival <= now and (not waits or update.dependencies <= self.applied):
                self.apply(update, converges)
            else:
                pending.append((arrival, update))
        self.inbox = pending


def run_store(seed, calls=200, clients=5, values=5, bug=None, converges=True):
    """Each client has its own replica. The seed also picks the keys, the lag and the workload.

    converges: whether the highest timestamp wins, which gives causal convergence. Otherwise the
        last update to arrive does, which gives causal memory.
    """
    rng = random.Random(seed)
    keys = [f"k{number}" for number in range(rng.choice((1, 2, 3, 5, 10)))]
    lag = rng.choice((5, 20, 60))
    share_of_writes = rng.choice((0.2, 0.5, 0.5))
    replicas = [Replica() for _ in range(clients)]
    sessions = [[] for _ in range(clients)]
    turns = [rng.randrange(clients) for _ in range(calls)]

    for now, client in enumerate(turns):
        replica = replicas[client]
        if bug == "wandering-clients" and rng.random() < 0.2:
            replica = rng.choice(replicas)
        replica.receive(now, converges, waits=bug != "ignores-dependencies")
        key = rng.choice(keys)
        if rng.random() < share_of_writes:
            lamport = 1 + max(replica.applied, default=(0,))[0]
            update = Update(key, rng.randint(1, values), (lamport, now), frozenset(replica.applied))
            replica.apply(update, converges)
            for other in replicas:
                if other is not replica:
                    other.inbox.append((now + rng.randint(1, lag), update))
            sessions[client].append(Op("w", key, update.value))
        else:
            versions = replica.versions.get(key, [])
            if bug == "stale-cache" and len(versions) > 1 and rng.random() < 0.1:
                versions = versions[:-1]
            sessions[client].append(Op("r", key, versions[-1].value if versions else None))
    return trace_of(sessions, turns=turns)


def run_store_for(check, seed, **settings):
    """The history of the kind of store that satisfies a check, unless it has a bug."""
    has_views = check in ("consistency.causal-memory", "consistency.pram")
    return run_store(seed, converges=not has_views, **settings)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--histories", type=int, default=100)
    parser.add_argument("--calls", type=int, default=200)
    parser.add_argument("checks", nargs="*", default=AXIOMS)
    arguments = parser.parse_args()
    for check, bugs in product(arguments.checks, [(None,), BUGS]):
        verdicts = Counter()
        seconds = []
        for seed in range(arguments.histories):
            trace = run_store_for(check, seed, calls=arguments.calls, bug=bugs[seed % len(bugs)])
            began = time.process_time()
            result = judge(trace, check)
            seconds.append(time.process_time() - began)
            verdicts[f"{result.verdict}{' with a warning' if result.remarkable else ''}"] += 1
        store = "with a bug" if bugs is BUGS else "correct"
        times = f"median {median(seconds):.2f} s, longest {max(seconds):.1f} s"
        sys.stdout.write(f"{check}, {store}: {dict(verdicts)}, {times}\n")


if __name__ == "__main__":
    main()
