"""Generates histories of any size for a correct transactional store. Tests use them too."""

import heapq
from bisect import bisect
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from random import Random
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

APPENDS = 32
"""After this many appends, clients move on to a new list, as Elle's do."""


@dataclass(frozen=True)
class Workload:
    """A workload in which half of the steps are reads, and sessions differ in speed by up to a
    factor of three.

    snapshots: use snapshot isolation instead of serializability.
    timed: record invocations and times. Otherwise there are only completions, grouped by session.
    hot: 1 for uniformly chosen keys, and more for a few keys that most transactions use.
    lag: how much older than its transaction a snapshot may be. A transaction takes about 1000.
    """

    txns: int
    steps: int = 8
    sessions: int = 10
    keys: int = 10_000
    lists: bool = False
    snapshots: bool = False
    timed: bool = False
    hot: int = 1
    lag: int = 0
    seed: int = 0

    def __call__(self, path: Path) -> None:
        """Writes the history as Parquet."""
        events = sorted(
            self.events(), key=lambda event: event["index" if self.timed else "process"]
        )
        table = pa.Table.from_pylist(events)
        pq.write_table(table if self.timed else table.drop_columns("index"), path)

    def events(self) -> Iterator[dict[str, Any]]:
        """Yields the events in commit order. `index` is the time."""
        random = Random(self.seed)
        store = _Store(self)
        pace = [random.randint(1000, 3000) for _ in range(self.sessions)]
        running = [(session + 1, 0, session) for session in range(self.sessions)]
        for _ in range(self.txns):
            commit, began, session = heapq.heappop(running)
            snapshot = max(began - random.randint(0, self.lag), 0) if self.snapshots else commit
            steps, committed = store.run(random, snapshot, commit)
            ended = commit + random.randint(1, pace[session])
            event = {"process": f"c{session}", "f": "txn"}
            if self.timed:
                yield event | {
                    "kind": "invoke",
                    "index": began * self.sessions + session,
                    "txn": None,
                }
            yield event | {
                "kind": "ok" if committed else "fail",
                "index": ended * self.sessions + session,
                "txn": steps,
            }
            heapq.heappush(running, (ended + random.randint(2, pace[session]), ended + 1, session))


class _Store:
    """Keeps all versions. Of two transactions that write the same key, the first committer wins."""

    def __init__(self, workload: Workload) -> None:
        self.workload = workload
        self.values = count(1)
        self.keys = list(range(workload.keys))
        self.versions: dict[int, list[tuple[int, str]]] = defaultdict(lambda: [(-1, "null")])

    def run(self, random: Random, snapshot: int, commit: int) -> tuple[list[dict[str, Any]], bool]:
        steps = []
        own: dict[int, str] = {}
        lists = self.workload.lists
        for _ in range(self.workload.steps):
            slot = int(random.random() ** self.workload.hot * len(self.keys))
            self.keys[slot] += len(self.keys) * (
                lists and len(self.versions[self.keys[slot]]) > APPENDS
            )
            versions = self.versions[key := self.keys[slot]]
            seen = (
                own.get(key)
                or versions[bisect(versions, snapshot, key=lambda version: version[0]) - 1][1]
            )
            if random.random() < 0.5:
                steps.append({"f": "r", "key": key, "value": seen})
                continue
            value = str(next(self.values))
            if not lists:
                own[key] = value
            elif seen == "null":
                own[key] = f"[{value}]"
            else:
                own[key] = f"{seen[:-1]},{value}]"
            steps.append({"f": "append" if lists else "w", "key": key, "value": value})
        committed = all(self.versions[key][-1][0] <= snapshot for key in own)
        for key in own if committed else ():
            self.versions[key].append((commit, own[key]))
        return steps, committed
