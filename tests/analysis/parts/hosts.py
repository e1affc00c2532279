"""Logs of several hosts, a file each, in which the clock of one host is off."""

import json
import random
from collections import defaultdict

MS = 10**6
HOUR = 3_600_000 * MS
START = 1_700_000_000 * 10**9
HOSTS = ("a", "b", "c")


def store_events(seed, *, keys=1, bug=None, operations=200, hosts=HOSTS, counts_alone=False):
    """Yields the events of clients that call a store one after another, about 2 ms apart.

    bug: with ``lag``, others see a write only after 5 ms. With ``own``, c misses its own write once.
    counts_alone: whether each client writes 1, 2, 3 and so on, rather than distinct values.
    """
    draw = random.Random(seed)
    writes = defaultdict(list)
    counters = defaultdict(int)
    time = 0
    forced = {operations // 2: "write", operations // 2 + 1: "write", operations // 2 + 2: "read"}
    for number in range(operations):
        client = draw.choice(hosts)
        key = f"k{draw.randrange(keys)}"
        f = draw.choice(["read", "write"])
        is_planted = bug == "own" and number in forced
        if is_planted:
            client, key, f = "c", "k0", forced[number]
        time += draw.randrange(MS, 2 * MS)

        if f == "write":
            counters[client] += 1
            value = counters[client] if counts_alone else number + 1
            writes[key].append((time, client, value))
        else:
            lag = 5 * MS if bug == "lag" else 0
            seen = [value for at, who, value in writes[key] if who == client or at + lag <= time]
            value = [None, *seen][-2 if is_planted else -1]
        call = {"process": client, "f": f, "key": key}
        yield call | {"kind": "invoke", "time_ns": time, "value": value if f == "write" else None}
        time += MS // 4
        yield call | {"kind": "ok", "time_ns": time, "value": value}


def lock_events(seed, *, keys=1, bug=None, operations=90):
    """Yields the events of processes that hold locks for 100 ms.

    bug: whether some holders take the first lock 60 ms before the previous one has released it.
    """
    draw = random.Random(seed)
    start = 0
    for number in range(operations):
        held = {"process": HOSTS[number % 3], "kind": "internal"}
        is_planted = bug and 0 <= number - operations // 2 < 4
        held["lock.name"] = f"k{0 if is_planted else draw.randrange(keys)}"
        start += (40 if is_planted else 102) * MS
        yield held | {"name": "lock.acquire", "time_ns": start}
        yield held | {"name": "lock.leave", "time_ns": start + 100 * MS}


def write_hosts(folder, events, offset_ns, start=START):
    """Writes a complete log for each host, and returns their paths. The clock of b is off."""
    lines = defaultdict(list)
    for event in events:
        time = start + event["time_ns"] + offset_ns * (event["process"] == "b")
        lines[event["process"]].append(json.dumps(event | {"time_ns": time}))
    paths = [folder / f"{host}.jsonl" for host in sorted(lines)]
    for path in paths:
        path.write_text("\n".join([*lines[path.stem], '{"tracekit.complete":true}\n']))
    return paths
