"""Writes the recordings of the benchmarks: ``python -m benchmarks.recordings NAME FOLDER [SCALE]``.

They are seeded, and written as a third party would write them. Only ``etcd-*.edn`` come from real
servers, and differ each time. A name is one of `RECORDINGS`, or a workload and a format, such as
``register-1000.edn``. SCALE multiplies the size.
"""

import json
import random
import struct
import subprocess
import sys
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from benchmarks import etcd, everyday, raft, registers
from benchmarks.workloads import WORKLOADS
from benchmarks.workloads.timeouts import RegisterTest

ROW_GROUP = 1 << 20


def write(path: Path, table: pa.Table, processes: list[str] | None = None) -> None:
    """Writes a table as a complete trace."""
    pq.write_table(_complete(table, processes), path, compression="zstd", row_group_size=ROW_GROUP)


def _complete(table: pa.Table, processes: list[str] | None) -> pa.Table:
    metadata = {
        "tracekit.version": "1",
        "tracekit.complete": "true",
        "tracekit.processes": json.dumps(processes or []),
    }
    return table.replace_schema_metadata(metadata)


def crowd(path: Path, n: int, processes: int) -> None:
    """Messages among very many processes, as with one process per request. There are no clocks."""
    draw = np.random.default_rng(1)
    messages = np.arange(n // 2)
    sender = draw.integers(0, processes, n // 2)
    receiver = (sender + draw.integers(1, processes, n // 2)) % processes
    names = [f"p{i}" for i in range(processes)]
    columns = {
        "process": pa.DictionaryArray.from_arrays(np.concatenate([sender, receiver]), names),
        "peer": pa.DictionaryArray.from_arrays(np.concatenate([receiver, sender]), names),
        "kind": pa.DictionaryArray.from_arrays(np.repeat([0, 1], n // 2), ["send", "receive"]),
        "message": np.tile(messages, 2),
    }
    times = np.concatenate([messages, messages + draw.integers(1, 200, n // 2)])
    write(path, pa.table(columns).take(np.argsort(times, kind="stable")))


def _exchange(
    draws: Any,
    first: int,
    broken: int,
    events: Any,
    vectors: Any,
    now: Any,
    size: Any,
    waiting: Any,
) -> int:
    """A kernel.

    Each row of `draws` has a process, a peer and a number below 10; `events` gets the other
    columns.

    now, waiting: the vector and the Lamport time of each process, and of each message that waits
        for one, with its id.
    broken: the first receive from this event on that brings news fails to merge it. Returns it, or
        -1 afterwards.
    """
    wide = len(now)
    for i in range(len(draws)):
        process = draws[i, 0]
        peer = draws[i, 1]
        chance = draws[i, 2]
        events[MESSAGE, i] = -1
        if chance < 3 and size[process] > 0:
            size[process] -= 1
            sent = process * QUEUE + size[process]
            events[KIND, i] = 2
            events[MESSAGE, i] = waiting[sent, wide + 1]
            for other in range(wide + 1):
                if (
                    0 <= broken <= first + i
                    and other < wide
                    and waiting[sent, other] > now[process, other]
                ):
                    broken = -1
                else:
                    now[process, other] = max(now[process, other], waiting[sent, other])
        now[process, process] += 1
        now[process, wide] += 1
        events[LAMPORT, i] = now[process, wide]
        for other in range(wide):
            vectors[i, other] = now[process, other]
        if chance >= 7:
            events[KIND, i] = 1
            events[MESSAGE, i] = first + i
            if size[peer] < QUEUE:
                for other in range(wide + 1):
                    waiting[peer * QUEUE + size[peer], other] = now[process, other]
                waiting[peer * QUEUE + size[peer], wide + 1] = first + i
                size[peer] += 1
    return broken


KIND, MESSAGE, LAMPORT = range(3)
QUEUE = 64
"""How many messages can wait for a process. Further ones are lost."""


def clocks(path: Path, n: int, processes: int, broken: bool = False) -> None:
    """Messages with Lamport and vector timestamps.

    Three in ten events are sends. It takes little memory.

    broken: after nine tenths of the run, one receive fails to merge one component of its message's
        vector.
    """
    from tracekit.kernels.engine import Kernels

    draw = np.random.default_rng(1)
    names = [f"n{i}" for i in range(processes)]
    bug = n * 9 // 10 if broken else -1
    shapes = ((processes, processes + 1), (processes,), (processes * QUEUE, processes + 2))
    state = [np.zeros(shape, np.int64) for shape in shapes]
    exchange = Kernels(sys.modules[__name__], n)._exchange
    with ExitStack() as stack:
        writer = None
        for first in range(0, n, ROW_GROUP):
            rows = min(ROW_GROUP, n - first)
            draws = draw.integers(0, (processes, processes, 10), (rows, 3), np.int32)
            events = np.zeros((3, rows), np.int64)
            vectors = np.zeros((rows, processes), np.int64)
            bug = int(exchange(draws, first, bug, events, vectors, *state))
            offsets = pa.array(np.arange(rows + 1, dtype=np.int32) * processes)
            columns = {
                "process": pa.DictionaryArray.from_arrays(pa.array(draws[:, 0]), names),
                "kind": pa.DictionaryArray.from_arrays(
                    events[KIND].astype(np.int8), ["internal", "send", "receive"]
                ),
                "message": pa.array(events[MESSAGE], mask=events[MESSAGE] < 0),
                "lamport": pa.array(events[LAMPORT]),
                "vclock": pa.ListArray.from_arrays(offsets, pa.array(vectors.ravel())),
            }
            table = _complete(pa.table(columns), names)
            writer = writer or stack.enter_context(
                pq.ParquetWriter(path, table.schema, compression="zstd")
            )
            writer.write_table(table, ROW_GROUP)


def simulated(path: Path, n: int) -> None:
    """A simulated Raft run of n operations, with faults."""
    run = ["simulate", "raft", "--seed", "7", "--operations", str(n), "-o", str(path)]
    subprocess.run([sys.executable, "-m", "tracekit", *run], check=True, stdout=subprocess.DEVNULL)


def etcd_under_faults(path: Path, milliseconds: int, clients: int, keys: int) -> None:
    """Records the clients of three real etcd members, as Jepsen's history."""
    cluster = ["--start", "3", "--faults", "kill,partition,pause", "--seed", "1"]
    load = ["--workload", "cas", "--clients", str(clients), "--keys", str(keys)]
    with TemporaryDirectory() as folder:
        trace = f"{folder}/history.parquet"
        for arguments in (
            ["record", "etcd", *cluster, *load, "--duration", f"{milliseconds}ms", "-o", trace],
            ["convert", trace, "-o", str(path)],
        ):
            command = [sys.executable, "-m", "tracekit", *arguments]
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def lines(path: Path, n: int, make: Callable[[int], Iterator[str]]) -> None:
    """Writes a text log."""
    with path.open("w") as file:
        file.writelines(make(n))


def shiviz(n: int) -> Iterator[str]:
    """Ten hosts, where three in ten events are receives.

    As in real logs, every event has its own text.
    """
    rng = random.Random(1)
    now = [[0] * 10 for _ in range(10)]
    for i in range(n):
        host = rng.randrange(10)
        if rng.random() < 0.3:
            now[host] = [max(pair) for pair in zip(now[host], now[rng.randrange(10)], strict=True)]
        now[host][host] += 1
        clock = json.dumps({f"node{k}": count for k, count in enumerate(now[host]) if count})
        yield f"event {i} of kind {i % 7}\nnode{host} {clock}\n"


def zookeeper(folder: Path, n: int) -> None:
    """The data folder of a ZooKeeper server that has repeatedly set a thousand znodes."""
    (folder / "version-2").mkdir(parents=True, exist_ok=True)
    with (folder / "version-2/log.100000001").open("wb") as file:
        file.write(struct.pack(">4siq", b"ZKLG", 2, 0))
        for i in range(1, n + 1):
            body = struct.pack(
                ">qiqqii4siqi", 1, i, 2**32 + i, i, 5, 4, b"/%03d" % (i % 1000), 8, i, i // 1000
            )
            file.write(struct.pack(">qi", zlib.adler32(body), len(body)) + body + b"B")


def otlp(n: int) -> Iterator[str]:
    """Export requests of 500 spans with three attributes each.

    Each trace has 5 spans across three services.
    """
    hops = (("shop", 2), ("shop", 3), ("cart", 2), ("cart", 3), ("bank", 2))

    def attributes(named: dict[str, str | int]) -> list[object]:
        types = {str: "stringValue", int: "intValue"}
        return [
            {"key": key, "value": {types[type(value)]: str(value)}} for key, value in named.items()
        ]

    for first in range(0, n // 5, 100):
        spans: dict[str, list[object]] = {service: [] for service, _ in hops}
        for request in range(first, min(first + 100, n // 5)):
            ids = [
                "",
                *(f"{(5 * request + k) * 0x9E3779B97F4A7C15 % 2**64:016x}" for k in range(1, 6)),
            ]
            start = 17 * 10**17 + request * 10**6
            took = (10 + request * 7 % 31) * 10**6
            for depth, (service, kind) in enumerate(hops):
                spans[service].append(
                    {
                        "traceId": ids[1] + ids[2],
                        "spanId": ids[depth + 1],
                        "parentSpanId": ids[depth],
                        "name": "GET /item",
                        "kind": kind,
                        "startTimeUnixNano": str(start + depth * 10**6),
                        "endTimeUnixNano": str(start + took - depth * 10**6),
                        "status": {},
                        "attributes": attributes(
                            {
                                "http.request.method": "GET",
                                "url.path": f"/item/{request % 1000}",
                                "http.response.status_code": 200,
                            }
                        ),
                    }
                )
        resources = [
            {
                "resource": {"attributes": attributes({"service.name": service})},
                "scopeSpans": [{"spans": some}],
            }
            for service, some in spans.items()
        ]
        yield json.dumps({"resourceSpans": resources}, separators=(",", ":")) + "\n"


def otlp_protobuf(path: Path, n: int) -> None:
    """The same spans, as the receiver writes them."""
    from tracekit.record.otlp import JSON, parse_request

    with path.open("wb") as file:
        file.writelines(parse_request(line.encode(), JSON).SerializeToString() for line in otlp(n))


def register_test(path: Path, n: int, **settings: Any) -> None:
    """Jepsen's compare-and-set test of n calls.

    Unless the settings say otherwise, 5% of them time out.
    """
    RegisterTest(calls=n, **settings).edn(path)


def small_histories(folder: Path, n: int) -> None:
    """A folder of histories with n calls in all and 50 in each, as a nightly test leaves them."""
    folder.mkdir(parents=True, exist_ok=True)
    for number in range(n // 50):
        RegisterTest(calls=50, clients=5, timeouts=0.02, seed=number).edn(
            folder / f"run-{number:04}.edn"
        )


def documents(path: Path, n: int) -> None:
    """n calls that write and read orders. Some prices, such as 2.0, equal a quantity, such as 2."""
    draw = random.Random(1)
    stored: dict[str, Any] = {}
    with path.open("w") as file:
        for number in range(n):
            key = f"cart-{draw.randrange(100)}"
            call = {"process": f"c{number % 30}", "f": draw.choice(("read", "write")), "key": key}
            argument = None
            if call["f"] == "write":
                items = [
                    {"article": draw.randbytes(6).hex(), "quantity": quantity, "price": cents / 100}
                    for quantity, cents in enumerate(draw.sample(range(10_000), 6), start=1)
                ]
                argument = stored[key] = {"order": number, "items": items}
            invoke = {"kind": "invoke", "value": argument, "time_ns": 1000 * number}
            ok = {"kind": "ok", "value": stored.get(key), "time_ns": 1000 * (number + 10)}
            file.write(f"{json.dumps(call | invoke)}\n{json.dumps(call | ok)}\n")


MILLION = 1_000_000
CONTENDED = partial(register_test, clients=30)
CONTENDED_UNIQUE = partial(register_test, clients=30, timeouts=0.02, unique_values=True)

RECORDINGS: dict[str, tuple[Callable[[Path, int], None], int]] = {
    "timeouts.edn": (register_test, 2000),
    "timeouts-broken.edn": (partial(register_test, bug="wiped-key"), 2000),
    "timeouts-hot-keys.edn": (partial(register_test, clients=30, keys=100, timeouts=0.02), 20_000),
    "timeouts-cas.edn": (CONTENDED, 2000),
    "timeouts-cas-broken.edn": (partial(CONTENDED, bug="wiped-key"), 2000),
    "timeouts-unique.edn": (CONTENDED_UNIQUE, 20_000),
    "timeouts-unique-broken.edn": (partial(CONTENDED_UNIQUE, bug="wiped-key"), 20_000),
    "etcd-10-clients.edn": (partial(etcd_under_faults, clients=10, keys=5), 30_000),
    "etcd-30-clients.edn": (partial(etcd_under_faults, clients=30, keys=1), 30_000),
    "service.log": (everyday.service_log, 10 * MILLION),
    "service-50MB.log": (everyday.service_log, 50 * MILLION),
    "orders-broken.log": (everyday.log_of_orders, 100_000),
    "pairs.log": (everyday.pairs_with_clocks, 20_000),
    "tests.log": (everyday.log_of_tests, 30),
    "set-broken.jsonl": (partial(everyday.set_that_loses_members, is_timed=True), 600),
    "set-broken-numbered.jsonl": (partial(everyday.set_that_loses_members, is_timed=False), 600),
    "appends.jsonl": (partial(everyday.appends, as_transactions=False), 30_000),
    "appends-as-txn.jsonl": (partial(everyday.appends, as_transactions=True), 30_000),
    "read-committed.jsonl": (everyday.read_committed, 20_000),
    "raft-readme.parquet": (simulated, 1000),
    "documents.jsonl": (documents, 20_000),
    "small.edn": (partial(register_test, clients=5), 50),
    "small-histories": (small_histories, 50_000),
    "crowd.parquet": (partial(crowd, processes=100_000), MILLION),
    "clocks.parquet": (partial(clocks, processes=10), 10 * MILLION),
    "clocks-large.parquet": (partial(clocks, processes=16), 100 * MILLION),
    "clocks-large-broken.parquet": (partial(clocks, processes=16, broken=True), 100 * MILLION),
    "raft.parquet": (simulated, 42_700),
    "register-large-broken.parquet": (partial(registers.long_history, stale=True), 50 * MILLION),
    "register-40M-broken.parquet": (partial(registers.long_history, stale=True), 20 * MILLION),
    "register-10M.parquet": (registers.long_history, 5 * MILLION),
    "raft-large.parquet": (raft.healthy, 370_000),
    "raft-large-broken.parquet": (raft.broken, 370_000),
    "raft-small.parquet": (simulated, 1_850),
    "raft-tiny.parquet": (simulated, 370),
    "zookeeper.data": (zookeeper, MILLION),
    "shiviz.log": (partial(lines, make=shiviz), MILLION),
    "otlp.json": (partial(lines, make=otlp), MILLION),
    "otlp.pb": (otlp_protobuf, MILLION),
    "etcd.log": (etcd.server_log, 100 * MILLION),
    "etcd.wal": (etcd.write_ahead_log, 64 * MILLION),
}
"""For each file, the function that writes it and the usual size."""


def record(name: str, folder: Path, scale: float = 1) -> Path:
    """Writes a recording and returns its path."""
    if name in RECORDINGS:
        make, size = RECORDINGS[name]
        make(folder / name, round(size * scale))
    else:
        workload, _, format = name.partition(".")
        simulate, size = WORKLOADS[workload]
        getattr(simulate(round(size * scale)), format)(folder / name)
    return folder / name


if __name__ == "__main__":
    record(sys.argv[1], Path(sys.argv[2]), *map(float, sys.argv[3:]))
