"""The deterministic recordings for the benchmarks. They are written without tracekit, as a third party would.

A peer that cannot read Parquet gets the same run in its own format: ``.csv``, ``.fastlin`` or ``.awdit``.
"""

from __future__ import annotations

import json
import random
import struct
import subprocess
import sys
import zlib
from bisect import bisect_right
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from benchmarks import etcd
from benchmarks.transactions import Workload

Effect = Callable[[int, float], tuple[str, int, Any, Any]]
"""Applies a call, given its number and a random draw. Returns its function, key, argument and result."""


def registers(keys: int) -> Effect:
    """Reads and writes of distinct values."""
    state: dict[int, int] = {}

    def effect(i: int, chance: float) -> tuple[str, int, Any, Any]:
        key = int(chance * 1e9) % keys
        if chance < 0.5:
            return "read", key, None, state.get(key)
        state[key] = i
        return "write", key, i, None

    return effect


def cas_registers(keys: int) -> Effect:
    """Reads, writes and compare-and-set over five values. A compare-and-set fails if the old value differs."""
    state: dict[int, int] = {}

    def effect(i: int, chance: float) -> tuple[str, int, Any, Any]:
        key, value = int(chance * 1e9) % keys, i % 5
        if chance < 0.34:
            return "read", key, None, state.get(key)
        if chance < 0.67:
            state[key] = value
            return "write", key, value, None
        done = state.get(key) == i // 5 % 5
        if done:
            state[key] = value
        return "cas", key, [i // 5 % 5, value], done

    return effect


def container(adds: str, takes: str) -> Effect:
    """A queue or a stack of distinct values."""
    members: deque[int] = deque()

    def effect(i: int, chance: float) -> tuple[str, int, Any, Any]:
        if chance < 0.5:
            members.append(i)
            return adds, 0, i, None
        if not members:
            return takes, 0, None, None
        return takes, 0, None, members.popleft() if adds == "enq" else members.pop()

    return effect


def calls(path: Path, n: int, clients: int, effect: Effect, stale: bool = False) -> None:
    """Writes a linearizable history. With `stale`, one read near the end returns an old value."""
    draw = np.random.default_rng(1)
    times = np.cumsum(draw.integers(1, 1000, (2 * -(-n // clients), clients)), axis=0) * 64 + np.arange(clients)
    start, end = times[0::2].ravel()[:n], times[1::2].ravel()[:n]
    done: list[tuple[str, int, Any, Any]] = [("", 0, None, None)] * n
    chances = draw.random(n).tolist()
    for i in np.argsort(start + draw.random(n) * (end - start)).tolist():
        done[i] = effect(i, chances[i])
    f, key, arguments, results = (list(column) for column in zip(*done, strict=True))
    if stale:
        late = next(i for i in range(int(0.95 * n), n) if f[i] == "read")
        before = [i for i in range(late) if f[i] == "write" and key[i] == key[late] and end[i] < start[late]]
        results[late] = before[len(before) // 2]
    write_calls(path.with_suffix(".parquet"), (np.arange(n) % clients, start, end), f, key, arguments, results)
    with path.with_suffix(".csv").open("w") as file:
        for row in zip(range(n), f, key, arguments, results, start.tolist(), end.tolist(), strict=True):
            file.write(f"{row[0] % clients},{','.join('' if v is None else str(v) for v in row[1:])}\n")
    with path.with_suffix(".fastlin").open("w") as file:
        file.write(f"# {'queue' if 'enq' in f else 'stack'}\n")
        for name, argument, result, a, b in zip(f, arguments, results, start.tolist(), end.tolist(), strict=True):
            value = argument if argument is not None else -1 if result is None else result
            file.write(f"{name} {value} {a} {b}\n")


def write_calls(path: Path, when: tuple[Any, Any, Any], f: Any, key: Any, arguments: Any, results: Any) -> None:
    """Writes invocations and completions in time order."""
    client, start, end = when
    names = {"enq": "enqueue", "deq": "dequeue"}
    kinds = ["fail" if name == "cas" and not result else "ok" for name, result in zip(f, results, strict=True)]
    completed = [results[i] if arguments[i] is None else arguments[i] for i in range(len(f))]
    if "cas" in f:
        arguments, completed = (
            [None if v is None else json.dumps(v) for v in values] for values in (arguments, completed)
        )
    shared = {
        "process": pa.array([f"c{c}" for c in client.tolist()]).dictionary_encode(),
        "f": pa.array([names.get(name, name) for name in f]).dictionary_encode(),
        "key": pa.array(key),
        "op": pa.array(np.arange(len(f))),
    }
    value = pa.string() if "cas" in f else pa.int64()
    begun = {
        "kind": pa.array(["invoke"] * len(f)),
        "value": pa.array(arguments, value),
        "true_time_ns": pa.array(start),
    }
    ended = {"kind": pa.array(kinds), "value": pa.array(completed, value), "true_time_ns": pa.array(end)}
    table = pa.concat_tables([pa.table(shared | begun), pa.table(shared | ended)])
    write(path, table.take(np.argsort(np.concatenate([start, end]), kind="stable")))


def write(path: Path, table: pa.Table, processes: list[str] | None = None) -> None:
    """Writes a table as a complete trace."""
    metadata = {"tracekit.version": "1", "tracekit.complete": "true", "tracekit.processes": json.dumps(processes or [])}
    pq.write_table(table.replace_schema_metadata(metadata), path, compression="zstd", row_group_size=1 << 20)


def causal(path: Path, n: int, sessions: int) -> None:
    """A store with one replica per session. Each applies all writes in one order with a lag, and its own at once."""
    draw = np.random.default_rng(1)
    lag = np.sort(draw.integers(0, 50, sessions)).tolist()
    session, key = draw.integers(0, sessions, n).tolist(), draw.integers(0, 1000, n).tolist()
    writes: dict[int, list[int]] = defaultdict(lambda: [-1])
    own: dict[tuple[int, int], int] = {}
    f, value = ["write" if chance < 0.5 else "read" for chance in draw.random(n).tolist()], list(range(n))
    for i, (s, k) in enumerate(zip(session, key, strict=True)):
        if f[i] == "write":
            writes[k].append(i)
            own[s, k] = i
        else:
            value[i] = max(own.get((s, k), -1), writes[k][bisect_right(writes[k], i - lag[s]) - 1])
    arguments = [v if name == "write" else None for name, v in zip(f, value, strict=True)]
    when = np.array(session), 2 * np.arange(n), 2 * np.arange(n) + 1
    write_calls(path.with_suffix(".parquet"), when, f, key, arguments, [None if v < 0 else v for v in value])
    lines: list[list[str]] = [[] for _ in range(sessions)]
    for s, name, k, v in zip(session, f, key, value, strict=True):
        lines[s].append(f"{name[0]} {k} {v + 1}\n")  # 0 is a key's initial value
    path.with_suffix(".awdit").write_text("=====\n".join("-----\n".join(transactions) for transactions in lines))


def crowd(path: Path, n: int, processes: int) -> None:
    """Messages among very many processes, as with one process per request. There are no clocks."""
    draw, messages = np.random.default_rng(1), np.arange(n // 2)
    sender = draw.integers(0, processes, n // 2)
    receiver = (sender + draw.integers(1, processes, n // 2)) % processes
    names = [f"p{i}" for i in range(processes)]
    columns = {
        "process": pa.DictionaryArray.from_arrays(np.append(sender, receiver), names),
        "peer": pa.DictionaryArray.from_arrays(np.append(receiver, sender), names),
        "kind": pa.DictionaryArray.from_arrays(np.repeat([0, 1], n // 2), ["send", "receive"]),
        "message": np.tile(messages, 2),
    }
    times = np.append(messages, messages + draw.integers(1, 200, n // 2))
    write(path, pa.table(columns).take(np.argsort(times, kind="stable")))


def _exchange(draws: Any, events: Any, vectors: Any, waiting: Any) -> None:
    """A kernel. Each row of `draws` has a process, a peer and a number below 10; `events` gets the other columns."""
    last, size = np.full(len(waiting), -1), np.zeros(len(waiting), np.int64)
    for i in range(len(draws)):
        process, peer, chance = draws[i, 0], draws[i, 1], draws[i, 2]
        sent, events[MESSAGE, i] = -1, -1
        if chance < 3 and size[process] > 0:
            size[process] -= 1
            sent = waiting[process, size[process]]
            events[KIND, i], events[MESSAGE, i] = 2, sent
        elif chance >= 7:
            events[KIND, i], events[MESSAGE, i] = 1, i
            if size[peer] < waiting.shape[1]:
                waiting[peer, size[peer]] = i
                size[peer] += 1
        for cause in (last[process], sent):
            if cause >= 0:
                events[LAMPORT, i] = max(events[LAMPORT, i], events[LAMPORT, cause])
                for other in range(len(waiting)):
                    vectors[i, other] = max(vectors[i, other], vectors[cause, other])
        events[LAMPORT, i] += 1
        vectors[i, process] += 1
        last[process] = i


KIND, MESSAGE, LAMPORT = range(3)


def clocks(path: Path, n: int, processes: int) -> None:
    """Messages with Lamport and vector timestamps. Three in ten events are sends."""
    from tracekit.kernels.engine import Kernels

    draws = np.random.default_rng(1).integers(0, (processes, processes, 10), (n, 3), np.int32)
    events, vectors = np.zeros((3, n), np.int64), np.zeros((n, processes), np.int64)
    Kernels(sys.modules[__name__], n)._exchange(draws, events, vectors, np.zeros((processes, 64), np.int64))
    process, kind, message, lamport = draws[:, 0], events[KIND].astype(np.int8), events[MESSAGE], events[LAMPORT]
    names = [f"n{i}" for i in range(processes)]
    offsets = pa.array(np.arange(n + 1, dtype=np.int32) * processes)
    columns = {
        "process": pa.DictionaryArray.from_arrays(pa.array(process), names),
        "kind": pa.DictionaryArray.from_arrays(pa.array(kind), ["internal", "send", "receive"]),
        "message": pa.array(message, mask=message < 0),
        "lamport": pa.array(lamport),
        "vclock": pa.ListArray.from_arrays(offsets, pa.array(vectors.ravel())),
    }
    write(path, pa.table(columns), names)


def simulated(path: Path, operations: int) -> None:
    """A simulated Raft run with faults."""
    run = ["simulate", "raft", "--seed", "7", "--operations", str(operations), "-o", str(path)]
    subprocess.run([sys.executable, "-m", "tracekit", *run], check=True, stdout=subprocess.DEVNULL)


def lines(path: Path, n: int, make: Callable[[int], Iterator[str]], mapping: str = "") -> None:
    """Writes a text log, and the mapping that reads it."""
    with path.open("w") as file:
        file.writelines(make(n))
    path.with_suffix(".toml").write_text(mapping)


def shiviz(n: int) -> Iterator[str]:
    """Ten hosts, where three in ten events are receives. As in real logs, every event has its own text."""
    rng, now = random.Random(1), [[0] * 10 for _ in range(10)]
    for i in range(n):
        host = rng.randrange(10)
        if rng.random() < 0.3:
            now[host] = [max(pair) for pair in zip(now[host], now[rng.randrange(10)], strict=True)]
        now[host][host] += 1
        clock = json.dumps({f"node{k}": count for k, count in enumerate(now[host]) if count})
        yield f"event {i} of kind {i % 7}\nnode{host} {clock}\n"


def nested(n: int) -> Iterator[str]:
    """JSON Lines, as a Raft library records them."""
    for i in range(n):
        row: dict[str, Any] = {"nid": i % 5, "seq": i, "name": ("send", "recv", "state")[i % 3], "term": i // 1000}
        row |= {"msg": {"to": (i + 1) % 5, "term": i // 1000}} if i % 3 < 2 else {"ents": [{"i": i, "t": i // 1000}]}
        yield json.dumps(row) + "\n"


NESTED = """[event]
process = "nid"
index = "seq"
kind = { column = "name", values = { send = "send", recv = "receive" }, default = "internal" }
peer = "msg.to"
"raft.term" = "term"
"raft.message_term" = "msg.term"
"raft.entry_terms" = { column = "ents[].t", optional = true }
"""


def pairs(n: int) -> Iterator[str]:
    """Text lines with key=value pairs."""
    for i in range(n):
        time = f"{i // 60000:02}:{i // 1000 % 60:02}.{i % 1000:03}"
        yield f"2026-01-01T00:{time}Z INFO replica: node=n{i % 5} seq={i} term={i // 1000} state=follower\n"


PAIRS = """[text]
pattern = '^(?<time>\\S+) INFO replica: (?<pairs>.*)$'

[event]
process = "node"
seq = "seq"
kind = { constant = "internal" }
time_ns = { column = "time", unit = "iso" }
"raft.term" = "term"
"raft.role" = "state"
"""


def zookeeper(folder: Path, n: int) -> None:
    """The data folder of a ZooKeeper server that has repeatedly set a thousand znodes."""
    (folder / "version-2").mkdir(parents=True, exist_ok=True)
    with (folder / "version-2/log.100000001").open("wb") as file:
        file.write(struct.pack(">4siq", b"ZKLG", 2, 0))
        for i in range(1, n + 1):
            body = struct.pack(">qiqqii4siqi", 1, i, 2**32 + i, i, 5, 4, b"/%03d" % (i % 1000), 8, i, i // 1000)
            file.write(struct.pack(">qi", zlib.adler32(body), len(body)) + body + b"B")


def otlp(n: int) -> Iterator[str]:
    """Export requests of 500 spans with three attributes each. Each trace has 5 spans across three services."""
    hops = (("shop", 2), ("shop", 3), ("cart", 2), ("cart", 3), ("bank", 2))

    def attributes(named: dict[str, str | int]) -> list[object]:
        types = {str: "stringValue", int: "intValue"}
        return [{"key": key, "value": {types[type(value)]: str(value)}} for key, value in named.items()]

    for first in range(0, n // 5, 100):
        spans: dict[str, list[object]] = {service: [] for service, _ in hops}
        for request in range(first, min(first + 100, n // 5)):
            ids = ["", *(f"{(5 * request + k) * 0x9E3779B97F4A7C15 % 2**64:016x}" for k in range(1, 6))]
            start, took = 17 * 10**17 + request * 10**6, (10 + request * 7 % 31) * 10**6
            for depth, (service, kind) in enumerate(hops):
                spans[service].append({
                    "traceId": ids[1] + ids[2], "spanId": ids[depth + 1], "parentSpanId": ids[depth],
                    "name": "GET /item", "kind": kind, "startTimeUnixNano": str(start + depth * 10**6),
                    "endTimeUnixNano": str(start + took - depth * 10**6), "status": {},
                    "attributes": attributes({"http.request.method": "GET", "url.path": f"/item/{request % 1000}",
                                              "http.response.status_code": 200}),
                })  # fmt: skip
        resources = [
            {"resource": {"attributes": attributes({"service.name": service})}, "scopeSpans": [{"spans": some}]}
            for service, some in spans.items()
        ]
        yield json.dumps({"resourceSpans": resources}, separators=(",", ":")) + "\n"


def otlp_protobuf(path: Path, n: int) -> None:
    """The same spans, as the receiver writes them."""
    from tracekit.record.otlp import JSON, parse_request

    with path.open("wb") as file:
        file.writelines(parse_request(line.encode(), JSON).SerializeToString() for line in otlp(n))


MILLION = 1_000_000

RECORDINGS: dict[str, Callable[[Path], None]] = {
    "register-1": partial(calls, n=MILLION, clients=10, effect=registers(1)),
    "register-1-stale": partial(calls, n=MILLION, clients=10, effect=registers(1), stale=True),
    "register-10": partial(calls, n=MILLION, clients=10, effect=registers(10)),
    "register-1000": partial(calls, n=MILLION, clients=10, effect=registers(1000)),
    "register-1000-stale": partial(calls, n=MILLION, clients=10, effect=registers(1000), stale=True),
    "cas": partial(calls, n=MILLION // 10, clients=10, effect=cas_registers(10)),
    "queue": partial(calls, n=MILLION, clients=10, effect=container("enq", "deq")),
    "stack": partial(calls, n=MILLION, clients=10, effect=container("push", "pop")),
    "causal-10": partial(causal, n=MILLION, sessions=10),
    "causal-100": partial(causal, n=MILLION, sessions=100),
    "causal-1000": partial(causal, n=MILLION, sessions=1000),
    "crowd.parquet": partial(crowd, n=MILLION, processes=100_000),
    "clocks.parquet": partial(clocks, n=10 * MILLION, processes=10),
    "raft.parquet": partial(simulated, operations=42_700),
    "raft-small.parquet": partial(simulated, operations=1_850),
    "zookeeper.data": partial(zookeeper, n=MILLION),
    "raft-tiny.parquet": partial(simulated, operations=370),
    "txn-10.parquet": Workload(125_000),
    "txn-100.parquet": Workload(125_000, sessions=100),
    "txn-single.parquet": Workload(1_000_000, steps=1),
    "txn-lists.parquet": Workload(25_000, steps=4, keys=100, lists=True, timed=True),
    "txn-lists-5M.parquet": Workload(1_250_000, steps=4, keys=100, lists=True, timed=True),
    "txn-serializable.parquet": Workload(10_000, sessions=20),
    "txn-snapshot.parquet": Workload(10_000, sessions=20, snapshots=True),
    "shiviz.log": partial(lines, n=MILLION, make=shiviz),
    "otlp.json": partial(lines, n=MILLION, make=otlp),
    "otlp.pb": partial(otlp_protobuf, n=MILLION),
    "nested.jsonl": partial(lines, n=MILLION, make=nested, mapping=NESTED),
    "etcd.log": partial(etcd.server_log, size=100 * MILLION),
    "etcd.wal": partial(etcd.write_ahead_log, size=64 * MILLION),
    "pairs.log": partial(lines, n=MILLION, make=pairs, mapping=PAIRS),
}

if __name__ == "__main__":
    RECORDINGS[sys.argv[1]](Path(sys.argv[2]) / sys.argv[1])
